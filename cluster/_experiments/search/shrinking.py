"""Shortens the choices of a finding, and then its story.

Taking a choice away changes what follows it, so the names of later moments may mean something else, or nothing. Then
the shorter list does not fail, although the choice was needless. So shrinking alternates between two things. It takes
choices away while the rest still fails. And it searches anew with the tactics of the choices that are left, in their
order and with one of them missing, since a tactic finds its moment in any run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from random import Random

from cluster._experiments.search.assumptions import Assumptions
from cluster._experiments.search.attempts import Attempt, Taken, Trace
from cluster._experiments.search.moves import Tactic
from cluster._world import choices
from cluster._world.choices import UNTIL_HEALING, Choice

_BATCH = 4
_IN_VAIN, _MOST_IN_VAIN = 24, 120
"""The search for a shorter list ends after so many runs without one, for each choice."""
_SHORT_STORY = 6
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
        self.best = self._reduced(self.best)
        in_vain = 0
        while in_vain < self._patience():
            began = self.runs
            found = self._first_failing(self._anew() for _ in range(_BATCH))
            if found is not None and len(found.taken) <= len(self.best.taken) + 1:
                before = self.best
                self._reduced(found)
                if size_of(self.best)[:2] < size_of(before)[:2]:
                    in_vain, began = 0, self.runs
            in_vain += self.runs - began
        self._simplify()

    def _patience(self) -> int:
        count = len(self.best.taken)
        return 0 if count == 1 and self.best.steps <= _SHORT_STORY else min(count * _IN_VAIN, _MOST_IN_VAIN)

    def _keep(self, trace: Trace) -> None:
        if not self.best.steps or size_of(trace) < size_of(self.best):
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
        duration = min(found.duration, trace.end + 2 * found.patience) if trace.end < found.duration else found.duration
        return Attempt(trace.seed, duration, found.settle, tuple(listed), patience=found.patience, counts_steps=True)

    def _reduced(self, trace: Trace) -> Trace:
        """Takes choices away from a failing run, until none can go. The best run is replaced if this one beats it."""
        if trace.steps:
            self._keep(trace)
        while trace.taken:
            smaller = self._first_failing(self._repeating(trace, rest) for rest in _without_some(trace.choices))
            if smaller is None:
                break
            trace = smaller
            self._keep(trace)
        if not trace.steps:
            trace = self._first_failing([self._repeating(trace, trace.choices)]) or trace
            self._keep(trace)
        return self.best

    def _anew(self) -> Attempt:
        """Returns an attempt that repeats the first few choices, and follows the tactics of most of the others."""
        rng, best, found = self._rng, self.best, self._found
        kept = rng.randrange(len(best.taken)) if rng.random() < 0.5 else 0
        rest = list(best.taken[kept:])
        if len(rest) > 1 and rng.random() < 0.6:
            del rest[rng.randrange(len(rest))]
        tactics = tuple(filter(None, map(self._tactic_of, rest)))
        last = best.taken[kept - 1] if kept else None
        since = last.since if last else rng.uniform(0, max(0.0, best.taken[0].since)) * rng.choice((0, 0.5, 1))
        needed = best.taken[-1].since - rest[0].since + 2 * found.patience
        until = min(since + needed, self._assumptions.span)
        return found._replace(
            seed=best.seed if kept else rng.getrandbits(16),
            choices=best.choices[:kept],
            tactics=tactics,
            opening=None,
            in_turn=True,
            most=len(tactics),
            position=last.position + 1 if last else 0,
            since=since,
            until=until,
            duration=round(until + 3 * found.patience, 2),
            draw=rng.getrandbits(32),
            counts_steps=True,
        )

    def _tactic_of(self, taken: Taken) -> Tactic | None:
        tactic = taken.tactic or self._known.get(taken.choice)
        if tactic is None or taken.label is None:
            return None
        return tactic._replace(label=taken.label, chance=self._rng.choice((1.0, 1.0, 0.5, 0.25)), uses=1, follows=False)

    def _simplify(self) -> None:
        """Gives each choice the plainest form with which the run still fails, and has no longer a story."""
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


def _without_some(listed: Sequence[Choice]) -> Iterator[tuple[Choice, ...]]:
    """Yields the list without each half, and then without each single choice. Later choices go first, because that
    leaves the names of the others as they are."""
    half = len(listed) // 2
    if half > 1:
        yield from (tuple(listed[:half]), tuple(listed[half:]))
    for number in reversed(range(len(listed))):
        yield (*listed[:number], *listed[number + 1 :])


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
