"""From a failing seed to the smallest scenario that fails the same check, and the seed and schedule that show it.

A slightly different scenario is another run altogether, so each candidate is tried with a few seeds, and with
schedules by priority besides random latency, before it counts as one that does not fail. A plan that a nemesis drew
gets no schedule that the user did not ask for, so that its smallest file fails by itself.
"""

import math
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from capstan.campaign.ddmin import minimize
from capstan.campaign.job import Task, TaskResult
from capstan.campaign.pinned_timeline import pin_timeline
from capstan.campaign.pool import Executor
from capstan.campaign.reductions import reduced_plans, reduced_scenarios
from capstan.campaign.result import Result
from capstan.history.run import Run
from capstan.scenario.model import Scenario
from capstan.scenario.ranges import with_draws
from capstan.scenario.workloads.own_client import program_words
from capstan.scenario.writer import dump

SEEDS = 6
"""Seeds with which a candidate is tried: the one that failed last, and those after it."""
SCHEDULES = ("pct:2", "pct:3")
"""Each tried with two seeds, when random latency does not make a candidate fail."""
RUNS = 3000
"""The most runs that are spent."""


@dataclass(frozen=True, slots=True)
class FailingCase:
    """A scenario, and how it fails."""

    scenario: Scenario
    seed: int
    schedule: str = ""


@dataclass(frozen=True, slots=True)
class ShrinkResult:
    """`runs`: how many it took. `complete`: no step further is possible, by the runs that were tried; False: the number
    of runs was used up. `pinned`: its strikes are concrete."""

    failing: FailingCase
    check: str
    runs: int
    complete: bool
    pinned: bool
    reason: str
    raised: bool = False
    """Whether its run raises an exception instead of ending."""


class Shrinker:
    """`check`: that must go on failing ("": the outcome). `folder`, `place`: of the scenario's file. `on_progress` is
    called now and then with how it stands."""

    def __init__(self, executor: Executor, first: Result, place: str, folder: str) -> None:
        self.runs = 0
        self.limit = RUNS
        self.seconds = math.inf
        """The search ends after so long, without waiting for the runs that are under way."""
        self.batch = SEEDS
        """So many runs are begun at once. Those that outlast the search keep their workers from the next one."""
        self.interrupted = False
        self._deadline = math.inf
        self._drawn = False
        self._one_seed = False
        self.on_progress: Callable[[int, FailingCase], None] = lambda runs, best: None
        self._executor = executor
        self._first = first
        self._place = place
        self._folder = folder
        self._latest = first
        self._best: FailingCase | None = None
        self._passed: set[str] = set()
        """Candidates that did not fail."""

    @property
    def check(self) -> str:
        first = self._first
        return next((name for name in first.failed if name in first.findings or not first.findings), "")

    @property
    def _exhausted(self) -> bool:
        return self.runs >= self.limit or time.monotonic() >= self._deadline

    def shrink(self, failing: FailingCase, run: Run | None) -> ShrinkResult:
        """Returns the smallest failing case, or after a KeyboardInterrupt the smallest so far.

        `run` is the case's record, or None for a scenario that a nemesis drew, whose times are fixed already."""
        # Its variants may name the checks and containers that are taken away, and a failing run needs no control.
        scenario = replace(with_draws(failing.scenario, failing.seed), controls=(), tests=())
        failing = replace(failing, scenario=replace(scenario, states_timer_phases=True))
        self._best, self._drawn = failing, run is None
        self._deadline = time.monotonic() + self.seconds
        pinned = False
        try:
            concrete = None if run is None else pin_timeline(failing.scenario, run)
            if concrete is not None:
                found = self._fails(replace(failing, scenario=concrete))
                pinned = found is not None
                self._best = found or failing
            # Drawn faults do not depend on each other, so the same seed mostly fails again without the needless ones.
            for one_seed in (True, False) if self._drawn else (False,):
                self._one_seed, self._passed = one_seed, set()
                minimize(self._best, self._smaller, self._fails)
            self._by_chance()
        except KeyboardInterrupt:
            self.interrupted = True
        complete = not self.interrupted and not self._exhausted
        best = self._best
        # The file goes to another folder, and has to find the programs of its own checks from there.
        scenario = replace(best.scenario, seed=best.seed, text="", states_folder=bool(program_words(best.scenario)))
        text = dump(scenario)
        if best.schedule:
            text = f"# Run this with --schedule {best.schedule}, or it may not fail.\n{text}"
        final = replace(best, scenario=replace(scenario, text=text))
        return ShrinkResult(final, self.check, self.runs, complete, pinned, self._latest.reason, self._latest.raised)

    def _smaller(self, failing: FailingCase) -> Iterator[FailingCase]:
        scenario = failing.scenario
        for smaller in reduced_plans(scenario, self.check) if self._drawn else reduced_scenarios(scenario):
            if self._exhausted:
                return
            yield replace(failing, scenario=smaller)

    def _by_chance(self) -> None:
        """A schedule is one thing more to explain: does the smallest one fail without it?"""
        best = self._best
        if best is not None and best.schedule and not self._exhausted:
            text = dump(replace(best.scenario, text=""))
            attempts = [(best.seed + n, "") for n in range(SEEDS)]
            self._first_of(replace(best, schedule=""), text, attempts)

    def _fails(self, candidate: FailingCase) -> FailingCase | None:
        """With the first seed and schedule, in their order, that make it fail in the same check."""
        text = dump(replace(candidate.scenario, text=""))
        if text in self._passed:
            return None
        rounds = [[(candidate.seed + n, candidate.schedule) for n in range(SEEDS)]]
        if not self._drawn:
            rounds.append([(candidate.seed + n, schedule) for schedule in SCHEDULES for n in range(2)])
        for attempts in [rounds[0][:1]] if self._one_seed else rounds:
            if self._exhausted:
                return None
            found = self._first_of(candidate, text, attempts)
            if found is not None:
                return found
        self._passed.add(text)
        self.on_progress(self.runs, self._best or candidate)
        return None

    def _first_of(self, candidate: FailingCase, text: str, attempts: Sequence[tuple[int, str]]) -> FailingCase | None:
        for start in range(0, len(attempts), self.batch):
            batch = attempts[start : start + self.batch]
            for (seed, schedule), result in zip(batch, self._try(text, batch), strict=True):
                if result is not None and self._same(result):
                    self._latest = result
                    self._best = replace(candidate, seed=seed, schedule=schedule)
                    self.on_progress(self.runs, self._best)
                    return self._best
            if self._exhausted:
                break
        return None

    def _same(self, result: Result) -> bool:
        if self._first.findings:  # `failed` also has the checks that were unknown
            return self._first.findings[0] in result.findings
        if self.check:
            return self.check in result.failed
        return result.outcome == self._first.outcome and not result.failed

    def _try(self, text: str, attempts: Sequence[tuple[int, str]]) -> list[Result | None]:
        """A result for each; None where its worker was lost, or the time was over."""
        base = {"text": text, "place": self._place, "folder": self._folder}
        tasks = [Task(seed, variant={**base, "schedule": schedule}) for seed, schedule in attempts]
        self._executor.put(tasks)
        results: dict[tuple[int, str], Result | None] = {}
        while len(results) < len(set(attempts)) and (left := self._deadline - time.monotonic()) > 0:
            for event in self._executor.take(min(1.0, left)):
                variant = event.task.variant or {}
                attempt = event.task.seed, variant.get("schedule", "")
                if variant.get("text") == text and attempt in attempts:  # others are left over from an earlier search
                    results[attempt] = event.result if isinstance(event, TaskResult) else None
                    self.runs += 1
        return [results.get(attempt) for attempt in attempts]
