"""Creates, enlarges and removes the volumes of the cluster's own pretend disks (Kubernetes: external-provisioner and
external-resizer, which come with a storage driver).

A disk is a folder that a kubelet makes when the volume is first mounted. Its data is removed by a kubelet too: the name
of the disk goes into an annotation of the Node, which outlasts a restart of either side.
"""

from collections.abc import Iterator
from itertools import islice

from cluster.api import meta, views
from cluster.api.core.volume_views import (
    DISCARD,
    LOCAL_DRIVER,
    LOCAL_FOLDER,
    NETWORK_DRIVER,
    PROVISIONED_BY,
    RESIZE_PENDING,
    SELECTED_NODE,
    SINGLE_NODE_MODES,
    STORAGE_PROVISIONER,
    ZONAL,
    capacity,
    discarded_disks,
    is_bound,
    reachable_from,
    requested,
    waits_for_consumer,
)
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Create, Delete, Emit, Object, Patch, Plan, PlanBuilder, Verify
from cluster.controllers.reasons import decided, missed, seen
from cluster.controllers.view import View
from cluster.controllers.volume.persistentvolume import claim_keys, guarded_patch, unbound_claims, verify_unchanged

CLAIM, VOLUME, ATTACHMENT = "PersistentVolumeClaim", "PersistentVolume", "VolumeAttachment"
HOSTNAME, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
DRIVERS = (LOCAL_DRIVER, NETWORK_DRIVER)
FINALIZER = "external-provisioner.volume.kubernetes.io/finalizer"
"""Keeps a volume that is deleted before its claim until its data is given up too."""


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """A claim (its key has a namespace) or a volume."""
    namespace, name = meta.split_key(key)
    if not namespace:
        volume = view.get(VOLUME, "", name)
        return DONE if volume is None else _remove(view, volume, ctx)
    claim = view.get(CLAIM, namespace, name)
    if claim is None or meta.deleting(claim):
        return DONE
    if is_bound(claim):
        return _enlarge(view, claim, ctx)
    if claim["spec"].get("volumeName") or meta.annotations_of(claim).get(STORAGE_PROVISIONER) not in DRIVERS:
        return DONE
    return _provision(view, claim)


# ── creating ─────────────────────────────────────────────────────────────────────────────────────────────────


def _provision(view: View, claim: Object) -> Plan:
    storage_class = view.get("StorageClass", "", views.storage_class_name(claim))
    name = f"pvc-{meta.uid_of(claim)}"
    selected = meta.annotations_of(claim).get(SELECTED_NODE, "")
    if storage_class is None or storage_class["provisioner"] not in DRIVERS or view.get(VOLUME, "", name) is not None:
        return DONE
    if waits_for_consumer(storage_class) and not selected:
        return DONE
    node = view.get("Node", "", selected) if selected else None
    local = storage_class["provisioner"] == LOCAL_DRIVER
    why = _refusal(claim, local)
    if not why and local and node is None:
        why = f'node "{selected}" not found' if selected else "the disk of a machine needs a pod that has a node"
    if why:
        text = f'failed to provision volume with StorageClass "{meta.name_of(storage_class)}": {why}'
        plan = PlanBuilder([Emit(claim, "Warning", "ProvisioningFailed", text)])
        if selected and node is None:  # the scheduler has to choose again
            plan.add(guarded_patch(claim, {"metadata": {"annotations": {SELECTED_NODE: None}}}))
        return plan.build()
    volume = new_volume(name, claim, storage_class, node if local else None)
    if node is not None and not local and (storage_class.get("parameters") or {}).get(ZONAL) == "true":
        _keep_in_zone(volume, node)
    text = f'External provisioner is provisioning volume for claim "{meta.key_of(claim)}"'
    return Plan(
        (
            Emit(claim, "Normal", "Provisioning", text),
            Verify(CLAIM, meta.namespace_of(claim), meta.name_of(claim), "alive", uid=meta.uid_of(claim)),
            decided(Create(volume), "volume-provisioned", seen(claim, "created"), claim=meta.name_of(claim)),
            Emit(claim, "Normal", "ProvisioningSucceeded", f"Successfully provisioned volume {name}"),
        )
    )


def _keep_in_zone(volume: Object, node: Object) -> None:
    if zone := meta.labels_of(node).get(ZONE):
        only = {"key": ZONE, "operator": "In", "values": [zone]}
        volume["spec"]["nodeAffinity"] = {"required": {"nodeSelectorTerms": [{"matchExpressions": [only]}]}}


def _refusal(claim: Object, local: bool) -> str:
    """Why no disk can serve the claim; "" if one can."""
    spec = claim["spec"]
    if spec.get("selector"):
        return "claim Selector is not supported"
    if spec.get("volumeMode") == "Block":
        return "block devices are not supported"
    if spec.get("dataSource") or spec.get("dataSourceRef"):
        return "data sources are not supported"
    if local and not set(spec.get("accessModes") or ()) <= set(SINGLE_NODE_MODES):
        return f"the disk of a machine only supports {' and '.join(SINGLE_NODE_MODES)}"
    return ""


def new_volume(name: str, claim: Object, storage_class: Object, node: Object | None) -> Object:
    """`node`: where a local disk is; None for one that can be attached anywhere."""
    spec: Object = {
        "capacity": {"storage": claim["spec"]["resources"]["requests"]["storage"]},
        "accessModes": list(claim["spec"]["accessModes"]),
        "persistentVolumeReclaimPolicy": storage_class.get("reclaimPolicy") or "Delete",
        "storageClassName": meta.name_of(storage_class),
        "volumeMode": "Filesystem",
        "claimRef": meta.object_reference(claim),
    }
    if storage_class.get("mountOptions"):
        spec["mountOptions"] = list(storage_class["mountOptions"])
    if node is None:
        spec["csi"] = {"driver": storage_class["provisioner"], "volumeHandle": name}
    else:
        only = {"key": HOSTNAME, "operator": "In", "values": [meta.labels_of(node).get(HOSTNAME, meta.name_of(node))]}
        spec["local"] = {"path": f"{LOCAL_FOLDER}/{name}"}
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [{"matchExpressions": [only]}]}}
    marks = {PROVISIONED_BY: storage_class["provisioner"]}
    metadata = {"name": name, "annotations": marks, "finalizers": [FINALIZER]}
    return {"apiVersion": "v1", "kind": VOLUME, "metadata": metadata, "spec": spec}


# ── enlarging ────────────────────────────────────────────────────────────────────────────────────────────────


def _enlarge(view: View, claim: Object, ctx: Context) -> Plan:
    """The volume grows here. The claim gets its new capacity from a kubelet that has it mounted."""
    volume = view.get(VOLUME, "", claim["spec"]["volumeName"])
    status = claim.get("status") or {}
    size = claim["spec"]["resources"]["requests"]["storage"]
    has = capacity({"spec": {"capacity": status.get("capacity")}})
    if volume is None or status.get("phase") != "Bound" or requested(claim) <= has:
        return DONE
    if meta.annotations_of(volume).get(PROVISIONED_BY) not in DRIVERS:
        return DONE
    plan = PlanBuilder()
    if capacity(volume) < requested(claim):
        name = meta.name_of(volume)
        conditions = meta.set_condition(status.get("conditions") or [], "Resizing", "True", "", "", _now(ctx))
        plan.add(guarded_patch(claim, {"status": {"conditions": conditions}}, "status"))
        plan.add(Emit(claim, "Normal", "Resizing", f"External resizer is resizing volume {name}"))
        plan.add(guarded_patch(volume, {"spec": {"capacity": {"storage": size}}}))
    elif meta.condition(claim, RESIZE_PENDING) is not None:
        return DONE
    others = [c for c in status.get("conditions") or () if c["type"] != "Resizing"]
    text = "Waiting for user to (re-)start a pod to finish file system resize of volume on node."
    conditions = meta.set_condition(others, RESIZE_PENDING, "True", "", text, _now(ctx))
    plan.add(guarded_patch(claim, {"status": {"conditions": conditions}}, "status"))
    plan.add(Emit(claim, "Normal", "FileSystemResizeRequired", "Require file system resize of volume on node"))
    return plan.build()


# ── removing ─────────────────────────────────────────────────────────────────────────────────────────────────


def _remove(view: View, volume: Object, ctx: Context) -> Plan:
    """A released volume with the policy Delete goes, and its data with it."""
    driver, name = meta.annotations_of(volume).get(PROVISIONED_BY), meta.name_of(volume)
    phase = (volume.get("status") or {}).get("phase")
    if driver not in DRIVERS or phase == "Bound" or (meta.deleting(volume) and not _let_go(volume)):
        return DONE
    if phase != "Released" or volume["spec"].get("persistentVolumeReclaimPolicy") != "Delete":
        return Plan(_let_go(volume)) if meta.deleting(volume) else DONE
    if view.count_by_index(ATTACHMENT, _attached_volume, name):
        return DONE  # the deletion of the VolumeAttachment brings the volume here again
    plan = PlanBuilder([verify_unchanged(volume)])  # its policy may have become Retain
    if driver == LOCAL_DRIVER:  # a machine that is gone took its disks along
        terms = ((volume["spec"].get("nodeAffinity") or {}).get("required") or {}).get("nodeSelectorTerms")
        nodes = [node for node in indexes.with_node_labels(view, terms or [{}]) if reachable_from(volume, node)]
    else:
        nodes = list(islice(filter(views.node_ready, view.list("Node")), 1))
        if not nodes:
            return Plan((), ctx.timing.node_monitor_period)
    for node in nodes:
        names = discarded_disks(node)
        if name not in names:
            plan.add(guarded_patch(node, {"metadata": {"annotations": {DISCARD: ",".join([*names, name])}}}))
    claim = volume["spec"].get("claimRef") or {}
    because = missed(view, CLAIM, claim.get("namespace", ""), claim.get("name", ""))
    delete = decided(Delete(VOLUME, "", name, uid=meta.uid_of(volume)), "volume-reclaimed", because)
    return Plan((*plan.actions, *_let_go(volume), delete))


def _attached_volume(attachment: Object) -> list[str]:
    return [attachment["spec"]["source"].get("persistentVolumeName") or ""]


def _let_go(volume: Object) -> tuple[Patch, ...]:
    """Takes the finalizer away, if the volume has it."""
    finalizers = meta.finalizers_of(volume)
    rest = [each for each in finalizers if each != FINALIZER]
    return (guarded_patch(volume, {"metadata": {"finalizers": rest}}),) if FINALIZER in finalizers else ()


def _now(ctx: Context) -> str:
    return meta.timestamp(ctx.now)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind in (CLAIM, VOLUME):
        if new is not None:
            yield meta.key_of(new)
        if kind == VOLUME:
            yield from claim_keys(new or old)
    elif kind == "StorageClass":
        yield from unbound_claims(view)
    elif kind == ATTACHMENT and new is None and old is not None:
        yield old["spec"]["source"].get("persistentVolumeName") or ""


CONTROLLER = Controller(
    name="persistentvolume-provisioner",
    event_source="external-provisioner",
    kinds=(CLAIM, VOLUME, ATTACHMENT, "StorageClass", "Node"),
    keys=_keys,
    reconcile=reconcile,
)
