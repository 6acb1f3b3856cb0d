"""The latest known version of all objects that a component watches.

Informers fill the cache. Controllers add the responses to their own writes, so that they read them before the watch
delivers them. A kind is named by its key (`Kind.key`).

    Rule 1: an object is replaced only by a version with a higher resourceVersion.
    Rule 2: an object that was removed at a revision comes back only with a higher one. A tombstone keeps that revision
            until the watch has passed it.
    Rule 3: callbacks are called once for each change, whether it came from the watch or from a write.

A restore of the store brings older versions back. So a list overrules rules 1 and 2 for all that is not newer than the
list itself. Say that a pod is changed at revision 20, and a backup with its version 10 is restored at revision 1000.
The list as of 1000 then has version 10, which replaces version 20.

Objects are shared by all readers, and equal parts by several objects: copy an object before you change it.
"""

from bisect import bisect_left, insort
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field
from typing import Any

from cluster.api.kinds import key_for
from cluster.api.meta import Object, deleting, finalizers_of, key_of, labels_of, owners_of, revision_of
from cluster.api.selectors import EVERYTHING, FieldSelector, Selector
from cluster.client import sharing

Objects = list[Object]
Callback = Callable[[Object | None, Object | None], None]
"""(old, new): None for an object that did not exist before, or does not any more."""
IndexFunc = Callable[[Object], Iterable[Hashable]]
"""The values under which an object is found. The function is the index's name too: define it once."""
_SHARE_FROM = 200
"""Objects share their equal parts from this many of a kind on. Below it, the saved memory is not worth the time."""


def is_removed(obj: Object) -> bool:
    """Whether the object in the response to a delete or update is removed: its deletion has begun, and neither
    finalizers nor a grace period delay it."""
    if not deleting(obj) or finalizers_of(obj) or obj["metadata"].get("deletionGracePeriodSeconds"):
        return False
    return not (obj.get("kind") == "Namespace" and obj.get("spec", {}).get("finalizers"))


@dataclass(frozen=True, slots=True)
class Scope:
    """The watched objects of a kind: those of one namespace ("" for all) that match both selectors."""

    namespace: str = ""
    labels: Selector = EVERYTHING
    fields: FieldSelector = FieldSelector()

    def matches(self, obj: Object) -> bool:
        return (
            (not self.namespace or obj["metadata"].get("namespace", "") == self.namespace)
            and (self.labels.everything or self.labels.matches(labels_of(obj)))
            and self.fields.matches(obj)
        )


@dataclass(slots=True)
class _Index:
    values_of: IndexFunc
    keys: dict[Hashable, set[str]] = field(default_factory=dict)
    values: dict[str, tuple[Hashable, ...]] = field(default_factory=dict)

    def update(self, key: str, obj: Object | None) -> None:
        old, new = self.values.pop(key, ()), () if obj is None else tuple(self.values_of(obj))
        if new:
            self.values[key] = new
        if old == new:
            return
        for value in set(old):
            self.keys[value].remove(key)
            if not self.keys[value]:
                del self.keys[value]
        for value in new:
            self.keys.setdefault(value, set()).add(key)


@dataclass(slots=True)
class _KindStore:
    """One kind. `keys` is sorted; `tombstones`: the revisions of removed objects by key."""

    scope: Scope
    objects: dict[str, Object] = field(default_factory=dict)
    keys: list[str] = field(default_factory=list)
    tombstones: dict[str, int] = field(default_factory=dict)
    callbacks: list[Callback] = field(default_factory=list)
    revision: int = 0
    is_ahead: bool = False
    """Whether its revisions are those of a store that has gone back since."""
    indexes: dict[IndexFunc, _Index] = field(default_factory=dict)


class Cache:
    def __init__(self) -> None:
        self._stores: dict[str, _KindStore] = {}
        self._owned: dict[str, dict[tuple[str, str], Object]] = {}
        self.objects_read = 0
        """By `list`, `by_index` and `owned_by`: a measure of work that is the same in both worlds."""
        self._sharer, self._share_from = sharing.PartSharer(), _SHARE_FROM

    def share_with(self, sharer: sharing.PartSharer) -> None:
        """Shares the parts of objects with those of other caches in this process, however few this one has."""
        self._sharer, self._share_from = sharer, 0

    # ── reading ──────────────────────────────────────────────────────────────────────────────────────────────

    def get(self, kind: str, namespace: str, name: str) -> Object | None:
        store = self._stores.get(kind)
        return store.objects.get(f"{namespace}/{name}" if namespace else name) if store else None

    def list(self, kind: str, namespace: str | None = None) -> Objects:
        """Sorted by key; of one namespace, or None for all. Empty for a kind that is not watched."""
        store = self._stores.get(kind)
        if store is None:
            return []
        objects, keys = store.objects, store.keys
        if namespace:
            keys = keys[bisect_left(keys, namespace + "/") : bisect_left(keys, namespace + "0")]
        self.objects_read += len(keys)
        return [objects[key] for key in keys]

    def by_index(self, kind: str, index: IndexFunc, *values: Hashable) -> Objects:
        """Objects that have one of the values, sorted by key. An index is built at its first use."""
        keys = self._index(kind, index)
        if not keys:
            return []
        found = {key for value in values for key in keys.get(value, ())}
        self.objects_read += len(found)
        return [self._stores[kind].objects[key] for key in sorted(found)]

    def count_by_index(self, kind: str, index: IndexFunc, *values: Hashable) -> int:
        """An object counts once for each of the values that it has."""
        keys = self._index(kind, index)
        return sum(len(keys.get(value, ())) for value in values)

    def count_by_value(self, kind: str, index: IndexFunc) -> dict[Any, int]:
        """Returns the number of objects for each value of an index."""
        return {value: len(keys) for value, keys in self._index(kind, index).items()}

    def _index(self, kind: str, function: IndexFunc) -> dict[Hashable, set[str]]:
        store = self._stores.get(kind)
        if store is None:
            return {}
        if function not in store.indexes:
            index = _Index(function)
            for key, obj in store.objects.items():
                index.update(key, obj)
            store.indexes[function] = index
        return store.indexes[function].keys

    def owned_by(self, uid: str, kind: str) -> Objects:
        """Objects of `kind` with an ownerReference to `uid`, sorted by key."""
        owned = self._owned.get(uid, {})
        found = [owned[key] for key in sorted([key for key in owned if key[0] == kind])]
        self.objects_read += len(found)
        return found

    def dependents(self, uid: str) -> Objects:
        """Objects of any kind with an ownerReference to `uid`, sorted by kind and key."""
        owned = self._owned.get(uid, {})
        return [owned[key] for key in sorted(owned)]

    def last_sync_revision(self, kind: str) -> int:
        """The revision up to which the cache has every change of a kind; single objects may be newer, from responses to
        writes. 0 for a kind that is not watched."""
        store = self._stores.get(kind)
        return store.revision if store else 0

    def count(self, kind: str) -> int:
        return len(self._stores[kind].objects) if kind in self._stores else 0

    def kinds(self) -> tuple[str, ...]:
        """The kinds that are watched."""
        return tuple(self._stores)

    # ── writing ──────────────────────────────────────────────────────────────────────────────────────────────

    def track(self, kind: str, scope: Scope) -> None:
        """Keep objects of this kind from now on. ValueError if it is watched with another scope."""
        store = self._stores.setdefault(kind, _KindStore(scope))
        if store.scope != scope:
            raise ValueError(f"{kind} is watched with other selectors already: use another Cache")

    def on_change(self, kind: str, callback: Callback) -> None:
        """The callback runs synchronously with each change: it must be quick, and leave work to a queue."""
        self._stores[kind].callbacks.append(callback)

    def record_write(self, obj: Object) -> None:
        """The object in an apiserver's response to a write. Kinds that are not watched are ignored."""
        kind = key_for(obj["kind"], obj.get("apiVersion", ""))
        store = self._stores.get(kind)
        if store is None:
            return
        if is_removed(obj) or not store.scope.matches(obj):
            self._drop(kind, store, key_of(obj), revision_of(obj))
        elif key_of(obj) in store.objects or revision_of(obj) > store.revision:
            self._put(kind, store, obj)
        # Else the watch has delivered both the object and its removal. A late response must not bring it back, because
        # no event would remove it again (a pod blocked its owner's deletion for ever).

    record_delete = record_write
    """The object in an apiserver's response to a delete: removed, or waiting for its finalizers (`is_removed`)."""

    def apply_event(self, kind: str, type: str, obj: Object) -> None:
        """One event of a watch: ADDED, MODIFIED or DELETED."""
        store = self._stores[kind]
        if type == "DELETED":
            self._drop(kind, store, key_of(obj), revision_of(obj))
        else:
            self._put(kind, store, obj)
        if store.tombstones:
            self.advance_revision(kind, revision_of(obj))
        else:
            store.revision = revision_of(obj)

    def replace(self, kind: str, objects: Iterable[Object], revision: int) -> None:
        """A complete list as of `revision`. Objects that are not in it are removed, unless they are newer."""
        store = self._stores[kind]
        listed = {key_of(obj): obj for obj in objects}
        if store.is_ahead:
            store.revision, store.tombstones = 0, {}
        # A list from before the watch's revision says nothing new.
        overruled = revision if revision >= store.revision else 0
        for key, obj in listed.items():
            old = store.objects.get(key)
            known = store.tombstones.get(key, 0) if old is None else revision_of(old)
            if revision_of(obj) < known <= overruled or (store.is_ahead and old != obj):
                self._set(kind, store, key, obj)
            else:
                self._put(kind, store, obj)
        for key in [key for key in store.keys if key not in listed]:
            if store.is_ahead:
                self._remove(kind, store, key)
            elif revision_of(store.objects[key]) <= revision:
                self._drop(kind, store, key, revision)
        store.is_ahead = False
        self.advance_revision(kind, revision)

    def forget_revisions(self, kind: str) -> None:
        """The store has gone back to an earlier revision, so the next list replaces even what seems newer."""
        self._stores[kind].is_ahead = True

    def advance_revision(self, kind: str, revision: int) -> None:
        """The watch has delivered all changes up to `revision`."""
        store = self._stores[kind]
        store.revision = max(store.revision, revision)
        if not store.tombstones:
            return
        for key in [key for key, removed_at in store.tombstones.items() if removed_at <= revision]:
            del store.tombstones[key]

    def _put(self, kind: str, store: _KindStore, obj: Object) -> None:
        key = key_of(obj)
        old = store.objects.get(key)
        revision = revision_of(obj)
        if revision <= (store.tombstones.get(key, 0) if old is None else revision_of(old)):
            return
        self._set(kind, store, key, obj)

    def _set(self, kind: str, store: _KindStore, key: str, obj: Object) -> None:
        old = store.objects.get(key)
        if len(store.objects) >= self._share_from and kind in sharing.KINDS:
            self._sharer.share(old, obj)
        store.objects[key] = obj
        if old is None:
            insort(store.keys, key)
        self._update_indexes(kind, key, old, obj)
        for callback in store.callbacks:
            callback(old, obj)

    def _drop(self, kind: str, store: _KindStore, key: str, revision: int) -> None:
        old = store.objects.get(key)
        if old is not None and revision_of(old) > revision:
            return
        if revision > store.tombstones.get(key, 0):
            store.tombstones[key] = revision
        if old is not None:
            self._remove(kind, store, key)

    def _remove(self, kind: str, store: _KindStore, key: str) -> None:
        old = store.objects.pop(key)
        del store.keys[bisect_left(store.keys, key)]
        self._update_indexes(kind, key, old, None)
        for callback in store.callbacks:
            callback(old, None)

    def _update_indexes(self, kind: str, key: str, old: Object | None, new: Object | None) -> None:
        for index in self._stores[kind].indexes.values():
            index.update(key, new)
        place = (kind, key)
        for owner in owners_of(old) if old is not None else ():
            dependents = self._owned.get(owner["uid"])
            if dependents is not None:
                dependents.pop(place, None)
                if not dependents:
                    del self._owned[owner["uid"]]
        for owner in owners_of(new) if new is not None else ():
            self._owned.setdefault(owner["uid"], {})[place] = new  # type: ignore[assignment]


__all__ = ["Cache", "Callback", "IndexFunc", "Scope", "is_removed"]
