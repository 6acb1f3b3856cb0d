"""The processes that run trials side by side. When they are closed, no cluster of theirs is left."""

from __future__ import annotations

import os
import pickle
import selectors
import subprocess
import sys
import tempfile
import threading
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import cluster
from cluster._base import compiled
from cluster._base.errors import UsageError
from cluster._experiments.survival.observation import Observation

_ENDING = 60.0
"""Seconds in which a worker has to take its cluster down, or heal the user's."""


@dataclass(frozen=True, slots=True)
class Order:
    """A scenario's text, whose files are in `folder`. It runs in the cluster in the folder `cluster`, or else in one
    of its own. With `explains`, the explanation of a failed run comes back too."""

    name: str
    text: str
    folder: Path
    cluster: Path | None
    program: str
    explains: bool = False


class _Worker:
    def __init__(self, directory: Path) -> None:
        self._errors = tempfile.TemporaryFile()
        path = os.pathsep.join(filter(None, (str(Path(cluster.__file__).parents[1]), os.environ.get("PYTHONPATH"))))
        self._process = subprocess.Popen(
            [sys.executable, "-P", "-m", "cluster._entrances.admin.survive.worker"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._errors,
            cwd=directory,
            env={**os.environ, **compiled.environment(), "PYTHONPATH": path},
            start_new_session=True,
        )
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._orders, self.answers = self._process.stdin, self._process.stdout
        self.has_died = False

    def send(self, order: Order) -> None:
        with suppress(BrokenPipeError):  # its end shows when its answer is read
            self._orders.write(pickle.dumps(order))
            self._orders.flush()

    def receive(self) -> Observation:
        try:
            answer = pickle.load(self.answers)
        except (EOFError, pickle.UnpicklingError):
            self.has_died, status = True, self._process.wait()
            self._errors.seek(0)
            said = self._errors.read().decode(errors="replace").strip().rpartition("\n")[2]
            return Observation(problem=f"its process ended with status {status}{f': {said}' if said else ''}")
        if isinstance(answer, Observation):
            return answer
        return Observation(problem=str(UsageError(answer[0], place=answer[1], remedy=answer[2])))

    def dismiss(self) -> None:
        for pipe in (self._orders, self.answers):
            with suppress(OSError):
                pipe.close()

    def wait(self) -> None:
        try:
            self._process.wait(_ENDING)
        except subprocess.TimeoutExpired:
            self._process.kill()  # a cluster is leashed to its run's process, and ends or heals by itself
            self._process.wait()
        self._errors.close()


class Workers:
    """Up to `size` processes in `directory`, where the images are. Setting `cancel` acts like Ctrl-C."""

    def __init__(self, size: int, directory: Path, cancel: threading.Event | None = None) -> None:
        self._size, self._directory, self._cancel = size, directory, cancel or threading.Event()
        self._all: list[_Worker] = []
        self._idle: list[_Worker] = []

    def perform(self, orders: Sequence[Order]) -> Iterator[tuple[int, Observation]]:
        """Yields each order's number with its observation. Orders for a running cluster never overlap."""
        waiting, size = deque(enumerate(orders)), 1 if any(each.cluster for each in orders) else self._size
        with selectors.DefaultSelector() as busy:
            while waiting or busy.get_map():
                while waiting and len(busy.get_map()) < size:
                    worker, (number, order) = self._idle.pop() if self._idle else self._start(), waiting.popleft()
                    worker.send(order)
                    busy.register(worker.answers, selectors.EVENT_READ, (worker, number))
                for key, _ in busy.select(0.2):
                    worker, number = busy.unregister(key.fileobj).data
                    seen = worker.receive()
                    if not worker.has_died:
                        self._idle.append(worker)
                    yield number, seen
                if self._cancel.is_set():
                    raise KeyboardInterrupt

    def warm_up(self) -> None:
        """Starts the other processes, which then import their modules while the first trial runs."""
        self._idle += [self._start() for _ in range(self._size - len(self._all))]

    def close(self) -> None:
        for worker in self._all:
            worker.dismiss()
        for worker in self._all:
            worker.wait()

    def _start(self) -> _Worker:
        self._all.append(_Worker(self._directory))
        return self._all[-1]
