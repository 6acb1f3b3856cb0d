"""Workload `lock`: acquires locks, keeps them alive while they are held, and releases them, as in jepsen.etcd.

A lock is held while its key exists. The key is attached to a lease, and its value is the owner, a token that is used
only once. With the option `pods`, a client does the leader election of the pod on its machine instead.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from capstan.workloads.client import OperationResult, WorkloadClient, WorkloadType
from capstan.workloads.register import store_key
from cluster.api import meta
from cluster.api.pod_selectors import parse_pods
from cluster.base.errors import StatusError
from cluster.config.cluster_names import in_world, split
from cluster.topology import apiservers
from store.client.client import Compare, Delete, Put, StoreClient

_Renew = Callable[[], Awaitable[OperationResult | None]]


async def run_client(client: WorkloadClient) -> None:
    store, ttl = client.raft_store(), int(client.option("seconds", 2))
    pod = _LocalPod(client) if client.option("pods", "") else None
    while True:
        await client.wait_turn()
        if pod is not None and not await pod.runs():
            continue
        lock, owner = client.random_key(), f"{client.name}#{client.unique_value()}"
        leases: list[int] = []
        operation = partial(acquire, store, lock, owner, ttl, leases)
        expires = asyncio.get_running_loop().time() + ttl
        acquired = await client.perform("acquire", lock, (owner, float(ttl)), operation)
        if acquired is not None and acquired.result:
            renew = partial(client.perform, "keepalive", lock, owner, partial(keepalive, store, leases[0]))
            must_release = await (_hold(client, renew) if pod is None else _lead(client, renew, pod, expires))
            if must_release and await client.perform("release", lock, owner, partial(release, store, lock, owner)):
                with suppress(StatusError):
                    await store.lease_revoke(leases[0])
        elif leases:
            with suppress(StatusError):  # the lease is unused and would also expire
                await store.lease_revoke(leases[0])


async def _hold(client: WorkloadClient, renew: _Renew) -> bool:
    """Holds the lock for a random time. Returns False if it is known to be lost, and so needs no release."""
    loop = asyncio.get_running_loop()
    end = loop.time() + client.rng.uniform(0.2, 1.0) * float(client.option("hold", 1.0))
    while loop.time() < end:
        await client.rest(min(float(client.option("seconds", 2)) / 3, max(0.0, end - loop.time())))
        if loop.time() >= end:
            break
        kept = await renew()
        if kept is not None and kept.result is False:
            return False  # the lease has expired, and the lock with it
    return True


async def _lead(client: WorkloadClient, renew: _Renew, pod: _LocalPod, expires: float) -> bool:
    """Holds the lock until the pod ends, and then returns True. Returns False when the lease may have expired, which
    the client knows by its own clock, since a store that is out of reach cannot say so."""
    loop, ttl = asyncio.get_running_loop(), float(client.option("seconds", 2))
    while True:
        await client.rest(max(0.0, min(ttl / 3, expires - loop.time())))
        if not await pod.runs():
            return True
        if (sent := loop.time()) >= expires:
            return False
        if (kept := await renew()) is not None:
            if kept.result is False or loop.time() >= expires:
                return bool(kept.result)
            expires = sent + ttl


class _LocalPod:
    """The selected pods on a client's machine, as the API of that machine's cluster shows them."""

    def __init__(self, client: WorkloadClient) -> None:
        member, self._node = split(client.site)
        self._selector = parse_pods(client.option("pods", ""))
        own = apiservers((client.context.in_cluster(member) if member else client.context).spec)
        servers = tuple(in_world(member, name) for name in own) if member else own
        self._api = client.context.api_client(client.rpc, servers, client.workload.timeout)
        self._runs = False

    async def runs(self) -> bool:
        """Returns whether one of them runs. A pod goes on while its API is away, so the last answer counts then."""
        with suppress(StatusError):
            pods = await self._api.list("Pod", fields=f"spec.nodeName={self._node},status.phase=Running")
            self._runs = any(self._selector.matches(pod) and not meta.deleting(pod) for pod in pods["items"])
        return self._runs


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


LOCK = WorkloadType(
    run_client,
    "locks on leases: acquire, keep alive, release",
    {"seconds": 2, "hold": 1.0, "pods": ""},
)
