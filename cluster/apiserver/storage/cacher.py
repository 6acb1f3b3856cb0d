"""Keeps the watch cache up to date with one watch of the store, publishes the changes, and lets requests wait for them.

The watch covers the whole store, keys that are no objects too: every write then moves the cache's revision on, and a
request that waits for one does not have to wait for the next progress notification.

The watch needs a leader. When it has failed for want of one for `store_watch_retry`, the cache is *reinitializing*: all
watches end, and nothing is read from it until it has been filled again. An unreachable member is just waited for.

A store that is restored to an earlier revision goes unnoticed, as in Kubernetes. The watch waits for a revision that
the store has yet to reach, and the cache passes for fresh, since it is not behind. Only a restore that marks the old
revisions as compacted ends the watch, and so has the cache filled again.
"""

import asyncio
from contextlib import suppress
from heapq import heappop, heappush
from math import inf

from cluster.apiserver import errors
from cluster.apiserver.change_notes import ChangeNotes
from cluster.apiserver.storage.broadcaster import WatchBroadcaster
from cluster.apiserver.storage.coalesced_read import CoalescedRead
from cluster.apiserver.storage.member_monitor import MemberState
from cluster.apiserver.storage.objects import ObjectStorage, decode
from cluster.apiserver.storage.watch_cache import StoreEvent, WatchCache
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.world.host import Host
from store.client.client import WatchBatch

EVERYTHING, NO_END = b"\0", b"\0"
"""The range of all keys."""
PAUSE, LONGEST_PAUSE = 0.05, 1.0
"""Seconds before the next member is watched."""
BACKOFF = Backoff(PAUSE, LONGEST_PAUSE)
MAX_LAG = 0.05
"""Seconds: a cache that is further behind is slower than a read of the store."""


class Cacher:
    """`timeout`: seconds that a wait for a revision may take before the watched member counts as lagging, and the next
    one is watched. `trace`: note the cache's revisions in the journal, for experiments."""

    def __init__(
        self,
        host: Host,
        storage: ObjectStorage,
        cache: WatchCache,
        broadcaster: WatchBroadcaster,
        *,
        timeout: float,
        trace: bool = False,
    ) -> None:
        self._host = host
        self._storage = storage
        self._cache = cache
        storage.cached_revision = lambda: cache.revision
        self._broadcaster = broadcaster
        self._timeout = timeout
        self._trace = trace
        self.change_notes = ChangeNotes(host, cache)
        self._filled = asyncio.Event()
        self._waiting: list[tuple[int, int, asyncio.Future[None]]] = []
        self._unwritten: set[int] = set()
        """Revisions that clients have waited for although the store had not reached them."""
        self._count = 0
        self._reading: asyncio.Timeout | None = None
        self._revisions = CoalescedRead(storage.revision)
        self._freshness = CoalescedRead(self._is_fresh)
        self._withheld_batches: list[WatchBatch] = []
        """Batches that have arrived while the cache is frozen by a fault."""
        self._timing, self._monitor = storage.connection.timing, storage.connection.monitor
        self._first_no_leader = self._last_no_leader = -inf
        self._reinitializing_since: float | None = None
        host.links.on_change(self._resume)

    @property
    def filled(self) -> bool:
        return self._filled.is_set()

    @property
    def reinitializing(self) -> bool:
        return self._reinitializing_since is not None

    def require_initialized(self) -> None:
        """Raises TooManyRequests while the cache is reinitializing."""
        if self._reinitializing_since is not None:
            raise errors.reinitializing(asyncio.get_running_loop().time() - self._reinitializing_since)

    def on_no_leader(self) -> None:
        """Called again and again while the watched member has no leader."""
        if self.reinitializing or not self.filled:
            return
        now, patience = asyncio.get_running_loop().time(), self._timing.store_watch_retry
        if self._monitor is not None and not self._monitor.required:
            self._interrupt_watch()  # another member may have one
            if now - self._storage.connection.answered_at < patience:
                return
        # As in client-go, failures are forgotten only after twice that time without any. So a second outage soon after
        # a first ends the watches sooner.
        if now - self._last_no_leader >= 2 * patience:
            self._first_no_leader = now
        self._last_no_leader = now
        if now - self._first_no_leader > patience:
            self._reinitializing_since, self._last_no_leader = now, -inf
            self._host.note("watch-cache", {"event": "no-leader", "revision": self._cache.revision})
            self._host.mark("watch-cache-without-leader")
            self._broadcaster.close(errors.watch_terminated())
            self._interrupt_watch()

    async def run(self, prefer: str) -> None:
        """For ever. `prefer`: the member to watch first, "" for any."""
        members = self._storage.store.members
        member = prefer if prefer in members else members[0]
        while True:
            await self._fill()
            member = await self._follow(member)
            if self.reinitializing:
                continue
            self._host.note("watch-cache", {"event": "compacted", "revision": self._cache.revision})
            self._host.mark("watch-cache-refilled")
            self._filled.clear()

    async def ready(self) -> None:
        """Wait until the cache is filled, without a timeout."""
        await self._filled.wait()

    async def wait_for_revision(self, revision: int) -> None:
        """Wait until the cache has everything up to `revision`, without a timeout."""
        await self._filled.wait()
        while self._cache.revision < revision or self.reinitializing:
            self._count += 1
            future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            heappush(self._waiting, (revision, self._count, future))
            timer = asyncio.get_running_loop().call_later(self._timeout, self._leave_lagging_member, revision)
            try:
                await future
            finally:
                timer.cancel()

    async def catch_up(self, revision: int, timeout: float) -> None:
        """Waits for a revision that a client has named. Raises Timeout, or ServiceUnavailable if the cache is empty.

        After half of the time it asks the store, so that the error can say whether that revision exists at all."""
        if self.filled and not self.reinitializing and self._cache.revision >= revision:
            return
        loop = asyncio.get_running_loop()
        questions: list[asyncio.Task[bool]] = []
        timer = loop.call_later(
            timeout / 2, lambda: questions.append(loop.create_task(self._is_ahead_of_store(revision, timeout / 2)))
        )
        try:
            async with asyncio.timeout(timeout):
                await self.wait_for_revision(revision)
        except TimeoutError:
            if not self.filled:
                raise errors.not_ready() from None
            is_ahead = any(question.done() and question.result() for question in questions)
            raise errors.too_new(revision, self._cache.revision, is_ahead_of_store=is_ahead) from None
        finally:
            timer.cancel()
            for question in questions:
                question.cancel()

    async def _is_ahead_of_store(self, revision: int, timeout: float) -> bool:
        if not self.filled or self.reinitializing or self._host.faults.is_cache_frozen():
            return False
        try:
            newest = await self._storage.revision(timeout)
        except StatusError:
            return False
        self._unwritten = {each for each in (*self._unwritten, revision) if each > newest}
        return revision > newest

    async def fresh(self, timeout: float) -> None:
        """Wait until the cache is as new as the store is now. Concurrent calls share one read of the store's
        revision."""
        await self._filled.wait()
        if self._host.faults.is_cache_frozen():
            return  # the fault is that old state is served as the newest
        await self.wait_for_revision(await self._read_shared(self._revisions, timeout))

    async def try_wait_until_fresh(self, timeout: float) -> bool:
        """As `fresh`, but False if that takes longer than MAX_LAG, or the cache is frozen by a fault."""
        if not self._filled.is_set():
            await self._filled.wait()
        if self._host.faults.is_cache_frozen() or self.reinitializing:
            return False
        return await self._read_shared(self._freshness, timeout)

    async def _read_shared[T](self, shared: CoalescedRead[T], timeout: float) -> T:
        """A shared read has the timeout of one of its callers. So each is short, and is repeated if need be.

        A slow store would answer none of those in time, so there the caller goes on with a long read of its own."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + min(timeout, self._timing.store_read_timeout)
        attempt = min(timeout, self._timeout)
        try:
            return await shared.read(attempt)  # nearly always the only one, and it needs no timer
        except StatusError as error:
            failure = error
        with suppress(TimeoutError):
            async with asyncio.timeout_at(deadline):
                while failure.reason == "Timeout":
                    await asyncio.sleep(PAUSE)
                    try:
                        if self._storage.connection.is_slow:
                            return await shared.read_alone(deadline - loop.time())
                        return await shared.read(attempt)
                    except StatusError as error:
                        failure = error
        raise failure

    async def _is_fresh(self, timeout: float) -> bool:
        revision = await self._storage.revision(timeout)
        if self._storage.is_behind_cache:
            return False  # it has missed a restore, and stays wrong when the store has passed it
        if self._cache.revision >= revision:
            return True
        try:
            async with asyncio.timeout(MAX_LAG):
                await self.wait_for_revision(revision)
        except TimeoutError:
            return False
        return True

    async def _fill(self) -> None:
        delays = BACKOFF.delays()
        while True:
            try:
                revision, objects = await self._storage.load_lazily(self._timeout)
                break
            except StatusError as error:
                self._host.note("watch-cache", {"event": "not-filled", "error": str(error)})
                self._host.mark("apiserver-without-store")
            await asyncio.sleep(next(delays))
        self._withheld_batches.clear()
        self._cache.reset(revision, objects)
        self._storage.is_behind_cache = False
        if self.reinitializing:
            self._reinitializing_since = None
            # The apiserver's own controllers still watch, and have to look at what has changed meanwhile.
            self._broadcaster.close(errors.watch_terminated())
        self._filled.set()
        self._wake()

    async def _follow(self, member: str) -> str:
        """Watches member after member until the cache has to be filled again, and returns the member to continue with.
        The members may change meanwhile."""
        loop = asyncio.get_running_loop()
        delays = BACKOFF.delays()
        while not self.reinitializing:
            started = loop.time()
            try:
                await self._watch(member)
            except StatusError as error:
                if error.reason in ("Compacted", "Expired"):
                    self._broadcaster.close(
                        errors.too_old(self._cache.revision, int(error.details.get("compacted", 0)))
                    )
                    return member
                self._host.note("watch-cache", {"event": "broken", "member": member, "error": str(error)})
            except TimeoutError:
                if self.reinitializing:
                    break
                self._host.note("watch-cache", {"event": "lags", "member": member})
                self._host.mark("watch-cache-lags")
            member = await self._next_member(member)
            if loop.time() - started > LONGEST_PAUSE:
                delays = BACKOFF.delays()
            await asyncio.sleep(next(delays))
        return member

    async def _next_member(self, member: str) -> str:
        if self._monitor is not None:
            self._monitor.invalidate()
            await self._monitor.wait_for(MemberState.LEADERLESS, None)
            if self._monitor.required:
                return self._monitor.required
        members = self._storage.store.members
        at = members.index(member) if member in members else -1
        return members[(at + 1) % len(members)]

    async def _watch(self, member: str) -> None:
        if self._monitor is not None:
            self._monitor.watched = member
        seen = self._withheld_batches[-1].revision if self._withheld_batches else self._cache.revision
        watch = self._storage.store.watch(EVERYTHING, NO_END, revision=seen + 1, member=member)
        try:
            async with asyncio.timeout(None) as self._reading, watch as batches:
                async for batch in batches:
                    if batch.events and not self._host.has_selective_faults():
                        self._storage.connection.note_change()
                    self._take(batch)
        finally:
            self._reading = None

    def report_stale_read(self, user: str, verb: str, kind: str) -> None:
        """The cache was read: evidence for the fault if it is frozen."""
        if self._withheld_batches:
            self._host.faults.record_stale_read(user, verb, kind, any(batch.events for batch in self._withheld_batches))

    def _resume(self) -> None:
        """Called when faults have changed."""
        if self._withheld_batches and not self._host.faults.is_cache_frozen():
            late, self._withheld_batches = self._withheld_batches, []
            for batch in late:
                self._take(batch)

    def _take(self, batch: WatchBatch) -> None:
        if self._host.faults.is_cache_frozen():
            self._withheld_batches.append(batch)
            for event in batch.events:
                if (held := decode(event.kv.key, None, event.kv.mod_revision)) is not None:
                    self._host.faults.record_stale_read(self._host.name, "event", held.kind, True)
            return
        self._resume()
        arrived: list[StoreEvent] = []
        for event in batch.events:
            value = None if event.deleted else event.kv.value
            found = self._storage.decode_event(event.kv.key, value, event.kv.mod_revision)
            if found is not None:
                arrived.append(found)
        changes = self._cache.apply(batch.revision, arrived, self._host.clock.monotonic())
        for each in arrived:
            if each.unreadable:
                self._close_unreadable_kind(each)
        if changes:
            if self._trace:
                self._host.note("cached", {"revision": batch.revision})
            self.change_notes.witness(changes)
            self._broadcaster.publish(changes, self._host.faults.drops_event)
        self._wake()

    def _close_unreadable_kind(self, arrived: StoreEvent) -> None:
        """End the watches of a kind with an unreadable object, because they would miss events."""
        kind = self._cache.kind_of(arrived)
        error = errors.unreadable(kind, arrived.key, arrived.unreadable)
        self._host.note("watch-cache", {"event": "unreadable", "kind": kind, "key": arrived.key, "error": str(error)})
        self._broadcaster.close_kind(kind, error)

    def _wake(self) -> None:
        while self._waiting and self._waiting[0][0] <= self._cache.revision:
            future = heappop(self._waiting)[2]
            if not future.done():
                future.set_result(None)

    def _leave_lagging_member(self, revision: int) -> None:
        """A wait took too long: the watched member lags, so watch another one."""
        if self._withheld_batches or revision in self._unwritten:
            return  # not the member's fault
        if self._cache.revision < revision:
            self._interrupt_watch()

    def _interrupt_watch(self) -> None:
        if self._reading is not None and not self._reading.expired():
            self._reading.reschedule(asyncio.get_running_loop().time())
