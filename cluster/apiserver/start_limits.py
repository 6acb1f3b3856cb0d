"""Ends an apiserver that starts without its store, as kube-apiserver ends.

The real program first connects to etcd, and gives up after 20 s. A member of etcd accepts no client until it has had a
leader once, so that limit also holds beside a member that has started without a quorum. Once connected, the program
gives up after a minute without a quorum, because a hook of its start cannot check the addresses of the Services.
An apiserver that has served once never ends for want of its store.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.config.spec import Timing
from cluster.journal.decisions.failed_requests import FAILING
from cluster.world.host import Address, Host
from cluster.world.program_exit import exiting
from store.engines import Store

_FATAL = 255
"""The exit code of klog.Fatal."""


async def wait_for_store(
    rpc: Rpc, store: Store, own: Address, timing: Timing, filled: Callable[[], Awaitable[None]]
) -> None:
    """Returns when the cache is `filled`, or raises ProgramExit. `own` is the only member that it may use, or ""."""
    host, asking = rpc.host, min(timing.store_health_timeout, timing.store_dial_timeout / 2)
    loop = asyncio.get_running_loop()
    began = loop.time()
    if await _is_done_by(host, filled, began + timing.store_dial_timeout - asking):
        return
    members = [own] if own in store.members else store.members
    if any(await asyncio.gather(*(_accepts_clients(rpc, store, member, asking) for member in members))):
        limit, reason = timing.apiserver_start_timeout, "the store has not served it within {:g} s of its start"
    else:
        limit, reason = timing.store_dial_timeout, "it could not connect to the store within {:g} s of its start"
    if not await _is_done_by(host, filled, began + limit):
        raise exiting(host, timing, reason.format(limit), _FATAL, FAILING)


async def _is_done_by(host: Host, work: Callable[[], Awaitable[None]], deadline: float) -> bool:
    """On a machine that is too busy the store is late and not lost, so the wait goes on."""
    while True:
        with suppress(TimeoutError):
            async with asyncio.timeout_at(deadline):
                await work()
                return True
        if not host.is_starved():
            return False
        deadline = asyncio.get_running_loop().time() + 1


async def _accepts_clients(rpc: Rpc, store: Store, member: Address, timeout: float) -> bool:
    try:
        await store.status(member, timeout=timeout)
    except StatusError:
        return False
    try:
        return bool(await rpc.call(member, "store.has-had-leader", [], timeout=timeout))
    except StatusError:
        return True  # with another engine, the status is all that can be known
