"""Workload `watch`: some clients write, the others watch all keys of the run's workloads in the store.

The first `writers` clients write. A watcher whose stream breaks continues after the last revision that it has seen.
Writers can also compact the store and read its past, and watchers can watch recent revisions again.
"""

import asyncio
from functools import partial

from capstan.history.run import StoreWatchEvent
from capstan.workloads import past
from capstan.workloads.client import WorkloadClient, WorkloadType
from capstan.workloads.keyspace import delete
from capstan.workloads.register import PREFIX, write
from cluster.base.errors import StatusError
from store.client.client import WatchBatch, prefix_end
from store.engines import Store

RETRY_DELAY = 0.05
"""Seconds before a broken watch is opened again."""


async def run_client(client: WorkloadClient) -> None:
    if client.number < int(client.option("writers", 1)):
        await _write(client, client.store())
    else:
        async with asyncio.TaskGroup() as group:
            await _watch(client, client.store(), group)


async def _write(client: WorkloadClient, store: Store) -> None:
    while True:
        await client.wait_turn()
        key = client.random_key()
        if _chance(client, "compactions"):
            await past.compact(client, store)
        elif _chance(client, "oldReads"):
            await past.write_with_old_read(client, store, key)
        elif client.rng.random() < float(client.option("deletes", 0.2)):
            await client.perform("delete", key, None, partial(delete, store, key))
        else:
            value = client.unique_value()
            await client.perform("write", key, value, partial(write, store, key, value))


def _chance(client: WorkloadClient, option: str) -> bool:
    """Draws only if the option is set, so that it changes nothing in the seeds of other scenarios."""
    share = float(client.option(option, 0.0))
    return share > 0 and client.rng.random() < share


async def _watch(client: WorkloadClient, store: Store, group: asyncio.TaskGroup) -> None:
    """Rewinds run in `group`, one at a time, so that the watch itself does not fall behind."""
    start = PREFIX.encode()
    rewind: asyncio.Task[None] | None = None
    revision = client.shared.get(client.name)  # as far as it had come before its machine was switched off
    if revision is None:
        revision = client.shared[client.name] = await _current_revision(store)
        _log_mode(client, revision, "began")
    first = revision
    while True:
        after = revision
        try:
            async with store.watch(start, prefix_end(start), revision=revision + 1) as batches:
                async for batch in batches:
                    _log_events(client, batch)
                    revision = client.shared[client.name] = max(revision, batch.revision)
                    if batch.events and (rewind is None or rewind.done()) and _chance(client, "rewinds"):
                        last = batch.events[-1].kv.mod_revision
                        rewind = group.create_task(past.rewind(client, store, batches.member, after, last))
        except StatusError as error:
            if error.reason == "Compacted":
                # The events of the compacted revision itself can still be watched.
                revision = client.shared[client.name] = max(revision, int(error.details.get("compacted", 0)) - 1)
                _log_mode(client, revision, "lost")
            elif client.rpc.host.is_disabled("store-watch-resumption"):
                revision = first
            await asyncio.sleep(RETRY_DELAY)


async def _current_revision(store: Store) -> int:
    while True:
        try:
            return await store.revision()
        except StatusError:
            await asyncio.sleep(RETRY_DELAY)


def _log_events(client: WorkloadClient, batch: WatchBatch) -> None:
    log = client.context.log
    for event in batch.events:
        log.add_watch_event(StoreWatchEvent(log.now(), client.name, *past.event_row(event)))


def _log_mode(client: WorkloadClient, revision: int, mode: str) -> None:
    """Log that the watch begins after `revision`, with the mode of `StoreWatchEvent`."""
    log = client.context.log
    log.add_watch_event(StoreWatchEvent(log.now(), client.name, revision, "", "", None, mode))


WATCH = WorkloadType(
    run_client,
    "watchers of the store, and writers for them",
    {"writers": 1, "deletes": 0.2, **dict.fromkeys(past.OPTIONS, 0.0)},
)
