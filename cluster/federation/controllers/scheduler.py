"""The scheduler writes the decisions of `scheduling` into the bindings.

Divided replicas are placed again only for a cause (`is_due`), so a member that joins or returns gets none of them by
itself. Everything else follows the clusters as they change.
"""

import json
from collections.abc import Iterator, Sequence
from functools import partial

from cluster.api import meta
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Action, Emit, Object, Plan, Update
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import scheduling
from cluster.federation.controllers.reconciler import Reconciler
from cluster.federation.controllers.scheduling import NO_FIT, SUCCESS, Decision
from cluster.federation.controllers.selection import BINDINGS, binding_kind

NAME = "default-scheduler"
APPLIED_PLACEMENT = "policy.karmada.io/applied-placement"
"""This annotation of a binding has, as JSON, the placement from which its clusters were chosen."""
_GROUP = "schedulerObservingAffinityName"
_MAX_MESSAGE = 4096
_OF_CLUSTER = ("spec", "metadata.labels", "metadata.deletionTimestamp", "status.apiEnablements")


def reconciler(failover: bool) -> Reconciler:
    return Reconciler(Controller(NAME, (names.CLUSTER, *BINDINGS), _keys, partial(reconcile, failover)))


def reconcile(failover: bool, view: View, key: str, ctx: Context) -> Plan:
    namespace, name = meta.split_key(key)
    binding = view.get(binding_kind(namespace), namespace, name)
    if binding is None or meta.deleting(binding) or left_alone(binding):
        return DONE
    clusters, wait = view.list(names.CLUSTER), _until_triggered(binding, ctx.now)
    afresh = wait is not None and wait <= 0
    if afresh or is_due(binding, clusters):
        decision = scheduling.schedule(binding, clusters, failover=failover, afresh=afresh)
        actions = _carry_out(binding, decision, clusters, meta.timestamp(ctx.now), afresh)
    else:
        actions = _write_status(binding, {})
    return Plan(tuple(actions), None if afresh else wait)


def left_alone(binding: Object) -> str:
    """Returns why this scheduler does not place the binding, or "" if it does."""
    spec = binding["spec"]
    if "placement" not in spec:
        return "it has no placement of its own"
    if (wanted := spec.get("schedulerName") or NAME) != NAME:
        return f"its schedulerName is {wanted}, and the hub's scheduler is {NAME}"
    return "its scheduling is suspended" if spec.get("suspension", {}).get("scheduling") else ""


def is_due(binding: Object, clusters: Sequence[Object]) -> bool:
    """Returns whether the binding is to be scheduled with the clusters as they are now."""
    spec, targets = binding["spec"], scheduling.targets_of(binding["spec"])
    return (
        not scheduling.is_workload(spec)
        or scheduling.strategy_of(spec["placement"]) == scheduling.DUPLICATED
        or not _is_scheduled(binding)
        or sum(targets.values()) != spec.get("replicas", 0)
        or not targets.keys() <= _staying(clusters)
        or _placement_changed(binding)
    )


def _staying(clusters: Sequence[Object]) -> set[str]:
    return {meta.name_of(each) for each in clusters if not meta.deleting(each)}


def _is_scheduled(binding: Object) -> bool:
    return (meta.condition(binding, "Scheduled") or {}).get("status") == "True"


def _placement_changed(binding: Object) -> bool:
    """Compares the placement with the applied one. Of several groups of clusters only the one in use counts."""
    in_use = binding.get("status", {}).get(_GROUP)

    def relevant(placement: Object) -> Object:
        groups = placement.get("clusterAffinities", ())
        used = [each for each in groups if each["affinityName"] == in_use]
        return {**placement, "clusterAffinities": used or groups}

    try:
        applied = relevant(json.loads(meta.annotations_of(binding)[APPLIED_PLACEMENT]))
    except ValueError, TypeError, KeyError, AttributeError, RecursionError:
        return True
    return applied != relevant(binding["spec"]["placement"])


def _until_triggered(binding: Object, now: float) -> float | None:
    """Returns the seconds until spec.rescheduleTriggeredAt, or None if there is none that is still to be obeyed."""
    asked, last = binding["spec"].get("rescheduleTriggeredAt"), binding.get("status", {}).get("lastScheduledTime")
    if not asked or not last or int(meta.parse_time(asked)) <= meta.parse_time(last):
        return None
    return meta.parse_time(asked) - now


def _carry_out(binding: Object, decision: Decision, clusters: Sequence[Object], now: str, afresh: bool) -> list[Action]:
    placed, spec, notes = decision.reason == SUCCESS, dict(binding["spec"]), meta.annotations_of(binding)
    if decision.reason in (SUCCESS, NO_FIT):
        targets = decision.targets
        notes = notes | {APPLIED_PLACEMENT: json.dumps(spec["placement"], sort_keys=True, separators=(",", ":"))}
    else:  # what runs goes on running until there is a whole new placement
        targets = {name: count for name, count in scheduling.targets_of(spec).items() if name in _staying(clusters)}
    moved = targets != scheduling.targets_of(spec)
    if moved:
        spec["clusters"] = [{"name": name} | ({"replicas": n} if n else {}) for name, n in targets.items()]
    actions: list[Action] = []
    new = binding
    if moved or notes != meta.annotations_of(binding):
        metadata = {**binding["metadata"], "annotations": notes, "generation": meta.generation_of(binding) + moved}
        new = {**binding, "metadata": metadata, "spec": spec}
        actions.append(Update(new))
    old, message = binding.get("status", {}).get("conditions", []), decision.message[:_MAX_MESSAGE]
    conditions = meta.set_condition(old, "Scheduled", str(placed), decision.reason, message, now)
    status: Object = {"conditions": conditions}
    if placed:
        status[_GROUP] = decision.group
        if moved or afresh or conditions != old:
            status["lastScheduledTime"] = now
    actions += _write_status(new, status)
    if conditions != old:
        resource = spec["resource"]
        template = {"apiVersion": resource["apiVersion"], "kind": resource["kind"], "metadata": resource}
        for about in (binding, template):
            actions.append(
                Emit(about, "Normal", "ScheduleBindingSucceed", message)
                if placed
                else Emit(about, "Warning", "ScheduleBindingFailed", message)
            )
    return actions


def _write_status(binding: Object, changes: Object) -> list[Action]:
    old = binding.get("status", {})
    status = old | changes | {"schedulerObservedGeneration": meta.generation_of(binding)}
    if not status.get(_GROUP):
        status.pop(_GROUP, None)
    return [] if status == old else [Update({**binding, "status": status}, "status")]


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind != names.CLUSTER:
        if new is not None and fields_changed(old, new, "spec", "metadata.annotations"):
            yield meta.key_of(new)
        return
    concerns_all = fields_changed(old, new, *_OF_CLUSTER)
    if concerns_all or fields_changed(old, new, "status.resourceSummary"):
        bindings = (binding for listed in BINDINGS for binding in view.list(listed))
        yield from (meta.key_of(binding) for binding in bindings if concerns_all or not _is_scheduled(binding))
