"""The ready addresses of each Service, which is all that a proxy in a pack keeps.

A table can be branched for a proxy that gets a watch of its own. A branch holds only what has changed since, and all
tables that reach the same state of a Service share one copy of it.
"""

from collections import ChainMap
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakValueDictionary

from cluster.api import meta
from nodes.proxy.table import Object, ready_addresses, service_of

KINDS = SERVICE, SLICE = ("Service", "EndpointSlice")


@dataclass(frozen=True, eq=False)
class _Service:
    """One state of a Service. `slices` has the revision and the ready addresses of each of its slices, by key."""

    exists: bool = False
    slices: Mapping[str, tuple[int, list[str]]] = field(default_factory=dict)
    ready: list[str] = field(default_factory=list)


_ABSENT = _Service()


class ReadyTable:
    def __init__(self) -> None:
        self.revisions = dict.fromkeys(KINDS, 0)
        """Maps each kind to the revision up to which the table has all changes, or to 0 before the first list."""
        self.changed_at = dict(self.revisions)
        """Maps each kind to the revision of its last change. Bookmarks do not advance it."""
        self.on_change: Callable[[str, list[str]], None] = lambda service, before: None
        """It is called with a Service whose ready addresses have changed, and with the earlier ones."""
        self._services: ChainMap[str, _Service] = ChainMap()
        self._owners: ChainMap[str, str] = ChainMap()
        """The Service of each slice."""
        self._states: WeakValueDictionary[Any, _Service] = WeakValueDictionary()
        self._frozen: tuple[dict[str, _Service], dict[str, str]] | None = None
        """A copy for the branches that begin before the next change."""

    def ready(self, service: str) -> list[str]:
        return self._services.get(service, _ABSENT).ready

    def newest_source(self, service: str) -> tuple[str, str, int]:
        """Returns the kind, key and revision of a Service's latest slice, or of the Service itself if it has none."""
        slices = self._services.get(service, _ABSENT).slices
        if not slices:
            return SERVICE, service, self.revisions[SERVICE]
        key = max(slices, key=lambda key: slices[key][0])
        return SLICE, key, slices[key][0]

    def services(self) -> Iterable[str]:
        return self._services

    def branch(self, *, empty: bool = False) -> ReadyTable:
        """Returns a table that changes independently of this one, and begins as its copy or `empty`."""
        other = ReadyTable()
        other._states = self._states
        if not empty:
            self._frozen = self._frozen or (dict(self._services), dict(self._owners))
            other._services, other._owners = ChainMap({}, self._frozen[0]), ChainMap({}, self._frozen[1])
            other.revisions, other.changed_at = dict(self.revisions), dict(self.changed_at)
        return other

    def has_caught_up_with(self, other: ReadyTable) -> bool:
        return all(self.revisions[kind] >= other.changed_at[kind] for kind in KINDS)

    def apply(self, kind: str, type: str, obj: Object) -> None:
        """Takes one event of a watch."""
        self.revisions[kind] = max(self.revisions[kind], meta.revision_of(obj))
        if type != "BOOKMARK":
            self.changed_at[kind] = self.revisions[kind]
            self._set(kind, meta.key_of(obj), None if type == "DELETED" else obj)

    def replace(self, kind: str, objects: Iterable[Object], revision: int) -> None:
        """Takes a complete list."""
        listed = {meta.key_of(obj): obj for obj in objects}
        for key in dict.fromkeys((*listed, *(self._services if kind == SERVICE else self._owners))):
            self._set(kind, key, listed.get(key))
        self.revisions[kind] = self.changed_at[kind] = revision

    def _set(self, kind: str, key: str, obj: Object | None) -> None:
        if kind == SERVICE:
            self._update(key, obj is not None, "", None)
            return
        before, after = self._owners.get(key, ""), "" if obj is None else service_of(obj)
        if before != after:
            self._put(self._owners, key, after, "")
        for service in filter(None, dict.fromkeys((before, after))):
            self._update(service, self._services.get(service, _ABSENT).exists, key, obj if service == after else None)

    def _update(self, service: str, exists: bool, key: str, slice: Object | None) -> None:
        """Sets whether the Service exists, and sets or removes its slice with this key."""
        old = self._services.get(service, _ABSENT)
        slices = {other: found for other, found in old.slices.items() if other != key}
        versions = {other: revision for other, (revision, _) in slices.items()}
        if slice is not None:
            versions[key] = meta.revision_of(slice)
        name = (service, exists, frozenset(versions.items()))
        new = self._states.get(name) if exists or versions else _ABSENT
        if new is None:
            if slice is not None:
                slices[key] = versions[key], ready_addresses(slice)
            ready = sorted({ip for _, addresses in slices.values() for ip in addresses}) if exists else []
            new = self._states[name] = _Service(exists, slices, ready)
        if new is not old:
            self._put(self._services, service, new, _ABSENT)
            if new.ready != old.ready:
                self.on_change(service, old.ready)

    def _put(self, where: ChainMap[str, Any], key: str, value: Any, absent: Any) -> None:
        self._frozen = None
        if value != absent or any(key in copied for copied in where.maps[1:]):
            where[key] = value
        else:
            where.pop(key, None)
