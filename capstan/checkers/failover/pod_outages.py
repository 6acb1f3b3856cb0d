"""The steps by which a killed container or a deleted pod comes back, beside what the timers predict.

All times count from the fault, and are those at which the run's observer saw the change. Only a restart that its
kubelet could not report has the time of that kubelet's journal. A step has no prediction if it depends on more than
the timers: on a probe, on a fault that holds the container down, on another fault or the recovery from one,
or on a change of the timeline.
"""

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from capstan.checkers.failover.lost_hosts import timing_of
from capstan.checkers.failover.timeline import SLACK, Object, starting_seconds
from capstan.checkers.fault_windows import fault_end, hitting
from capstan.checkers.object_checks import journal_events
from capstan.history.effects import NOT_RUNNING, ON_CONTROL_PLANE, ON_LINKS
from capstan.history.run import InjectedFault, ObjectEvent, Run
from cluster.api import meta, views
from cluster.config import timers
from cluster.config.spec import Timing
from cluster.faults.rules import POD

RESTARTED = "restarted"
_OF_CONTAINER = ("detected", "endpoint removed", RESTARTED, "running", "endpoint added")
_OF_DELETION = ("detected", "endpoint removed", "recreated", "bound", "running", "endpoint added")


@dataclass(slots=True)
class PodOutage:
    """What became of one pod. `seen` has the seconds of the `steps` that happened, and `latest` their predictions.

    The steps of endpoints are among the `steps` only if a Service had the pod, and if its endpoints have changed."""

    pod: Object
    steps: tuple[str, ...]
    seen: dict[str, float] = field(default_factory=dict)
    latest: dict[str, float] = field(default_factory=dict)
    is_unreported: bool = False
    """Whether the API learned of the restart only much later, as after an outage of the control plane."""


def restart_counts(pod: Object) -> dict[str, int]:
    return {
        each["name"]: each.get("restartCount", 0)
        for each in _statuses(pod, "initContainerStatuses", "containerStatuses")
    }


def _statuses(pod: Object, *parts: str) -> Iterator[Object]:
    for part in parts:
        yield from (pod.get("status") or {}).get(part) or ()


def struck_pods(fault: InjectedFault) -> set[str]:
    """Returns the pods that a fault has deleted, or whose containers it has ended, each as NAMESPACE/NAME."""
    if "up" in fault.args:  # it ends them again and again, so the first return is not the end of an outage
        return set()
    targets = (name for effect in fault.effects_of("ended", "deleted") for name in effect.targets)
    named = {name for kind, name in fault.objects if kind == "Pod" and not fault.error}
    return named | {name.removeprefix(POD) for name in targets if name.startswith(POD)}


def pod_outages(
    run: Run, fault: InjectedFault, pods: Sequence[Object], events: Sequence[ObjectEvent], service: str
) -> list[PodOutage]:
    """Returns an outage for each of the `pods` that was ready when the fault struck it.

    `pods` are the workload's at that time. `events` are those of its pods and of EndpointSlices, in the whole run."""
    names = struck_pods(fault)
    victims = [pod for pod in pods if meta.key_of(pod) in names and views.pod_ready(pod) and not meta.deleting(pod)]
    if not victims:
        return []
    changes: dict[str, list[ObjectEvent]] = {}
    for event in events:
        if event.kind == "Pod" and event.time >= fault.since:
            changes.setdefault(meta.uid_of(event.object), []).append(event)
    known = set(map(meta.uid_of, pods))
    newcomers = [own for uid, own in changes.items() if uid not in known]
    slices = [event for event in events if _is_slice_of(service, event)]
    return [_outage(run, fault, pod, changes.get(meta.uid_of(pod), []), newcomers, slices) for pod in victims]


def _is_slice_of(service: str, event: ObjectEvent) -> bool:
    return event.kind == "EndpointSlice" and meta.labels_of(event.object).get("kubernetes.io/service-name") == service


def _outage(
    run: Run,
    fault: InjectedFault,
    pod: Object,
    changes: Sequence[ObjectEvent],
    newcomers: list[list[ObjectEvent]],
    slices: Sequence[ObjectEvent],
) -> PodOutage:
    steps: tuple[str, ...]
    if fault.did("deleted"):
        successor = _take_successor(pod, newcomers)
        steps, times, latest = _OF_DELETION, _after_deletion(changes, successor), _predict_deletion(run, pod)
        heir = successor[0].object if successor else None
    else:
        steps, times, latest = _OF_CONTAINER, _after_kill(pod, changes), _predict_restart(run, fault, pod)
        heir = pod
        if unreported := _unreported_restart(run, fault, pod, times[RESTARTED]):
            return unreported
        if times["running"] is None and any(meta.deleting(each.object) for each in changes):
            latest = {}  # a rollout, for example, has taken it away first
    endpoints = _endpoint_times(slices, fault.since, pod, heir, times)
    if endpoints is None:
        steps = tuple(step for step in steps if not step.startswith("endpoint"))
    seen = {step: time - fault.since for step, time in (times | (endpoints or {})).items() if time is not None}
    calm = disturbed_from(run, fault.since, (other for other in hitting(run) if other is not fault)) - fault.since
    if _is_recovering(run, fault.since):
        latest = {}
    return PodOutage(pod, steps, seen, {step: seconds for step, seconds in latest.items() if seconds <= calm})


# ── what was seen ────────────────────────────────────────────────────────────────────────────────────────────

_Times = dict[str, float | None]


def _first(events: Iterable[ObjectEvent], holds: Callable[[Object], object]) -> float | None:
    return next((event.time for event in events if holds(event.object)), None)


def _after_kill(before: Object, events: Sequence[ObjectEvent]) -> _Times:
    counts = restart_counts(before)

    def has_new_attempt(pod: Object) -> bool:
        return any(count > counts.get(name, 0) for name, count in restart_counts(pod).items())

    def all_run(pod: Object) -> bool:
        return all("running" in (each.get("state") or {}) for each in _statuses(pod, "containerStatuses"))

    return {
        "detected": _first(events, lambda pod: has_new_attempt(pod) or not all_run(pod) or not views.pod_ready(pod)),
        RESTARTED: _first(events, lambda pod: has_new_attempt(pod) and all_run(pod)),
        "running": _first(events, lambda pod: has_new_attempt(pod) and all_run(pod) and views.pod_ready(pod)),
    }


def _unreported_restart(run: Run, fault: InjectedFault, pod: Object, shown: float | None) -> PodOutage | None:
    """Returns the outage of a pod whose containers ran again long before the API has `shown` that."""
    if shown is None:
        return None
    starts: dict[str, float] = {}
    for time, _, note, _ in journal_events(run, "container"):
        if fault.since <= time <= shown and note.get("state") == "running" and note.get("pod") == meta.key_of(pod):
            starts.setdefault(note["id"].rpartition("/")[0], time)
    restarted = max(starts.values(), default=shown)
    if shown - restarted <= timing_of(run).request_timeout + 2 * SLACK:
        return None
    steps = (RESTARTED, "running") if _is_ready_at_once(pod) else (RESTARTED,)
    return PodOutage(pod, steps, dict.fromkeys(steps, restarted - fault.since), is_unreported=True)


def _owner(pod: Object) -> Mapping[str, str]:
    return meta.controller_of(pod) or {}


def _take_successor(pod: Object, newcomers: list[list[ObjectEvent]]) -> list[ObjectEvent]:
    """Returns the changes of the first new pod of the same controller, and removes them from the `newcomers`."""
    owner = _owner(pod)
    for place, changes in enumerate(newcomers if owner else ()):
        new = changes[0].object
        keeps_name = owner["kind"] != "StatefulSet" or meta.name_of(new) == meta.name_of(pod)
        if _owner(new).get("uid") == owner["uid"] and keeps_name:
            return newcomers.pop(place)
    return []


def _after_deletion(events: Sequence[ObjectEvent], successor: Sequence[ObjectEvent]) -> _Times:
    return {
        "detected": next((each.time for each in events if each.type == "DELETED" or meta.deleting(each.object)), None),
        "recreated": successor[0].time if successor else None,
        "bound": _first(successor, views.pod_node),
        "running": _first(successor, views.pod_ready),
    }


def _ready_endpoints(slices: Sequence[ObjectEvent]) -> Iterator[tuple[float, set[str]]]:
    """Yields the uids of the pods that are ready endpoints after each change."""
    by_slice: dict[str, set[str]] = {}
    for event in slices:
        endpoints = () if event.type == "DELETED" else event.object.get("endpoints") or ()
        ready = (each for each in endpoints if each.get("conditions", {}).get("ready"))
        by_slice[meta.key_of(event.object)] = {(each.get("targetRef") or {}).get("uid", "") for each in ready}
        yield event.time, set().union(*by_slice.values())


def _endpoint_times(
    slices: Sequence[ObjectEvent], since: float, pod: Object, heir: Object | None, times: _Times
) -> _Times | None:
    """Returns None if the pod was no endpoint, or was ready again before its endpoint could be removed."""
    uid, was_endpoint, removed, added = meta.uid_of(pod), False, None, None
    back = math.inf if heir is not pod or times["running"] is None else times["running"] + SLACK
    for time, ready in _ready_endpoints(slices):
        if time < since:
            was_endpoint = uid in ready
            continue
        if removed is None and uid not in ready and time <= back:
            removed = time
        is_out = removed is not None or heir is not pod
        if added is None and heir is not None and is_out and meta.uid_of(heir) in ready:
            added = time
    if not was_endpoint or (removed is None and back < math.inf):
        return None
    return {"endpoint removed": removed, "endpoint added": added}


# ── what the timers predict ──────────────────────────────────────────────────────────────────────────────────


def _is_ready_at_once(pod: Object) -> bool:
    spec = pod.get("spec") or {}
    has_probe = any("readinessProbe" in each or "startupProbe" in each for each in views.containers(pod))
    has_hook = any("lifecycle" in each for each in views.containers(pod))
    return not (has_probe or has_hook or spec.get("initContainers") or spec.get("readinessGates"))


def starts_by_timers(pod: Object) -> bool:
    """Returns whether the timers alone say when a new pod like this one is ready."""
    has_claim = any("persistentVolumeClaim" in each for each in (pod.get("spec") or {}).get("volumes") or ())
    return _is_ready_at_once(pod) and not has_claim


def _longest_backoff(timing: Timing, restarts: int) -> float:
    """The first restart is immediate. A kubelet may have forgotten earlier ones, so a later one need not wait."""
    if not restarts:
        return 0.0
    delay = min(timing.crash_backoff_start * 2.0 ** min(restarts - 1, 64), timing.crash_backoff_max)
    return delay + timing.pod_sync_retry


def _predict_restart(run: Run, fault: InjectedFault, pod: Object) -> dict[str, float]:
    timing = timing_of(run)
    detected = timing.pleg_relist + SLACK
    latest = {"detected": detected, "endpoint removed": detected + SLACK}
    is_held = bool(fault.nature.ended_by) or fault_end(fault, run) - fault.since > SLACK
    if is_held or (pod.get("spec") or {}).get("restartPolicy", "Always") != "Always":
        return latest
    backoff = _longest_backoff(timing, max(restart_counts(pod).values(), default=0))
    latest[RESTARTED] = detected + backoff + starting_seconds(timing)
    if _is_ready_at_once(pod):
        latest |= {"running": latest[RESTARTED], "endpoint added": latest[RESTARTED] + SLACK}
    return latest


def _predict_deletion(run: Run, pod: Object) -> dict[str, float]:
    latest = {"detected": SLACK, "endpoint removed": 2 * SLACK}
    if _owner(pod).get("kind") != "ReplicaSet":  # the others wait until the old pod has ended
        return latest
    latest |= {"recreated": 2 * SLACK, "bound": 2 * SLACK}
    if starts_by_timers(pod):
        running = 2 * SLACK + starting_seconds(timing_of(run))
        latest |= {"running": running, "endpoint added": running + SLACK}
    return latest


def _is_recovering(run: Run, time: float) -> bool:
    """Returns whether an earlier fault of hosts has ended so lately that watches or a leader may still be missing."""
    timing, delay = timing_of(run), {**timers.RECONNECTED, **timers.LEADER_REPLACED}
    recovery = sum(count * timers.value_of(timing, name) for name, count in delay.items())
    effects = (each for fault in run.strikes for each in fault.effects_of(*NOT_RUNNING, *ON_LINKS, *ON_CONTROL_PLANE))
    of_hosts = (each for each in effects if not each.targets or not all(name.startswith(POD) for name in each.targets))
    return any(time - recovery < each.until < time for each in of_hosts)


def disturbed_from(run: Run, since: float, others: Iterable[InjectedFault]) -> float:
    """Returns when one of the other faults was first in force after this time, or the timeline changed objects."""
    faults = (other.since for other in others if fault_end(other, run) >= since)
    changes = (each.time for each in run.moments if each.role == "change" and each.time >= since - SLACK)
    return min((*faults, *changes), default=math.inf)
