"""Tasks over the cores of this machine: warm worker processes, fed in chunks, replaced when they die.

A worker that dies, or is at one seed for too long, is named with the seed that it was at; the other seeds of its chunk
go to other workers. No process is left when the pool is closed.
"""

import selectors
import time
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from types import TracebackType
from typing import Protocol

from capstan.campaign.job import Job, Task, TaskResult
from capstan.campaign.worker_process import WorkerProcess
from cluster.base.errors import UsageError
from cluster.base.program import program

CHUNK_SECONDS = 0.4
"""A chunk is about so much work: little talk, and no long wait for the last worker."""
LONGEST_CHUNK = 64
PATIENCE = 600.0
"""Seconds for one seed."""
MAX_START_FAILURES = 3
"""Workers that may die, one after the other, before they are ready."""


@dataclass(frozen=True, slots=True)
class LostTask:
    """A task that will not be finished, and why."""

    task: Task
    worker: str
    why: str


Event = TaskResult | LostTask


class Executor(Protocol):
    """Where a campaign's tasks are done: here, or on a Dask cluster."""

    def put(self, tasks: Iterable[Task]) -> None:
        """To be done, those that are run again after all others."""

    def take(self, seconds: float) -> list[Event]:
        """What has been done since; waits up to so long for the first."""

    def close(self) -> None:
        """At once, whatever is under way."""


class WorkerPool:
    def __init__(self, job: Job, size: int, timeout: float = PATIENCE) -> None:
        self._job = job
        self._patience = timeout
        self._workers_started = 0
        self._failed_starts = 0
        self._waiting: deque[Task] = deque()
        self._again: deque[Task] = deque()
        self._spent = 0.0
        self._finished = 0
        self._selector = selectors.DefaultSelector()
        self._workers: list[WorkerProcess] = []
        try:
            for _ in range(size):
                self._start_worker()
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> WorkerPool:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None) -> None:
        self.close()

    def put(self, tasks: Iterable[Task]) -> None:
        for task in tasks:
            (self._again if task.again else self._waiting).append(task)

    def take(self, seconds: float) -> list[Event]:
        """UsageError if a worker says that the job cannot be meant."""
        self._feed()
        events: list[Event] = []
        for key, _ in self._selector.select(seconds):
            worker: WorkerProcess = key.data
            received = worker.receive()
            if received is None:
                events += self._replace_dead(worker, "")
            else:
                for done in received:
                    self._spent += done.result.real
                    self._finished += 1
                    events.append(done)
                self._failed_starts = 0 if worker.ready else self._failed_starts
        now = time.monotonic()
        for worker in [w for w in self._workers if w.chunk and now - w.since > self._patience]:
            events += self._replace_dead(worker, f"was at it for more than {self._patience:g} s and was ended")
        self._feed()
        return events

    def dismiss(self, seconds: float) -> None:
        """Ends the input of the workers, gives them so long to end by themselves, and closes the pool."""
        deadline = time.monotonic() + seconds
        try:
            for worker in self._workers:
                worker.end_input()
            for worker in self._workers:  # an idle one may have processes of its own to end
                worker.wait(deadline - time.monotonic())
        finally:
            self.close()

    def close(self) -> None:
        workers, self._workers = self._workers, []
        for worker in workers:
            worker.process.kill()
        for worker in workers:
            worker.kill()
        self._selector.close()

    # ── which worker does what ────────────────────────────────────────────────────────────────────────────────────────

    def _feed(self) -> None:
        for worker in self._workers:
            if worker.ready and not worker.chunk:
                chunk = self._chunk(worker)
                if chunk:
                    worker.submit(chunk)
        idle = [worker for worker in self._workers if worker.ready and not worker.chunk]
        if self._again and len(idle) == len(self._workers):
            # Only the workers that ran them first are left, and a repetition needs another process.
            self._stop_worker(idle[0])
            self._start_worker()

    def _chunk(self, worker: WorkerProcess) -> list[Task]:
        if self._waiting:
            mean = self._spent / self._finished if self._finished else CHUNK_SECONDS
            fair = len(self._waiting) // (2 * len(self._workers)) + 1
            size = max(1, min(LONGEST_CHUNK, fair, int(CHUNK_SECONDS / max(mean, 1e-6))))
            return [self._waiting.popleft() for _ in range(min(size, len(self._waiting)))]
        for at, task in enumerate(self._again):
            if task.first != worker.name:
                del self._again[at]
                return [task]
        return []

    # ── births and deaths ────────────────────────────────────────────────────────────────────────────────────

    def _start_worker(self) -> None:
        worker = WorkerProcess(self._job, self._workers_started)
        self._workers_started += 1
        self._workers.append(worker)
        self._selector.register(worker, selectors.EVENT_READ, worker)

    def _stop_worker(self, worker: WorkerProcess) -> str:
        self._selector.unregister(worker)
        self._workers.remove(worker)
        return worker.kill()

    def _replace_dead(self, worker: WorkerProcess, why: str) -> list[Event]:
        """What it was at is lost; what it had still to do is for others."""
        how = self._stop_worker(worker)
        lost: list[Event] = []
        if worker.chunk:
            lost.append(LostTask(worker.chunk.popleft(), worker.name, why or how))
            self._waiting.extendleft(reversed([task for task in worker.chunk if not task.again]))
            self._again.extendleft(task for task in worker.chunk if task.again)
        elif not worker.ready:
            self._failed_starts += 1
            if self._failed_starts >= MAX_START_FAILURES:
                raise UsageError(
                    f"workers do not start: {worker.name} {how}", remedy=f"does `{program()}` itself start?"
                )
        self._start_worker()
        return lost
