"""Attaches disks that travel to the nodes whose pods use them (Kubernetes: attachdetach-controller).

A VolumeAttachment is one volume on one node; `status.volumesAttached` of the Node tells the kubelet. The kubelet names
a volume in `status.volumesInUse` before it mounts it, and as long as it is mounted.

    Rule 1: a volume that only one node may use is attached to one node at a time.
    Rule 2: a volume in use is not detached. The Node is written first and under its resourceVersion, so that a kubelet
            that begins to use the volume at the same moment makes the detachment fail.
    Rule 3: two exceptions: the node is not ready and no pod has needed the volume for six minutes, or the node has the
            taint out-of-service. Then two nodes may write to one volume.
"""

import hashlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from cluster.api import meta, views
from cluster.api.core.volume_views import (
    NETWORK_DRIVER,
    attachable_name,
    claims_of,
    single_node,
    volumes_attached,
    volumes_in_use,
)
from cluster.base.errors import StatusError
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Create, Delete, Emit, Object, Patch, Plan, PlanBuilder, Recount, Verify
from cluster.controllers.reasons import awaited, decided, seen, subject_at, waiting
from cluster.controllers.view import View
from cluster.controllers.volume.persistentvolume import guarded_patch
from cluster.journal.decisions.values import Decision

ATTACHMENT, CLAIM, VOLUME = "VolumeAttachment", "PersistentVolumeClaim", "PersistentVolume"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"


@dataclass(slots=True)
class Memory:
    """`unused_since`: (claim's key, node) to the monotonic time when the last pod with the claim left the node.
    `refused`: (volume, pod's uid) for which Multi-Attach was reported."""

    unused_since: dict[tuple[str, str], float] = field(default_factory=dict)
    refused: set[tuple[str, str]] = field(default_factory=set)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """One PersistentVolume."""
    volume = view.get(VOLUME, "", key)
    ours = [a for a in view.by_index(ATTACHMENT, _by_volume, key) if a["spec"]["attacher"] == NETWORK_DRIVER]
    attachments = {a["spec"]["nodeName"]: a for a in ours}
    if volume is None:
        name = _name_of_removed(view, key, ours)
        users: dict[str, list[Object]] = {}
    else:
        name, users = attachable_name(volume), pods_by_node(view, volume)
    if not name:
        return DONE
    plan = PlanBuilder()
    for holder in view.by_index("Node", volumes_attached, name):
        node = meta.name_of(holder)
        if node in attachments:
            continue
        # Its VolumeAttachment was deleted by hand. It comes back if it is needed; else that is a forced detachment.
        if node in users:
            users = {node: users[node], **users}
        elif view.get(ATTACHMENT, "", _attachment_name(name, node)) is None:  # nor of another volume for this disk
            plan.add(Verify(ATTACHMENT, "", _attachment_name(name, node), "unchanged"))  # it really does not exist
            plan.add(_take_from(holder, name))
    for node in [node for node in attachments if node not in users]:
        if _may_detach(plan, view, (volume, name, node), ctx):
            _detach(plan, view.get("Node", "", node), attachments.pop(node), name)
    for node, pods in users.items():
        if volume is None or view.get("Node", "", node) is None:
            continue
        others = [other for other in attachments if other != node]
        if node not in attachments and others and single_node(volume):
            _refuse(plan, key, pods, [p for o in others for p in users.get(o, ())], ctx.memory)
            plan.waits += _await_volume(pods, attachments[others[0]], users.get(others[0], []))
            continue
        attachments[node] = _attach(plan, view, (volume, name, node), attachments.get(node), pods)
    return plan.build()


def _name_of_removed(view: View, volume: str, attachments: list[Object]) -> str:
    """What nodes call a volume whose object was removed by force."""
    for attachment in attachments:
        node = attachment["spec"]["nodeName"]
        for name in volumes_attached(view.get("Node", "", node) or {}):
            if _attachment_name(name, node) == meta.name_of(attachment):
                return name
    return f"kubernetes.io/csi/{NETWORK_DRIVER}^{volume}"


def volume_of(attachment: Object) -> str:
    return str(attachment["spec"]["source"].get("persistentVolumeName") or "")


def pods_by_node(view: View, volume: Object) -> dict[str, list[Object]]:
    """The pods that need the volume, by node. The node with the oldest pod is first."""
    ref = volume["spec"].get("claimRef") or {}
    claim = view.get(CLAIM, ref.get("namespace", ""), ref.get("name", "")) if ref.get("uid") else None
    if claim is None or meta.uid_of(claim) != ref["uid"] or claim["spec"].get("volumeName") != meta.name_of(volume):
        return {}
    found: dict[str, list[Object]] = {}
    pods = [pod for pod in indexes.pods_with_claim(view, claim) if needs_volumes(pod)]
    for pod in sorted(pods, key=lambda p: (str(p["metadata"].get("creationTimestamp", "")), meta.key_of(p))):
        found.setdefault(views.pod_node(pod), []).append(pod)
    return found


def needs_volumes(pod: Object) -> bool:
    """Whether it has a node and may have running containers there. A pod that is only Terminating still counts."""
    if not views.pod_node(pod) or views.pod_terminal(pod):
        return False
    states = [s.get("state") or {} for s in (pod.get("status") or {}).get("containerStatuses") or ()]
    return not (meta.deleting(pod) and states and all("terminated" in state for state in states))


def _may_detach(plan: PlanBuilder, view: View, place: tuple[Object | None, str, str], ctx: Context) -> bool:
    if ctx.is_disabled("volume-protection"):
        return True
    volume, name, node_name = place
    node = view.get("Node", "", node_name)
    if node is not None and name not in volumes_in_use(node):
        return True
    if node is not None and any(t.get("key") == OUT_OF_SERVICE for t in views.taints(node)):
        return True
    ref = {} if volume is None else volume["spec"].get("claimRef") or {}
    claim = f"{ref.get('namespace', '')}/{ref.get('name', name)}"
    since = ctx.memory.unused_since.setdefault((claim, node_name), ctx.monotonic)
    left = since + ctx.timing.force_detach - ctx.monotonic
    if left > 0:
        plan.requeue_in(left)
        if node is not None and not views.node_ready(node):
            subject = subject_at(ATTACHMENT, "", _attachment_name(name, node_name))
            facts = {"node": node_name, "seconds": ctx.timing.force_detach}
            plan.waits.append(Decision(subject, "detach-awaits-unmount", facts, (seen(node, "ready"),), waits=True))
        return False
    return node is None or not views.node_ready(node)


def _detach(plan: PlanBuilder, node: Object | None, attachment: Object, name: str) -> None:
    if node is not None:
        # Also if nothing changes: this write fails if the kubelet has begun to use the volume.
        plan.add(_take_from(node, name))
    delete = Delete(ATTACHMENT, "", meta.name_of(attachment), uid=meta.uid_of(attachment))
    facts = {"volume": volume_of(attachment), "node": attachment["spec"]["nodeName"]}
    if node is not None and name in volumes_in_use(node):
        plan.add(decided(delete, "volume-detached-by-force", seen(node, "ready", "taints"), **facts))
    else:
        plan.add(decided(delete, "volume-detached", **facts))


def _take_from(node: Object, name: str) -> Patch:
    attached = (node.get("status") or {}).get("volumesAttached") or []
    return _set_attached(node, [entry for entry in attached if entry["name"] != name])


def _attach(
    plan: PlanBuilder, view: View, place: tuple[Object, str, str], attachment: Object | None, pods: list[Object]
) -> Object:
    """What is missing of the attachment."""
    volume, name, node_name = place
    wanted = attachment or new_attachment(volume, node_name)
    if attachment is None:
        if single_node(volume):
            plan.add(_verify_free(volume, node_name))
        facts = {"volume": meta.name_of(volume), "node": node_name, "pod": meta.name_of(pods[0])}
        plan.add(decided(Create(wanted), "volume-attached", seen(pods[0], "created", "bound"), **facts))
    if not (wanted.get("status") or {}).get("attached"):
        patch = {"status": {"attached": True}}
        plan.add(Patch(ATTACHMENT, "", meta.name_of(wanted), patch, "status"))
    node = view.get("Node", "", node_name)
    attached = ((node or {}).get("status") or {}).get("volumesAttached") or []
    if node is not None and all(entry["name"] != name for entry in attached):
        if attachment is not None:  # the leader before may have deleted it, and attached the volume elsewhere
            plan.add(Verify(ATTACHMENT, "", meta.name_of(attachment), "alive", uid=meta.uid_of(attachment)))
        plan.add(_set_attached(node, [*attached, {"name": name, "devicePath": ""}]))
        text = f'AttachVolume.Attach succeeded for volume "{meta.name_of(volume)}" '
        for pod in pods:
            plan.add(Emit(pod, "Normal", "SuccessfulAttachVolume", text))
    return wanted


def _verify_free(volume: Object, node: str) -> Recount:
    """Reads all attachments live: a new leader's cache may not have the last one of the leader before."""

    def check(found: Object, listed: Sequence[tuple[str, Object]]) -> Object:
        for _, other in listed:
            if volume_of(other) == meta.name_of(volume) and other["spec"]["nodeName"] != node:
                raise StatusError("Conflict", f"{meta.name_of(volume)} is attached to {other['spec']['nodeName']}")
        return dict(found["status"])

    return Recount(VOLUME, "", meta.name_of(volume), lambda found: (ATTACHMENT,), check)


def _set_attached(node: Object, entries: list[Object]) -> Patch:
    return guarded_patch(node, {"status": {"volumesAttached": entries}}, "status")


def new_attachment(volume: Object, node: str) -> Object:
    """Its name follows from volume and node, so that a second create makes no second one."""
    disk = volume["spec"]["csi"]
    return {
        "apiVersion": "storage.k8s.io/v1",
        "kind": ATTACHMENT,
        "metadata": {"name": _attachment_name(attachable_name(volume), node)},
        "spec": {
            "attacher": disk["driver"],
            "nodeName": node,
            "source": {"persistentVolumeName": meta.name_of(volume)},
        },
    }


def _attachment_name(name: str, node: str) -> str:
    handle = name.partition("^")[2]
    return "csi-" + hashlib.sha256(f"{handle}{NETWORK_DRIVER}{node}".encode()).hexdigest()


def _await_volume(pods: list[Object], attachment: Object, holders: list[Object]) -> list[Decision]:
    removal = awaited(holders[0] if holders else attachment, "removed")
    return [waiting(pod, "volume-attached-elsewhere", removal, node=attachment["spec"]["nodeName"]) for pod in pods]


def _refuse(plan: PlanBuilder, volume: str, pods: list[Object], holders: list[Object], memory: Memory) -> None:
    """Reported once for each pod. Names of pods are for their own namespace only, and a claim has one."""
    pods = [pod for pod in pods if (volume, meta.uid_of(pod)) not in memory.refused]
    memory.refused.update((volume, meta.uid_of(pod)) for pod in pods)
    why = "Volume is already exclusively attached to one node and can't be attached to another"
    if holders:
        why = f"Volume is already used by pod(s) {', '.join(meta.name_of(pod) for pod in holders)}"
    for pod in pods:
        plan.add(Emit(pod, "Warning", "FailedAttachVolume", f'Multi-Attach error for volume "{volume}" {why}'))


def observe(memory: Memory, kind: str, old: Object | None, new: Object | None, monotonic: float) -> None:
    """Notes since when no pod needs a volume. A new leader counts the six minutes from its own start."""
    obj = new or old or {}
    if kind == CLAIM and new is None:
        for place in [place for place in memory.unused_since if place[0] == meta.key_of(obj)]:
            del memory.unused_since[place]
    elif kind == "Pod" and views.pod_node(obj):
        if new is None:
            memory.refused -= {entry for entry in memory.refused if entry[1] == meta.uid_of(obj)}
        for use in claims_of(obj):
            place = (f"{meta.namespace_of(obj)}/{use.claim}", views.pod_node(obj))
            if new is not None and needs_volumes(new):
                memory.unused_since.pop(place, None)
            elif old is None or needs_volumes(old):
                memory.unused_since[place] = monotonic


def _by_volume(attachment: Object) -> tuple[str]:
    return (volume_of(attachment),)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    obj = new or old or {}
    if kind == VOLUME:
        yield meta.name_of(obj)
    elif kind == ATTACHMENT:
        yield volume_of(obj)
    elif kind == CLAIM:
        if obj["spec"].get("volumeName"):
            yield obj["spec"]["volumeName"]
    elif kind == "Pod":
        for use in claims_of(obj):
            claim = view.get(CLAIM, meta.namespace_of(obj), use.claim)
            if claim is not None and claim["spec"].get("volumeName"):
                yield claim["spec"]["volumeName"]
    elif fields_changed(old, new, "status.volumesInUse", "status.volumesAttached", "spec.taints") or views.node_ready(
        old or {}
    ) != views.node_ready(obj):
        yield from map(volume_of, indexes.on_node(view, ATTACHMENT, meta.name_of(obj)))


CONTROLLER = Controller(
    name="attachdetach-controller",
    kinds=(ATTACHMENT, VOLUME, CLAIM, "Pod", "Node"),
    keys=_keys,
    reconcile=reconcile,
    memory=Memory,
    observe=observe,
)
