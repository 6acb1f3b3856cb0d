"""Keeps a cache up to date: one list, then a watch from its revision on. A broken watch resumes where it ended; if its
revision is too old, the reflector lists again.

The cache never goes back in time: every list and watch requires at least the last seen revision, so a lagging apiserver
waits, or the client uses the next one. The first list reads the store's latest state, not an apiserver's cache: a
kubelet that restarts would otherwise start pods again that were deleted meanwhile (kubernetes/kubernetes#59848).
"""

from __future__ import annotations

import asyncio
from contextlib import suppress

from cluster._base.backoff import Backoff
from cluster._base.errors import StatusError
from cluster._kubernetes.client.client import Client

MIN_BACKOFF, MAX_BACKOFF = 0.1, 5.0
"""Seconds between attempts when no apiserver serves."""


class Reflector:
    def __init__(self, client: Client) -> None:
        self.client = client
        self.revision = 0
        """The cache has all changes up to this revision; 0 before the first list."""
        self._synced = asyncio.Event()
        self.relist = True

    @property
    def has_synced(self) -> bool:
        """Whether the first list is in the cache."""
        return self._synced.is_set()

    async def wait_synced(self) -> None:
        await self._synced.wait()

    async def run(self) -> None:
        """For ever. Retries after errors that may pass or may not affect another apiserver; raises others."""
        loop, rng = asyncio.get_running_loop(), self.client.rpc.host.rng
        backoff = Backoff(MIN_BACKOFF, MAX_BACKOFF)
        delays = backoff.delays(rng)
        reported = ""
        while True:
            started = loop.time()
            try:
                if self.relist:
                    await self._list()
                await self._watch_until_left_behind()
            except StatusError as error:
                if error.reason in ("Expired", "Compacted"):
                    self.client.rpc.host.mark("watch-relisted")
                    self.relist = True
                elif not error.retry and error.reason not in ("Timeout", "InternalError"):
                    raise  # an invalid selector or unknown kind stays one
                elif error.reason == "InternalError" and error.definite and error.message != reported:
                    reported = error.message
                    self.client.rpc.host.note("watch-failed", {"error": reported})
            if loop.time() - started > MAX_BACKOFF:
                delays = backoff.delays(rng)  # it went well for a while
            await asyncio.sleep(next(delays))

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
        self.relist = False
        self._synced.set()
