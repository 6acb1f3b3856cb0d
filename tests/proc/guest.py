"""A component for tests of packs: it says how it is, keeps files, and fails on request."""

import asyncio
from dataclasses import dataclass

from cluster.bus.rpc import Rpc


@dataclass(frozen=True)
class Config:
    pass


async def run(host, config):
    async def look(request):
        if request.body:
            await host.disk.replace(request.body, b"x")
        return {"boot": host.boot, "now": host.clock.now(), "clock": host.clock.monotonic(), "files": host.disk.names()}

    rpc = Rpc(host)
    rpc.serve("look", look)
    rpc.serve("nap", lambda request: asyncio.sleep(request.body))
    rpc.serve_cast("fail", lambda envelope: 1 / 0)
    rpc.serve_cast("register", lambda envelope: host.note("registered", {}))
    try:
        await asyncio.Future()
    finally:
        await host.disk.replace("containers/after-the-end", b"x")
        await host.disk.replace("after-the-end", b"x")
