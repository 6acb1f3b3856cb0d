"""Attachments: one node at a time, detached only when the kubelet has released the volume, or by force."""

from typing import Any

from cluster.api import meta
from cluster.controllers.plan import Create, Delete, Emit, Plan
from cluster.controllers.volume import attachdetach
from cluster.controllers.volume.attachdetach import OUT_OF_SERVICE, Memory
from tests.cluster.controllers.objects import ctx, node, of, stamp, view
from tests.cluster.controllers.volumes import CLAIM, Stand, claim, consumer, volume

Object = dict[str, Any]
NAME = "kubernetes.io/csi/network.disk.capstan^disk"


def disk(**spec: Any) -> tuple[Object, Object]:
    """A claim and its volume."""
    mine = claim(volumeName="disk")
    mine["metadata"]["annotations"] = {"pv.kubernetes.io/bind-completed": "yes"}
    mine["status"] = {"phase": "Bound"}
    source = {"driver": "network.disk.capstan", "volumeHandle": "disk"}
    found = volume("disk", phase="Bound", claimRef=meta.object_reference(mine), csi=source, **spec)
    del found["spec"]["hostPath"]
    return mine, found


def place(name: str, ready: str = "True", used: bool = False, attached: bool = False, **more: Any) -> Object:
    obj = node(name, ready, **more)
    obj["status"]["volumesInUse"] = [NAME] if used else []
    obj["status"]["volumesAttached"] = [{"name": NAME, "devicePath": ""}] if attached else []
    return obj


def attachment(where: str) -> Object:
    obj = attachdetach.new_attachment(disk()[1], where)
    obj["metadata"]["uid"] = f"attachment-{where}"
    return {**obj, "status": {"attached": True}}


def plan(*objects: Object, memory: Memory | None = None, at: float = 0.0) -> Plan:
    context = ctx(memory=memory if memory is not None else Memory(), monotonic=at)
    return attachdetach.reconcile(view(*disk(), *objects), "disk", context)


def test_a_volume_is_attached_where_its_pod_is() -> None:
    stand = Stand(*disk(), consumer("p", "n0"))
    stand.settle()
    (made,) = stand.server.all("VolumeAttachment")
    assert (made["spec"]["nodeName"], made["status"]) == ("n0", {"attached": True})
    assert stand.get("Node", "n0")["status"]["volumesAttached"] == [{"name": NAME, "devicePath": ""}]
    assert stand.said("SuccessfulAttachVolume") == ['AttachVolume.Attach succeeded for volume "disk" ']


def test_it_is_detached_when_the_kubelet_has_released_it() -> None:
    stand = Stand(*disk(), consumer("p", "n0"))
    stand.settle()
    stand.server.merge(("Node", "", "n0"), {"status": {"volumesInUse": [NAME]}})
    stand.remove("Pod", "p")
    stand.settle()
    assert len(stand.names("VolumeAttachment")) == 1
    stand.server.merge(("Node", "", "n0"), {"status": {"volumesInUse": []}})
    stand.settle()
    assert stand.names("VolumeAttachment") == []
    assert stand.get("Node", "n0")["status"]["volumesAttached"] == []


def test_a_second_node_has_to_wait_and_gets_one_event() -> None:
    memory = Memory()
    objects = (place("n0", used=True, attached=True), place("n1"), attachment("n0"))
    pods = (consumer("old", "n0", creationTimestamp=stamp(60)), consumer("new", "n1", creationTimestamp=stamp()))
    first = plan(*objects, *pods, memory=memory)
    text = 'Multi-Attach error for volume "disk" Volume is already used by pod(s) old'
    assert [(e.reason, e.message, meta.name_of(e.about)) for e in of(first, Emit)] == [
        ("FailedAttachVolume", text, "new")
    ]
    assert of(first, Create) == []
    assert plan(*objects, *pods, memory=memory).actions == ()
    alone = plan(*objects, pods[1])
    text = "Volume is already exclusively attached to one node and can't be attached to another"
    assert of(alone, Emit)[0].message == f'Multi-Attach error for volume "disk" {text}'


def test_a_volume_for_many_nodes_is_attached_to_all() -> None:
    shared = disk(accessModes=["ReadWriteMany"])
    stand = Stand(*shared, consumer("p", "n0"), consumer("q", "n1"))
    stand.settle()
    assert sorted(a["spec"]["nodeName"] for a in stand.server.all("VolumeAttachment")) == ["n0", "n1"]


def test_a_pod_that_is_only_terminating_keeps_its_volume() -> None:
    pod = consumer("p", "n0", ready=False, deletionTimestamp=stamp(9999))
    assert of(plan(place("n0", "Unknown", used=True, attached=True), attachment("n0"), pod, at=9999), Delete) == []


def test_a_lost_node_loses_the_volume_after_six_minutes() -> None:
    memory = Memory()
    attachdetach.observe(memory, "Pod", consumer("p", "n0"), None, 100.0)
    lost = (place("n0", "Unknown", used=True, attached=True), attachment("n0"), consumer("new", "n1"), place("n1"))
    early = plan(*lost, memory=memory, at=459.0)
    assert (of(early, Delete), early.requeue_after) == ([], 1.0)
    late = plan(*lost, memory=memory, at=460.0)
    assert len(of(late, Delete)) == len(of(late, Create)) == 1


def test_a_ready_node_is_never_forced() -> None:
    memory = Memory({("default/data", "n0"): 0.0})
    assert of(plan(place("n0", used=True, attached=True), attachment("n0"), memory=memory, at=9999), Delete) == []


def test_out_of_service_counts_at_once() -> None:
    taint = {"key": OUT_OF_SERVICE, "value": "nodeshutdown", "effect": "NoExecute"}
    node = place("n0", "Unknown", used=True, attached=True, taints=[taint])
    assert len(of(plan(node, attachment("n0")), Delete)) == 1


def test_the_time_begins_anew_when_a_pod_comes_back() -> None:
    memory, pod = Memory(), consumer("p", "n0")
    attachdetach.observe(memory, "Pod", pod, None, 5.0)
    attachdetach.observe(memory, "Pod", None, pod, 6.0)
    assert memory.unused_since == {}
    attachdetach.observe(memory, "Pod", pod, None, 7.0)
    assert memory.unused_since == {("default/data", "n0"): 7.0}
    attachdetach.observe(memory, CLAIM, claim(), None, 8.0)
    assert memory.unused_since == {}


def test_a_new_leader_with_an_old_cache_attaches_nothing_twice() -> None:
    stand = Stand(*disk(), consumer("old", "n0"))
    stand.settle()
    stand.server.merge(("Node", "", "n0"), {"status": {"volumesInUse": [NAME]}})
    stand.remove("Pod", "old")
    stand.server.add(consumer("new", "n1"))
    stand.restart()
    for kind in ("Node", "Pod", "PersistentVolume", CLAIM):  # but no attachments
        stand.leader.hear(kind, len(stand.server.log))
    stand.settle_blindly(200)
    assert [a["spec"]["nodeName"] for a in stand.server.all("VolumeAttachment")] == ["n0"]


def test_an_attachment_that_is_only_in_an_old_cache_is_not_given_to_the_kubelet() -> None:
    stand = Stand(*disk(), consumer("old", "n0"))
    stand.settle()
    earlier = len(stand.server.log)
    stand.remove("Pod", "old")
    stand.server.add(consumer("new", "n1"))
    stand.settle()
    stand.restart()
    stand.leader.hear("Node", len(stand.server.log))
    for kind in ("Pod", "PersistentVolume", CLAIM, "VolumeAttachment"):
        stand.leader.hear(kind, earlier)
    stand.settle_blindly(200)
    assert stand.get("Node", "n0")["status"]["volumesAttached"] == []


def test_the_attachments_of_other_drivers_are_left_alone() -> None:
    foreign = attachment("n0")
    foreign["spec"]["attacher"] = "other.example.com"
    assert attachdetach.reconcile(view(place("n0"), foreign), "disk", ctx(memory=Memory())).actions == ()
