"""Learns from the runs so far which kinds of moments there are and how long the hosts wait, and plans the next run.

A plan depends only on the hunt's seed, the run's number and the traces that were learned, so a search repeats.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
from statistics import median
from typing import TypeVar

from cluster._experiments.search import moves
from cluster._experiments.search.assumptions import Assumptions
from cluster._experiments.search.attempts import Attempt, Trace
from cluster._experiments.search.corpus import Corpus, Way
from cluster._experiments.search.labels import Label
from cluster._experiments.search.moves import MOVES, Length, Tactic, Target
from cluster._world.choices import MESSAGE, START

T = TypeVar("T")

CALM_RUNS = 2
_CALM_SECONDS = 8.0
_LEAST_PATIENCE, _MOST_PATIENCE = 0.05, 5.0
_MOST_LABELS = 1000
_SCALES = {0.5: 3.0, 1.0: 5.0, 2.0: 1.5, 4.0: 0.3}
"""The patience is a guess, so each run multiplies it by one of these, with these weights."""
_VARIED = 0.6
"""This share of the runs goes on from a cell."""
_TARGETS: dict[Target, float] = {"self": 6.0, "receiver": 2.5, "other": 1.5}
_LENGTHS: dict[Length, float] = {"brief": 1.5, "long": 3.5, "reaction": 3.0, "next": 2.0}
_LENGTHS_OF_CRASHES: dict[Length, float] = {"instant": 4.0, "brief": 1.5, "long": 2.0, "reaction": 1.5, "next": 1.0}
_LENGTHS_OF_JUMPS: dict[Length, float] = {"instant": 3.0, "brief": 1.0, "long": 2.0}


@dataclass(slots=True)
class Known:
    """A label has occurred `times` in `runs`, which had so many `seconds`. It has come no earlier than `first`."""

    first: float
    is_calm: bool
    times: int = 0
    runs: int = 0
    seconds: float = 0.0


class Planner:
    def __init__(self, assumptions: Assumptions, seed: int) -> None:
        self.assumptions = assumptions
        self.corpus = Corpus()
        self.labels: dict[Label, Known] = {}
        self.struck: Counter[Label] = Counter()
        """The number of choices that were made at the moments of each label."""
        self.routine: frozenset[Label] = frozenset()
        self.runs = 0
        self.last_news = 0
        """So many runs had been learned when the last new cell came."""
        self._seed = seed
        self._moves = moves.allowed_moves(assumptions)
        self._longest_timer = _LEAST_PATIENCE
        self._reactions: deque[float] = deque(maxlen=50)
        self._settling = 1.0
        """The factor for `settle`. It grows while short runs give false alarms."""

    @property
    def patience(self) -> float:
        """The hosts wait about so long for each other. A deadline in a variable shows only in reactions."""
        reaction = median(self._reactions) if self._reactions else 0.0
        return min(max(self._longest_timer, reaction), _MOST_PATIENCE)

    # ── learning ─────────────────────────────────────────────────────────────────────────────────────────────

    def learn(self, attempt: Attempt, trace: Trace) -> None:
        self.runs += 1
        is_calm = not attempt.tactics
        if is_calm:
            late = {label for label, seen in trace.labels.items() if seen.last > attempt.duration * 0.6}
            self.routine |= late
            self._longest_timer = max([self._longest_timer, *(t for t in trace.timers if t <= _MOST_PATIENCE)])
        if self.corpus.add(trace, attempt.position):
            self.last_news = self.runs
        for label, seen in trace.labels.items():
            if label in self.labels or len(self.labels) < _MOST_LABELS:
                known = self.labels.setdefault(label, Known(seen.first, is_calm))
                known.times, known.runs = known.times + seen.times, known.runs + 1
                known.seconds += attempt.duration
        self.struck.update(each.label for each in trace.taken if each.label and each.tactic)
        if trace.reaction is not None:
            self._reactions.append(trace.reaction)
        self._settling = max(1.0, self._settling * (1.5 if trace.false_alarm else 0.98))

    # ── planning ─────────────────────────────────────────────────────────────────────────────────────────────

    def plan(self, number: int) -> Attempt:
        """Returns the attempt with this number, from 0. The calm ones have to be learned before any other."""
        assumptions = self.assumptions
        if number < CALM_RUNS or not self.labels or not self._moves:
            seconds = max(assumptions.duration, min(_CALM_SECONDS, assumptions.span))
            return Attempt(self._seed + number, seconds, min(assumptions.settle, 1.0))
        rng = Random(f"{self._seed}/search/{number}")
        patience = self.patience * _weighted(_SCALES, rng)
        window = patience * rng.uniform(1, 4)
        way = self.corpus.pick(rng) if rng.random() < _VARIED else None
        if way is None or way.time > assumptions.span:
            attempt = self._fresh(self._seed + number, window, patience, rng)
        else:
            attempt = self._from(way, window, rng)
        until = min(attempt.since + window, assumptions.span)
        return attempt._replace(
            until=until,
            duration=round(until + patience * rng.uniform(1, 3), 2),
            settle=min(assumptions.settle, patience * rng.choice((0.3, 1.0)) * self._settling),
            most=rng.choice((2, 3, 5, 8)),
            patience=patience,
            routine=self.routine,
            draw=rng.getrandbits(32),
        )

    def _fresh(self, seed: int, window: float, patience: float, rng: Random) -> Attempt:
        """The first tactic aims at something that a calm run has, and the run begins to strike shortly before that."""
        first = rng.choice([label for label, known in self.labels.items() if known.is_calm] or list(self.labels))
        since = max(0.0, self.labels[first].first - window / 2)
        if first in self.routine and rng.random() < 0.6:
            since += rng.uniform(0, 2 * patience)
        tactics = (self._tactic(first, window, rng), *self._tactics(rng.choice((0, 1, 2, 3)), window, rng))
        return Attempt(seed, 0.0, 0.0, tactics=tactics, since=min(since, self.assumptions.span))

    def _from(self, way: Way, window: float, rng: Random) -> Attempt:
        """Keeps some of the tactics that have led to the cell, since a move that worked once may be needed twice."""
        taken = way.taken[: way.length]
        kept = [each.tactic for each in taken if each.tactic and rng.random() < 0.3]
        tactics = (*dict.fromkeys(kept), *self._tactics(rng.choice((1, 1, 2, 3)), window, rng))
        opening = self._tactic(rng.choice(list(self.labels)), window, rng) if rng.random() < 0.6 else None
        choices = tuple(each.choice for each in taken)
        return Attempt(way.seed, 0.0, 0.0, choices, tactics, opening, position=way.position, since=way.time)

    def _tactics(self, count: int, window: float, rng: Random) -> list[Tactic]:
        """Each name of a message or a value has the same chance, and shares it among its labels."""
        labels = list(self.labels)
        alike = Counter(label[:3] for label in labels)
        weights = [alike[label[:3]] ** -0.5 for label in labels]
        return [self._tactic(label, window, rng) for label in rng.choices(labels, weights, k=count)]

    def _tactic(self, label: Label, window: float, rng: Random) -> Tactic:
        move = _weighted({name: MOVES[name].weight for name in self._moves_for(label)}, rng)
        lengths = {moves.CRASH: _LENGTHS_OF_CRASHES, "crash-all": _LENGTHS_OF_CRASHES, moves.HURRY: _LENGTHS_OF_JUMPS}
        known = self.labels[label]
        expected = known.times / known.seconds * window
        chance = rng.choice((1.0, 0.5)) if rng.random() < 0.3 else min(1.0, rng.choice((1, 2, 4)) / expected)
        length = _weighted(lengths.get(move, _LENGTHS), rng)
        return Tactic(label, move, _weighted(_TARGETS, rng), length, chance, rng.choice((1, 1, 2, 4)))

    def _moves_for(self, label: Label) -> Sequence[str]:
        is_between_hosts = label.event == MESSAGE and not label.to.endswith("-client")
        fitting = [name for name in self._moves if is_between_hosts or not MOVES[name].of_message]
        return fitting or self._moves

    def unstruck(self) -> list[str]:
        """Returns the kinds of moments that have occurred, and at which no choice was made."""
        struck = set(map(str, self.struck))
        return sorted({str(label) for label in self.labels if label.event != START} - struck)


def _weighted(weights: dict[T, float], rng: Random) -> T:
    return rng.choices(list(weights), list(weights.values()))[0]
