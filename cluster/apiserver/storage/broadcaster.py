"""Delivers changes to the watches that select them. An event is encoded once for each form, not for each watch."""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass
from itertools import count
from typing import Any

from cluster.api.kinds import KINDS
from cluster.apiserver.storage.watch_cache import Selection, VersionedObject, WatchCacheEvent
from cluster.base.errors import StatusError


@dataclass(frozen=True, slots=True)
class Codec:
    """The form of a watch's events: `event(type, object)` is one event as bytes. Codecs with one `name` share the
    encoded bytes."""

    name: str
    event: Callable[[str, dict[str, Any]], bytes]
    item: Callable[[dict[str, Any]], bytes]
    """An object by itself, as an item of lists."""


DropsEvent = Callable[[str, str], bool]
"""(user, kind) -> whether a fault drops an event."""
INDEXED_FIELD = "spec.nodeName"
"""Watches that select one value of this field, as every kubelet's, are looked up by it."""


class CacheWatcher:
    """One watch. `send`: delivers events in the form of `codec`. `end`: ends the watch with an error."""

    __slots__ = (
        "codec",
        "end",
        "kind",
        "name",
        "selection",
        "send",
        "send_bookmark",
        "sent_revision",
        "take_changes",
        "user",
    )

    def __init__(
        self,
        kind: str,
        selection: Selection,
        send: Callable[[list[bytes]], None],
        end: Callable[[StatusError], None],
        codec: Codec,
        user: str = "",
    ) -> None:
        self.codec = codec
        self.kind = kind
        self.name = selection.fields.exact("metadata.name")
        self.selection = selection
        self.send = send
        self.send_bookmark = send
        self.end = end
        self.user = user
        self.sent_revision = 0
        """The client knows that it has all events up to this revision."""
        self.take_changes: Callable[[Sequence[WatchCacheEvent]], None] | None = None
        """If this is set, it gets the changes as they are, and `send` gets only bookmarks."""


class _Watchers:
    """The watches of one kind: those that select a value of INDEXED_FIELD, and the rest."""

    def __init__(self) -> None:
        self.pinned: dict[str, dict[CacheWatcher, None]] = {}
        self.rest: dict[CacheWatcher, None] = {}
        self._by_name: dict[str | None, dict[CacheWatcher, int]] = {}
        """`rest` with their places, by the one name that they select, as a kubelet's watch of its Node does."""
        self._places = count()

    def add(self, watcher: CacheWatcher) -> None:
        bucket = self._bucket(watcher)
        bucket[watcher] = None
        if bucket is self.rest:
            self._by_name.setdefault(watcher.name, {})[watcher] = next(self._places)

    def remove(self, watcher: CacheWatcher) -> None:
        self._bucket(watcher).pop(watcher, None)
        if (named := self._by_name.get(watcher.name)) is not None:
            named.pop(watcher, None)
            if not named:
                del self._by_name[watcher.name]

    def _bucket(self, watcher: CacheWatcher) -> dict[CacheWatcher, None]:
        value = watcher.selection.fields.exact(INDEXED_FIELD)
        return self.rest if value is None else self.pinned.setdefault(value, {})

    def all(self) -> Iterable[CacheWatcher]:
        yield from self.rest
        for bucket in self.pinned.values():
            yield from bucket

    def interested(self, change: WatchCacheEvent) -> Iterable[CacheWatcher]:
        places = self._by_name.get(None, {})
        if named := self._by_name.get(change.key.rpartition("/")[2]):
            places = places | named
            yield from sorted(places, key=places.__getitem__)
        else:
            yield from places
        if not self.pinned:
            return
        values = dict.fromkeys(_pin(stored) for stored in (change.old, change.new) if stored is not None)
        for value in values:
            yield from self.pinned.get(value, ())


class WatchBroadcaster:
    def __init__(self) -> None:
        self._kinds: dict[str, _Watchers] = {kind: _Watchers() for kind in KINDS}
        self._wide: dict[CacheWatcher, Collection[str]] = {}
        """Watches of all kinds, each with the kinds that it leaves out."""
        self._by_user: dict[str, dict[CacheWatcher, None]] = {}
        self.changed_kinds: set[str] = set()
        """The kinds that have changed since all watches last got a bookmark."""

    def __len__(self) -> int:
        return sum(map(len, self._by_user.values()))

    def has_clients(self) -> bool:
        """Returns whether a watch is open besides those of the apiserver's own controllers, which have no user."""
        return any(self._by_user)

    def add(self, watcher: CacheWatcher) -> None:
        self._watchers(watcher.kind).add(watcher)
        self._by_user.setdefault(watcher.user, {})[watcher] = None

    def add_for_all_kinds(self, watcher: CacheWatcher, but: Collection[str]) -> None:
        """A watch of every kind, future ones included, except for `but`."""
        self._wide[watcher] = but
        self._by_user.setdefault(watcher.user, {})[watcher] = None

    def remove(self, watcher: CacheWatcher) -> None:
        """Unknown watches are ignored."""
        if self._wide.pop(watcher, None) is None:
            self._watchers(watcher.kind).remove(watcher)
        own = self._by_user.get(watcher.user, {})
        own.pop(watcher, None)
        if not own:
            self._by_user.pop(watcher.user, None)

    def _watchers(self, kind: str) -> _Watchers:
        found = self._kinds.get(kind)
        if found is None:
            found = self._kinds[kind] = _Watchers()
        return found

    def _interested(self, change: WatchCacheEvent) -> Iterable[CacheWatcher]:
        yield from self._watchers(change.kind).interested(change)
        for watcher, but in self._wide.items():
            if change.kind not in but:
                yield watcher

    def publish(self, changes: Sequence[WatchCacheEvent], drops_event: DropsEvent | None = None) -> None:
        """Deliver the changes, to each watch as one message. `drops_event`: whether a fault drops an event."""
        outbox: dict[CacheWatcher, list[bytes]] = {}
        for change in changes:
            self.changed_kinds.add(change.kind)
            for watcher in self._interested(change):
                type = watcher.selection.event_type(change)
                if type and not (drops_event is not None and drops_event(watcher.user, change.kind)):
                    if watcher.take_changes is not None:
                        watcher.take_changes((change,))
                        continue
                    outbox.setdefault(watcher, []).append(encode_event(watcher.codec, type, change))
                    watcher.sent_revision = change.revision
        for watcher, events in outbox.items():
            watcher.send(events)

    def bookmark(self, revision: int) -> None:
        """Send a bookmark to every watch that does not have this revision yet."""
        self.changed_kinds.clear()
        self._bookmark(self._by_user, revision)

    def bookmark_for(self, user: str, revision: int) -> None:
        """The same for the watches of one user."""
        self._bookmark((user,), revision)

    def bookmark_all_but(self, is_spared: Callable[[str], bool], revision: int) -> None:
        """The same for the watches of the users who are not spared."""
        self._bookmark([user for user in self._by_user if not is_spared(user)], revision)

    def _bookmark(self, users: Iterable[str], revision: int) -> None:
        encoded: dict[tuple[str, str], bytes] = {}
        for watcher in [watcher for user in users for watcher in self._by_user.get(user, ())]:
            if watcher.sent_revision < revision:
                form = (watcher.kind, watcher.codec.name)
                if form not in encoded:
                    encoded[form] = watcher.codec.event("BOOKMARK", bookmark_object(watcher.kind, revision))
                watcher.sent_revision = revision
                watcher.send_bookmark([encoded[form]])

    def close_kind(self, kind: str, error: StatusError) -> None:
        """End the watches of one kind."""
        for watcher in list(self._watchers(kind).all()):
            watcher.end(error)

    def close(self, error: StatusError) -> None:
        """End all watches."""
        for watchers in self._kinds.values():
            for watcher in list(watchers.all()):
                watcher.end(error)
        for watcher in list(self._wide):
            watcher.end(error)


def encode_event(codec: Codec, type: str, change: WatchCacheEvent) -> bytes:
    """The event in that form, encoded at its first use."""
    key = codec.name + type
    found = change.encoded.get(key)
    if found is None:
        stored = change.deleted_object if type == "DELETED" else change.new
        assert stored is not None
        found = change.encoded[key] = codec.event(type, stored.obj)
    return found


def encode_item(codec: Codec, stored: VersionedObject) -> bytes:
    """The object as an item of lists, encoded at its first use."""
    found = stored.encoded.get(codec.name)
    if found is None:
        found = stored.encoded[codec.name] = codec.item(stored.obj)
    return found


def _pin(stored: VersionedObject) -> str:
    spec = stored.obj.get("spec") or {}
    return str(spec.get("nodeName") or "")


def bookmark_object(kind: str, revision: int) -> dict[str, Any]:
    """The object of a BOOKMARK, which has only a revision. `kind`: its key, "" for a watch of all kinds."""
    meta = {"resourceVersion": str(revision)}
    found = KINDS.get(kind)
    return {"kind": kind.partition(".")[0], "apiVersion": found.api_version if found else "", "metadata": meta}
