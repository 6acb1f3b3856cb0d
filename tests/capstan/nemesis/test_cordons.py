"""A `cordon` or a `drain` uncordons exactly the nodes that it has cordoned, however it was begun."""

import asyncio

import pytest

import capstan
from capstan.nemesis.cordons import HOLDERS

pytestmark = pytest.mark.slow

ACTIONS = pytest.mark.parametrize("action", ["cordon", "drain"])
BOTH = ["worker-0", "worker-1"]


@pytest.fixture
def cluster():
    with capstan.Cluster.simulated(masters=1, workers=2) as started:
        yield started


def by_hand(cluster, name, unschedulable):
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "spec": {"unschedulable": unschedulable}}
    cluster.apply(node, merge=True)


def cordoned(cluster):
    return [node["metadata"]["name"] for node in cluster.list("node") if node["spec"].get("unschedulable")]


@ACTIONS
@pytest.mark.parametrize("entrance", ["fault", "strike", "run"])
def test_the_users_cordon_stays(cluster, action, entrance):
    by_hand(cluster, "worker-1", True)
    if entrance == "fault":
        with cluster.fault(action, BOTH):
            assert cordoned(cluster) == BOTH
    elif entrance == "strike":
        cluster.strike({action: BOTH}, lasting="1s")
    else:
        run = cluster.run(f"{{capstan: 1, duration: 1s, timeline: [{{{action}: {BOTH}}}], checks: [faults-hit]}}").run
        assert [(fault.targets, fault.error) for fault in run.strikes] == [(tuple(BOTH), "")]
    assert cordoned(cluster) == ["worker-1"]
    assert not [node for node in cluster.list("node") if HOLDERS in node["metadata"].get("annotations", {})]


@ACTIONS
@pytest.mark.parametrize("first_to_end", [0, 1])
def test_a_node_is_cordoned_as_long_as_a_cordon_is_listed(cluster, action, first_to_end):
    faults = [cluster.fault("cordon", "worker-0"), cluster.fault(action, "worker-0")]
    faults.pop(first_to_end).heal()
    assert (cordoned(cluster), len(cluster.faults())) == (["worker-0"], 1)
    faults.pop().heal()
    assert (cordoned(cluster), cluster.faults()) == ([], [])


def test_a_run_takes_over_a_cordon_that_ends_during_its_drain(cluster):
    cluster.fault("cordon", "worker-0", lasting="5s")
    timeline = "[{drain: worker-0}, {await: node worker-0 is cordoned, within: 1s, at: 10s}]"
    run = cluster.run(
        f"{{capstan: 1, cluster: {{profile: fast, masters: 1}}, timeline: {timeline}, checks: [faults-hit]}}"
    ).run
    assert [moment.outcome for moment in run.moments if moment.role == "await"] == ["ok"]
    assert cordoned(cluster) == []


def test_faults_that_begin_and_end_at_once_do_not_overwrite_each_other():
    async def main(cluster):
        faults = await asyncio.gather(*(cluster.fault("cordon", "worker-0") for _ in range(4)))
        await asyncio.gather(*(fault.heal() for fault in faults[1:]))
        before = await cluster.get("node", "worker-0")
        await faults[0].heal()
        return [node["spec"].get("unschedulable") for node in (before, await cluster.get("node", "worker-0"))]

    assert capstan.AsyncCluster.simulate(main, masters=1, workers=1) == [True, None]


def test_a_fault_that_was_undone_by_hand_does_not_end_a_later_one(cluster):
    earlier = cluster.fault("cordon", "worker-0")
    by_hand(cluster, "worker-0", False)
    later = cluster.fault("cordon", "worker-0")
    earlier.heal()
    assert cordoned(cluster) == ["worker-0"]
    later.heal()
    assert cordoned(cluster) == []


def states_in_own_cluster(timeline):
    """Returns each time at which worker-0 has changed, in whole seconds of the timeline, and whether it is cordoned."""
    text = (
        f"capstan: 1\ncluster: {{profile: fast, masters: 1, workers: 1}}\nduration: 7s\n"
        f"timeline: {timeline}\nchecks: [faults-hit]"
    )
    run = capstan.run(text, world="sim").run
    states, was_cordoned = [], False
    for event in (event for event in run.events if event.kind == "Node"):
        if bool(event.object["spec"].get("unschedulable")) != was_cordoned:
            was_cordoned = not was_cordoned
            states.append((round(event.time - run.meta.phases["timeline"][0]), was_cordoned))
    return states


@ACTIONS
def test_overlapping_entries_of_a_timeline_keep_the_node_cordoned(action):
    timeline = f"[{{cordon: worker-0, at: 1s, for: 2s}}, {{{action}: worker-0, at: 2s, for: 3s}}]"
    assert states_in_own_cluster(timeline) == [(1, True), (5, False)]


@ACTIONS
def test_a_cordon_that_the_timeline_has_just_patched_stays(action):
    patch = "{patch: {object: node/worker-0, patch: {spec: {unschedulable: true}}}, at: 1s}"
    assert states_in_own_cluster(f"[{patch}, {{{action}: worker-0, for: 1s}}]") == [(1, True)]


@ACTIONS
def test_an_entry_that_begins_as_another_ends_keeps_its_own_cordon(action):
    states = states_in_own_cluster(f"[{{{action}: worker-0, at: 1s, for: 2s}}, {{cordon: worker-0, at: 3s, for: 2s}}]")
    assert states[-2][1] is True
    assert states[-1] == (5, False)
