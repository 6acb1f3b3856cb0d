"""Watches of a key space: `collect` returns the events that are to be sent to each watcher.

All events come from the history of the space, so a watcher that starts late, falls behind or continues after a restored
snapshot gets the same sequence as all others (etcd: synced and unsynced watchers).

Watchers that have caught up and watch the same form a group, whose batch is made once, and can be packed once.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from math import inf
from typing import Any, NamedTuple

from store.mvcc.rows import EventRow
from store.mvcc.space import Space
from store.mvcc.values import in_range, prefix_end


@dataclass(slots=True)
class Watcher:
    """`next`: the first revision that has not been sent yet; it may be in the future. `progress`: send an empty batch
    when the revision has advanced without an event. `noput`, `nodelete`: leave such events out (etcd: filters)."""

    id: int
    key: bytes
    end: bytes | None
    next: int
    prev: bool = False
    progress: bool = False
    noput: bool = False
    nodelete: bool = False

    def group_key(self) -> tuple[Any, ...]:
        """Watchers with the same key get the same events once they have caught up."""
        return (self.key, self.end, self.prev, self.progress, self.noput, self.nodelete)


class EventBatch(NamedTuple):
    """A `WatchBatch` as rows, ready to be packed."""

    revision: int
    events: list[EventRow]


@dataclass(slots=True)
class WatchUpdates:
    """`batches`: (watcher ids, the batch for all of them), in order. `cancelled`: (id, compacted revision) of watchers
    that are removed already. `behind`: there is more to send; call `collect` again in the next turn of the event
    loop."""

    batches: list[tuple[tuple[int, ...], EventBatch]] = field(default_factory=list)
    cancelled: list[tuple[int, int]] = field(default_factory=list)
    behind: bool = False


class Group:
    """Watchers that have caught up and watch the same. `spec`: one of them."""

    __slots__ = ("_ids", "members", "spec")

    def __init__(self, spec: Watcher) -> None:
        self.spec = spec
        self.members: dict[int, Watcher] = {}
        self._ids: tuple[int, ...] | None = None

    @property
    def ids(self) -> tuple[int, ...]:
        if self._ids is None:
            self._ids = tuple(self.members)
        return self._ids

    def add(self, watcher: Watcher) -> None:
        self.members[watcher.id] = watcher
        self._ids = None

    def remove(self, id: int) -> None:
        del self.members[id]
        self._ids = None


class Watchers:
    """`chunk`: about how many events of history a watcher that is behind gets in one batch."""

    def __init__(self, chunk: int = 1000) -> None:
        self._chunk = chunk
        self._unsynced: dict[int, Watcher] = {}
        self._synced: dict[int, Watcher] = {}
        self._groups: dict[tuple[Any, ...], Group] = {}
        self._exact: dict[bytes, list[Group]] = {}
        self._prefixes: dict[int, dict[bytes, list[Group]]] = {}
        """By length. Nearly all ranges are prefixes, so a few look-ups find the groups of an event."""
        self._ranges: list[Group] = []
        self._seen = 0
        """The revision up to which synced watchers have everything."""
        self._later: float = inf
        """The lowest `next` of unsynced watchers, if all of them start in the future."""

    def __len__(self) -> int:
        return len(self._unsynced) + len(self._synced)

    def add(self, watcher: Watcher) -> None:
        """Its first batch comes from the next `collect`."""
        self._unsynced[watcher.id] = watcher
        self._later = 0.0

    def remove(self, id: int) -> None:
        """Unknown ids are fine."""
        if self._unsynced.pop(id, None) is None:
            watcher = self._synced.pop(id, None)
            if watcher is not None:
                self._leave(watcher)

    def reset(self) -> None:
        """A snapshot has replaced the space: all watchers continue from their revision in it."""
        for watcher in self._synced.values():
            watcher.next = max(watcher.next, self._seen + 1)
            self._unsynced[watcher.id] = watcher
        self._synced.clear()
        self._groups.clear()
        self._exact.clear()
        self._prefixes.clear()
        self._ranges.clear()
        self._later = 0.0

    # ── events ───────────────────────────────────────────────────────────────────────────────────────────────

    def collect(self, space: Space) -> WatchUpdates:
        """The events since the last call. Must also be called before each compaction of the space."""
        result = WatchUpdates()
        if self._synced and space.revision > self._seen:
            self._collect_synced(space, result)
        self._seen = space.revision
        if self._unsynced and self._later <= space.revision + 1:
            self._collect_unsynced(space, result)
        return result

    def _collect_synced(self, space: Space, result: WatchUpdates) -> None:
        events_of: dict[Group, list[EventRow]] = {}
        for event in space.rows_since(self._seen + 1):
            key = event[0][0]
            without_prev: EventRow | None = None
            for group in self._groups_of(key):
                spec = group.spec
                if (spec.nodelete or spec.noput) and (spec.noput if event[0][4] else spec.nodelete):
                    continue
                if spec.prev or event[1] is None:
                    row = event
                else:
                    row = without_prev = without_prev or (event[0], None)
                found = events_of.get(group)
                if found is None:
                    events_of[group] = [row]
                else:
                    found.append(row)
        revision = space.revision
        for group, events in events_of.items():
            result.batches.append((group.ids, EventBatch(revision, events)))
        idle = [group for group in self._groups.values() if group.spec.progress and group not in events_of]
        if idle:
            ids = idle[0].ids if len(idle) == 1 else tuple(id for group in idle for id in group.members)
            result.batches.append((ids, EventBatch(revision, [])))

    def _groups_of(self, key: bytes) -> Iterator[Group]:
        groups = self._exact.get(key)
        if groups is not None:
            yield from groups
        for length, prefixes in self._prefixes.items():
            groups = prefixes.get(key[:length])
            if groups is not None:
                yield from groups
        for group in self._ranges:
            if in_range(key, group.spec.key, group.spec.end):
                yield group

    def _collect_unsynced(self, space: Space, result: WatchUpdates) -> None:
        made: dict[tuple[Any, ...], tuple[list[int], EventBatch]] = {}
        read: dict[int, tuple[list[EventRow], int]] = {}
        for watcher in list(self._unsynced.values()):
            if watcher.next < space.compacted:
                result.cancelled.append((watcher.id, space.compacted))
                del self._unsynced[watcher.id]
                continue
            if watcher.next > space.revision + 1:
                continue
            start = watcher.next
            if start not in read:
                history = space.rows_since(start, self._chunk)
                whole = not history or history[-1][0][3] == space.revision or len(history) < self._chunk
                read[start] = (history, space.revision if whole else history[-1][0][3])
            history, reached = read[start]
            key = (start, *watcher.group_key())
            if key in made:
                made[key][0].append(watcher.id)
            else:
                made[key] = ([watcher.id], EventBatch(reached, list(_matching(watcher, history))))
            watcher.next = reached + 1
            if reached == space.revision:
                del self._unsynced[watcher.id]
                self._join(watcher)
            else:
                result.behind = True
        for (start, *group_key), (ids, batch) in made.items():
            progress = group_key[3]
            if batch.events or (progress and batch.revision >= start):
                result.batches.append((tuple(ids), batch))
        starts = [watcher.next for watcher in self._unsynced.values()]
        self._later = min(starts, default=inf)

    # ── progress ─────────────────────────────────────────────────────────────────────────────────────────────

    def notice(self, id: int) -> EventBatch | None:
        """A progress notice on request (etcd: WatchProgressRequest); None while the watcher is behind."""
        return EventBatch(self._seen, []) if id in self._synced else None

    def notices(self) -> tuple[tuple[int, ...], EventBatch]:
        """One for all watchers that are not behind."""
        return tuple(self._synced), EventBatch(self._seen, [])

    # ── groups ───────────────────────────────────────────────────────────────────────────────────────────────

    def _join(self, watcher: Watcher) -> None:
        self._synced[watcher.id] = watcher
        key = watcher.group_key()
        group = self._groups.get(key)
        if group is None:
            group = self._groups[key] = Group(watcher)
            self._shelf(watcher).append(group)
        group.add(watcher)

    def _leave(self, watcher: Watcher) -> None:
        group = self._groups[watcher.group_key()]
        group.remove(watcher.id)
        if group.members:
            return
        del self._groups[watcher.group_key()]
        shelf = self._shelf(watcher)
        shelf.remove(group)
        if shelf:
            return
        if watcher.end is None:
            del self._exact[watcher.key]
        elif shelf is not self._ranges:
            prefixes = self._prefixes[len(watcher.key)]
            del prefixes[watcher.key]
            if not prefixes:
                del self._prefixes[len(watcher.key)]

    def _shelf(self, watcher: Watcher) -> list[Group]:
        """The list that its group is in."""
        if watcher.end is None:
            return self._exact.setdefault(watcher.key, [])
        if watcher.end == prefix_end(watcher.key):
            return self._prefixes.setdefault(len(watcher.key), {}).setdefault(watcher.key, [])
        return self._ranges


def _matching(watcher: Watcher, history: Iterable[EventRow]) -> Iterator[EventRow]:
    for event in history:
        kv = event[0]
        if in_range(kv[0], watcher.key, watcher.end) and not (watcher.noput if kv[4] else watcher.nodelete):
            yield event if watcher.prev or event[1] is None else (kv, None)


def portions(batch: EventBatch, limit: int) -> Iterator[EventBatch]:
    """The batch in parts of about `limit` bytes at most; each revision's events stay together."""
    size = sum(len(kv[0]) + len(kv[1]) + (len(prev[1]) if prev else 0) for kv, prev in batch.events)
    if size <= limit:
        yield batch
        return
    size, part = 0, list[EventRow]()
    for event in batch.events:
        kv, prev = event
        if size > limit and kv[3] != part[-1][0][3]:
            yield EventBatch(part[-1][0][3], part)
            size, part = 0, []
        part.append(event)
        size += len(kv[0]) + len(kv[1]) + (len(prev[1]) if prev else 0)
    yield EventBatch(batch.revision, part)
