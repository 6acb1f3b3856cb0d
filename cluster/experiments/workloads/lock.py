"""Workload `lock`: acquires locks, keeps them alive while they are held, and releases them, as in jepsen.etcd.

A lock is held while its key exists. The key is attached to a lease, and its value is the owner, a token that is used
only once.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial

from cluster.errors import StatusError
from cluster.experiments.workloads.client import OperationResult, WorkloadClient, WorkloadType
from cluster.experiments.workloads.register import store_key
from store.client.client import Compare, Delete, Put, StoreClient


async def run_client(client: WorkloadClient) -> None:
    store, ttl = client.raft_store(), int(client.option("seconds", 2))
    while True:
        await client.wait_turn()
        lock, owner = client.random_key(), f"{client.name}#{client.unique_value()}"
        leases: list[int] = []
        operation = partial(acquire, store, lock, owner, ttl, leases)
        acquired = await client.perform("acquire", lock, (owner, float(ttl)), operation)
        if acquired is not None and acquired.result:
            await _hold(client, store, lock, owner, leases[0])
        elif leases:
            with suppress(StatusError):  # the lease is unused and would also expire
                await store.lease_revoke(leases[0])


async def _hold(client: WorkloadClient, store: StoreClient, lock: str, owner: str, lease: int) -> None:
    """Hold the lock for a random time, then release it, even if it may have been lost meanwhile."""
    loop = asyncio.get_running_loop()
    end = loop.time() + client.rng.uniform(0.2, 1.0) * float(client.option("hold", 1.0))
    while loop.time() < end:
        await client._rest(min(float(client.option("seconds", 2)) / 3, max(0.0, end - loop.time())))
        if loop.time() >= end:
            break
        kept = await client.perform("keepalive", lock, owner, partial(keepalive, store, lease))
        if kept is not None and kept.result is False:
            return  # the lease has expired, and the lock with it
    done = await client.perform("release", lock, owner, partial(release, store, lock, owner))
    if done is not None:
        with suppress(StatusError):
            await store.lease_revoke(lease)


async def acquire(store: StoreClient, lock: str, owner: str, ttl: int, held: list[int]) -> OperationResult:
    """Result False: another owner has the lock. The lease's id is appended to `held` as soon as it is granted."""
    try:
        lease = await store.lease_grant(ttl)
    except StatusError as error:  # without its key, even a lease that was granted holds no lock
        raise StatusError(error.reason, error.message, error.details, definite=True) from None
    held.append(lease.id)
    name = store_key(lock)
    try:
        done = await store.txn([Compare(name, "version", "=", 0)], [Put(name, owner.encode(), lease=lease.id)])
    except StatusError as error:
        if error.reason == "NotFound":  # the lease has expired
            raise StatusError("Timeout", "the lease expired before it was used", definite=True) from None
        raise
    return OperationResult(done.succeeded, done.revision)


async def keepalive(store: StoreClient, lease: int) -> OperationResult:
    try:
        return OperationResult(await store.lease_keepalive(lease))
    except StatusError as error:
        if error.reason == "NotFound":
            return OperationResult(False)
        raise


async def release(store: StoreClient, lock: str, owner: str) -> OperationResult:
    name = store_key(lock)
    done = await store.txn([Compare(name, "value", "=", owner.encode())], [Delete(name)])
    return OperationResult(done.succeeded, done.revision)


LOCK = WorkloadType(run_client, "locks on leases: acquire, keep alive, release", {"seconds": 2, "hold": 1.0})
