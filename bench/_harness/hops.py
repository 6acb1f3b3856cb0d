"""The time line of one put and of its watch event, hop by hop, from the journals of a store of three and its client.

The journal has the time at which a host hands a message to the bus, and at which another gets it. So a hop includes
packing, ZeroMQ's thread on each side, encryption, TCP, and the time until each thread has a core.
"""

import asyncio
import statistics
from collections.abc import Iterable, Sequence
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from bench.processes import on_disk, sync_milliseconds
from bench.rows import Options, Row, row
from bench.store_cluster import OwnCluster
from bench.store_load import runner
from bench.store_workload import VALUE
from cluster.base.files.state_folder import BENCH_STORE, make_output_folder
from cluster.base.files.state_search import STATE
from cluster.journal.records import DELIVER, SEND, Record
from cluster.proc.journal import read_all
from cluster.proc.layout import Layout

_PUTS = 1000
_CLIENT, _LEADER, _FOLLOWER = "client", "leader", "follower"


class _Step(NamedTuple):
    """A record that ends a part of the time line: a host in this role has sent or got a message of this kind."""

    what: str
    role: str
    event: str
    kind: str


_UNTIL_COMMITTED = (
    _Step("", _CLIENT, SEND, "store.put"),
    _Step("from the client to the leader", _LEADER, DELIVER, "store.put"),
    _Step("the leader makes the entry", _LEADER, SEND, "raft.append"),
    _Step("to the first follower", _FOLLOWER, DELIVER, "raft.append"),
    _Step("a follower has synced it", _FOLLOWER, SEND, "raft.append-reply"),
    _Step("back to the leader, which has synced meanwhile", _LEADER, DELIVER, "raft.append-reply"),
)
_LINES = {
    "put": (
        *_UNTIL_COMMITTED,
        _Step("the leader commits and applies it", _LEADER, SEND, "store.put.reply"),
        _Step("the answer reaches the client", _CLIENT, DELIVER, "store.put.reply"),
    ),
    "event": (
        *_UNTIL_COMMITTED,
        _Step("the leader commits, applies and publishes it", _LEADER, SEND, "store.watch.item"),
        _Step("the event reaches the watcher", _CLIENT, DELIVER, "store.watch.item"),
    ),
}


def run(options: Options) -> list[Row]:
    folder = Path.cwd() / STATE / BENCH_STORE
    make_output_folder(folder)
    disk = row("store", "append of 4 KB and fdatasync", [1000 * sync_milliseconds(folder)], "us", on_disk(folder))
    with runner() as loop:
        rounds = [loop.run(_round(OwnCluster(folder))) for _ in range(options.times(5))]
    return [disk, *(row("store", what, [each[what] for each in rounds], "us") for what in rounds[0])]


async def _round(cluster: OwnCluster) -> dict[str, float]:
    try:
        await cluster.start_members()
        leader, store = await cluster.leader(), cluster.store
        for _ in range(_PUTS):
            await store.put(b"put", VALUE)
        async with store.watch(b"event", revision=await store.revision() + 1, progress=False, member=leader) as watch:
            for _ in range(_PUTS):
                await asyncio.sleep(0.005)
                await store.put(b"event", VALUE)
                await anext(aiter(watch))
        await asyncio.sleep(0.1)  # the journals are written a moment later
        records = sorted(read_all(Layout.of(cluster.folder)), key=lambda record: record[0])
    finally:
        await cluster.stop()
    opened = next(at for at, record in enumerate(records) if record[4:6] == (SEND, "store.watch"))
    return _medians("put", records[:opened], leader) | _medians("event", records[opened:], leader)


def _medians(line: str, records: Iterable[Record], leader: str) -> dict[str, float]:
    steps = _LINES[line]
    found = _passes(records, steps, leader)
    parts = zip(*([1e6 * (end - start) for start, end in pairwise(times)] for times in found), strict=True)
    medians = {f"{line}: {step.what}": statistics.median(part) for step, part in zip(steps[1:], parts, strict=True)}
    return medians | {f"{line}: in all": 1e6 * statistics.median(times[-1] - times[0] for times in found)}


def _passes(records: Iterable[Record], steps: Sequence[_Step], leader: str) -> list[list[float]]:
    """Returns the times of the steps for each put. The slower follower may still work on the put before, so a record
    counts only if this put's messages have reached its host, or if it delivers one of them."""
    found, times = [], list[float]()
    reached, sent = set[str](), set[tuple[str, int]]()
    for time, _, host, _, event, kind, *rest in records:
        role = _LEADER if host == leader else _FOLLOWER if host.startswith("store-") else _CLIENT
        if (role, event, kind) == steps[0][1:]:
            times, reached, sent = [], {host}, set()
        if event == SEND and host in reached:
            sent.add((host, rest[1]))
        elif event == DELIVER and (rest[0], rest[2]) in sent:
            reached.add(host)
        else:
            continue
        if len(times) < len(steps) and (role, event, kind) == steps[len(times)][1:]:
            times.append(time)
            found += [times] * (len(times) == len(steps))
    return found
