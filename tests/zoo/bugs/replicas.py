"""Planted bugs of the controllers of StatefulSets and ReplicationControllers."""

from typing import Any

from cluster.api import meta
from cluster.controllers import replicaset
from cluster.controllers.controller import Context
from cluster.controllers.controller_ref import ClaimResult
from cluster.controllers.plan import Delete, PlanBuilder
from cluster.controllers.statefulset import controller as statefulset
from cluster.controllers.view import View
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register

BUGS: dict[str, Bug] = {}
planted = register("controllers", BUGS)
Object = dict[str, Any]
RC = "ReplicationController"


@planted(
    "successor-too-early",
    "a StatefulSet's pod has a successor only when its kubelet has confirmed that it has ended",
    "Kubernetes: Force Delete StatefulSet Pods, at most one",
    scenario="ordinals",
    check="one-running-pod-per-identity",
)
def successor_too_early(patch: Patch) -> None:
    right = statefulset._keep_pod

    def keep_pod(state: Any, ordinal: int, pod: Object | None) -> bool:
        if pod is not None and meta.deleting(pod):
            place = (meta.namespace_of(pod), meta.name_of(pod))
            state.deleted.append(Delete("Pod", *place, uid=meta.uid_of(pod), grace=0))
        return right(state, ordinal, pod)

    patch.setattr(statefulset, "_keep_pod", keep_pod)


@planted(
    "partition-forgotten",
    "a pod below the partition that is replaced during a rollout comes back with the old revision",
    "Kubernetes: StatefulSets, partitioned rolling updates",
    scenario="ordinals",
    check="statefulset-partition",
)
def partition_forgotten(patch: Patch) -> None:
    patch.setattr(statefulset, "needs_current_revision", lambda owner, ordinal: False)


@planted(
    "all-at-once",
    "a StatefulSet with OrderedReady creates a pod when all before it are ready",
    "Kubernetes: StatefulSets, deployment and scaling guarantees",
    scenario="ordinals",
    check="statefulset-in-order",
)
def all_at_once(patch: Patch) -> None:
    patch.setattr(statefulset._SyncState, "ordered", property(lambda state: False))


@planted(
    "counts-by-its-status",
    "a ReplicationController counts its pods, not what its status said of them",
    "Kubernetes API conventions: spec and status",
    scenario="replication",
    check="replicas-not-exceeded",
)
def counts_by_its_status(patch: Patch) -> None:
    right = replicaset._scale

    def scale(plan: PlanBuilder, view: View, owner: Object, active: list[Object], ctx: Context) -> None:
        if owner["kind"] == RC:
            active = active[: (owner.get("status") or {}).get("replicas", 0)]
        right(plan, view, owner, active, ctx)

    patch.setattr(replicaset, "_scale", scale)


@planted(
    "keeps-what-was-relabelled",
    "a pod that no longer matches the selector is released, and replaced",
    "Kubernetes: ControllerRefManager",
    scenario="replication",
    check="replicas-reached",
)
def keeps_what_was_relabelled(patch: Patch) -> None:
    right = replicaset.claim_objects

    def claim(view: View, owner: Object, kind: str) -> ClaimResult:
        if owner["kind"] != RC:
            return right(view, owner, kind)
        return ClaimResult(list(view.owned_by(meta.uid_of(owner), kind)), [])

    patch.setattr(replicaset, "claim_objects", claim)
