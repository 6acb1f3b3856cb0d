"""Marks the pods of unhealthy nodes as not ready, and evicts them when their tolerations end.

`nodelifecycle` sets the nodes' conditions and taints. (Kubernetes: taint-eviction-controller, and MarkPodsNotReady of
the node-lifecycle-controller.)
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from cluster._kubernetes.api import meta, views
from cluster._kubernetes.api.policy import disruption
from cluster._kubernetes.controllers import indexes
from cluster._kubernetes.controllers.controller import Context, Controller, fields_changed
from cluster._kubernetes.controllers.view import View
from cluster.controllers.plan import DONE, Delete, Emit, Object, Patch, Plan, PlanBuilder

READY_GRACE_SHARE = 0.5
"""Share of the node's grace period for which a pod stays ready that the kubelet of an Unknown node has reported as
ready; then the kubelet must have updated its node too. (In Kubernetes the pod stays ready until the node's next
change.)"""

TARGET_MESSAGE = "Taint manager: deleting due to NoExecute taint"


@dataclass(slots=True)
class ReadinessObservations:
    """Monotonic seconds since when nodes have been Unknown, and pods ready."""

    node_unknown_since: dict[str, float] = field(default_factory=dict)
    pod_ready_since: dict[str, float] = field(default_factory=dict)


def observe(memory: ReadinessObservations, kind: str, old: Object | None, new: Object | None, monotonic: float) -> None:
    key = meta.key_of(new or old or {})
    if kind == "Node":
        if _unknown(new):
            memory.node_unknown_since.setdefault(key, monotonic)
        else:
            memory.node_unknown_since.pop(key, None)
    elif new is None or not views.pod_ready(new):
        memory.pod_ready_since.pop(key, None)
    elif old is not None and not views.pod_ready(old):
        memory.pod_ready_since[key] = monotonic


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """One pod; again when its toleration ends."""
    pod = view.get("Pod", *meta.split_key(key))
    if pod is None or not views.pod_node(pod) or meta.deleting(pod):
        return DONE
    node = view.get("Node", "", views.pod_node(pod))
    if node is None:
        return DONE
    plan = PlanBuilder()
    conditions = (pod.get("status") or {}).get("conditions") or []
    changed = conditions
    if _is_wrongly_ready(pod, node):
        left = _ready_grace_left(key, views.pod_node(pod), ctx)
        if left > 0:
            plan.requeue_in(left)
        else:
            changed = _not_ready(pod, changed, ctx.now)
    due = eviction_time(pod, node, ctx.now)
    evict = due is not None and due <= ctx.now
    if evict:
        stamp = meta.timestamp(ctx.now)
        changed = meta.set_condition(
            changed, disruption.TARGET, "True", "DeletionByTaintManager", TARGET_MESSAGE, stamp
        )
    if changed != conditions:
        plan.add(_conditions_patch(pod, changed))
    if evict:
        plan.add(Emit(pod, "Normal", "TaintManagerEviction", f"Marking for deletion Pod {key}"))
        plan.add(Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), uid=meta.uid_of(pod)))
    elif due is not None:
        plan.requeue_in(due - ctx.now)
    return plan.build()


def eviction_time(pod: Object, node: Object, now: float) -> float | None:
    """When the pod must be evicted (seconds since 1970); None: never. A taint without timeAdded counts from now; of
    several taints the earliest decides."""
    ends: list[float] = []
    for taint in views.taints(node):
        if taint.get("effect") == "NoExecute":
            delay = views.eviction_delay([taint], views.tolerations(pod))
            if delay == 0.0:
                return now
            if delay is not None:
                since = taint.get("timeAdded")
                ends.append((meta.parse_time(str(since)) if since else now) + delay)
    return min(ends, default=None)


def _is_wrongly_ready(pod: Object, node: Object) -> bool:
    """Whether a ready pod must be marked as not ready. On an Unknown node this is every pod. A NotReady node still has
    a kubelet that reports its pods: only those that became ready before the node became NotReady are marked."""
    ready, pod_ready = meta.condition(node, "Ready"), meta.condition(pod, "Ready")
    if ready is None or pod_ready is None or pod_ready.get("status") != "True":
        return False
    if ready.get("status") == "Unknown":
        return True
    since, before = ready.get("lastTransitionTime"), pod_ready.get("lastTransitionTime")
    return bool(ready.get("status") == "False" and since and before) and (
        meta.parse_time(str(before)) < meta.parse_time(str(since))
    )


def _ready_grace_left(pod: str, node: str, ctx: Context) -> float:
    """Seconds for which the pod stays ready, because its kubelet has reported it since the node became Unknown: either
    the kubelet is back and about to update the node, or it was connected for a moment only."""
    memory: ReadinessObservations = ctx.memory
    unknown, ready = memory.node_unknown_since.get(node), memory.pod_ready_since.get(pod)
    if unknown is None or ready is None or ready < unknown:
        return 0.0
    return ready + READY_GRACE_SHARE * ctx.timing.node_monitor_grace - ctx.monotonic


def _not_ready(pod: Object, conditions: Sequence[Object], now: float) -> list[Object]:
    old = meta.condition(pod, "Ready") or {}
    return meta.set_condition(
        conditions,
        "Ready",
        "False",
        str(old.get("reason") or ""),
        str(old.get("message") or ""),
        meta.timestamp(now),
    )


def _conditions_patch(pod: Object, conditions: list[Object]) -> Patch:
    # The patch replaces the whole list: conditions that the kubelet has written meanwhile must not get lost.
    patch = {
        "metadata": {"resourceVersion": pod["metadata"].get("resourceVersion", "")},
        "status": {"conditions": conditions},
    }
    return Patch("Pod", meta.namespace_of(pod), meta.name_of(pod), patch, "status")


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterable[str]:
    if kind == "Pod":
        if new is None:
            return []
        became_ready = old is not None and views.pod_ready(new) and not views.pod_ready(old)
        if fields_changed(old, new, "spec.nodeName", "spec.tolerations") or (
            became_ready and _unknown(view.get("Node", "", views.pod_node(new)))
        ):
            return [meta.key_of(new)]
        return []
    if new is None or not (_is_unhealthy(old) or _is_unhealthy(new)):
        return []
    if not fields_changed(old, new, "spec.taints", "status.conditions"):
        return []
    name = meta.name_of(new)
    return [meta.key_of(pod) for pod in indexes.on_node(view, "Pod", name)]


def _unknown(node: Object | None) -> bool:
    return node is not None and (meta.condition(node, "Ready") or {}).get("status") == "Unknown"


def _is_unhealthy(node: Object | None) -> bool:
    return node is not None and (
        not views.node_ready(node) or any(t.get("effect") == "NoExecute" for t in views.taints(node))
    )


CONTROLLER = Controller(
    name="taint-eviction-controller",
    kinds=("Pod", "Node"),
    keys=_keys,
    reconcile=reconcile,
    memory=ReadinessObservations,
    observe=observe,
    workers=8,
)
