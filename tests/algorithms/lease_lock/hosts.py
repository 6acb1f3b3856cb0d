"""A lock server that grants leases with fencing tokens, holders that take turns, and a storage that they write to.

Leases need clocks that keep time. Fencing protects the storage from a holder that is paused or whose write is late.
"""

import asyncio

LEASE = 2.0
MARGIN = 0.1  # a holder stops so much earlier than its lease ends
CALL_TIMEOUT = 1.0
WORK = 0.3
LOCK_SERVER = "lock-0"
STORAGE = "storage-0"


async def lock_server(host):
    token = int(host.disk.read("token") or 0)
    # The last holder may have renewed its lease just before the crash.
    expires = host.monotonic() + LEASE if token else 0
    while True:
        host.show(token=token)
        message = await host.receive("acquire", "renew", "release")
        held = host.monotonic() < expires
        if message.kind == "acquire":
            if held:
                message.reply(None)
                continue
            token += 1
            await host.disk.replace("token", b"%d" % token)
            expires = host.monotonic() + LEASE
            message.reply(token)
        elif message.kind == "renew":
            renewed = held and message.body == token
            if renewed:
                expires = host.monotonic() + LEASE
            message.reply(renewed)
        elif message.body == token:
            expires = 0


async def storage(host):
    highest = int(host.disk.read("highest") or 0)
    while True:
        message = await host.receive("write")
        token = message.body
        if token < highest:
            message.reply(False)
            continue
        if token > highest:
            highest = token
            await host.disk.replace("highest", b"%d" % highest)
        host.show(written_with=token, writer=message.sender)
        message.reply(True)


async def ask(host, to, kind, body=None):
    """Return the body of the reply, or None if none comes in time."""
    try:
        return (await host.call(to, kind, body, timeout=CALL_TIMEOUT)).body
    except TimeoutError:
        return None


async def ask_for_lease(host, kind, token=None):
    """Return the answer and the end of the lease, which the server cannot have begun before it was asked."""
    asked = host.now()
    answer = await ask(host, LOCK_SERVER, kind, token)
    return answer, asked + LEASE - MARGIN


async def holder(host):
    while True:
        await asyncio.sleep(host.random.uniform(0.1, 0.5))
        token, until = await ask_for_lease(host, "acquire")
        if not token:
            continue
        host.show(holding=True, token=token, since=host.now(), until=until)
        for _ in range(host.random.randint(1, 5)):
            await asyncio.sleep(WORK)
            if host.now() >= until or not await ask(host, STORAGE, "write", token):
                break
            renewed, later = await ask_for_lease(host, "renew", token)
            if renewed:
                until = later
                host.show(until=until)
        host.show(holding=False, until=min(until, host.now()))
        host.send(LOCK_SERVER, "release", token)
