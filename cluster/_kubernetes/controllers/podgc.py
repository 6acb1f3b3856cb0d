"""Deletes pods that no kubelet will: on deleted or out-of-service nodes, terminating before they were scheduled, and
the oldest finished ones beyond a threshold (Kubernetes: PodGC)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from cluster._kubernetes.api import meta, views
from cluster._kubernetes.controllers import indexes
from cluster._kubernetes.controllers.controller import Context, Controller
from cluster._kubernetes.controllers.view import View
from cluster.controllers.plan import DONE, Delete, Object, Patch, Plan, PlanBuilder, Verify

THRESHOLD = 12500
"""--terminated-pod-gc-threshold"""
FINISHED = "#finished"
"""The key for all finished pods."""
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"


@dataclass(slots=True)
class MissingNodes:
    """Since when (monotonic seconds) nodes have been missing that pods are bound to."""

    since: dict[str, float] = field(default_factory=dict)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """One pod, or all finished ones."""
    if key == FINISHED:
        return _finished(view, ctx)
    pod = view.get("Pod", *meta.split_key(key))
    if pod is None:
        return DONE
    name = views.pod_node(pod)
    if not name:
        # A Job keeps its finalizer on the pod, and may create no other, until the pod has ended.
        return Plan((*_mark_failed(pod, "", ctx), _force_delete(pod))) if meta.deleting(pod) else DONE
    missing: MissingNodes = ctx.memory
    node = view.get("Node", "", name)
    if node is None:
        since = missing.since.setdefault(name, ctx.monotonic)
        # A node that comes back within this time keeps its pods (Kubernetes: quarantine, 40 s).
        left = since + 2 * ctx.timing.node_ttl_gc - ctx.monotonic
        if left > 0:
            return Plan((), left)
        return _orphaned(pod, name, ctx)
    missing.since.pop(name, None)
    out = any(t.get("key") == OUT_OF_SERVICE for t in views.taints(node))
    if meta.deleting(pod) and out and not views.node_ready(node):
        return Plan((*_mark_failed(pod, "the node is out of service", ctx), _force_delete(pod)))
    return DONE


def _orphaned(pod: Object, node: str, ctx: Context) -> Plan:
    plan = PlanBuilder()
    plan.add(Verify("Node", "", node, "unchanged"))  # that is, it still does not exist
    plan.actions.extend(_mark_failed(pod, "PodGC: node no longer exists", ctx))
    plan.add(_force_delete(pod))
    return plan.build()


def _mark_failed(pod: Object, message: str, ctx: Context) -> list[Patch]:
    """A pod without a kubelet to report its end counts as Failed. With a `message`, it also counts as disrupted."""
    if views.pod_terminal(pod):
        return []
    status: dict[str, object] = {"phase": "Failed"}
    if message:
        before = (pod.get("status") or {}).get("conditions") or []
        reason, now = "DeletionByPodGC", meta.timestamp(ctx.now)
        status["conditions"] = meta.set_condition(before, "DisruptionTarget", "True", reason, message, now)
    patch = {"metadata": {"uid": meta.uid_of(pod)}, "status": status}
    return [Patch("Pod", meta.namespace_of(pod), meta.name_of(pod), patch, "status")]


def _force_delete(pod: Object) -> Delete:
    return Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), uid=meta.uid_of(pod), grace=0)


def _finished(view: View, ctx: Context) -> Plan:
    """Deletes the oldest ones beyond the threshold; repeated every node_ttl_gc seconds."""
    finished = [pod for pod in indexes.finished_pods(view) if not meta.deleting(pod)]
    surplus = max(0, len(finished) - THRESHOLD)
    finished.sort(key=lambda pod: (pod["metadata"].get("creationTimestamp", ""), meta.key_of(pod)))
    return Plan(tuple(_force_delete(pod) for pod in finished[:surplus]), ctx.timing.node_ttl_gc)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "Node":
        obj = new or old or {}
        if old is None or new is None or views.taints(old) != views.taints(new):
            yield from map(meta.key_of, indexes.on_node(view, "Pod", meta.name_of(obj)))
    elif new is not None:
        if old is None or views.pod_node(old) != views.pod_node(new) or meta.deleting(old) != meta.deleting(new):
            yield meta.key_of(new)


CONTROLLER = Controller(
    name="pod-garbage-collector",
    kinds=("Pod", "Node"),
    keys=_keys,
    reconcile=reconcile,
    memory=MissingNodes,
    extra_keys=(FINISHED,),
)
