"""Frozen copies of the simulation's process, from which going back repeats only the last minute and not the whole run.

A copy sleeps on a pipe, and ends when that closes. Woken, it forks again, and its child goes on as the cluster. The
files of the cluster only grow or are replaced whole, so a link to each and its size bring them back.
"""

import json
import os
import shutil
import signal
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from capstan.simulation.files import CHECKPOINTS
from cluster.proc.platform import can_fork_safely
from cluster.proc.syscalls import close_all_but

INTERVAL = 60.0
"""Simulated seconds between two copies."""
KEPT = 2
"""Two checkpoints ensure that one lies between one and two minutes before the present."""

Order = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class _Copy:
    time: float
    pid: int
    pipe: int
    links: Path


class Checkpoints:
    """The waiting copies of this process. `kept_open` are the descriptors that a copy needs."""

    def __init__(self, root: Path, kept_open: Collection[int]) -> None:
        self._root = root
        self._kept_open = kept_open
        self._copies: list[_Copy] = []
        self._tried_at = 0.0

    def oldest(self) -> float | None:
        return self._copies[0].time if self._copies else None

    def is_due(self, now: float) -> bool:
        return now >= self._tried_at + INTERVAL and can_fork_safely()

    def take(self, now: float, files: Sequence[Path]) -> Order | None:
        """Returns None. Much later, it may return again in another process, with the order that has woken the copy."""
        self._tried_at = now
        links = self._root / CHECKPOINTS / repr(now)
        reading, writing = os.pipe()
        try:
            sizes, pid = _link(files, links), os.fork()
        except OSError:  # going back is slower without it, and nothing else
            os.close(reading)
            os.close(writing)
            shutil.rmtree(links, ignore_errors=True)
            return None
        if pid:
            os.close(reading)
            self._copies.append(_Copy(now, pid, writing, links))
            for copy in self._copies[:-KEPT]:
                self._drop(copy)
            return None
        # A copy must not keep the ports and the connections of the process that goes on.
        close_all_but({reading, *self._kept_open, *(copy.pipe for copy in self._copies)})
        return self._sleep(now, reading, links, sizes)

    def _sleep(self, now: float, reading: int, links: Path, sizes: Mapping[Path, int]) -> Order:
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)
        while True:
            with open(reading, "rb") as pipe:
                line = pipe.readline()
            if not line.strip():
                os._exit(0)
            reading, writing = os.pipe()
            if os.fork() == 0:
                break
            os.close(writing)
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        os.close(reading)
        order: Order = json.loads(line)
        for copy in [each for each in self._copies if each.time not in order["copies"]]:
            self._copies.remove(copy)
            os.close(copy.pipe)
        self._copies.append(_Copy(now, os.getppid(), writing, links))
        _restore(sizes, links)
        return order

    def hand_over(self, before: float, order: Order) -> bool:
        """Wakes the latest copy from before that time. Returns False if there is none. Else this process is to end."""
        while self._copies:
            copy = self._copies[-1]
            if copy.time < before:
                with suppress(BrokenPipeError):  # it was killed
                    times = [each.time for each in self._copies]
                    os.write(copy.pipe, json.dumps({**order, "copies": times}).encode() + b"\n")
                    return True
            self._drop(copy)
        self._tried_at = 0.0
        return False

    def _drop(self, copy: _Copy) -> None:
        self._copies.remove(copy)
        with suppress(BrokenPipeError):
            os.write(copy.pipe, b"\n")  # later copies have the pipe too, so closing it would not do
        os.close(copy.pipe)
        with suppress(ChildProcessError):
            os.waitpid(copy.pid, 0)
        shutil.rmtree(copy.links, ignore_errors=True)


def _link(files: Sequence[Path], links: Path) -> dict[Path, int]:
    links.mkdir(parents=True)
    for number, path in enumerate(files):
        os.link(path, links / str(number))
    return {path: (links / str(number)).stat().st_size for number, path in enumerate(files)}


def _restore(sizes: Mapping[Path, int], links: Path) -> None:
    """The process that has handed over has removed the files that are newer."""
    for number, (path, size) in enumerate(sizes.items()):
        os.truncate(links / str(number), size)
        os.link(links / str(number), links / "new")
        os.replace(links / "new", path)
        (links / "new").unlink(missing_ok=True)  # renaming does nothing if both are the same file
