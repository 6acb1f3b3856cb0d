"""A simulated disk whose durable bytes are compressed behaves as one whose bytes are not."""

import asyncio
from random import Random

from cluster.sim import SimWorld
from cluster.sim.disk import _SHELF, DiskState, SimDisk


async def story(seed, *, shelves):
    """Returns what random operations on a file have shown, and the most shelves that it had."""
    rng, state, seen, most = Random(seed), DiskState(Random(seed)), [], 0
    disk = SimDisk(state)
    for _ in range(80):
        disk.append("log", rng.randbytes(40) * rng.choice((1, 20, _SHELF // 50)))
        disk.reserve("log", rng.randrange(2 * disk.size("log")))
        syncing = asyncio.ensure_future(disk.sync("log"))
        await asyncio.sleep(0)
        disk.append("log", b"not synced" * 200)
        if shelves:
            state.shelve()
        most = max(most, len(state.files["log"].shelves))
        await syncing
        seen.append(hash(disk.read_at("log", rng.randrange(disk.size("log") + 9), rng.choice((7, 2 * _SHELF)))))
        if rng.random() < 0.1:
            await disk.truncate("log", rng.randrange(disk.size("log")))
        elif rng.random() < 0.3:
            disk.detach()
            state.crash()
            seen.append(hash(disk.read("log")))
            disk = SimDisk(state)
        seen.append((disk.size("log"), hash(disk.read("log"))))
    return seen, most


def test_shelves_change_nothing_that_a_host_can_see(seed):
    with SimWorld(seed) as world:
        expected, _ = world.run(story(seed, shelves=False))
        seen, most = world.run(story(seed, shelves=True))
    assert most >= 2
    assert seen == expected
