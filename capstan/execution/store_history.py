"""Reads past changes of API objects from the store, which remembers them for longer than an apiserver does."""

from collections.abc import AsyncIterator
from typing import TYPE_CHECKING, Any

from cluster.base.errors import StatusError
from cluster.bus.wire import WireError, unpack
from store.mvcc.values import prefix_end

if TYPE_CHECKING:
    from store.engines import Store


async def changes(store: Store, prefix: str, after: int, until: int) -> AsyncIterator[tuple[str, int, Any]]:
    """Yields the key below the prefix, the revision and the object (None if deleted) of each change between the two
    revisions. Raises StatusError if they are compacted, or if an object is encrypted."""
    start = prefix.encode()
    async with store.watch(start, prefix_end(start), revision=after + 1) as batches:
        async for batch in batches:
            for event in batch.events:
                if event.kv.mod_revision <= until:
                    key = event.kv.key.decode(errors="replace").removeprefix(prefix)
                    yield key, event.kv.mod_revision, None if event.deleted else _object(key, event.kv.value)
            if batch.revision >= until:
                return


def _object(key: str, value: bytes) -> dict[str, Any]:
    try:
        found = unpack(value)
    except WireError:
        found = None
    if not isinstance(found, dict) or "metadata" not in found:
        raise StatusError("InternalError", f"{key} is encrypted or damaged")
    return found
