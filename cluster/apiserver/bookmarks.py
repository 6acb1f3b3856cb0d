"""Sends the periodic bookmarks of an apiserver's watches.

Some controllers wait for a bookmark after a change of another kind, but none does after a heartbeat. So with
`Timing.idle_bookmark`, the components of an idle cluster get one keep-alive for all their watches instead. That stops
while a fault is in force that may be aimed at the messages of one watch.
"""

import asyncio

from cluster.apiserver.auth.bus_users import is_component
from cluster.apiserver.storage.broadcaster import WatchBroadcaster
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.ticks import until_tick
from cluster.bus.rpc import Rpc
from cluster.config.spec import Timing

_HEARTBEAT_KINDS = frozenset(("Lease", "Node"))


async def send_bookmarks(rpc: Rpc, cache: WatchCache, broadcaster: WatchBroadcaster, timing: Timing) -> None:
    """Runs for ever."""
    host, now = rpc.host, asyncio.get_running_loop().time
    timer = host.routine.on_machine()
    due = now()
    while True:
        await asyncio.sleep(until_tick(now(), timing.bookmark) if timing.is_aligned else timing.bookmark)
        if timer.is_skipping() and broadcaster.changed_kinds <= _HEARTBEAT_KINDS:
            continue
        is_idle = broadcaster.changed_kinds <= {"Lease"} and not host.has_selective_faults()
        if is_idle and now() < due:
            broadcaster.bookmark_all_but(is_component, cache.revision)
            rpc.send_keepalives("idle.watch", is_component)
        else:
            broadcaster.bookmark(cache.revision)
            due = now() + timing.idle_bookmark
