"""A node becomes Unknown only when one leader has had no heartbeat of it for a whole grace period."""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.failover.check import NODE_LEASE_NAMESPACE
from capstan.checkers.failover.lost_hosts import timing_of
from capstan.checkers.kubernetes.manager_timers import ManagerTimers, has_lab_lifecycle
from capstan.checkers.object_checks import Object, ObjectCache, ViolationCollector, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta

NAME = "nodes-get-their-grace"


def check_node_grace(run: Run, options: Options) -> Finding:
    """Kubernetes, "Node heartbeats" and --node-monitor-grace-period. A new leader counts from its own start."""
    timers, grace = ManagerTimers(run, options["slack"]), timing_of(run).node_monitor_grace
    heartbeats, markings = _heartbeats(run), list(_markings(run))
    violations = ViolationCollector(NAME, looked_at=len(heartbeats))
    for marking in markings:
        name = meta.name_of(marking.object)
        silence = _longest_silence(heartbeats.get(name, ()), marking.time, timers)
        if silence < grace - timers.slack:
            violations.add_violation(
                f"{name} was marked Unknown at {marking.time:.3f} s, after at most {silence:.1f} s of silence under "
                f"one leader; the grace period is {grace:g} s",
                marking.object,
                hosts=[name],
            )
    if not heartbeats:
        return violations.finding("nodes with heartbeats")
    marked = {meta.name_of(marking.object) for marking in markings}
    return violations.finding(f"nodes with heartbeats, of which {len(marked) or 'none'} became Unknown")


def _longest_silence(heartbeats: Sequence[float], now: float, timers: ManagerTimers) -> float:
    """A heartbeat that may not have reached the manager's cache does not end a silence."""
    known = (time for time in reversed(heartbeats) if timers.known_by(time) <= now)
    return timers.longest_count(next(known, -math.inf), now)


def _heartbeats(run: Run) -> dict[str, list[float]]:
    """Returns the times of each node's heartbeats. Kubernetes ignores a renewal whose clock has gone back."""
    found: dict[str, list[float]] = defaultdict(list)
    newest: dict[tuple[str, str], float] = {}
    kinds = ("Lease",) if has_lab_lifecycle(run) else ("Node", "Lease")
    for event in observer_events(run, *kinds):
        stamp = _heartbeat_stamp(event.kind, event.object)
        if not stamp:
            continue
        name, stamped = meta.name_of(event.object), meta.parse_time(stamp)
        if stamped > newest.setdefault((event.kind, name), stamped):
            newest[event.kind, name] = stamped
            found[name].append(event.time)
    return found


def _heartbeat_stamp(kind: str, obj: Object) -> str | None:
    if kind == "Node":
        return _ready(obj).get("lastHeartbeatTime")
    if meta.namespace_of(obj) != NODE_LEASE_NAMESPACE:
        return None
    return meta.dict_or_empty(obj.get("spec")).get("renewTime")


def _markings(run: Run) -> Iterator[ObjectEvent]:
    """Yields the changes to Unknown, except of a node that never had a status, whose time counts from its creation."""
    for event, before in ObjectCache().follow(run, "Node"):
        if before is None or _ready(before).get("status") not in ("True", "False"):
            continue
        if _ready(event.object).get("status") == "Unknown":
            yield event


def _ready(node: Object) -> Object:
    return meta.condition(node, "Ready") or {}


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "A node becomes Unknown only after a whole grace period of silence under one leader.",
        check_node_grace,
        ("events", "records", "strikes"),
        {"slack": Option("duration", "how stale the controller's cache may be", 0.5)},
        needs=Needs(kinds=("Node", "Lease")),
    ),
}
