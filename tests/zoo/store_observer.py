"""Every version of every object in the order of revisions, read from the members of the store.

No apiserver is involved, because the checks judge those. All members are watched, and an event has the time at which
the first of them sent it: a member that is cut off does not delay it.
"""

import asyncio
from collections.abc import Callable, Mapping
from typing import Any

from capstan.history.run import ObjectEvent
from cluster.api.meta import key_of
from cluster.apiserver.storage.objects import decode
from cluster.base.errors import StatusError
from store.client.client import StoreClient, WatchBatch

Object = dict[str, Any]


class StoreObserver:
    """`events`: all events so far. `objects`: the current objects by kind and key."""

    def __init__(self, store: StoreClient, members: tuple[str, ...], time: Callable[[], float]) -> None:
        self.events: list[ObjectEvent] = []
        self.objects: dict[str, dict[str, Object]] = {}
        self.revision = 0
        self._store = store
        self._members = members
        self._time = time

    def objects_of(self, kind: str) -> Mapping[str, Object]:
        return self.objects.setdefault(kind, {})

    async def run(self) -> None:
        """Watch until cancelled."""
        async with asyncio.TaskGroup() as group:
            for member in self._members:
                group.create_task(self._watch(member))

    async def _watch(self, member: str) -> None:
        while True:
            watch = self._store.watch(b"\0", b"\0", revision=self.revision + 1, member=member)
            try:
                async with watch as batches:
                    async for batch in batches:
                        self._record_batch(batch)
            except StatusError:
                await asyncio.sleep(0.1)

    def _record_batch(self, batch: WatchBatch) -> None:
        for event in batch.events:
            kv = event.kv
            if kv.mod_revision <= self.revision:
                continue
            found = decode(kv.key, None if event.deleted else kv.value, kv.mod_revision)
            if found is not None and not found.unreadable:
                self._record(found.kind, found.key, kv.mod_revision, found.obj)
        self.revision = max(self.revision, batch.revision)

    def _record(self, kind: str, key: str, revision: int, obj: Object | None) -> None:
        """`obj` is None for a deletion; its event has the last version of the object."""
        objects = self.objects.setdefault(kind, {})
        before = objects.pop(key, None)
        shown = obj if obj is not None else before
        if shown is None:
            return
        now = {**shown, "metadata": {**shown["metadata"], "resourceVersion": str(revision)}}
        type = "DELETED" if obj is None else "ADDED" if before is None else "MODIFIED"
        if obj is not None:
            objects[key] = now
        assert key_of(now) == key
        self.events.append(ObjectEvent(self._time(), kind, type, now))
