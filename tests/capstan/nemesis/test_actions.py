"""Every action of a timeline in the sim: it takes effect, has evidence, and is undone even if the run is
interrupted."""

from collections.abc import Callable, Mapping
from typing import Any

import pytest

from capstan.execution.runner import Runner
from capstan.nemesis.actions.registry import ACTION_FUNCTIONS
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import ClusterShape, Scenario
from cluster.api.meta import name_of
from cluster.faults.rules import Link
from cluster.sim import SimWorld
from tests.capstan.execution.scenarios import (
    CLUSTER,
    STORE,
    make_scenario,
    simulated,
    step,
    strikes,
    with_nginx,
)

pytestmark = pytest.mark.slow

Look = Callable[[SimWorld, Runner], None]


@pytest.mark.fast
def test_each_action_of_the_table_has_a_function() -> None:
    control = {"wait", "await", "heal", "parallel", "sequence", "say", "sync", "call"}
    assert set(ACTION_FUNCTIONS) | control == set(ACTIONS)


def cut(world: SimWorld, src: str, dst: str) -> bool:
    places = world.network.hosts
    link = Link(src, places[src].machine.name, dst, places[dst].machine.name)
    return bool(world.network.rules.blocking_partition(link, "raft.append", world.time()))


def leader_alone(world: SimWorld, runner: Runner) -> None:
    (strike,) = runner.log.faults
    alone = {f"store-{m.rpartition('-')[2]}" for m in strike.groups[0]}
    for one in alone:
        for other in {"store-0", "store-1", "store-2"} - alone:
            assert cut(world, one, other)
            assert cut(world, other, one)


def ruled(kind: str) -> Look:
    def look(world: SimWorld, runner: Runner) -> None:
        assert [rule.TYPE for rule in world.network.rules.rules] == [kind]
        assert all(rule.expires > world.time() for rule in world.network.rules.rules), "a rule without a deadline"

    return look


def isolated(world: SimWorld, runner: Runner) -> None:
    """Each client loses the links that the member beside it loses."""
    (strike,) = runner.log.faults
    (alone,), members = strike.targets, ("store-0", "store-1", "store-2")
    assert {rule.TYPE for rule in world.network.rules.rules} == {"partition"}
    assert all(rule.expires > world.time() for rule in world.network.rules.rules), "a rule without a deadline"
    beside = {place.client: place.beside for place in strike.places}
    assert sorted(beside.values()) == list(members)
    for host, member in (beside | {name: name for name in members}).items():
        for other in set(members) - {host}:
            is_apart = (member == alone) != (other == alone)
            assert (cut(world, host, other), cut(world, other, host)) == (is_apart, is_apart), (host, other)


def down(*names: str) -> Look:
    def look(world: SimWorld, runner: Runner) -> None:
        assert [name for name in world.hosts() if not world.running(name)] == list(names)

    return look


def paused(world: SimWorld, runner: Runner) -> None:
    boot = world.network.hosts["store-1"].boot
    assert boot is not None
    assert boot.parked is not None


def clock(offset: float, rate: float = 1.0, drift: float = 1.0) -> Look:
    def look(world: SimWorld, runner: Runner) -> None:
        place = world.network.hosts["store-1"]
        assert place.boot is not None
        assert (place.machine.offset, place.machine.rate, place.boot.rate) == (offset, rate, drift)

    return look


LINKS: dict[str, tuple[dict[str, Any], Look]] = {
    "partition": ({"shape": "minority-with-leader"}, leader_alone),
    "isolate": ({"targets": "leader:store"}, isolated),
    "delay": ({"by": 0.02, "jitter": 0.01, "distribution": "normal", "correlation": 0.5}, ruled("delay")),
    "loss": ({"probability": 0.3, "kinds": ("raft.*",)}, ruled("loss")),
    "duplicate": ({"probability": 0.5}, ruled("duplicate")),
    "reorder": ({"probability": 0.5, "window": 0.01}, ruled("reorder")),
    "corrupt": ({"probability": 0.2, "from": "leader:store"}, ruled("corrupt")),
    "bandwidth": ({"rate": 20_000, "to": "store-0"}, ruled("bandwidth")),
    "dropNth": ({"n": 2, "thenEvery": 3}, ruled("drop-nth")),
    "kill": ({"targets": "store-1"}, down("store-1")),
    "pause": ({"targets": "store-1"}, paused),
    "poweroff": ({"targets": "master-1"}, down("store-1")),
    "clockJump": ({"targets": "master-1", "by": -3.0}, clock(-3.0)),
    "clockDrift": ({"targets": "master-1", "rate": 1.5}, clock(0.0, 1.5, 1.5)),
    "disk": ({"targets": "leader:store", "way": "slow"}, ruled("disk")),
}
"""Faults that last: their arguments, and a function that checks the world while they are in force."""


@pytest.mark.parametrize("action", LINKS)
def test_a_fault_takes_effect_and_is_undone_in_time(action: str) -> None:
    args, look = LINKS[action]
    run = simulated(make_scenario(step(action, args, after=0.5, lasting=2.0)), at={1.5: look})
    (strike,) = strikes(run, action)
    assert strike.error == ""
    assert strike.proof == "confirmed", strike
    assert strike.links
    assert strike.until is not None
    assert strike.until - strike.since == pytest.approx(2.0, abs=0.05)
    assert run.meta.complete


@pytest.mark.parametrize("action", LINKS)
def test_a_fault_is_undone_when_the_run_is_interrupted(action: str) -> None:
    args, look = LINKS[action]
    run = simulated(
        make_scenario(step(action, args, after=0.5)), at={1.5: look}, cut=2.0
    )  # `simulated` checks that no fault is left
    (strike,) = strikes(run, action)
    assert strike.until == pytest.approx(run.meta.phases["timeline"][0] + 2.0, abs=0.1)
    assert not run.meta.complete
    assert run.meta.problem == "it was interrupted"


@pytest.mark.parametrize("action", LINKS)
def test_a_fault_without_a_duration_lasts_until_healing(action: str) -> None:
    args, look = LINKS[action]
    run = simulated(make_scenario(step(action, args, after=0.5)), at={3.5: look})
    (strike,) = strikes(run, action)
    assert strike.until == pytest.approx(run.meta.phases["healing"][0], abs=0.1)


ONCE: dict[str, tuple[Mapping[str, Any], ClusterShape]] = {
    "restart": ({"targets": "store-1"}, STORE),
    "crashLoop": ({"targets": "store-1", "up": 0.4}, STORE),
    "killAfter": ({"targets": "leader:store", "kinds": ("raft.append",), "n": 3}, STORE),
    "clockStrobe": ({"targets": "master-1", "by": 2.0}, STORE),
    "loseUnsynced": ({"targets": "follower:store"}, STORE),
    "grow": ({"members": 1}, STORE),
    "shrink": ({"targets": "follower:store"}, STORE),
    "replaceMember": ({"targets": "leader:store"}, STORE),
    "moveLeader": ({}, STORE),
    "join": ({"workers": 1}, CLUSTER),
    "leave": ({"targets": "worker-2"}, CLUSTER),
    "cordon": ({"targets": "worker-0"}, CLUSTER),
    "taint": ({"targets": "worker-0"}, CLUSTER),
    "drain": ({"targets": "one of nodes-of:app=nginx"}, with_nginx()),
    "evict": ({"targets": "pods:app=nginx"}, with_nginx()),
    "api": ({"way": "slow", "by": 0.05}, CLUSTER),
}


def of_once(action: str) -> Scenario:
    args, shape = ONCE[action]
    return make_scenario(step(action, args, after=1.0), step("wait", {"for": 3.0}), shape=shape)


@pytest.mark.fast(action=["replaceMember", "shrink"])
@pytest.mark.parametrize("action", ONCE)
def test_other_actions_have_evidence(action: str) -> None:
    run = simulated(of_once(action))
    (strike,) = strikes(run, action)
    assert strike.error == ""
    assert strike.proof == "confirmed", strike
    assert run.meta.complete, run.meta.problem


@pytest.mark.parametrize("action", ONCE)
def test_other_actions_are_undone_when_the_run_is_interrupted(action: str) -> None:
    run = simulated(of_once(action), cut=1.6)
    assert run.meta.problem == "it was interrupted"


@pytest.mark.parametrize(("action", "args", "shape"), [("drain", *ONCE["drain"]), ("alarm", {}, STORE)])
def test_heal_waits_for_the_slow_action_that_it_names(action, args, shape):
    steps = step(action, args, name="slow", after=1.0), step("heal", {"name": "slow"}), step("wait", {"for": 1.0})
    run = simulated(make_scenario(*steps, shape=shape))
    (strike,) = strikes(run, action)
    assert strike.until < run.meta.phases["timeline"][1] - 0.9
    assert [moment.text for moment in run.moments if moment.outcome == "unknown"] == []


def test_resume_and_poweron_undo_earlier_faults() -> None:
    run = simulated(
        make_scenario(
            step("pause", {"targets": "store-0"}, after=0.5),
            step("resume", {"targets": "store-0"}, after=0.5),
            step("poweroff", {"targets": "master-2"}, after=0.5),
            step("poweron", {"targets": "master-2"}, after=0.5),
        ),
        at={1.3: down(), 1.7: down("store-2"), 2.3: down()},
    )
    assert [s.proof for s in run.strikes] == ["confirmed"] * 4


def test_a_wiped_disk_is_empty_and_a_kept_one_is_not() -> None:
    run = simulated(
        make_scenario(
            step("restart", {"targets": "store-1"}, after=1.0),
            step("restart", {"targets": "store-2", "disk": "wipe"}, after=1.0),
        )
    )
    recovered = {(r[2], r[3]): r[5]["entries"] + r[5]["snapshot"] for r in run.records if r[4] == "recovered"}
    assert recovered["store-1", 2] > 0
    assert recovered["store-2", 2] == 0


def test_kill_after_lets_the_message_arrive() -> None:
    run = simulated(of_once("killAfter"))
    (crash,) = [r for r in run.records if r[4] == "crash"]
    sent = [r for r in run.records if r[2:4] == crash[2:4] and r[4] == "send" and r[0] == crash[0]]
    assert sent[-1][5] == "raft.append"
    assert not [r for r in run.records if r[2:4] == crash[2:4] and r[4] == "send" and r[0] > crash[0]]
    assert [r for r in run.records if r[4] == "deliver" and r[6] == crash[2] and r[8] == sent[-1][7]]


def test_a_member_whose_disk_lost_unsynced_entries_stops_when_it_boots() -> None:
    run = simulated(of_once("loseUnsynced"))
    (strike,) = run.strikes
    (host,) = strike.targets
    life = [r[4] for r in run.records if r[2] == host and r[4] in ("boot", "crash", "exit")]
    assert life[:4] == ["boot", "crash", "boot", "exit"]
    (said, *_) = [str(r[5]) for r in run.records if r[2] == host and r[4] == "exit"]
    assert f"the disk of {host} has lost entries of the log" in said


def test_objects_are_applied_scaled_changed_and_deleted() -> None:
    run = simulated(
        make_scenario(
            step("scale", {"object": "deployment/nginx", "replicas": 4}),
            step("await", {"condition": "pods app=nginx ready = 4"}, within=20.0),
            step("setImage", {"object": "deployment/nginx", "image": "nginx:1.27"}),
            step("await", {"condition": "deployment nginx is rolled out"}, within=20.0),
            step("patch", {"object": "deployment/nginx", "patch": {"metadata": {"labels": {"seen": "yes"}}}}),
            step("apply", {"object": {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}}}),
            step("await", {"condition": "object configmap/settings exists"}, within=5.0),
            step("delete", {"kind": "deployment", "name": "nginx"}),
            step("await", {"condition": "pods app=nginx = 0"}, within=20.0),
            shape=with_nginx(),
            workload="",
        )
    )
    assert [m.outcome for m in run.moments if m.text.startswith("await")] == ["ok"] * 4
    assert [strike.effect for strike in run.strikes] == ["deployment/nginx deleted"]
    last = [e.object for e in run.events if e.kind == "Deployment" and e.type == "MODIFIED"][-1]
    assert name_of(last) == "nginx"
    assert last["metadata"]["labels"]["seen"] == "yes"
    images = {c["image"] for e in run.events if e.kind == "Pod" for c in e.object["spec"]["containers"]}
    assert images == {"nginx", "nginx:1.27"}


@pytest.mark.fast
def test_a_minority_with_the_leader_may_be_cut_off_one_way() -> None:
    run = simulated(make_scenario(step("partition", {"shape": "minority-with-leader", "oneWay": True}, lasting=1.0)))
    (cut,) = run.strikes
    (alone,), others = cut.groups
    assert cut.name == f"partition minority-with-leader: {alone} | {','.join(others)} (one way)"
    (client,) = (place.client for place in cut.places if place.side == 0)
    assert {run.meta.machines[link.src] for link in cut.links if link.hit and link.src != client} == {alone}


def test_the_name_of_a_fault_includes_its_strength() -> None:
    run = simulated(
        make_scenario(
            step("delay", {"by": 0.02, "jitter": 0.005, "distribution": "normal"}, lasting=0.5),
            step("delay", {"by": 0.02}, lasting=0.5),
            step("loss", {"probability": 0.25, "kinds": ("raft.*",), "from": "store-0"}, lasting=0.5),
            step("bandwidth", {"rate": 1e6}, lasting=0.5),
            step("dropNth", {"n": 3, "thenEvery": 5}, lasting=0.5),
        )
    )
    assert [strike.name for strike in run.strikes] == [
        "delay 20ms normal, 5ms anyone -> anyone",
        "delay 20ms anyone -> anyone",
        "loss 25% of raft.* store-0 -> anyone",
        "bandwidth 1MB/s anyone -> anyone",
        "drop-nth 3 and each 5 anyone -> anyone",
    ]


def test_a_fault_that_cannot_be_injected_has_an_error_and_the_run_goes_on() -> None:
    run = simulated(
        make_scenario(
            step("kill", {"targets": "store-9"}),
            step("kill", {"targets": "4 of members"}),
            step("api", {"way": "slow"}, lasting=1.0),
            shape=CLUSTER,
        )
    )
    assert "store-9" in run.strikes[0].error
    assert "4 of 3 is not possible" in run.strikes[1].error
    assert run.strikes[2].error == ""
    assert [m.outcome for m in run.moments if "could not be carried out" in m.text] == ["unknown"] * 2
