"""Says for each mechanism of the controllers whether a run has given it something to do.

People add checks that their experiment is not about. Such a check would hold on its control, and make a right
experiment unknown. So it gets a control only on one of these occasions.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from dataclasses import replace

from cluster._experiments.checkers.inventory import Inventory, SeenPod
from cluster._experiments.checkers.kubernetes.containers import container_runs
from cluster._experiments.checkers.kubernetes.leader_leases import LEADERLESS_KINDS, LEASES
from cluster._experiments.checkers.kubernetes.manager_timers import ManagerTimers
from cluster._experiments.checkers.kubernetes.node_taints import taint_periods, tolerated_seconds
from cluster._experiments.checkers.lost_hosts import timing_of
from cluster._experiments.checkers.object_checks import Object, journal_events, observer_events
from cluster._experiments.checkers.registry import judge_history
from cluster._experiments.controls.lost_pods import LostPods, is_daemon, timeline_start
from cluster._experiments.history.run import InjectedFault, ObjectEvent, Run
from cluster._experiments.scenario.model import CheckSpec
from cluster._kubernetes.api import meta, views
from cluster._kubernetes.api.core.volume_views import claims_of, uses_claim

Occasion = Callable[[Run, CheckSpec], bool]
_POD_START = 3.0
"""Seconds in which a new pod starts its containers."""
_RACES = 8
"""Of so many writes of a new leader, an old one that goes on working makes at least one first."""
_AUTOSCALER = "HorizontalPodAutoscaler"


def always(run: Run, check: CheckSpec) -> bool:
    """This is for a check that is unknown without an occasion."""
    return True


def _changes(run: Run, *kinds: str) -> Iterator[ObjectEvent]:
    return (event for event in observer_events(run, *kinds) if event.time > timeline_start(run))


def _owner_kind(obj: Object) -> str:
    return str((meta.controller_of(obj) or {}).get("kind", ""))


def _new_pods(run: Run, *owners: str) -> list[ObjectEvent]:
    return [event for event in _changes(run, "Pod") if event.type == "ADDED" and _owner_kind(event.object) in owners]


def _fails_without(run: Run, check: CheckSpec, is_reaction: Callable[[ObjectEvent], bool]) -> bool:
    """Returns whether the check fails on the run's own record, once a controller's reactions are left out."""
    start = timeline_start(run)
    kept = tuple(event for event in run.events if event.time <= start or not is_reaction(event))
    return judge_history(replace(run, events=kept), check).outcome == "violated"


# ── reactions ────────────────────────────────────────────────────────────────────────────────────────────────


def endpoint_withdrawn(run: Run, check: CheckSpec) -> bool:
    return _fails_without(run, check, lambda event: event.kind == "EndpointSlice")


def volume_released(run: Run, check: CheckSpec) -> bool:
    return _fails_without(run, check, lambda event: event.kind == "PersistentVolume")


def job_pod_ended(run: Run, check: CheckSpec) -> bool:
    """Only a pod that is older than the timeline would run without the controller."""
    new = {meta.uid_of(event.object) for event in _new_pods(run, "Job")}

    def is_reaction(event: ObjectEvent) -> bool:
        is_released = event.kind == "Pod" and not meta.finalizers_of(event.object)
        return event.kind == "Job" or is_released or meta.uid_of(event.object) in new

    return _fails_without(run, check, is_reaction)


def job_expired(run: Run, check: CheckSpec) -> bool:
    return _fails_without(run, check, lambda event: event.type == "DELETED" or meta.deleting(event.object))


def owner_deleted(run: Run, check: CheckSpec) -> bool:
    removed = {meta.uid_of(event.object): event.time for event in _changes(run) if event.type == "DELETED"}

    def is_of_orphan(event: ObjectEvent) -> bool:
        return any(removed.get(owner["uid"], math.inf) <= event.time for owner in meta.owners_of(event.object))

    # The deletion of a namespace takes the dependents along without the garbage collector.
    has_lost_namespace = any(meta.deleting(event.object) for event in _changes(run, "Namespace"))
    return not has_lost_namespace and _fails_without(run, check, is_of_orphan)


def pod_was_missing(run: Run, check: CheckSpec) -> bool:
    new = {meta.uid_of(event.object) for event in _changes(run, "Pod") if event.type == "ADDED"}
    return _fails_without(run, check, lambda event: meta.uid_of(event.object) in new)


def daemon_pod_created(run: Run, check: CheckSpec) -> bool:
    """A control run has time to miss the pod if this run has, or if it waits for the pod in vain."""
    first = min((event.time for event in _new_pods(run, "DaemonSet")), default=math.inf)
    waits = (moment.condition for moment in run.moments if moment.time >= first)
    return any(asked and asked.subject == "daemonset" for asked in waits) or pod_was_missing(run, check)


def eviction_waited(run: Run, check: CheckSpec) -> bool:
    """Returns whether a pod was evicted only after another had been replaced, as under a disruption budget."""
    lost = LostPods(run)
    ready = (event for event in _changes(run, "Pod") if views.pod_ready(event.object))
    first_ready = {meta.uid_of(event.object): event.time for event in reversed(list(ready))}
    for fault in run.strikes:
        evicted = [pod for pod in lost.pods if any(pod.name == each.pod for each in fault.evictions)]
        for new in (pod for pod in lost.pods if pod.since > fault.since):
            replicas = [pod for pod in evicted if pod.group == new.group and pod.since <= fault.since]
            if _is_half_done(fault, replicas, first_ready.get(meta.uid_of(new.object), math.inf), lost):
                return True
    return False


def _is_half_done(fault: InjectedFault, pods: list[SeenPod], time: float, lost: LostPods) -> bool:
    begun = {pod.node for pod in pods if lost.is_deleted(pod, time)}
    waiting = {pod.node for pod in pods if not lost.is_deleted(pod, time)}
    if fault.did("cordoned"):  # a drain takes one node after the other, also without a budget
        return bool(begun & waiting)
    return bool(begun and waiting)


# ── nodes and leaders ────────────────────────────────────────────────────────────────────────────────────────


def heartbeat_missed(run: Run, check: CheckSpec) -> bool:
    """The check excuses an early marking while the manager may be behind."""
    timers, needed = ManagerTimers(run, slack=0.0), 3 * timing_of(run).node_lease_renew
    return any(
        timers.certain_count(loss.since, min(loss.until, loss.since + needed)) > 0.9 * needed
        for _, loss in LostPods(run).losses
    )


def _tolerating_pods(run: Run) -> Iterator[SeenPod]:
    periods = taint_periods(run)
    for pod in Inventory(run).pods:
        for period in periods.get(pod.node, ()):
            is_met = timeline_start(run) < period.since and pod.since <= period.since < pod.until
            if is_met and tolerated_seconds(period.taints, views.tolerations(pod.object)) > 1:
                yield pod


def taint_tolerated(run: Run, check: CheckSpec) -> bool:
    return any(_tolerating_pods(run))


def daemon_pod_stayed(run: Run, check: CheckSpec) -> bool:
    return any(map(is_daemon, _tolerating_pods(run)))


def old_leader_returned(run: Run, check: CheckSpec) -> bool:
    """Returns whether a new leader has had work while its predecessor stood by, and no fault was in force."""
    led: set[str] = set()
    back: set[str] = set()
    races = 0
    for time, host, data, event in journal_events(run, "role", "write"):
        if event == "write":
            component = str((data.get("message") or ("",))[0]).rpartition("-")[0]
            is_healed = not any(fault.since <= time < (fault.until or math.inf) for fault in run.strikes)
            has_rival = any(each.rpartition("-")[0] == component for each in back)
            races += is_healed and has_rival and data["kind"] not in LEADERLESS_KINDS
        elif data.get("name") not in LEASES.values():
            continue
        elif data["role"] == "leader":
            led.add(host)
            back.discard(host)
        elif host in led and data["holder"] not in ("", host):
            back.add(host)
    return races >= _RACES


# ── workloads ────────────────────────────────────────────────────────────────────────────────────────────────


def replica_created(run: Run, check: CheckSpec) -> bool:
    return bool(_new_pods(run, "ReplicaSet", "ReplicationController"))


def rollout_in_steps(run: Run, check: CheckSpec) -> bool:
    sets = (event.object for event in _changes(run, "ReplicaSet") if event.type == "ADDED")
    return any(
        each["spec"]["replicas"] < int(meta.annotations_of(each).get("deployment.kubernetes.io/desired-replicas", 0))
        for each in sets
    )


def statefulset_grew(run: Run, check: CheckSpec) -> bool:
    """Returns whether an ordered StatefulSet has been asked for several further pods at once."""
    sizes: dict[str, int] = {}
    for event in observer_events(run, "StatefulSet"):
        spec, uid = event.object["spec"], meta.uid_of(event.object)
        growth, sizes[uid] = spec["replicas"] - sizes.get(uid, 0), spec["replicas"]
        if growth > 1 and event.time > timeline_start(run) and spec.get("podManagementPolicy") != "Parallel":
            return True
    return False


def old_revision_kept(run: Run, check: CheckSpec) -> bool:
    newest: dict[str, str | None] = {}
    for event in observer_events(run, "StatefulSet", "Pod"):
        obj = event.object
        if event.kind == "StatefulSet":
            status = obj.get("status") or {}
            is_current = status.get("observedGeneration") == obj["metadata"].get("generation")
            newest[meta.uid_of(obj)] = status.get("updateRevision") if is_current else None
        elif event.type == "ADDED" and (wanted := newest.get((meta.controller_of(obj) or {}).get("uid", ""))):
            if meta.labels_of(obj).get("controller-revision-hash") != wanted:
                return True
    return False


def _running_after_deletion(run: Run) -> Iterator[ObjectEvent]:
    """Yields the deletions of pods on lost nodes, after which their containers ran on."""
    ends = {each.uid: min(each.until, run.meta.seconds) for each in container_runs(run)}
    losses = [loss for _, loss in LostPods(run).losses]
    for event in _changes(run, "Pod"):
        pod, later = event.object, event.time + _POD_START
        if (event.type == "DELETED" or meta.deleting(pod)) and ends.get(meta.uid_of(pod), 0.0) > later:
            if any(
                loss.name == views.pod_node(pod) and loss.since <= event.time < later < loss.until for loss in losses
            ):
                yield event


def successor_held_back(run: Run, check: CheckSpec) -> bool:
    """A volume would hold back the successor too."""
    pods = (event.object for event in _running_after_deletion(run))
    return any(_owner_kind(pod) == "StatefulSet" and not any(claims_of(pod)) for pod in pods)


def disk_held_back(run: Run, check: CheckSpec) -> bool:
    writers = {data["uid"] for _, _, data, _ in journal_events(run, "mounted") if data["disk"] and data["once"]}
    removed = (event.object for event in _running_after_deletion(run) if event.type == "DELETED")
    return any(_owner_kind(pod) and meta.uid_of(pod) in writers for pod in removed)


def used_claim_deleted(run: Run, check: CheckSpec) -> bool:
    lost = LostPods(run)
    for event in _changes(run, "PersistentVolumeClaim"):
        if meta.deleting(event.object):
            beside = lost.of("pods", f"{meta.namespace_of(event.object)}/")
            users = (pod for pod in beside if uses_claim(pod.object, meta.name_of(event.object)))
            if any(pod.since < event.time and not lost.is_deleted(pod, event.time + _POD_START) for pod in users):
                return True
    return False


def job_forbidden(run: Run, check: CheckSpec) -> bool:
    return any(event.object.get("reason") == "JobAlreadyActive" for event in _changes(run, "Event"))


def _reason(obj: Object, condition: str) -> str:
    return str((meta.condition(obj, condition) or {}).get("reason", ""))


def bound_reached(run: Run, check: CheckSpec) -> bool:
    for event in _changes(run, _AUTOSCALER):
        reason = _reason(event.object, "ScalingLimited")
        if reason == "TooManyReplicas" or (reason == "TooFewReplicas" and event.object["spec"]["minReplicas"] > 1):
            return True
    return False


def shrinking_delayed(run: Run, check: CheckSpec) -> bool:
    """The check knows what an autoscaler has wanted only from its growth, so the load has to fall soon after that."""
    grown: dict[str, float] = {}
    soon = timing_of(run).autoscaler_scale_down_window / 2
    for event in _changes(run, _AUTOSCALER):
        uid, status = meta.uid_of(event.object), event.object.get("status") or {}
        if status.get("desiredReplicas", 0) > status.get("currentReplicas", 0):
            grown[uid] = event.time
        elif (
            _reason(event.object, "AbleToScale") == "ScaleDownStabilized" and event.time < grown.get(uid, -soon) + soon
        ):
            return True
    return False
