"""A new leader starts its controllers only once its apiserver is healthy (Kubernetes: WaitForAPIServer)."""

import asyncio
from contextlib import suppress

from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.config.spec import Timing
from cluster.journal.decisions.values import Silence
from cluster.world.host import Host
from cluster.world.program_exit import exiting

PATIENCE, PERIOD = 10.0, 1.0
"""Seconds for which /healthz is asked, and between two requests. Kubernetes has no flag for them."""


def has_answered_promptly(client: Client, timing: Timing) -> bool:
    """An apiserver that has just written the Lease at once need not be asked."""
    return client.servers.latency <= timing.raft_heartbeat


async def require_healthy_apiserver(host: Host, client: Client, timing: Timing) -> None:
    """Raises ProgramExit if the apiserver does not become healthy in time. The Lease is not released."""
    loop = asyncio.get_running_loop()
    began = loop.time()
    while loop.time() - began < PATIENCE:
        due = loop.time() + PERIOD
        with suppress(StatusError):
            checks = await client.health()
            if all(passes for name, passes in checks.items() if name != "shutdown"):
                return
        await asyncio.sleep(due - loop.time())
    silence = Silence(client.server, "apiserver.health", round(loop.time() - began, 3), through_store=True)
    raise exiting(host, timing, "the apiserver is not healthy", 1, silence)
