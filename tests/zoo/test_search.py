"""Every planted bug is found by its check, and the same scenarios without a bug have no violation."""

from __future__ import annotations

from itertools import chain

import pytest

from tests.lanes import asked_seeds
from tests.zoo.bugs import ALL
from tests.zoo.bugs.store import PROOF
from tests.zoo.known_seeds import FIXED, KNOWN_SEEDS
from tests.zoo.search import Found, find, run_healthy

MORE_SEEDS = 12
"""Seeds to try when the recorded one does not find the bug any more."""
CLUSTER = [name for name, bug in ALL.items() if bug.scenario != PROOF]
"""tests/store/bugs finds those of the store."""
RUNS = sorted({(ALL[name].scenario, KNOWN_SEEDS[name]) for name in CLUSTER} | set(FIXED))
FIRST_RUNS = sorted({min(run for run in RUNS if run[0] == scenario) for scenario, _ in RUNS} | set(FIXED))
"""Each scenario once, and the seeds that have shown an error. With more seeds, as in `make soak`, all of RUNS run."""
SAFETY = frozenset(
    """
    addresses-distinct autoscaler-in-bounds autoscaler-shrinks-late bound-once bound-to-what-is claims-keep-volumes
    controllers-spare crash-backoff created-once cronjob-runs-once deletion-announced finalizers-held foreground-waits
    job-pods-counted-once no-overcommit nothing-new-on-not-ready-nodes one-holder-per-lease one-incarnation
    one-running-pod-per-identity one-writer-per-volume own-status placed-as-asked ports-distinct ready-after-probe
    replicas-not-exceeded rollout-available statefulset-in-order statefulset-partition status-apart taints-respected
    """.split()
)
"""Checks of what must never happen. Nothing later makes up for their violation, so a run with a bug ends there, unless
more seeds were asked for. The runs without a bug show that these checks do not object to an unfinished run as such."""


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "number" in metafunc.fixturenames:
        metafunc.parametrize(("scenario", "number"), RUNS if asked_seeds(metafunc.config) > 1 else FIRST_RUNS)


@pytest.mark.parametrize("name", CLUSTER)
def test_the_check_finds_the_bug_and_explains_it(name: str, pytestconfig: pytest.Config) -> None:
    early = ALL[name].check in SAFETY and asked_seeds(pytestconfig) <= 1
    found = find(ALL[name], chain((KNOWN_SEEDS[name],), range(MORE_SEEDS)), early=early)
    assert isinstance(found, Found), f"run `launch.py zoo {name}`: {found}"
    assert found.check == ALL[name].check
    assert found.message
    assert found.because


def test_no_violation_without_a_bug(scenario: str, number: int) -> None:
    assert run_healthy(scenario, number, early=SAFETY) is None
