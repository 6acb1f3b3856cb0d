"""Finds containers that use more memory than their limit. It stands in for a cgroup, which only root could make.

Anonymous and shared memory count, and so do files in a tmpfs. The page cache does not, since the kernel would reclaim
it first. A look at every container is costly, so a cheap look at the machine's total comes first: no container can have
grown by more than that.
"""

import math
import os
import re
import time
from collections.abc import Callable, Iterable
from typing import Protocol

from cluster.proc.volumes.memory import TMPFS_LINK

GLANCE = 0.01
"""Seconds between two looks at the machine's total. A program can fill some 20 MB in that time."""
SURVEY = 1.0
"""Seconds after which each container is measured anyway: the total hides growth if another program frees as much."""
_TOTAL = re.compile(rb"^(?:AnonPages|Shmem):\s+(\d+)", re.MULTILINE)
_OF_A_PROCESS = re.compile(rb"^(?:Rss|Pss_)(Anon|Shmem):\s+(\d+)", re.MULTILINE)
_OF_THE_MACHINE = re.compile(rb"^Mem(Available|Total):\s+(\d+)", re.MULTILINE)
_OF_AN_INTERPRETER = 10_000_000
"""The bytes that a built-in server takes of its node while it stays within its allowance, as in the simulator."""
_WORTH_EXACTNESS = 32 << 20


class Limited(Protocol):
    id: str
    memory_limit: int

    @property
    def allowance(self) -> int:
        """The part of its limit that is for Capstan's interpreter."""

    def processes(self) -> list[int]: ...


class FileCharges:
    """Knows the bytes that each container has put into file systems in memory. The writer of a file is unknown,
    so a tmpfs counts only for a container that has had it to itself since its start."""

    def __init__(self) -> None:
        self._folders: dict[str, list[str]] = {}
        self._at_start: dict[str, dict[str, int | None]] = {}
        """Maps a folder and a container to the bytes in it at that container's start, or to None if it is shared."""

    def begin(self, id: str, folders: Iterable[str]) -> None:
        self.end(id)
        self._folders[id] = list(set(folders))
        for folder in self._folders[id]:
            if users := self._at_start.get(folder):
                self._at_start[folder] = dict.fromkeys((*users, id))
            else:
                self._at_start[folder] = {id: _in_tmpfs(folder)}

    def end(self, id: str) -> None:
        for folder in self._folders.pop(id, ()):
            del self._at_start[folder][id]
            if not self._at_start[folder]:
                del self._at_start[folder]

    def of(self, id: str) -> int:
        before = {folder: self._at_start[folder][id] for folder in self._folders.get(id, ())}
        return sum(max(_in_tmpfs(folder) - size, 0) for folder, size in before.items() if size is not None)


def _in_tmpfs(folder: str) -> int:
    try:
        found = os.statvfs(folder + TMPFS_LINK)
    except OSError:  # it is not mounted yet
        return 0
    return (found.f_blocks - found.f_bfree) * found.f_frsize


class MemoryWatch[C: Limited]:
    """Decides when each container has to be measured. `stress` returns the bytes that faults count as its own."""

    def __init__(self, stress: Callable[[C], int]) -> None:
        self._stress = stress
        self.files = FileCharges()
        self._next_glance = 0.0
        self._total = 0
        self._grown = 0
        """Bytes by which the machine's total has risen so far, not counting its falls."""
        self._due: dict[int, tuple[int, float]] = {}
        """By a container's `id()`: at which sum of `_grown` and its stress, or at which time, it is looked at again."""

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
        before, self._total = self._total, 1024 * sum(map(int, _TOTAL.findall(_read("/proc/meminfo"))))
        self._grown += max(self._total - before, 0)
        found = []
        for container in containers:
            grown, at = self._due.get(id(container), (0, 0.0))
            stress, limit = self._stress(container), container.memory_limit
            if self._grown + stress >= grown or now >= at:
                used = _measure(container.processes(), self.files.of(container.id), exact_above=limit - stress)
                room = limit - max(used, container.allowance) - stress
                self._due[id(container)] = self._grown + stress + room, now + SURVEY
                if room < 0:
                    found.append(container)
        return found

    def taken(self, container: C) -> int:
        """Returns the bytes that a container takes of its node, without those of a stress."""
        pids, allowance = container.processes(), container.allowance
        exact_above = allowance + _WORTH_EXACTNESS if len(pids) > 1 else math.inf
        used = _measure(pids, self.files.of(container.id), exact_above)
        return max(used - allowance, min(used, _OF_AN_INTERPRETER))


def machine_memory() -> tuple[int, int]:
    """Returns the bytes that this machine has available, and installed."""
    sizes = dict(_OF_THE_MACHINE.findall(_read("/proc/meminfo")))
    return 1024 * int(sizes.get(b"Available", 0)), 1024 * int(sizes.get(b"Total", 0))


def _measure(pids: list[int], in_files: int, exact_above: float) -> int:
    """Resident sizes count a shared page once for each process. The exact figure is slow to read."""
    used = _used([f"/proc/{pid}/status" for pid in pids], in_files)
    return _used([f"/proc/{pid}/smaps_rollup" for pid in pids], in_files) if used > exact_above else used


def _used(reports: list[str], in_files: int) -> int:
    sizes = {b"Anon": 0, b"Shmem": 0}
    for path in reports:
        for kind, kilobytes in _OF_A_PROCESS.findall(_read(path)):
            sizes[kind] += 1024 * int(kilobytes)
    return sizes[b"Anon"] + max(sizes[b"Shmem"], in_files)  # a file that is mapped is shared memory too


def _read(path: str) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read()
    except OSError:  # the process has ended
        return b""
