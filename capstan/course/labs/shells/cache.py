"""Around a cache with the methods of cluster/client/cache.py."""

from dataclasses import dataclass
from typing import Any

from capstan.course.labs.shells import Object, Shell


@dataclass(slots=True)
class Cache:
    """Objects as `version_of` names them."""

    objects: list[str]
    changes: list[tuple[str, ...]]
    last_sync_revision: int


def version_of(obj: Object | None) -> str:
    return "{namespace}/{name}@{resourceVersion}".format_map(obj["metadata"]) if obj else ""


class CacheShell(Shell):
    def boot(self) -> None:
        self._changes: list[tuple[str, ...]] = []
        self._cache = self.load("cache").Cache()
        self._cache.on_change("Pod", lambda old, new: self._changes.append((version_of(old), version_of(new))))

    def replace(self, objects: list[Object], revision: int) -> Cache:
        self._cache.replace("Pod", objects, revision)
        return self._look()

    def apply_event(self, type: str, obj: Object) -> Cache:
        self._cache.apply_event("Pod", type, obj)
        return self._look()

    def record(self, type: str, obj: Object) -> Cache:
        (self._cache.record_delete if type == "DELETED" else self._cache.record_write)(obj)
        return self._look()

    def feed(self, type: str, objects: list[Object], as_events: bool) -> None:
        """Gives the cache many events or responses, and does not look at it in between."""
        for obj in objects:
            if as_events:
                self._cache.apply_event("Pod", type, obj)
            else:
                (self._cache.record_delete if type == "DELETED" else self._cache.record_write)(obj)

    def versions(self) -> list[str]:
        return self._look().objects

    def specs(self) -> dict[str, Any]:
        """Returns the `spec` of each object in the cache, by the object's version."""
        return {version_of(obj): obj.get("spec") for obj in self._cache.list("Pod")}

    def _look(self) -> Cache:
        changes, self._changes = self._changes, []
        return Cache(list(map(version_of, self._cache.list("Pod"))), changes, self._cache.last_sync_revision("Pod"))
