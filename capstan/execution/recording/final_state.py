"""Collects the final state of the store after healing: the hash of each replica, the values of all keys, and the writes
that an eventually consistent store lost."""

import asyncio
from typing import Any

from capstan.execution import member_states
from capstan.execution.context import RunContext
from capstan.execution.membership import admin_of
from capstan.workloads.register import PREFIX
from cluster.base.errors import StatusError
from cluster.config.spec import ONE_HISTORY, OWN_KEY_SPACE
from store.client.client import prefix_end

CONVERGENCE_TIMEOUT = 20.0
"""Seconds until the replicas must be equal after healing."""
POLL_INTERVAL = 0.1
REQUEST_TIMEOUT = 1.0


async def collect(context: RunContext) -> dict[str, Any]:
    """Returns {"store": {member: {"revision", "hash"}}, "unanswered": {member: error}, "keys": {key: value},
    "conflicts": [...]}. Only the engine `eventual` has "conflicts". If the keys cannot be read, "problem" says why. If
    the replicas differ, "differences" names keys in which they do. "behind" has those that do not catch up."""
    if not context.spec.has_store:
        return {}
    replicas, unanswered = await _replicas(context)
    if unanswered and context.spec.engine == "raft":
        unanswered = await _of_members(context, unanswered)
    found: dict[str, Any] = {"store": replicas}
    if unanswered:
        found["unanswered"] = unanswered
        if context.spec.engine in OWN_KEY_SPACE and replicas:
            found["behind"] = await _behind(context, list(unanswered), max(r["revision"] for r in replicas.values()))
    if context.spec.engine in ONE_HISTORY and len({row["hash"] for row in replicas.values()}) > 1:
        found |= await _differences(context, replicas)
    store = await context.store()
    try:
        start = PREFIX.encode()
        listed = await store.range(start, prefix_end(start), timeout=REQUEST_TIMEOUT)
        found["keys"] = {kv.key.decode().removeprefix(PREFIX): _value(kv.value) for kv in listed.kvs}
        if context.spec.engine == "eventual":
            found["keys"] = dict.fromkeys(context.log.written_once) | found["keys"]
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
    loop = asyncio.get_running_loop()
    end, etcd = loop.time() + CONVERGENCE_TIMEOUT, context.spec.engine == "etcd"
    while True:
        seen, unanswered = await (_digests_of_keys if etcd else _hashes)(context)
        hashes = {row["hash"] for row in seen.values()}
        # A difference between etcd's members is not one of time, so waiting would not end it.
        if (not unanswered and (etcd or len(hashes) == 1)) or loop.time() >= end:
            return seen, unanswered
        await asyncio.sleep(POLL_INTERVAL)


async def _of_members(context: RunContext, unanswered: dict[str, str]) -> dict[str, str]:
    """Leaves out a process whose addition to the store has failed, since it is no replica."""
    try:
        known = await (await admin_of(context, "converged")).members()
    except StatusError:
        return unanswered
    return {member: error for member, error in unanswered.items() if known.role(member)}


async def _behind(context: RunContext, members: list[str], revision: int) -> dict[str, int]:
    """Returns the revision of each of these members that runs, and still does not reach this one."""
    await asyncio.sleep(REQUEST_TIMEOUT)
    store, found = await context.store(), {}
    for member in members:
        try:
            status = await store.status(member, timeout=REQUEST_TIMEOUT)
        except StatusError:
            continue
        if status.revision < revision:
            found[member] = status.revision
    return found


async def _hashes(context: RunContext) -> tuple[dict[str, Any], dict[str, str]]:
    store, seen, unanswered = await context.store(), dict[str, Any](), dict[str, str]()
    try:
        revision = 0 if context.spec.engine == "eventual" else await store.revision(timeout=REQUEST_TIMEOUT)
    except StatusError as error:
        return {}, dict.fromkeys(context.members, str(error))
    for member in context.members:
        try:
            at, digest = await store.hash(member, revision, timeout=REQUEST_TIMEOUT)
            seen[member] = {"revision": at, "hash": digest}
        except StatusError as error:
            unanswered[member] = str(error)
    return seen, unanswered


async def _digests_of_keys(context: RunContext) -> tuple[dict[str, Any], dict[str, str]]:
    """Hashes the keys of etcd's members here. etcd's own hash covers the history too, so it depends on how far a
    member has come with a compaction, and it is refused at the compacted revision."""
    store, seen, unanswered = await context.store(), dict[str, Any](), dict[str, str]()
    for member, at in (await member_states.comparable_revisions(store, context.members, REQUEST_TIMEOUT)).items():
        try:
            if isinstance(at, StatusError):
                raise at
            state = await member_states.read_state(store, member, at, REQUEST_TIMEOUT)
            seen[member] = {"revision": at, "hash": member_states.digest(at, state)}
        except StatusError as error:
            unanswered[member] = str(error)
    return seen, unanswered


async def _differences(context: RunContext, replicas: dict[str, Any]) -> dict[str, Any]:
    """Returns the entry "differences", or nothing if the members cannot be read again. Their hashes still differ."""
    store, loop = await context.store(), asyncio.get_running_loop()
    end = loop.time() + CONVERGENCE_TIMEOUT
    while loop.time() < end:
        try:
            states = {
                member: await member_states.read_state(store, member, row["revision"], REQUEST_TIMEOUT)
                for member, row in replicas.items()
            }
            return {"differences": member_states.differences(states, PREFIX.encode())}
        except StatusError:
            await asyncio.sleep(POLL_INTERVAL)
    return {}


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
