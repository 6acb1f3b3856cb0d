"""Marks nodes without heartbeats as Unknown and taints unhealthy ones; `tainteviction` evicts their pods.

Once in a node_monitor_period, a pass over all nodes decides which are silent, which should gain or lose a NoExecute
taint, and how fast each zone may be tainted (Kubernetes: monitorNodeHealth). The key of each node then writes what was
decided, so that a failing write delays no other node. NoSchedule taints follow the conditions at once.

A node is silent when no pass has seen a new renewTime of its Lease, or a new lastHeartbeatTime, for node_monitor_grace
on this controller's monotonic clock. A new leader has seen nothing, so it gives every node a whole grace period.
A renewTime is compared only with the node's own earlier ones, so the clocks of machines need not agree. But one that
has gone back is no heartbeat.

With the gate NodeControllerLeaseCircuitBreaker, a node is marked only if a live read finds the Lease that was last
counted. So a Lease that still changes keeps its node Ready, whatever its renewTime. A read that finds a newer Lease
shows that the watch lags, and no node is judged until the watch has delivered that Lease.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from cluster.api import meta, views
from cluster.config.feature_gates import LEASE_CIRCUIT_BREAKER, is_enabled
from cluster.config.node_hosts import kubelet_of
from cluster.config.spec import OFF
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.nodelifecycle.zones import Zones
from cluster.controllers.plan import Emit, Object, Patch, Plan, PlanBuilder, Update, Verify
from cluster.controllers.reasons import decided, seen, waiting
from cluster.controllers.view import View
from cluster.journal.decisions.values import Decision, Earlier, Silence, Trigger
from cluster.journal.timer_notes import NODE_GRACE, Timer

LEASE_NAMESPACE = "kube-node-lease"
NOT_READY = "node.kubernetes.io/not-ready"
UNREACHABLE = "node.kubernetes.io/unreachable"
_KUBELET_CONDITIONS = ("Ready", "MemoryPressure", "DiskPressure", "PIDPressure")
"""Conditions that only the kubelet reports: Unknown while it is unresponsive."""
_NO_SCHEDULE = {
    ("MemoryPressure", "True"): "node.kubernetes.io/memory-pressure",
    ("DiskPressure", "True"): "node.kubernetes.io/disk-pressure",
    ("PIDPressure", "True"): "node.kubernetes.io/pid-pressure",
    ("NetworkUnavailable", "True"): "node.kubernetes.io/network-unavailable",
    ("Ready", "False"): NOT_READY,
    ("Ready", "Unknown"): UNREACHABLE,
}
UNSCHEDULABLE = "node.kubernetes.io/unschedulable"
_MANAGED_TAINTS = frozenset({*_NO_SCHEDULE.values(), UNSCHEDULABLE})
EXCLUDE_DISRUPTION = "node.kubernetes.io/exclude-disruption"
"""A node with this label does not count in the health of its zone."""
MONITOR = "#monitor"
"""The key that keeps the passes going."""
STARTUP_GRACE_PERIODS = 12
"""A new node has so many monitor periods for its first status (--node-startup-grace-period, 60 s)."""
_NAMED_NODES = 8
"""A decision about a disrupted zone names at most so many of its lost nodes."""
_ROUNDING = 1e-6
"""Seconds by which a timer may fire early."""


@dataclass(slots=True)
class Heartbeat:
    """A node's latest timestamps, and when this controller saw them change (monotonic seconds)."""

    lease_renewed: str
    status_heartbeat: str
    observed_at: float


@dataclass(slots=True)
class NodeHealthMonitor:
    """What the passes of one leader have seen and decided."""

    heartbeats: dict[str, Heartbeat] = field(default_factory=dict)
    zones: Zones = field(default_factory=Zones)
    all_zones_down: bool | None = None
    next_pass: float = -math.inf
    known: dict[str, Object] = field(default_factory=dict)
    """The nodes as the last pass saw them."""
    silent: set[str] = field(default_factory=set)
    to_taint: set[str] = field(default_factory=set)
    to_untaint: set[str] = field(default_factory=set)
    """The nodes that are to lose their NoExecute taint. One that is in `to_taint` too gets it again afterwards."""
    ignores_earlier: bool = False
    """Whether only a renewTime that is later than all before it counts."""
    read_ahead: set[str] = field(default_factory=set)
    """The nodes whose Lease a live read has found to be other than the cache's."""

    def record(self, node: str, renewed: str | None, heartbeat: str | None, now: float) -> Heartbeat:
        """Takes the node's timestamps (None: unchanged), and the time if one of them is new."""
        last = self.heartbeats.get(node)
        if last is not None and self.ignores_earlier and renewed is not None and renewed < last.lease_renewed:
            renewed = None  # the apiserver stores all of them in one format, whose texts sort as the times do
        if last is None:
            last = self.heartbeats[node] = Heartbeat(renewed or "", heartbeat or "", now)
        elif (renewed is not None and renewed != last.lease_renewed) or (
            heartbeat is not None and heartbeat != last.status_heartbeat
        ):
            last.observed_at = now
            self.silent.discard(node)
            last.lease_renewed = last.lease_renewed if renewed is None else renewed
            last.status_heartbeat = last.status_heartbeat if heartbeat is None else heartbeat
        return last

    def set_node(self, node: Object) -> None:
        if EXCLUDE_DISRUPTION in meta.labels_of(node):
            self.zones.remove_node(meta.name_of(node))
        else:
            self.zones.set_node(meta.name_of(node), _zone(node), views.node_ready(node))

    def remove_node(self, node: str) -> None:
        self.zones.remove_node(node)
        self.zones.finish_eviction(node)
        self.heartbeats.pop(node, None)
        self.to_untaint.discard(node)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """Makes the pass if it is due, and then the next write that the node `key` needs."""
    memory: NodeHealthMonitor = ctx.memory
    memory.ignores_earlier = not is_enabled(ctx.feature_gates, LEASE_CIRCUIT_BREAKER)
    if ctx.failure is not None and (ctx.failure.verb, ctx.failure.reason) == ("verify", "Conflict"):
        memory.read_ahead.add(key)
    if _watch_lags(view, memory):
        memory.silent.clear()
        memory.to_taint.clear()
    plan = PlanBuilder()
    # The keys that wait for a pass wake up together, in any order, and the first one makes it.
    if ctx.monotonic >= memory.next_pass - _ROUNDING:
        _monitor(plan, view, ctx)
    if key == MONITOR:
        if ctx.is_disabled("node-grace"):  # a node's own key sleeps for the whole grace period
            _mark_silent_nodes(plan, view, ctx)
        plan.requeue_in(memory.next_pass - ctx.monotonic)
    elif (node := view.get("Node", "", key)) is not None:
        _update_node(plan, node, view.get("Lease", LEASE_NAMESPACE, key), ctx)
        plan.requeue_in(_next_decision(node, ctx) - ctx.monotonic)
    return plan.build()


# ── the pass ─────────────────────────────────────────────────────────────────────────────────────────────────


def _monitor(plan: PlanBuilder, view: View, ctx: Context) -> None:
    memory: NodeHealthMonitor = ctx.memory
    memory.next_pass = ctx.monotonic + ctx.timing.node_monitor_period
    _register(plan, {meta.name_of(node): node for node in view.list("Node")}, memory)
    memory.silent.clear()
    memory.to_taint.clear()
    if _watch_lags(view, memory):
        return
    memory.read_ahead.clear()
    for name, node in memory.known.items():
        memory.set_node(node)
        if _grace_left(node, view.get("Lease", LEASE_NAMESPACE, name), memory, ctx) <= _ROUNDING:
            memory.silent.add(name)
        if name in memory.silent or execute_key(node):
            memory.to_taint.add(name)
        else:
            _cancel_eviction(node, memory)
    memory.zones.suspects = tuple(sorted(memory.silent))
    _handle_full_disruption(memory, ctx.monotonic)
    memory.zones.update_rates(ctx.timing.eviction_interval, ctx.monotonic)


def _watch_lags(view: View, memory: NodeHealthMonitor) -> bool:
    """The cache takes in what a live read has found, and so has a Lease that is newer than the watch's last."""
    leases = (view.get("Lease", LEASE_NAMESPACE, name) for name in memory.read_ahead)
    return any(lease is not None and meta.revision_of(lease) > view.last_sync_revision("Lease") for lease in leases)


def _mark_silent_nodes(plan: PlanBuilder, view: View, ctx: Context) -> None:
    for node in view.list("Node"):
        if meta.name_of(node) in ctx.memory.silent and views.node_ready(node):
            mark_unknown(plan, node, view.get("Lease", LEASE_NAMESPACE, meta.name_of(node)), ctx)


def _register(plan: PlanBuilder, nodes: dict[str, Object], memory: NodeHealthMonitor) -> None:
    """Notes new and deleted nodes. All are new to a new leader, so a lost node is tainted anew."""
    for name, node in nodes.items():
        if name not in memory.known:
            message = f"Node {name} event: Registered Node {name} in Controller"
            plan.add(Emit(node, "Normal", "RegisteredNode", message))
            _cancel_eviction(node, memory)
    for name, node in memory.known.items():
        if name not in nodes:
            plan.add(Emit(node, "Normal", "RemovingNode", f"Node {name} event: Removing Node {name} from Controller"))
            memory.remove_node(name)
    memory.known = nodes


def _cancel_eviction(node: Object, memory: NodeHealthMonitor) -> None:
    memory.zones.finish_eviction(meta.name_of(node))
    if _managed(node, "NoExecute"):
        memory.to_untaint.add(meta.name_of(node))


def _handle_full_disruption(memory: NodeHealthMonitor, now: float) -> None:
    """When all zones are down, the network of the masters is the likely cause, so all evictions are cancelled.

    When the first node is back, every node gets a new grace period. That spares no node that is Unknown already,
    because taints go by the condition alone (Kubernetes: handleDisruption)."""
    was_down, memory.all_zones_down = memory.all_zones_down, memory.zones.all_down
    if memory.all_zones_down:
        memory.to_taint.clear()
        for node in memory.known.values():
            _cancel_eviction(node, memory)
    elif was_down:
        for heartbeat in memory.heartbeats.values():
            heartbeat.observed_at = now


def _zone(node: Object) -> str:
    region = meta.labels_of(node).get("topology.kubernetes.io/region")
    return f"{region}/{views.node_zone(node)}" if region else views.node_zone(node)


def _heartbeat(node: Object) -> str:
    return str((meta.condition(node, "Ready") or {}).get("lastHeartbeatTime") or "")


def renew_time(lease: Object | None) -> str:
    return str(((lease or {}).get("spec") or {}).get("renewTime") or "")


def _grace(node: Object, ctx: Context) -> float:
    has_status = meta.condition(node, "Ready") is not None
    if has_status and ctx.is_disabled("node-grace"):
        return 1.5 * ctx.timing.node_lease_renew
    return ctx.timing.node_monitor_grace if has_status else STARTUP_GRACE_PERIODS * ctx.timing.node_monitor_period


def _grace_left(node: Object, lease: Object | None, memory: NodeHealthMonitor, ctx: Context) -> float:
    """Seconds until the node counts as unresponsive; 0 or less: it does. For a node without any heartbeat, the grace
    period starts at its creation."""
    name = meta.name_of(node)
    is_new = name not in memory.heartbeats
    last = memory.record(name, renew_time(lease), _heartbeat(node), ctx.monotonic)
    grace = _grace(node, ctx)
    if is_new and lease is None and meta.condition(node, "Ready") is None:
        created = node["metadata"].get("creationTimestamp")
        age = ctx.now - meta.parse_time(created) if created else 0.0
        last.observed_at = ctx.monotonic - min(max(0.0, age), grace)
    return last.observed_at + grace - ctx.monotonic


# ── one node ─────────────────────────────────────────────────────────────────────────────────────────────────


def _next_decision(node: Object, ctx: Context) -> float:
    """Returns the earliest time at which a pass can decide anything about a node that stays as it is."""
    memory: NodeHealthMonitor = ctx.memory
    last = memory.heartbeats.get(meta.name_of(node))
    if last is None or not views.node_ready(node) or _managed(node, "NoExecute"):
        return memory.next_pass
    return max(memory.next_pass, last.observed_at + ctx.timing.node_monitor_grace)


def _update_node(plan: PlanBuilder, node: Object, lease: Object | None, ctx: Context) -> None:
    """Writes the conditions, or else the NoSchedule taints, or else NoExecute. Each write brings the key back."""
    memory: NodeHealthMonitor = ctx.memory
    name = meta.name_of(node)
    if name in memory.silent:  # a heartbeat may have arrived since the pass
        memory.record(name, renew_time(lease), _heartbeat(node), ctx.monotonic)
    if name in memory.silent and execute_key(node) != UNREACHABLE:
        mark_unknown(plan, node, lease, ctx)
        return
    no_schedule = {(key, "NoSchedule") for key in unschedulable(node)}
    no_execute = _managed(node, "NoExecute")
    if no_schedule == _managed(node, "NoSchedule"):
        no_execute = _wanted_no_execute(plan, node, ctx)
    if patch := taint_patch(node, no_schedule | no_execute, ctx.now):
        is_spared = not no_execute and _managed(node, "NoExecute") and execute_key(node)
        plan.add(_spared(patch, ctx) if is_spared else patch)


def mark_unknown(plan: PlanBuilder, node: Object, lease: Object | None, ctx: Context) -> None:
    if is_enabled(ctx.feature_gates, LEASE_CIRCUIT_BREAKER):
        # A live read tells a node without heartbeats from a lagging watch.
        revision = str(lease["metadata"].get("resourceVersion", "")) if lease is not None else ""
        plan.add(Verify("Lease", LEASE_NAMESPACE, meta.name_of(node), "unchanged", resource_version=revision))
    stamp = meta.timestamp(ctx.now)
    conditions: list[dict[str, Any]] = list((node.get("status") or {}).get("conditions") or [])
    for type in _KUBELET_CONDITIONS:
        condition = meta.condition(node, type)
        if condition is None:
            reason, message = "NodeStatusNeverUpdated", "Kubelet never posted node status."
        elif condition.get("status") == "Unknown":
            continue
        else:
            reason, message = "NodeStatusUnknown", "Kubelet stopped posting node status."
        conditions = meta.set_condition(conditions, type, "Unknown", reason, message, stamp)
    update = Update({**node, "status": {**(node.get("status") or {}), "conditions": conditions}}, "status")
    plan.add(decided(update, "node-marked-unknown", _silence(node, ctx), seconds=_grace(node, ctx)))
    if views.node_ready(node):
        plan.add(Emit(node, "Normal", "NodeNotReady", f"Node {meta.name_of(node)} status is now: NodeNotReady"))


def _wanted_no_execute(plan: PlanBuilder, node: Object, ctx: Context) -> set[tuple[str, str]]:
    """Returns the NoExecute taint that the node should have now, if any. A new one waits for its zone's rate."""
    memory: NodeHealthMonitor = ctx.memory
    name, key, present = meta.name_of(node), execute_key(node), _managed(node, "NoExecute")
    if present and name in memory.to_untaint:
        return set()
    memory.to_untaint.discard(name)
    if key is not None and memory.all_zones_down:
        plan.waits.append(waiting(node, "all-zones-down", *_losses(ctx)))
    if key is None or name not in memory.to_taint:
        return present
    wanted = {(key, "NoExecute")}
    if present == wanted:
        memory.to_taint.discard(name)
        memory.zones.finish_eviction(name)
    if present:
        return wanted  # a change between not-ready and unreachable does not wait again
    wait = memory.zones.try_start_eviction(name, _zone(node), ctx.timing.eviction_interval, ctx.monotonic)
    if wait == 0.0:
        return wanted
    if wait is not None:
        plan.requeue_in(wait)
    plan.waits.append(_held_by_zone(node, ctx))
    return set()


def _managed(node: Object, effect: str) -> set[tuple[str, str]]:
    return {(t["key"], effect) for t in views.taints(node) if t.get("effect") == effect and _is_managed_taint(t)}


def unschedulable(node: Object) -> list[str]:
    keys = [
        key
        for (type, status), key in _NO_SCHEDULE.items()
        if (meta.condition(node, type) or {}).get("status") == status
    ]
    return [*keys, UNSCHEDULABLE] if views.node_unschedulable(node) else keys


def execute_key(node: Object) -> str | None:
    status = (meta.condition(node, "Ready") or {}).get("status")
    return {"False": NOT_READY, "Unknown": UNREACHABLE}.get(str(status))


def _is_managed_taint(taint: Any) -> bool:
    if taint.get("effect") == "NoExecute":
        return taint.get("key") in (NOT_READY, UNREACHABLE)
    return taint.get("effect") == "NoSchedule" and taint.get("key") in _MANAGED_TAINTS


def taint_patch(node: Object, desired: set[tuple[str, str]], now: float) -> Patch | None:
    """Gives the node exactly these of the managed taints; None if it has them already."""
    before = views.taints(node)
    after: list[dict[str, Any]] = [
        dict(t) for t in before if not _is_managed_taint(t) or (t.get("key"), t.get("effect")) in desired
    ]
    existing = {(t.get("key"), t.get("effect")) for t in after}
    stamp = meta.timestamp(now)
    after.extend(
        {"key": key, "effect": effect, "timeAdded": stamp}
        for key, effect in sorted(desired)
        if (key, effect) not in existing
    )
    if after == list(before):
        return None
    # The patch replaces the whole list: a taint that was added meanwhile must not get lost.
    precondition = {"resourceVersion": node["metadata"].get("resourceVersion", "")}
    patch = Patch("Node", "", meta.name_of(node), {"metadata": precondition, "spec": {"taints": after or None}})
    return _taints_decided(patch, node, desired)


# ── reasons ──────────────────────────────────────────────────────────────────────────────────────────────────


def _silence(node: Object, ctx: Context) -> Silence:
    kubelet = kubelet_of(meta.name_of(node))
    return Silence(kubelet, "lease.*", _grace(node, ctx), through_store=True)


def _taints_decided(patch: Patch, node: Object, desired: set[tuple[str, str]]) -> Patch:
    present = _managed(node, "NoSchedule") | _managed(node, "NoExecute")
    added = desired - present
    changed = sorted(added or present - desired)
    keys = {key for key, _ in changed}
    because = [seen(node, "created", "ready")] if keys & {NOT_READY, UNREACHABLE} else []
    if any(key.endswith("-pressure") for key in keys):
        because.append(seen(node, "pressure"))
    if UNSCHEDULABLE in keys:
        because.append(seen(node, "created", "spec"))
    taints = [f"{key}:{effect}" for key, effect in changed]
    return decided(patch, "node-tainted" if added else "node-untainted", *because, taints=taints)


def _spared(patch: Patch, ctx: Context) -> Patch:
    """Says why a node that is still lost loses its NoExecute taint."""
    if ctx.memory.all_zones_down:
        return decided(patch, "evictions-cancelled", *_losses(ctx))
    return decided(patch, "node-judged-anew", Earlier("", "leader:controller-manager", "lease-acquired"))


def _held_by_zone(node: Object, ctx: Context) -> Decision:
    zones: Zones = ctx.memory.zones
    zone = _zone(node)
    if ctx.timing.eviction_interval == OFF:
        return waiting(node, "evictions-off", seen(node, "ready"))
    interval = zones.rates.get(zone, ctx.timing.eviction_interval)
    if interval is None:
        return waiting(node, "zone-disrupted", *_losses(ctx, zone), zone=zone)
    return waiting(node, "zone-rate-limited", seen(node, "ready"), zone=zone, seconds=interval)


def _losses(ctx: Context, zone: str | None = None) -> list[Trigger]:
    """Returns how the last pass knew of the lost nodes, in one zone or in all."""
    memory: NodeHealthMonitor = ctx.memory
    found: list[Trigger] = []
    for name, (its_zone, is_ready) in memory.zones.nodes.items():
        if zone not in (None, its_zone):
            continue
        if not is_ready:
            found.append(seen(memory.known[name], "created", "ready"))
        elif name in memory.silent:
            found.append(_silence(memory.known[name], ctx))
        if len(found) == _NAMED_NODES:
            break
    return found


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> list[str]:
    """A renewed Lease only extends the grace period, and needs no reconciliation."""
    if kind != "Node" or not fields_changed(old, new, "status.conditions", "spec", "metadata.labels"):
        return []
    return [meta.name_of(new or old or {})]


def _timers(key: str, ctx: Context) -> Iterator[Timer]:
    """Yields the grace period of each Ready node whose renewal the passes have missed."""
    memory: NodeHealthMonitor = ctx.memory
    overdue = ctx.monotonic - ctx.timing.node_lease_renew - ctx.timing.node_monitor_period / 2
    for name, last in memory.heartbeats.items() if key == MONITOR else ():
        if last.observed_at < overdue and name not in memory.silent and views.node_ready(memory.known.get(name, {})):
            yield Timer(NODE_GRACE, name, last.observed_at, last.observed_at + _grace(memory.known[name], ctx))


CONTROLLER = Controller(
    name="node-lifecycle-controller",
    event_source="node-controller",
    kinds=("Node", "Lease"),
    keys=_keys,
    reconcile=reconcile,
    memory=NodeHealthMonitor,
    extra_keys=(MONITOR,),
    workers=8,
    timers=_timers,
)
