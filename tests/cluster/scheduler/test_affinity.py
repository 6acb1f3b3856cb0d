"""Rules between pods: namespaces by labels, label keys, and what is only preferred."""

from typing import Any

from cluster.scheduler.affinity import preferred_affinity
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.snapshot import Snapshot
from tests.cluster.scheduler.objects import Object, pod
from tests.cluster.scheduler.test_cycle import ZONES, snapshot
from tests.cluster.scheduler.test_preemption import decide

TEAMS = [
    {"kind": "Namespace", "metadata": {"name": "blue", "labels": {"team": "blue"}}},
    {"kind": "Namespace", "metadata": {"name": "default"}},
]


def term(app: str, key: str = "zone", **more: Any) -> Object:
    return {"labelSelector": {"matchLabels": {"app": app}}, "topologyKey": key, **more}


def required(which: str, *terms: Object) -> Object:
    return {which: {"requiredDuringSchedulingIgnoredDuringExecution": list(terms)}}


def preferred(which: str, weight: int, found: Object) -> Object:
    entry = {"weight": weight, "podAffinityTerm": found}
    return {which: {"preferredDuringSchedulingIgnoredDuringExecution": [entry]}}


def rated(wanted: Object, made: Snapshot) -> list[int] | None:
    return preferred_affinity(PodInfo.of(wanted), list(made.nodes.values()), made)


def elsewhere(made: Object, namespace: str) -> Object:
    return {**made, "metadata": {**made["metadata"], "namespace": namespace}}


def test_namespaces_are_chosen_by_their_labels() -> None:
    db = pod("x", labels={"app": "db"})
    chosen = term("db", namespaceSelector={"matchLabels": {"team": "blue"}})
    wanted = pod("p", affinity=required("podAffinity", chosen))
    assert decide(wanted, snapshot(ZONES, {"c": [elsewhere(db, "blue")]}), Namespace=TEAMS).node == "c"
    assert not decide(wanted, snapshot(ZONES, {"c": [db]}), Namespace=TEAMS).node
    every = pod("p", affinity=required("podAffinity", term("db", namespaceSelector={})))
    assert decide(every, snapshot(ZONES, {"c": [elsewhere(db, "blue")]})).node == "c"


def test_label_keys_compare_with_the_pods_own_labels() -> None:
    """A second release keeps away from its own pods only, or from those of others only."""
    old, new = {"app": "web", "hash": "1"}, {"app": "web", "hash": "2"}
    there = {"a": [pod("x", labels=old)]}
    same = required("podAntiAffinity", term("web", matchLabelKeys=["hash"]))
    other = required("podAntiAffinity", term("web", mismatchLabelKeys=["hash"]))
    assert decide(pod("p", labels=new, affinity=same), snapshot(ZONES[:1], there)).node == "a"
    assert not decide(pod("p", labels=old, affinity=same), snapshot(ZONES[:1], there)).node
    assert not decide(pod("p", labels=new, affinity=other), snapshot(ZONES[:1], there)).node
    assert decide(pod("p", labels=old, affinity=other), snapshot(ZONES[:1], there)).node == "a"


def test_preferred_terms_weigh_by_the_pods_that_are_there() -> None:
    there = {"a": [pod("x", labels={"app": "db"})], "c": [pod("y", labels={"app": "noisy"})]}
    near = pod("p", affinity=preferred("podAffinity", 10, term("db")))
    assert rated(near, snapshot(ZONES, there)) == [100, 100, 0]
    both = {
        **preferred("podAffinity", 10, term("db", "kubernetes.io/hostname")),
        **preferred("podAntiAffinity", 30, term("noisy")),
    }
    assert rated(pod("p", affinity=both), snapshot(ZONES, there)) == [100, 75, 0]
    assert rated(pod("p"), snapshot(ZONES, there)) is None


def test_what_pods_that_are_there_prefer_counts_too() -> None:
    wanted = pod("p", labels={"app": "web"})
    friend = pod("x", affinity=preferred("podAffinity", 5, term("web")))
    assert rated(wanted, snapshot(ZONES, {"a": [friend]})) == [100, 100, 0]
    shy = pod("x", affinity=preferred("podAntiAffinity", 5, term("web")))
    assert rated(wanted, snapshot(ZONES, {"a": [shy]})) == [0, 0, 100]
    bound = pod("x", affinity=required("podAffinity", term("web")))
    assert rated(wanted, snapshot(ZONES, {"c": [bound]})) == [0, 0, 100]
    assert rated(pod("p"), snapshot(ZONES, {"a": [friend]})) is None
