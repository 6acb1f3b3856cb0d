"""Finds a few operations on one key that cannot all be right, whatever the order of the others.

The search decides whether a history is linearizable, but not why it is not. Each rule here is a proof by itself, also
where values repeat and outcomes are unknown. The rules do not cover every illegal history. They take n log n time.
"""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from capstan.checkers.clients.sessions import written_value
from capstan.checkers.grouping import grouped
from capstan.checkers.linearizability.lock_models import LockModel, parse_acquire
from capstan.checkers.linearizability.models import CasRegister, Model
from capstan.history.record import Operation

AnomalyKind = Literal[
    "never-written",
    "failed-write",
    "future-write",
    "stale",
    "went-back",
    "vanished",
    "swapped-twice",
    "wrongly-refused",
    "two-holders",
]


@dataclass(frozen=True, slots=True)
class Anomaly:
    """The operation with this `number` in the history contradicts the `witness`.

    | kind | the operation | the witness |
    |---|---|---|
    | never-written | found a value that no other operation writes | |
    | failed-write | found a value that nothing had written | a write of it that had no effect |
    | future-write | the same | the first write of it, which began later |
    | stale | found a value that had been replaced | the acknowledged change that replaced it |
    | went-back | the same | an earlier read of another value |
    | vanished | found no value | an earlier write or read of one |
    | swapped-twice | swapped a value that was there once | another swap of it |
    | wrongly-refused | did not swap, although its value was there | what wrote or read it; none for the first value |
    | two-holders | acquired a lock | the acquire of its holder |

    `source` is the operation by whose end a replaced value had been written for the last time."""

    kind: AnomalyKind
    number: int
    witness: int | None = None
    source: int | None = None

    @property
    def witnesses(self) -> list[int]:
        return [number for number in (self.source, self.witness) if number is not None]


def find_anomaly(history: Sequence[Operation], numbers: Sequence[int], model: Model) -> Anomaly | None:
    """Returns the anomaly that was complete first among the operations with these numbers, which are all on one key."""
    answered = sorted((n for n in numbers if history[n].outcome == "ok"), key=lambda n: history[n].end)
    # The rules rest on what these very models allow, and a subclass may allow more.
    if type(model) is LockModel:
        return _two_holders(history, numbers, answered, model.max_clock_rate)
    if type(model) is CasRegister:
        return next(filter(None, map(_Register(history, numbers, model.initial()).judge, answered)), None)
    return None


class _Entry(NamedTuple):
    place: float
    score: float
    number: int
    value: Any = None


_NO_VALUE = object()


class _Ranking:
    """Finds the entry with the highest score among those before a place. Negated times turn either order round."""

    def __init__(self, entries: Iterable[_Entry]) -> None:
        ordered = sorted(entries, key=lambda entry: entry.place)
        self._places = [entry.place for entry in ordered]
        # The best of each prefix is kept with the best of another value, so that a query can pass over one value.
        self._best: list[Sequence[_Entry]] = [()]
        for entry in ordered:
            first, *others = sorted((*self._best[-1], entry), key=lambda each: -each.score)
            self._best.append([first, *(each for each in others if each.value != first.value)][:2])

    def count(self, place: float) -> int:
        return bisect_right(self._places, place)

    def up_to(self, place: float, without: Any = _NO_VALUE) -> _Entry | None:
        return next((each for each in self._best[self.count(place)] if each.value != without), None)

    def before(self, place: float, without: Any = _NO_VALUE) -> _Entry | None:
        return next((each for each in self._best[bisect_left(self._places, place)] if each.value != without), None)


_EMPTY = _Ranking(())


def _by_value(entries: Iterable[_Entry]) -> dict[Any, _Ranking]:
    return {value: _Ranking(group) for value, group in grouped(entries, lambda entry: entry.value).items()}


def value_left(o: Operation) -> Any:
    """Returns the value that a register has after a read, or after a change that took effect."""
    return o.result if o.kind == "read" else written_value(o)


def _may_change(o: Operation) -> bool:
    return o.outcome == "unknown" or (o.outcome == "ok" and (o.kind == "write" or o.result is not False))


class _Register:
    """Judges the answered operations on one register, which must come in the order of their ends."""

    def __init__(self, history: Sequence[Operation], numbers: Sequence[int], initial: Any) -> None:
        self._history, self._initial = history, initial
        self._attempts = [n for n in numbers if history[n].kind in ("write", "cas", "delete")]
        changes = [n for n in self._attempts if _may_change(history[n])]
        acknowledged = [n for n in changes if history[n].outcome == "ok"]
        reads = [n for n in numbers if history[n].kind == "read" and history[n].outcome == "ok"]
        self._changes = _Ranking(self._spans(changes))
        self._sources = _by_value(self._spans(changes))
        self._first_to_end = [
            _Ranking(_Entry(-start, -end, n, value) for start, end, n, value in self._spans(each))
            for each in (acknowledged, reads)
        ]
        self._last_shown = _by_value(
            _Entry(end, start, n, value) for start, end, n, value in self._spans((*acknowledged, *reads))
        )
        self._first_found: dict[Any, int] = {}
        self._swapped_by: dict[Any, int] = {}

    def _spans(self, numbers: Iterable[int]) -> Iterable[_Entry]:
        for number in numbers:
            o = self._history[number]
            yield _Entry(o.start, o.end if o.outcome == "ok" else math.inf, number, value_left(o))

    def judge(self, number: int) -> Anomaly | None:
        o = self._history[number]
        if o.kind == "cas" and o.result is False:
            return self._wrongly_refused(number, o.value[0])
        if o.kind == "cas":
            return self._judge_found(number, o.value[0])
        if o.kind == "read" or (o.kind == "delete" and o.result is False):
            return self._judge_found(number, value_left(o))
        return None

    def _judge_found(self, number: int, value: Any) -> Anomaly | None:
        """Judges an operation that says that the register had this value."""
        o, sources = self._history[number], self._sources.get(value, _EMPTY)
        ways = sources.count(o.end) + (value == self._initial)
        if not ways:
            return self._unwritten(number, value)
        last, first = sources.up_to(o.end), self._first_found.setdefault(value, number)
        since, source = (last.score, last.number) if last else (-math.inf, None)
        if ways == 1 and self._history[first].end < since:  # its only write had taken effect when it was first found
            since, source = self._history[first].end, first
        return self._replaced(number, value, since, source) or (self._swapped(number, value) if ways == 1 else None)

    def _unwritten(self, number: int, value: Any) -> Anomaly:
        attempts = [n for n in self._attempts if value_left(self._history[n]) == value]
        if not attempts:
            return Anomaly("never-written", number)
        first = min(attempts, key=lambda n: self._history[n].start)
        is_later = self._history[first].start > self._history[number].end
        return Anomaly("future-write" if is_later else "failed-write", number, first)

    def _replaced(self, number: int, value: Any, since: float, source: int | None) -> Anomaly | None:
        """Looks for another value between `since`, after which nothing wrote this one, and the operation's start."""
        kinds: tuple[AnomalyKind, ...] = ("stale", "went-back")
        for kind, ranking in zip(kinds, self._first_to_end, strict=True):
            other = ranking.before(-since, without=value)
            if other and self._history[other.number].end < self._history[number].start:
                return Anomaly("vanished" if value is None else kind, number, other.number, source)
        return None

    def _swapped(self, number: int, value: Any) -> Anomaly | None:
        """A value that was there only once is gone after a swap, even if that overlapped its write."""
        o, swap = self._history[number], self._swapped_by.get(value)
        if o.kind == "cas" and o.value[1] != value:
            self._swapped_by[value] = number
            return None if swap is None else Anomaly("swapped-twice", number, swap)
        if swap is not None and self._history[swap].end < o.start:
            return Anomaly("stale", number, swap)
        return None

    def _wrongly_refused(self, number: int, expected: Any) -> Anomaly | None:
        o = self._history[number]
        shown = self._last_shown.get(expected, _EMPTY).before(o.start)
        other = self._changes.up_to(o.end, without=expected)
        if shown and (other is None or other.score < shown.score):
            return Anomaly("wrongly-refused", number, shown.number)
        return Anomaly("wrongly-refused", number) if other is None and expected == self._initial else None


def _two_holders(
    history: Sequence[Operation], numbers: Sequence[int], answered: Sequence[int], clock_rate: float
) -> Anomaly | None:
    """An owner certainly holds the lock from the end of its acquire until it may expire or a release may begin."""
    releases = _by_value(
        _Entry(-o.end if o.outcome == "ok" else -math.inf, -o.start, n, o.value)
        for n in numbers
        if (o := history[n]).kind == "release" and _may_change(o)
    )
    holder, held_until = -1, -math.inf
    for number in answered:
        o = history[number]
        if o.kind != "acquire" or o.result is False:
            continue
        owner, seconds = parse_acquire(o.value)
        release = releases.get(owner, _EMPTY).up_to(-o.start)
        until = min(o.start + seconds / clock_rate, -release.score if release else math.inf)
        # The second condition rules out that this owner came and went while the holder's acquire was open.
        if o.end < held_until and history[holder].end < max(o.start, until):
            return Anomaly("two-holders", number, holder)
        if until > held_until:
            holder, held_until = number, until
    return None
