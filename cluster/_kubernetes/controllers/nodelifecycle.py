"""Marks nodes without heartbeats as Unknown and taints unhealthy ones; `tainteviction` evicts their pods.

A node is unresponsive when neither its Lease's renewTime nor its Ready condition's lastHeartbeatTime has changed for
node_monitor_grace on this controller's monotonic clock. Timestamps are only compared for equality, so the clocks of
machines need not agree.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from heapq import heappop, heappush
from typing import Any

from cluster._kubernetes.api import meta, views
from cluster._kubernetes.controllers.controller import Context, Controller, fields_changed
from cluster._kubernetes.controllers.view import View
from cluster._kubernetes.controllers.zones import Zones
from cluster.controllers.plan import Action, Emit, Object, Patch, Plan, PlanBuilder, Update, Verify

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
SUSPECT_GRACE_SHARE = 0.75
"""Share of the grace period after which a node without heartbeats counts as down in its zone's state. When a whole zone
fails, its nodes reach the grace period one after the other, and the first must not be treated as a single failure.
(Kubernetes checks all nodes together, once a node_monitor_period.)"""


@dataclass(slots=True)
class Heartbeat:
    """A node's latest timestamps, and when this controller saw them change (monotonic seconds)."""

    lease_renewed: str
    status_heartbeat: str
    observed_at: float


@dataclass(slots=True)
class NodeHealthMonitor:
    """Heartbeats and zones. A standby keeps them too, so that a new leader need not wait for a whole grace period.

    `all_zones_down`: at the last reconciliation (None: there was none)."""

    heartbeats: dict[str, Heartbeat] = field(default_factory=dict)
    zones: Zones = field(default_factory=Zones)
    all_zones_down: bool | None = None
    _oldest: list[tuple[float, str]] = field(default_factory=list, init=False, repr=False)
    """A heap of the ready nodes that are not in `_silent`, each with a time that is not after its last heartbeat."""
    _queued: dict[str, float] = field(default_factory=dict, init=False, repr=False)
    """The time of each node's valid entry in that heap."""
    _silent: dict[str, None] = field(default_factory=dict, init=False, repr=False)

    def record(self, node: str, renewed: str | None, heartbeat: str | None, now: float) -> Heartbeat:
        """Takes the node's timestamps (None: unchanged), and the time if one of them is new."""
        last = self.heartbeats.get(node)
        if last is None:
            last = self.heartbeats[node] = Heartbeat(renewed or "", heartbeat or "", now)
        elif (renewed is not None and renewed != last.lease_renewed) or (
            heartbeat is not None and heartbeat != last.status_heartbeat
        ):
            last.observed_at = now
            if node in self._silent:
                self._check_again(node)
            last.lease_renewed = last.lease_renewed if renewed is None else renewed
            last.status_heartbeat = last.status_heartbeat if heartbeat is None else heartbeat
        return last

    def suspects(self, grace: float, now: float) -> tuple[str, ...]:
        return tuple(
            name for name, last in self.heartbeats.items() if now - last.observed_at > SUSPECT_GRACE_SHARE * grace
        )

    def ready_suspects(self, grace: float, now: float) -> tuple[str, ...]:
        """Returns those of `suspects` that are still ready, without a look at the nodes whose heartbeats arrive."""
        limit = SUSPECT_GRACE_SHARE * grace
        while self._oldest and now - self._oldest[0][0] > limit:
            since, node = heappop(self._oldest)
            if self._queued.get(node) != since:
                continue
            del self._queued[node]
            last = self.heartbeats.get(node)
            if last is None or not self.zones.nodes.get(node, ("", False))[1]:
                continue
            if now - last.observed_at > limit:
                self._silent[node] = None
            else:
                self._queue(node, last.observed_at)
        return tuple(self._silent)

    def set_node(self, node: Object) -> None:
        self.zones.set_node(meta.name_of(node), views.node_zone(node), views.node_ready(node))
        self._check_again(meta.name_of(node))

    def remove_node(self, node: str) -> None:
        self.zones.remove_node(node)
        self.heartbeats.pop(node, None)
        self._silent.pop(node, None)

    def restart_grace(self, now: float) -> None:
        for heartbeat in self.heartbeats.values():
            heartbeat.observed_at = now
        for node in list(self._silent):
            self._check_again(node)

    def _check_again(self, node: str) -> None:
        self._silent.pop(node, None)
        if self._queued.get(node) != -math.inf:
            self._queue(node, -math.inf)

    def _queue(self, node: str, since: float) -> None:
        self._queued[node] = since
        heappush(self._oldest, (since, node))


def observe(memory: NodeHealthMonitor, kind: str, old: Object | None, new: Object | None, monotonic: float) -> None:
    """Records heartbeats: renewed Leases and node statuses."""
    if kind == "Node":
        if new is None:
            memory.remove_node(meta.name_of(old or {}))
        else:
            memory.set_node(new)
            memory.record(meta.name_of(new), None, _heartbeat(new), monotonic)
    elif kind == "Lease" and new is not None and meta.namespace_of(new) == LEASE_NAMESPACE:
        memory.record(meta.name_of(new), renew_time(new), None, monotonic)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """Updates a node's conditions, then its taints; again at the end of its grace period."""
    memory: NodeHealthMonitor = ctx.memory
    node = view.get("Node", "", key)
    plan = PlanBuilder()
    if node is None:
        memory.remove_node(key)
        memory.zones.finish_eviction(key)
        _handle_full_disruption(plan, view, key, ctx)
        return plan.build()
    lease = view.get("Lease", LEASE_NAMESPACE, key)
    left = _grace_left(node, lease, memory, ctx)
    node = update_conditions(plan, node, lease, left, ctx)
    memory.set_node(node)
    _handle_full_disruption(plan, view, key, ctx)
    _update_taints(plan, node, left, ctx)
    if left > 0:
        plan.requeue_in(left)
    return plan.build()


def _heartbeat(node: Object) -> str:
    return str((meta.condition(node, "Ready") or {}).get("lastHeartbeatTime") or "")


def renew_time(lease: Object | None) -> str:
    return str(((lease or {}).get("spec") or {}).get("renewTime") or "")


def _grace_left(node: Object, lease: Object | None, memory: NodeHealthMonitor, ctx: Context) -> float:
    """Seconds until the node counts as unresponsive; 0 or less: it does. For a node without any heartbeat, the grace
    period starts at its creation."""
    name = meta.name_of(node)
    is_new = name not in memory.heartbeats
    last = memory.record(name, renew_time(lease), _heartbeat(node), ctx.monotonic)
    grace = ctx.timing.node_monitor_grace
    if is_new and lease is None and meta.condition(node, "Ready") is None:
        created = node["metadata"].get("creationTimestamp")
        age = ctx.now - meta.parse_time(created) if created else 0.0
        last.observed_at = ctx.monotonic - min(max(0.0, age), grace)
    return last.observed_at + grace - ctx.monotonic


def update_conditions(plan: PlanBuilder, node: Object, lease: Object | None, left: float, ctx: Context) -> Object:
    """Returns the node with the conditions that it has after this plan."""
    ready = meta.condition(node, "Ready")
    if left > 0 or (ready is not None and ready.get("status") == "Unknown"):
        return node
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
    node = {**node, "status": {**(node.get("status") or {}), "conditions": conditions}}
    plan.add(Update(node, "status"))
    message = f"Node {meta.name_of(node)} status is now: NodeNotReady"
    plan.add(Emit(node, "Normal", "NodeNotReady", message))
    return node


# ── taints ───────────────────────────────────────────────────────────────────────────────────────────────────


def _update_taints(plan: PlanBuilder, node: Object, left: float, ctx: Context) -> None:
    """NoSchedule taints follow the conditions at once; NoExecute taints wait for the zone's eviction rate. `left`:
    seconds of the grace period, which may have started again (`_handle_full_disruption`)."""
    memory: NodeHealthMonitor = ctx.memory
    desired = {(key, "NoSchedule") for key in unschedulable(node)}
    existing = {(t.get("key"), t.get("effect")) for t in views.taints(node)}
    execute = execute_key(node)
    if execute is None:
        memory.zones.finish_eviction(meta.name_of(node))
    else:
        other = NOT_READY if execute == UNREACHABLE else UNREACHABLE
        if memory.zones.all_down:
            plan.requeue_in(ctx.timing.eviction_interval)  # another node's recovery does not trigger this one
        elif (execute, "NoExecute") in existing or (other, "NoExecute") in existing:
            # It changed between not ready and unreachable: the eviction has begun already.
            memory.zones.finish_eviction(meta.name_of(node))
            desired.add((execute, "NoExecute"))
        elif execute == NOT_READY or left <= 0:
            memory.zones.suspects = memory.ready_suspects(ctx.timing.node_monitor_grace, ctx.monotonic)
            interval = ctx.timing.eviction_interval
            wait = memory.zones.try_start_eviction(meta.name_of(node), views.node_zone(node), interval, ctx.monotonic)
            if wait == 0.0:
                desired.add((execute, "NoExecute"))
            else:
                plan.requeue_in(interval if wait is None else wait)
    patch = taint_patch(node, desired, ctx.now)
    if patch is not None:
        plan.add(patch)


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
    # In microseconds, because the time until pods are evicted is counted, and measured, from this.
    stamp = meta.micro_timestamp(now)
    after.extend(
        {"key": key, "effect": effect, "timeAdded": stamp}
        for key, effect in sorted(desired)
        if (key, effect) not in existing
    )
    if after == list(before):
        return None
    # The patch replaces the whole list: a taint that was added meanwhile must not get lost.
    precondition = {"resourceVersion": node["metadata"].get("resourceVersion", "")}
    return Patch("Node", "", meta.name_of(node), {"metadata": precondition, "spec": {"taints": after or None}})


def _handle_full_disruption(plan: PlanBuilder, view: View, key: str, ctx: Context) -> None:
    """When all zones are down, the network of the masters is the likely cause: all evictions are cancelled. When the
    first node is back, every node gets a new grace period (Kubernetes: master disruption mode)."""
    memory: NodeHealthMonitor = ctx.memory
    down = memory.zones.all_down
    before, memory.all_zones_down = memory.all_zones_down, down
    if down == before or (before is None and not down):
        return
    if not down:
        memory.zones.reset_rates()
        memory.restart_grace(ctx.monotonic)
        return
    actions: list[Action] = []
    for node in view.list("Node"):
        if meta.name_of(node) == key:
            continue
        keep = {(str(t["key"]), str(t["effect"])) for t in views.taints(node) if t.get("effect") != "NoExecute"}
        patch = taint_patch(node, keep, ctx.now)
        if patch is not None:
            actions.append(patch)
    for action in actions:
        plan.add(action)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> list[str]:
    """A renewed Lease only extends the grace period, and needs no reconciliation."""
    if kind != "Node" or not fields_changed(old, new, "status.conditions", "spec", "metadata.labels"):
        return []
    return [meta.name_of(new or old or {})]


CONTROLLER = Controller(
    name="node-lifecycle-controller",
    event_source="node-controller",
    kinds=("Node", "Lease"),
    keys=_keys,
    reconcile=reconcile,
    memory=NodeHealthMonitor,
    observe=observe,
)
