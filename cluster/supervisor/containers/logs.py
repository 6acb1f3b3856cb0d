"""Copies the output of containers from pipes to their logs, and rotates the logs as a kubelet does.

A full LOG becomes LOG.1, the next one LOG.2 and so on; the oldest are removed. Containers write to pipes, because a
file cannot be taken away from a process that has it open without losing lines.
"""

import os
import selectors
from contextlib import suppress
from pathlib import Path

from cluster.supervisor.containers.log_timestamps import TIMES, LogTimestamps

MAX_SIZE = 10 * 1024 * 1024
MAX_FILES = 5
"""Kubernetes: containerLogMaxSize, and containerLogMaxFiles, which counts the current one."""
LONGEST_LINE = 16 * 1024
"""Bytes. Only a longer line may be split between two files."""
LARGEST_PIPE = 1024 * 1024
_APPEND = os.O_WRONLY | os.O_APPEND | os.O_CREAT


class ContainerLog:
    """`output`: the end of the pipe that the container writes to. OSError if the log cannot be opened."""

    def __init__(self, path: str, timestamps: LogTimestamps) -> None:
        self._path = path
        self._timestamps = timestamps
        self._file = os.open(path, _APPEND, 0o644)
        try:
            self._pipe, self.output = os.pipe()
        except OSError:
            os.close(self._file)
            raise
        os.set_blocking(self._pipe, False)
        self._size = os.fstat(self._file).st_size
        self._rotations = 0
        self._full = False
        self._reading = True
        timestamps.watch(path, path)
        timestamps.selector.register(self._pipe, selectors.EVENT_READ, lambda events: self.copy())

    def finish(self) -> None:
        """Its container has ended: copy the rest."""
        self.copy()
        self._stop_reading()
        self._timestamps.ended(self._path)
        self.close()

    def close(self) -> None:
        """Close only the descriptors: for a forked child."""
        os.close(self._pipe)
        os.close(self._file)

    def _stop_reading(self) -> None:
        if self._reading:
            self._reading = False
            self._timestamps.selector.unregister(self._pipe)

    def copy(self) -> None:
        """All that is in the pipe."""
        if not self._reading:
            return
        with suppress(OSError):  # nothing to read; or the disk is full, and the container goes on without these lines
            if data := os.read(self._pipe, LARGEST_PIPE):
                self._write(data)
            else:
                self._stop_reading()

    def _write(self, data: bytes) -> None:
        while data and self._path != os.devnull:
            if self._full:
                self._rotate()
            room = max(MAX_SIZE - self._size, 0)
            end = data.find(b"\n", max(room - LONGEST_LINE, 0), room) + 1 or room
            written = os.write(self._file, data[:end])
            self._size += written
            self._full = written == end
            data = data[written:]

    def _rotate(self) -> None:
        """There is a LOG at every moment, for readers."""
        number = self._rotations + 1
        self._timestamps.ended(self._path)
        fresh = Path(f"{self._path}.new")
        for suffix in (TIMES, ""):
            Path(f"{self._path}.{number - MAX_FILES + 1}{suffix}").unlink(missing_ok=True)
            if os.path.exists(self._path + suffix):
                fresh.touch(0o644)
                with suppress(OSError):  # without hard links only the current file is kept
                    os.link(self._path + suffix, f"{self._path}.{number}{suffix}")
                fresh.replace(self._path + suffix)
        old, self._file = self._file, os.open(self._path, _APPEND, 0o644)
        os.close(old)
        self._rotations, self._size, self._full = number, 0, False
        self._timestamps.watch(self._path, self._path)


def rotated(log: Path) -> list[Path]:
    """The earlier files of a log, oldest first."""
    found = [path for path in log.parent.glob(f"{log.name}.*") if path.suffix[1:].isdecimal()]
    return sorted(found, key=lambda path: int(path.suffix[1:]))
