"""CPU time and memory of containers, from /proc: each container leads a session of processes. Without /proc all is
0."""

import os
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path

from nodes.runtime.interface import ResourceUsage

TICK = os.sysconf("SC_CLK_TCK")
PAGE = os.sysconf("SC_PAGE_SIZE")


def used_by(sessions: Collection[int], members: Mapping[int, int] | None = None) -> dict[int, ResourceUsage]:
    """Returns the CPU time, ended children included, and the resident memory of each session. `members` has processes
    of other sessions, each with the one to which it counts."""
    cpu = dict.fromkeys(sessions, 0.0)
    memory = dict.fromkeys(sessions, 0)
    for pid in _pids():
        fields = _stat(pid)
        if len(fields) < 22 or (session := (members or {}).get(pid, int(fields[3]))) not in cpu:
            continue
        cpu[session] += sum(int(ticks) for ticks in fields[11:15]) / TICK
        memory[session] += int(fields[21]) * PAGE
    return {session: ResourceUsage(cpu[session], memory[session]) for session in sessions}


def processes_of(session: int) -> list[int]:
    return [pid for pid in _pids() if _stat(pid)[3:4] == [str(session)]]


def own() -> ResourceUsage:
    """Of this process."""
    times = os.times()
    fields = _stat(os.getpid())
    return ResourceUsage(times.user + times.system, int(fields[21]) * PAGE if len(fields) > 21 else 0)


def _pids() -> list[int]:
    with suppress(FileNotFoundError):
        return [int(entry.name) for entry in os.scandir("/proc") if entry.name.isdecimal()]
    return []


def _stat(pid: int) -> list[str]:
    """/proc/PID/stat from the state on (proc(5): field 3); [] if the process has ended."""
    try:
        text = Path(f"/proc/{pid}/stat").read_text()
    except FileNotFoundError, ProcessLookupError:
        return []
    return text[text.rindex(")") + 2 :].split()
