"""Shortens the choices of a finding, and then its walkthrough.

Taking a choice away changes what follows it, so the names of later moments may mean something else, or nothing. Then
the shorter list does not fail, although the choice was needless. So shrinking alternates between two things. It takes
choices away while the rest still fails. And it searches anew with the tactics of the choices that are left, in their
order and with one of them missing, since a tactic finds its moment in any run.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice, pairwise
from random import Random

from cluster._experiments.search.assumptions import Assumptions
from cluster._experiments.search.attempts import Attempt, Taken, Trace
from cluster._experiments.search.moves import Tactic
from cluster._world import choices
from cluster._world.choices import UNTIL_HEALING, Choice

_BATCH = 4
_IN_VAIN, _MOST_IN_VAIN = 24, 120
"""The search for a shorter list ends after so many runs without one, for each choice."""
_FEW_STEPS, _MANY = 6, 6
Trial = Callable[[Sequence[Attempt]], Sequence[Trace | None]]
"""Makes the runs, and returns the trace of each that has failed in the same way. It raises `OutOfTime` in the end."""


class OutOfTime(Exception):
    """The time for shrinking is over."""


def size_of(trace: Trace) -> tuple[int, int, float]:
    return len(trace.taken), trace.steps, trace.end


class ChoiceShrinker:
    """`best` is the smallest failing run so far, at any moment."""

    def __init__(self, found: Attempt, trace: Trace, assumptions: Assumptions, trial: Trial) -> None:
        self.best = trace
        self.runs = 0
        self.on_smaller: Callable[[Trace], None] = lambda best: None
        self._found, self._assumptions, self._trial = found, assumptions, trial
        self._rng = Random(found.draw)
        self._known: dict[Choice, Tactic] = {}
        """A repeated choice has no tactic in its trace, so that of its first run is kept here."""
        self._remember(trace)

    def shrink(self) -> None:
        """Raises OutOfTime."""
        self._cut_tail()
        if len(self.best.taken) > _MANY:
            self._search_anew(lambda: _IN_VAIN * 2 if len(self.best.taken) > _MANY else 0)
        self._reduce(self.best)
        self._search_anew(self._patience)
        self._simplify()

    def _cut_tail(self) -> None:
        """Finds the shortest beginning of the list that fails, by bisection. A beginning always keeps its names."""
        trace, holding = self.best, -1
        while (middle := (holding + len(trace.taken)) // 2) > holding:
            if found := self._first_failing([self._repeating(trace, trace.choices[:middle])]):
                trace = found
                self._keep(trace)
            else:
                holding = middle

    def _search_anew(self, patience: Callable[[], int]) -> None:
        """Ends after as many runs without a better one as `patience` returns."""
        last_gain = self.runs
        while self.runs < last_gain + patience():
            before = size_of(self.best)[:2]
            found = self._first_failing(self._anew() for _ in range(_BATCH))
            if found is not None and len(found.taken) <= len(self.best.taken):
                self._reduce(found)
            if size_of(self.best)[:2] < before:
                last_gain = self.runs

    def _patience(self) -> int:
        count = len(self.best.taken)
        return 0 if count == 1 and self.best.steps <= _FEW_STEPS else min(count * _IN_VAIN, _MOST_IN_VAIN)

    def _keep(self, trace: Trace) -> None:
        """The run that the hunt has found has no count of its steps."""
        is_first_count = not self.best.steps and len(trace.taken) <= len(self.best.taken)
        if trace.steps and (is_first_count or size_of(trace) < size_of(self.best)):
            self.best = trace
            self.on_smaller(trace)

    def _remember(self, trace: Trace) -> None:
        self._known.update((each.choice, each.tactic) for each in trace.taken if each.tactic)

    def _first_failing(self, attempts: Iterable[Attempt]) -> Trace | None:
        waiting = iter(attempts)
        while batch := list(islice(waiting, _BATCH)):
            traces = self._trial(batch)
            self.runs += len(batch)
            for trace in filter(None, traces):
                if self._assumptions.allow((each.since, each.until) for each in trace.taken):
                    self._remember(trace)
                    return trace
        return None

    def _repeating(self, trace: Trace, listed: Iterable[Choice]) -> Attempt:
        found = self._found
        duration = trace.duration if trace.end == math.inf else trace.end + found.patience
        return Attempt(trace.seed, duration, found.settle, tuple(listed), patience=found.patience, counts_steps=True)

    def _reduce(self, trace: Trace) -> None:
        """Takes choices away from a failing run: large parts first, and later ones first, which renames no other."""
        self._keep(trace)
        size = max(1, len(trace.taken) // 2)
        while size:
            for end in range(len(trace.taken), 0, -size):
                listed = trace.choices
                rest = (*listed[: max(0, end - size)], *listed[end:])
                if len(rest) < len(listed) and (found := self._first_failing([self._repeating(trace, rest)])):
                    trace = found
                    self._keep(trace)
            size //= 2
        if not self.best.steps and (found := self._first_failing([self._repeating(trace, trace.choices)])):
            self._keep(found)

    def _anew(self) -> Attempt:
        """Returns an attempt that may repeat the first few choices, and follows the tactics of some of the others."""
        rng, best, found = self._rng, self.best, self._found
        count = len(best.taken)
        kept = rng.randrange(count) if count <= _MANY and rng.random() < 0.4 else 0
        rest = self._some_of(best.taken[kept:])
        gaps = [0.0, *(later.since - earlier.since for earlier, later in pairwise(rest))]
        tactics = tuple(filter(None, map(self._tactic_of, rest, gaps)))
        last = best.taken[kept - 1] if kept else None
        since = last.since if last else rng.uniform(0, min(rest[0].since, 4 * found.patience)) * rng.choice((0, 1, 1))
        until = min(since + sum(gaps) + 2 * found.patience, self._assumptions.span)
        return found._replace(
            seed=best.seed if kept else rng.getrandbits(16),
            choices=best.choices[:kept],
            tactics=tactics,
            opening=None,
            in_turn=True,
            most=len(tactics),
            position=last.position + 1 if last else 0,
            since=max(since, 0.0),
            until=until,
            duration=round(until + 4 * found.patience, 2),
            draw=rng.getrandbits(32),
            counts_steps=True,
        )

    def _some_of(self, taken: Sequence[Taken]) -> list[Taken]:
        """Of many choices, those matter most that come last, or that are still in force at the last."""
        rng, last = self._rng, taken[-1]
        if len(taken) <= _MANY:
            dropped = rng.randrange(len(taken)) if len(taken) > 1 and rng.random() < 0.7 else -1
            return [each for number, each in enumerate(taken) if number != dropped]
        patience = self._found.patience
        weights = [1 / (1 + max(0.0, last.since - each.until) / patience) ** 2 for each in taken[:-1]]
        numbers = rng.choices(range(len(taken) - 1), weights, k=rng.randrange(_MANY))
        return [*(taken[number] for number in sorted(set(numbers))), last]

    def _tactic_of(self, taken: Taken, gap: float) -> Tactic | None:
        tactic, rng = taken.tactic or self._known.get(taken.choice), self._rng
        if tactic is None or taken.label is None:
            return None
        keeps_length = taken.choice.seconds != UNTIL_HEALING and rng.random() < 0.6
        return tactic._replace(
            label=taken.label,
            chance=rng.choice((1.0, 1.0, 0.5)),
            uses=1,
            follows=False,
            gap=gap * rng.choice((0.0, 0.5, 0.9)),
            seconds=taken.choice.seconds if keeps_length else None,
        )

    def _simplify(self) -> None:
        """Gives each choice the plainest form with which the run still fails, and has no longer a walkthrough."""
        number = 0
        while number < len(self.best.taken):
            best, listed = self.best, self.best.choices
            lists = [(*listed[:number], each, *listed[number + 1 :]) for each in _plainer(listed[number])]
            found = self._first_failing(self._repeating(best, each) for each in lists)
            if found is not None and size_of(found)[:2] <= size_of(best)[:2]:
                self.best = found
                self.on_smaller(found)
            else:
                number += 1


def _plainer(choice: Choice) -> Iterator[Choice]:
    """Yields variants that say less or have rounder numbers. Each is plainer in a way that cannot go on for ever."""
    if len(choice.hosts) > 1:
        for name in choice.hosts:
            yield choice._replace(hosts=tuple(each for each in choice.hosts if each != name))
    if choice.messages is not None and choice.messages.include(choice.at.name, choice.at.host, choice.at.to):
        if choice.at.event == choices.MESSAGE:
            single = choice._replace(messages=None)
            yield single._replace(seconds=UNTIL_HEALING) if choice.action == choices.LOSS else single
    if choice.disk != "keep":
        yield choice._replace(disk="keep")
    if choice.disk == "torn":
        yield choice._replace(disk="synced")
    if choice.seconds not in (0, UNTIL_HEALING):
        digits = len(str(round(choice.seconds * 1000)).strip("0"))
        if choice.action == choices.KILL:
            yield choice._replace(seconds=0.0)
        for fewer in range(1, digits):
            yield choice._replace(seconds=float(f"{choice.seconds:.{fewer}g}"))
