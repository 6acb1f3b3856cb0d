"""Gives the user's hosts the store with text for keys and values, through the client that the apiservers use."""

import asyncio
import builtins
from collections.abc import AsyncIterator, Callable, Collection
from typing import TYPE_CHECKING, NamedTuple, cast

from cluster.base.errors import StatusError, UsageError
from store.mvcc.values import Compare, Delete, KeyValue, Put, prefix_end

if TYPE_CHECKING:
    from store import engines
    from store.client.client import StoreClient

PREFIX = "/own/"
"""All keys lie below it, so that no program can damage Kubernetes' objects or a workload's keys."""
_RETRY_AFTER = 0.2
"""Seconds until a broken watch is opened again."""


class StoreEntry(NamedTuple):
    """A key as it was written at `revision`. The `value` is None only in a watch, for a key that was deleted."""

    key: str
    value: str | None
    revision: int


class Store:
    """A request that fails raises StatusError. Unless that error is `definite`, a write may still have happened."""

    def __init__(self, client: engines.Store, promises: Collection[str], count_write: Callable[[int], None]) -> None:
        self._client = client
        self._count_write = count_write
        self._promises = promises

    async def get(self, key: str, *, stale: bool = False) -> StoreEntry | None:
        """Returns None for a missing key. With `stale`, the nearest member answers, even without a majority."""
        found = await self._client.range(_key(key), read=self._read_mode(stale))
        return _entry(found.kvs[0]) if found.kvs else None

    async def list(self, prefix: str = "", *, stale: bool = False) -> builtins.list[StoreEntry]:
        start = _key(prefix)
        found = await self._client.range(start, prefix_end(start), read=self._read_mode(stale))
        return [_entry(stored) for stored in found.kvs]

    async def put(self, key: str, value: str, *, if_revision: int | None = None, ttl: int = 0) -> int | None:
        """Returns the new revision, or None if the key does not have `if_revision`, which is 0 for a missing key.

        With `ttl`, the store deletes the key after so many whole seconds, unless it is put again."""
        conditions, data = _conditions(key, if_revision), _text(value, "value").encode()
        self._count_write(len(key) + len(data))
        write = Put(_key(key), data, lease=await self._lease(ttl))
        result = await self._client.txn(conditions, [write])
        return result.revision if result.succeeded else None

    async def delete(self, key: str, *, if_revision: int | None = None) -> bool:
        """Returns False if the key does not have `if_revision`."""
        return (await self._client.txn(_conditions(key, if_revision), [Delete(_key(key))])).succeeded

    async def watch(self, prefix: str = "") -> AsyncIterator[StoreEntry]:
        """Yields the keys that exist, and then their changes. After an outage it goes on with what differs by then."""
        start, known = _key(prefix), dict[str, StoreEntry]()
        while True:
            try:
                listed = await self._client.range(start, prefix_end(start), read=self._read_mode(stale=False))
                before, known = known, {entry.key: entry for entry in map(_entry, listed.kvs)}
                for entry in _differences(before, known, listed.revision):
                    yield entry
                async with self._client.watch(start, prefix_end(start), revision=listed.revision + 1) as batches:
                    async for batch in batches:
                        for event in batch.events:
                            yield _remember(_entry(event.kv), known)
            except StatusError:
                await asyncio.sleep(_RETRY_AFTER)

    def _read_mode(self, stale: bool) -> str:
        return "serializable" if stale or "minority" in self._promises else "linearizable"

    async def _lease(self, ttl: int) -> int:
        if not ttl:
            return 0
        if type(ttl) is not int or ttl < 0:
            raise UsageError(f"{ttl!r} is no ttl", remedy="give a whole number of seconds")
        if "leases" not in self._promises:
            raise UsageError("this engine has no leases, which a ttl needs", remedy="use the engine raft or etcd")
        return (await cast("StoreClient", self._client).lease_grant(ttl)).id


def _text(value: str, what: str) -> str:
    if not isinstance(value, str):
        raise UsageError(f"a {what} of the store is text, and not {type(value).__name__}", remedy="use json.dumps()")
    return value


def _key(key: str) -> bytes:
    return (PREFIX + _text(key, "key")).encode()


def _conditions(key: str, revision: int | None) -> list[Compare]:
    return [] if revision is None else [Compare(_key(key), "mod", "=", revision)]


def _entry(stored: KeyValue) -> StoreEntry:
    value = stored.value.decode(errors="replace") if stored.version else None
    return StoreEntry(stored.key.decode(errors="replace").removeprefix(PREFIX), value, stored.mod_revision)


def _remember(entry: StoreEntry, known: dict[str, StoreEntry]) -> StoreEntry:
    if entry.value is None:
        known.pop(entry.key, None)
    else:
        known[entry.key] = entry
    return entry


def _differences(before: dict[str, StoreEntry], now: dict[str, StoreEntry], revision: int) -> list[StoreEntry]:
    deleted = [StoreEntry(key, None, revision) for key in before if key not in now]
    changed = [entry for entry in now.values() if before.get(entry.key) != entry]
    return sorted([*changed, *deleted], key=lambda entry: entry.revision)
