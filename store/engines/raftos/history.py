"""The commands that a member has applied since its start, as events for watches. Pure.

After a restart raftos applies its whole log again, so the history becomes complete as soon as the member learns from a
leader what is committed.
"""

from bisect import bisect_left
from collections.abc import Iterable, Iterator

from store.mvcc.values import Event, KeyValue, WatchBatch, in_range


class History:
    """`last`: the highest revision in the history."""

    def __init__(self) -> None:
        self.last = 1
        self._revisions: list[int] = []
        self._events: list[tuple[Event, ...]] = []
        self._now: dict[bytes, KeyValue] = {}

    def add(self, revision: int, kvs: Iterable[KeyValue]) -> None:
        """Add one command. It is ignored if its revision is not above the last one, because watches are in order."""
        if revision <= self.last:
            return
        events = []
        for kv in kvs:
            before = self._now.get(kv.key)
            events.append(Event(kv, before if before is not None and before.version else None))
            self._now[kv.key] = kv
        self._revisions.append(revision)
        self._events.append(tuple(events))
        self.last = revision

    def since(self, revision: int, key: bytes, end: bytes | None, chunk: int = 500) -> Iterator[WatchBatch]:
        """Events in the range from `revision` on, about `chunk` in a batch. The last batch may be empty."""
        part: list[Event] = []
        at = bisect_left(self._revisions, revision)
        for number, events in zip(self._revisions[at:], self._events[at:], strict=True):
            part.extend(event for event in events if in_range(event.kv.key, key, end))
            if len(part) >= chunk and number != self.last:
                yield WatchBatch(number, tuple(part))
                part = []
        if at < len(self._revisions):
            yield WatchBatch(self.last, tuple(part))
