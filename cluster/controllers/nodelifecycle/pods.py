"""Marks the pods of a node that has become Unknown as not ready (Kubernetes: MarkPodsNotReady).

The pods of a node that calls itself not ready are left to its kubelet, and so stay ready while their probes pass.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from cluster.api import meta, views
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Emit, Object, Patch, Plan
from cluster.controllers.reasons import decided, seen
from cluster.controllers.view import View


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
    pod = view.get("Pod", *meta.split_key(key))
    node = None if pod is None else view.get("Node", "", views.pod_node(pod))
    if pod is None or node is None or not _is_wrongly_ready(pod, node):
        return DONE
    if _is_reported_since_loss(key, views.pod_node(pod), ctx.memory):
        return DONE
    patch = conditions_patch(pod, _not_ready(pod, pod["status"]["conditions"], ctx.now))
    patch = decided(patch, "pod-marked-not-ready", seen(node, "ready"), node=meta.name_of(node))
    return Plan((patch, Emit(pod, "Warning", "NodeNotReady", "Node is not ready")))


def _is_wrongly_ready(pod: Object, node: Object | None) -> bool:
    return views.pod_ready(pod) and _unknown(node)


def _is_reported_since_loss(pod: str, node: str, memory: ReadinessObservations) -> bool:
    """Returns whether the kubelet has called the pod ready since its node became Unknown.

    Kubernetes marks the pods only at the loss of their node, so such a pod stays ready until the node is lost again."""
    unknown, ready = memory.node_unknown_since.get(node), memory.pod_ready_since.get(pod)
    return unknown is not None and ready is not None and ready >= unknown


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


def conditions_patch(pod: Object, conditions: list[Object]) -> Patch:
    # The patch replaces the whole list: conditions that the kubelet has written meanwhile must not get lost.
    patch = {
        "metadata": {"resourceVersion": pod["metadata"].get("resourceVersion", "")},
        "status": {"conditions": conditions},
    }
    return Patch("Pod", meta.namespace_of(pod), meta.name_of(pod), patch, "status")


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterable[str]:
    if new is None:
        return []
    if kind == "Pod":
        return [meta.key_of(new)] if _is_wrongly_ready(new, view.get("Node", "", views.pod_node(new))) else []
    if _unknown(old) or not _unknown(new):
        return []
    return [meta.key_of(pod) for pod in indexes.on_node(view, "Pod", meta.name_of(new))]


def _unknown(node: Object | None) -> bool:
    return node is not None and (meta.condition(node, "Ready") or {}).get("status") == "Unknown"


CONTROLLER = Controller(
    name="node-lifecycle-controller-pods",
    event_source="node-controller",
    kinds=("Pod", "Node"),
    keys=_keys,
    reconcile=reconcile,
    memory=ReadinessObservations,
    observe=observe,
    workers=8,
    client="node-lifecycle-controller",
)
