"""The campaign itself: every seed once, some twice, results as they come."""

import time
from collections.abc import Callable

from capstan.campaign.determinism import find_divergence
from capstan.campaign.job import Task, TaskResult
from capstan.campaign.pool import Event, Executor
from capstan.campaign.result import Result, unknown
from capstan.campaign.statistics import CampaignStatistics
from cluster.journal.records import Record

FailureCallback = Callable[[Result], None]
"""Called with each result of a seed that does not hold, as it comes."""
STEP = 0.2
"""Seconds between two looks at the bar."""


class Campaign:
    """`statistics` is what it has seen so far, at any moment. `on_tick` is called a few times a second."""

    def __init__(self, seeds: range, twice: frozenset[int], workers: int) -> None:
        self.statistics = CampaignStatistics(seeds, workers)
        self.on_failure: FailureCallback = lambda result: None
        self.on_tick: Callable[[], None] = lambda: None
        self._twice = twice
        self._open = 0
        self._digests: dict[int, tuple[str, str]] = {}
        """Of seeds whose two runs differ."""
        self._firsts: dict[int, Result] = {}
        """First runs of those that are to be run twice."""
        self._records: dict[int, tuple[Record, ...]] = {}

    def run(self, executor: Executor) -> CampaignStatistics:
        """All of it. KeyboardInterrupt ends it early: the tally says so."""
        began = time.monotonic()
        try:
            self._feed(executor)
            while self._open:
                for event in executor.take(STEP):
                    self._open -= 1
                    self._take(executor, event)
                self.statistics.seconds = time.monotonic() - began
                self.on_tick()
                self._feed(executor)
        except KeyboardInterrupt:
            self.statistics.interrupted = True
        finally:
            self.statistics.seconds = time.monotonic() - began
        return self.statistics

    def _feed(self, executor: Executor) -> None:
        """Hands out the seeds that are due. It is called again whenever results have come."""
        if not self._open and not self.statistics.done:
            self._put(executor, *(Task(seed) for seed in self.statistics.seeds))

    def _put(self, executor: Executor, *tasks: Task) -> None:
        self._open += len(tasks)
        executor.put(tasks)

    def _take(self, executor: Executor, event: Event) -> None:
        if not isinstance(event, TaskResult):
            seed, worker = event.task.seed, event.worker
            self.statistics.lost.append(f"{worker} {event.why}, at seed {seed}")
            if not event.task.again:
                self._first(executor, unknown(seed, f"{worker} {event.why}", worker))
            elif event.task.records:
                self.statistics.divergences.append(find_divergence(seed, self._digests.pop(seed), (), ()))
        elif event.task.records:
            self._compared(executor, event)
        elif event.task.again:
            self._again(executor, event.result)
        else:
            self._first(executor, event.result)

    def _first(self, executor: Executor, result: Result) -> None:
        self.statistics.add(result)
        if result.outcome != "holds":
            self.on_failure(result)
        if result.seed in self._twice and result.digest:
            self._repeat(executor, result)

    def _repeat(self, executor: Executor, result: Result) -> None:
        self._firsts[result.seed] = result
        self._put(executor, Task(result.seed, again=True, first=result.worker))

    def _again(self, executor: Executor, result: Result) -> None:
        first = self._firsts.pop(result.seed)
        self.statistics.repeated_seeds += 1
        if first.digest != result.digest:
            self._digests[result.seed] = (first.digest, result.digest)
            self._put(executor, Task(result.seed, again=True, records=True))

    def _compared(self, executor: Executor, done: TaskResult) -> None:
        """Two more runs, with all their records, in two processes: where do they part?"""
        seed, records = done.task.seed, tuple(done.records)
        before = self._records.pop(seed, None)
        if before is None:
            self._records[seed] = records
            self._put(executor, Task(seed, again=True, first=done.result.worker, records=True))
        else:
            self.statistics.divergences.append(find_divergence(seed, self._digests.pop(seed), before, records))
