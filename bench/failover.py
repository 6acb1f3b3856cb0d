"""kill -9 of the store's leader to the next acknowledged write, on real processes."""

import asyncio
import time

from bench.boot import NAME, launch
from bench.first_write import first_write
from bench.rows import Options, Row, row
from capstan.cap.clients import find_leader
from capstan.connection.running_cluster import RunningCluster
from cluster.base.errors import StatusError
from cluster.topology import members
from store.client.client import StoreClient


async def _trial(running: RunningCluster, store: StoreClient, number: int) -> float:
    """Milliseconds from the kill to the acknowledgement of a write that was sent after it."""
    found = await find_leader(store, members(running.spec))
    assert found is not None, "the store has no leader"
    leader = found.name
    await store.put(b"/bench/failover", b"before")
    began = time.monotonic()
    await running.world.crash(leader)
    took = await first_write(lambda n: store.put(b"/bench/failover", b"%d/%d" % (number, n), timeout=2.0), began)
    await running.world.restart(leader)
    await _caught_up(running, store)
    return took


async def _caught_up(running: RunningCluster, store: StoreClient) -> None:
    """Until every member has what the leader has."""
    names = members(running.spec)
    for _ in range(400):
        try:
            revision = await store.revision()
            if await find_leader(store, names) and all([(await store.hash(m, revision)) for m in names]):
                return
        except StatusError:
            pass
        await asyncio.sleep(0.05)


async def _measure(trials: int) -> list[float]:
    async with RunningCluster.named(NAME) as running:
        store = StoreClient(await running.rpc(), members(running.spec))
        await _caught_up(running, store)  # also connects, which takes longer than `find_leader` waits
        return [await _trial(running, store, i) for i in range(trials)]


def run(options: Options) -> list[Row]:
    launch("up")
    try:
        values = asyncio.run(_measure(options.times(20)))
    finally:
        launch("down", "--wipe")
    return [row("failover", "kill -9 of the store leader to the next acknowledged write", values, "ms")]
