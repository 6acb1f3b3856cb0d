"""Learns from the runs so far which kinds of moments there are and how long the hosts wait, and plans the next run.

A plan depends only on the hunt's seed, the run's number and the traces that were learned, so a search repeats.

After the calm runs and the probes, a run has one of two styles. An *aimed* one has a few tactics, each for one label.
It finds the mistakes that need one exact moment, or the same move several times. A *noisy* one strikes often and at
any moment, but mostly at unusual ones. It keeps the hosts recovering, and so tries many combinations in little time.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from random import Random
from statistics import median

from capstan.search import moves
from capstan.search.assumptions import CRASH_ALL, Assumptions
from capstan.search.attempts import Attempt, Trace
from capstan.search.corpus import Corpus, Way
from capstan.search.labels import Label, kind_of
from capstan.search.moves import MOVES, Length, Tactic, Target
from cluster.world.choices import ISOLATE, KILL, MESSAGE, PAUSE, START, TIME, Choice, Moment

CALM_RUNS = 2
_CALM_SECONDS = 6.0
_MOST_PROBES = 4
_PROBES = {"isolate": ISOLATE, moves.CRASH: KILL, moves.STOP: KILL, "pause": PAUSE}
"""A probe takes one host away by the first of these moves that is allowed, to see when the others react."""
_LEAST_PATIENCE, _MOST_PATIENCE = 0.05, 5.0
_MOST_LABELS = 1000
_SCALES = {0.5: 2.0, 1.0: 6.0, 2.0: 1.5, 4.0: 0.2}
"""The patience is a guess, so each run multiplies it by one of these, with these weights."""
_VARIED, _NOISY = 0.5, 0.5
"""These shares of the runs go on from a cell, and are noisy."""
_MOST_NOISE, _MOST_REPEATED = 60, 30
_LIGHT, _FOLLOWING = 5, 3
"""Noise is so many times as frequent if it hardly keeps the hosts from working, and if it follows another choice."""
_TARGETS: dict[Target, float] = {"self": 6.0, "receiver": 2.5, "other": 1.5}
_LENGTHS: dict[Length, float] = {"brief": 1.5, "long": 3.5, "reaction": 3.0, "next": 2.0}
_LENGTHS_OF_CRASHES: dict[Length, float] = {"instant": 5.0, "brief": 1.5, "long": 1.5, "reaction": 1.0, "next": 0.5}
_OWN_LENGTHS: dict[str, dict[Length, float]] = {
    moves.CRASH: _LENGTHS_OF_CRASHES,
    CRASH_ALL: _LENGTHS_OF_CRASHES,
    moves.HURRY: {"instant": 3.0, "brief": 1.0, "long": 2.0},
    "repeat": {"instant": 3.0, "brief": 2.0, "long": 2.5, "reaction": 1.5, "next": 1.0},
    "reorder": {"brief": 3.0, "long": 3.5, "reaction": 2.5, "next": 1.0},
}


@dataclass(slots=True)
class Known:
    """A label has occurred so many `times`, in so many `runs` and `seconds`. The first of them had it at `first`."""

    first: float
    is_calm: bool
    runs: int = 0
    times: int = 0
    seconds: float = 0.0

    @property
    def rate(self) -> float:
        return self.times / self.seconds


class Planner:
    def __init__(self, assumptions: Assumptions, seed: int) -> None:
        self.assumptions = assumptions
        self.corpus = Corpus()
        self.labels: dict[Label, Known] = {}
        self.struck: Counter[Label] = Counter()
        """The number of choices that were made at the moments of each label, whatever their shapes."""
        self.patience = _LEAST_PATIENCE
        """The hosts wait about so long for each other. A deadline in a variable shows only in the probes."""
        self.runs = 0
        self.last_news = 0
        """So many runs had been learned when the last new cell came."""
        self._seed = seed
        self._moves = moves.allowed_moves(assumptions)
        self._family = self._moves
        """The moves of the run that is being planned."""
        probes = (action for move, action in _PROBES.items() if move in self._moves)
        self._probing = next((action for action in probes if action not in assumptions.without), "")
        self._probed = _spread(assumptions.struck)[:_MOST_PROBES] if self._probing else []
        self.learning_runs = CALM_RUNS + len(self._probed)
        self._routine: dict[Label, float] = {}
        self._longest_timer = _LEAST_PATIENCE
        self._reactions: list[float] = []
        self._calm_seed, self._began = seed, 0.0
        """The probes repeat a calm run until they strike, since a cluster's boot takes another time with each seed."""
        self._settling = 1.0
        """The factor for `settle`. It grows while short runs give false alarms."""

    def needed_for(self, number: int) -> int:
        """Returns how many runs have to be learned before the one with this number can be planned."""
        return max(stage for stage in (0, CALM_RUNS, self.learning_runs) if stage <= number)

    def unstruck(self) -> list[str]:
        """Returns the kinds of moments that have occurred, and at which no choice was made."""
        struck = set(map(str, self.struck))
        return sorted({str(label) for label in self.labels if label.event != START} - struck)

    # ── learning ─────────────────────────────────────────────────────────────────────────────────────────────

    def learn(self, attempt: Attempt, trace: Trace) -> None:
        self.runs += 1
        is_calm = not attempt.tactics and not attempt.choices
        if is_calm:
            self._learn_routine(attempt, trace)
        self._reactions += trace.reactions
        self.patience = max(self._longest_timer, median(self._reactions or [0.0]))
        if self.corpus.add(trace, attempt.position):
            self.last_news = self.runs
        for label, seen in trace.labels.items():
            if label in self.labels or len(self.labels) < _MOST_LABELS:
                known = self.labels.setdefault(label, Known(seen.first, is_calm))
                known.runs += 1
                known.times += seen.times
                known.seconds += max(trace.duration, self.patience)
        for each in trace.taken:
            if each.label and each.tactic:
                self._count_strike(each.label._replace(shape=""))
        self._settling = max(1.0, self._settling * (1.5 if trace.false_alarm else 0.98))

    def _count_strike(self, label: Label) -> None:
        if label in self.struck or len(self.struck) < _MOST_LABELS:
            self.struck[label] += 1

    def _learn_routine(self, attempt: Attempt, trace: Trace) -> None:
        lasting = {label: seen for label, seen in trace.labels.items() if seen.last > attempt.duration * 0.6}
        self._routine = self._routine | {label: seen.times / attempt.duration for label, seen in lasting.items()}
        self._longest_timer = max([self._longest_timer, *(each for each in trace.timers if each <= _MOST_PATIENCE)])
        self._calm_seed, self._began = trace.seed, trace.began

    # ── planning ─────────────────────────────────────────────────────────────────────────────────────────────

    def plan(self, number: int, most: int = _MOST_NOISE + _MOST_REPEATED) -> Attempt:
        """Returns the attempt with this number, from 0: first the calm runs, then the probes.

        It has at most so many choices in all."""
        assumptions, seed = self.assumptions, self._seed + number
        if number < CALM_RUNS or not self.labels or not self._moves:
            seconds = max(assumptions.duration, min(_CALM_SECONDS, assumptions.span))
            return Attempt(seed, seconds, min(assumptions.settle, 1.0))
        if number < self.learning_runs:
            return self._probe(self._probed[number - CALM_RUNS])
        rng = Random(f"{self._seed}/search/{number}")
        patience = self.patience * _weighted(_SCALES, rng)
        is_noisy = rng.random() < _NOISY
        window = patience * (rng.uniform(3, 8) if is_noisy else rng.uniform(1, 4))
        self._family = self._draw_family(rng)
        way = self.corpus.pick(rng, min(most - 1, _MOST_REPEATED)) if rng.random() < _VARIED else None
        if way is None or way.time > assumptions.span:
            attempt = self._fresh(seed, window, patience, rng)
        else:
            attempt = self._from(way, window, rng)
        if is_noisy:
            attempt = attempt._replace(tactics=self._noise(rng), most=_MOST_NOISE)
        until = min(attempt.since + window, assumptions.span)
        return attempt._replace(
            most=min(attempt.most, most - len(attempt.choices)),
            until=until,
            duration=round(until + 3.5 * patience, 2),
            settle=min(assumptions.settle, patience * rng.choice((0.3, 1.0)) * self._settling),
            patience=patience,
            routine=self._routine,
            draw=rng.getrandbits(32),
            strikes_boot=not self._began,
        )

    def _draw_family(self, rng: Random) -> list[str]:
        """Each run has only some sorts of moves, so that none always hides the effect of another (swarm testing)."""
        sorts = [sort for sort in moves.SORTS if rng.random() < 0.6]
        return [name for name in self._moves if MOVES[name].sort in sorts] or self._moves

    def _probe(self, host: str) -> Attempt:
        since = round(min(2 * self.patience + 0.5, self.assumptions.span), 2)
        choice = Choice(self._probing, Moment(TIME, seconds=self._began + since), hosts=(host,))
        seconds = min(_MOST_PATIENCE, max(2.5, 4 * self.patience))
        calm = Attempt(self._calm_seed, since + seconds, self.patience, patience=self.patience, routine=self._routine)
        return calm._replace(choices=(choice,))

    def _fresh(self, seed: int, window: float, patience: float, rng: Random) -> Attempt:
        """The first tactic aims at something that a calm run has, and the run begins to strike shortly before that."""
        first = rng.choice([label for label, known in self.labels.items() if known.is_calm] or list(self.labels))
        since = max(0.0, self.labels[first].first - window / 2)
        if first in self._routine and rng.random() < 0.6:
            since += rng.uniform(0, 2 * patience)
        tactics = (self._aimed(first, window / 3, rng), *self._tactics(rng.choice((2, 3, 5, 7)), window, rng))
        since = min(since, self.assumptions.span)
        return Attempt(seed, 0.0, 0.0, tactics=tactics, most=rng.choice((3, 5, 8)), since=since)

    def _from(self, way: Way, window: float, rng: Random) -> Attempt:
        """Keeps some of the tactics that have led to the cell, since a move that worked once may be needed twice."""
        taken = way.taken[: way.length]
        kept = [each.tactic._replace(label=each.label) for each in taken if each.tactic and rng.random() < 0.3]
        tactics = (*kept, *self._tactics(rng.choice((2, 3, 5)), window, rng))
        opening = self._tactic(None, self._family, 1.0, rng) if rng.random() < 0.7 else None
        choices, most = tuple(each.choice for each in taken), rng.choice((2, 3, 5, 8))
        return Attempt(way.seed, 0.0, 0.0, choices, tactics, opening, most=most, position=way.position, since=way.time)

    def _noise(self, rng: Random) -> tuple[Tactic, ...]:
        level, tactics = rng.choice((0.01, 0.02, 0.05)), []
        for _ in range(rng.choice((3, 5, 8))):
            tactic = self._tactic(None, self._family, level, rng)
            is_short = tactic.length in ("instant", "brief") and tactic.move != CRASH_ALL
            is_light = is_short or MOVES[tactic.move].of_message
            follows = rng.random() < 0.3
            chance = level * _LIGHT if is_light else level
            if follows:
                chance *= _FOLLOWING
            tactics.append(tactic._replace(chance=chance, uses=_MOST_NOISE, follows=follows))
        return tuple(tactics)

    def _tactics(self, count: int, window: float, rng: Random) -> list[Tactic]:
        """A label weighs less if it has seldom occurred. The labels of one name share some of their weight."""
        labels = list(self.labels)
        alike = Counter(label[:3] for label in labels)
        weights = [alike[label[:3]] ** -0.5 * (self.labels[label].runs / self.runs) ** 0.5 for label in labels]
        tactics = []
        for label in rng.choices(labels, weights, k=count):
            follows = rng.random() < 0.5
            tactics.append(self._aimed(label, window / 4 if follows else window, rng)._replace(follows=follows))
        return tactics

    def _aimed(self, label: Label, window: float, rng: Random) -> Tactic:
        """Returns a tactic that strikes a few times within the window, or else nearly whenever it can."""
        is_between_hosts = label.event == MESSAGE and not label.to.endswith("-client")
        fitting = [name for name in self._family if is_between_hosts or not MOVES[name].of_message]
        expected = self.labels[label].rate * window
        chance = rng.choice((1.0, 0.5)) if rng.random() < 0.3 else min(1.0, rng.choice((1, 2, 4)) / expected)
        return self._tactic(label, fitting or self._moves, chance, rng)

    def _tactic(self, label: Label | None, names: Sequence[str], chance: float, rng: Random) -> Tactic:
        move = _weighted({name: MOVES[name].weight for name in names}, rng)
        length = _weighted(_OWN_LENGTHS.get(move, _LENGTHS), rng)
        return Tactic(label, move, _weighted(_TARGETS, rng), length, chance, rng.choice((1, 1, 2, 4)))


def _spread(hosts: Sequence[str]) -> list[str]:
    """Returns the hosts with the first of each kind in front."""
    return sorted(hosts, key=lambda name: sum(kind_of(each) == kind_of(name) for each in hosts[: hosts.index(name)]))


def _weighted[T](weights: Mapping[T, float], rng: Random) -> T:
    return rng.choices(list(weights), list(weights.values()))[0]
