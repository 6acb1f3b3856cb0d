"""The state of one replica and all changes to it: local transactions, merged records of peers, purged tombstones. Pure.

Every change is an item of the log. `take` returns new items to be stored; `apply_item` repeats them after a restart, in
the same order, with the same revisions. The caller must not show a change to clients or peers before its items are
durable.

A revision is the position of a change in the order of this replica. Modulo `STRIDE` it is the index of the replica, so
two replicas never assign the same one, and a compare with a resourceVersion of another replica fails instead of
matching by accident. Each is higher than all revisions that the replica knows of (Lamport 1978), which keeps the
replicas close.
"""

import hashlib
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from cluster.base.errors import InvariantViolation, StatusError
from cluster.bus.wire import pack
from store.engines.eventual import rows
from store.engines.eventual.clock import HybridClock
from store.engines.eventual.merkle import MerkleTree
from store.engines.eventual.values import (
    Conflict,
    Record,
    Stamp,
    Vector,
    conflict,
    increment,
    latest_dot,
    merge,
    merge_vectors,
)
from store.mvcc.space import Space
from store.mvcc.values import UNBOUNDED, Compare, Delete, Op, Put, Range, RangeResult, TxnResult
from store.mvcc.watchers import Watchers, WatchUpdates
from store.server.sessions import Sessions

STRIDE = 16
BEGIN, COMMIT, MERGE, PURGE, COMPACT, REACH, SEEN = range(7)
"""Items of the log: (BEGIN, identity), (COMMIT, revision, src, serial, dot, stamp, [(key, value)]), (MERGE, revision or
0, record), (PURGE, keys, agreed), (COMPACT, revision), (REACH, revision), (SEEN, src, serial)."""


@dataclass(frozen=True, slots=True)
class ReplicaSettings:
    """`index`: position of the replica in the list of members, below `STRIDE`. The other fields are as in
    `store.engines.eventual.config.Config`."""

    index: int
    max_ahead: float = 10.0
    grace: float = 3600.0
    keep_revisions: int = 10_000
    max_conflicts: int = 10_000
    watch_chunk: int = 1000


class Replica:
    def __init__(self, rules: ReplicaSettings) -> None:
        self.rules = rules
        self.space = Space()
        self.watchers = Watchers(rules.watch_chunk)
        self.tree = MerkleTree()
        self.clock = HybridClock("", rules.max_ahead)
        self.records: dict[bytes, Record] = {}
        self.conflicts: dict[tuple[bytes, Stamp], Conflict] = {}
        self.dropped = 0
        self.on_conflict: Callable[[Conflict, bytes | None], None] = lambda lost, value: None
        """It is called with each conflict, and the value that has lost."""
        self.highest_peer_revision = 0
        """The highest known revision of another replica."""
        self.version = 0
        """Number of changes to the records."""
        self.dot = 0
        self.forgotten: Vector = ()
        self._tombstones: dict[bytes, int] = {}
        self._first_seen: dict[bytes, tuple[Stamp, float]] = {}
        self._agreed: dict[str, int] = {}
        self._sessions = Sessions()
        self._items: list[Any] = []
        self._updates: list[WatchUpdates] = []
        self._changes: deque[int] = deque()

    @property
    def identity(self) -> str:
        """The identity in the timestamps of its writes; "" before `begin`."""
        return self.clock.replica

    def begin(self, identity: str) -> None:
        """Initialize a replica with an empty disk. The identity must never have been used before."""
        self._log_and_apply((BEGIN, identity))

    def take(self) -> list[Any]:
        """The log items of all changes since the last call."""
        items, self._items = self._items, []
        return items

    def _log_and_apply(self, item: Any) -> None:
        self._items.append(item)
        self.apply_item(item)

    def apply_item(self, item: Any) -> None:
        """Apply a change from the log."""
        code = item[0]
        if code == COMMIT:
            _, revision, src, serial, dot, stamp, writes = item
            ops: list[Op] = [Delete(key) if value is None else Put(key, value) for key, value in writes]
            self._write_to_space(revision, ops)
            self._record_writes(src, serial, dot, Stamp(*stamp), writes)
        elif code == MERGE:
            self._merge(item[1], rows.record_of(item[2]))
        elif code == PURGE:
            self._purge(item[1], item[2])
        elif code == COMPACT:
            self._updates.append(self.watchers.collect(self.space))
            self.space.compact(item[1])
            while self.space.reclaim():
                pass
            while self._changes and self._changes[0] < item[1]:
                self._changes.popleft()
        elif code == REACH:
            self.space.revision = item[1]
        elif code == SEEN:
            self._sessions.get_or_create(item[1]).mark_seen(item[2])
        else:
            self.clock = HybridClock(item[1], self.rules.max_ahead, self.clock.last)

    # ── local transactions ───────────────────────────────────────────────────────────────────────────────────

    def txn(
        self, origin: tuple[str, int], compares: Sequence[Compare], branches: Sequence[list[Op]], now: float
    ) -> Any:
        """Run a transaction on the local state. `origin`: (client, serial number). `branches`: operations for success
        and for failure. StatusError BadRequest, or Dropped for a repeated request."""
        src, serial = origin
        if self._sessions.is_seen(src, serial):
            raise StatusError("Dropped", f"operation {serial} of {src} is a repetition")
        space, before = self.space, self.space.revision
        revision = self._next_revision()
        space.revision = revision - 1
        try:
            result = space.txn(compares, branches[0], branches[1])
        finally:
            wrote = space.revision == revision
            if not wrote:
                space.revision = before
        if not wrote:
            if any(type(op) is not Range for branch in branches for op in branch):
                # The client learns that nothing was written, so a late copy must not write after a restart.
                self._log_and_apply((SEEN, src, serial))
            return _with_read_revision(result, revision - 1, before)
        self._changes.append(revision)
        events = space.events_since(revision)
        writes = [(event.kv.key, None if event.deleted else event.kv.value) for event in events]
        stamp, dot = self.clock.tick(now), self.dot + 1
        self._items.append((COMMIT, revision, src, serial, dot, stamp, writes))
        self._record_writes(src, serial, dot, stamp, writes)
        return _with_read_revision(result, revision - 1, before)

    def _record_writes(self, src: str, serial: int, dot: int, stamp: Stamp, writes: Iterable[Any]) -> None:
        if src:
            self._sessions.get_or_create(src).mark_seen(serial)
        self.dot = dot
        self.clock.observe(stamp)
        for key, value in writes:
            old = self.records.get(key)
            vector = increment(self.forgotten if old is None else old.vector, stamp.replica, dot)
            self._store_record(Record(key, value, stamp, dot, vector))

    def compact(self, revision: int) -> None:
        """Compact this replica only, since the others have other revisions. StatusError Compacted or FutureRevision."""
        self.space.check_readable(revision)
        if revision == self.space.compacted:
            raise StatusError("Compacted", f"revision {revision} is compacted", {"compacted": revision})
        self._log_and_apply((COMPACT, revision))

    def maybe_compact(self) -> None:
        """Compact when there are 25 % more changes than `keep_revisions`."""
        keep = self.rules.keep_revisions
        if keep and len(self._changes) > keep + keep // 4:
            self.compact(self._changes[-keep])

    def _next_revision(self) -> int:
        last = max(self.space.revision, self.highest_peer_revision)
        return last + 1 + (self.rules.index - last - 1) % STRIDE

    def _write_to_space(self, revision: int, ops: Sequence[Op]) -> None:
        """Write to the key space at the given revision."""
        if revision <= self.space.revision:
            raise InvariantViolation(f"revision {revision} is not above {self.space.revision}")
        self.space.revision = revision - 1
        self.space.txn((), ops)
        self._changes.append(revision)

    # ── records of peers ─────────────────────────────────────────────────────────────────────────────────────

    def receive(self, records: Iterable[Record], now: float) -> list[tuple[bytes, Stamp]]:
        """Merge records of a peer. Returns those that are tombstones which all replicas have had, and which the peer
        can purge too."""
        settled = []
        for record in records:
            mine = self.records.get(record.key)
            if mine is None:
                if record.value is None and latest_dot(self.forgotten, record.stamp.replica) >= record.dot:
                    settled.append((record.key, record.stamp))
                    continue
            elif mine.stamp >= record.stamp and merge_vectors(mine.vector, record.vector) == mine.vector:
                continue
            if not self.clock.accept(record.stamp, now):
                continue
            wins = mine is None or record.stamp > mine.stamp
            visible = wins and not (record.value is None and (mine is None or mine.value is None))
            revision = self._next_revision() if visible else 0
            self._items.append((MERGE, revision, record))
            self._merge(revision, record)
        return settled

    def _merge(self, revision: int, record: Record) -> None:
        self.clock.observe(record.stamp)
        mine = self.records.get(record.key)
        if mine is not None:
            lost = conflict(mine, record)
            if lost is not None:
                self.dropped += _add_conflict(self.conflicts, lost, self.rules.max_conflicts)
                self.on_conflict(lost, mine.value if mine.stamp == lost.lost else record.value)
            merged = merge(mine, record)
        else:
            merged = record
        if revision:
            self._write_to_space(
                revision, [Delete(record.key) if record.value is None else Put(record.key, record.value)]
            )
        self._store_record(merged)

    def _store_record(self, record: Record) -> None:
        self.version += 1
        self.records[record.key] = record
        self.tree.set(record.key, rows.digest_of(record))
        if record.value is None:
            self._tombstones[record.key] = self.version
        else:
            self._tombstones.pop(record.key, None)

    def catch_up_revision(self) -> None:
        """Raise the revision to that of the peers, so that a client with a revision of theirs does not wait here for
        ever."""
        revision = self.highest_peer_revision - self.highest_peer_revision % STRIDE + self.rules.index
        if self.highest_peer_revision // STRIDE > self.space.revision // STRIDE and revision > self.space.revision:
            self._log_and_apply((REACH, revision))

    # ── purging tombstones ───────────────────────────────────────────────────────────────────────────────────

    def record_agreement(self, peer: str, version: int) -> None:
        """The tree of `peer` was equal to the local one as of `version`, so it has all records up to then."""
        self._agreed[peer] = max(version, self._agreed.get(peer, 0))

    def forget(self, peers: Sequence[str], now: float) -> None:
        """Purge tombstones that every peer has and that are older than the grace period. A peer that still had the
        deleted value would have a different tree, and after the grace period no message with it can arrive. `now`:
        monotonic time."""
        known = min((self._agreed.get(peer, 0) for peer in peers), default=self.version)
        gone, since = [], {}
        for key, version in self._tombstones.items():
            stamp = self.records[key].stamp
            seen_first = self._first_seen.get(key, (stamp, now))
            since[key] = seen_first if seen_first[0] == stamp else (stamp, now)
            if version <= known and now - since[key][1] >= self.rules.grace:
                gone.append(key)
        self._first_seen = since
        if gone:
            self._log_and_apply((PURGE, gone, True))

    def purge_settled(self, names: Iterable[tuple[bytes, Stamp]]) -> None:
        """Purge tombstones that a peer has purged because all replicas have them."""
        gone = []
        for key, stamp in names:
            mine = self.records.get(key)
            if mine is not None and mine.value is None and mine.stamp == stamp:
                gone.append(key)
        if gone:
            self._log_and_apply((PURGE, gone, False))

    def _purge(self, keys: Iterable[bytes], agreed: bool) -> None:
        """`agreed`: this replica itself has seen equal trees on all peers since the deletion. Then it knows all
        transactions in the vectors of these tombstones, and adds them to the vector of later writes."""
        self.version += 1
        for key in keys:
            record = self.records.pop(key)
            if agreed:
                self.forgotten = merge_vectors(self.forgotten, tuple((name, dot, 0) for name, dot, _ in record.vector))
            self.tree.set(key, 0)
            del self._tombstones[key]

    # ── watches and snapshots ────────────────────────────────────────────────────────────────────────────────

    def collect(self) -> list[WatchUpdates]:
        """New updates for the watchers, in order."""
        updates, self._updates = self._updates, []
        if self.watchers:
            updates.append(self.watchers.collect(self.space))
        return updates

    def digest(self) -> tuple[int, str]:
        """(local revision, hash of all live records). The hash is equal on replicas that have converged; tombstones do
        not count."""
        total = hashlib.blake2b(digest_size=16)
        for kv in self.space.walk(b"\0", UNBOUNDED):
            total.update(pack(self.records[kv[0]]))
        return self.space.revision, total.hexdigest()

    def dump(self) -> bytes:
        """The complete state, for a snapshot."""
        sessions = [(src, floor, sorted(seen)) for src, floor, seen in self._sessions.copy_rows()]
        records, conflicts = list(self.records.values()), list(self.conflicts.values())
        state = rows.State(
            self.identity,
            self.dot,
            self.clock.last,
            self.forgotten,
            records,
            conflicts,
            self.dropped,
            self.space.dump(),
            sessions,
        )
        return rows.state_bytes(state)

    def load(self, data: bytes) -> None:
        """Restore a snapshot into a new replica."""
        state = rows.state_of(data)
        self.clock = HybridClock(state.identity, self.rules.max_ahead, state.last)
        self.dot, self.forgotten, self.dropped = state.dot, state.forgotten, state.dropped
        self.space = Space.load(state.space)
        self._sessions.load(state.sessions)
        self.conflicts = {(c.key, c.lost): c for c in state.conflicts}
        for record in state.records:
            live = self.space.get(record.key)
            if (live is None) != (record.value is None):
                raise InvariantViolation(f"{record.key!r} is in one of records and space only")
            self._store_record(record if live is None else record._replace(value=live.value))
        self._changes.extend(dict.fromkeys(kv[3] for kv in state.space.events))


def _add_conflict(conflicts: dict[tuple[bytes, Stamp], Conflict], lost: Conflict, limit: int) -> int:
    """Remember a conflict. Returns 1 if the oldest one was dropped for it, else 0."""
    known = conflicts.get((lost.key, lost.lost))
    if known is None or known.writes < lost.writes:
        conflicts[lost.key, lost.lost] = lost
    if len(conflicts) <= limit:
        return 0
    del conflicts[next(iter(conflicts))]
    return 1


def _with_read_revision(result: TxnResult, unwritten: int, before: int) -> TxnResult:
    """Reads before the first write of a transaction get the revision before it."""
    responses = tuple(
        replace(r, revision=before) if isinstance(r, RangeResult) and r.revision == unwritten else r
        for r in result.responses
    )
    return TxnResult(before if result.revision == unwritten else result.revision, result.succeeded, responses)
