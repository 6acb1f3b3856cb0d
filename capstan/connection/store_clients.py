"""Clients for what only some engines of the store can do."""

from typing import Protocol, cast

from capstan.connection.running_cluster import RunningCluster
from capstan.execution.membership import needs_raft
from cluster.base.errors import UsageError
from cluster.config.spec import ONE_HISTORY
from store.client.admin import AdminClient
from store.client.client import LeaseInfo, StoreClient


async def raft_only(running: RunningCluster, place: str) -> tuple[StoreClient, AdminClient]:
    """Clients for engine raft. UsageError for another engine: its members cannot be changed here."""
    store = await running.store()
    if running.spec.engine != "raft" or not isinstance(store, StoreClient):
        raise needs_raft(running.spec.engine, place)
    return store, AdminClient(await running.rpc(), store.router)


SAME_REVISIONS = ONE_HISTORY
"""Engines of which every member can give the hash of any revision."""


class MaintenanceClient(Protocol):
    """What the clients of these engines have besides."""

    async def alarm(self, action: str = "list", *, timeout: float | None = None) -> tuple[str, ...]: ...

    async def lease_grant(self, ttl: int, id: int = 0, *, timeout: float | None = None) -> LeaseInfo: ...

    async def lease_revoke(self, id: int, *, timeout: float | None = None) -> int: ...

    async def lease_keepalive(self, id: int, *, timeout: float | None = None) -> int: ...

    async def lease(self, id: int, *, keys: bool = False, timeout: float | None = None) -> LeaseInfo: ...

    async def leases(self, *, timeout: float | None = None) -> tuple[tuple[int, int], ...]: ...


async def maintenance_client(running: RunningCluster) -> MaintenanceClient:
    if running.spec.engine not in SAME_REVISIONS:
        raise UsageError(
            f"engine {running.spec.engine} has neither leases nor alarms",
            place="store",
            remedy="a cluster of `up --store raft or etcd`",
        )
    return cast(MaintenanceClient, await running.store())
