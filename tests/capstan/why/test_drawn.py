"""The generator of applications and inputs covers the registries, repeats itself, and knows what is not well."""

from random import Random

import pytest

import capstan
from capstan.scenario.actions import ACTIONS
from cluster.api.kinds import KINDS
from tests.capstan.why.drawn import application, edits, faults, play, sequence, truth
from tests.capstan.why.drawn.application import COMPANIONS, WORKLOADS, Application

pytestmark = pytest.mark.slow
WORKERS = ["worker-0", "worker-1", "worker-2"]


def simulated(**options):
    return capstan.Cluster.simulated(**{**sequence.draw_options(Random(0)), "workers": len(WORKERS), **options})


def installed(cluster):
    app = Application(cluster, Random(0), WORKERS)
    app.install()
    sequence.wait_until_healthy(app)
    return app


def test_every_action_is_drawn_or_listed_with_a_reason():
    drawn = {*faults.FAULTS, *faults.ENDED_BY.values(), "heal", *edits.EDITS}
    listed = [action for actions in faults.NOT_DRAWN.values() for action in actions]
    assert sorted([*drawn, *listed]) == sorted(ACTIONS)


def test_every_kind_of_a_namespace_is_drawn_or_listed_with_a_reason():
    with simulated(masters=1) as cluster:
        drawn = {ref.kind for seed in range(100) for ref in Application(cluster, Random(seed), WORKERS).manifests}
    assert drawn == {*WORKLOADS, *COMPANIONS}
    listed = [kind for kinds in application.NOT_DRAWN.values() for kind in kinds]
    assert sorted([*drawn, *listed]) == sorted(name for name, kind in KINDS.items() if kind.namespaced)


@pytest.mark.parametrize("action", faults.FAULTS)
def test_a_healthy_cluster_accepts_each_fault_and_its_ending(action):
    """A sequence skips what is refused, so it would hide a fault that is written wrongly."""
    with simulated(masters=3, cloud=True) as cluster:
        if ending := faults.draw_of(installed(cluster), action).carry_out():
            cluster.sleep(1)
            ending.carry_out()


@pytest.mark.costly(seeds=2)
def test_a_seed_repeats_its_sequence_and_why_knows_its_subjects(seed):
    with play(seed) as first:
        for subject in first.moments[-1].subjects:
            first.cluster.why(subject, at=first.moments[-1].time)
    with play(seed) as second:
        assert (first.log, first.harmless, first.moments) == (second.log, second.harmless, second.moments)
    assert first.harmless
    assert len(first.moments) in (3, 4)


def test_the_truth_is_known_without_a_quorum_and_changes_nothing():
    with simulated(masters=1) as cluster:
        app = installed(cluster)
        cluster.poweroff("all")
        world = cluster._async._running.live.world
        before = world.digest(), world.time()
        troubled = truth.look(cluster, app.namespace).troubled
        assert (world.digest(), world.time()) == before
    expected = {str(app.of_kinds("Deployment")[0]), "Node/worker-0", "master-0", "store-0", "leader:scheduler"}
    assert {*expected, "leader:store"} <= troubled.keys()
