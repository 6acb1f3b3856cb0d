"""Holds back a member's watches and clients as etcd does while its disk is slow.

etcd has two things that we lack. It keeps its keys in a database, the backend, which it commits a tenth of a second
after a change, and at once after the end of a lease. A commit takes two syncs, and meanwhile nothing is applied or
read. And a follower forwards its clients' requests to the leader, but only between two syncs of its log. Our keys are
in memory and our clients call the leader, so this module reckons both waits from the syncs of the log, and an apiserver
waits for them beside its request (cluster/apiserver/storage/slow_member.py).

Nothing here touches Raft or the state, so it can only delay an answer. While syncs are brief, it delays nothing.

With syncs of 1 s and steady writes, a commit lasts from 0.1 to 2.1 s and the next from 2.2 to 4.2 s. An entry that is
applied at 2.5 s reaches the watches, and its writer, at 4.2 s. If a lease has ended at 2.3 s, its writer waits for
that commit too, until 6.2 s.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from contextlib import suppress

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc
from store.server.commands import ArraySchema
from store.server.state_machine import StateMachine
from store.slow_disk import FORWARD, READABLE

BATCH_INTERVAL = 0.1
"""Seconds between a change and the commit of the backend (etcd: --backend-batch-interval)."""
SYNCS_PER_COMMIT = 2
"""bbolt syncs the changed pages, and then the page that points to them."""

_REVISION = ArraySchema(READABLE, revision=int)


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
        self._has_changes = False
        self._is_committing = False
        self._applied = self._readable = machine.space.revision
        self._leases: set[int] = set()
        self._lease_ends: deque[int] = deque()
        """The revision before each end of a lease that still needs its commit."""
        self._commits: asyncio.Task[None] | None = None
        self._published = asyncio.Event()

    def register(self, rpc: Rpc) -> None:
        rpc.serve(FORWARD, self._await_forwarding)
        rpc.serve(READABLE, self._await_readable)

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
        _wake(self._sync_ended)
        if not self._are_syncs_slow():
            _wake(self._has_recovered)

    def note_change(self) -> None:
        """The member has applied entries, or installed a snapshot."""
        self._has_changes = True
        if self._are_syncs_slow():
            self._note_leases()
            self._commits = self._commits or self._loop.create_task(self._commit_backend())
        self._applied = self._machine.space.revision
        if not self._is_committing:
            self._show_changes(self._applied)

    def _note_leases(self) -> None:
        before, self._leases = self._leases, {lease.id for lease in self._machine.leases}
        self._lease_ends += [self._applied] * len(before - self._leases)

    def _show_changes(self, revision: int) -> None:
        self._readable = max(self._readable, revision)
        self._publish()
        _wake(self._published)

    async def _commit_backend(self) -> None:
        await asyncio.sleep(BATCH_INTERVAL)
        while self._has_changes and self._are_syncs_slow():
            self._has_changes, self._is_committing = False, True
            self._lease_ends.clear()
            await self._sync_backend()
            while self._lease_ends and self._are_syncs_slow():
                self._show_changes(self._lease_ends.popleft())
                await self._sync_backend()
            self._is_committing = False
            self._show_changes(self._applied)
            await asyncio.sleep(BATCH_INTERVAL)
        self._commits = None

    async def _sync_backend(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(SYNCS_PER_COMMIT * min(self._durations)):
                await self._has_recovered.wait()

    async def _await_forwarding(self, request: Request) -> None:
        """A follower takes the request after the sync that is under way, and sends it after the next one."""
        await self._await_followers_sync()
        await self._await_followers_sync()

    async def _await_readable(self, request: Request) -> None:
        _REVISION.check(request.body)
        (revision,) = request.body
        try:
            async with asyncio.timeout_at(request.deadline or None):
                await self._await_followers_sync()  # only then does it take the leader's answer
                if self._is_committing:
                    await self._published.wait()
                while self._readable < revision:
                    await self._published.wait()
        except TimeoutError:
            raise StatusError("Timeout", f"revision {revision} is not applied yet") from None

    async def _await_followers_sync(self) -> None:
        if self._sync_began is not None and self._is_forwarding:
            await self._sync_ended.wait()


def _wake(event: asyncio.Event) -> None:
    event.set()
    event.clear()
