"""Periodic compaction of a real etcd by the apiservers, as in Kubernetes (storage/etcd3/compact.go).

Each interval one apiserver compacts to the revision of the interval before. The apiservers agree by a key: the one
whose compare-and-set of its version succeeds does the work. A failed round is not repeated; the next one does it.
"""

import asyncio
from typing import NamedTuple

from cluster.base.errors import StatusError
from store.engines.etcd.client import EtcdClient
from store.mvcc.values import Compare, Put, Range, RangeResult

KEY = b"/capstan/compaction"
EVERY = 300.0
"""Seconds between two compactions, and so the minimum time for which an old revision can be watched from."""


class Round(NamedTuple):
    """State after a round: the version of `KEY`, and the revision of the store (0 before the first round)."""

    version: int = 0
    revision: int = 0


async def keep_compacting(store: EtcdClient, every: float = EVERY) -> None:
    """Compact every `every` seconds, until cancelled."""
    last = Round()
    while True:
        try:
            last = await compact_once(store, last)
        except StatusError:
            last = Round(last.version)
        await asyncio.sleep(every)


async def compact_once(store: EtcdClient, last: Round) -> Round:
    """Compact to the revision of the `last` round, unless another apiserver was faster."""
    mine = await store.txn([Compare(KEY, "version", "=", last.version)], [Put(KEY, b"")], [Range(KEY)])
    if not mine.succeeded:
        (found,) = mine.responses
        assert isinstance(found, RangeResult)
        return Round(found.kvs[0].version if found.kvs else 0, mine.revision)
    if last.revision:
        try:
            await store.compact(last.revision)
        except StatusError as error:
            if error.reason != "Compacted":
                raise
    return Round(last.version + 1, mine.revision)
