"""Evicts pods from nodes with NoExecute taints when their tolerations end (Kubernetes: taint-eviction-controller).

A pod's timer starts when this controller first sees the pod and a taint together, and exists only in its memory. So a
taint's timeAdded does not count, a pod that comes later has its whole toleration, and a new leader starts every timer
again. Further taints and changed seconds do not move a timer that runs.
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass

from cluster.api import meta, views
from cluster.api.policy import disruption
from cluster.controllers import indexes
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.nodelifecycle.pods import conditions_patch
from cluster.controllers.plan import Delete, Emit, Object, Plan, PlanBuilder
from cluster.controllers.reasons import decided, seen, waiting
from cluster.controllers.view import View
from cluster.journal.decisions.values import Decision
from cluster.journal.timer_notes import TOLERATION, Timer

TARGET_MESSAGE = "Taint manager: deleting due to NoExecute taint"
_ATTEMPTS = 5
"""After so many failures an eviction waits for a change of the taints or tolerations, or for a new leader."""


@dataclass(slots=True)
class _Timer:
    """The eviction of one pod, with the pod and the taints as they were when it was last decided."""

    pod: Object
    taints: list[views.Taint]
    due: float
    """This is a time of the monotonic clock."""
    reason: Decision
    """The wait as it was when the timer started."""
    has_fired: bool = False
    failures: int = 0


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """Starts, cancels or fires the timer of one pod."""
    timers: dict[str, _Timer] = ctx.memory
    plan = PlanBuilder()
    pod = view.get("Pod", *meta.split_key(key))
    if key in timers and meta.uid_of(timers[key].pod) != meta.uid_of(pod or {}):
        _cancel(plan, timers, key)
    if pod is None:
        return plan.build()
    if ctx.is_disabled("toleration-time"):
        pod = {**pod, "spec": {**pod["spec"], "tolerations": []}}
    node = view.get("Node", "", views.pod_node(pod))
    if node is not None:  # the deletion of a Node stops no timer
        _set_timer(plan, timers, pod, node, ctx.monotonic)
    if key in timers:
        _evict_when_due(plan, timers[key], pod, ctx)
    elif node is not None and _no_execute(node):
        plan.waits.append(_toleration(pod, node))
    return plan.build()


def eviction_time(pod: Object, node: Object, now: float) -> float | None:
    """Returns when a timer that starts now would evict the pod, or None if the pod may stay for ever."""
    delay = views.eviction_delay(views.taints(node), views.tolerations(pod))
    return None if delay is None else now + delay


def _set_timer(plan: PlanBuilder, timers: dict[str, _Timer], pod: Object, node: Object, now: float) -> None:
    """Decides anew after a change of the taints or the tolerations (Kubernetes: processPodOnNode)."""
    key, taints, tolerations = meta.key_of(pod), _no_execute(node), views.tolerations(pod)
    timer = timers.get(key)
    if timer is not None and timer.taints == taints and views.tolerations(timer.pod) == tolerations:
        return
    due = eviction_time(pod, node, now)
    if due is None:
        _cancel(plan, timers, key)
        return
    reason = _toleration(pod, node)
    if views.untolerated_taint(taints, tolerations) is not None:
        _cancel(plan, timers, key)
    elif timer is not None and not timer.has_fired:
        due, reason = timer.due, timer.reason
    timers[key] = _Timer(pod, taints, due, reason)


def _toleration(pod: Object, node: Object) -> Decision:
    """Says which of the node's taints the pod tolerates for the shortest time."""
    delays = [(views.eviction_delay([taint], views.tolerations(pod)), taint["key"]) for taint in _no_execute(node)]
    seconds, key = min(delays, key=lambda delay: math.inf if delay[0] is None else delay[0])
    rule = "taint-tolerated-for-ever" if seconds is None else "taint-tolerated"
    facts = {"node": meta.name_of(node), "taint": key, "seconds": seconds}
    owner = meta.controller_of(pod) or {}
    return waiting(pod, rule, seen(node, "created", "taints"), owner_kind=owner.get("kind", ""), **facts)


def _cancel(plan: PlanBuilder, timers: dict[str, _Timer], key: str) -> None:
    timer = timers.pop(key, None)
    if timer is not None and not timer.has_fired:
        plan.add(Emit(timer.pod, "Normal", "TaintManagerEviction", f"Cancelling deletion of Pod {key}"))


def _evict_when_due(plan: PlanBuilder, timer: _Timer, pod: Object, ctx: Context) -> None:
    """A pod that is terminating already gets the Event and the condition too."""
    if ctx.monotonic < timer.due:
        plan.requeue_in(timer.due - ctx.monotonic)
        if not meta.deleting(pod):
            plan.waits.append(timer.reason)
        return
    if not timer.has_fired:
        timer.has_fired = True
        plan.add(Emit(pod, "Normal", "TaintManagerEviction", f"Marking for deletion Pod {meta.key_of(pod)}"))
    elif meta.deleting(pod) and ctx.failure is None:
        return
    # Kubernetes' writes have no preconditions, so a conflict is no failure of theirs.
    if ctx.failure is not None and ctx.failure.reason != "Conflict":
        timer.failures += 1
    if timer.failures >= _ATTEMPTS:
        plan.waits.append(waiting(pod, "taint-eviction-given-up", *timer.reason.because, attempts=_ATTEMPTS))
        return
    before, stamp = (pod.get("status") or {}).get("conditions") or [], meta.timestamp(ctx.now)
    after = meta.set_condition(before, disruption.TARGET, "True", "DeletionByTaintManager", TARGET_MESSAGE, stamp)
    if after != before:
        plan.add(conditions_patch(pod, after))
    delete = Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), uid=meta.uid_of(pod))
    rule = "taint-evicted-again" if meta.deleting(pod) else "taint-evicted"
    plan.add(decided(delete, rule, *timer.reason.because, **timer.reason.facts))


def _no_execute(node: Object | None) -> list[views.Taint]:
    return [taint for taint in views.taints(node or {}) if taint.get("effect") == "NoExecute"]


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterable[str]:
    if kind == "Pod":
        is_changed = fields_changed(old, new, "metadata.uid", "spec.nodeName", "spec.tolerations")
        return [meta.key_of(new or old or {})] if is_changed else []
    if new is None or (old is not None and _no_execute(old) == _no_execute(new)):
        return []
    return [meta.key_of(pod) for pod in indexes.on_node(view, "Pod", meta.name_of(new))]


def _running_timers(key: str, ctx: Context) -> list[Timer]:
    timer: _Timer | None = ctx.memory.get(key)
    if timer is None or timer.has_fired or meta.deleting(timer.pod):
        return []
    return [Timer(TOLERATION, key, timer.due - timer.reason.facts["seconds"], timer.due)]


CONTROLLER = Controller(
    name="taint-eviction-controller",
    kinds=("Pod", "Node"),
    keys=_keys,
    reconcile=reconcile,
    memory=dict,
    workers=8,
    timers=_running_timers,
)
