"""Explanations: the scheduler's own verdicts on every node, and what would have to change."""

from random import Random
from typing import Any

import pytest

from cluster.api.core.volume_views import SELECTED_NODE
from cluster.scheduler.cycle import SchedulingCycle
from cluster.scheduler.explain import Explanation, Listed, ahead, explain, snapshot_of
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.snapshot import Snapshot
from tests.cluster.controllers.volumes import claim, volume
from tests.cluster.scheduler.objects import Object, node, pod
from tests.cluster.scheduler.test_cycle import ZONES, company, required, snapshot, spread, taint
from tests.cluster.scheduler.test_volumes import CLASSES, bound, on, user

WEB = {"app": "web"}
WEB_POD = pod("x", labels=WEB)
SHY = pod("shy", affinity=company("podAntiAffinity", "web"))


def explained(wanted: Object, nodes: list[Object], pods: dict[str, list[Object]], **kinds: list[Object]) -> Explanation:
    listed = Listed()
    for kind, objects in kinds.items():
        listed.add(kind, objects)
    made = snapshot(nodes, pods)
    made.objects = listed
    return explain(wanted, made)


CASES: list[tuple[Object, list[Object], dict[str, list[Object]], tuple[str, str]]] = [
    (pod("p"), [node("a", unschedulable=True)], {}, ("NodeUnschedulable", "uncordon the node")),
    (
        pod("p"),
        [node("a", taints=[taint("gpu", "yes"), taint("old", effect="NoExecute"), taint("soft", effect="Prefer")])],
        {},
        ("TaintToleration", "tolerate gpu=yes:NoSchedule and old:NoExecute, or remove them from the node"),
    ),
    (
        pod("p", nodeSelector={"disk": "ssd"}, affinity=required("In", "1", "2", key="zone")),
        [node("a", labels={"disk": "hdd"})],
        {},
        ("NodeAffinity", "the node's labels would have to match disk=ssd and zone in (1,2)"),
    ),
    (
        pod("p", ports=[80]),
        [node("a")],
        {"a": [pod("x", ports=[80]), pod("y", ports=[81])]},
        ("NodePorts", "another hostPort, or without default/x"),
    ),
    (
        pod("p", "1"),
        [node("a")],
        {"a": [pod("x", "3500m")]},
        ("NodeResourcesFit", "1 requested, 500m of 4 free: 500m too little"),
    ),
    (
        pod("p", "", "9Gi"),
        [node("a")],
        {},
        ("NodeResourcesFit", "the pod requests 9Gi, more than the whole node has (8Gi)"),
    ),
    (pod("p"), [node("a", pods="1")], {"a": [pod("x")]}, ("NodeResourcesFit", "1 of at most 1 are there")),
    (
        pod("p", labels=WEB, topologySpreadConstraints=spread()),
        [ZONES[0], node("c", pods="0", labels={"zone": "2"})],
        {"a": [WEB_POD]},
        ("PodTopologySpread", "matching pods: 1 in zone=1, 0 in 2; maxSkew 1 allows no more"),
    ),
    (
        pod("p", labels=WEB, topologySpreadConstraints=spread(minDomains=2)),
        ZONES[:1],
        {"a": [WEB_POD]},
        (
            "PodTopologySpread",
            "matching pods: 1 in zone=1; with fewer domains than minDomains at most 1 may be in each",
        ),
    ),
    (
        pod("p", labels=WEB, topologySpreadConstraints=spread()),
        [node("a")],
        {},
        ("PodTopologySpread", "the node would need the label zone"),
    ),
    (
        pod("p", affinity=company("podAffinity", "db")),
        ZONES[:1],
        {},
        ("InterPodAffinity", "a pod with app=db would have to run in zone=1"),
    ),
    (SHY, ZONES[:1], {"a": [WEB_POD]}, ("InterPodAffinity", "the pod keeps away from default/x")),
    (
        pod("p", labels=WEB),
        ZONES[:1],
        {"a": [SHY]},
        ("InterPodAffinity", "default/shy keeps pods like this one away"),
    ),
]


@pytest.mark.parametrize(("wanted", "nodes", "pods", "said"), CASES, ids=[c[3][1][:40] for c in CASES])
def test_what_would_have_to_change(
    wanted: Object, nodes: list[Object], pods: dict[str, list[Object]], said: tuple[str, str]
) -> None:
    found = explained(wanted, nodes, pods)
    assert [(r.filter, r.remedy) for r in found.nodes[0].refusals] == [said]
    assert found.nodes[0].refusals[0].reason in found.message


def test_every_reason_of_a_node_is_given_and_not_only_the_first() -> None:
    found = explained(pod("p", "5", "9Gi"), [node("a", taints=[taint("k")], unschedulable=True)], {})
    assert [refusal.filter for refusal in found.nodes[0].refusals] == [
        "NodeUnschedulable",
        "TaintToleration",
        "NodeResourcesFit",
        "NodeResourcesFit",
    ]


def test_volumes_say_where_they_can_be_used() -> None:
    nodes = [node(name, labels={"kubernetes.io/hostname": name}) for name in "ab"]

    def said(*claims: Object, volumes: tuple[Object, ...] = (), pods: Any = None) -> list[str]:
        kinds = {"PersistentVolumeClaim": list(claims), "PersistentVolume": list(volumes), "StorageClass": CLASSES}
        return [r.remedy for each in explained(user(), nodes, pods or {}, **kinds).nodes for r in each.refusals]

    assert said(bound(claim(), "v"), volumes=(volume("v", nodeAffinity=on("a")),)) == ["v cannot be reached from there"]
    needs = "data needs a free volume of class manual that can be reached from there"
    assert said(claim(storageClassName="manual")) == [needs, needs]
    late = claim(storageClassName="late")
    late["metadata"]["annotations"] = {SELECTED_NODE: "a"}
    assert said(late) == ["a was chosen for data, whose volume is being made"]
    mine = bound(claim(accessModes=["ReadWriteOncePod"]), "v")
    assert said(mine, volumes=(volume("v"),), pods={"a": [user("first")]}) == ["default/first would have to end"] * 2
    assert said() == ["", ""], "the reason says it all"


def test_a_pod_that_has_its_node_is_explained_without_itself() -> None:
    there = pod("x", "3")
    made = snapshot([node("a"), node("b")], {"a": [there], "b": [pod("y", "2")]})
    placed = {**there, "spec": {**there["spec"], "nodeName": "a"}}
    found = explain(placed, made)
    assert (found.node, found.best) == ("a", ("a",))
    assert [r.remedy for r in found.nodes[1].refusals] == ["3 requested, 2 of 4 free: 1 too little"]
    assert made.nodes["a"].used_cpu == 3000, "the snapshot is as it was"


def test_room_that_is_kept_for_another_pod() -> None:
    waiting = pod("urgent", "3", priority=9)
    waiting["status"]["nominatedNodeName"] = "a"
    listed = Listed()
    listed.add("Node", [node("a")])
    listed.add("Pod", [waiting])
    found = explain(pod("p", "2"), snapshot_of(listed))
    assert [r.remedy for r in found.nodes[0].refusals] == [
        "the room is kept for default/urgent, for which pods were preempted"
    ]


def test_pods_that_would_be_preempted() -> None:
    found = explained(pod("p", "3", priority=9), [node("a")], {"a": [pod("x", "2"), pod("y", "1")]})
    assert (found.preempted_node, found.victims) == ("a", ("default/x",))


def test_the_best_node_is_the_one_that_the_scheduler_chooses(seed: int) -> None:
    rng = Random(seed)

    def some(name: str) -> Object:
        rules = rng.choice(
            [{}, {"topologySpreadConstraints": spread()}, {"affinity": company("podAntiAffinity", "db")}]
        )
        labels = {"app": rng.choice(["web", "db"])}
        return pod(name, rng.choice(["", "1", "2"]), ports=rng.choice([[], [80]]), labels=labels, owner="rs", **rules)

    nodes = [node(f"n{i}", rng.choice(["2", "4"]), labels={"zone": rng.choice("12")}) for i in range(6)]
    made: Snapshot = snapshot(nodes)
    for i in range(15):
        wanted = some(f"p{i}")
        found = explain(wanted, made)
        result = SchedulingCycle(made, rng).schedule(PodInfo.of(wanted))
        assert result.node in (found.best or ("",))
        assert result.message == found.message
        if result.node:
            made.assume(PodInfo.of(wanted), result.node)


def test_what_puts_one_node_before_another() -> None:
    found = explained(pod("p"), [node("a"), node("b")], {"b": [pod("x", "2", "4Gi")]})
    assert found.best == ("a",)
    assert ahead(*found.nodes) == {"NodeResourcesFit": 50}
