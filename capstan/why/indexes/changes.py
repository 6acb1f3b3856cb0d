"""The recorded changes of objects, by subject, uid and owner."""

import math
import sys
from bisect import bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Any

from cluster.journal.decisions.values import Aspect, Change
from cluster.journal.records import Record

_REVISION = attrgetter("change.revision")


def kind_of(subject: str) -> str:
    return subject.partition("/")[0]


def name_of(subject: str) -> str:
    return subject.rpartition("/")[2]


@dataclass(frozen=True, slots=True, eq=False)
class Write:
    time: float
    apiserver: str
    change: Change

    def touches(self, aspects: Iterable[Aspect]) -> bool:
        return not self.change.aspects.keys().isdisjoint(aspects)


@dataclass(frozen=True, slots=True, eq=False)
class ObjectHistory:
    """The writes of one uid, in the order of their revisions."""

    subject: str
    writes: list[Write] = field(default_factory=list)

    def last(self, at: float, *aspects: Aspect) -> Write | None:
        """Returns the last write up to that time which has changed one of the aspects, or any if none is given."""
        for write in reversed(self.writes):
            if write.time <= at and (not aspects or write.touches(aspects)):
                return write
        return None

    def value(self, at: float, aspect: Aspect) -> Any:
        write = self.last(at, aspect)
        return None if write is None else write.change.aspects[aspect]

    def latest(self, at: float) -> Write:
        return self.last(at) or self.writes[0]

    def exists(self, at: float) -> bool:
        end = self.writes[-1]
        return self.writes[0].time <= at < (end.time if "removed" in end.change.aspects else math.inf)


class ChangeIndex:
    def __init__(self, notes: Iterable[Record]) -> None:
        self.writes = sorted((Write(note[0], note[2], Change(**note[5])) for note in notes), key=_REVISION)
        self.by_subject: dict[str, list[Write]] = {}
        self._by_uid: dict[tuple[str, str], ObjectHistory] = {}
        self._namesakes: dict[str, list[ObjectHistory]] = {}
        self._owned: dict[str, dict[ObjectHistory, None]] = {}
        for write in self.writes:
            change = write.change
            self.by_subject.setdefault(change.subject, []).append(write)
            history = self._by_uid.get((change.subject, change.uid))
            if history is None:
                history = self._by_uid[change.subject, change.uid] = ObjectHistory(change.subject)
                self._namesakes.setdefault(change.subject, []).append(history)
            history.writes.append(write)
            if change.owner:
                self._owned.setdefault(change.owner, {})[history] = None

    def revisions_at(self, time: float) -> range:
        """Returns the revisions that the store may have had then, from the last noted write to just before the next.

        The writes between these change no aspect, as those of a budget's status do not."""
        last = next((write.change.revision for write in reversed(self.writes) if write.time <= time), 0)
        later = self.writes[bisect_right(self.writes, last, key=_REVISION) :][:1]
        return range(last, later[0].change.revision if later else sys.maxsize)

    def history_of(self, write: Write) -> ObjectHistory:
        return self._by_uid[write.change.subject, write.change.uid]

    def named(self, subject: str, at: float) -> ObjectHistory | None:
        """Returns the last object that had this name up to that time."""
        namesakes = self._namesakes.get(subject, ())
        place = bisect_right(namesakes, at, key=lambda history: history.writes[0].time)
        return namesakes[place - 1] if place else None

    def descendants(self, owner: str, at: float) -> list[ObjectHistory]:
        """Returns what the owner controls at that time, also through another object. Owners may form a cycle."""
        found: dict[ObjectHistory, None] = {}
        owners = [owner]
        for subject in owners:
            for history in self._owned.get(subject, ()):
                if history.exists(at) and history not in found and history.latest(at).change.owner == subject:
                    found[history] = None
                    owners.append(history.subject)
        return list(found)

    def ever_owned(self, owner: str) -> list[ObjectHistory]:
        return list(self._owned.get(owner, ()))

    def back_from(self, subject: str, revision: float, aspects: tuple[Aspect, ...]) -> Iterator[Write]:
        """Yields one object's writes of these aspects up to the revision, the latest first."""
        writes = self.by_subject.get(subject, ())
        for place in reversed(range(bisect_right(writes, revision, key=_REVISION))):
            if writes[place].touches(aspects):
                yield writes[place]
            if "created" in writes[place].change.aspects:
                return

    def last(self, subject: str, revision: float, *aspects: Aspect) -> Write | None:
        return next(self.back_from(subject, revision, aspects), None)

    def tainting(self, node: str, revision: int, key: str) -> Write | None:
        """Returns the last write that gave the node a taint with this key. Later ones may concern other taints."""
        later, later_count = None, 0
        for write in self.back_from(node, revision, ("taints",)):
            count = write.change.aspects["taints"].count(key)
            if count < later_count:
                break
            later, later_count = write, count
        return later
