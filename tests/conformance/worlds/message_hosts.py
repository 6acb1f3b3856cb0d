"""A component that sends numbered messages on request, and says which ones it has received."""

import asyncio
from collections import defaultdict
from dataclasses import dataclass

from cluster.bus.rpc import Rpc

PADDING = "x" * 1000
BURST, PAUSE = 10, 0.002
"""Messages of one turn, and the seconds between two turns. A network can swap messages in either case."""


@dataclass(frozen=True)
class Config:
    kinds: tuple[str, ...] = ()


async def run(host, config: Config):
    rpc, arrived = Rpc(host), defaultdict(list)

    async def send(request):
        order = request.body
        for number in order["numbers"]:
            host.bus.send(order["to"], order["kind"], [number, PADDING])
            if number % BURST == 0:
                await asyncio.sleep(PAUSE)
        # No fault selects this kind, and it follows the others. So all that is not delayed has arrived afterwards.
        await rpc.call(order["to"], "numbers.report", None, timeout=order["timeout"])

    async def report(request):
        return arrived

    for kind in config.kinds:
        rpc.serve_cast(kind, lambda envelope: arrived[envelope.kind].append(envelope.body[0]))
    rpc.serve("numbers.send", send)
    rpc.serve("numbers.report", report)
    await asyncio.Event().wait()
