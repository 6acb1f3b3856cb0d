"""get, list, watch and table, and how new the cache must be before it may answer them.

resourceVersion ""    linearizable: get reads the store; list waits until the cache is as new as the store
resourceVersion "0"   whatever the cache has
resourceVersion N     the cache, once it has reached N

While the cache is reinitializing, a get and a page of a whole kind need the store. Other reads of the cache get 429.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.api.kinds import Kind
from cluster.api.meta import Object, name_of
from cluster.api.schemas import conversion
from cluster.api.selectors import parse_field_selector, parse_label_selector
from cluster.api.table_convertor import table
from cluster.apiserver import errors
from cluster.apiserver.apiextensions.converter import Converter
from cluster.apiserver.apiextensions.converting_watch import ConvertingWatch, before_conversion
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.call import Call
from cluster.apiserver.registry.subresources import scale_of
from cluster.apiserver.storage.broadcaster import (
    CacheWatcher,
    Codec,
    WatchBroadcaster,
    bookmark_object,
    encode_event,
)
from cluster.apiserver.storage.cacher import Cacher
from cluster.apiserver.storage.objects import ObjectStorage
from cluster.apiserver.storage.watch_cache import (
    ListPage,
    Selection,
    VersionedObject,
    WatchCache,
    WatchCacheEvent,
    cut_page,
    parse_token,
    stored_key,
    within_bytes,
)
from cluster.base.errors import StatusError
from cluster.bus.wire import pack
from cluster.world.host import Host

CHUNK = 500
"""Events per message of a watch that starts with all there is."""
_MESSAGE_BYTES = 8 << 20
"""A list or table of more stored bytes comes in several messages on the bus, which `Client` puts together. Larger
messages would keep the apiserver from Leases for too long."""
PARTLY_COMPUTED = ("APIService", "ServiceCIDR", "IPAddress")
"""Users' objects of these kinds are stored; the server's own are computed."""
INITIAL_END = "k8s.io/initial-events-end"
"""Annotation of the bookmark after the initial events of a watch (Kubernetes: sendInitialEvents)."""


Events = list[bytes]
ListComputed = Callable[[Kind, float], Awaitable[Sequence[Object]]]
"""(kind, seconds) -> all its objects, sorted by key."""


async def _nothing(kind: Kind, timeout: float) -> Sequence[Object]:
    return ()


CATCH_UP = 3.0
"""Seconds that a sink waits for a revision that does not exist yet (Kubernetes: blockTimeout): the client may have made
a mistake, and a waiting request holds a seat."""
PACKED = Codec("msgpack", lambda type, obj: pack({"type": type, "object": obj}), pack)
"""The form of events and items on the bus."""


@dataclass(frozen=True, slots=True)
class WatchSink:
    """The receiver of a watch. `timeout`: seconds that it waits for a revision. `send_initial_events_end`: whether it
    begins with all objects and a bookmark, whatever its revision. `user`: the host on the bus, or the user over HTTPS.
    `changes_only`: it does not begin with all objects even without a revision."""

    send: Callable[[Events], None]
    codec: Codec = PACKED
    timeout: float = 5.0
    send_initial_events_end: bool = False
    user: str = ""
    changes_only: bool = False
    send_bookmark: Callable[[Events], None] | None = None
    """Sends the periodic bookmarks. Without it, `send` does."""

    def watcher(
        self, kind: str, selection: Selection, end: Callable[[StatusError], None], codec: Codec
    ) -> CacheWatcher:
        watcher = CacheWatcher(kind, selection, self.send, end, codec, self.user)
        watcher.send_bookmark = self.send_bookmark or self.send
        return watcher

    def begins_with_changes(self, revision: int | None) -> bool:
        return self.changes_only or (bool(revision) and not self.send_initial_events_end)


def initial_events_end(kind: Kind, revision: int) -> Object:
    obj = bookmark_object(kind.kind, revision)
    obj["metadata"]["annotations"] = {INITIAL_END: "true"}
    return obj


class ReadVerbs:
    def __init__(
        self, host: Host, storage: ObjectStorage, cache: WatchCache, broadcaster: WatchBroadcaster, cacher: Cacher
    ) -> None:
        self._host = host
        self._storage = storage
        self._cache = cache
        self._broadcaster = broadcaster
        self._cacher = cacher
        self.converter = Converter(host)
        self.list_computed: ListComputed = _nothing
        """Lists the objects of read-only kinds."""

    async def get(self, kind: Kind, call: Call) -> Object:
        return (await self._find(kind, call, from_store=True)).obj

    async def get_from_fresh_cache(self, kind: Kind, call: Call) -> VersionedObject:
        """As `get`, at less cost: the object comes from the cache once that is as new as the store was at the request.
        Concurrent requests share one read of the store's revision."""
        return await self._find(kind, call, from_store=False)

    async def _find(self, kind: Kind, call: Call, *, from_store: bool) -> VersionedObject:
        key, revision = call.args.key(kind), call.args.revision()
        if self._cacher.reinitializing:
            revision = None
        if kind.read_only or kind.key in PARTLY_COMPUTED:
            stored = next((each for each in await self._compute_objects(kind, call) if name_of(each.obj) == key), None)
        elif revision is None and (from_store or not await self._cacher.try_wait_until_fresh(call.time_left())):
            stored = await self._storage.get(kind, key, call.time_left())  # also if the cache lags, or is frozen
        else:
            if revision is not None:
                await self._wait_for_revision(revision, call)
            self._cache.check(kind.key, key=key)
            stored = self._cache.get(kind.key, key)
        if stored is None:
            raise errors.not_found(kind, call.args.name())
        return stored if kind.model is None else (await self.converter.of(kind, call).read([stored]))[0]

    async def _compute_objects(self, kind: Kind, call: Call) -> Sequence[VersionedObject]:
        """All objects of a kind that has computed ones, sorted by name."""
        if not kind.read_only:
            await self._catch_up(call.args.revision(), call.time_left())
        return self._with_stored(kind, await self.list_computed(kind, call.time_left()))

    def _with_stored(self, kind: Kind, computed: Sequence[Object]) -> Sequence[VersionedObject]:
        found = {name_of(obj): VersionedObject(obj, self._cache.revision) for obj in computed}
        if not kind.read_only:
            found |= {name_of(stored.obj): stored for stored in self._cache.objects(kind.key)}
        return [found[name] for name in sorted(found)]

    async def get_scale(self, kind: Kind, call: Call) -> Object:
        return scale_of(kind, await self.get(kind, call))

    async def list(self, kind: Kind, call: Call) -> dict[str, Any]:
        page = await self._page_for_one_message(kind, call)
        return {
            "kind": kind.list_kind,
            "apiVersion": kind.api_version,
            "metadata": list_metadata(page),
            "items": [stored.packed() for stored in page.items],
        }

    async def table(self, kind: Kind, call: Call) -> dict[str, Any]:
        if call.args.text("name"):
            objects = [await self.get(kind, call)]
            metadata = {"resourceVersion": objects[0]["metadata"]["resourceVersion"]}
        else:
            page = await self._page_for_one_message(kind, call)
            objects, metadata = [stored.obj for stored in page.items], list_metadata(page)
        columns, rows = table(kind, objects, self._host.clock.now(), call.args.flag("wide"))
        return {
            "metadata": metadata,
            "columns": list(columns),
            "rows": [list(row) for row in rows],
            "objects": [_partial(kind, obj) for obj in objects],
        }

    async def _page_for_one_message(self, kind: Kind, call: Call) -> ListPage:
        page = await self.page(kind, call)
        is_whole = call.args.number("limit") or kind.read_only or kind.key in PARTLY_COMPUTED
        return page if is_whole else within_bytes(page, _MESSAGE_BYTES)

    def count(self, kind: Kind) -> int:
        """How many objects the cache has."""
        return len(self._cache.objects(kind.key))

    async def list_selected(self, kind: Kind, call: Call) -> Sequence[Object]:
        """All objects that the request selects, as new as the store: for deletecollection."""
        selection = parse_selection(kind, call.args)
        await self._cacher.fresh(call.time_left())
        self._cache.check(kind.key, selection.namespace)
        if kind.model is not None:
            return [stored.obj for stored in (await self._custom_page(kind, call, selection)).items]
        return [stored.obj for stored in self._cache.list(kind.key, selection)]

    async def watch(self, kind: Kind, args: Arguments, sink: WatchSink) -> None:
        """Until the client leaves, or the events that it needs are no longer in the cache."""
        selection, revision = parse_selection(kind, args), args.revision()
        ended: asyncio.Future[None] = asyncio.get_running_loop().create_future()

        def end(error: StatusError) -> None:
            if not ended.done():
                ended.set_exception(error)

        self._cacher.require_initialized()
        if revision is None:
            await self._wait_for_store(sink.timeout)
        else:
            await self._catch_up(revision, sink.timeout)
        computed = await self.list_computed(kind, sink.timeout) if kind.key in PARTLY_COMPUTED else ()
        self._cacher.report_stale_read(sink.user, "watch", kind.key)
        self._check_readable(kind, selection, args)
        if kind.model is not None:
            return await self._custom_watch(kind, selection, revision, sink).run(self._broadcaster)
        watcher = sink.watcher(kind.key, selection, end, sink.codec)
        # No await from here to `add`: an event in between would be lost.
        events = self._first(kind, selection, revision, sink, computed)
        for at in range(0, len(events), CHUNK):
            sink.send(events[at : at + CHUNK])
        del events  # else they would be kept for as long as the watch
        watcher.sent_revision = self._cache.revision if revision == self._cache.revision else 0
        self._broadcaster.add(watcher)
        try:
            await ended
        finally:
            self._broadcaster.remove(watcher)

    async def _wait_for_store(self, attempt: float) -> None:
        """A watch from the newest state has no deadline, so it waits for as long as the store has no quorum."""
        await self._cacher.ready()
        filled_at = self._cache.reset_revision
        while True:
            try:
                await self._cacher.fresh(attempt)
                break
            except StatusError as error:
                if error.reason != "Timeout":
                    raise
        if self._cache.reset_revision != filled_at:
            raise errors.watch_terminated()

    def _custom_watch(self, kind: Kind, selection: Selection, revision: int | None, sink: WatchSink) -> ConvertingWatch:
        watch = ConvertingWatch(self.converter, kind, selection, sink.send, sink.codec, sink.user)
        wider, newest = watch.watcher.selection, self._cache.revision
        if sink.begins_with_changes(revision):
            watch.begin_with(
                [each for each in self._cache.since(kind.key, revision or newest) if wider.event_type(each)]
            )
        else:
            objects = self._cache.list(kind.key, wider)
            watch.begin_with([WatchCacheEvent(kind.key, stored_key(each), 0, None, each) for each in objects])
        if sink.send_initial_events_end:
            watch.begin_with([sink.codec.event("BOOKMARK", initial_events_end(kind, newest))])
        watch.watcher.sent_revision = newest if revision == newest else 0
        return watch

    def _check_readable(self, kind: Kind, selection: Selection, args: Arguments) -> None:
        """InternalError if the answer could lack an object that cannot be decrypted, unless the client accepts that."""
        if not args.flag("skipUnreadable"):
            name = selection.fields.exact("metadata.name")
            key = f"{selection.namespace}/{name}" if name and selection.namespace else ""
            self._cache.check(kind.key, selection.namespace, key)

    def _first(
        self, kind: Kind, selection: Selection, revision: int | None, sink: WatchSink, computed: Sequence[Object]
    ) -> Events:
        """The first events of a watch: all changes since `revision`, or all objects. Clients take the latter in place
        of a list, so they include the `computed` ones."""
        codec = sink.codec
        if sink.begins_with_changes(revision):
            changes = self._cache.since(kind.key, revision or self._cache.revision)
            if self._host.is_disabled("watch-resumption"):
                changes = self._cache.window(kind.key)
            if name := selection.fields.exact("metadata.name"):  # each kubelet's watch would match all Nodes' changes
                changes = [change for change in changes if change.key.endswith(name)]
            events = [encode_event(codec, seen, change) for change in changes if (seen := selection.event_type(change))]
        elif computed:
            objects = (each.obj for each in self._with_stored(kind, computed))
            events = [codec.event("ADDED", obj) for obj in objects if selection.matches(obj)]
        else:
            events = [codec.event("ADDED", stored.obj) for stored in self._cache.list(kind.key, selection)]
        if sink.send_initial_events_end:
            events.append(codec.event("BOOKMARK", initial_events_end(kind, self._cache.revision)))
        return events

    async def _wait_for_revision(self, revision: int, call: Call) -> None:
        """Wait until the cache has reached `revision`; Timeout with its current one."""
        await self._cacher.ready()
        self._cacher.require_initialized()
        await self._catch_up(revision, min(call.time_left(), CATCH_UP))

    async def _catch_up(self, revision: int | None, timeout: float) -> None:
        if revision is not None:
            return await self._cacher.catch_up(revision, timeout)
        try:
            async with asyncio.timeout(timeout):
                await self._cacher.fresh(timeout)
        except TimeoutError:
            if not self._cacher.filled:
                raise errors.not_ready() from None
            raise errors.too_new(0, self._cache.revision) from None

    async def page(self, kind: Kind, call: Call) -> ListPage:
        """One page of a list: at most `limit` of the selected objects, as of one revision."""
        args = call.args
        selection, limit = parse_selection(kind, args), args.number("limit") or 0
        token, revision = args.text("continue"), args.revision()
        if limit < 0:
            raise errors.bad_request("limit is a whole number from 0")
        if kind.read_only or kind.key in PARTLY_COMPUTED:
            found = [stored for stored in await self._compute_objects(kind, call) if selection.matches(stored.obj)]
            return ListPage(self._cache.revision, found)
        if token:
            revision = parse_token(token)[0] or None
        if self._cacher.reinitializing and limit and not (args.text("labels") or args.text("fields")):
            revision = None
        if revision is None:
            await self._cacher.fresh(call.time_left())
        else:
            await self._wait_for_revision(revision, call)
        self._check_readable(kind, selection, args)
        self._cacher.report_stale_read(call.client, "list", kind.key)
        if kind.model is not None:
            return await self._custom_page(kind, call, selection, limit, token)
        return self._cache.page(kind.key, selection, limit, token)

    async def _custom_page(
        self, kind: Kind, call: Call, selection: Selection, limit: int = 0, token: str = ""
    ) -> ListPage:
        """Selectors apply to the objects as the request's version shows them."""
        wider = before_conversion(kind, selection)
        is_decided = wider == selection
        page = self._cache.page(kind.key, wider, limit if is_decided else 0, token)
        shown = await self.converter.of(kind, call).read(page.items)
        if is_decided:
            return page._replace(items=shown)
        return cut_page(page.revision, [each for each in shown if selection.matches(each.obj)], limit, selection)


def parse_selection(kind: Kind, args: Arguments) -> Selection:
    """BadRequest for a malformed selector, or a field that is no selectable field of this kind."""
    namespace = args.text("namespace") if kind.namespaced else ""
    if kind.form is not None:  # of the stored version's fields it has only those that it does not name otherwise
        labels = kind.form.field_labels
        own = [name for name in kind.fields if name not in (*labels.values(), "source")]
        parse_field_selector(args.text("fields"), [*own, *labels])
    fields = parse_field_selector(conversion.convert_field_selector(kind, args.text("fields")), kind.fields)
    return Selection(namespace, parse_label_selector(args.text("labels")), fields)


def list_metadata(page: ListPage) -> dict[str, Any]:
    metadata: dict[str, Any] = {"resourceVersion": str(page.revision)}
    if page.continue_:
        metadata["continue"] = page.continue_
        if page.remaining is not None:
            metadata["remainingItemCount"] = page.remaining
    return metadata


def _partial(kind: Kind, obj: Object) -> dict[str, Any]:
    meta = obj["metadata"]
    names = ("name", "namespace", "labels", "uid", "resourceVersion")
    return {"kind": kind.kind, **{name: meta[name] for name in names if name in meta}}
