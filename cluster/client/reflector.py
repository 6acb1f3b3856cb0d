"""Keeps a cache up to date: one list, then a watch from its revision on. `watch_retries.py` decides how it goes
on when either fails.

The cache never goes back in time: every list and watch requires at least the last seen revision, so a lagging apiserver
waits, or the client uses the next one. The first list reads the store's latest state, not an apiserver's cache: a
kubelet that restarts would otherwise start pods again that were deleted meanwhile (kubernetes/kubernetes#59848).

The exception is a store that was restored to an earlier revision. As in client-go, a component then keeps watching
from its own revision, and so misses every change until the store has passed it. Only if it has to list anyway, and its
revision is refused, does it take the store's latest state. A tool does that at once, to show what is there.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.client.watch_retries import EXPIRED, Attempt, Retry, RetryPolicy, WatchRetries

MIN_BACKOFF, MAX_BACKOFF = 0.1, 5.0
"""The most seconds that a tool waits after its first failure, and after any."""
PROMPT = RetryPolicy(1.0, Backoff(MIN_BACKOFF / 2, MAX_BACKOFF / 2), MAX_BACKOFF, relists=False)
"""The policy of tools that show or record a cluster. They have to be back soon, and to miss no event."""


class Reflector:
    def __init__(self, client: Client) -> None:
        self.client = client
        self.revision = 0
        """The cache has all changes up to this revision; 0 before the first list."""
        self._synced = asyncio.Event()
        self.relist = True
        self.policy = PROMPT
        self._retries: WatchRetries | None = None
        self._pause: asyncio.Timeout | None = None
        self._reported = ""
        self._is_unserved = False
        """Whether the last list or watch has failed because no apiserver could serve it."""
        self._is_ahead = False
        """Whether the last list or watch has failed because the store has not reached `revision`."""
        self._has_store_timed_out = False
        self._went_back = False
        """Whether the coming list is of a restored store, so that the cache's revisions mean nothing any more."""

    @property
    def has_synced(self) -> bool:
        """Whether the first list is in the cache."""
        return self._synced.is_set()

    async def wait_synced(self) -> None:
        await self._synced.wait()

    async def run(self) -> None:
        """For ever. Retries after errors that may pass or may not affect another apiserver; raises others."""
        retries = self.client.rpc.host.routine.without_quorum()
        while True:
            retry = await self._list_and_watch()
            self.relist |= retry.relist
            is_in_vain = self._is_unserved and retry.after > 0 and retries.is_skipping()
            try:
                with suppress(TimeoutError):
                    async with asyncio.timeout(None) as self._pause:
                        await (retries.sleep if is_in_vain else asyncio.sleep)(retry.after)
            finally:
                self._pause = None

    def forget_sync(self) -> None:
        """Makes it wait for a new list, after a time in which it has not run."""
        self._synced.clear()
        self.relist = True

    def forget_failures(self) -> None:
        """Ends a back-off at once, and lets the next one begin with the shortest wait."""
        self._retries = None
        if self._pause is not None and not self._pause.expired():
            self._pause.reschedule(asyncio.get_running_loop().time())

    def _failures(self) -> WatchRetries:
        if self._retries is None:
            self._retries = WatchRetries(self.policy, len(self.client.servers.names), self.client.rpc.host.rng)
        return self._retries

    async def _list_and_watch(self) -> Retry:
        now = asyncio.get_running_loop().time
        if self.relist and await self._reason_of_failure(self._list):
            if self._is_ahead:
                return self._begin_anew()
            if self._has_store_timed_out and not self.revision:
                return self._failures().after_first_list_timed_out()
            return self._failures().after_failed_list(now())
        started, revision = now(), self.revision
        reason = await self._reason_of_failure(self._watch_until_left_behind)
        if self._is_ahead and not self.policy.relists:
            return self._begin_anew()
        return self._failures().after_watch(Attempt(reason, now() - started, self.revision > revision), now())

    def _begin_anew(self) -> Retry:
        """The next list asks for the store's latest state, and replaces all that the cache has."""
        self.revision, self._went_back = 0, True
        return Retry(0.0, relist=True)

    async def _reason_of_failure(self, step: Callable[[], Awaitable[None]]) -> str:
        """Runs the step, and returns the reason of its error, or "". Raises an error that would never pass."""
        self._is_unserved = self._is_ahead = False
        try:
            await step()
        except StatusError as error:
            self._is_unserved = error.reason not in EXPIRED
            self._has_store_timed_out = error.reason == "Timeout" and bool(error.details.get("storeFailed"))
            self._is_ahead = bool(self.revision and error.details.get("aheadOfStore"))
            if error.reason in EXPIRED:
                self.client.rpc.host.mark("watch-relisted")
            elif not error.retry and error.reason not in ("Timeout", "InternalError"):
                raise  # an invalid selector or unknown kind stays one
            elif error.reason == "InternalError" and error.definite and error.message != self._reported:
                self._reported = error.message
                self.client.rpc.host.note("watch-failed", {"error": error.message})
            return error.reason
        return ""

    async def _watch_until_left_behind(self) -> None:
        """An apiserver that is cut off from the store keeps its watches alive, without events. So a watch ends when it
        stands still while the client's requests are served elsewhere (Kubernetes: OnHeartbeatFailure)."""
        loop, watchers = asyncio.get_running_loop(), self.client.servers.watchers[self.client.server]
        revision, since, limit = -1, 0.0, asyncio.timeout(None)

        def served_elsewhere() -> None:
            nonlocal revision, since
            if revision != self.revision:
                revision, since = self.revision, loop.time()
            elif loop.time() - since > self.client.timeout and limit.when() is None:
                self.client.rpc.host.mark("watch-left-behind")
                limit.reschedule(loop.time())

        watchers.append(served_elsewhere)
        try:
            with suppress(TimeoutError):
                async with limit:
                    await self._watch()
        finally:
            watchers.remove(served_elsewhere)

    async def _list(self) -> None:
        raise NotImplementedError

    async def _watch(self) -> None:
        raise NotImplementedError

    def _mark_synced(self, revision: int) -> None:
        self.revision = max(self.revision, revision)
        self.relist = self._went_back = False
        self._synced.set()
