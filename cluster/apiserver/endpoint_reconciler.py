"""Keeps the endpoints of the Service default/kubernetes equal to the apiservers that can use the store.

As in Kubernetes' lease reconciler, each apiserver keeps a key with its address alive under a lease of the store, and
after each renewal it writes the addresses of all such keys into the endpoints.
"""

import asyncio
from contextlib import suppress
from functools import partial
from math import ceil, inf
from typing import cast

from cluster.api.kinds import KINDS
from cluster.api.meta import Object, key_of
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.bootstrap import service_endpoints
from cluster.apiserver.call import Call
from cluster.apiserver.registry.writes import WriteVerbs
from cluster.apiserver.storage.objects import ObjectStorage
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError
from cluster.base.ticks import until_tick
from store.client.client import StoreClient, prefix_end

PREFIX = b"/masterleases/"
"""The prefix is not below /registry/, where backups take every key for an object."""
LEASE_PERIODS = 1.5
"""A lease lasts for so many periods of renewal."""


class EndpointReconciler:
    """The reconciler needs a store with leases."""

    def __init__(self, storage: ObjectStorage, cache: WatchCache, writes: WriteVerbs, address: str) -> None:
        self._store = cast(StoreClient, storage.store)  # etcd's client has the same methods for leases
        self._connection = storage.connection
        self._cache = cache
        self._writes = writes
        self._address = address
        self._period = storage.connection.timing.endpoint_reconcile
        self._lease = 0
        self._has_left = False
        self._former_lease_ends = -inf
        """When the lease would end that Kubernetes would have left behind at our last renewal."""
        self._ending: asyncio.Task[None] | None = None

    async def run(self) -> None:
        """Runs until this apiserver leaves."""
        loop = asyncio.get_running_loop()
        while not self._has_left:
            now = loop.time()
            due = now + (until_tick(now, self._period) if self._connection.timing.is_aligned else self._period)
            with suppress(StatusError):  # the next round tries again
                await self._reconcile()
            await asyncio.sleep(due - loop.time())

    async def leave(self) -> None:
        """Takes this apiserver out of the endpoints, if the store allows that. Otherwise its lease ends by itself."""
        self._has_left = True
        with suppress(StatusError, TimeoutError):
            async with asyncio.timeout(2 * self._period):
                if self._connection.has_slow_disk:
                    await self._live_addresses()  # Kubernetes reads its key before it deletes it
                await self._connection.write(partial(self._store.lease_revoke, self._lease), 2 * self._period)
                await self._wait_as_for_a_read()
                await self._publish(await self._live_addresses())

    def note_slow_disk(self) -> None:
        """Ends a lease where the last renewal has saved one, because that costs a slow member a commit."""
        loop = asyncio.get_running_loop()
        ends, self._former_lease_ends = self._former_lease_ends, -inf
        if ends > loop.time():
            self._ending = loop.create_task(self._end_a_lease(ends - loop.time()))

    async def _end_a_lease(self, after: float) -> None:
        patience = self._patience()
        with suppress(StatusError):
            granting = self._store.lease_grant(ceil(LEASE_PERIODS * self._period), timeout=patience)
            lease, _ = await asyncio.gather(granting, asyncio.sleep(after))
            await self._store.lease_revoke(lease.id, timeout=patience)

    async def _reconcile(self) -> None:
        addresses = await self._live_addresses()
        # Kubernetes takes a new lease in each round, and lets the old one end. Renewing costs less, and only a slow
        # disk shows the difference.
        if self._connection.has_slow_disk or self._address not in addresses or not await self._renew():
            await self._register()
            await self._wait_as_for_a_read()
            addresses = await self._live_addresses()
        await self._publish(addresses)

    def _patience(self) -> float:
        """Returns the seconds for one request. One that a slow disk holds up is still answered in the end."""
        return self._connection.timing.store_read_timeout if self._connection.has_slow_disk else self._period

    async def _publish(self, addresses: list[str]) -> None:
        if addresses:
            endpoints, endpoint_slice = service_endpoints(addresses)
            await self._write(endpoints)
            await self._wait_as_for_a_read()
            await self._write(endpoint_slice)

    async def _wait_as_for_a_read(self) -> None:
        """Kubernetes reads the Endpoints and their slice from the store, where we have them in the cache. With a slow
        disk those reads decide how often a round comes, and so how many leases end."""
        if self._connection.has_slow_disk:
            await self._connection.read(self._store.revision, self._patience())

    async def _live_addresses(self) -> list[str]:
        # At the same tick all apiservers read, and each would cost the leader a round of messages.
        read = "lease" if self._connection.timing.is_aligned else "linearizable"
        listing = partial(self._store.range, PREFIX, prefix_end(PREFIX), read=read)
        found = await self._connection.read(listing, self._patience())
        return [kv.key.removeprefix(PREFIX).decode(errors="replace") for kv in found.kvs]

    async def _renew(self) -> bool:
        """Returns False if this process has no lease, or no longer."""
        if not self._lease:
            return False
        try:
            await self._connection.read(partial(self._store.lease_keepalive, self._lease), self._period)
        except StatusError as error:
            if error.reason != "NotFound":
                raise
            return False
        self._former_lease_ends = asyncio.get_running_loop().time() + (LEASE_PERIODS - 1) * self._period
        return True

    async def _register(self) -> None:
        write, key = self._connection.write, PREFIX + self._address.encode()
        lease = await write(partial(self._store.lease_grant, ceil(LEASE_PERIODS * self._period)), self._patience())
        await write(partial(self._store.put, key, b"", lease=lease.id), self._patience())
        self._lease = lease.id

    async def _write(self, wanted: Object) -> None:
        kind = KINDS[wanted["kind"]]
        stored = self._cache.get(kind.key, key_of(wanted))
        deadline = asyncio.get_running_loop().time() + self._patience()
        if stored is None:
            await self._writes.create(kind, Call(Arguments({"object": wanted}), deadline))
            return
        changed = {**stored.obj, **wanted, "metadata": stored.obj["metadata"]}
        if changed != stored.obj:
            await self._writes.update(kind, Call(Arguments({"object": changed}), deadline))
