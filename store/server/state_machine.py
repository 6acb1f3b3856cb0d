"""The replicated state machine: applies the operations of the log, in order and each once, to the key space.

Members that have applied the same operations have the same state, to the byte.

The bus may deliver a request twice, and a client may send an operation again after a refusal. So each operation has a
name (client, serial), and the state machine remembers the latest of each client (Raft thesis 6.3): a second copy
changes nothing. `store/server/commands.py` describes the operations.
"""

import hashlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from math import inf
from typing import Any

from cluster.base.errors import StatusError
from cluster.bus.wire import pack
from store.mvcc import transactions
from store.mvcc.leases import Leases
from store.mvcc.rows import DELETE, PUT, TXN, KeyRow
from store.mvcc.space import Space
from store.mvcc.values import UNBOUNDED
from store.mvcc.watchers import Watchers, WatchUpdates
from store.server.commands import ALARM, COMPACT, GRANT, NOSPACE, QUOTA, REVOKE, UPDATE
from store.server.sessions import Sessions
from store.snapshot import state

PAGE = 200
"""Keys that a digest reads in one step."""
START = b"\0"
"""The lowest key there can be."""


class StateMachine:
    """The events for `watchers` are collected before a compaction removes them.

    `quota_bytes`: limit of `space.size` (0: none). Refusals depend on it, so it must be the same on all members from
    the first entry on; later the operation QUOTA changes it. `alarms`: those that are raised."""

    def __init__(self, watch_chunk: int = 1000, quota_bytes: int = 0) -> None:
        self.space = Space()
        self.watchers = Watchers(watch_chunk)
        self.quota = quota_bytes
        self.alarms: list[str] = []
        self._sessions = Sessions()
        self._updates: list[WatchUpdates] = []
        """Collected, and not sent yet."""
        self._rare: dict[int, Callable[[Any], Any]] = {
            DELETE: self._delete,
            COMPACT: self._compact,
            GRANT: self._grant,
            REVOKE: self._revoke,
            ALARM: self._alarm,
            QUOTA: self._set_quota,
        }
        self._limit()

    # ── operations ───────────────────────────────────────────────────────────────────────────────────────────

    def apply(self, ops: Sequence[Any]) -> list[Any]:
        """For each operation, in order, the body of its answer, or a StatusError. They are the same on every member."""
        results: list[Any] = []
        space, sessions = self.space, self._sessions
        for op in ops:
            code, src = op[0], op[1]
            if src and not sessions.get_or_create(src).mark_seen(op[2]):
                results.append(StatusError("Dropped", f"operation {op[2]} of {src} has been seen before"))
                continue
            try:
                if code == PUT:
                    if op[6]:
                        results.append(transactions.put(space, (PUT, *op[3:])))
                    else:
                        results.append(space.put(op[3], op[4], op[5]))
                elif code == UPDATE:
                    results.append(transactions.update(space, *op[3:]))
                elif code == TXN:
                    results.append(transactions.run(space, op[3], op[4], op[5]))
                else:
                    results.append(self._rare[code](op))
            except StatusError as error:
                if error.reason == "NoSpace":
                    self._raise_alarm()
                results.append(error)
        return results

    def _delete(self, op: Any) -> Any:
        gone = self.space.delete(op[3], op[4], self.space.revision + 1)
        return (self.space.revision, len(gone), gone if op[5] else ())

    def _compact(self, op: Any) -> Any:
        self._updates.append(self.watchers.collect(self.space))
        self.space.compact(op[3])
        return []

    def _grant(self, op: Any) -> Any:
        if self.space.size >= self.space.limit:
            raise self.space.no_space(0)
        lease = self.space.leases.grant(op[3], op[4])
        return (lease.id, lease.ttl)

    def _revoke(self, op: Any) -> Any:
        count = self.space.revoke(op[3])
        return (self.space.revision, count)

    def _alarm(self, op: Any) -> Any:
        """As in etcd. An alarm that was cleared is raised again by the next put that exceeds the quota."""
        action = op[3]
        if action == "raise":
            self._raise_alarm()
        elif action == "clear" and self.alarms:
            if 0 < self.quota < self.space.size:
                text = f"{self.space.size} bytes are still over the quota of {self.quota}; delete and compact first"
                raise StatusError("NoSpace", text, {"size": self.space.size, "quota": self.quota})
            self.alarms = []
            self._limit()
        return list(self.alarms)

    def _set_quota(self, op: Any) -> Any:
        self.quota = op[3]
        self._limit()
        return []

    def _raise_alarm(self) -> None:
        self.alarms = [NOSPACE]
        self._limit()

    def _limit(self) -> None:
        self.space.limit = 0 if self.alarms else self.quota or inf

    # ── reading ──────────────────────────────────────────────────────────────────────────────────────────────

    def range(self, body: Any) -> Any:
        """The answer to a checked body of store.range. StatusError Compacted or FutureRevision."""
        return self.space.read(body)

    def may_have_happened(self, client: str, serial: int) -> bool:
        return self._sessions.may_have_happened(client, serial)

    @property
    def leases(self) -> Leases:
        return self.space.leases

    def collect(self) -> list[WatchUpdates]:
        """What is to be sent to watchers now, in order."""
        updates, self._updates = self._updates, []
        if self.watchers:
            updates.append(self.watchers.collect(self.space))
        return updates

    def reclaim(self, budget: int = 2000) -> bool:
        """Free the memory of about `budget` compacted events, which takes about a microsecond each. Is there more?
        Called between batches; nothing else depends on it."""
        return self.space.reclaim(budget)

    # ── snapshots ────────────────────────────────────────────────────────────────────────────────────────────

    def dump(self) -> Iterator[bytes]:
        """The state as of this call, in parts of about `state.PART_BYTES` that are packed while they are read."""
        extra = (self.quota, list(self.alarms))
        return state.encode_state(self.space.dump(), self._sessions.copy_rows(), extra)

    def load(self, parts: Iterable[bytes]) -> None:
        """Replace the state by a dumped one. Watchers continue, or are cancelled if their next revision is compacted.
        ValueError for parts of another format; then nothing has changed."""
        space, sessions, extra = state.decode_state(parts)
        self._updates.append(self.watchers.collect(self.space))
        self.space, self._sessions = space, sessions
        self.quota, self.alarms = extra
        self._limit()
        self.watchers.reset()

    def bump(self, revisions: int) -> None:
        """For a restored backup, which is a new cluster: see `Space.bump`. Clients are forgotten."""
        self._sessions = Sessions()
        self._updates.append(self.watchers.collect(self.space))
        self.space.bump(revisions)

    def digest(self, revision: int = 0) -> tuple[int, str]:
        """(revision, digest of all keys with their versions at it). StatusError Compacted or FutureRevision."""
        return [step for step in self.digest_steps(revision) if step is not None][0]

    def digest_steps(self, revision: int = 0) -> Iterator[tuple[int, str] | None]:
        """The same page by page, so that the event loop can go on: None after each page, the result at the end. There
        may be writes between the steps; a compaction of the revision ends it with Compacted."""
        space = self.space
        at = revision or space.revision
        total, key = hashlib.blake2b(digest_size=16), START
        while True:
            space.check_readable(at)
            page: list[KeyRow] = list(space.walk(key, UNBOUNDED, 0 if at == space.revision else at, PAGE))
            for kv in page:
                total.update(pack(kv))
            if len(page) < PAGE:
                break
            key = page[-1][0] + b"\0"
            yield None
        yield at, total.hexdigest()
