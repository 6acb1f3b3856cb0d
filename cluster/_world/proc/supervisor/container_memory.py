"""Finds containers that use more memory than their limit. It stands in for a cgroup, which only root could make.

Anonymous and shared memory count; the page cache does not, since the kernel would reclaim it first. A look at every
container is costly, so a cheap look at the machine's total comes first: no container can have grown by more than that.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterable
from typing import Generic, Protocol, TypeVar

GLANCE = 0.01
"""Seconds between two looks at the machine's total. A program can fill some 20 MB in that time."""
SURVEY = 1.0
"""Seconds after which each container is measured anyway: the total hides growth if another program frees as much."""
_TOTAL = re.compile(rb"^(?:AnonPages|Shmem):\s+(\d+)", re.MULTILINE)
_RESIDENT = re.compile(rb"^(?:RssAnon|RssShmem):\s+(\d+)", re.MULTILINE)
_PROPORTIONAL = re.compile(rb"^(?:Pss_Anon|Pss_Shmem):\s+(\d+)", re.MULTILINE)


class Limited(Protocol):
    memory_limit: int


C = TypeVar("C", bound=Limited)


class MemoryWatch(Generic[C]):
    """Decides when each container has to be measured. `processes` returns the pids whose memory counts as a
    container's. `stress` returns those of them that a fault has started, and their own, lower limit."""

    def __init__(self, processes: Callable[[C], list[int]], stress: Callable[[C], tuple[list[int], int]]) -> None:
        self._processes = processes
        self._stress = stress
        self._next_glance = 0.0
        self._total = 0
        self._grown = 0
        """Bytes by which the machine's total has risen so far, not counting its falls."""
        self._due: dict[int, tuple[int, float]] = {}
        """By a container's `id()`: at which value of `_grown`, or at which time, it has to be looked at again."""

    def forget(self, container: C) -> None:
        """Drops what is known about a container that has ended, or whose limit has changed."""
        self._due.pop(id(container), None)

    def over_limit(self, containers: Iterable[C]) -> list[C]:
        """Returns the containers that exceed their limits. It has to be called every GLANCE seconds while a container
        has a limit."""
        now = time.monotonic()
        if now < self._next_glance:
            return []
        self._next_glance = now + GLANCE
        before, self._total = self._total, _bytes("/proc/meminfo", _TOTAL)
        self._grown += max(self._total - before, 0)
        found = []
        for container in containers:
            grown, at = self._due.get(id(container), (0, 0.0))
            if self._grown >= grown or now >= at:
                limits = (self._processes(container), container.memory_limit), self._stress(container)
                room = min(limit - _used(pids, limit) for pids, limit in limits)
                self._due[id(container)] = self._grown + room, now + SURVEY
                if room < 0:
                    found.append(container)
        return found


def _used(pids: list[int], limit: int) -> int:
    """Returns the bytes that the processes use. Resident sizes count a shared page once for each process, so the exact
    figure, which is slow to read, is taken if they exceed the limit."""
    used = sum(_bytes(f"/proc/{pid}/status", _RESIDENT) for pid in pids)
    if used > limit:
        return sum(_bytes(f"/proc/{pid}/smaps_rollup", _PROPORTIONAL) for pid in pids)
    return used


def _bytes(path: str, lines: re.Pattern[bytes]) -> int:
    try:
        with open(path, "rb") as file:
            return 1024 * sum(map(int, lines.findall(file.read())))
    except OSError:  # the process has ended
        return 0
