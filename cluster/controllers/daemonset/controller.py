"""Keeps one pod of a DaemonSet on each eligible node, and rolls out new revisions. The pods are pinned to their nodes
by affinity; the scheduler binds them."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import Any

from cluster.api import meta, views
from cluster.base import backoff
from cluster.controllers import controller_revisions, indexes
from cluster.controllers.controller import Context, Controller, fields_changed, workload_keys
from cluster.controllers.controller_ref import claim_among
from cluster.controllers.daemonset.census import Census
from cluster.controllers.daemonset.pods import (
    NodeEligibility,
    node_eligibility,
    pinned_pod,
    survivor_order,
    target_node,
)
from cluster.controllers.plan import DONE, Action, Create, Delete, Emit, Object, Plan, PlanBuilder, Update
from cluster.controllers.reasons import awaited, counted, decided, missed, seen, until_available, waiting
from cluster.controllers.replicaset import random_pod_name
from cluster.controllers.view import View
from cluster.journal.decisions.values import Decision, Trigger

BURST = 250
FAILED_BACKOFF_START, FAILED_BACKOFF_MAX = 1.0, 900.0
"""Seconds between the deletions of two failed pods on a node, doubled after each."""
FAILED_BACKOFF = backoff.Backoff(FAILED_BACKOFF_START, FAILED_BACKOFF_MAX)


@dataclass(slots=True)
class FailedPodBackoff:
    """Maps each node of a set to its failed pods in a row, when the last one was deleted, and its uid."""

    waits: dict[str, tuple[int, float, str]] = field(default_factory=dict)

    def remaining(self, key: str, pod: str, now: float) -> float:
        """Returns 0 if `pod` may be deleted now, and else the whole back-off, after which to look again.

        The back-off starts again at the shortest when no pod has failed for twice the longest."""
        failures, deleted_at, last = self.waits.get(key, (0, now, ""))
        if last == pod:
            return 0.0
        if now - deleted_at < FAILED_BACKOFF.delay(failures):
            return FAILED_BACKOFF.delay(failures)
        if now - deleted_at > 2 * FAILED_BACKOFF_MAX:
            failures = 0
        self.waits[key] = (failures + 1, now, pod)
        return 0.0


@dataclass(slots=True)
class Memory:
    """The controller's memory. If `observed` is set, it keeps a census of each reconciled DaemonSet, by its uid."""

    failed_pods: FailedPodBackoff = field(default_factory=FailedPodBackoff)
    censuses: dict[str, Census] = field(default_factory=dict)
    observed: bool = False
    names: dict[str, dict[str, str]] = field(default_factory=dict)
    """Maps the uid of each set to the names that its last plan gave to new pods, by node."""


@dataclass(slots=True)
class _SyncState:
    daemonset: Object
    nodes: dict[str, Object]
    """The nodes that a plan may concern. The others are in the counts of `census`."""
    fits: dict[str, NodeEligibility]
    pods: dict[str, list[Object]]
    """The set's pods by node, in `survivor_order`. A terminating pod is among them until it has ended."""
    hash: str
    ctx: Context
    desired: int
    census: Census
    create: list[str] = field(default_factory=list)
    delete: list[Object] = field(default_factory=list)
    events: list[Emit] = field(default_factory=list)
    wait: list[float] = field(default_factory=list)
    held: list[Decision] = field(default_factory=list)
    """What the set waits for. The first of these is recorded."""

    @property
    def min_ready(self) -> int:
        return int(self.daemonset["spec"].get("minReadySeconds") or 0)

    def available(self, pod: Object) -> bool:
        return views.pod_available(pod, self.min_ready, self.ctx.now)

    def should_run(self, node: str) -> bool:
        return node in self.fits and self.fits[node].should_run

    def current(self, pod: Object) -> bool:
        return meta.labels_of(pod).get(controller_revisions.HASH) == self.hash


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    daemonset = view.get("DaemonSet", *meta.split_key(key))
    if daemonset is None or meta.deleting(daemonset):
        return DONE
    plan = PlanBuilder()
    revisions = controller_revisions.sync_revisions(view, daemonset)
    census, is_new = _census(view, daemonset, revisions.hash, ctx)
    census.settle(view, ctx.now)
    claimed = claim_among(view, daemonset, "Pod", census.unsettled_pods())
    plan.actions.extend([*revisions.actions, *claimed.actions])
    state = _new_state(view, daemonset, claimed.owned, census, ctx)
    if revisions.collision:
        _write_status(plan, state, 1)
    else:
        _decide(plan, view, state)
        pods = chain(claimed.owned, *state.pods.values())
        surplus = controller_revisions.surplus_revisions(daemonset, revisions, pods, census.old_hashes)
        plan.actions.extend(surplus)
    return replace(plan.build(), _counted=0 if is_new else census.size)


def _census(view: View, daemonset: Object, revision: str, ctx: Context) -> tuple[Census, bool]:
    """Returns the set's census, and whether all nodes and pods had to be read for it."""
    kept = ctx.memory.censuses if ctx.memory.observed else {}
    found = kept.get(meta.uid_of(daemonset))
    if found is not None and found.holds_for(daemonset, revision, ctx.now):
        return found, False
    found = kept[meta.uid_of(daemonset)] = Census(view, daemonset, revision)
    return found, True


def _decide(plan: PlanBuilder, view: View, state: _SyncState) -> None:
    _sync_nodes(state)
    if not state.create and not state.delete:
        _roll(state)
    plan.waits += state.held[:1]
    failure = state.ctx.failure
    if failure is not None and failure.reason != "Conflict" and (state.create or state.delete):
        if failure.verb == "create":
            plan.add(Emit(state.daemonset, "Warning", "FailedCreate", f"Error creating: {failure.message}"))
        elif failure.verb == "delete":
            plan.add(Emit(state.daemonset, "Warning", "FailedDelete", f"Error deleting: {failure.message}"))
        # What has failed goes last, or a full quota would keep the status and the deletions from happening.
        _write_status(plan, state, 0)
        plan.actions += [*state.events, *_deletions(view, state), *_creations(view, state)]
    else:
        plan.actions += [*state.events, *_creations(view, state), *_deletions(view, state)]
        _write_status(plan, state, 0)
    for seconds in (*state.wait, *_until_available(state)):
        plan.requeue_in(seconds)


def _until_available(state: _SyncState) -> Iterator[float]:
    """Yields when to look again at each pod that waits for minReadySeconds.

    Kubernetes waits for all of that time again, however little of it is left."""
    for pod in chain.from_iterable(state.pods.values()):
        if views.pod_ready(pod) and not state.available(pod):
            yield state.min_ready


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
        has_ended = meta.deleting(pod) and views.pod_terminal(pod)
        if target_node(pod) and not has_ended:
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
        if name not in state.nodes:  # the bound pods of a deleted node are left to the pod collector
            state.delete.extend(pod for pod in pods if not meta.deleting(pod) and not views.pod_node(pod))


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
    elif not running and _allows_surge(state.daemonset) and state.should_run(node):
        state.create.append(node)  # with maxSurge, a successor does not wait for the end of its predecessor
    elif not running and meta.deleting(pods[0]) and state.should_run(node):
        facts = {"pod": meta.name_of(pods[0]), "node": node}
        state.held.append(waiting(state.daemonset, "daemon-awaits-removal", awaited(pods[0], "removed"), **facts))


def _pods_to_keep(state: _SyncState, running: list[Object]) -> list[Object]:
    """With maxSurge the old pod stays until the new one is available; else only the first pod stays."""
    if not _allows_surge(state.daemonset):
        return running[:1]
    new = next((pod for pod in running if state.current(pod)), None)
    old = next((pod for pod in running if not state.current(pod)), None)
    if new is None or old is None:
        return running[:1]
    return [new] if state.available(new) or not views.pod_ready(old) else [new, old]


def _remove_failed(state: _SyncState, node: str, pod: Object) -> None:
    message = f"Found failed daemon pod {meta.key_of(pod)} on node {node}, will try to kill it"
    waits: FailedPodBackoff = state.ctx.memory.failed_pods
    key = f"{meta.uid_of(state.daemonset)}/{meta.generation_of(state.daemonset)}/{node}"
    remaining = waits.remaining(key, meta.uid_of(pod), state.ctx.monotonic)
    if remaining > 0 and not state.ctx.is_disabled("daemon-backoff"):
        state.wait.append(remaining)
        facts = {"pod": meta.name_of(pod), "node": node, "seconds": remaining}
        state.held.append(waiting(state.daemonset, "daemon-backs-off", seen(pod, "ended"), **facts))
        return
    state.events.append(Emit(state.daemonset, "Warning", "FailedDaemonPod", message))
    state.delete.append(pod)


def _deletions(view: View, state: _SyncState) -> Iterator[Action]:
    for pod in state.delete[:BURST]:
        rule, because = _why_deleted(view, state, pod)
        delete = Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), uid=meta.uid_of(pod))
        yield decided(delete, rule, because, owner=meta.name_of(state.daemonset), node=target_node(pod))
        yield Emit(state.daemonset, "Normal", "SuccessfulDelete", f"Deleted pod: {meta.name_of(pod)}")


def _why_deleted(view: View, state: _SyncState, pod: Object) -> tuple[str, Trigger]:
    name, request = target_node(pod), seen(state.daemonset, "created", "spec")
    if name not in state.nodes:
        return "daemon-misplaced", missed(view, "Node", "", name)
    if not state.fits[name].should_continue:
        node = state.nodes[name]
        is_selected = views.node_matches(state.daemonset["spec"]["template"], node)
        change = seen(node, "taints" if is_selected else "labels")
        return "daemon-misplaced", change if state.current(pod) else request
    if views.pod_terminal(pod):
        return "ended-pod-deleted", seen(pod, "ended")
    if state.current(pod):
        return "daemon-duplicate", seen(pod, "created")
    return "old-pod-deleted", request


def _creations(view: View, state: _SyncState) -> Iterator[Action]:
    """A create that seemed to fail may still take effect. So it is repeated under the same name, and makes no twin."""
    daemonset, ctx = state.daemonset, state.ctx
    remembered = ctx.memory.names
    tried = remembered.get(meta.uid_of(daemonset), {}) if ctx.failure else {}
    names = remembered[meta.uid_of(daemonset)] = {}
    for node in state.create[:BURST]:
        name = tried.get(node)
        if name is None or view.get("Pod", meta.namespace_of(daemonset), name) is not None:
            name = random_pod_name(daemonset, ctx)
        names[node] = name
        create = Create(pinned_pod(daemonset, node, state.hash, name))
        yield decided(create, "daemon-created", counted(daemonset, node), owner=meta.name_of(daemonset), node=node)
        yield Emit(daemonset, "Normal", "SuccessfulCreate", f"Created pod: {name}")


# ── rolling update ───────────────────────────────────────────────────────────────────────────────────────────


def _allows_surge(daemonset: Object) -> bool:
    return _allowed(daemonset, 1)[0] > 0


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
    surge, unavailable = _allowed(state.daemonset, state.desired)
    if surge:
        _roll_with_surge(state, surge)
    elif unavailable:
        _roll_in_place(state, unavailable)
    if not state.create and not state.delete:
        _await_rollout(state, is_rolling=bool(surge or unavailable))


def _await_rollout(state: _SyncState, *, is_rolling: bool) -> None:
    pods = list(chain.from_iterable(state.pods.values()))
    if not state.census.old and all(map(state.current, pods)):
        return
    late = next((pod for pod in pods if meta.deleting(pod) or not state.available(pod)), None)
    if not is_rolling:
        state.held.append(waiting(state.daemonset, "rollout-on-delete", seen(state.daemonset, "spec")))
    elif late is not None:
        state.held.append(until_available(state.daemonset, late))


def _old_and_new(state: _SyncState) -> Iterator[tuple[str, list[Object], list[Object]]]:
    """Yields each node with its old and its current pods, without the terminating ones.

    Lost and deleted nodes are among them as long as they have a pod, so they use up maxUnavailable."""
    for name, pods in sorted(state.pods.items()):
        staying = [pod for pod in pods if not meta.deleting(pod)]
        old = [pod for pod in staying if not state.current(pod)]
        yield name, old, [pod for pod in staying if state.current(pod)]


def _roll_in_place(state: _SyncState, allowed: int) -> None:
    """Deletes unavailable old pods at once, and as many available ones as maxUnavailable allows."""
    unavailable = 0
    candidates = []
    for _, old, new in _old_and_new(state):
        pods = old + new
        if len(pods) != 1:
            unavailable += 1
        elif not state.available(pods[0]):
            unavailable += 1
            state.delete.extend(old)
        else:
            candidates.extend(old)
    state.delete.extend(candidates[: max(0, allowed - unavailable)])


def _roll_with_surge(state: _SyncState, allowed: int) -> None:
    """Creates new pods beside old ones; `_pods_to_keep` drops an old one when the new one is available."""
    outdated = {name: old[0] for name, old, new in _old_and_new(state) if len(old) == 1 and not new}
    if outdated.keys() - state.nodes.keys():
        return  # Kubernetes' rollout stands still until the old pod of a deleted node is collected
    candidates, misscheduled = [], []
    for name, pod in outdated.items():
        match state.should_run(name), state.available(pod):
            case True, True:
                candidates.append(name)
            case True, False:
                state.create.append(name)
            case False, True:
                misscheduled.append(pod)
            case False, False:
                state.delete.append(pod)
    surging = sum(len(old + new) > 1 for _, old, new in _old_and_new(state))
    state.create.extend(candidates[: max(0, allowed - surging)])
    state.delete.extend(misscheduled[: _spare(state)])


def _spare(state: _SyncState) -> int:
    """Returns how many more nodes have an available pod than should have one."""
    available = sum(state.available((old or new)[0]) for _, old, new in _old_and_new(state) if old or new)
    return max(0, available - sum(map(state.should_run, state.pods)))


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
        pods = state.pods.get(name, [])
        if not state.fits[name].should_run:
            counts["numberMisscheduled"] += bool(pods)
            continue
        counts["desiredNumberScheduled"] += 1
        if pods:
            counts["currentNumberScheduled"] += 1
            counts["numberReady"] += views.pod_ready(pods[0])
            counts["numberAvailable"] += state.available(pods[0])
            counts["updatedNumberScheduled"] += state.current(pods[0])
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
    """As in Kubernetes, a change of a node concerns only the sets that must create or delete a pod there, or count a
    pod as misscheduled. So a first NoSchedule taint shows in a set's counts only when something else changes."""
    keys = _eligibility_keys(view, kind, old, new)
    if kind != "Node" or old is None or new is None:
        return keys
    sets = (daemonset for daemonset in view.list("DaemonSet") if meta.key_of(daemonset) in keys)
    return [meta.key_of(daemonset) for daemonset in sets if _has_work_on(view, daemonset, new)]


def _has_work_on(view: View, daemonset: Object, node: Object) -> bool:
    fit = node_eligibility(daemonset, node)
    owners = (meta.controller_of(pod) or {} for pod in indexes.on_node(view, "Pod", meta.name_of(node)))
    if not any(owner.get("uid") == meta.uid_of(daemonset) for owner in owners):
        return fit.should_run
    return not fit.should_continue or bool((daemonset.get("status") or {}).get("numberMisscheduled"))


def _eligibility_keys(view: View, kind: str, old: Object | None, new: Object | None) -> list[str]:
    """A change of a node concerns the sets for which its eligibility changes.

    As in Kubernetes, its deletion concerns none. A set counts anew when the pod collector removes the node's pod."""
    if kind != "Node":
        return list(_WORKLOAD(view, kind, old, new))
    if new is None or not fields_changed(old, new, "metadata.labels", "spec.taints", "spec.unschedulable"):
        return []
    return [
        meta.key_of(daemonset)
        for daemonset in view.list("DaemonSet")
        if old is None or node_eligibility(daemonset, old) != node_eligibility(daemonset, new)
    ]


def _observe(memory: Memory, kind: str, old: Object | None, new: Object | None, monotonic: float) -> None:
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
        memory.names.pop(meta.uid_of(old), None)


CONTROLLER = Controller(
    name="daemonset-controller",
    kinds=("DaemonSet", "Pod", "Node", "ControllerRevision"),
    keys=_keys,
    reconcile=reconcile,
    memory=Memory,
    observe=_observe,
    paced=True,
)
