"""Where the volumes of a pod allow it to run, and which volumes its claims get there (Kubernetes: plugins VolumeBinding
and VolumeRestrictions).

A claim whose class says WaitForFirstConsumer gets its volume after the node is chosen. Until the watch shows that, the
choice is kept as a reservation, so that no other pod gets the same volume, or another node for the same claim.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.api import meta, views
from cluster.api.core.volume_views import (
    NO_PROVISIONER,
    SELECTED_NODE,
    best_volume,
    claims_of,
    is_bound,
    reachable_from,
    requested,
    waits_for_consumer,
)
from cluster.api.views import Object
from cluster.scheduler.filters import FITS, VOLUME_IN_USE, Reasons
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.reservations import VolumePlan
from cluster.scheduler.snapshot import ObjectReader, Snapshot

CLAIM, VOLUME, CLASS = KINDS = ("PersistentVolumeClaim", "PersistentVolume", "StorageClass")
UNBOUND = "pod has unbound immediate PersistentVolumeClaims"
ELSEWHERE: Reasons = ("node(s) had volume node affinity conflict",)
NO_VOLUME: Reasons = ("node(s) didn't find available persistent volumes to bind",)
VOLUME_GONE: Reasons = ("node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)",)


@dataclass(slots=True)
class PodVolumes:
    """What the claims of one pod mean for nodes."""

    bound: list[Mapping[str, Any] | None]
    """Its volumes; None for one that does not exist any more."""
    waiting: list[Object]
    """Claims that get a volume where the pod goes, the smallest first."""
    in_use: bool
    """Another pod has a claim that only one pod may use."""
    snapshot: Snapshot
    reserved_nodes: Mapping[str, str]
    reserved_volumes: Mapping[str, str]

    def check_restrictions(self, node: NodeInfo) -> Reasons:
        return VOLUME_IN_USE if self.in_use else FITS

    def check_binding(self, node: NodeInfo) -> Reasons:
        if node.obj is None:
            return NO_VOLUME
        for volume in self.bound:
            if volume is None:
                return VOLUME_GONE
            if not reachable_from(volume, node.obj):
                return ELSEWHERE
        return NO_VOLUME if self.waiting and self.plan(node) is None else FITS

    def plan(self, node: NodeInfo) -> VolumePlan | None:
        """None if some claim can have no volume there."""
        existing: list[tuple[Object, Object]] = []
        provisioned: list[Object] = []
        taken = dict(self.reserved_volumes)
        for claim in self.waiting:
            key = meta.key_of(claim)
            chosen = self.reserved_nodes.get(key) or meta.annotations_of(claim).get(SELECTED_NODE, "")
            if chosen not in ("", node.name):
                return None
            volume = best_volume(self._free(key, taken), claim, node.obj)
            if volume is not None and reachable_from(volume, node.obj or {}):
                taken[meta.name_of(volume)] = key
                existing.append((claim, dict(volume)))
            elif self._can_provision(claim, node):
                provisioned.append(claim)
            else:
                return None
        return VolumePlan(tuple(existing), tuple(provisioned))

    def _free(self, claim: str, taken: Mapping[str, str]) -> Iterator[Object]:
        own = claim in taken.values()
        for volume in _unclaimed(self.snapshot.objects, claim):
            holder = taken.get(meta.name_of(volume))
            if holder == claim or (holder is None and not own):
                yield volume

    def _can_provision(self, claim: Object, node: NodeInfo) -> bool:
        found = self.snapshot.objects.get(CLASS, "", views.storage_class_name(claim)) or {}
        if found.get("provisioner") in (None, NO_PROVISIONER):
            return False
        allowed = found.get("allowedTopologies")
        return not allowed or any(_topology_matches(term, node) for term in allowed)


def _unclaimed(objects: ObjectReader, claim: str) -> Sequence[Object]:
    """Returns the volumes without a claim or with this one, and maybe some more, in the order of all volumes."""
    by_index = getattr(objects, "by_index", None)  # the scheduler's cache has it, and the lists of `explain` do not
    found: Sequence[Object] = (
        by_index(VOLUME, _claim_name, "", meta.split_key(claim)[1]) if by_index else objects.list(VOLUME)
    )
    return found


def _claim_name(volume: Object) -> tuple[str]:
    return ((volume["spec"].get("claimRef") or {}).get("name") or "",)


def _topology_matches(term: Object, node: NodeInfo) -> bool:
    wanted: Sequence[Object] = term.get("matchLabelExpressions") or ()
    return all(node.labels.get(each["key"]) in each["values"] for each in wanted)


def volumes_of(pod: PodInfo, snapshot: Snapshot) -> PodVolumes | str | None:
    """None if the pod uses no claims; a text says why it can run on no node for now."""
    if not pod.claims:
        return None
    bound: list[Mapping[str, Any] | None] = []
    waiting: list[Object] = []
    unbound = in_use = False
    for use in claims_of(pod.obj):
        claim = snapshot.objects.get(CLAIM, pod.namespace, use.claim)
        if claim is None:
            missing = f'persistentvolumeclaim "{use.claim}"'
            return (
                f"waiting for ephemeral volume controller to create the {missing}"
                if use.ephemeral
                else (f"{missing} not found")
            )
        if why := _refusal(claim, pod, use.ephemeral):
            return why
        in_use = in_use or (_for_one_pod(claim) and _used_by_another(use.claim, pod, snapshot))
        if is_bound(claim):
            bound.append(snapshot.objects.get(VOLUME, "", claim["spec"]["volumeName"]))
        elif _waits(claim, snapshot):
            waiting.append(claim)
        else:
            unbound = True
    if unbound:
        return UNBOUND
    waiting.sort(key=requested)
    reserved = snapshot.reservations
    return PodVolumes(bound, waiting, in_use, snapshot, reserved.nodes(), reserved.volumes())


def _refusal(claim: Object, pod: PodInfo, ephemeral: bool) -> str:
    name = meta.name_of(claim)
    if (claim.get("status") or {}).get("phase") == "Lost":
        volume = (claim.get("spec") or {}).get("volumeName") or ""
        return f'persistentvolumeclaim "{name}" bound to non-existent persistentvolume "{volume}"'
    if meta.deleting(claim):
        return f'persistentvolumeclaim "{name}" is being deleted'
    owner = meta.controller_of(claim)
    if ephemeral and (owner is None or owner["uid"] != pod.uid):
        return f'PVC "{pod.namespace}/{name}" was not created for pod "{pod.key}" (pod is not owner)'
    return ""


def _waits(claim: Object, snapshot: Snapshot) -> bool:
    storage_class = snapshot.objects.get(CLASS, "", views.storage_class_name(claim))
    return waits_for_consumer(storage_class) and not (claim.get("spec") or {}).get("volumeName")


def _for_one_pod(claim: Object) -> bool:
    return "ReadWriteOncePod" in ((claim.get("spec") or {}).get("accessModes") or ())


def _used_by_another(claim: str, pod: PodInfo, snapshot: Snapshot) -> bool:
    return any(key != pod.key for key in snapshot.claim_users.get((pod.namespace, claim), ()))
