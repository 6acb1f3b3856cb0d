"""The replicated part of leases: their times to live and the keys attached to them.

The leader decides when a lease has expired (`lessor.py`), and revokes it through the log.
"""

from collections.abc import Iterable, Iterator, Sequence

from cluster.base.errors import StatusError

MAX_TTL = 9_000_000_000
"""Seconds (etcd: MaxLeaseTTL)."""


class Lease:
    """`ttl`: seconds. `keys`: those attached, in the order in which they were."""

    __slots__ = ("id", "keys", "ttl")

    def __init__(self, id: int, ttl: int) -> None:
        self.id = id
        self.ttl = ttl
        self.keys: dict[bytes, None] = {}


class Leases:
    """`last`: the highest id that the store itself has chosen."""

    def __init__(self) -> None:
        self.last = 0
        self._by_id: dict[int, Lease] = {}
        self._changes: dict[int, int] = {}

    def __len__(self) -> int:
        return len(self._by_id)

    def __iter__(self) -> Iterator[Lease]:
        return iter(self._by_id.values())

    def __contains__(self, id: int) -> bool:
        return id in self._by_id

    def get(self, id: int) -> Lease:
        """StatusError NotFound."""
        lease = self._by_id.get(id)
        if lease is None:
            raise StatusError("NotFound", f"requested lease {id} not found", {"lease": id})
        return lease

    def grant(self, id: int, ttl: int) -> Lease:
        """`id` 0: choose a free one. StatusError AlreadyExists."""
        if not id:
            id = self.last + 1
            while id in self._by_id:
                id += 1
            self.last = id
        elif id in self._by_id:
            raise StatusError("AlreadyExists", f"lease {id} already exists", {"lease": id})
        lease = self._by_id[id] = Lease(id, ttl)
        self._changes[id] = ttl
        return lease

    def drop(self, id: int) -> None:
        del self._by_id[id]
        self._changes[id] = 0

    def move(self, key: bytes, old: int, new: int) -> None:
        """`key` was attached to `old` and is now attached to `new` (0: none)."""
        if old:
            del self._by_id[old].keys[key]
        if new:
            self._by_id[new].keys[key] = None

    def take_changes(self) -> list[tuple[int, int]]:
        """Since the last call, for the lessor: (id, granted seconds), or (id, 0) for a revoked one."""
        changes, self._changes = self._changes, {}
        return list(changes.items())

    # ── snapshots ────────────────────────────────────────────────────────────────────────────────────────────

    def rows(self) -> list[tuple[int, int]]:
        """(id, ttl), sorted. The rows of keys have their lease."""
        return sorted((lease.id, lease.ttl) for lease in self)

    def load(self, last: int, rows: Iterable[Sequence[int]]) -> None:
        """`move` attaches the keys again."""
        self.last = last
        self._by_id = {id: Lease(id, ttl) for id, ttl in rows}
