"""Collects the final state of the store after healing: the hash of each replica, the values of all keys, and the writes
that an eventually consistent store lost."""

from __future__ import annotations

import asyncio
from typing import Any

from cluster.errors import StatusError
from cluster.experiments.context import RunContext
from cluster.experiments.workloads.register import PREFIX
from store.client.client import prefix_end

CONVERGENCE_TIMEOUT = 20.0
"""Seconds until the replicas must be equal after healing."""
POLL_INTERVAL = 0.1
REQUEST_TIMEOUT = 1.0


async def collect(context: RunContext) -> dict[str, Any]:
    """{"store": {member: {"revision", "hash"}}, "unanswered": {member: error}, "keys": {key: value}, "conflicts":
    [...]}. Only the engine `eventual` has "conflicts". If the keys cannot be read, "problem" says why."""
    replicas, unanswered = await _replicas(context)
    found: dict[str, Any] = {"store": replicas}
    if unanswered:
        found["unanswered"] = unanswered
    store = await context.store()
    try:
        start = PREFIX.encode()
        listed = await store.range(start, prefix_end(start), timeout=REQUEST_TIMEOUT)
        found["keys"] = {kv.key.decode().removeprefix(PREFIX): _value(kv.value) for kv in listed.kvs}
    except StatusError as error:
        found["problem"] = f"the keys could not be read: {error}"
    if context.spec.engine == "eventual":
        found["conflicts"] = await _conflicts(context)
    return found


def _value(data: bytes) -> Any:
    text = data.decode("utf-8", "replace")
    return int(text) if text.isascii() and text.isdecimal() and len(text) < 16 else text


async def _replicas(context: RunContext) -> tuple[dict[str, Any], dict[str, str]]:
    """The revision and hash of each replica as soon as all are equal, or as they are after CONVERGENCE_TIMEOUT; and the
    members that did not answer, with the error."""
    store = await context.store()
    loop = asyncio.get_running_loop()
    end = loop.time() + CONVERGENCE_TIMEOUT
    while True:
        seen: dict[str, Any] = {}
        unanswered: dict[str, str] = {}
        try:
            revision = 0 if context.spec.engine == "eventual" else await store.revision(timeout=REQUEST_TIMEOUT)
        except StatusError as error:
            unanswered = dict.fromkeys(context.members, str(error))
        for member in () if unanswered else context.members:
            try:
                at, digest = await store.hash(member, revision, timeout=REQUEST_TIMEOUT)
                seen[member] = {"revision": at, "hash": digest}
            except StatusError as error:
                unanswered[member] = str(error)
        hashes = {row["hash"] for row in seen.values()}
        if (not unanswered and len(hashes) == 1) or loop.time() >= end:
            return seen, unanswered
        await asyncio.sleep(POLL_INTERVAL)


async def _conflicts(context: RunContext) -> list[dict[str, Any]]:
    store, found = await context.store(), []
    for member in context.members:
        try:
            seen = await store.conflicts(member, timeout=REQUEST_TIMEOUT)
        except StatusError:
            continue
        for lost in seen.lost:
            stamps = {"stamp": list(lost.stamp), "lost_to": list(lost.lost_to)}
            found.append(
                {"replica": member, "key": lost.key.decode().removeprefix(PREFIX), **stamps, "writes": lost.writes}
            )
    return found
