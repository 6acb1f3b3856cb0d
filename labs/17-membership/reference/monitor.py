"""The monitor, which is given. It records what each member answers, and None for no list of names."""

import asyncio


async def watch(host, member):
    while True:
        await asyncio.sleep(0.5)
        try:
            answer = (await host.call(member, "members", timeout=0.1)).body
        except TimeoutError:
            answer = None
        listed = [name for name in host.hosts("member") if name in answer] if isinstance(answer, list) else None
        host.decide("answer", member, listed=listed)


async def run(host):
    await asyncio.gather(*(watch(host, member) for member in host.hosts("member")))
