"""Long runs free the memory of killed hosts, and go as they would have without that."""

import asyncio
import gc
from math import inf

from cluster.journal.records import JOURNAL_SPOOLING
from cluster.sim import SimWorld
from cluster.sim import world as sim_world
from cluster.sim.disk import SimDisk
from cluster.world.interface import Spec

MEMBERS = ("store-0", "store-1", "store-2")


def disks():
    return sum(type(each) is SimDisk for each in gc.get_objects())


def run_with_kills():
    async def scenario(world):
        for name in MEMBERS:
            await world.start(name, name, Spec("store.member:run", {"members": MEMBERS}))
        for kill in range(30):
            await asyncio.sleep(3)
            await world.restart(MEMBERS[kill % 3])
        return disks()

    gc.collect()
    before = disks()
    with SimWorld(0) as world:
        return world.run(scenario(world)) - before, world.digest()


def test_killed_hosts_are_freed_without_a_trace(monkeypatch):
    kept, digest = run_with_kills()
    assert kept == len(MEMBERS)
    monkeypatch.setattr(sim_world, "RELEASE_INTERVAL", inf)
    assert run_with_kills() == (33, digest)


def test_a_run_with_a_long_journal_frees_even_a_single_killed_host(monkeypatch):
    monkeypatch.setattr(sim_world, "RELEASE_BOOTS", inf)
    kept, digest = run_with_kills()
    assert kept == 33
    monkeypatch.setattr(JOURNAL_SPOOLING, "in_memory", 1000)
    assert run_with_kills() == (len(MEMBERS), digest)
