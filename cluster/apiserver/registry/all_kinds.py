"""Requests for objects of all kinds at once, custom ones included: list, watch, and emptying a namespace.

Objects have only their metadata (Kubernetes: PartialObjectMetadata), which is what the garbage collector and the
namespace controller need; CustomResourceDefinitions are complete.

    object.list   {"but": [kind], "resourceVersion": ""} -> {"metadata": {...}, "items": [bytes]}
    object.watch  the same -> a stream of events in the store's order, of all kinds, with one bookmark for all
    object.purge  {"namespace": "team"} -> {"found": {kind: how many}}, which are now deleted or being deleted
"""

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from cluster.api.kind import Kind
from cluster.api.meta import Object, deleting, key_of, uid_of
from cluster.apiserver import errors
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.call import Call
from cluster.apiserver.registry.reads import CATCH_UP, CHUNK, WatchSink
from cluster.apiserver.registry.strategy import DeleteOptions
from cluster.apiserver.registry.writes import WriteVerbs
from cluster.apiserver.storage.broadcaster import (
    Codec,
    WatchBroadcaster,
    encode_event,
    encode_item,
)
from cluster.apiserver.storage.cacher import Cacher
from cluster.apiserver.storage.watch_cache import Selection, VersionedObject, WatchCache
from cluster.base.errors import StatusError
from cluster.bus.wire import pack

EVERYTHING = Selection()
DELETED_FIRST = ("Pod",)
"""No pod may run on without its NetworkPolicy or its configuration (KEP-5080)."""
DELETED_LAST = ("Event", "Lease")
"""So that the Events about the other objects' deletion are deleted too."""
PARALLEL_DELETIONS = 16


def _metadata_only(obj: Object) -> Object:
    if obj["kind"] == "CustomResourceDefinition":
        return obj
    return {"apiVersion": obj["apiVersion"], "kind": obj["kind"], "metadata": obj["metadata"]}


METADATA = Codec(
    "metadata",
    lambda type, obj: pack({"type": type, "object": _metadata_only(obj)}),
    lambda obj: pack(_metadata_only(obj)),
)


class AllKinds:
    """`kind_of`: the kind of a key, None for one that is not served."""

    def __init__(
        self,
        cache: WatchCache,
        broadcaster: WatchBroadcaster,
        cacher: Cacher,
        writes: WriteVerbs,
        kind_of: Callable[[str], Kind | None],
    ) -> None:
        self._cache = cache
        self._broadcaster = broadcaster
        self._cacher = cacher
        self._writes = writes
        self._kind_of = kind_of

    async def list(self, call: Call) -> Mapping[str, Any]:
        args = call.args
        but, revision = args.texts("but"), args.revision()
        if revision is None:
            await self._cacher.fresh(call.time_left())
        else:
            self._cacher.require_initialized()
            await self._cacher.catch_up(revision, min(call.time_left(), CATCH_UP))
        items = [
            encode_item(METADATA, stored)
            for kind in self._cache.kinds()
            if kind not in but
            for stored in self._cache.list(kind, EVERYTHING)
        ]
        return {"metadata": {"resourceVersion": str(self._cache.revision)}, "items": items}

    async def watch(self, args: Arguments, sink: WatchSink) -> None:
        """Until the client leaves, or the events that it needs are no longer in the cache."""
        but, revision = args.texts("but"), args.revision() or 0
        ended: asyncio.Future[None] = asyncio.get_running_loop().create_future()

        def end(error: StatusError) -> None:
            if not ended.done():
                ended.set_exception(error)

        self._cacher.require_initialized()
        await self._cacher.catch_up(revision, sink.timeout)
        watcher = sink.watcher("", EVERYTHING, end, METADATA)
        # No await from here to `add_for_all_kinds`: an event in between would be lost.
        changes = self._cache.since_all((kind for kind in self._cache.kinds() if kind not in but), revision)
        events = [encode_event(METADATA, EVERYTHING.event_type(change), change) for change in changes]
        for at in range(0, len(events), CHUNK):
            sink.send(events[at : at + CHUNK])
        del changes, events  # else they would be kept for as long as the watch
        self._broadcaster.add_for_all_kinds(watcher, frozenset(but))
        try:
            await ended
        finally:
            self._broadcaster.remove(watcher)

    # ── emptying a namespace ─────────────────────────────────────────────────────────────────────────────────

    async def purge(self, call: Call) -> Mapping[str, Any]:
        """Delete all objects of a namespace that is being deleted, which gets no new ones. Some take their time: the
        caller repeats the request until nothing is found."""
        namespace = call.args.text("namespace")
        if not namespace:
            raise errors.bad_request("namespace is required")
        await self._cacher.fresh(call.time_left())
        found: dict[str, int] = {}
        held: dict[str, Sequence[Object]] = {}
        failure: StatusError | None = None
        between = [key for key in self._cache.kinds() if key not in DELETED_FIRST + DELETED_LAST]
        for kinds in (DELETED_FIRST, between, DELETED_LAST):
            if found:
                break  # a stage begins only when the objects of the one before are gone
            for key in kinds:
                kind = self._kind_of(key)
                if kind is None or not kind.namespaced:
                    continue
                stored = self._cache.list(key, Selection(namespace))
                unreadable = dict.fromkeys(self._cache.unreadable(key, namespace))
                stored = [each for each in stored if key_of(each.obj) not in unreadable]
                if stored or unreadable:
                    found[key] = len(stored) + len(unreadable)
                    if waiting := [each.obj for each in stored if deleting(each.obj)]:
                        held[f"{kind.plural}.{kind.group}"] = waiting
                    try:
                        await self._delete_all(kind, stored, call)
                        for name in unreadable:
                            await self._writes.remove_unreadable(kind, name, call)
                    except StatusError as error:
                        if not error.definite:
                            raise
                        failure = failure or error
        await self._writes.report_namespace_deletion(namespace, held, failure.message if failure else "", call)
        if failure is not None:
            raise failure
        return {"found": found}

    async def _delete_all(self, kind: Kind, stored: Sequence[VersionedObject], call: Call) -> None:
        remaining = [each.obj for each in stored if not deleting(each.obj)]
        for at in range(0, len(remaining), PARALLEL_DELETIONS):
            answers = await asyncio.gather(
                *(self._delete(kind, obj, call) for obj in remaining[at : at + PARALLEL_DELETIONS]),
                return_exceptions=True,
            )
            raise_first(answers)

    async def _delete(self, kind: Kind, obj: Object, call: Call) -> None:
        try:
            await self._writes.remove(kind, key_of(obj), call, DeleteOptions(uid_of(obj), propagation="Background"))
        except StatusError as error:
            if error.reason not in ("NotFound", "Conflict"):  # it is deleted already, or was created anew
                raise


def raise_first(answers: Iterable[object]) -> None:
    for answer in answers:
        if isinstance(answer, BaseException):
            raise answer
