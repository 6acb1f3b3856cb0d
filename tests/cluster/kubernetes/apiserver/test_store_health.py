"""The check `store` of /readyz follows the store's quorum."""

import asyncio

from cluster._kubernetes.apiserver.storage.health import StoreHealth
from cluster._kubernetes.apiserver.storage.objects import ObjectStorage
from cluster._kubernetes.apiserver.storage.watch_cache import WatchCache
from cluster._world.interface import eventually
from tests.cluster.kubernetes.apiserver.real import on_real_store


def test_a_store_without_quorum_is_unhealthy_within_a_second(seed):
    async def scenario(real):
        health = StoreHealth(ObjectStorage(await real.scout()), WatchCache((), 1))
        probing = asyncio.ensure_future(health.run())
        await asyncio.sleep(2 + seed / 50)
        assert health.healthy
        for name in real.stores[:2]:
            await real.world.crash(name)
        await asyncio.sleep(1)
        assert not health.healthy
        await real.world.restart(real.stores[0])
        await eventually(lambda: health.healthy, within=15)
        probing.cancel()

    on_real_store(scenario, stores=3, seed=seed)
