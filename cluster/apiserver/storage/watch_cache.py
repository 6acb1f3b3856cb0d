"""The watch cache: all objects as of one revision of the store, and the last changes of each kind.

Objects are shared by all readers and never modified. Of the kinds that have thousands of objects, only those that were
used last stay decoded. The others are kept as the store's bytes, which take a fifth of the memory.

    Rule 1: the cache has everything up to `revision`, which only `reset` can decrease.
    Rule 2: a kind's window has every change after its `oldest_revision`; reads from before it get Expired.
    Rule 3: the window of a kind moves only with changes of that kind.
"""

from bisect import bisect_left, bisect_right, insort
from collections import deque
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from operator import attrgetter
from typing import NamedTuple

from cluster.api.meta import Object, labels_of
from cluster.api.selectors import EVERYTHING, FieldSelector, Selector
from cluster.api.views import pod_node
from cluster.apiserver.errors import bad_request, page_expired, too_old, unreadable
from cluster.bus.wire import pack, unpack

WINDOW_BYTES = 16 << 20
PAGE_LIFETIME = 300.0
"""A continue token expires after one to two times these seconds, as it does with Kubernetes' compaction."""
_NUMEROUS_KINDS = frozenset({"Pod", "Event", "Node", "Lease"})
"""The kinds whose objects are kept as bytes. No request that is frequent may go through all objects of one of them."""
_DECODED = 256
"""The versions of such a kind that stay decoded, and the changes of any kind that keep their encoded events."""
_MAX_LABEL_SETS = 4096
_NOT_TEXT = ("", "true", "false")
"""A field selector matches these values also where the object has no such string."""


class VersionedObject:
    """One version of an object, with its resourceVersion, and in encoded forms once they are used."""

    __slots__ = ("data", "key", "labels", "decoded", "recent", "encoded", "revision", "size", "_views")

    data: bytes
    key: str
    labels: Mapping[str, str]

    def __init__(self, obj: Object, revision: int, size: int = 0) -> None:
        """`obj` as it was stored, without resourceVersion; it is not changed. `size`: its bytes in the store."""
        self.size = size
        self.decoded: Object | None = {**obj, "metadata": {**obj["metadata"], "resourceVersion": str(revision)}}
        self.recent: _RecentVersions | None = None
        self.revision = revision
        self.encoded: dict[str, bytes] = {}
        self._views: dict[str, tuple[object, VersionedObject | None]] | None = None

    def view(self, version: str, schema: object) -> VersionedObject | None:
        """Returns a custom resource as it was last read in that version, unless the definition has changed since."""
        found = self._views.get(version) if self._views else None
        return (found[1] or self) if found is not None and found[0] is schema else None

    def keep_view(self, version: str, schema: object, obj: Object) -> VersionedObject:
        """Remembers and returns the result of such a read."""
        view = None if obj is self.obj else VersionedObject(obj, self.revision, self.size)  # None avoids a cycle
        self._views = {**(self._views or {}), version: (schema, view)}
        return view or self

    @property
    def obj(self) -> Object:
        """The decoded object. Only the loop's thread may read this, because decoding one object drops another."""
        obj = self.decoded
        if obj is None:
            assert self.recent is not None
            obj = self.decoded = unpack(self.data)
            obj["metadata"]["resourceVersion"] = str(self.revision)
            self.recent.add(self)
        return obj

    def packed(self) -> bytes:
        """Returns the object as an item of a list on the bus."""
        found = self.encoded.get("msgpack")
        if found is None:
            found = self.encoded["msgpack"] = pack(self.obj)
            if self.recent is not None:
                self.data = found  # it decodes to the same object, so one copy serves both purposes
        return found


class _RecentVersions:
    """The decoded versions of one kind. The one that was decoded first makes room for a new one."""

    def __init__(self) -> None:
        self._versions: deque[VersionedObject] = deque()
        self._label_sets: dict[bytes, Mapping[str, str]] = {}

    def add(self, stored: VersionedObject) -> None:
        self._versions.append(stored)
        if len(self._versions) > _DECODED:
            oldest = self._versions.popleft()
            labels = labels_of(oldest.obj)
            if len(self._label_sets) >= _MAX_LABEL_SETS:
                self._label_sets.clear()
            oldest.labels = self._label_sets.setdefault(pack(labels), labels)
            oldest.decoded = None


class WatchCacheEvent:
    """One change of an object. `old` is None for a creation, `new` for a deletion."""

    __slots__ = ("last", "encoded", "key", "kind", "new", "old", "revision", "size", "time")

    def __init__(
        self, kind: str, key: str, revision: int, old: VersionedObject | None, new: VersionedObject | None
    ) -> None:
        self.kind = kind
        self.key = key
        self.revision = revision
        self.time = 0.0
        self.old = old
        self.new = new
        self.size = max(old.size if old else 0, new.size if new else 0)
        self.encoded: dict[str, bytes] = {}
        self.last: VersionedObject | None = None

    @property
    def deleted_object(self) -> VersionedObject:
        """The object of the DELETED event: the last state, with this event's revision (Kubernetes: cacher)."""
        if self.last is None:
            assert self.old is not None
            self.last = VersionedObject(self.old.obj, self.revision)
        return self.last


@dataclass(frozen=True, slots=True)
class Selection:
    """What a list or watch selects: one namespace or all (""), labels and fields."""

    namespace: str = ""
    labels: Selector = EVERYTHING
    fields: FieldSelector = FieldSelector()

    def matches(self, obj: Object) -> bool:
        return (
            (not self.namespace or obj["metadata"].get("namespace") == self.namespace)
            and (self.labels.everything or self.labels.matches(labels_of(obj)))
            and (self.fields.everything or self.fields.matches(obj))
        )

    def matches_lazily(self, stored: VersionedObject) -> bool:
        """Returns the same as `matches`, and decodes the object only if its labels and bytes leave the answer open."""
        if stored.decoded is not None:
            return self.matches(stored.decoded)
        if self.namespace and not stored.key.startswith(self.namespace + "/"):
            return False
        if not (self.labels.everything or self.labels.matches(stored.labels)):
            return False
        is_open = False
        for wanted in self.fields.requirements:
            if wanted.value in _NOT_TEXT or _packed_text(wanted.value) in stored.data:
                is_open = True
            elif wanted.equal:
                return False
        return not is_open or self.fields.matches(stored.obj)

    @property
    def has_selectors(self) -> bool:
        """Whether there is any selector."""
        return not (self.labels.everything and self.fields.everything)

    def event_type(self, change: WatchCacheEvent) -> str:
        """The event type for a watch with this selection, "" for none: an object that begins to match is ADDED, one
        that ceases to match is DELETED."""
        before = change.old is not None and self.matches_lazily(change.old)
        after = change.new is not None and self.matches_lazily(change.new)
        if after:
            return "MODIFIED" if before else "ADDED"
        return "DELETED" if before else ""


@lru_cache(maxsize=256)
def _packed_text(text: str) -> bytes:
    return pack(text.encode(errors="replace").decode())


class ListPage(NamedTuple):
    """`continue_`: token of the next page, "" if this is the last. `remaining`: objects after this page, None when
    selectors make that unknown."""

    revision: int
    items: Sequence[VersionedObject]
    continue_: str = ""
    remaining: int | None = None


@dataclass(slots=True)
class _KindCache:
    oldest_revision: int = 0
    objects: dict[str, VersionedObject] = field(default_factory=dict)
    keys: list[str] = field(default_factory=list)
    window: deque[WatchCacheEvent] = field(default_factory=deque)
    window_bytes: int = 0
    unreadable: dict[str, str] = field(default_factory=dict)
    """Key -> the reason why the object cannot be read."""
    by_node: dict[str, set[str]] | None = None
    """Keys by spec.nodeName, from the first list on that selects one."""
    recent: _RecentVersions = field(default_factory=_RecentVersions)

    def version_of(self, arrived: StoreEvent, obj: Object) -> VersionedObject:
        stored = VersionedObject(obj, arrived.revision, arrived.size)
        if arrived.data and arrived.kind in _NUMEROUS_KINDS and not arrived.resource:
            stored.key, stored.data, stored.recent = arrived.key, arrived.data, self.recent
            self.recent.add(stored)
        return stored

    def on_node(self, node: str) -> list[str]:
        if self.by_node is None:
            self.by_node = {}
            for key, stored in self.objects.items():
                self.index(key, None, stored)
        return sorted(self.by_node.get(node, ()))

    def index(self, key: str, old: VersionedObject | None, new: VersionedObject | None) -> None:
        if self.by_node is not None:
            if old is not None:
                self.by_node[pod_node(old.obj)].discard(key)
            if new is not None:
                self.by_node.setdefault(pod_node(new.obj), set()).add(key)


class StoreEvent(NamedTuple):
    """One event of the store: `obj` None for a deletion. `resource` ("widgets.example.com"): of a custom resource; its
    deletion has `kind` "", because only the object names the kind."""

    kind: str
    key: str
    revision: int
    obj: Object | None
    resource: str = ""
    unreadable: str = ""
    """The reason why the object cannot be read; then `obj` is None as well."""
    size: int = 0
    data: bytes = b""
    """The object as msgpack, if the store has it in that form."""


class WatchCache:
    """`kinds`: the built-in ones; custom kinds are added with their first object. `window`: changes kept per kind,
    more if they are younger than `window_seconds`, fewer if their objects have more than `window_bytes`."""

    def __init__(
        self, kinds: Iterable[str], window: int, window_bytes: int = WINDOW_BYTES, window_seconds: float = 0.0
    ) -> None:
        self._window_seconds = window_seconds
        self.revision = 0
        self._kinds = tuple(kinds)
        self._window = window
        self._window_bytes = window_bytes
        self.reset_revision = 0
        """Where the windows of new kinds begin."""
        self._kind_caches: dict[str, _KindCache] = {kind: _KindCache() for kind in self._kinds}
        self._kind_by_resource: dict[str, str] = {}
        self._oldest_page, self._next_oldest_page, self._pages_expire_at = 0, 0, 0.0

    def reset(self, revision: int, objects: Iterable[StoreEvent]) -> None:
        """Replace everything by the objects as of `revision`, without earlier changes."""
        self.reset_revision = revision
        self._oldest_page = self._next_oldest_page = 0
        self._kind_caches = {kind: _KindCache(oldest_revision=revision) for kind in self._kinds}
        for arrived in objects:
            if arrived.unreadable:
                self._kind_cache(self.kind_of(arrived)).unreadable[arrived.key] = arrived.unreadable
            elif arrived.obj is not None:
                cached = self._kind_cache(self.kind_of(arrived))
                cached.objects[arrived.key] = cached.version_of(arrived, arrived.obj)
        for cached in self._kind_caches.values():
            cached.keys = sorted(cached.objects)
        self.revision = revision

    def apply(self, revision: int, events: Iterable[StoreEvent], now: float = 0.0) -> list[WatchCacheEvent]:
        """Take in the store's next events, all up to `revision`. The resulting changes."""
        changes = []
        for arrived in events:
            kind, (_, key, at, obj, _, unreadable, _, _) = self.kind_of(arrived), arrived
            cached = self._kind_cache(kind)
            if unreadable or cached.unreadable:
                if not self._note_readable(cached, key, at, unreadable):
                    continue
            old = cached.objects.get(key)
            if at <= self.revision or (old is None and obj is None):
                continue
            new = None if obj is None else cached.version_of(arrived, obj)
            if new is None:
                del cached.objects[key]
                del cached.keys[bisect_left(cached.keys, key)]
            else:
                cached.objects[key] = new
                if old is None:
                    insort(cached.keys, key)
            change = WatchCacheEvent(kind, key, at, old, new)
            change.time = now
            cached.index(key, old, new)
            cached.window.append(change)
            cached.window_bytes += change.size
            if len(cached.window) > _DECODED:  # the watches have that one, and few will ask for it again
                sent = cached.window[-_DECODED - 1]
                sent.encoded, sent.last = {}, None
            while cached.window_bytes > self._window_bytes or (
                len(cached.window) > self._window and cached.window[0].time <= now - self._window_seconds
            ):
                oldest = cached.window.popleft()
                cached.oldest_revision = oldest.revision
                cached.window_bytes -= oldest.size
            changes.append(change)
        self.revision = max(self.revision, revision)
        if now >= self._pages_expire_at:
            self._oldest_page, self._next_oldest_page = self._next_oldest_page, self.revision
            self._pages_expire_at = now + PAGE_LIFETIME
        return changes

    def changes_from(self, kind: str, key: str, revision: int) -> list[WatchCacheEvent]:
        """Returns the change that has replaced this revision of an object, if the window has it. 0 is no object."""
        cached = self._kind_cache(kind)
        current = cached.objects.get(key)
        if (current.revision if current else 0) == revision:
            return []
        own = (change for change in cached.window if change.key == key)
        return [change for change in own if (change.old.revision if change.old else 0) == revision][-1:]

    def _note_readable(self, cached: _KindCache, key: str, at: int, unreadable: str) -> bool:
        """Update the unreadable keys; whether the object can be read."""
        if at > self.revision:
            if unreadable:
                cached.unreadable[key] = unreadable
            else:
                cached.unreadable.pop(key, None)
        return not unreadable

    def unreadable(self, kind: str, namespace: str = "") -> Sequence[str]:
        """Keys of the objects that cannot be read."""
        found = self._kind_cache(kind).unreadable
        return [key for key in found if key.startswith(namespace + "/")] if namespace and found else list(found)

    def unreadable_by_reason(self) -> dict[str, list[str]]:
        found: dict[str, list[str]] = {}
        for kind, cached in self._kind_caches.items():
            for key, why in cached.unreadable.items():
                found.setdefault(why, []).append(f"{kind} {key}")
        return found

    def check(self, kind: str, namespace: str = "", key: str = "") -> None:
        """InternalError if an object of that kind (in that namespace, at that key) cannot be read."""
        found = self._kind_cache(kind).unreadable
        if not found:
            return
        keys = [key] if key in found else [] if key else self.unreadable(kind, namespace)
        if keys:
            raise unreadable(kind, keys[0], found[keys[0]], len(keys) - 1)

    def kind_of(self, arrived: StoreEvent) -> str:
        """The key of its kind; the resource, if no object of the kind was ever read."""
        if not arrived.resource:
            return arrived.kind
        if arrived.obj is not None:
            self._kind_by_resource[arrived.resource] = arrived.kind
        return self._kind_by_resource.get(arrived.resource, arrived.resource)

    def _kind_cache(self, kind: str) -> _KindCache:
        found = self._kind_caches.get(kind)
        if found is None:
            found = self._kind_caches[kind] = _KindCache(oldest_revision=self.reset_revision)
        return found

    def kinds(self) -> Sequence[str]:
        """The built-in kinds, and the custom ones that have, or had, any objects."""
        return tuple(self._kind_caches)

    def get(self, kind: str, key: str) -> VersionedObject | None:
        return self._kind_cache(kind).objects.get(key)

    def objects(self, kind: str) -> Collection[VersionedObject]:
        """All objects of a kind, in any order."""
        return self._kind_cache(kind).objects.values()

    def is_unused(self, kind: str) -> bool:
        """Whether the kind has neither objects nor recent changes."""
        cached = self._kind_cache(kind)
        return not cached.objects and not cached.window

    def version(self, kind: str) -> int:
        """Changes with every change of the kind: values computed from its objects are valid as long as this is the
        same."""
        cached = self._kind_cache(kind)
        return cached.window[-1].revision if cached.window else cached.oldest_revision

    def list(self, kind: str, selection: Selection) -> Sequence[VersionedObject]:
        """The selected objects, sorted by key."""
        cached = self._kind_cache(kind)
        keys, objects, selects = cached.keys, cached.objects, selection.matches_lazily
        if kind == "Pod" and (node := selection.fields.exact("spec.nodeName")):
            keys = cached.on_node(node)
        elif kind == "Node" and (name := selection.fields.exact("metadata.name")):
            keys = [name] if name in objects else []
        places = _in_namespace(keys, selection.namespace) if selection.namespace else range(len(keys))
        if not selection.has_selectors:
            return [objects[keys[place]] for place in places]
        # No intermediate list of all objects: those of a thousand watches would fragment the heap.
        return [stored for place in places if selects(stored := objects[keys[place]])]

    def page(self, kind: str, selection: Selection, limit: int, token: str = "") -> ListPage:
        """At most `limit` selected objects (0: all), from the snapshot of the first page. Raises Expired if that is too
        old, with a token of revision 0, which goes on among the newest objects."""
        if not token:
            items: Sequence[VersionedObject] = self.list(kind, selection)
            return cut_page(self.revision, items, limit, selection)
        revision, after = parse_token(token)
        revision = revision or self.revision
        if revision < max(self._kind_cache(kind).oldest_revision, self._oldest_page):
            raise page_expired(f"0:{after}")
        items = self._snapshot(kind, revision, selection)
        return cut_page(revision, items[bisect_right(items, after, key=stored_key) :], limit, selection)

    def since(self, kind: str, revision: int) -> Sequence[WatchCacheEvent]:
        """All changes after `revision`, in order. Expired when the window does not have all of them."""
        cached = self._kind_cache(kind)
        if revision < cached.oldest_revision:
            raise too_old(revision, cached.oldest_revision)
        late: list[WatchCacheEvent] = []
        for change in reversed(cached.window):
            if change.revision <= revision:
                break
            late.append(change)
        late.reverse()
        return late

    def window(self, kind: str) -> Sequence[WatchCacheEvent]:
        """Returns all changes of this kind that are still known."""
        return list(self._kind_cache(kind).window)

    def since_all(self, kinds: Iterable[str], revision: int) -> Sequence[WatchCacheEvent]:
        """All changes of these kinds after `revision`, in the store's order. Expired as `since`."""
        changes = [change for kind in kinds for change in self.since(kind, revision)]
        return sorted(changes, key=attrgetter("revision"))

    def _snapshot(self, kind: str, revision: int, selection: Selection) -> Sequence[VersionedObject]:
        """The result of `list` at `revision`: the later changes are undone."""
        cached = self._kind_cache(kind)
        undone: dict[str, VersionedObject | None] = {}
        for change in reversed(self.since(kind, revision)):
            undone[change.key] = change.old
        if not undone:
            return self.list(kind, selection)
        then = {key: stored for key, stored in cached.objects.items() if key not in undone}
        then.update({key: stored for key, stored in undone.items() if stored is not None})
        return [then[key] for key in sorted(then) if selection.matches_lazily(then[key])]


def stored_key(stored: VersionedObject) -> str:
    if stored.recent is not None:
        return stored.key
    meta = stored.obj["metadata"]
    namespace = meta.get("namespace")
    return f"{namespace}/{meta['name']}" if namespace else str(meta["name"])


def _in_namespace(keys: Sequence[str], namespace: str) -> range:
    # "0" is the character after "/".
    return range(bisect_left(keys, namespace + "/"), bisect_left(keys, namespace + "0"))


def cut_page(revision: int, items: Sequence[VersionedObject], limit: int, selection: Selection) -> ListPage:
    if not limit or len(items) <= limit:
        return ListPage(revision, items)
    page = items[:limit]
    remaining = None if selection.has_selectors else len(items) - limit
    return ListPage(revision, page, f"{revision}:{stored_key(page[-1])}", remaining)


def within_bytes(page: ListPage, most: int) -> ListPage:
    """Returns the beginning of a page that has about `most` bytes in the store, with the token of the rest."""
    for count, stored in enumerate(page.items[:-1], 1):
        most -= stored.size
        if most <= 0:
            return ListPage(page.revision, page.items[:count], f"{page.revision}:{stored_key(stored)}")
    return page


def parse_token(token: str) -> tuple[int, str]:
    """(revision, last key) of a continue token. BadRequest."""
    revision, colon, key = token.partition(":")
    if not (colon and key and revision.isascii() and revision.isdecimal() and len(revision) < 19):
        raise bad_request("continue key is not valid")
    return int(revision), key
