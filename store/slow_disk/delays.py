"""Holds back a member's watches and clients as etcd does while its disk is slow.

etcd has two things that we lack. It keeps its keys in a database, the backend, which it commits a tenth of a second
after a change, and at once after each end of a lease. A commit takes two syncs, and meanwhile nothing is applied or
read. And a follower forwards its clients' requests to the leader, but only between two syncs of its log. Our keys are
in memory and our clients call the leader, so this module reckons both waits from the syncs of the log, and an apiserver
waits for them beside its request (cluster/apiserver/storage/slow_member.py).

Nothing here touches Raft or the state, so it can only delay an answer. While syncs are brief, it delays nothing.

With syncs of 1 s and steady writes, a commit lasts from 0.1 to 2.1 s and the next from 2.2 to 4.2 s. An entry that Raft
commits at 2.5 s reaches the watches, and its writer, at 4.2 s. If the leases of three apiservers have ended at 2.3 s,
its writer waits for three more commits, until 10.2 s. That is longer than a leader may take to renew its Lease.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc
from store.server.commands import ArraySchema
from store.server.state_machine import StateMachine
from store.slow_disk import APPLIED, FORWARD, READ_INDEX, UNLOCKED

BATCH_INTERVAL = 0.1
"""Seconds between a change and the commit of the backend (etcd: --backend-batch-interval)."""
SYNCS_PER_COMMIT = 2
"""bbolt syncs the changed pages, and then the page that points to them."""

_REMEMBERED = 16
"""So many batches are kept for `READ_INDEX`. A round of reads lasts for about five."""

_REVISION = ArraySchema(APPLIED, revision=int)
_SECONDS = ArraySchema(READ_INDEX, seconds=float)


@dataclass(frozen=True, slots=True)
class _Batch:
    """The entries that Raft has committed in one turn, which lead from one revision to another."""

    committed_at: float
    before: int
    after: int
    lease_ends: int
    grants: frozenset[int] = frozenset()
    early_expiries: list[int] = field(default_factory=list)
    """The times to live of those of its leases that have expired before the batch was applied."""


class DiskDelays:
    """A sync is slow if it takes more than `brief` seconds. `publish` sends the state's changes to the watches."""

    def __init__(self, brief: float, machine: StateMachine, publish: Callable[[], None]) -> None:
        self._brief = brief
        self._machine = machine
        self._publish = publish
        self._loop = asyncio.get_running_loop()
        self._durations = deque((0.0, 0.0), maxlen=2)
        """The shorter of the last two syncs counts, since one stall says nothing about the next sync."""
        self._sync_began: float | None = None
        self._sync_ended = asyncio.Event()
        self._has_recovered = asyncio.Event()
        self._is_forwarding = False
        self._last_sync = (0.0, 0.0)
        """When the last sync that took time began and ended."""
        self._has_changes = False
        self._is_locked = False
        self._unlocked = asyncio.Event()
        self._committed = self._applied = machine.space.revision
        """The revision that Raft has reached, and the one that etcd's backend would have."""
        self._leases: dict[int, int] = {}
        """The time to live of each lease, by its id."""
        self._unapplied: deque[_Batch] = deque()
        self._recent: deque[_Batch] = deque(maxlen=_REMEMBERED)
        self._backend: asyncio.Task[None] | None = None
        self._has_applied = asyncio.Event()

    def register(self, rpc: Rpc) -> None:
        rpc.serve(FORWARD, self._await_forwarding)
        rpc.serve(READ_INDEX, self._read_index)
        rpc.serve(APPLIED, self._await_applied)
        rpc.serve(UNLOCKED, self._await_unlocked)

    @property
    def is_slow(self) -> bool:
        is_stalled = self._sync_began is not None and self._loop.time() - self._sync_began > self._brief
        return is_stalled or self._are_syncs_slow()

    def _are_syncs_slow(self) -> bool:
        return min(self._durations) > self._brief

    def begin_sync(self, *, is_leader: bool) -> None:
        self._sync_began = self._loop.time()
        self._is_forwarding = not is_leader

    def end_sync(self) -> None:
        """A sync that took no time needs no `begin_sync`."""
        began, self._sync_began = self._sync_began, None
        self._durations.append(0.0 if began is None else self._loop.time() - began)
        if began is not None:
            self._last_sync = (began, self._loop.time())
        _wake(self._sync_ended)
        if not self._are_syncs_slow():
            _wake(self._has_recovered)

    def note_change(self) -> None:
        """The member has applied entries, or installed a snapshot."""
        before, self._committed = self._committed, self._machine.space.revision
        if self._backend is None and not self._are_syncs_slow():
            self._leases.clear()  # following them would cost every turn
            self._apply(self._committed)
            return
        known, self._leases = self._leases, {lease.id: lease.ttl for lease in self._machine.leases}
        ends = sum(not self._postpone_expiry(id, ttl) for id, ttl in known.items() if id not in self._leases)
        batch = _Batch(self._commit_time(), before, self._committed, ends, frozenset(self._leases.keys() - known))
        self._recent.append(batch)
        self._hand_to_backend(batch)

    def _hand_to_backend(self, batch: _Batch) -> None:
        self._backend = self._backend or self._loop.create_task(self._run_backend())
        if self._is_locked or self._unapplied or batch.lease_ends:
            self._unapplied.append(batch)
        else:
            self._apply(batch.after)
        self._has_changes = True

    def _postpone_expiry(self, id: int, ttl: int) -> bool:
        """etcd counts a lease's time from when it applies the grant. Returns whether that is yet to come."""
        for batch in self._unapplied:
            if id in batch.grants and self._loop.time() - batch.committed_at >= ttl:
                batch.early_expiries.append(ttl)
                return True
        return False

    def _expire_late(self) -> None:
        if self._are_syncs_slow():
            self._hand_to_backend(_Batch(self._loop.time(), self._committed, self._committed, lease_ends=1))

    def _commit_time(self) -> float:
        """etcd's Raft counts acknowledgements during a sync too, and ours only after it. On average they have come in
        its middle."""
        began, ended = self._last_sync
        now = self._loop.time()
        return (began + ended) / 2 if now - ended < self._brief else now

    def _apply(self, revision: int) -> None:
        self._applied = revision
        self._publish()
        _wake(self._has_applied)

    async def _run_backend(self) -> None:
        """Commits at the end of each interval, and applies what has waited meanwhile, until nothing more comes."""
        while self._has_changes:
            await self._apply_waiting()
            await asyncio.sleep(BATCH_INTERVAL)
            self._has_changes = bool(self._unapplied)
            if not self._unapplied:  # otherwise the end of a lease has come, whose commit stands for this one
                await self._commit()
        self._backend = None

    async def _apply_waiting(self) -> None:
        while self._unapplied:
            for _ in range(self._unapplied[0].lease_ends):
                await self._commit()
            batch = self._unapplied.popleft()
            self._apply(batch.after)
            for ttl in batch.early_expiries:
                self._loop.call_later(ttl, self._expire_late)

    async def _commit(self) -> None:
        if not self._are_syncs_slow():
            return
        self._is_locked = True
        with suppress(TimeoutError):
            async with asyncio.timeout(SYNCS_PER_COMMIT * min(self._durations)):
                await self._has_recovered.wait()
        self._is_locked = False
        _wake(self._unlocked)

    async def _await_forwarding(self, request: Request) -> None:
        """A follower takes the request after the sync that is under way, and sends it after the next one."""
        await self._await_followers_sync()
        await self._await_followers_sync()

    async def _read_index(self, request: Request) -> int:
        _SECONDS.check(request.body)
        asked_at = self._loop.time() - request.body[0]
        return next((batch.before for batch in self._recent if batch.committed_at > asked_at), self._committed)

    async def _await_applied(self, request: Request) -> None:
        _REVISION.check(request.body)
        (revision,) = request.body
        try:
            async with asyncio.timeout_at(request.deadline or None):
                await self._await_followers_sync()  # only then does it take the leader's answer
                while self._applied < revision:
                    await self._has_applied.wait()
        except TimeoutError:
            raise StatusError("Timeout", f"revision {revision} is not applied yet") from None

    async def _await_unlocked(self, request: Request) -> None:
        """Readers that wait for the lock get it before the next commit does."""
        if self._is_locked:
            await self._unlocked.wait()

    async def _await_followers_sync(self) -> None:
        if self._sync_began is not None and self._is_forwarding:
            await self._sync_ended.wait()


def _wake(event: asyncio.Event) -> None:
    event.set()
    event.clear()
