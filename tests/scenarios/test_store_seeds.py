"""A store under faults, seed by seed: linearizable, its replicas equal in the end, one leader a term.

More of them: `pytest tests/scenarios/test_store_seeds.py --seeds 1000`.
"""

from collections.abc import Mapping

import pytest

from capstan.execution.register import Outcome, Plan, run_register
from cluster.sim import SimWorld
from tests.capstan.checkers.invariants import find_duplicate_leaders

pytestmark = pytest.mark.slow

PLANS: Mapping[str, Plan] = {
    "everything": Plan(),
    "five members": Plan(members=5, clients=4),
    "partitions only": Plan(faults=("isolate", "halves", "one-way"), every=0.8),
    "crashes only": Plan(faults=("crash", "crash-leader", "power"), every=0.8),
    "snapshots all the time": Plan(snapshot_entries=8, wal_segment_bytes=1024),
}


def run(plan: Plan, seed: int) -> Outcome:
    with SimWorld(seed) as world:
        outcome = world.run(run_register(world, plan, seed))
        assert outcome.problems == []
        assert [str(v) for v in find_duplicate_leaders(world.network.records)] == []
        assert any(r[4] == "role" and r[5]["role"] == "leader" for r in world.network.records)
    return outcome


@pytest.mark.costly
@pytest.mark.parametrize("name", PLANS)
def test_no_seed_violates_a_guarantee(seed: int, name: str) -> None:
    outcome = run(PLANS[name], seed)
    assert outcome.acknowledged > 50
    assert len(outcome.faults) >= 3


@pytest.mark.fast
def test_without_faults_every_request_is_answered() -> None:
    outcome = run(Plan(faults=()), 0)
    assert outcome.acknowledged == len(outcome.history) > 100
