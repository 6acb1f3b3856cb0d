"""Finds containers that use more memory than their limit. It stands in for a cgroup, which only root could make.

Anonymous and shared memory count, and so do files in a tmpfs. The page cache does not, since the kernel would reclaim
it first. A look at every container is costly, so a cheap look at the machine's total comes first: no container can have
grown by more than that.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Iterable
from typing import Generic, Protocol, TypeVar

from cluster._world.proc.volumes.memory import TMPFS_LINK

GLANCE = 0.01
"""Seconds between two looks at the machine's total. A program can fill some 20 MB in that time."""
SURVEY = 1.0
"""Seconds after which each container is measured anyway: the total hides growth if another program frees as much."""
_TOTAL = re.compile(rb"^(?:AnonPages|Shmem):\s+(\d+)", re.MULTILINE)
_OF_A_PROCESS = re.compile(rb"^(?:Rss|Pss_)(Anon|Shmem):\s+(\d+)", re.MULTILINE)


class Limited(Protocol):
    id: str
    memory_limit: int


C = TypeVar("C", bound=Limited)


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


class MemoryWatch(Generic[C]):
    """Decides when each container has to be measured. `processes` returns the pids whose memory counts as a
    container's. `stress` returns those of them that a fault has started, and their own, lower limit."""

    def __init__(self, processes: Callable[[C], list[int]], stress: Callable[[C], tuple[list[int], int]]) -> None:
        self._processes = processes
        self._stress = stress
        self.files = FileCharges()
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
        before, self._total = self._total, 1024 * sum(map(int, _TOTAL.findall(_read("/proc/meminfo"))))
        self._grown += max(self._total - before, 0)
        found = []
        for container in containers:
            grown, at = self._due.get(id(container), (0, 0.0))
            if self._grown >= grown or now >= at:
                whole = _room(self._processes(container), container.memory_limit, self.files.of(container.id))
                room = min(whole, _room(*self._stress(container)))
                self._due[id(container)] = self._grown + room, now + SURVEY
                if room < 0:
                    found.append(container)
        return found


def _room(pids: list[int], limit: int, in_files: int = 0) -> int:
    """Returns the bytes that the processes may still take. Resident sizes count a shared page once for each process,
    so the exact figure, which is slow to read, is taken if they exceed the limit."""
    used = _used([f"/proc/{pid}/status" for pid in pids], in_files)
    if used > limit:
        used = _used([f"/proc/{pid}/smaps_rollup" for pid in pids], in_files)
    return limit - used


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
