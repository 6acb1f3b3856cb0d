"""The API objects of a cluster as they were at one moment, from a run's events or from the store's own history."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from capstan.history.run import EVENT_SPOOLING, ObjectEvent
from capstan.why.indexes.changes import kind_of
from cluster.api import meta
from cluster.journal.decisions.values import subject_of

Object = Mapping[str, Any]
ReadKind = Callable[[str], Iterable[Object] | None]
"""Returns all objects of a kind, or None if the source does not have that kind."""
ObjectSource = Callable[[float, range | None], ReadKind | None]
"""Gets a time, and the revisions that the store may have had then, or None for the end of the record."""
SEALED = "sealed"
"""An object with this key is encrypted, and has nothing but its name."""
_ALWAYS_WATCHED = (
    *("Node", "Pod", "Deployment", "ReplicaSet", "DaemonSet", "StatefulSet", "Job", "CronJob", "Namespace", "Event"),
    *("HorizontalPodAutoscaler", "PersistentVolumeClaim", "PersistentVolume", "Service", "EndpointSlice", "ConfigMap"),
)
"""A run without an event of one of these kinds had no such object."""


def subject(obj: Object) -> str:
    return subject_of(obj["kind"], obj)


class Objects:
    """Each kind is read when it is first needed."""

    def __init__(self, read: ReadKind) -> None:
        self._read = read
        self._kinds: dict[str, dict[str, Object] | None] = {}
        self._owned: dict[str, dict[str, list[Object]]] = {}

    def _of_kind(self, kind: str) -> dict[str, Object] | None:
        if kind not in self._kinds:
            found = self._read(kind)
            self._kinds[kind] = None if found is None else {meta.key_of(each): each for each in found}
        return self._kinds[kind]

    def knows(self, kind: str) -> bool:
        return self._of_kind(kind) is not None

    def get(self, kind: str, namespace: str, name: str) -> Object | None:
        return (self._of_kind(kind) or {}).get(f"{namespace}/{name}" if namespace else name)

    def named(self, wanted: str) -> Object | None:
        return (self._of_kind(kind_of(wanted)) or {}).get(wanted.partition("/")[2])

    def lacks(self, wanted: str) -> bool:
        """Returns whether the object is known not to exist."""
        return self.knows(kind_of(wanted)) and self.named(wanted) is None

    def list(self, kind: str, namespace: str | None = None) -> Sequence[Object]:
        found = (self._of_kind(kind) or {}).values()
        return [each for each in found if namespace is None or meta.namespace_of(each) == namespace]

    def controlled_by(self, owner: Object, kind: str) -> Sequence[Object]:
        if kind not in self._owned:
            self._owned[kind] = {}
            for each in self.list(kind):
                self._owned[kind].setdefault((meta.controller_of(each) or {}).get("uid", ""), []).append(each)
        return self._owned[kind].get(meta.uid_of(owner), ())

    def controller_of(self, obj: Object) -> Object | None:
        reference = meta.controller_of(obj)
        return self.get(reference["kind"], meta.namespace_of(obj), reference["name"]) if reference else None


def of_events(events: Sequence[ObjectEvent]) -> ObjectSource:
    """Returns the objects that a run's observer has seen. It sees a write a little after the write's note."""

    def at(time: float, revisions: range | None) -> ReadKind | None:
        def read(kind: str) -> Iterable[Object] | None:
            found: dict[str, Object] = {}
            is_watched = kind in _ALWAYS_WATCHED
            for event in EVENT_SPOOLING.select(events, (kind,)):
                is_watched = True
                is_later = bool(revisions and event.time > time and meta.revision_of(event.object) > revisions.start)
                if event.observer != "observer" or is_later:
                    continue
                if event.type == "DELETED":
                    found.pop(meta.key_of(event.object), None)
                else:
                    found[meta.key_of(event.object)] = {"kind": kind, **event.object}
            return found.values() if is_watched else None

        return read if events else None

    return at
