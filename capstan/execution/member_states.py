"""Reads the keys of each member of the store, and finds those in which the members differ."""

import hashlib
from collections.abc import Mapping, Sequence
from typing import Any

from cluster.base.errors import StatusError
from store.engines import Store
from store.mvcc.values import UNBOUNDED, KeyValue

PAGE = 500
MOST_DIFFERENCES = 20
"""The number of differing keys that a run records."""
State = dict[bytes, KeyValue]


async def comparable_revisions(store: Store, members: Sequence[str], timeout: float) -> dict[str, int | StatusError]:
    """Returns for each member of etcd the revision at which to compare it, or the error with which it answered.

    Each member answers a linearizable read from its own state. So a member that is behind what another one has answered
    before does not lag, but counts differently, and each member is taken at its own revision. Otherwise all are taken
    at the same one, since clients may still be writing."""

    async def revision_of(member: str) -> int | StatusError:
        try:
            return (await store.range(b"\0", count_only=True, member=member, timeout=timeout)).revision
        except StatusError as error:
            return error

    first = {member: await revision_of(member) for member in members}
    newest = max((each for each in first.values() if isinstance(each, int)), default=0)
    again = {member: await revision_of(member) if isinstance(each, int) else each for member, each in first.items()}
    if any(isinstance(each, int) and each < newest for each in again.values()):
        return again
    return {member: newest if isinstance(each, int) else each for member, each in again.items()}


async def read_state(store: Store, member: str, revision: int, timeout: float) -> State:
    """Returns all keys that the member had at this revision. Raises StatusError."""
    state, start = State(), b"\0"
    while True:
        page = await store.range(
            start, UNBOUNDED, revision=revision, limit=PAGE, read="serializable", member=member, timeout=timeout
        )
        state.update((kv.key, kv) for kv in page.kvs)
        if len(page.kvs) < PAGE:
            return state
        start = page.kvs[-1].key + b"\0"


def digest(revision: int, state: State) -> str:
    total = hashlib.blake2b(b"%d" % revision, digest_size=8)
    for kv in state.values():
        total.update(repr(tuple(kv)).encode())
    return total.hexdigest()


def differences(states: Mapping[str, State], prefix: bytes) -> dict[str, Any]:
    """Returns how many keys differ, and the first of them with what each member has. Keys with different values come
    before those that differ only in their revisions.

    Values are recorded only for keys with the prefix, because any other may be a Secret."""
    keys = sorted({key for state in states.values() for key in state})
    rows = {key: [state.get(key) for state in states.values()] for key in keys}
    differing = [key for key in keys if len(set(rows[key])) > 1]
    differing.sort(key=lambda key: len({kv and kv.value for kv in rows[key]}) == 1)

    def describe(kv: KeyValue) -> dict[str, Any]:
        value = {"value": kv.value[:100].decode("utf-8", "replace")} if kv.key.startswith(prefix) else {}
        return {**value, "revision": kv.mod_revision, "version": kv.version}

    shown = [
        {
            "key": key.removeprefix(prefix).decode("utf-8", "replace"),
            "members": {member: kv and describe(kv) for member, kv in zip(states, rows[key], strict=True)},
        }
        for key in differing[:MOST_DIFFERENCES]
    ]
    return {"count": len(differing), "keys": shown}
