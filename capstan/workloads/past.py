"""Provides operations on the store's past for the workloads `keyspace` and `watch`: compactions, transactions that read
an old revision, and watches from one.

The revisions are drawn close to the present and to the last compaction, so that each side of that border is hit often.
"""

import asyncio
from functools import partial

from capstan.history.record import WITH_OLD_READ
from capstan.workloads.client import OperationResult, WorkloadClient
from capstan.workloads.register import PREFIX, store_key
from cluster.base.errors import StatusError
from store.client.client import Event, Put, Range, prefix_end
from store.engines import Store

OPTIONS = ("compactions", "oldReads", "rewinds")
"""The options that ask for these operations. They need an engine whose revisions mean the same on every member."""
COMPACT_WITHIN, READ_WITHIN, REWIND_WITHIN = 4, 20, 100
"""The number of recent revisions among which each operation chooses."""
_COMPACTED = "/compacted"
"""The key in `WorkloadClient.shared` of the workload's latest compaction. No client has such a name."""


async def compact(client: WorkloadClient, store: Store) -> None:
    """Compacts the store to one of its latest revisions."""

    async def perform(revision: int) -> OperationResult:
        await store.compact(revision)
        client.shared[_COMPACTED] = max(revision, client.shared.get(_COMPACTED, 0))
        return OperationResult()

    if revision := await _recent_revision(client, store, COMPACT_WITHIN):
        await client.perform("compact", "", revision, partial(perform, revision))


async def write_with_old_read(client: WorkloadClient, store: Store, key: str) -> None:
    """Reads a key at a recent revision and writes it, in one transaction that must fail whole if that is compacted."""

    async def perform(revision: int, value: int) -> OperationResult:
        name = store_key(key)
        done = await store.txn((), (Range(name, revision=revision), Put(name, b"%d" % value)))
        return OperationResult(None, done.revision)

    if revision := await _recent_revision(client, store, READ_WITHIN):
        value = client.unique_value()
        await client.perform("write", key, value, partial(perform, revision, value), WITH_OLD_READ)


async def rewind(client: WorkloadClient, store: Store, member: str, after: int, last: int) -> None:
    """Watches some revisions again that the client has got from this member. They lie beyond `after`, and end with the
    event at `last`."""
    compacted = client.shared.get(_COMPACTED, 0)
    oldest = max(after + 1, last - REWIND_WITHIN, compacted - 2)
    if oldest >= last:  # with a single revision, a lost event could not be distinguished from a slow one
        return
    at_border = oldest <= compacted < last and client.rng.random() < 0.5
    first = compacted if at_border else client.rng.randrange(oldest, last)
    await client.perform(
        "watch", "", (first, last), partial(_events, store, member, first, last, client.workload.timeout)
    )


async def _events(store: Store, member: str, first: int, last: int, timeout: float) -> OperationResult:
    start = PREFIX.encode()
    events: list[Event] = []
    try:
        async with (
            asyncio.timeout(timeout),
            store.watch(start, prefix_end(start), revision=first, member=member) as watch,
        ):
            async for batch in watch:
                events += [event for event in batch.events if event.kv.mod_revision <= last]
                if batch.revision >= last:
                    return OperationResult(tuple(map(event_row, events)))
    except TimeoutError:
        raise StatusError("Timeout", f"{member} did not reach revision {last}", definite=True) from None
    raise StatusError("StreamBroken", f"{member} ended the watch before revision {last}")


def event_row(event: Event) -> tuple[int, str, str, int | str | None]:
    """Returns the revision, key, type and value of an event, as a run records them."""
    kv, key = event.kv, event.kv.key.decode().removeprefix(PREFIX)
    if event.deleted:
        return kv.mod_revision, key, "delete", None
    is_number = kv.value.isdigit() and len(kv.value) < 16
    return kv.mod_revision, key, "put", int(kv.value) if is_number else kv.value.decode("utf-8", "replace")


async def _recent_revision(client: WorkloadClient, store: Store, within: int) -> int:
    """Returns one of the store's latest revisions, or 0 if the store does not answer."""
    try:
        return max(1, await store.revision() - client.rng.randrange(within))
    except StatusError:
        return 0
