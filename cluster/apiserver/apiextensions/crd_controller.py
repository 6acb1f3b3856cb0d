"""The controller of CustomResourceDefinitions: accepts their names, and deletes their objects before they are deleted.

Every apiserver runs it on its own watch cache; the first one to write wins. Source: apiextensions-apiserver's naming,
establishing and finalizing controllers."""

import asyncio
from collections.abc import Awaitable, Callable

from cluster.api.apiextensions.custom_kinds import ParsedDefinitions, key_of_kind
from cluster.api.apiextensions.naming import naming_status, terminating_status
from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, deleting, finalizers_of, key_of, name_of, timestamp, uid_of
from cluster.apiserver.apiextensions.served_kinds import DEFINITION, UNKNOWN
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.call import Call
from cluster.apiserver.registry import strategy
from cluster.apiserver.registry.deletion_conditions import remaining_finalizers
from cluster.apiserver.registry.strategy import CLEANUP, DeleteOptions, PreparedWrite, finish_update
from cluster.apiserver.registry.writes import WriteVerbs
from cluster.apiserver.storage.broadcaster import CacheWatcher, Codec, WatchBroadcaster
from cluster.apiserver.storage.cacher import Cacher
from cluster.apiserver.storage.watch_cache import Selection, WatchCache
from cluster.base.errors import StatusError
from cluster.world.host import Host

RETRY_INTERVAL = 1.0
"""Seconds until the next attempt after an error, or while objects are being deleted."""
LOST = ("Conflict", "NotFound")
"""Another apiserver was first."""
_TYPES = Codec("type", lambda type, obj: type.encode(), lambda obj: b"")


class CrdController:
    def __init__(
        self,
        host: Host,
        cache: WatchCache,
        cacher: Cacher,
        writes: WriteVerbs,
        timeout: float,
        parse_ahead: Callable[[Object], Awaitable[None]] | None = None,
    ) -> None:
        self._parse_ahead = parse_ahead
        self._host = host
        self._cache = cache
        self._cacher = cacher
        self._writes = writes
        self._timeout = timeout
        self._known: dict[str, str] = {}
        """The key of each definition's kind, by the definition's name."""
        self._deleted = ParsedDefinitions()
        self._emptying: set[str] = set()
        self._wake = asyncio.Event()

    async def run(self, broadcaster: WatchBroadcaster) -> None:
        """For ever. `broadcaster`: publishes the changes of definitions."""
        broadcaster.add(CacheWatcher(DEFINITION, Selection(), self._on_events, self._ended, _TYPES))
        async with asyncio.TaskGroup() as tasks:
            while True:
                self._wake.clear()
                await self._cacher.ready()
                self._end_watches(broadcaster)
                unfinished = await self._reconcile(tasks)
                try:
                    async with asyncio.timeout(RETRY_INTERVAL if unfinished else None):
                        await self._wake.wait()
                except TimeoutError:
                    continue

    def _end_watches(self, broadcaster: WatchBroadcaster) -> None:
        """Of kinds whose definitions are gone."""
        known = {name_of(stored.obj): key_of_kind(stored.obj) for stored in self._cache.objects(DEFINITION)}
        for name, key in self._known.items():
            if name not in known:
                broadcaster.close_kind(key, StatusError("NotFound", UNKNOWN))
        self._known = known
        self._deleted.keep_only(known)

    def _on_events(self, events: list[bytes]) -> None:
        if any(type != b"BOOKMARK" for type in events):
            self._wake.set()

    def _ended(self, error: StatusError) -> None:
        """The cache was filled anew, so anything may have changed."""
        self._wake.set()

    async def _reconcile(self, tasks: asyncio.TaskGroup) -> bool:
        """Whether anything is left to do after RETRY_INTERVAL."""
        unfinished = False
        definitions = [stored.obj for stored in self._cache.objects(DEFINITION)]
        for definition in sorted(definitions, key=name_of):
            if not deleting(definition):
                unfinished |= not await self._attempt(definition, self._accept(definition, definitions))
            elif CLEANUP in finalizers_of(definition):
                unfinished = True
                if name_of(definition) not in self._emptying:
                    self._emptying.add(name_of(definition))
                    tasks.create_task(self._empty_aside(definition))
        return unfinished

    async def _attempt(self, definition: Object, work: Awaitable[None]) -> bool:
        """Returns False if the work has to be repeated."""
        try:
            await work
        except StatusError as error:
            if error.reason not in LOST:
                self._host.note("definition", {"name": name_of(definition), "error": str(error)})
                return False
        return True

    async def _empty_aside(self, definition: Object) -> None:
        """Deletions may wait for a webhook that hangs, and must not keep other definitions from being established."""
        await self._attempt(definition, self._empty(definition))
        self._emptying.remove(name_of(definition))
        latest = self._cache.get(DEFINITION, name_of(definition))
        if latest is None or latest.obj is not definition:  # `_reconcile` has passed over that change
            self._wake.set()

    async def _accept(self, definition: Object, definitions: list[Object]) -> None:
        now = timestamp(self._host.clock.now())
        status = naming_status(definition, definitions, now)
        if self._parse_ahead is not None:
            await self._parse_ahead({**definition, "status": status})
        if status != definition.get("status"):
            await self._write(definition, lambda old: {**old, "status": status})

    async def _empty(self, definition: Object) -> None:
        """Delete the objects of a deleted definition's kind, then remove its finalizer."""
        now = timestamp(self._host.clock.now())
        kind, _ = self._deleted.kinds(definition)
        await self._cacher.fresh(self._timeout)
        objects = [stored.obj for stored in self._cache.objects(kind.key)]
        reason, text = "InstanceDeletionInProgress", "CustomResource deletion is in progress"
        if held := remaining_finalizers(objects):
            text += f"; finalizers remaining: {held}"
        try:
            for obj in objects:
                if not deleting(obj):
                    await self._delete(kind, obj)
        except StatusError as error:
            reason, text = "InstanceDeletionFailed", f"could not issue all deletes: {error.message}"
        if objects:
            status = terminating_status(definition, reason, text, now)
            if status != definition.get("status"):
                await self._write(definition, lambda old: {**old, "status": status})
            return
        rest = [name for name in finalizers_of(definition) if name != CLEANUP]
        await self._write(definition, lambda old: _with_finalizers(old, rest))

    async def _delete(self, kind: Kind, obj: Object) -> None:
        try:
            options = DeleteOptions(uid_of(obj), propagation="Background")
            await self._writes.remove(kind, key_of(obj), self._call(), options)
        except StatusError as error:
            if error.reason not in LOST:
                raise

    async def _write(self, definition: Object, change: Callable[[Object], Object]) -> None:
        """Fails with Conflict if the definition has changed since it was read."""
        version = definition["metadata"]["resourceVersion"]
        kind = KINDS[DEFINITION]

        def outcome(old: Object) -> PreparedWrite:
            strategy.check_preconditions(kind, old, uid_of(definition), version)
            return finish_update(old, change(old))

        await self._writes.change_status(kind, key_of(definition), self._call(), outcome, "status")

    def _call(self) -> Call:
        return Call(Arguments({"fieldManager": "kube-apiserver"}), asyncio.get_running_loop().time() + self._timeout)


def _with_finalizers(obj: Object, finalizers: list[str]) -> Object:
    meta = {name: value for name, value in obj["metadata"].items() if name != "finalizers"}
    return {**obj, "metadata": {**meta, "finalizers": finalizers} if finalizers else meta}
