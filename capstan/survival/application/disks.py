"""Finds out how far a claim's disk can follow its pod, from the user's volumes and classes or else by assumption."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal

from capstan.survival.application.model import CLAIM, Application, Ref, Workload
from capstan.survival.application.placement import ZONE_KEYS
from cluster.api import views
from cluster.api.core import volume_views
from cluster.api.meta import Object, name_of

Reach = Literal["node", "zone", "cluster"]
_OF_ONE_NODE = ("local", "hostpath", "host-path", "lvm", "zfs", "no-provisioner")
_OF_ALL_ZONES = ("nfs", "efs", "file", "smb", "ceph", "rbd", "gluster", "longhorn", "portworx", "network.disk.capstan")
_OF_ONE_ZONE = ("ebs", "pd.csi", "gce-pd", "disk.csi.azure", "azure-disk", "cinder", "dobs.csi", "hetzner", "linode")
"""Parts of the names of provisioners and drivers."""


@dataclass(frozen=True, slots=True)
class Disk:
    """The storage behind a claim. Only one node at a time attaches one that `is_exclusive`.

    One that `stays_behind` is a folder of the node, which does not keep its pod from starting on another."""

    reach: Reach
    is_exclusive: bool
    is_assumed: bool = False
    stays_behind: bool = False


def disks_of(application: Application, workload: Workload) -> Iterator[tuple[Ref, Disk]]:
    """Yields the disks of its pods, each with its claim, or with the StatefulSet that has the claim's template."""
    for name in workload.claim_names:
        ref = Ref(CLAIM, workload.ref.namespace, name)
        yield ref, disk_of(application, application.find(ref) or missing_claim(application, ref))
    for template in workload.spec.get("volumeClaimTemplates") or ():
        yield workload.ref, disk_of(application, template)


def missing_claim(application: Application, ref: Ref) -> Object:
    """Returns a stand-in for a claim that is made elsewhere. It fits the number of pods that use it."""
    near = (workload for workload in application.workloads.values() if workload.ref.namespace == ref.namespace)
    pods = sum(workload.replicas for workload in near if ref.name in workload.claim_names)
    spec = {
        "accessModes": ["ReadWriteMany" if pods > 1 else "ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Gi"}},
    }
    return {"apiVersion": "v1", "kind": CLAIM, "metadata": {"name": ref.name, "namespace": ref.namespace}, "spec": spec}


def disk_of(application: Application, claim: Object) -> Disk:
    is_exclusive = volume_views.single_node(claim)
    usual = volume_views.default_class(application.objects("StorageClass"))
    class_name = views.storage_class_name(claim) if volume_views.has_class(claim) else usual
    volume = _static_volume(application, claim, class_name)
    storage_class = application.find(Ref("StorageClass", "", class_name))
    reach = None
    if volume is not None:
        reach = _reach_of_volume(volume["spec"])
        is_exclusive = is_exclusive and not volume["spec"].keys() & {"hostPath", "nfs"}  # these are never attached
    elif storage_class is not None:
        reach = _reach_of_class(storage_class)
    if reach is not None:
        is_a_folder = volume is not None and "hostPath" in volume["spec"]
        return Disk(reach, is_exclusive, stays_behind=is_a_folder and reach != "node")
    if not is_exclusive:
        return Disk("cluster", is_exclusive=False)  # only a file server lets several nodes mount it
    return Disk(_reach_by_name(class_name) or "zone", is_exclusive=True, is_assumed=True)


def _static_volume(application: Application, claim: Object, class_name: str) -> Object | None:
    """Returns a volume among the manifests that the claim names, or else one of its class."""
    volumes = application.objects("PersistentVolume")
    for volume in volumes:
        if name_of(volume) == claim["spec"].get("volumeName") or volume_views.reserved_for(volume, claim):
            return volume
    if not volume_views.has_class(claim):
        return None  # the default class takes the claim
    return next((volume for volume in volumes if views.storage_class_name(volume) == class_name), None)


def _reach_of_volume(spec: Object) -> Reach | None:
    keys = set()
    for term in ((spec.get("nodeAffinity") or {}).get("required") or {}).get("nodeSelectorTerms") or ():
        keys |= {expression["key"] for expression in term.get("matchExpressions") or ()}
    if any(key in ZONE_KEYS or key.endswith("/zone") for key in keys):
        return "zone"
    if keys:
        return "node"
    if spec.keys() & {"hostPath", "nfs", "cephfs", "azureFile", "iscsi", "rbd"}:
        return "cluster"  # nothing keeps a pod from starting on another node, even if a hostPath is empty there
    return _reach_by_name((spec.get("csi") or {}).get("driver", ""))


def _reach_of_class(storage_class: Object) -> Reach | None:
    parameters = storage_class.get("parameters") or {}
    if parameters.get(volume_views.ZONAL) == "true":
        return "zone"
    if any(value == "regional-pd" or value.upper().endswith("_ZRS") for value in parameters.values()):
        return "cluster"
    return _reach_by_name(storage_class["provisioner"])


def _reach_by_name(name: str) -> Reach | None:
    table: dict[Reach, tuple[str, ...]] = {"node": _OF_ONE_NODE, "cluster": _OF_ALL_ZONES, "zone": _OF_ONE_ZONE}
    for reach, parts in table.items():
        if any(part in name.lower().replace("openebs", "") for part in parts):
            return reach
    return None
