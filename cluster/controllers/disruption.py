"""Writes into each PodDisruptionBudget's status how many of its pods are healthy, and how many may be evicted."""

from collections.abc import Iterator
from typing import Any

from cluster.api import meta, views
from cluster.api.policy import disruption
from cluster.api.selectors import from_label_selector
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Emit, Object, Patch, Plan, PlanBuilder, Update
from cluster.controllers.view import View

SCALED = ("ReplicaSet", "ReplicationController", "StatefulSet")
"""Controllers of pods that have spec.replicas."""
POD = "Pod "
"""Prefix of a pod's key; the keys of budgets have none."""


class UnknownScale(Exception):
    """The expected number of pods is unknown; the message has the reason."""


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """One budget, or a pod that was not deleted after its eviction."""
    if key.startswith(POD):
        return _clear_stale_disruption(view.get("Pod", *meta.split_key(key.removeprefix(POD))), ctx)
    budget = view.get("PodDisruptionBudget", *meta.split_key(key))
    if budget is None or meta.deleting(budget):
        return DONE
    plan = PlanBuilder()
    selector = from_label_selector((budget.get("spec") or {}).get("selector"))
    pods = indexes.selected(view, "Pod", meta.namespace_of(budget), selector)
    old = budget.get("status") or {}
    if not pods and old.get("observedGeneration") != meta.generation_of(budget):
        plan.add(Emit(budget, "Normal", "NoPods", "No matching pods found"))
    try:
        expected, desired = expected_pod_count(view, budget, pods)
    except (UnknownScale, ValueError) as error:
        _fail_safe(plan, budget, str(error), ctx)
        return plan.build()
    disrupted = _disrupted(plan, budget, pods, ctx)
    healthy = sum(
        1 for pod in pods if not meta.deleting(pod) and meta.name_of(pod) not in disrupted and views.pod_ready(pod)
    )
    allowed = max(0, healthy - desired) if expected > 0 else 0
    status: dict[str, Any] = {
        **{name: value for name, value in old.items() if name == "conditions"},
        "observedGeneration": meta.generation_of(budget),
        "expectedPods": expected,
        "desiredHealthy": desired,
        "currentHealthy": healthy,
        "disruptionsAllowed": allowed,
    }
    if disrupted:
        status["disruptedPods"] = disrupted
    _write(plan, budget, disruption.with_allowed_condition(status, meta.generation_of(budget), meta.timestamp(ctx.now)))
    return plan.build()


def _write(plan: PlanBuilder, budget: Object, status: Object) -> None:
    old = budget.get("status") or {}
    if {**old, "disruptedPods": old.get("disruptedPods") or {}} != {"disruptedPods": {}, **status}:
        plan.add(Update({**budget, "status": status}, "status"))


def _fail_safe(plan: PlanBuilder, budget: Object, why: str, ctx: Context) -> None:
    """Without an expected number of pods, none may be evicted."""
    now, old = meta.timestamp(ctx.now), budget.get("status") or {}
    status = {**old, "disruptionsAllowed": 0, "observedGeneration": meta.generation_of(budget)}
    generation = meta.generation_of(budget)
    status = disruption.with_condition(status, "False", disruption.SYNC_FAILED, why, generation, now)
    if status != old:
        text = f"Failed to calculate the number of expected pods: {why}"
        _write(plan, budget, status)
        plan.add(Emit(budget, "Warning", "CalculateExpectedPodCountFailed", text))


# ── expected pods ────────────────────────────────────────────────────────────────────────────────────────────


def expected_pod_count(view: View, budget: Object, pods: list[Object]) -> tuple[int, int]:
    """(expected pods, minimum of healthy ones). UnknownScale; ValueError for an invalid percentage.

    For a minAvailable that is a number, the existing pods count. Percentages and maxUnavailable refer to the replicas
    of the pods' controllers, so that a workload with too few pods does not count as complete."""
    spec = budget.get("spec") or {}
    least, most = spec.get("minAvailable"), spec.get("maxUnavailable")
    if most is not None:
        expected = _expected_scale(view, pods)
        return expected, max(0, expected - views.int_or_percent(most, expected, round_up=True))
    if least is None:
        return 0, 0
    if type(least) is int:
        return len(pods), least
    expected = _expected_scale(view, pods)
    return expected, views.int_or_percent(least, expected, round_up=True)


def _expected_scale(view: View, pods: list[Object]) -> int:
    """The replicas of all controllers of these pods; a pod without a controller does not count."""
    replicas_by_uid: dict[str, int] = {}
    for pod in pods:
        reference = meta.controller_of(pod)
        if reference is None or reference["uid"] in replicas_by_uid:
            continue
        uid, replicas = _scale(view, pod, reference)
        replicas_by_uid[reference["uid"]] = 0  # a ReplicaSet's replicas count as its Deployment's
        replicas_by_uid[uid] = replicas
    return sum(replicas_by_uid.values())


def _scale(view: View, pod: Object, reference: dict[str, Any]) -> tuple[str, int]:
    """(uid, replicas) of the pod's controller, or of the Deployment that owns it."""
    owner = _owner(view, meta.namespace_of(pod), reference, SCALED)
    if owner is None:
        raise UnknownScale(f'found no controllers for pod "{meta.name_of(pod)}"')
    parent = meta.controller_of(owner)
    if owner["kind"] == "ReplicaSet" and parent is not None:
        owner = _owner(view, meta.namespace_of(pod), parent, ("Deployment",)) or owner
    replicas = owner["spec"].get("replicas")
    return meta.uid_of(owner), 1 if replicas is None else int(replicas)


def _owner(view: View, namespace: str, reference: dict[str, Any], kinds: tuple[str, ...]) -> Object | None:
    if reference["kind"] not in kinds:
        return None
    found = view.get(reference["kind"], namespace, reference["name"])
    matches = found is not None and meta.uid_of(found) == reference["uid"] and "spec" in found
    return found if matches else None


# ── evicted pods ─────────────────────────────────────────────────────────────────────────────────────────────


def _disrupted(plan: PlanBuilder, budget: Object, pods: list[Object], ctx: Context) -> dict[str, str]:
    """Evicted pods whose deletion is not in the cache yet. After a timeout they count as existing again."""
    disrupted, kept = (budget.get("status") or {}).get("disruptedPods") or {}, {}
    for pod in pods:
        stamp = disrupted.get(meta.name_of(pod))
        if stamp is None or meta.deleting(pod):
            continue
        left = meta.parse_time(stamp) + ctx.timing.disruption_timeout - ctx.now
        if left < 0:
            text = f"Pod was expected by PDB {meta.key_of(budget)} to be deleted but it wasn't"
            plan.add(Emit(pod, "Warning", "NotDeleted", text))
        else:
            kept[meta.name_of(pod)] = stamp
            plan.requeue_in(left + 0.001)
    return kept


def _clear_stale_disruption(pod: Object | None, ctx: Context) -> Plan:
    """Resets the condition DisruptionTarget of a pod that was not deleted after all."""
    if pod is None or not _is_target(pod):
        return DONE
    conditions = (pod.get("status") or {})["conditions"]
    target = meta.condition(pod, disruption.TARGET) or {}
    stamp = target.get("lastTransitionTime")
    left = meta.parse_time(stamp) + ctx.timing.disruption_timeout - ctx.now if stamp else 0.0
    if left > 0:
        return Plan((), left + 0.001)
    conditions = meta.set_condition(conditions, disruption.TARGET, "False", "", "", meta.timestamp(ctx.now))
    patch = {
        "metadata": {"uid": meta.uid_of(pod), "resourceVersion": pod["metadata"]["resourceVersion"]},
        "status": {"conditions": conditions},
    }
    return Plan((Patch("Pod", meta.namespace_of(pod), meta.name_of(pod), patch, "status"),))


def _is_target(pod: Object) -> bool:
    found = meta.condition(pod, disruption.TARGET)
    active = not meta.deleting(pod) and not views.pod_terminal(pod)
    return active and found is not None and found.get("status") == "True"


# ── keys ─────────────────────────────────────────────────────────────────────────────────────────────────────


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "PodDisruptionBudget":
        yield meta.key_of(new or old or {})
        return
    obj = new or old or {}
    if kind == "Pod" and new is not None and _is_target(new):
        yield POD + meta.key_of(new)
    if kind == "Pod":
        for budget in indexes.selecting(view, "PodDisruptionBudget", old, new):
            if any(each is not None and disruption.matches_pod(budget, each) for each in (old, new)):
                yield meta.key_of(budget)
    elif fields_changed(old, new, "spec.replicas"):
        owners = [obj, *view.owned_by(meta.uid_of(obj), "ReplicaSet")]
        pods = [pod for owner in owners for pod in view.owned_by(meta.uid_of(owner), "Pod")]
        labels = meta.labels_of((obj.get("spec") or {}).get("template") or {})
        coming = {"metadata": {"namespace": meta.namespace_of(obj), "labels": labels}}
        yield from map(meta.key_of, indexes.may_select(view, "PodDisruptionBudget", coming, *pods))


CONTROLLER = Controller(
    name="disruption-controller",
    event_source="controllermanager",
    kinds=("PodDisruptionBudget", "Pod", "Deployment", *SCALED),
    keys=_keys,
    reconcile=reconcile,
)
