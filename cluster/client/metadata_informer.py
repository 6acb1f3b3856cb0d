"""An informer for the metadata of all objects, also of kinds that are defined later, with one list and one watch.
Changes come in the store's order across kinds.

It serves all kinds that no controller names. The other kinds have a watch each, so that two caches can disagree, as in
Kubernetes.
"""

from collections.abc import Callable, Sequence

from cluster.api.kinds import key_for
from cluster.api.meta import Object, revision_of
from cluster.client.cache import Cache, Scope
from cluster.client.client import Client
from cluster.client.reflector import Reflector

KindCallback = Callable[[str, Object | None, Object | None], None]
"""(kind's key, old, new)."""


class MetadataInformer(Reflector):
    """`exclude`: kinds that have an informer of their own."""

    def __init__(self, client: Client, cache: Cache, exclude: Sequence[str]) -> None:
        super().__init__(client)
        self.excluded_kinds = tuple(exclude)
        self._cache = cache
        self._kinds: dict[str, None] = {}
        self._callbacks: list[KindCallback] = []

    def on_change(self, callback: KindCallback) -> None:
        """callback(kind, old | None, new | None) for every change from now on."""
        self._callbacks.append(callback)

    async def _list(self) -> None:
        answer = await self.client.list_all(
            self.excluded_kinds, resource_version=str(self.revision) if self.revision else ""
        )
        revision = revision_of(answer)
        listed: dict[str, list[Object]] = {kind: [] for kind in self._kinds}
        for obj in answer["items"]:
            listed.setdefault(self._kind_of(obj), []).append(obj)
        for kind, objects in listed.items():
            if self._went_back:
                self._cache.forget_revisions(kind)
            self._cache.replace(kind, objects, revision)
        self._mark_synced(revision)

    async def _watch(self) -> None:
        watch = self.client.watch_all(self.excluded_kinds, resource_version=str(self.revision))
        async with watch as events:
            async for event in events:
                self._take(event["type"], event["object"])

    def _take(self, type: str, obj: Object) -> None:
        if type == "BOOKMARK":
            for kind in self._kinds:
                self._cache.advance_revision(kind, revision_of(obj))
        else:
            self._cache.apply_event(self._kind_of(obj), type, obj)
        self.revision = max(self.revision, revision_of(obj))

    def _kind_of(self, obj: Object) -> str:
        kind = key_for(obj["kind"], obj["apiVersion"])
        if kind not in self._kinds:
            self._kinds[kind] = None
            self._cache.track(kind, Scope())
            self._cache.on_change(kind, lambda old, new: self._notify(kind, old, new))
        return kind

    def _notify(self, kind: str, old: Object | None, new: Object | None) -> None:
        for callback in self._callbacks:
            callback(kind, old, new)
