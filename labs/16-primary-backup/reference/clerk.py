"""A clerk, which is given. It takes a client's operations to the primary, one at a time."""

import asyncio
import itertools

GIVE_UP_SECONDS = 1.0


async def ask(host, name, kind, body=None):
    """Returns the body of the reply, or None if none comes in time."""
    try:
        return (await host.call(name, kind, body, timeout=0.2)).body
    except TimeoutError:
        return None


async def run(host):
    primary = None
    for number in itertools.count(1):
        message = await host.receive("read", "write", "cas")
        request = {**message.body, "clerk": host.name, "id": number}
        answer, deadline = None, host.monotonic() + GIVE_UP_SECONDS
        while host.monotonic() < deadline:
            answer = primary and await ask(host, primary, "request", request)
            if answer is not None:
                break
            await asyncio.sleep(0.05)
            primary = await ask(host, "viewserver-0", "primary") or primary
        message.reply({"type": "unknown"} if answer is None else {"type": "ok", "value": answer["value"]})
