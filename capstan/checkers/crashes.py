"""Finds the programs that have stopped working by themselves: what each wrote last, and which fault came before."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from capstan.history.effects import HARMLESS, ON_LINKS
from capstan.history.run import EVENT_SPOOLING, ContainerLog, InjectedFault, ObjectEvent, Run
from cluster.api import meta, views
from cluster.api.pod_health import container_statuses
from cluster.faults.rules import POD

Object = Mapping[str, Any]
_BY_OTHERS = (0, 137, 143)
"""A container ends with one of these statuses when a fault or its kubelet stops it."""
_FATAL = (
    re.compile(r"^(?:panic|fatal error):|\b(?:FATAL|PANIC)\b"),
    re.compile(r"^(?=\S).*(?:error|exception|corrupt|assert|abort|fail|fatal|cannot|can't|unable)", re.IGNORECASE),
)
"""The lines in which programs say why they end. Those of the first kind are often followed by many others."""
_HARMLESS = re.compile(r"(?!.*\b(?:FATAL|PANIC|ERROR)\b).*(?:\b(?:WARN|WARNING|NOTICE|INFO)\b|level\W+(?:warn|info))")
"""A program goes on after a line of such a level, whatever failure that speaks of."""
_LONGEST_LINE = 200


@dataclass(slots=True)
class Crash:
    """A container that has failed at these `times`, and whose pod has not been ready since the last of them."""

    pod: str
    container: str
    node: str
    times: list[float] = field(default_factory=list)
    status: int = 0
    reason: str = ""
    attempts: set[str] = field(default_factory=set)
    """The IDs of the containers that have failed, since a pod's status shows each of them many times."""


def crashes_in(events: Sequence[ObjectEvent]) -> list[Crash]:
    """Returns the crashes that last at the end of the events, the earliest first.

    A program that has never worked is left out, because no fault has broken it."""
    found: dict[tuple[str, str], Crash] = {}
    worked: set[str] = set()
    for event in EVENT_SPOOLING.select(events, ("Pod",)):
        pod, key = event.object, meta.key_of(event.object)
        if event.observer != "observer":
            continue
        owner = (meta.controller_of(pod) or pod["metadata"]).get("uid", key)
        if views.pod_ready(pod):
            worked.add(owner)
        for status in container_statuses(pod):
            place = key, status["name"]
            if event.type == "DELETED" or _has_recovered(pod, status):
                found.pop(place, None)
            elif owner in worked and (ending := _own_ending(status)):
                _note(found.setdefault(place, Crash(*place, views.pod_node(pod))), ending, event.time)
    return sorted(found.values(), key=lambda crash: crash.times[0])


def _has_recovered(pod: Object, status: Object) -> bool:
    return views.pod_ready(pod) or views.pod_phase(pod) == "Succeeded" or bool(status.get("ready"))


def _own_ending(status: Object) -> Object | None:
    now, before = status.get("state") or {}, status.get("lastState") or {}
    ending: Object = now.get("terminated") or before.get("terminated") or {}
    if ending.get("reason") == "OOMKilled":
        return ending
    is_lost = "Unknown" in ending.get("reason", "")  # its machine has lost power
    return None if is_lost or ending.get("exitCode", 0) in _BY_OTHERS else ending


def _note(crash: Crash, ending: Object, time: float) -> None:
    attempt = f"{ending.get('containerID')} {ending.get('startedAt')}"
    if attempt not in crash.attempts:
        crash.attempts.add(attempt)
        crash.times.append(time)
        crash.status, crash.reason = ending.get("exitCode", 0), ending.get("reason", "")


def fatal_line(logs: Iterable[ContainerLog], crash: Crash) -> str:
    """Returns the line in which the program most likely says why it ends, or "" if it has written none."""
    own = sorted((log for log in logs if (log.pod, log.container) == (crash.pod, crash.container)), key=_is_current)
    # A new attempt may have begun, and not yet have come as far.
    written = (text.rstrip() for log in own for _, text in log.lines)
    lines = list(filter(None, written))
    return error_line(lines) or (_shortened(lines[-1]) if lines else "")


def error_line(lines: Sequence[str]) -> str:
    """Returns the last line that reads like a program's error, or ""."""
    serious = [line for line in lines if not _HARMLESS.match(line)]
    for pattern in _FATAL:
        if line := next(filter(pattern.search, reversed(serious)), ""):
            return _shortened(line.rstrip())
    return ""


def _is_current(log: ContainerLog) -> bool:
    return not log.previous


def _shortened(line: str) -> str:
    return line if len(line) <= _LONGEST_LINE else f"{line[:_LONGEST_LINE]}..."


def fault_before(run: Run, crash: Crash) -> InjectedFault | None:
    """Returns the last fault that met this pod or its node before the program first failed."""
    names = {POD + crash.pod, crash.node}
    earlier = [fault for fault in run.strikes if fault.since <= crash.times[0] and fault.proof == "confirmed"]
    on_itself, on_links = [], []
    for fault in earlier:
        harms = (effect for effect in fault.effects if effect.kind not in HARMLESS)
        effects = [effect for effect in harms if not names.isdisjoint((*effect.targets, *effect.receivers))]
        if any(effect.kind not in ON_LINKS for effect in effects):
            on_itself.append(fault)
        elif effects:
            on_links.append(fault)
    in_force = [fault for fault in on_links if fault.until is None or fault.until >= crash.times[0]]
    return max(on_itself or in_force or on_links, key=lambda fault: fault.since, default=None)


def describe(run: Run, crash: Crash) -> str:
    """Returns a clause such as "pod default/db-0 has crashed after `kill db-0`: Corrupt database file"."""
    fault = fault_before(run, crash)
    verb = "no longer starts" if len(crash.times) > 1 else "has crashed"
    after = f" after `{fault.name}`" if fault else ""
    if crash.reason == "OOMKilled":
        return f"pod {crash.pod} {verb}{after}: it ran out of memory"
    line = fatal_line(run.logs, crash)
    return f"pod {crash.pod} {verb}{after}: " + (f'"{line}"' if line else f"it exits with status {crash.status}")
