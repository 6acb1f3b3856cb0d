"""Which pods make room for one of higher priority, and when none do."""

from random import Random
from typing import Any

from cluster.scheduler.cycle import ScheduleResult, SchedulingCycle
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.snapshot import Snapshot
from tests.cluster.scheduler.objects import Object, Objects, node, pod
from tests.cluster.scheduler.test_cycle import ZONES, company, snapshot, spread, taint


def decide(wanted: Object, made: Snapshot, **kinds: list[Object]) -> ScheduleResult:
    made.objects = Objects(**kinds)
    return SchedulingCycle(made, Random(0)).schedule(PodInfo.of(wanted))


def victims(wanted: Object, made: Snapshot, **kinds: list[Object]) -> tuple[str, list[str]]:
    """The node and the names of the victims."""
    decision = decide(wanted, made, **kinds)
    assert not decision.node
    assert decision.preemption is not None
    assert decision.preemption.candidate is not None, decision.message
    chosen = decision.preemption.candidate
    return chosen.node, [victim.obj["metadata"]["name"] for victim in chosen.victims]


def second_part(wanted: Object, made: Snapshot) -> str:
    return decide(wanted, made).message.partition(" preemption: ")[2]


def started(made: Object, at: str, **status: Any) -> Object:
    return {**made, "status": {"phase": "Running", "startTime": f"2026-01-01T00:00:{at}Z", **status}}


def test_as_few_as_possible_go_and_the_least_important_first() -> None:
    here = [pod("low", "1", priority=1), pod("mid", "1", priority=5), pod("high", "1", priority=9), pod("zero", "1")]
    made = snapshot([node("a")], {"a": here})
    assert victims(pod("p", "1", priority=10), made) == ("a", ["zero"])
    assert victims(pod("p", "2", priority=10), made) == ("a", ["low", "zero"])
    assert len(made.nodes["a"].pods) == 4, "trying out changes nothing"
    assert made.nodes["a"].used_cpu == 4000


def test_equal_priority_is_no_reason() -> None:
    made = snapshot([node("a")], {"a": [pod("x", "4", priority=10)]})
    assert second_part(pod("p", "1", priority=10), made) == (
        "0/1 nodes are available: 1 No preemption victims found for incoming pod."
    )


def test_the_second_part_says_of_each_node_why_it_does_not_help() -> None:
    nodes = [node("a"), node("b", taints=[taint("k")]), node("c", cpu="1"), node("d")]
    made = snapshot(nodes, {"a": [pod("x", "4", priority=9)], "d": [pod("y", "3", priority=9), pod("z", "1")]})
    assert decide(pod("p", "2", priority=5), made).message == (
        "0/4 nodes are available: 1 node(s) had untolerated taint(s), 3 Insufficient cpu. "
        "preemption: 0/4 nodes are available: 1 Insufficient cpu, 1 No preemption victims found for incoming pod, "
        "2 Preemption is not helpful for scheduling."
    )


def test_the_policy_never_waits_its_turn() -> None:
    made = snapshot([node("a")], {"a": [pod("x", "4")]})
    wanted = pod("p", "1", priority=10, preemptionPolicy="Never")
    assert second_part(wanted, made) == "not eligible due to preemptionPolicy=Never."


def test_the_node_whose_victims_matter_least() -> None:
    nodes = [node("a"), node("b"), node("c")]
    high = snapshot(
        nodes,
        {
            "a": [pod("x", "4", priority=3)],
            "b": [pod("y", "4", priority=2)],
            "c": [pod("z", "2", priority=2), pod("w", "2", priority=2)],
        },
    )
    assert victims(pod("p", "4", priority=10), high) == ("b", ["y"])
    late = snapshot(nodes[:2], {"a": [started(pod("x", "4"), "07")], "b": [started(pod("y", "4"), "05")]})
    assert victims(pod("p", "4", priority=10), late) == ("a", ["x"]), "what has run for longer stays"


def test_a_budget_is_a_preference() -> None:
    budget = {
        "kind": "PodDisruptionBudget",
        "metadata": {"name": "b", "namespace": "default"},
        "spec": {"selector": {"matchLabels": {"app": "db"}}},
        "status": {"disruptionsAllowed": 0},
    }
    db = pod("db", "4", labels={"app": "db"})
    both = snapshot([node("a"), node("b")], {"a": [db], "b": [pod("web", "4", priority=5)]})
    assert victims(pod("p", "4", priority=10), both, PodDisruptionBudget=[budget]) == ("b", ["web"])
    alone = snapshot([node("a")], {"a": [db]})
    assert victims(pod("p", "4", priority=10), alone, PodDisruptionBudget=[budget]) == ("a", ["db"])
    here = snapshot([node("a")], {"a": [{**db, "spec": pod("db", "2")["spec"]}, pod("web", "2", priority=5)]})
    assert victims(pod("p", "2", priority=10), here, PodDisruptionBudget=[budget]) == ("a", ["web"])


def test_rules_between_pods_can_be_cured_except_missing_company() -> None:
    shy = pod("shy", labels={"app": "db"}, affinity=company("podAntiAffinity", "db"), priority=10)
    made = snapshot(ZONES[:1], {"a": [pod("y", labels={"app": "db"}), pod("other")]})
    assert victims(shy, made) == ("a", ["y"])
    friendly = pod("p", affinity=company("podAffinity", "cache"), priority=10)
    assert second_part(friendly, made).endswith("1 Preemption is not helpful for scheduling.")
    web = pod("p", "1", labels={"app": "web"}, topologySpreadConstraints=spread(), priority=10)
    full = {"a": [pod("w", labels={"app": "web"})], "c": [pod("x", "4", priority=99)]}
    assert victims(web, snapshot([ZONES[0], ZONES[2]], full)) == ("a", ["w"])


def test_a_nomination_keeps_others_of_no_higher_priority_away() -> None:
    made = snapshot([node("a")], {})
    first = PodInfo.of(pod("first", "3", priority=10))
    made.nominate(first, "a")
    assert decide(pod("p", "2", priority=5), made).message.startswith("0/1 nodes are available: 1 Insufficient cpu.")
    assert decide(pod("p", "2", priority=11), made).node == "a"
    assert decide(first.obj, made).node == "a"
    made.drop_nomination(first.key)
    assert decide(pod("p", "2", priority=5), made).node == "a"


def test_while_victims_end_there_is_no_second_round() -> None:
    condition = {"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"}
    ending = started(pod("x", "4"), "01", conditions=[condition])
    ending["metadata"]["deletionTimestamp"] = "2026-01-01T00:01:00Z"
    made = snapshot([node("a"), node("b")], {"a": [ending], "b": [pod("y", "4")]})
    wanted = pod("p", "4", priority=10)
    made.nominate(PodInfo.of(wanted), "a")
    decision = decide(wanted, made)
    assert decision.message == (
        "0/2 nodes are available: 2 Insufficient cpu. "
        "preemption: not eligible due to a terminating pod on the nominated node."
    )
    assert decision.preemption is not None
    assert decision.preemption.waiting
    made.remove_pod("default/x")
    assert decide(wanted, made).node == "a"
    made.set_pod({**ending, "spec": {**ending["spec"], "nodeName": "a"}})
    made.set_node(node("a", unschedulable=True))
    assert victims(wanted, made) == ("b", ["y"]), "the nominated node takes no pods any more"
