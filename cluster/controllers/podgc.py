"""Deletes pods that no kubelet will: on deleted or out-of-service nodes, terminating before they were scheduled, and
the oldest finished ones beyond a threshold (Kubernetes: PodGC).

It acts only at its sweeps, which are node_ttl_gc apart and begin when its manager begins to lead.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass, field

from cluster.api import meta, views
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Delete, Object, Patch, Plan, PlanBuilder, Verify
from cluster.controllers.reasons import decided, missed, seen, waiting
from cluster.controllers.view import View
from cluster.journal.decisions.values import Saw

THRESHOLD = 12500
"""--terminated-pod-gc-threshold"""
FINISHED = "#finished"
"""The key for all finished pods."""
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"
QUARANTINE_SWEEPS = 2
"""A missing node that comes back within so many sweeps keeps its pods."""


@dataclass(slots=True)
class MissingNodes:
    """The collector's timers, in monotonic seconds."""

    since: dict[str, float] = field(default_factory=dict)
    """The sweep at which the quarantine of each missing node began."""
    due: dict[str, tuple[str, float]] = field(default_factory=dict)
    """Maps the key of each pod that is to be deleted to its uid and the sweep that deletes it."""
    first_sweep: float | None = None

    def next_sweep(self, period: float, now: float) -> float:
        if self.first_sweep is None:
            self.first_sweep = now
        return self.first_sweep + period * math.ceil((now - self.first_sweep) / period)

    def quarantine_end(self, node: str, period: float, now: float) -> float:
        """The sweep that ends a quarantine begins the next, so successors that name the same node wait too."""
        length = QUARANTINE_SWEEPS * period
        since = self.since.get(node, -math.inf)
        if now >= since + 2 * length:
            since = self.next_sweep(period, now)
        elif now >= since + length:
            since += length
        self.since[node] = since
        return since + length


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """One pod, or all finished ones."""
    memory: MissingNodes = ctx.memory or MissingNodes()
    sweep = memory.next_sweep(ctx.timing.node_ttl_gc, ctx.monotonic)
    if key == FINISHED:
        return _finished(view, ctx)
    uid, due = memory.due.pop(key, (None, sweep))
    pod = view.get("Pod", *meta.split_key(key))
    if pod is None:
        return DONE
    name = views.pod_node(pod)
    node = view.get("Node", "", name)
    is_orphan = bool(name) and node is None
    if not is_orphan:
        memory.since.pop(name, None)
        if not _is_stuck_terminating(pod, node):
            return DONE
    if uid != meta.uid_of(pod):
        due = memory.quarantine_end(name, ctx.timing.node_ttl_gc, ctx.monotonic) if is_orphan else sweep
    memory.due[key] = meta.uid_of(pod), due
    rule, because = _reason(view, pod, node)
    facts = {} if node is None else {"taint": OUT_OF_SERVICE}
    if ctx.monotonic < due:
        wait = waiting(pod, "orphan-quarantined" if is_orphan else "pod-awaits-sweep", *because, node=name, **facts)
        return Plan((), due - ctx.monotonic, waits=(wait,))
    plan = PlanBuilder()
    if is_orphan:
        plan.add(Verify("Node", "", name, "unchanged"))  # that is, it still does not exist
    # A Job keeps its finalizer on the pod, and may create no other, until the pod has ended.
    for patch in _mark_failed(pod, "PodGC: node no longer exists" if is_orphan else "", ctx):
        plan.add(decided(patch, "pod-marked-failed", *because))
    plan.add(decided(_force_delete(pod), rule, *because, node=name, **facts))
    return plan.build()


def _is_stuck_terminating(pod: Object, node: Object | None) -> bool:
    return meta.deleting(pod) and (node is None or _is_out_of_service(node))


def _is_out_of_service(node: Object) -> bool:
    return any(taint.get("key") == OUT_OF_SERVICE for taint in views.taints(node)) and not views.node_ready(node)


def _reason(view: View, pod: Object, node: Object | None) -> tuple[str, list[Saw]]:
    if node is not None:
        return "out-of-service-collected", [seen(pod, "deleting"), seen(node, "ready"), seen(node, "taints")]
    if views.pod_node(pod):
        return "orphan-collected", [missed(view, "Node", "", views.pod_node(pod))]
    return "unscheduled-collected", [seen(pod, "deleting")]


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
    """Deletes those beyond the threshold, evicted and older ones first; repeated every node_ttl_gc seconds."""
    finished = [pod for pod in indexes.finished_pods(view) if not meta.deleting(pod)]
    surplus = max(0, len(finished) - THRESHOLD)
    finished.sort(key=lambda pod: (pod["metadata"].get("creationTimestamp", ""), meta.key_of(pod)))
    finished.sort(key=lambda pod: pod["status"].get("reason") != "Evicted")
    deletes = [decided(_force_delete(pod), "finished-collected", seen(pod, "ended")) for pod in finished[:surplus]]
    return Plan(tuple(deletes), ctx.timing.node_ttl_gc)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "Node":
        obj = new or old or {}
        if old is None or new is None or _is_out_of_service(old) != _is_out_of_service(new):
            yield from map(meta.key_of, indexes.on_node(view, "Pod", meta.name_of(obj)))
    elif fields_changed(old, new, "spec.nodeName", "metadata.deletionTimestamp"):
        yield meta.key_of(new or old or {})


CONTROLLER = Controller(
    name="pod-garbage-collector",
    kinds=("Pod", "Node"),
    keys=_keys,
    reconcile=reconcile,
    memory=MissingNodes,
    extra_keys=(FINISHED,),
)
