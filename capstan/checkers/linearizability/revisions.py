"""Linearizability of a revisioned key space in linear time: the revisions in the answers give the order.

Three things must hold: no two changes have the same revision; an operation that began after another was answered is not
at an earlier revision; and every answer fits the state at its revision. A change of unknown outcome may have happened
at any revision after its start, or never; it is used at most once, and only where an answer needs it.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from capstan.checkers.clients.sessions import written_value
from capstan.checkers.grouping import grouped
from capstan.history.record import Operation

CHANGES = ("write", "cas", "delete")
KINDS = ("read", *CHANGES)


@dataclass(frozen=True, slots=True)
class RevisionConflict:
    """`numbers`: the places in the history of the operations that contradict each other."""

    sentence: str
    numbers: tuple[int, ...]


@dataclass(slots=True)
class _Observation:
    """An answer about a key at a revision: it has this value, or with `equal` False it has another one."""

    revision: int
    value: Any
    number: int
    equal: bool = True


@dataclass(slots=True)
class _Key:
    changes: list[tuple[int, int]] = field(default_factory=list)
    """(revision, number of the operation)"""
    observations: list[_Observation] = field(default_factory=list)
    unordered_changes: list[int] = field(default_factory=list)
    """Changes of unknown revision."""


def has_revisions(history: Iterable[Operation]) -> bool:
    return any(o.revision for o in history)


def find_conflicts(history: Sequence[Operation]) -> list[RevisionConflict]:
    """All contradictions to one order, sorted by revision. Reads without a revision are ignored. Serializable reads may
    be stale, but must fit their revision."""
    keys: dict[str, _Key] = defaultdict(_Key)
    for number, operation in enumerate(history):
        if operation.kind in KINDS and operation.outcome != "fail":
            _classify_operation(keys[operation.key], number, operation)
    floors = _latest_answered_before(history)
    found = [*_duplicate_revisions(history, keys.values()), *_backward_revisions(history, floors)]
    for key in keys.values():
        found += _KeyCheck(history, key, floors).run()
    return sorted(found, key=lambda m: max(history[n].revision for n in m.numbers))


def _classify_operation(key: _Key, number: int, o: Operation) -> None:
    if o.outcome == "unknown" or not o.revision:
        if o.kind != "read" and o.result is not False:
            key.unordered_changes.append(number)
        return
    if o.kind == "read":
        key.observations.append(_Observation(o.revision, o.result, number))
    elif o.kind == "write":
        key.changes.append((o.revision, number))
    elif o.kind == "cas" and o.result is False:
        key.observations.append(_Observation(o.revision, o.value[0], number, equal=False))
    elif o.kind == "cas":
        key.changes.append((o.revision, number))
        key.observations.append(_Observation(o.revision - 1, o.value[0], number))
    elif o.result is False:
        key.observations.append(_Observation(o.revision, None, number))
    elif o.result is True:
        key.changes.append((o.revision, number))
        key.observations.append(_Observation(o.revision - 1, None, number, equal=False))
    else:
        key.unordered_changes.append(number)


def _is_change(o: Operation) -> bool:
    """Whether this answered operation certainly created its revision."""
    return o.kind == "write" or (o.kind == "cas" and o.result is not False) or (o.kind == "delete" and o.result is True)


def _duplicate_revisions(history: Sequence[Operation], keys: Iterable[_Key]) -> Iterator[RevisionConflict]:
    owner: dict[int, int] = {}
    for revision, number in sorted(change for key in keys for change in key.changes):
        first = owner.setdefault(revision, number)
        if first != number:
            sentence = (
                f"the {history[first].sentence()} and the {history[number].sentence()} both have revision {revision}"
            )
            yield RevisionConflict(sentence, (first, number))


def _latest_answered_before(history: Sequence[Operation]) -> list[int]:
    """For each operation the number of the one with the highest revision that was answered before it began (-1:
    none)."""
    answered = [n for n, o in enumerate(history) if o.outcome == "ok" and o.revision]
    answered.sort(key=lambda n: history[n].end)
    floors = [-1] * len(history)
    newest, place = -1, 0
    for number in sorted(range(len(history)), key=lambda n: history[n].start):
        while place < len(answered) and history[answered[place]].end < history[number].start:
            if newest < 0 or history[answered[place]].revision > history[newest].revision:
                newest = answered[place]
            place += 1
        floors[number] = newest
    return floors


def _backward_revisions(history: Sequence[Operation], floors: Sequence[int]) -> Iterator[RevisionConflict]:
    for number, operation in enumerate(history):
        floor = floors[number]
        if floor < 0 or operation.outcome != "ok" or not operation.revision or operation.mode == "serializable":
            continue
        before = history[floor]
        made = _is_change(operation)
        if operation.revision < before.revision or (made and operation.revision == before.revision):
            sentence = (
                f"the {operation.sentence()} is at revision {operation.revision}, though the {before.sentence()}, "
                f"which was answered before, is at revision {before.revision}"
            )
            yield RevisionConflict(sentence, (floor, number))


class _KeyCheck:
    """Compares the answers about one key, in the order of revisions, with the changes before them."""

    def __init__(self, history: Sequence[Operation], key: _Key, floors: Sequence[int]) -> None:
        self._history = history
        self._changes = sorted(key.changes)
        self._observations = sorted(key.observations, key=lambda s: (s.revision, s.number))
        self._floors = floors
        self._unordered = grouped(key.unordered_changes, lambda number: written_value(history[number]))

    def run(self) -> Iterator[RevisionConflict]:
        value: Any = None
        by, at = -1, 0
        """The operation that wrote `value`, and the last revision at which the key is known to have it."""
        place = 0
        for seen in self._observations:
            while place < len(self._changes) and self._changes[place][0] <= seen.revision:
                at, by = self._changes[place]
                value = written_value(self._history[by])
                place += 1
            if seen.equal and seen.value != value:
                number = self._claim_unordered_change(seen, at)
                if number is None:
                    yield self._conflict(seen, value, by)
                    continue
                value, by, at = seen.value, number, seen.revision
            elif seen.equal:
                at = seen.revision  # the key did not change up to there
            elif seen.value == value and not self._could_hide(seen, at):
                yield self._conflict(seen, value, by)

    def _claim_unordered_change(self, seen: _Observation, after: int) -> int | None:
        """Take a change of unknown revision that may have written this value after revision `after`."""
        for number in self._unordered.get(seen.value, ()):
            if self._fits(number, seen, after):
                self._unordered[seen.value].remove(number)
                return number
        return None

    def _could_hide(self, seen: _Observation, after: int) -> bool:
        return any(
            self._fits(number, seen, after)
            for value, numbers in self._unordered.items()
            if value != seen.value
            for number in numbers
        )

    def _fits(self, number: int, seen: _Observation, after: int) -> bool:
        floor = self._floors[number]
        earliest = self._history[floor].revision if floor >= 0 else 0
        begun = self._history[number].start <= self._history[seen.number].end
        return begun and max(earliest, after) < seen.revision and number != seen.number

    def _conflict(self, seen: _Observation, value: Any, by: int) -> RevisionConflict:
        required = f"the value {seen.value!r}" if seen.equal else f"another value than {seen.value!r}"
        source = f"since the {self._history[by].sentence()}" if by >= 0 else "as it was never written"
        sentence = (
            f"the {self._history[seen.number].sentence()} requires {required} at revision {seen.revision}, but it is "
            f"{value!r} {source}"
        )
        return RevisionConflict(sentence, (seen.number,) if by < 0 else (by, seen.number))
