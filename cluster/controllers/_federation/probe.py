"""The requests that find out whether a member is healthy."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable

from cluster.client.client import Client, Object
from cluster.errors import StatusError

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


async def _succeeds(request: Awaitable[object]) -> bool:
    try:
        await request
    except StatusError:
        return False
    return True
