"""A controller does not pile up pods, neither by creating too many nor by replacing them too fast.

Kubernetes itself collects Terminating pods on a lost node: a replica that is pinned there leaves one behind in each
toleration period. So an evicted pod counts only until it is as old as its toleration is long.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.kubernetes.manager_timers import ManagerTimers
from capstan.checkers.kubernetes.node_taints import (
    TaintPeriod,
    earliest_time,
    is_evicted_by_taint,
    taint_periods,
    tolerated_seconds,
)
from capstan.checkers.object_checks import Object, ViolationCollector, describe_object, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta, views

NAME = "pods-bounded"
_CONTROLLERS = ("ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job")
_FACTOR = 2
"""A DaemonSet's surge doubles its pods, and so may a new leader that does not see those of the last one yet."""
_MOST_FAILED, _FAILED_WINDOW = 10, 10.0
"""A DaemonSet's back-off allows five failed pods on a node in so many seconds, and a new leader begins it anew."""


@dataclass(slots=True)
class _Owner:
    """A controller with the most pods that it has wanted so far. Its pods are kept by uid."""

    object: Object
    wanted: int = 0
    active: dict[str, float] = field(default_factory=dict)
    """When each pod was created."""
    evicted: dict[str, tuple[float, float]] = field(default_factory=dict)
    """When each pod was created, and the seconds of its toleration."""
    failed: dict[str, list[float]] = field(default_factory=dict)
    """When a DaemonSet's failed pods were deleted lately, by node."""

    def count_failed(self, node: str, now: float) -> int:
        self.failed[node] = [at for at in self.failed.get(node, ()) if now - at < _FAILED_WINDOW] + [now]
        return len(self.failed[node])

    def remove(self, event: ObjectEvent, periods: Sequence[TaintPeriod]) -> None:
        created = self.active.pop(meta.uid_of(event.object), None)
        if created is None or not is_evicted_by_taint(event.object):
            return
        taints = [taint for period in periods if period.since <= event.time for taint in period.taints]
        tolerated = tolerated_seconds(taints, views.tolerations(event.object))
        if tolerated < math.inf:
            self.evicted[meta.uid_of(event.object)] = (created, tolerated)

    def count(self, now: float, timers: ManagerTimers) -> int:
        for uid, (created, tolerated) in list(self.evicted.items()):
            if timers.on_fastest_clock(created, now) >= tolerated - timers.slack:
                del self.evicted[uid]
        if timers.is_disturbed(now):  # each create whose answer is lost may rightly be repeated
            return min(len(self.active), self.wanted) + len(self.evicted)
        return len(self.active) + len(self.evicted)


def check_pods_bounded(run: Run, options: Options) -> Finding:
    """Reports each controller once, when it first has too many pods."""
    violations, timers = ViolationCollector(NAME), ManagerTimers(run, options["slack"])
    periods = taint_periods(run)
    nodes = len({meta.name_of(event.object) for event in observer_events(run, "Node")})
    owners: dict[str, _Owner] = {}
    creators: dict[str, str] = {}
    reported: set[str] = set()
    for event in observer_events(run, "Pod", *_CONTROLLERS):
        obj, uid = event.object, meta.uid_of(event.object)
        if event.kind != "Pod":
            owner = owners.setdefault(uid, _Owner(obj))
            owner.wanted = max(owner.wanted, _wanted(event, nodes))
            continue
        controller = (meta.controller_of(obj) or {}).get("uid", "")
        creator = creators.setdefault(uid, controller)
        if creator not in owners or creator in reported:
            continue
        owner = owners[creator]
        if event.type == "DELETED" and owner.object["kind"] == "DaemonSet" and views.pod_phase(obj) == "Failed":
            node = views.pod_node(obj)
            if owner.count_failed(node, event.time) > _MOST_FAILED:
                reported.add(creator)
                violations.add_violation(_describe_loop(owner, node, event.time), owner.object, obj)
        if event.type == "DELETED" or controller != creator or not views.is_pod_active(obj):
            owner.remove(event, periods.get(views.pod_node(obj), ()))
        elif event.type == "ADDED":
            violations.looked_at += 1
            owner.active[uid] = earliest_time(run, event.time)
            count = owner.count(event.time, timers)
            if count > _FACTOR * owner.wanted:
                reported.add(creator)
                violations.add_violation(_describe(owner, count, event.time), owner.object, obj)
    return violations.finding("pods that controllers created")


def _wanted(event: ObjectEvent, nodes: int) -> int:
    if event.kind == "DaemonSet":
        return nodes
    stated = event.object["spec"].get("parallelism" if event.kind == "Job" else "replicas")
    return 1 if stated is None else int(stated)


def _describe_loop(owner: _Owner, node: str, now: float) -> str:
    times = owner.failed[node]
    pods = f"{len(times)} failed pods on {node}"
    return f"{describe_object(owner.object)} replaced {pods} within {now - times[0]:.1f} s, by {now:.3f} s"


def _describe(owner: _Owner, count: int, now: float) -> str:
    name = describe_object(owner.object)
    if owner.evicted:
        return f"{name} went through {count} pods within one toleration period, by {now:.3f} s; it wants {owner.wanted}"
    return f"{name} had {count} pods at {now:.3f} s; it wants {owner.wanted}"


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "A controller has at most twice the pods that it wants, counting those evicted too young, and a DaemonSet "
        "backs off from failing pods.",
        check_pods_bounded,
        ("events", "records", "strikes"),
        {"slack": Option("duration", "time by which an eviction may seem early", 1.0)},
        needs=Needs(kinds=("Pod", "Node", *_CONTROLLERS), daemonsets="if alone"),
    ),
}
