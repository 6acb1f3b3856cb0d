"""The register of Attiya, Bar-Noy and Dolev for many writers. Each server is a replica, and also serves clients.

A version is [tag, value]. A tag is [counter, client, id of the request], so no two writes have the same one.
"""

import asyncio
import json

RETRY_AFTER = 0.2
GIVE_UP_AFTER = 0.8
UNWRITTEN = [[0, "", 0], None]


async def replica(host):
    versions = json.loads(host.disk.read("versions") or "{}")
    while True:
        host.show(versions=versions)
        message = await host.receive("query", "store")
        key = message.body["key"]
        current = versions.get(key, UNWRITTEN)
        if message.kind == "query":
            message.reply(current)
            continue
        if message.body["version"][0] > current[0]:
            versions[key] = message.body["version"]
            await host.disk.replace("versions", json.dumps(versions).encode())
        message.reply()


async def ask_majority(host, kind, body):
    """Ask all replicas, again and again, and return the answers of the first majority."""
    replicas = [host.name, *host.peers]
    answers = asyncio.Queue()

    async def ask(name):
        while True:
            try:
                reply = await host.call(name, kind, body, timeout=RETRY_AFTER)
            except TimeoutError:
                continue
            answers.put_nowait(reply.body)
            return

    tasks = [asyncio.create_task(ask(name)) for name in replicas]
    try:
        return [await answers.get() for _ in range(len(replicas) // 2 + 1)]
    finally:
        for task in tasks:
            task.cancel()


async def newest_version(host, key):
    return max(await ask_majority(host, "query", {"key": key}), key=lambda version: version[0])


async def read(host, request):
    key = request.body["key"]
    version = await newest_version(host, key)
    await ask_majority(host, "store", {"key": key, "version": version})
    return version[1]


async def write(host, request):
    key = request.body["key"]
    newest, _ = await newest_version(host, key)
    tag = [newest[0] + 1, request.sender, request.body["id"]]
    await ask_majority(host, "store", {"key": key, "version": [tag, request.body["value"]]})


async def serve_clients(host):
    while True:
        request = await host.receive("read", "write")
        operation = read if request.kind == "read" else write
        try:
            result = await asyncio.wait_for(operation(host, request), GIVE_UP_AFTER)
        except TimeoutError:
            request.reply({"type": "unknown"})
        else:
            request.reply({"type": "ok", "value": result})


async def run(host):
    await asyncio.gather(replica(host), serve_clients(host))
