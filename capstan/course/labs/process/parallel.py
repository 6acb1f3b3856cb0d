"""Plays the seeds of a check, or the rows of a sweep, on several cores with the results that one core gives.

The grader does half of the computing, so each worker is a fork of it with a solution's process of its own. Results are
taken in their order, and their CPU time counts against the one limit of the solution. When a worker fails or that
limit is reached, the grader plays the rest itself, and so meets and reports the trouble as it does without workers.
"""

import multiprocessing
import os
import signal
from collections.abc import Callable, Generator, Sequence
from contextlib import closing, suppress
from dataclasses import replace
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from types import FrameType

from capstan.course.labs.simulation import Solution
from cluster.proc.platform import can_fork_safely

EFFORT_OF_A_WORKER = 5
"""A worker is started for so many items of a lab whose `cost` is 1. Fewer do not repay its start."""
_ENDING_SIGNALS = (signal.SIGINT, signal.SIGTERM)


def usable_cores() -> list[int]:
    if hasattr(os, "sched_getaffinity"):
        return sorted(os.sched_getaffinity(0))
    return list(range(os.cpu_count() or 1))


def become_worker(number: int, jobs: int, leave: Callable[[int, FrameType | None], object]) -> None:
    """Makes this process one of `jobs` graders, on its share of the cores. `leave` handles SIGTERM by raising."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the command too, which ends its workers
    signal.signal(signal.SIGTERM, leave)
    # A grader and its solution take turns, and waking each other on one core costs much less than on two.
    if hasattr(os, "sched_setaffinity"):
        cores = usable_cores()
        os.sched_setaffinity(0, cores[number::jobs] or [cores[number % len(cores)]])


def in_order[T, R](solution: Solution, work: Callable[[Solution, T], R], items: Sequence[T]) -> Generator[R]:
    """Yields `work(solution, item)` for each item. Closing the generator ends the workers."""
    jobs = min(solution.jobs, len(items), len(items) * solution.lab.cost // EFFORT_OF_A_WORKER)
    done = 0
    if jobs > 1 and can_fork_safely():
        with closing(_Workers(solution, work, items)) as workers, suppress(EOFError, OSError):
            workers.start(jobs)
            while done < len(items):
                result, seconds = workers.result(done)
                if not solution.process.ask("charge", seconds):
                    break
                done += 1
                yield result
    for item in items[done:]:
        yield work(solution, item)


class _Workers[T, R]:
    """Each worker gets the index of the next item when it is idle, since some items take far longer than others."""

    def __init__(self, solution: Solution, work: Callable[[Solution, T], R], items: Sequence[T]) -> None:
        self._solution, self._work, self._items = solution, work, items
        self._waiting = iter(range(len(items)))
        self._processes: dict[Connection, BaseProcess] = {}
        self._busy: dict[Connection, int] = {}
        self._results: dict[int, tuple[R, float]] = {}

    def start(self, jobs: int) -> None:
        context = multiprocessing.get_context("fork")
        # A worker must not run the command's signal handlers before it has set its own.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, _ENDING_SIGNALS)
        try:
            for number in range(jobs):
                ours, theirs = context.Pipe()
                with theirs:
                    process = context.Process(target=self._serve, args=(number, jobs, ours, theirs))
                    process.start()
                self._processes[ours] = process
                self._assign(ours)
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    def result(self, index: int) -> tuple[R, float]:
        """Returns an item's result and its seconds of CPU. Raises EOFError or OSError if a worker has ended."""
        while index not in self._results:
            for pipe in wait(list(self._busy)):
                assert isinstance(pipe, Connection)
                answer = pipe.recv()
                self._results[self._busy.pop(pipe)] = answer
                self._assign(pipe)
        return self._results.pop(index)

    def close(self) -> None:
        for pipe in self._busy:
            self._processes[pipe].terminate()
        for pipe in self._processes:
            pipe.close()
        for process in self._processes.values():
            process.join()

    def _assign(self, pipe: Connection) -> None:
        if (index := next(self._waiting, None)) is not None:
            self._busy[pipe] = index
            pipe.send(index)

    def _serve(self, number: int, jobs: int, other_end: Connection, pipe: Connection) -> None:
        # Only the grader may hold these, so that the pipes close and the workers end if it is killed.
        for inherited in (other_end, *self._processes):
            inherited.close()
        # The grader repeats an item that has no result, and gets the exception itself.
        with suppress(Exception, KeyboardInterrupt), self._solution.process.sibling() as process:
            become_worker(number, jobs, signal.default_int_handler)
            signal.pthread_sigmask(signal.SIG_UNBLOCK, _ENDING_SIGNALS)
            solution = replace(self._solution, process=process)
            try:
                while True:
                    result = self._work(solution, self._items[pipe.recv()])
                    pipe.send((result, process.ask("take_seconds")))
            finally:
                signal.signal(signal.SIGTERM, signal.SIG_IGN)  # nothing may interrupt the ending of the solution
