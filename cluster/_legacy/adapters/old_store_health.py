"""The periodic probe of the store that /readyz once reported."""

import asyncio

from cluster._base.errors import StatusError
from cluster._kubernetes.apiserver.storage.objects import ObjectStorage
from cluster._kubernetes.apiserver.storage.watch_cache import WatchCache

INTERVAL = 0.2
TIMEOUT = 0.5
"""Seconds for a linearizable read. A lost store shows after two intervals and this, at the latest."""


class StoreHealth:
    """Writes that arrive in the cache prove that the store has a quorum, so only a quiet store is probed."""

    def __init__(self, storage: ObjectStorage, cache: WatchCache) -> None:
        self._storage = storage
        self._cache = cache
        self.healthy = True

    async def run(self) -> None:
        while True:
            seen = self._cache.revision
            await asyncio.sleep(INTERVAL)
            self.healthy = self._cache.revision > seen or await self._probe() or self._cache.revision > seen

    async def _probe(self) -> bool:
        try:
            await self._storage.revision(TIMEOUT)
        except StatusError:
            return False
        return True
