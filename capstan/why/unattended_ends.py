"""Explains the end of a container that its kubelet has found only after its own restart.

A kubelet that starts without the API knows no pod. When it gets its list at last, it finds a container that has ended,
and cannot know what has killed it. So its decision blames the program. The record knows the fault, and also what has
kept the list from the kubelet, and with it the container from running.
"""

from collections.abc import Iterable, Sequence
from typing import Protocol

from capstan.why.answer import Step
from capstan.why.chain import Link, derived, fault_link
from capstan.why.evidence import Fault
from capstan.why.indexes.changes import name_of
from capstan.why.indexes.decisions import Noted
from capstan.why.indexes.index import Indexes
from capstan.why.obstacles import BRIEF, Obstacle, Span

STARTS = ("container-started", "container-restarted")
ENDS = ("container-exited", "container-oom-victim", "container-lost")


class Links(Protocol):
    """What this module uses of `Causes`."""

    indexes: Indexes

    def decided(self, noted: Noted) -> Link: ...

    def started(self, host: str, at: float) -> Link: ...

    def obstructed(self, obstacles: Sequence[Obstacle]) -> list[Link]: ...


def cause_of_end(causes: Links, end: Noted) -> list[Link]:
    """Returns what has ended a container that the kubelet found dead, or nothing if no more is known than it says."""
    indexes, pod, container = causes.indexes, end.decision.subject, end.decision.facts.get("container", "")
    if _admission_before(indexes, end) is None:
        return []
    earlier = _last_of_container(indexes, end)
    if earlier is None:
        return []
    if earlier.decision.rule not in STARTS:
        return list(causes.decided(earlier).causes())  # an earlier boot saw this end, and could not report it
    if end.decision.rule == "container-lost":
        downtimes = indexes.processes.downtimes(end.host, earlier.time, end.time)
        reboots = [downtime for downtime in downtimes if downtime.event == "poweroff"]
        return [causes.started(end.host, reboots[-1].until)] if reboots else []
    if end.decision.facts.get("code") != 137 or end.decision.facts.get("reason") == "OOMKilled":
        return []  # a fault kills with SIGKILL, so the container had ended before any did
    kills = [fault for fault in indexes.faults_on_subject(pod) if _has_killed(fault, container, earlier.time, end.time)]
    return [fault_link(fault) for fault in kills[:1]]


def late_lists(causes: Links, links: Iterable[Link]) -> list[Link]:
    """Returns why the kubelet has learned late of those ends among the links that a fault has caused.

    A program that exits by itself stays the cause of its own trouble."""
    ends = [link.key for link in links if isinstance(link.key, Noted) and link.key.decision.rule in ENDS]
    found = []
    for end in ends:
        admission = _admission_before(causes.indexes, end)
        if admission is not None and not all(link.starts_pod for link in cause_of_end(causes, end)):
            found += _late_list(causes, admission)
    return found


def outage_since_start(causes: Links, kubelet: str, at: float) -> list[Link]:
    """Returns what has kept a kubelet from the API between its last restart and that time."""
    downtime = causes.indexes.processes.last_end(kubelet, at)
    if downtime is None or at - downtime.until <= BRIEF:
        return []
    return causes.obstructed(causes.indexes.obstacles.of_client(kubelet, Span(downtime.until, at)))


def _late_list(causes: Links, admission: Noted) -> list[Link]:
    kubelet, pod, time = admission.host, admission.decision.subject, admission.time
    outage = outage_since_start(causes, kubelet, time)
    if not outage:
        return []
    start = causes.started(kubelet, time)
    text = f"learned of {name_of(pod)} only {time - start.step.time:.0f} s after its start, with its first list of pods"
    return [derived(Step(time, kubelet, text, "late-pod-list", pod), [start, *outage])]


def _admission_before(indexes: Indexes, end: Noted) -> Noted | None:
    """Returns the admission of the pod at which the kubelet has found that end, or None if it saw the end happen."""
    for noted in indexes.decisions.back_from(end.decision.subject, end.time):
        if noted.number >= end.number or noted.host != end.host or noted.decision.rule in ENDS:
            continue
        is_admission = noted.decision.rule == "pod-admitted" and end.time - noted.time < BRIEF
        return noted if is_admission else None
    return None


def _last_of_container(indexes: Indexes, end: Noted) -> Noted | None:
    """Returns the start of the incarnation that has ended, or an earlier note of the same end."""
    facts = end.decision.facts
    for noted in indexes.decisions.back_from(end.decision.subject, end.time):
        is_of_container = noted.decision.facts.get("container") == facts.get("container")
        if noted.number < end.number and is_of_container and noted.decision.rule in (*STARTS, *ENDS):
            return noted if noted.host == end.host else None
    return None


def _has_killed(fault: Fault, container: str, since: float, until: float) -> bool:
    is_kill = any(effect.kind == "ended" for effect in fault.effects)
    return is_kill and fault.may_hit(container) and since < fault.since <= until
