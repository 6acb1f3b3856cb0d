"""Planted bugs of the controllers for volumes, and of the kubelet's part."""

from dataclasses import replace
from typing import Any

from cluster.controllers.volume import attachdetach, ephemeral, persistentvolume, protection, provisioner
from nodes.kubelet.storage.node_disks import NodeDisks
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register

BUGS: dict[str, Bug] = {}
planted, planted_in_kubelet = register("controllers", BUGS), register("kubelet", BUGS)


@planted(
    "volume-taken-twice",
    "a volume is bound under its resourceVersion, so that only one of two claims gets it",
    "Kubernetes: Persistent Volumes, Binding",
    scenario="claims",
    check="claims-keep-volumes",
)
def volume_taken_twice(patch: Patch) -> None:
    right = persistentvolume.guarded_patch
    patch.setattr(
        persistentvolume, "guarded_patch", lambda obj, change, sub="": replace(right(obj, change, sub), patch=change)
    )


@planted(
    "binding-not-resumed",
    "a binding that a manager left half done is completed",
    "Kubernetes: persistentvolume controller, syncBoundClaim",
    scenario="claims",
    check="volumes-settle",
)
def binding_not_resumed(patch: Patch) -> None:
    patch.setattr(persistentvolume, "_bound_claim", lambda *arguments: None)


@planted(
    "data-outlives-volume",
    "a volume that is deleted before its claim is reclaimed all the same",
    "Kubernetes: Honor Persistent Volume Reclaim Policy (enhancement 2644)",
    scenario="claims",
    check="volumes-settle",
)
def data_outlives_volume(patch: Patch) -> None:
    right = provisioner.new_volume

    def new_volume(*arguments: Any) -> Any:
        made = right(*arguments)
        del made["metadata"]["finalizers"]
        return made

    patch.setattr(provisioner, "new_volume", new_volume)


@planted(
    "retain-ignored",
    "the data of a volume with the policy Retain stays",
    "Kubernetes: Persistent Volumes, Reclaiming",
    scenario="claims",
    check="volumes-settle",
)
def retain_ignored(patch: Patch) -> None:
    right = provisioner._remove

    def remove(view: Any, volume: Any, ctx: Any) -> Any:
        return right(view, {**volume, "spec": {**volume["spec"], "persistentVolumeReclaimPolicy": "Delete"}}, ctx)

    patch.setattr(provisioner, "_remove", remove)


@planted(
    "claim-not-protected",
    "a claim stays as long as a pod uses it",
    "Kubernetes: Storage Object in Use Protection",
    scenario="claims",
    check="claims-keep-volumes",
)
def claim_not_protected(patch: Patch) -> None:
    patch.setattr(protection, "_users", lambda pods, claim: [])


@planted(
    "volume-not-protected",
    "a volume stays as long as a claim has it",
    "Kubernetes: Storage Object in Use Protection",
    scenario="claims",
    check="claims-keep-volumes",
)
def volume_not_protected(patch: Patch) -> None:
    patch.setattr(protection, "_is_claimed", lambda volume: False)


@planted(
    "ephemeral-claim-unowned",
    "the claim of an ephemeral volume goes with its pod",
    "Kubernetes: Ephemeral Volumes",
    scenario="disks",
    check="volumes-settle",
)
def ephemeral_claim_unowned(patch: Patch) -> None:
    right = ephemeral.new_claim

    def new_claim(*arguments: Any) -> Any:
        made = right(*arguments)
        del made["metadata"]["ownerReferences"]
        return made

    patch.setattr(ephemeral, "new_claim", new_claim)


@planted(
    "ephemeral-claim-not-awaited",
    "a pod gets its ephemeral claim when that of an earlier pod of its name is gone",
    "Kubernetes: ephemeral volume controller, onPVCDelete",
    scenario="disks",
    check="volumes-settle",
)
def ephemeral_claim_not_awaited(patch: Patch) -> None:
    patch.setattr(ephemeral, "_pods_that_want", lambda view, claim: [])


@planted(
    "detached-in-use",
    "a volume is not detached while its node reports it in use",
    "Kubernetes: attach/detach reconciler",
    scenario="disks",
    check="one-writer-per-volume",
)
def detached_in_use(patch: Patch) -> None:
    patch.setattr(attachdetach, "volumes_in_use", lambda node: set())


@planted(
    "attached-twice",
    "a ReadWriteOnce volume is attached to one node at a time",
    "Kubernetes: Persistent Volumes, Access Modes",
    scenario="disks",
    check="one-writer-per-volume",
)
def attached_twice(patch: Patch) -> None:
    patch.setattr(attachdetach, "single_node", lambda volume: False)


@planted_in_kubelet(
    "mounted-unattached",
    "a kubelet mounts a disk only when it is attached to its node",
    "Kubernetes: volume manager, VerifyControllerAttachedVolume",
    scenario="disks",
    check="one-writer-per-volume",
)
def mounted_unattached(patch: Patch) -> None:
    async def may_mount(disks: NodeDisks, volume: Any) -> bool:
        return True

    patch.setattr(NodeDisks, "may_mount", may_mount)
