"""A host that has its password only from its arguments, so that a site can have its file."""

import asyncio


async def run(host, password):
    while True:
        await asyncio.sleep(0.5)
        host.send(host.peers[0], "login", {"password": password})
