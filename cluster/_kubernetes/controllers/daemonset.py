"""Keeps one pod of a DaemonSet on each eligible node, and rolls out new revisions. The pods are pinned to their nodes
by affinity; the scheduler binds them."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any

from cluster._base import backoff
from cluster._kubernetes.api import meta, views
from cluster._kubernetes.controllers import controller_revisions
from cluster._kubernetes.controllers.controller import Context, Controller, fields_changed, workload_keys
from cluster._kubernetes.controllers.controller_ref import claim_among
from cluster._kubernetes.controllers.daemonset_census import Census
from cluster._kubernetes.controllers.daemonset_pods import (
    NodeEligibility,
    node_eligibility,
    pod_for,
    survivor_order,
    target_node,
    under_second_name,
)
from cluster._kubernetes.controllers.view import View
from cluster.controllers.plan import DONE, Create, Delete, Emit, Object, Plan, PlanBuilder, Update, Verify

BURST = 250
FAILED_BACKOFF_START, FAILED_BACKOFF_MAX = 1.0, 900.0
"""Seconds before a failed pod on a node is replaced, doubled after each failure."""
FAILED_BACKOFF = backoff.Backoff(FAILED_BACKOFF_START, FAILED_BACKOFF_MAX)


@dataclass(slots=True)
class FailedPodBackoff:
    """When a failed pod may be replaced: node of a set -> (failures in a row, monotonic time, uid of the failed
    pod)."""

    waits: dict[str, tuple[int, float, str]] = field(default_factory=dict)

    def remaining(self, key: str, pod: str, now: float) -> float:
        """Seconds until `pod` may be replaced. The wait doubles with each further failed pod, and starts again at the
        shortest when none has failed for twice the longest wait."""
        failures, until, last = self.waits.get(key, (0, 0.0, ""))
        if last != pod:
            if now - until > 2 * FAILED_BACKOFF_MAX:
                failures = 0
            until = now + FAILED_BACKOFF.delay(failures)
            self.waits[key] = (failures + 1, until, pod)
        return max(0.0, until - now)


@dataclass(slots=True)
class _Memory(FailedPodBackoff):
    """The controller's memory. If `observed` is set, it keeps a census of each reconciled DaemonSet, by its uid."""

    censuses: dict[str, Census] = field(default_factory=dict)
    observed: bool = False


@dataclass(slots=True)
class _SyncState:
    daemonset: Object
    nodes: dict[str, Object]
    """The nodes that a plan may concern. The others are in the counts of `census`."""
    fits: dict[str, NodeEligibility]
    pods: dict[str, list[Object]]
    """The set's pods by node, including terminating ones; the first is the one that stays."""
    hash: str
    ctx: Context
    desired: int
    census: Census
    create: list[str] = field(default_factory=list)
    delete: list[Object] = field(default_factory=list)
    events: list[Emit] = field(default_factory=list)
    wait: list[float] = field(default_factory=list)

    @property
    def min_ready(self) -> int:
        return int(self.daemonset["spec"].get("minReadySeconds") or 0)

    def available(self, pod: Object) -> bool:
        return views.pod_available(pod, self.min_ready, self.ctx.now)

    def current(self, pod: Object) -> bool:
        return meta.labels_of(pod).get(controller_revisions.HASH) == self.hash


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    daemonset = view.get("DaemonSet", *meta.split_key(key))
    if daemonset is None:
        return DONE
    plan = PlanBuilder()
    revisions = controller_revisions.sync_revisions(view, daemonset)
    census, is_new = _census(view, daemonset, revisions.hash, ctx)
    census.settle(view, ctx.now)
    claimed = claim_among(view, daemonset, "Pod", census.unsettled_pods())
    plan.actions.extend([*revisions.actions, *claimed.actions])
    state = _new_state(view, daemonset, claimed.owned, census, ctx)
    _decide(plan, state, revisions)
    return replace(plan.build(), _counted=0 if is_new else census.size)


def _census(view: View, daemonset: Object, revision: str, ctx: Context) -> tuple[Census, bool]:
    """Returns the set's census, and whether all nodes and pods had to be read for it."""
    kept = ctx.memory.censuses if isinstance(ctx.memory, _Memory) and ctx.memory.observed else {}
    found = kept.get(meta.uid_of(daemonset))
    if found is not None and found.holds_for(daemonset, revision, ctx.now):
        return found, False
    found = kept[meta.uid_of(daemonset)] = Census(view, daemonset, revision)
    return found, True


def _decide(plan: PlanBuilder, state: _SyncState, revisions: controller_revisions.Revisions) -> None:
    daemonset, ctx = state.daemonset, state.ctx
    if meta.deleting(daemonset):
        _write_status(plan, state, 0)
        return
    if revisions.collision:
        _write_status(plan, state, 1)
        return
    _sync_nodes(state)
    if not state.create and not state.delete:
        _roll(state)
    if ctx.failure is not None and ctx.failure.reason != "Conflict" and (state.create or state.delete):
        reason = "FailedCreate" if ctx.failure.verb == "create" else "FailedDelete"
        plan.add(Emit(daemonset, "Warning", reason, ctx.failure.message))
        _write_status(plan, state, 0)
        _add_pod_actions(plan, state)
    else:
        _add_pod_actions(plan, state)
        _write_status(plan, state, 0)
    pods = (pod for found in state.pods.values() for pod in found)
    plan.actions.extend(controller_revisions.surplus_revisions(daemonset, revisions, pods, state.census.old_hashes))
    for seconds in state.wait:
        plan.requeue_in(seconds)


def _new_state(view: View, daemonset: Object, owned: list[Object], census: Census, ctx: Context) -> _SyncState:
    """Takes from the census the unsettled nodes, and as many of the others as one plan can change."""
    adopting = sorted({target_node(pod) for pod in owned} - census.unsettled)
    owned = [*owned, *(pod for name in adopting for pod in census.pods_on(name))]
    for name in adopting:
        census.unsettle(name)
    names = [*census.unsettled, *census.lacking[:BURST]]
    nodes = {name: node for name in names if (node := view.get("Node", "", name)) is not None}
    fits = {name: node_eligibility(daemonset, node) for name, node in nodes.items()}
    desired = sum(fits[name].should_run for name in census.unsettled if name in fits) + census.settled
    for name in census.old[: min(BURST, max(_allowed(daemonset, desired)))]:
        nodes[name], fits[name] = view.get("Node", "", name) or {}, NodeEligibility(True, True)
        owned += census.pods_on(name)
    owned.sort(key=meta.key_of)
    by_node: dict[str, list[Object]] = {}
    for pod in owned:
        # A terminating pod keeps its node until it is removed: its successor may have the same name.
        by_node.setdefault(target_node(pod), []).append(pod)
    for pods in by_node.values():
        if len(pods) > 1:
            pods.sort(key=survivor_order)
    return _SyncState(daemonset, dict(sorted(nodes.items())), fits, by_node, census.hash, ctx, desired, census)


# ── pods on nodes ────────────────────────────────────────────────────────────────────────────────────────────


def _sync_nodes(state: _SyncState) -> None:
    for name in state.nodes:
        pods = state.pods.get(name, [])
        if state.fits[name].should_run and not pods:
            state.create.append(name)
        elif not state.fits[name].should_continue:
            state.delete.extend(pod for pod in pods if not meta.deleting(pod))
        elif pods:
            _sync_node(state, name, pods)
    for name, pods in state.pods.items():
        if name not in state.nodes:
            state.delete.extend(pod for pod in pods if not meta.deleting(pod))


def _sync_node(state: _SyncState, node: str, pods: list[Object]) -> None:
    """Deletes pods that have ended, so that they are replaced; of several running ones, one stays."""
    running = []
    for pod in pods:
        if meta.deleting(pod):
            continue
        if views.pod_phase(pod) == "Failed":
            _remove_failed(state, node, pod)
        elif views.pod_phase(pod) == "Succeeded":
            message = f"Found succeeded daemon pod {meta.key_of(pod)} on node {node}, will try to delete it"
            state.events.append(Emit(state.daemonset, "Normal", "SucceededDaemonPod", message))
            state.delete.append(pod)
        else:
            running.append(pod)
    if len(running) > 1:
        kept = _pods_to_keep(state, running)
        state.delete.extend(pod for pod in running if pod not in kept)


def _pods_to_keep(state: _SyncState, running: list[Object]) -> list[Object]:
    """With maxSurge the old pod stays until the new one is available; else only the first pod stays."""
    if not _limits(state)[0]:
        return running[:1]
    new = next((pod for pod in running if state.current(pod)), None)
    old = next((pod for pod in running if not state.current(pod)), None)
    if new is None or old is None:
        return running[:1]
    return [new] if state.available(new) or not state.available(old) else [new, old]


def _remove_failed(state: _SyncState, node: str, pod: Object) -> None:
    message = f"Found failed daemon pod {meta.key_of(pod)} on node {node}, will try to kill it"
    waits: FailedPodBackoff = state.ctx.memory
    key = f"{meta.uid_of(state.daemonset)}/{state.hash}/{node}"
    remaining = waits.remaining(key, meta.uid_of(pod), state.ctx.monotonic)
    if remaining > 0:
        state.wait.append(remaining)
        return
    state.events.append(Emit(state.daemonset, "Warning", "FailedDaemonPod", message))
    state.delete.append(pod)


def _add_pod_actions(plan: PlanBuilder, state: _SyncState) -> None:
    daemonset = state.daemonset
    for event in state.events:
        plan.add(event)
    # Deletions first: a successor may have the name of the pod that it replaces.
    for pod in state.delete[:BURST]:
        plan.add(Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), uid=meta.uid_of(pod)))
        plan.add(Emit(daemonset, "Normal", "SuccessfulDelete", f"Deleted pod: {meta.name_of(pod)}"))
    new = list(_new_pods(state))[:BURST]
    for _, twin in new:
        # A stale cache may show an empty node while its pod runs under the other name.
        plan.add(Verify("Pod", meta.namespace_of(twin), meta.name_of(twin), "unchanged"))
    for pod, _ in new:
        plan.add(Create(pod))
        plan.add(Emit(daemonset, "Normal", "SuccessfulCreate", f"Created pod: {meta.name_of(pod)}"))


def _new_pods(state: _SyncState) -> Iterator[tuple[Object, Object]]:
    """Yields each pod to create, and the same pod under its other name, which must not exist."""
    daemonset, surge = state.daemonset, _limits(state)[0] > 0
    for ended in filter(views.pod_terminal, state.delete[:BURST]):
        node = target_node(ended)
        if node in state.fits and state.fits[node].should_run and len(state.pods[node]) == 1:
            pod = pod_for(daemonset, node, state.hash, surge)
            if meta.name_of(pod) == meta.name_of(ended):
                yield under_second_name(daemonset, pod), pod
    for node in state.create[:BURST]:
        pod = pod_for(daemonset, node, state.hash, surge)
        yield pod, under_second_name(daemonset, pod)


# ── rolling update ───────────────────────────────────────────────────────────────────────────────────────────


def _limits(state: _SyncState) -> tuple[int, int]:
    return _allowed(state.daemonset, state.desired)


def _allowed(daemonset: Object, desired: int) -> tuple[int, int]:
    """(maxSurge, maxUnavailable) as numbers of nodes; never both 0."""
    strategy = daemonset["spec"].get("updateStrategy") or {}
    if (strategy.get("type") or "RollingUpdate") != "RollingUpdate":
        return 0, 0
    rolling = strategy.get("rollingUpdate") or {}
    surge = views.int_or_percent(rolling.get("maxSurge") or 0, desired, True)
    value = rolling.get("maxUnavailable")
    unavailable = views.int_or_percent(1 if value is None else value, desired, True)
    return surge, unavailable if surge or unavailable else 1


def _roll(state: _SyncState) -> None:
    surge, unavailable = _limits(state)
    if surge:
        _roll_with_surge(state, surge)
    elif unavailable:
        _roll_in_place(state, unavailable)


def _old_and_new(state: _SyncState) -> Iterator[tuple[str, Object | None, Object | None]]:
    """Also of nodes that get no new pod but keep theirs, as lost ones do: they use up maxUnavailable."""
    for name in state.nodes:
        pods = state.pods.get(name, [])
        if state.fits[name].should_run or pods:
            old = [pod for pod in pods if not state.current(pod)]
            new = [pod for pod in pods if state.current(pod)]
            if len(old) <= 1 and len(new) <= 1:
                yield name, old[0] if old else None, new[0] if new else None


def _roll_in_place(state: _SyncState, allowed: int) -> None:
    """Deletes unavailable old pods at once, and as many available ones as maxUnavailable allows."""
    unavailable = 0
    candidates = []
    for _, old, new in _old_and_new(state):
        if old is None or new is not None:
            unavailable += new is None or old is not None or not state.available(new)
        elif meta.deleting(old):
            unavailable += 1
        elif not state.available(old):
            unavailable += 1
            state.delete.append(old)
        else:
            candidates.append(old)
    state.delete.extend(candidates[: max(0, allowed - unavailable)])


def _roll_with_surge(state: _SyncState, allowed: int) -> None:
    """Creates new pods beside old ones; `_pods_to_keep` drops an old one when the new one is available."""
    surging = 0
    candidates = []
    for name, old, new in _old_and_new(state):
        if old is None or not state.fits[name].should_run:
            continue
        if new is not None:
            surging += 1
        elif meta.deleting(old):
            continue
        elif not state.available(old):
            state.create.append(name)
        else:
            candidates.append(name)
    state.create.extend(candidates[: max(0, allowed - surging)])


# ── status ───────────────────────────────────────────────────────────────────────────────────────────────────


def _write_status(plan: PlanBuilder, state: _SyncState, collisions: int) -> None:
    census = state.census
    serving = len(census.current) + len(census.old)
    counts = {
        "currentNumberScheduled": serving,
        "numberMisscheduled": 0,
        "desiredNumberScheduled": census.settled,
        "numberReady": serving,
        "updatedNumberScheduled": len(census.current),
        "numberAvailable": serving,
        "numberUnavailable": 0,
        "collisionCount": int((state.daemonset.get("status") or {}).get("collisionCount") or 0) + collisions,
        "observedGeneration": meta.generation_of(state.daemonset),
    }
    for name in filter(census.unsettled.__contains__, state.nodes):
        pods = [pod for pod in state.pods.get(name, []) if not meta.deleting(pod)]
        if not state.fits[name].should_run:
            counts["numberMisscheduled"] += bool(pods)
            continue
        counts["desiredNumberScheduled"] += 1
        if pods:
            ready = next((pod for pod in pods if views.pod_ready(pod)), None)
            available = ready is not None and state.available(ready)
            counts["currentNumberScheduled"] += 1
            counts["numberReady"] += ready is not None
            counts["numberAvailable"] += available
            counts["updatedNumberScheduled"] += any(state.current(pod) for pod in pods)
            if ready is not None and not available:
                since = (meta.condition(ready, "Ready") or {}).get("lastTransitionTime")
                state.wait.append(max(0.0, meta.parse_time(since) + state.min_ready - state.ctx.now) if since else 1.0)
    counts["numberUnavailable"] = counts["desiredNumberScheduled"] - counts["numberAvailable"]
    old = state.daemonset.get("status") or {}
    always = {"currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled", "numberReady"}
    always |= old.keys() & {"collisionCount"}  # the API takes the removal of a 0 for a decrement
    status: dict[str, Any] = {name: n for name, n in counts.items() if n or name in always}
    if old.get("conditions"):  # only other controllers write them
        status["conditions"] = old["conditions"]
    if {name: value for name, value in old.items() if value or name in always} != status:
        plan.add(Update({**state.daemonset, "status": status}, "status"))


_WORKLOAD = workload_keys("DaemonSet")


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> list[str]:
    """A change of a node concerns the sets for which its eligibility changes."""
    if kind != "Node":
        return list(_WORKLOAD(view, kind, old, new))
    if not fields_changed(old, new, "metadata.labels", "spec.taints", "spec.unschedulable"):
        return []
    return [
        meta.key_of(daemonset)
        for daemonset in view.list("DaemonSet")
        if old is None or new is None or node_eligibility(daemonset, old) != node_eligibility(daemonset, new)
    ]


def _observe(memory: _Memory, kind: str, old: Object | None, new: Object | None, monotonic: float) -> None:
    memory.observed = True
    if not memory.censuses:
        return
    if kind == "Pod":
        for pod, exists in ((old, False), (new, True)):
            for owner in meta.owners_of(pod or {}):
                if pod is not None and (census := memory.censuses.get(owner["uid"])):
                    census.set_pod(pod, exists)
    elif kind == "Node" and fields_changed(old, new, "metadata.labels", "spec.taints"):
        for each in memory.censuses.values():
            each.set_node(meta.name_of(new or old or {}), (old is None) - (new is None))
    elif kind == "DaemonSet" and old is not None and meta.uid_of(old) != meta.uid_of(new or {}):
        memory.censuses.pop(meta.uid_of(old), None)


CONTROLLER = Controller(
    name="daemonset-controller",
    kinds=("DaemonSet", "Pod", "Node", "ControllerRevision"),
    keys=_keys,
    reconcile=reconcile,
    memory=_Memory,
    observe=_observe,
    paced=True,
)
