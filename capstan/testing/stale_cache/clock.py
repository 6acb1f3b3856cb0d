"""The time that would have passed on an idle machine.

An operator that has been silent for a second may be done, or may have waited that long for a core or for the API. By
the wall clock, a busy machine would end faults before the operator has met them, and would blame it for being late.
"""

import os
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass

from cluster.proc.platform import IS_LINUX
from cluster.supervisor.os_process import cpu_seconds

TICK = 0.05
"""Seconds between two samples."""
SLOWEST = 50
"""The clock is at most so many times slower than the wall clock, so that every wait ends."""


@dataclass(frozen=True, slots=True)
class Load:
    """Whether one of some threads runs or waits for a core or a disk, and the CPU time that all have used."""

    busy: bool = False
    cpu_seconds: float = 0.0


def load_of(pids: Iterable[int]) -> Load:
    if not IS_LINUX:  # only /proc tells whether a thread waits for a core
        return Load(False, sum(map(cpu_seconds, pids)))
    busy, ticks = False, 0
    for pid in pids:
        with suppress(OSError, IndexError):  # it has ended
            for thread in os.listdir(f"/proc/{pid}/task"):
                with open(f"/proc/{pid}/task/{thread}/stat", "rb", buffering=0) as file:
                    fields = file.read(1024).rpartition(b")")[2].split()
                busy |= fields[0] in (b"R", b"D")
                ticks += int(fields[11]) + int(fields[12])  # utime and stime of proc(5)
    return Load(busy, ticks / os.sysconf("SC_CLK_TCK"))


class IdleClock:
    """Counts the time in which operator and cluster had nothing to do, and that in which the operator computed."""

    def __init__(self) -> None:
        self.now = 0.0
        self._wall = self._cpu_seconds = 0.0

    def sample(self, wall: float, busy: bool, cpu_seconds: float) -> None:
        passed, computed = wall - self._wall, cpu_seconds - self._cpu_seconds
        self._wall, self._cpu_seconds = wall, cpu_seconds
        # A late sample says nothing about the time since the last: the check itself, and so its proxy, stood still.
        self.now += min(passed, TICK, max(computed, passed / SLOWEST) if busy else passed)
