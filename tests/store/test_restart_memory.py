"""A member that restarts holds its log in memory once, and keeps no entry that a snapshot covers."""

import gc
from random import Random

import pytest

from cluster.sim import SimWorld
from cluster.sim.disk import DiskState, SimDisk
from store.raft.messages import Configuration, Entry, HardState, SnapshotMeta
from store.wal import format as wal_format
from store.wal.log import WriteAheadLog
from store.wal.records import Replay, encode_batch
from tests.allocations import peak_of
from tests.store.workload import agree, seat, start


def batch(first, count, term=1):
    return encode_batch(HardState(term), [Entry(term, first + n, b"x" * 2000) for n in range(count)])


def test_a_compressed_segment_is_in_memory_once_while_it_is_replayed():
    async def write(disk):
        log, _ = await WriteAheadLog.open(disk, 16 << 20, None)
        for index in range(1, 2001):
            log.append(wal_format.BATCH, batch(index, 1), index)
        await log.sync()
        return log.total

    with SimWorld(0) as world:
        state, replay = DiskState(Random(0)), Replay(1990)
        size = world.run(write(SimDisk(state)))
        state.crash()
        state.shelve()
        _, peak = peak_of(world.run, WriteAheadLog.open(SimDisk(state), 16 << 20, replay.add))
    assert size < peak < 1.4 * size
    _, entries = replay.finish(SnapshotMeta(1990, 1, Configuration(())))
    assert [entry.index for entry in entries] == list(range(1991, 2001))


@pytest.mark.parametrize(
    ("batches", "expected", "needs_mark"),
    [
        ([(1, 3, 2)], [], True),
        ([(1, 5, 2)], [], False),
        ([(1, 7, 1)], [], True),
        ([(1, 7, 1), (3, 4, 2)], [6], False),
        ([(1, 7, 1), (5, 3, 2)], [6, 7], False),
        ([(1, 7, 2), (3, 1, 3)], [], True),
        ([(1, 8, 2), (6, 1, 3)], [6], False),
        ([(1, 3, 1), (6, 2, 2)], [6, 7], False),
    ],
)
def test_entries_are_overwritten_across_the_snapshot(batches, expected, needs_mark):
    replay = Replay(5)
    for each in batches:
        replay.add("wal", wal_format.Record(wal_format.BATCH, batch(*each), 0))
    _, entries = replay.finish(SnapshotMeta(5, 2, Configuration(())))
    assert ([entry.index for entry in entries], replay.needs_mark) == (expected, needs_mark)


def test_the_entries_that_a_member_recovered_are_freed_with_its_log():
    def held():
        gc.collect()
        return sum(type(each) is Entry and b"before the restart" in each.data for each in gc.get_objects())

    async def scenario(world):
        (name,) = await start(world, 1, snapshot_entries=30, retain_entries=0)
        store = await seat(world, "seat", 1)
        for _ in range(10):
            await store.put(b"k", b"before the restart")
        await world.crash(name)
        world._release()
        await world.restart(name)
        await agree(store)
        recovered = held()
        for _ in range(60):
            await store.put(b"k", b"after it")
        return recovered, held()

    with SimWorld(0) as world:
        assert world.run(scenario(world)) == (10, 0)
