"""What the fields of claims, volumes and storage classes mean, for controllers, kubelets and the scheduler. Nothing
here changes an object.

The cluster has two kinds of pretend disks: a folder of one machine, and a folder that every machine can reach once the
disk is attached to it. Each has a driver, which is also the provisioner of its StorageClass.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from cluster.api import meta, quantity, views
from cluster.api.selectors import from_label_selector

Object = Mapping[str, Any]

LOCAL_DRIVER, NETWORK_DRIVER = "local.disk.capstan", "network.disk.capstan"
LOCAL_FOLDER = "/var/lib/disks"
"""Where the disks of the local driver are on their machine."""
ZONAL = "zonal"
"""A parameter of a class of the network driver. With "true", a disk stays in the zone of its first pod's node."""
NO_PROVISIONER = "kubernetes.io/no-provisioner"

BIND_COMPLETED = "pv.kubernetes.io/bind-completed"
BOUND_BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"
SELECTED_NODE = "volume.kubernetes.io/selected-node"
STORAGE_PROVISIONER = "volume.kubernetes.io/storage-provisioner"
BETA_STORAGE_PROVISIONER = "volume.beta.kubernetes.io/storage-provisioner"
DISCARD = "disk.capstan/discard"
"""Annotation of a Node: disks whose data its kubelet has to remove, separated by commas."""
IS_DEFAULT = (
    "storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class",
)
RESIZE_PENDING = "FileSystemResizePending"
"""Condition of a claim: its volume has grown, and a kubelet that has it mounted has to do the rest."""
SINGLE_NODE_MODES = ("ReadWriteOnce", "ReadWriteOncePod")


class ClaimUse(NamedTuple):
    """A volume of a pod that comes from a claim. `ephemeral`: the claim is made for this pod and goes with it."""

    volume: str
    claim: str
    read_only: bool = False
    ephemeral: bool = False


def claims_of(pod: Object) -> Iterator[ClaimUse]:
    for volume in (pod.get("spec") or {}).get("volumes") or ():
        source = volume.get("persistentVolumeClaim")
        if source:
            yield ClaimUse(volume["name"], source["claimName"], bool(source.get("readOnly")))
        elif volume.get("ephemeral"):
            yield ClaimUse(volume["name"], f"{meta.name_of(pod)}-{volume['name']}", ephemeral=True)


def uses_claim(pod: Object, name: str) -> bool:
    return any(use.claim == name for use in claims_of(pod))


def has_class(claim: Object) -> bool:
    """Whether it names a class; "" asks for a volume without one."""
    return (
        views.BETA_CLASS in meta.annotations_of(claim) or (claim.get("spec") or {}).get("storageClassName") is not None
    )


def default_class(classes: Iterable[Object]) -> str:
    """The newest of the default classes, of those created in one second the first by name; "" for none."""
    found = [c for c in classes if any(meta.annotations_of(c).get(mark) == "true" for mark in IS_DEFAULT)]
    newest = max((str(c["metadata"].get("creationTimestamp", "")) for c in found), default="")
    return min(
        (meta.name_of(c) for c in found if str(c["metadata"].get("creationTimestamp", "")) == newest), default=""
    )


def waits_for_consumer(storage_class: Object | None) -> bool:
    """Whether claims of this class are bound only once a pod that uses them has a node."""
    return storage_class is not None and storage_class.get("volumeBindingMode") == "WaitForFirstConsumer"


def is_bound(claim: Object) -> bool:
    """Whether its binding is complete (Kubernetes: the annotation, and not the phase)."""
    return bool((claim.get("spec") or {}).get("volumeName")) and BIND_COMPLETED in meta.annotations_of(claim)


def requested(claim: Object) -> Any:
    """The size that a claim asks for, in bytes."""
    return _storage(((claim.get("spec") or {}).get("resources") or {}).get("requests"))


def capacity(volume: Object) -> Any:
    return _storage((volume.get("spec") or {}).get("capacity"))


def _storage(amounts: Object | None) -> Any:
    return quantity.parse((amounts or {}).get("storage") or "0")


def reserved_for(volume: Object, claim: Object) -> bool:
    """Whether the volume's claimRef names this claim. A reference without a uid names every claim of that name."""
    ref = volume["spec"].get("claimRef")
    return (
        bool(ref)
        and (ref.get("namespace"), ref.get("name")) == (meta.namespace_of(claim), meta.name_of(claim))
        and ref.get("uid") in (None, "", meta.uid_of(claim))
    )


def reachable_from(volume: Object, node: Object) -> bool:
    """Whether the volume's node affinity allows the node."""
    required = (volume["spec"].get("nodeAffinity") or {}).get("required")
    return required is None or views.node_selector_matches(required.get("nodeSelectorTerms") or (), node)


def mismatch(volume: Object, claim: Object) -> str:
    """Why the volume cannot serve the claim, in Kubernetes' words; "" if it can. Labels are not compared."""
    spec, wanted = volume["spec"], claim.get("spec") or {}
    if capacity(volume) < requested(claim):
        return "requested PV is too small"
    if views.storage_class_name(volume) != views.storage_class_name(claim):
        return "storageClassName does not match"
    if modes_differ(volume, claim):
        return "incompatible volumeMode"
    if not set(wanted.get("accessModes") or ()) <= set(spec.get("accessModes") or ()):
        return "incompatible accessMode"
    return ""


def modes_differ(volume: Object, claim: Object) -> bool:
    """Whether one is a file system and the other a block device."""
    mode = volume["spec"].get("volumeMode") or "Filesystem"
    return bool(mode != ((claim.get("spec") or {}).get("volumeMode") or "Filesystem"))


def best_volume(volumes: Iterable[Object], claim: Object, node: Object | None = None) -> Object | None:
    """The volume for an unbound claim: one that is reserved for it, else the smallest that fits. `node`: a free volume
    has to be reachable from there."""
    selector = from_label_selector((claim.get("spec") or {}).get("selector") or {})
    best: Object | None = None
    for volume in volumes:
        if meta.deleting(volume):
            continue
        if volume["spec"].get("claimRef"):
            if reserved_for(volume, claim) and not modes_differ(volume, claim) and capacity(volume) >= requested(claim):
                return volume
            continue
        free = (volume.get("status") or {}).get("phase") == "Available"
        free = free and (node is None or reachable_from(volume, node))
        if free and not mismatch(volume, claim) and selector.matches(meta.labels_of(volume)):
            if best is None or capacity(volume) < capacity(best):
                best = volume
    return best


def attachable_name(volume: Object) -> str:
    """The name of a volume in the status of nodes; "" for one that needs no attaching."""
    disk = volume["spec"].get("csi") or {}
    if disk.get("driver") != NETWORK_DRIVER:
        return ""
    return f"kubernetes.io/csi/{disk['driver']}^{disk['volumeHandle']}"


def volumes_attached(node: Object) -> set[str]:
    return {str(entry.get("name")) for entry in (node.get("status") or {}).get("volumesAttached") or ()}


def volumes_in_use(node: Object) -> set[str]:
    return set((node.get("status") or {}).get("volumesInUse") or ())


def discarded_disks(node: Object) -> list[str]:
    return [name for name in meta.annotations_of(node).get(DISCARD, "").split(",") if name]


def single_node(volume: Object) -> bool:
    """Whether only one node at a time may attach it."""
    return all(mode in SINGLE_NODE_MODES for mode in volume["spec"].get("accessModes") or ())
