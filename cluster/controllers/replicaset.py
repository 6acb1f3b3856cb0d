"""Keeps the number of pods that a ReplicaSet or ReplicationController specifies."""

import re
from collections import Counter
from typing import Any

from cluster.api import meta, views
from cluster.controllers.controller import Context, Controller, Failure, workload_keys
from cluster.controllers.controller_ref import claim_objects
from cluster.controllers.plan import DONE, Create, Delete, Emit, Object, Plan, PlanBuilder, Update
from cluster.controllers.reasons import counted, decided, seen
from cluster.controllers.view import View
from cluster.journal.decisions.values import Saw

BURST = 500
"""Pods deleted by one plan (Kubernetes: BurstReplicas)."""
CREATE_BURST = 127
"""Fewer are created: the status is written between two plans."""
DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
_WRITTEN_IF_ZERO = ("replicas", "terminatingReplicas")
_PHASES = {"Pending": 0, "Unknown": 1, "Running": 2}


def reconcile(view: View, key: str, ctx: Context, kind: str = "ReplicaSet") -> Plan:
    """Adopts and releases pods, creates or deletes the difference, writes the status."""
    rs = view.get(kind, *meta.split_key(key))
    if rs is None:
        return DONE
    plan = PlanBuilder()
    claimed = claim_objects(view, rs, "Pod")
    plan.actions.extend(claimed.actions)
    active = [pod for pod in claimed.owned if views.is_pod_active(pod)]
    failure = None if meta.deleting(rs) else _failure(rs, active, ctx.failure)
    if failure is not None:
        # The last plan failed: write this to the status first, because this plan may fail at the same action.
        _write_status(plan, rs, claimed.owned, active, ctx, failure)
        doing = "creating" if failure[0] == "FailedCreate" else "deleting"
        plan.add(Emit(rs, "Warning", failure[0], f"Error {doing}: {failure[1]}"))
    if not meta.deleting(rs):
        _scale(plan, view, rs, active, ctx)
    if failure is None:
        _write_status(plan, rs, claimed.owned, active, ctx, None)
    _requeue_when_available(plan, rs, active, ctx.now)
    return plan.build()


def desired_replicas(rs: Object) -> int:
    """spec.replicas; 1 by default."""
    replicas = rs["spec"].get("replicas")
    return 1 if replicas is None else int(replicas)


def _scale(plan: PlanBuilder, view: View, rs: Object, active: list[Object], ctx: Context) -> None:
    difference = len(active) - desired_replicas(rs)
    facts = {"pods": len(active), "wanted": desired_replicas(rs), "kind": rs["kind"], "owner": meta.name_of(rs)}
    if difference < 0:
        missing = desired_replicas(rs) + 1 if ctx.is_disabled("replica-count") else -difference
        for _ in range(min(missing, CREATE_BURST)):
            pod = new_pod(rs, random_pod_name(rs, ctx))
            plan.add(decided(Create(pod), "replica-created", counted(rs), **facts))
            plan.add(Emit(rs, "Normal", "SuccessfulCreate", f"Created pod: {meta.name_of(pod)}"))
    elif difference > 0:
        because = _cause_of_surplus(rs, active)
        for pod in deletion_order(active, _related(view, rs))[: min(difference, BURST)]:
            delete = Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), uid=meta.uid_of(pod))
            plan.add(decided(delete, "replica-deleted", because, **facts))
            plan.add(Emit(rs, "Normal", "SuccessfulDelete", f"Deleted pod: {meta.name_of(pod)}"))


def _cause_of_surplus(rs: Object, active: list[Object]) -> Saw:
    """A set that had no surplus under this spec has gained a pod, by an adoption or by a create that came late."""
    status = rs.get("status") or {}
    is_observed = status.get("observedGeneration") == meta.generation_of(rs)
    if is_observed and (status.get("replicas") or 0) <= desired_replicas(rs):
        return seen(max(active, key=meta.revision_of), "created", "labels")
    return seen(rs, "created", "spec")


def random_pod_name(owner: Object, ctx: Context) -> str:
    return _prefix(owner) + meta.random_suffix(ctx.rng)


def _prefix(rs: Object) -> str:
    return f"{meta.name_of(rs)[:57]}-"


def new_pod(owner: Object, name: str) -> Object:
    """A pod from the owner's template, controlled by the owner."""
    template = owner["spec"]["template"]
    source = template.get("metadata") or {}
    metadata: dict[str, Any] = {"name": name, "namespace": meta.namespace_of(owner)}
    metadata["generateName"] = f"{meta.name_of(owner)}-"  # as in Kubernetes, although the name is chosen here
    for field in ("labels", "annotations", "finalizers"):
        if source.get(field):
            metadata[field] = meta.deep_copy(source[field])
    metadata["ownerReferences"] = [meta.owner_reference(owner)]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": meta.deep_copy(template["spec"])}


def _related(view: View, rs: Object) -> list[Object]:
    """Active pods of this set and of its Deployment's other sets."""
    reference = meta.controller_of(rs)
    sets = [rs] if reference is None else view.owned_by(reference["uid"], "ReplicaSet")
    pods = [pod for each in sets for pod in view.owned_by(meta.uid_of(each), "Pod")]
    return [pod for pod in pods if views.is_pod_active(pod)]


def deletion_order(pods: list[Object], related: list[Object]) -> list[Object]:
    """Pods in the order in which they are deleted when the set shrinks (Kubernetes: ActivePodsWithRanks).

    Unassigned before assigned; pending before running; not ready before ready; lower deletion cost first; more
    related pods on its node first; ready for shorter first; more restarts first; newer first; then by uid."""
    related_by_node = Counter(views.pod_node(pod) for pod in related)

    def rank(pod: Object) -> tuple[Any, ...]:
        ready = views.pod_ready(pod)
        return (
            bool(views.pod_node(pod)),
            _PHASES.get(views.pod_phase(pod), 1),
            ready,
            _deletion_cost(pod),
            -related_by_node[views.pod_node(pod)],
            -_ready_since(pod) if ready else 0.0,
            -views.pod_restarts(pod),
            -_created(pod),
            meta.uid_of(pod),
        )

    return sorted(pods, key=rank)


def _deletion_cost(pod: Object) -> int:
    text = meta.annotations_of(pod).get(DELETION_COST, "0")
    sign = -1 if text.startswith("-") else 1
    digits = text.removeprefix("-")
    return sign * int(digits) if digits.isdecimal() else 0


def _ready_since(pod: Object) -> float:
    found = meta.condition(pod, "Ready") or {}
    return meta.parse_time(found["lastTransitionTime"]) if found.get("lastTransitionTime") else 0.0


def _created(obj: Object) -> float:
    stamp = obj["metadata"].get("creationTimestamp")
    return meta.parse_time(stamp) if stamp else 0.0


def _failure(rs: Object, active: list[Object], failure: Failure | None) -> tuple[str, str] | None:
    """(reason, message) of the last plan's failure, while the number of pods is still wrong."""
    if failure is None or failure.kind != "Pod" or failure.reason == "Conflict":
        return None
    difference = len(active) - desired_replicas(rs)
    if difference < 0 and failure.verb == "create":
        # Without the random part of the pod's name: a message that differs each time would change the status each time,
        # and this change would trigger the next attempt at once.
        prefix = _prefix(rs)
        message = re.sub(rf'"{re.escape(prefix)}[a-z0-9]+"', f'"{prefix}"', failure.message)
        return "FailedCreate", message
    if difference > 0 and failure.verb == "delete":
        return "FailedDelete", failure.message
    return None


def _write_status(
    plan: PlanBuilder,
    rs: Object,
    pods: list[Object],
    active: list[Object],
    ctx: Context,
    failure: tuple[str, str] | None,
) -> None:
    old, ready = rs.get("status") or {}, [pod for pod in active if views.pod_ready(pod)]
    labels = (rs["spec"]["template"].get("metadata") or {}).get("labels") or {}
    min_ready = rs["spec"].get("minReadySeconds") or 0
    available = [pod for pod in ready if views.pod_available(pod, min_ready, ctx.now)] if min_ready else ready
    counts = {
        "replicas": len(active),
        "fullyLabeledReplicas": sum(1 for pod in active if labels.items() <= meta.labels_of(pod).items()),
        "readyReplicas": len(ready),
        "availableReplicas": len(available),
        "observedGeneration": meta.generation_of(rs),
    }
    if rs["kind"] == "ReplicaSet":
        ending = pods if len(active) < len(pods) else ()
        counts["terminatingReplicas"] = sum(1 for pod in ending if meta.deleting(pod) and not views.pod_terminal(pod))
    status: dict[str, Any] = {name: n for name, n in counts.items() if n or name in _WRITTEN_IF_ZERO}
    conditions = [c for c in old.get("conditions") or [] if c.get("type") != "ReplicaFailure" or failure]
    if failure:
        stamp = meta.timestamp(ctx.now)
        conditions = meta.set_condition(conditions, "ReplicaFailure", "True", failure[0], failure[1], stamp)
    if conditions:
        status["conditions"] = conditions
    if {name: value for name, value in old.items() if value or name in _WRITTEN_IF_ZERO} != status:
        plan.add(Update({**rs, "status": status}, "status"))


def _requeue_when_available(plan: PlanBuilder, rs: Object, active: list[Object], now: float) -> None:
    """A ready pod becomes available after minReadySeconds, without any change of an object."""
    min_ready = rs["spec"].get("minReadySeconds") or 0
    for pod in active if min_ready else ():
        if views.pod_ready(pod) and not views.pod_available(pod, min_ready, now):
            plan.requeue_in(max(0.0, _ready_since(pod) + min_ready - now))


CONTROLLER = Controller(
    name="replicaset-controller",
    kinds=("ReplicaSet", "Pod"),
    keys=workload_keys("ReplicaSet"),
    reconcile=reconcile,
    paced=True,
)
