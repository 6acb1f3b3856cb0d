"""Workload `lease`: grants leases with a key attached, keeps some alive, revokes some, and reads the keys to see when
the leases end. Each client uses the leases of all clients."""

from functools import partial

from capstan.workloads.client import OperationResult, WorkloadClient, WorkloadType
from capstan.workloads.lock import keepalive
from capstan.workloads.register import store_key
from cluster.base.errors import StatusError
from store.client.client import StoreClient

MAX_LEASES = 64
"""Only the latest leases are used."""


async def run_client(client: WorkloadClient) -> None:
    store, ttl = client.raft_store(), int(client.option("seconds", 2))
    known: list[tuple[str, int]] = client.shared.setdefault("leases", [])
    while True:
        await client.wait_turn()
        if not known or client.rng.random() < float(client.option("grants", 0.15)):
            key = f"{client.name}-{client.unique_value()}"
            granted = await client.perform("grant", key, ttl, partial(grant, store, key, ttl))
            if granted is not None:
                known.append((key, int(granted.result)))
                del known[:-MAX_LEASES]
            continue
        key, lease = client.rng.choice(known)
        choice = client.rng.random()
        if choice < 0.5:
            await client.perform("read", key, None, partial(attached, store, key), "linearizable")
        elif choice < 0.92:
            await client.perform("keepalive", key, None, partial(keepalive, store, lease))
        else:
            await client.perform("revoke", key, None, partial(revoke, store, lease))
            if (key, lease) in known:
                known.remove((key, lease))


async def grant(store: StoreClient, key: str, ttl: int) -> OperationResult:
    """Grant a lease and attach a key to it; the result is the lease's id. If the key cannot be attached the outcome is
    unknown, since the lease exists but cannot be observed."""
    lease = await store.lease_grant(ttl)
    try:
        await store.put(store_key(key), b"%d" % lease.id, lease=lease.id)
    except StatusError as error:
        raise StatusError(error.reason, error.message, error.details, definite=False) from None
    return OperationResult(lease.id)


async def attached(store: StoreClient, key: str) -> OperationResult:
    found = await store.range(store_key(key))
    return OperationResult(int(found.kvs[0].value) if found.kvs else None, found.revision)


async def revoke(store: StoreClient, lease: int) -> OperationResult:
    try:
        await store.lease_revoke(lease)
    except StatusError as error:
        if error.reason == "NotFound":
            return OperationResult(False)
        raise
    return OperationResult(None)


LEASE = WorkloadType(run_client, "leases: granted, kept alive, revoked, seen to end", {"seconds": 2, "grants": 0.15})
