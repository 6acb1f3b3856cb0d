"""Knows which part of a host's log file each of its last two boots has written, so that a kubelet can serve it."""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from cluster.world.host import LogPart

MOST_BYTES = 256 * 1024
"""Of a longer part only the end is read."""


class BootLogs:
    def __init__(self, path_of: Callable[[str], Path]) -> None:
        self._path_of = path_of
        self._starts: dict[tuple[str, int], tuple[int, int]] = {}
        """The inode and the size of the file when a boot of a host began."""

    def begin(self, host: str, boot: int) -> None:
        self._starts.pop((host, boot - 2), None)
        self._starts[host, boot] = (0, 0)
        with suppress(OSError):
            found = self._path_of(host).stat()
            self._starts[host, boot] = (found.st_ino, found.st_size)

    def read(self, host: str, boot: int, position: int) -> LogPart:
        """Returns the whole lines after `position`. Those that a rotation has moved to an older file are left out."""
        if (host, boot) not in self._starts:
            return LogPart([], position)
        try:
            return self._read(host, boot, position)
        except FileNotFoundError:
            return LogPart([], position)

    def _read(self, host: str, boot: int, position: int) -> LogPart:
        path = self._path_of(host)
        found = path.stat()

        def start_of(number: int) -> int:
            inode, size = self._starts.get((host, number), (found.st_ino, found.st_size))
            return size if inode == found.st_ino else 0

        end = start_of(boot + 1)
        start = max(start_of(boot), position if position <= end else 0)
        with path.open("rb") as file:
            is_cut = file.seek(max(start, end - MOST_BYTES)) > start
            data = file.read(max(0, end - file.tell()))
        whole, _, unfinished = data.rpartition(b"\n")
        lines = whole.decode(errors="replace").splitlines()
        return LogPart(lines[1:] if is_cut else lines, end - len(unfinished))
