"""Claims: where a pod's volumes let it run, which volume it gets, and what it is said to wait for."""

from typing import Any

import pytest

from cluster.api.core.volume_views import BIND_COMPLETED, SELECTED_NODE
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.snapshot import Snapshot
from tests.cluster.controllers.volumes import claim, volume
from tests.cluster.scheduler.objects import Object, node, pod
from tests.cluster.scheduler.test_cycle import snapshot
from tests.cluster.scheduler.test_preemption import decide

NODES = [node(name, labels={"kubernetes.io/hostname": name}) for name in "abc"]
NOT_HELPFUL = " preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."


def storage_class(name: str, provisioner: str = "disk", mode: str = "WaitForFirstConsumer", **more: Any) -> Object:
    return {
        "kind": "StorageClass",
        "metadata": {"name": name},
        "provisioner": provisioner,
        "volumeBindingMode": mode,
        **more,
    }


CLASSES = [
    storage_class("late"),
    storage_class("manual", "kubernetes.io/no-provisioner"),
    storage_class("now", mode=""),
]


def user(name: str = "p", *claims: str, **more: Any) -> Object:
    used = claims or ("data",)
    return pod(name, volumes=[{"name": c, "persistentVolumeClaim": {"claimName": c}} for c in used], **more)


def on(*names: str) -> Object:
    """The node affinity of a volume."""
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": list(names)}]}
    return {"required": {"nodeSelectorTerms": [term]}}


def bound(made: Object, to: str) -> Object:
    made["metadata"]["annotations"] = {BIND_COMPLETED: "yes"}
    made["spec"]["volumeName"] = to
    return made


def lost(made: Object) -> Object:
    return {**made, "status": {"phase": "Lost"}, "spec": {**made["spec"], "volumeName": "v"}}


@pytest.mark.parametrize(
    ("claims", "said"),
    [
        ([], 'persistentvolumeclaim "data" not found'),
        ([claim(storageClassName="now")], "pod has unbound immediate PersistentVolumeClaims"),
        ([claim()], "pod has unbound immediate PersistentVolumeClaims"),
        ([lost(claim())], 'persistentvolumeclaim "data" bound to non-existent persistentvolume "v"'),
    ],
)
def test_a_pod_that_can_run_nowhere_for_now(claims: list[Object], said: str) -> None:
    result = decide(user(), snapshot(NODES), PersistentVolumeClaim=claims, StorageClass=CLASSES)
    assert result.message == f"0/3 nodes are available: {said}.{NOT_HELPFUL}"


def test_it_goes_where_its_volume_is() -> None:
    there = {"PersistentVolumeClaim": [bound(claim(), "v")], "PersistentVolume": [volume("v", nodeAffinity=on("b"))]}
    result = decide(user(), snapshot(NODES), **there)
    assert (result.node, result.volumes) == ("b", None)
    assert decide(user(nodeSelector={"kubernetes.io/hostname": "a"}), snapshot(NODES), **there).message == (
        "0/3 nodes are available: 1 node(s) had volume node affinity conflict, "
        "2 node(s) didn't match Pod's node affinity/selector." + NOT_HELPFUL
    )
    gone = decide(user(), snapshot(NODES), PersistentVolumeClaim=[bound(claim(), "v")])
    assert "3 node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)" in gone.message


def waiting(*claims: Object, volumes: tuple[Object, ...] = ()) -> dict[str, list[Object]]:
    return {"PersistentVolumeClaim": list(claims), "PersistentVolume": list(volumes), "StorageClass": CLASSES}


def test_a_claim_that_waits_for_its_consumer_gets_a_volume_where_the_pod_goes() -> None:
    late = claim(storageClassName="late")
    made = decide(user(), snapshot(NODES), **waiting(late))
    assert made.node
    assert made.volumes is not None
    assert made.volumes.provisioned == (late,)
    small, large = (
        volume(n, s, storageClassName="late", nodeAffinity=on("a")) for n, s in (("s", "2Gi"), ("l", "9Gi"))
    )
    chosen = decide(user(nodeName=""), snapshot(NODES[:1]), **waiting(late, volumes=(large, small)))
    assert chosen.volumes is not None
    assert chosen.volumes.existing == ((late, small),)


def test_without_a_provisioner_only_nodes_with_free_volumes_will_do() -> None:
    one, two = claim("one", storageClassName="manual"), claim("two", storageClassName="manual")
    volumes = tuple(volume(n, storageClassName="manual", nodeAffinity=on(n[0])) for n in ("a1", "b1", "b2"))
    both = decide(user("p", "one", "two"), snapshot(NODES), **waiting(one, two, volumes=volumes))
    assert both.node == "b"
    assert decide(user("p", "one", "two"), snapshot(NODES), **waiting(one, two, volumes=volumes[:2])).message == (
        "0/3 nodes are available: 3 node(s) didn't find available persistent volumes to bind." + NOT_HELPFUL
    )


def test_what_was_chosen_for_one_pod_is_not_chosen_for_another() -> None:
    one, two = claim("one", storageClassName="manual"), claim("two", storageClassName="manual")
    volumes = tuple(volume(n, storageClassName="manual", nodeAffinity=on(n)) for n in "ab")
    made, there = snapshot(NODES), waiting(one, two, volumes=volumes)
    first = decide(user("p", "one"), made, **there)
    reserve(made, "p", first.node, first.volumes)
    second = decide(user("q", "two"), made, **there)
    assert {first.node, second.node} == {"a", "b"}
    assert decide(user("r", "one"), made, **there).node == first.node, "the same claim, the same node"


def reserve(made: Snapshot, name: str, node: str, plan: Any) -> None:
    made.reservations.plans[f"default/{name}"] = node, plan


def test_a_node_that_was_selected_before_a_failover_stays() -> None:
    late = claim(storageClassName="late")
    late["metadata"]["annotations"] = {SELECTED_NODE: "c"}
    assert decide(user(), snapshot(NODES), **waiting(late)).node == "c"


def test_allowed_topologies_limit_where_a_volume_can_be_made() -> None:
    term = {"matchLabelExpressions": [{"key": "kubernetes.io/hostname", "values": ["b", "x"]}]}
    there = waiting(claim(storageClassName="narrow"))
    there["StorageClass"] = [storage_class("narrow", allowedTopologies=[term])]
    assert decide(user(), snapshot(NODES), **there).node == "b"


def test_a_claim_for_one_pod_is_used_by_one_pod() -> None:
    mine = bound(claim(accessModes=["ReadWriteOncePod"]), "v")
    there = {"PersistentVolumeClaim": [mine], "PersistentVolume": [volume("v")]}
    made = snapshot(NODES, {"a": [user("first")]})
    said = decide(user("second"), made, **there).message
    assert "3 node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use" in said
    urgent = decide(user("urgent", priority=9), made, **there)
    assert urgent.preemption is not None
    assert urgent.preemption.candidate is not None
    assert [victim.key for victim in urgent.preemption.candidate.victims] == ["default/first"]
    assert PodInfo.of(user()).claims == ("data",)
