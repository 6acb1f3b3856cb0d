"""Topology spread constraints: which nodes and pods count, and what ScheduleAnyway prefers."""

from typing import Any

from cluster.scheduler.infos import PodInfo
from cluster.scheduler.snapshot import Snapshot
from cluster.scheduler.spreading import default_spread, preferred_spread
from tests.cluster.scheduler.objects import Object, node, pod
from tests.cluster.scheduler.test_cycle import ZONES, snapshot, spread, taint, why

WEB = {"app": "web"}


def web(name: str = "p", *, labels: Object | None = None, **rule: Any) -> Object:
    return pod(name, labels=labels or WEB, topologySpreadConstraints=spread(**rule))


def rated(wanted: Object, made: Snapshot) -> list[int] | None:
    return preferred_spread(PodInfo.of(wanted), list(made.nodes.values()), made)


def test_a_lost_zone_is_still_the_emptiest_one() -> None:
    """New pods stay Pending until its nodes are gone, or until the constraint leaves nodes with taints out."""
    lost = node("c", labels={"zone": "2"}, taints=[taint("node.kubernetes.io/unreachable")])
    there = {"a": [pod("x", labels=WEB)]}
    assert why(web(), [*ZONES[:2], lost], there) == (
        "0/3 nodes are available: 1 node(s) had untolerated taint(s), "
        "2 node(s) didn't match pod topology spread constraints."
    )
    assert why(web(nodeTaintsPolicy="Honor"), [*ZONES[:2], lost], there).startswith("on ")


def test_nodes_that_the_pod_may_not_use_count_only_if_asked_for() -> None:
    there = {"a": [pod("x", labels=WEB)]}
    picky = web()
    picky["spec"]["nodeSelector"] = {"zone": "1"}
    assert why(picky, ZONES, there).startswith("on ")
    picky["spec"]["topologySpreadConstraints"][0]["nodeAffinityPolicy"] = "Ignore"
    assert "2 node(s) didn't match pod topology spread" in why(picky, ZONES, there)


def test_a_node_without_every_key_counts_for_none() -> None:
    two = [*spread(), *spread(topologyKey="rack")]
    nodes = [node("a", labels={"zone": "1", "rack": "1"}), node("b", labels={"zone": "2"})]
    both = pod("p", labels=WEB, topologySpreadConstraints=two)
    assert why(both, nodes, {"a": [pod("x", labels=WEB)]}) == "on a", "zone 2 has no rack: it does not count as empty"


def test_a_rollout_can_spread_its_own_pods_alone() -> None:
    old, new = {**WEB, "hash": "1"}, {**WEB, "hash": "2"}
    there = {"a": [pod("x", labels=old), pod("y", labels=old)], "c": [pod("z", labels=new)]}
    assert why(web(labels=new), ZONES, there) == "on c"
    assert why(web(labels=new, matchLabelKeys=["hash"]), ZONES, there) in ("on a", "on b")


def test_schedule_anyway_prefers_empty_domains() -> None:
    anyway = web(whenUnsatisfiable="ScheduleAnyway")
    there = {"a": [pod("x", labels=WEB), pod("y", labels=WEB)], "c": [pod("z", labels=WEB)]}
    made = snapshot([*ZONES, node("d")], there)
    assert rated(anyway, made) == [33, 33, 100, 0], "a node without the label is the last choice"
    assert rated(anyway, snapshot(ZONES)) == [100, 100, 100]
    assert rated(web(), made) is None
    assert why(anyway, ZONES[:2], {"a": [pod(f"x{i}", labels=WEB) for i in range(9)]}).startswith("on ")


def test_pods_of_one_controller_spread_by_default() -> None:
    there = {"a": [pod("x", owner="rs"), pod("y", owner="rs")], "b": [pod("z", owner="rs"), pod("o", owner="other")]}
    one = PodInfo.of(pod("p", owner="rs"))
    made = snapshot([node("a"), node("b")], there)
    assert default_spread(one, list(made.nodes.values()), made) == [60, 100]
    zone = "topology.kubernetes.io/zone"
    made = snapshot(
        [node("a", labels={zone: "1"}), node("b", labels={zone: "1"}), node("c", labels={zone: "2"})], there
    )
    assert default_spread(one, list(made.nodes.values()), made) == [46, 53, 100]
    assert default_spread(PodInfo.of(pod("p", owner="new")), list(made.nodes.values()), made) is None
    own = pod("p", owner="rs", topologySpreadConstraints=spread())
    assert default_spread(PodInfo.of(own), list(made.nodes.values()), made) is None
