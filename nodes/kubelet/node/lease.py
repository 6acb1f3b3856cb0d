"""Renews the node's Lease in kube-node-lease, by the rules of Kubernetes' lease controller (component-helpers)."""

import asyncio
from collections.abc import Awaitable, Callable
from random import Random

from cluster.api import meta
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.base.ticks import until_tick
from cluster.client.client import Client
from cluster.config.spec import Timing
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.node.status import LEASE_NAMESPACE, lease
from nodes.kubelet.observed_state import Object

ATTEMPTS = 5
"""A write of the Lease or of the node's status is tried so often without a pause."""
RETRY, _LONGEST_RETRY = 0.2, 7.0
_JITTER = 0.04


def heartbeat_backoff(timing: Timing) -> Backoff:
    """Returns the waits between attempts to register the node or to read its Lease, shortened with the profile."""
    share = timing.node_lease_renew / Timing().node_lease_renew
    return Backoff(RETRY * share, _LONGEST_RETRY * share)


async def sleep_between_heartbeats(period: float, rng: Random, is_aligned: bool = False) -> None:
    """The period counts from the end of a heartbeat. It varies a little, so that the nodes drift apart.
    Aligned heartbeats come at the period's ticks instead."""
    now = asyncio.get_running_loop().time()
    await asyncio.sleep(until_tick(now, period) if is_aligned else period * (1 + _JITTER * rng.random()))


class NodeLease:
    def __init__(self, context: KubeletContext, client: Client, wait_registered: Callable[[], Awaitable[None]]) -> None:
        self._context = context
        self._client = client
        self._wait_registered = wait_registered
        self._name = context.config.node
        self._latest: Object | None = None
        self._has_failed = False

    async def run(self) -> None:
        timing = self._context.config.timing
        while True:
            await self._sync()
            await sleep_between_heartbeats(timing.node_lease_renew, self._context.host.rng, timing.is_aligned)

    async def _sync(self) -> None:
        if await self._renew():
            return
        if not await self._ensure():
            await self._renew()

    async def _renew(self) -> bool:
        """Returns whether the Lease was renewed."""
        for _ in range(ATTEMPTS):
            if self._latest is None:
                return False
            try:
                self._latest = await self._client.update(await self._renewed(self._latest["metadata"]))
            except StatusError as error:
                self._note_failure(error)
                if error.reason in ("Conflict", "NotFound"):
                    await self._ensure()
                continue
            if self._has_failed:
                self._context.host.mark("node-lease-regained")
                self._has_failed = False
            return True
        return False

    async def _renewed(self, metadata: Object) -> Object:
        owner = None if metadata.get("ownerReferences") else await self._find("Node")
        fresh = lease(self._context.config, owner, self._context.host.clock.now())
        kept = {key: value for key, value in metadata.items() if key != "managedFields"}
        return {**fresh, "metadata": kept | fresh["metadata"]}

    async def _ensure(self) -> bool:
        """Reads or creates the Lease, however long that takes. Returns whether it was created."""
        delays = heartbeat_backoff(self._context.config.timing).delays()
        while True:
            try:
                self._latest = await self._find("Lease", LEASE_NAMESPACE)
                return self._latest is None and await self._create()
            except StatusError as error:
                self._note_failure(error)
                await asyncio.sleep(next(delays))

    async def _create(self) -> bool:
        if not meta.uid_of(self._context.node):
            await self._wait_registered()
        owner = await self._find("Node")
        if owner is None:  # the Node was deleted, and the garbage collector would remove its Lease again
            return False
        self._latest = await self._client.create(lease(self._context.config, owner, self._context.host.clock.now()))
        return True

    async def _find(self, kind: str, namespace: str = "") -> Object | None:
        try:
            return await self._client.get(kind, self._name, namespace)
        except StatusError as error:
            if error.reason != "NotFound":
                raise
            return None

    def _note_failure(self, error: StatusError) -> None:
        self._has_failed = True
        self._context.host.note("renew-failed", {"node": self._name, "error": str(error)})
