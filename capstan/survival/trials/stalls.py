"""Finds what a run has left unfinished, and the Event that says why."""

import math
from collections.abc import Collection, Iterator

from capstan.survival.application.model import Ref
from capstan.survival.application.setup import LAG
from capstan.survival.trials.faults import FAULTS
from capstan.survival.trials.observation import Observation, PodLife, Warned
from capstan.survival.trials.scenarios import Trial

_REASONS = ("FailedCreate", "FailedScheduling", "FailedAttachVolume", "FailedMount", "Failed", "BackOff", "Unhealthy")
"""The reasons for which a pod does not start, in the order of the steps that it has to take."""
_OF_A_START = "Unhealthy"
"""A pod that is only starting gets this warning too."""
_RECENT = 1 / 3
"""The last part of a run, in which a rollout that still moves gets a pod ready."""
_SAME_ATTEMPT = 0.1
"""Seconds by which a warning may be seen later than the pod that was made just after it."""


def why_stuck(seen: Observation, workload: Ref) -> Warned | None:
    """Returns the warning that explains why one of its pods was not made, or was not ready when the fault ended."""
    latest = {warning.reason: warning for warning in _lasting_warnings(seen, workload)}
    return next((latest[reason] for reason in _REASONS if reason in latest), None)


def _lasting_warnings(seen: Observation, workload: Ref) -> Iterator[Warned]:
    pods = [pod for pod in seen.pods if pod.owner == workload and pod.born <= seen.until]
    waiting = {pod.name for pod in pods if _is_waiting(seen, pod)}
    placed = {pod.name for pod in pods if pod.bound < seen.until}
    youngest = max((pod.born for pod in pods), default=-math.inf)
    for warning in seen.warnings:
        if warning.owner != workload or warning.time > seen.until:
            continue
        if warning.reason == "FailedScheduling" and warning.pod in placed:
            continue  # a later attempt has found a node
        if warning.pod in waiting:
            yield warning
        # A controller that has made a pod since its warning has only had to wait, as for a pod that left a quota.
        elif not warning.pod and warning.time > youngest + _SAME_ATTEMPT:
            yield warning


def _is_waiting(seen: Observation, pod: PodLife) -> bool:
    if seen.problem:  # no fault has begun, so `since` is the end of the run
        return not pod.is_serving(seen.since)
    return pod.ready_since > seen.until and pod.finished > seen.until


def is_stuck(seen: Observation, workload: Ref) -> bool:
    """Returns whether a new pod could not be made, placed or given its volumes for as long as the fault lasted."""
    warning = why_stuck(seen, workload)
    return warning is not None and warning.time >= seen.since and warning.reason != _OF_A_START


def unfinished(trial: Trial, seen: Observation) -> list[Ref]:
    """Returns the workloads of which a rollout has left old pods, or a drain could not evict one."""
    if FAULTS[trial.fault].progress == "rollout":
        old = {pod.owner for pod in seen.pods if pod.is_serving(seen.since) and pod.deleted > seen.until + LAG}
        return [ref for ref in trial.workloads if ref in old]
    owners = {pod.name: pod.owner for pod in seen.pods}
    kept = (owners.get(eviction.pod) for eviction in seen.evictions if not eviction.evicted)
    return [ref for ref in dict.fromkeys(kept) if ref]


def is_rolling_on(seen: Observation, workload: Ref) -> bool:
    """Returns whether an unfinished rollout was only slower than the run."""
    lately = seen.until - _RECENT * (seen.until - seen.since)
    is_moving = any(pod.owner == workload and lately < pod.ready_since <= seen.until for pod in seen.pods)
    return is_moving and not is_stuck(seen, workload)


def is_draining_on(seen: Observation, under_budget: Collection[Ref]) -> bool:
    """Returns whether a budget has let a pod of these workloads go, and only waits until its successor is ready."""
    evicted = {eviction.pod for eviction in seen.evictions if eviction.evicted}
    moved = {pod.owner for pod in seen.pods if pod.name in evicted and pod.owner in under_budget}
    return bool(moved) and not any(is_stuck(seen, workload) for workload in moved)
