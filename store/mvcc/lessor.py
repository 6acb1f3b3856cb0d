"""Expiry of leases, at the leader only: which are over and must be revoked through the log.

Expiry times are not replicated: a new leader gives every lease its full time again (etcd: lessor.Promote), so a lease
may live longer than its TTL, never shorter. `now` is in monotonic seconds.

A keep-alive may be answered only if the leadership was confirmed after it arrived, and as of its arrival: a leader that
has been replaced meanwhile would promise more than the new one grants.
"""

from collections.abc import Iterable
from heapq import heapify, heappop, heappush
from math import inf

from cluster.base.errors import StatusError

MOST = 1000
"""Most leases that `expired` returns at once (etcd: leaseRevokeRate)."""
RETRY = 3.0
"""Seconds after which `expired` returns a lease again if it was not revoked."""


class Lessor:
    def __init__(self) -> None:
        self._leading = False
        self._ttl: dict[int, int] = {}
        self._expiry: dict[int, float] = {}
        self._revoking: dict[int, float] = {}
        """When `expired` is to return it again."""
        self._queue: list[tuple[float, int]] = []
        """(not over before, id). A keep-alive leaves the old row in place, which is corrected when its time comes."""

    @property
    def leading(self) -> bool:
        return self._leading

    def promote(self, leases: Iterable[tuple[int, int]], now: float, extend: float = 0.0) -> None:
        """This member has become leader; `leases` are all (id, ttl). `extend`: more seconds, since the former leader
        may have answered keep-alives while it was being replaced."""
        self._leading = True
        self._ttl = dict(leases)
        self._expiry = {id: now + ttl + extend for id, ttl in self._ttl.items()}
        self._revoking = {}
        self._queue = [(expiry, id) for id, expiry in self._expiry.items()]
        heapify(self._queue)

    def demote(self) -> None:
        """This member leads no more."""
        self._leading = False
        self._ttl, self._expiry, self._revoking, self._queue = {}, {}, {}, []

    def update(self, changes: Iterable[tuple[int, int]], now: float) -> None:
        """`changes`: from `Leases.take_changes`."""
        if not self._leading:
            return
        for id, ttl in changes:
            self._revoking.pop(id, None)
            if not ttl:
                self._ttl.pop(id, None)
                self._expiry.pop(id, None)
                continue
            self._ttl[id], self._expiry[id] = ttl, now + ttl
            heappush(self._queue, (now + ttl, id))

    def keepalive(self, id: int, now: float) -> int:
        """Another full TTL from `now` on; its seconds. StatusError NotLeader, or NotFound if the lease is over, even if
        its revocation is not applied yet (etcd: Renew waits for that and then finds no lease)."""
        self._check_leading()
        ttl = self._ttl.get(id)
        if ttl is None or id in self._revoking or self._expiry[id] <= now:
            raise StatusError("NotFound", f"requested lease {id} not found", {"lease": id})
        self._expiry[id] = max(self._expiry[id], now + ttl)
        return ttl

    def remaining(self, id: int, now: float) -> float:
        """Seconds, 0 when it is over. StatusError NotLeader or NotFound."""
        self._check_leading()
        expiry = self._expiry.get(id)
        if expiry is None:
            raise StatusError("NotFound", f"requested lease {id} not found", {"lease": id})
        return max(0.0, expiry - now)

    def _check_leading(self) -> None:
        if not self._leading:
            raise StatusError("NotLeader", "only the leader knows how long a lease lasts")

    def expired(self, now: float) -> list[int]:
        """Ids of leases to revoke, the oldest expiry first; each again after `RETRY`."""
        found: list[int] = []
        queue = self._queue
        while queue and queue[0][0] <= now and len(found) < MOST:
            _, id = heappop(queue)
            expiry = self._expiry.get(id)
            if expiry is None:
                continue
            if expiry > now:
                heappush(queue, (expiry, id))
                continue
            # This compares the very number that is in the queue. `now + RETRY - now` can round to less than RETRY,
            # and the lease would then lose its only row, and never be revoked.
            if now >= self._revoking.get(id, -inf):
                self._revoking[id] = now + RETRY
                found.append(id)
                heappush(queue, (now + RETRY, id))
        return found

    def deadline(self) -> float:
        """When `expired` may have something to return, or earlier; `inf` for never."""
        return self._queue[0][0] if self._queue else inf
