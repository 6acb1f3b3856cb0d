"""The requests that find out whether a member is healthy, and whether a cluster still has its data."""

import asyncio
from collections.abc import Awaitable
from contextlib import suppress

from cluster.api import meta
from cluster.api.meta import Object
from cluster.base.errors import StatusError
from cluster.client.client import Client

READY, UNHEALTHY, UNREACHABLE = "ClusterReady", "ClusterNotReady", "ClusterNotReachable"
"""These are the results of a probe, and the reasons of the condition Ready."""


async def probe(client: Client) -> Object:
    """Asks all apiservers at once, so that a probe takes one request's timeout at most. A list needs a quorum."""
    singles = [Client(client.rpc, (server,), timeout=client.timeout) for server in client.servers.names]
    reads = [asyncio.create_task(_succeeds(single.list("Namespace", limit=1))) for single in singles]
    greetings = [asyncio.create_task(_succeeds(single.ready())) for single in singles]
    try:
        for read in asyncio.as_completed(reads):
            if await read:
                return {"result": READY}
        return {"result": UNHEALTHY if any(await asyncio.gather(*greetings)) else UNREACHABLE}
    finally:
        for task in (*reads, *greetings):
            task.cancel()


async def until_store_is_replaced(client: Client, period: float) -> None:
    """Returns when the cluster's revision has gone back, or its namespace kube-system is another one."""
    uid, revision = "", 0
    while True:
        with suppress(StatusError):
            answer = await client.list("Namespace", fields="metadata.name=kube-system")
            found = "".join(map(meta.uid_of, answer["items"]))
            if uid not in ("", found) or meta.revision_of(answer) < revision:
                return
            uid, revision = found, meta.revision_of(answer)
        await asyncio.sleep(period)


async def _succeeds(request: Awaitable[object]) -> bool:
    try:
        await request
    except StatusError:
        return False
    return True
