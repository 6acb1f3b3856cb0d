"""Evicts a binding from a member that has a NoExecute taint or an unhealthy copy, and ends the eviction.

An eviction moves the member from the binding's `spec.clusters` into its `spec.gracefulEvictionTasks`. The scheduler
then places what is missing, and the old copy stays as long as the task does. If the scheduler finds no place, the
eviction is taken back when its cause is gone. All times are counted on the monotonic clock from when this manager
first saw their cause, so they begin anew with each term.
"""

import math
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial
from operator import itemgetter
from typing import Literal

from cluster.api import meta, views
from cluster.config.spec import FederationSettings
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Emit, Object, Plan, PlanBuilder, Update
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers.cluster_lease import renewed_by
from cluster.federation.controllers.reconciler import Reconciler
from cluster.federation.controllers.scheduling import describe_taint, tolerated_for
from cluster.federation.controllers.selection import BINDINGS, binding_kind

_OF_CLUSTER = ("status.conditions", "spec.taints", "metadata.deletionTimestamp")
_TASKS = "gracefulEvictionTasks"


@dataclass(slots=True)
class Clocks:
    """The times that evictions depend on."""

    patience: float = math.inf
    """A hub that has had no sign of any member for this long is probably cut off itself."""
    last_sign: float = -math.inf
    ready: dict[str, bool] = field(default_factory=dict)
    tainted: dict[str, dict[str, float]] = field(default_factory=dict)
    """It says for each member since when it has each of its NoExecute taints."""
    spared: dict[str, float] = field(default_factory=dict)
    """These members were in trouble when the term began, or when the hub came to reach a member again."""
    since: dict[str, dict[str, float]] = field(default_factory=dict)
    """It says for each binding since when it has each of its tasks and unhealthy copies."""
    last_eviction: tuple[str, float] = ("", -math.inf)
    on_return: Callable[[], None] = lambda: None
    """This is called at the first sign of a term, and at the first after a silence of all members."""

    def is_silent(self, monotonic: float) -> bool:
        return monotonic - self.last_sign > self.patience

    def note_sign(self, cluster: str, monotonic: float) -> None:
        """Records that a member has passed a probe, or that its agent has reported or renewed its Lease."""
        if self.is_silent(monotonic):
            self.spared = dict.fromkeys(self.ready, monotonic)
            self.on_return()
        self.last_sign = max(self.last_sign, monotonic)
        if self.ready.get(cluster) and not self.tainted[cluster]:
            self.spared.pop(cluster, None)


def clocks_for(settings: FederationSettings) -> Clocks:
    """Returns the clocks of one term. Two periods pass before any member is missed, since that takes three."""
    return Clocks(patience=2 * max(settings.status_update, settings.lease_renew))


def reconciler(settings: FederationSettings, clocks: Clocks) -> Reconciler:
    kinds, work = (names.CLUSTER, "Lease", *BINDINGS), partial(reconcile, settings)
    return Reconciler(Controller("eviction-controller", kinds, _keys, work, memory=lambda: clocks, observe=observe))


def observe(clocks: Clocks, kind: str, old: Object | None, new: Object | None, monotonic: float) -> None:
    if kind == "Lease" and old is not None and (cluster := renewed_by(old, new)):
        clocks.note_sign(cluster, monotonic)
    if kind != names.CLUSTER:
        return
    name, was_isolated = meta.name_of(new or old or {}), not any(clocks.ready.values())
    if new is None:
        for times in (clocks.ready, clocks.tainted, clocks.spared):
            times.pop(name, None)
        return
    if name not in clocks.ready:
        clocks.spared[name] = monotonic
    before = clocks.tainted.get(name, {})
    clocks.tainted[name] = {taint["key"]: before.get(taint["key"], monotonic) for taint in _evicting(new)}
    clocks.ready[name] = names.readiness(new) == "True"
    if clocks.ready[name] and old is not None and names.readiness(old) != "True":
        # Otherwise another member's first probe would spare this one, although its agent has only just reported.
        clocks.note_sign(name, monotonic)
    if was_isolated and clocks.ready[name]:
        clocks.spared = dict.fromkeys(clocks.ready, monotonic)
    if clocks.ready[name] and not clocks.tainted[name]:
        clocks.spared.pop(name, None)


def _evicting(cluster: Object) -> list[Object]:
    return [dict(taint) for taint in views.taints(cluster) if taint["effect"] == "NoExecute"]


def reconcile(settings: FederationSettings, view: View, key: str, ctx: Context) -> Plan:
    namespace, name = meta.split_key(key)
    binding = view.get(binding_kind(namespace), namespace, name)
    before = ctx.memory.since.pop(key, {})
    if binding is None or meta.deleting(binding):
        return DONE
    return _Review(settings, view, ctx, binding, before).plan()


class _Review:
    """One look at the tasks and targets of a binding."""

    def __init__(
        self, settings: FederationSettings, view: View, ctx: Context, binding: Object, before: dict[str, float]
    ) -> None:
        self._settings, self._view, self._ctx, self._binding, self._before = settings, view, ctx, binding, before
        self._clocks: Clocks = ctx.memory
        self._spec: Object = binding["spec"]
        self._status: Object = binding.get("status") or {}
        self._health = {each["clusterName"]: each.get("health") for each in self._status.get("aggregatedStatus") or ()}
        self.builder = PlanBuilder()

    def plan(self) -> Plan:
        """Makes one change at most, since the write brings the key back."""
        tasks, targets = self._spec.get(_TASKS) or [], self._spec.get("clusters") or []
        endings = [(task, self._why_ended(task)) for task in tasks]
        evictions = [(target, self._task_for(target["name"])) for target in targets]
        if needless := next(filter(self._is_needless, tasks), None):
            self._take_back(needless, targets, tasks)
        elif ended := [(task, why) for task, why in endings if why]:
            self._write({_TASKS: [task for task, why in endings if not why]})
            for task, why in ended:
                message = f"the eviction from {task['fromCluster']} has ended, since {why}"
                self._emit("Normal", "EvictWorkloadFromClusterSucceed", message)
        elif due := [(target, task) for target, task in evictions if task]:
            self._evict(*due[0], targets, tasks)
        return self.builder.build()

    def _evict(self, target: Object, task: Object, targets: list[Object], tasks: list[Object]) -> None:
        cluster = target["name"]
        if task["reason"] == "TaintUntolerated":
            self._clocks.last_eviction = self._eviction_from(cluster), self._ctx.monotonic
        task = {"fromCluster": cluster, **task, "creationTimestamp": meta.timestamp(self._ctx.now)}
        if target.get("replicas"):
            task["replicas"] = target["replicas"]
        others = [each for each in tasks if each["fromCluster"] != cluster]
        self._write({"clusters": [each for each in targets if each is not target], _TASKS: [*others, task]})
        fate = {"Directly": "is removed first", "Never": "stays"}.get(task["purgeMode"], "stays until it is replaced")
        self._emit("Warning", task["reason"], f"evicted from {cluster}, since {task['message']}; its copy there {fate}")

    def _is_needless(self, task: Object) -> bool:
        """Returns whether the cause of an eviction is gone, and the scheduler has found no other place."""
        name = task["fromCluster"]
        cluster = self._view.get(names.CLUSTER, "", name)
        if cluster is None or meta.deleting(cluster) or "suppressDeletion" in task or not self._is_unplaced():
            return False
        if self._status.get("schedulerObservedGeneration") != meta.generation_of(self._binding):
            return False
        tolerations = self._spec.get("placement", {}).get("clusterTolerations", ())
        if any(tolerated_for(tolerations, taint) < math.inf for taint in _evicting(cluster)):
            return False
        return task.get("reason") != "ApplicationFailure" or self._health.get(name) == "Healthy"

    def _is_unplaced(self) -> bool:
        return (meta.condition(self._binding, "Scheduled") or {}).get("status") == "False"

    def _take_back(self, task: Object, targets: list[Object], tasks: list[Object]) -> None:
        """Makes the member a target in the write that ends its task, so that its Work is never removed."""
        name = task["fromCluster"]
        target = {"name": name} | ({"replicas": task["replicas"]} if task.get("replicas") else {})
        targets = sorted(({name: target} | {each["name"]: each for each in targets}).values(), key=itemgetter("name"))
        self._write({"clusters": targets, _TASKS: [each for each in tasks if each is not task]})
        message = f"the eviction from {name} is taken back, since its cause is gone and no other member fits"
        self._emit("Normal", "EvictionTakenBack", message)

    def _task_for(self, name: str) -> Object | None:
        """Returns the task with which a member is to be evicted now, if any."""
        cluster, failover = self._view.get(names.CLUSTER, "", name), self._spec.get("failover") or {}
        if cluster is None or meta.deleting(cluster):
            return None
        application = self._application_task(name, failover.get("application"))
        last, at = self._clocks.last_eviction
        turn = -math.inf if last == self._eviction_from(name) else at + self._settings.eviction_interval
        tolerations = self._spec.get("placement", {}).get("clusterTolerations", ())
        for taint in _evicting(cluster) if self._settings.failover else ():
            end = self._clocks.tainted[name][taint["key"]] + tolerated_for(tolerations, taint)
            if self._is_due(name, max(end, turn)):
                return {
                    "purgeMode": (failover.get("cluster") or {}).get("purgeMode", "Gracefully"),
                    "reason": "TaintUntolerated",
                    "message": f"the taint {describe_taint(taint)} is not tolerated, or no longer",
                    "producer": "TaintManager",
                }
        return application

    def _application_task(self, name: str, behavior: Object | None) -> Object | None:
        if behavior is None or self._health.get(name) != "Unhealthy":
            return None
        seconds = (behavior.get("decisionConditions") or {}).get("tolerationSeconds", 300)
        if not self._is_due(name, self._since(f"unhealthy in {name}") + seconds):
            return None
        mode, scope = behavior.get("purgeMode", "Gracefully"), "" if meta.namespace_of(self._binding) else "cluster-"
        task = {
            "purgeMode": mode,
            "reason": "ApplicationFailure",
            "message": f"it has been unhealthy for {seconds} seconds",
            "producer": f"{scope}resource-binding-application-failover-controller",
        }
        if mode == "Gracefully" and "gracePeriodSeconds" in behavior:
            task["gracePeriodSeconds"] = behavior["gracePeriodSeconds"]
        return {**task, "suppressDeletion": True} if mode == "Never" else task

    def _why_ended(self, task: Object) -> str:
        """Returns why a task is over, or "" if it goes on."""
        name = task["fromCluster"]
        cluster = self._view.get(names.CLUSTER, "", name)
        if cluster is None or meta.deleting(cluster):
            return "that member is leaving the federation"
        if "suppressDeletion" in task:
            return "" if task["suppressDeletion"] else "suppressDeletion was set to false"
        if self._is_replaced():
            return f"the copies in {', '.join(each['name'] for each in self._spec['clusters'])} are healthy"
        # The time counts only while there is a replacement. A failed application is the exception: its Work is frozen
        # during the eviction, so a corrected template reaches the member only after the task has ended.
        if self._is_unplaced() and task.get("reason") != "ApplicationFailure":
            return ""
        seconds = task.get("gracePeriodSeconds", self._settings.graceful_eviction)
        if self._is_due(name, self._since(f"task of {name} at {task.get('creationTimestamp')}") + seconds):
            return f"{seconds:g} seconds have passed, although no healthy copy has replaced that one"
        return ""

    def _is_replaced(self) -> bool:
        """Health counts only if it is that of the present placement, and from a member that still reports."""
        generation, targets = meta.generation_of(self._binding), self._spec.get("clusters") or ()
        applied = meta.condition(self._binding, "FullyApplied") or {}
        return (
            bool(targets)
            and self._status.get("schedulerObservedGeneration") == applied.get("observedGeneration") == generation
            and (meta.condition(self._binding, "Scheduled") or {}).get("status") == "True"
            and all(self._health.get(t["name"]) == "Healthy" and self._clocks.ready.get(t["name"]) for t in targets)
        )

    def _is_due(self, cluster: str, time: float) -> bool:
        """Returns whether the time has come to act against a member, and otherwise plans to look again then.

        A hub that sees no Ready member, or has had no sign of any, is more likely cut off itself, and does not act.
        Afterwards, and at the start of a term, each member has time to become Ready."""
        if time == math.inf:
            return False
        if not any(self._clocks.ready.values()):
            if "isolated" not in self._before and "isolated" not in self._times():
                self._emit("Warning", "EvictionSuspended", "nothing is evicted or removed while no member is Ready")
            self._since("isolated")
            return False
        recovery = self._settings.startup_grace + self._settings.success_threshold
        left = max(time, self._clocks.spared.get(cluster, -math.inf) + recovery) - self._ctx.monotonic
        if left <= 0 and self._clocks.is_silent(self._ctx.monotonic):
            left = self._settings.status_update
        if left > 0:
            self.builder.requeue_in(left)
        return left <= 0

    def _times(self) -> dict[str, float]:
        return self._clocks.since.setdefault(meta.key_of(self._binding), {})

    def _since(self, state: str) -> float:
        """Returns since when each review of this binding has found that state."""
        return self._times().setdefault(state, self._before.get(state, self._ctx.monotonic))

    def _eviction_from(self, cluster: str) -> str:
        """Names an eviction, so that one whose write failed need not wait for another turn."""
        return f"{meta.key_of(self._binding)} from {cluster}"

    def _write(self, changes: Object) -> None:
        spec = {name: value for name, value in (self._spec | changes).items() if value or name not in changes}
        self.builder.add(Update({**self._binding, "spec": spec}))

    def _emit(self, type: Literal["Normal", "Warning"], reason: str, message: str) -> None:
        resource = self._spec["resource"]
        metadata = {part: resource[part] for part in ("name", "namespace", "uid") if part in resource}
        template = {"apiVersion": resource["apiVersion"], "kind": resource["kind"], "metadata": metadata}
        for about in (self._binding, template):
            self.builder.add(Emit(about, type, reason, message))


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind in BINDINGS:
        yield meta.key_of(new or old or {})
    elif kind == names.CLUSTER and fields_changed(old, new, *_OF_CLUSTER):
        yield from (meta.key_of(binding) for each in BINDINGS for binding in view.list(each))
