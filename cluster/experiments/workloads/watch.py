"""Workload `watch`: some clients write, the others watch all keys of the run's workloads in the store.

The first `writers` clients write. A watcher whose stream breaks continues after the last revision that it has seen.
"""

from __future__ import annotations

import asyncio
from functools import partial

from cluster.errors import StatusError
from cluster.experiments.workloads.client import WorkloadClient, WorkloadType
from cluster.experiments.workloads.keyspace import delete
from cluster.experiments.workloads.register import PREFIX, write
from cluster.history.run import StoreWatchEvent
from store.client.client import WatchBatch, prefix_end
from store.engines import Store

RETRY_DELAY = 0.05
"""Seconds before a broken watch is opened again."""


async def run_client(client: WorkloadClient) -> None:
    if client.number < int(client.option("writers", 1)):
        await _write(client, client.store())
    else:
        await _watch(client, client.store())


async def _write(client: WorkloadClient, store: Store) -> None:
    while True:
        await client.wait_turn()
        key = client.random_key()
        if client.rng.random() < float(client.option("deletes", 0.2)):
            await client.perform("delete", key, None, partial(delete, store, key))
        else:
            value = client.unique_value()
            await client.perform("write", key, value, partial(write, store, key, value))


async def _watch(client: WorkloadClient, store: Store) -> None:
    start = PREFIX.encode()
    revision = client.shared.get(client.name)  # as far as it had come before its machine was switched off
    if revision is None:
        revision = client.shared[client.name] = await _current_revision(store)
        _log_mode(client, revision, "began")
    while True:
        try:
            async with store.watch(start, prefix_end(start), revision=revision + 1) as batches:
                async for batch in batches:
                    _log_events(client, batch)
                    revision = client.shared[client.name] = max(revision, batch.revision)
        except StatusError as error:
            if error.reason == "Compacted":
                revision = client.shared[client.name] = int(error.details.get("compacted", revision))
                _log_mode(client, revision, "lost")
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
        kv, key = event.kv, event.kv.key.decode().removeprefix(PREFIX)
        value = None if event.deleted else _value(kv.value)
        type = "delete" if event.deleted else "put"
        log.add_watch_event(StoreWatchEvent(log.now(), client.name, kv.mod_revision, key, type, value))


def _log_mode(client: WorkloadClient, revision: int, mode: str) -> None:
    """Log that the watch begins after `revision`, with the mode of `StoreWatchEvent`."""
    log = client.context.log
    log.add_watch_event(StoreWatchEvent(log.now(), client.name, revision, "", "", None, mode))


def _value(data: bytes) -> int | str:
    return int(data) if data.isdigit() and len(data) < 16 else data.decode("utf-8", "replace")


WATCH = WorkloadType(run_client, "watchers of the store, and writers for them", {"writers": 1, "deletes": 0.2})
