"""Informers: keep all objects of a kind in a cache, and call back on each change."""

import asyncio
from collections.abc import Collection, Iterator, Sequence

from cluster.api.meta import Object, revision_of
from cluster.api.selectors import parse_field_selector, parse_label_selector
from cluster.client.cache import Cache, Callback, Scope
from cluster.client.client import Client
from cluster.client.metadata_informer import MetadataInformer
from cluster.client.reflector import Reflector
from cluster.client.watch_retries import RetryPolicy
from cluster.client.workload import TimeSlice
from cluster.config.spec import Timing


class Informer(Reflector):
    """One kind. An object that no longer matches the selectors leaves the cache."""

    def __init__(
        self, client: Client, kind: str, *, scope: tuple[str, str, str] = ("", "", ""), cache: Cache | None = None
    ) -> None:
        """`scope`: namespace ("" for all), label selector, field selector."""
        super().__init__(client)
        self.kind = kind
        self.skip_unreadable = False
        """Go on without the objects that cannot be decrypted. Only where their absence leads to nothing harmful."""
        self.namespace, self.labels, self.fields = scope
        self.cache = cache if cache is not None else Cache()
        self.cache.track(
            kind, Scope(self.namespace, parse_label_selector(self.labels), parse_field_selector(self.fields))
        )

    def on_change(self, callback: Callback) -> None:
        """callback(old | None, new | None) for each existing object, then for every change."""
        for obj in self.cache.list(self.kind):
            callback(None, obj)
        self.cache.on_change(self.kind, callback)

    async def _list(self) -> None:
        answer = await self.client.list(
            self.kind,
            self.namespace,
            labels=self.labels,
            fields=self.fields,
            resource_version=str(self.revision) if self.revision else "",
            skip_unreadable=self.skip_unreadable,
        )
        revision = revision_of(answer)
        if self._went_back:
            self.cache.forget_revisions(self.kind)
        self.cache.replace(self.kind, answer["items"], revision)
        self._mark_synced(revision)

    async def _watch(self) -> None:
        watch = self.client.watch(
            self.kind,
            self.namespace,
            labels=self.labels,
            fields=self.fields,
            resource_version=str(self.revision),
            skip_unreadable=self.skip_unreadable,
        )
        working = TimeSlice(self.client.rpc.host.clock.monotonic)
        async with watch as events:
            async for event in events:
                with working:
                    self._take(event["type"], event["object"])
                if working.is_over():
                    await asyncio.sleep(0)

    def _take(self, type: str, obj: Object) -> None:
        revision = revision_of(obj)
        if type == "BOOKMARK":
            self.cache.advance_revision(self.kind, revision)
        else:
            self.cache.apply_event(self.kind, type, obj)
        self.revision = max(self.revision, revision)


class InformerSet:
    """Informers that share one cache: one for each kind, and optionally one for the metadata of all others."""

    def __init__(self, client: Client, timing: Timing, *, policy: RetryPolicy | None = None) -> None:
        self._policy = policy or RetryPolicy.of_component(timing)
        self.client = client
        self.timing = timing
        self.cache = Cache()
        self._informers: dict[str, Informer] = {}
        self._metadata_informer: MetadataInformer | None = None
        self._group: asyncio.TaskGroup | None = None

    def add(self, kind: str, *, namespace: str = "", labels: str = "", fields: str = "") -> Informer:
        """The informer of this kind, created if there is none. ValueError if there is one with another scope."""
        found = self._informers.get(kind)
        scope = (namespace, labels, fields)
        if found is None:
            found = Informer(self.client, kind, scope=scope, cache=self.cache)
            found.policy = self._policy
            self._informers[kind] = found
            if self._group is not None:
                self._group.create_task(found.run())
        elif (found.namespace, found.labels, found.fields) != scope:
            raise ValueError(f"{kind} is watched with other selectors already: use another InformerSet")
        return found

    def add_metadata_informer(self, exclude: Sequence[str] = ()) -> MetadataInformer:
        """An informer for all kinds that have none so far and are not in `exclude`. Call it once, before `run`."""
        assert self._metadata_informer is None
        self._metadata_informer = MetadataInformer(self.client, self.cache, (*self._informers, *exclude))
        self._metadata_informer.policy = self._policy
        return self._metadata_informer

    def __iter__(self) -> Iterator[Informer]:
        return iter(self._informers.values())

    def _all(self) -> list[Reflector]:
        return [*self._informers.values(), *((self._metadata_informer,) if self._metadata_informer is not None else ())]

    @property
    def has_synced(self) -> bool:
        return all(informer.has_synced for informer in self._all())

    async def wait_synced(self) -> None:
        for informer in self._all():
            await informer.wait_synced()

    def forget_failures(self) -> None:
        """Gives a new leader the fresh timers of a new process: none of its informers is in a back-off."""
        for informer in self._all():
            informer.forget_failures()

    async def run_after(self, needed: asyncio.Event, but: Collection[Reflector] = ()) -> None:
        await needed.wait()
        await self.run(but)

    async def run(self, but: Collection[Reflector] = ()) -> None:
        """Runs all informers for ever, also those that are added later. The caller runs those in `but` itself."""
        async with asyncio.TaskGroup() as group:
            self._group = group
            for informer in self._all():
                if informer not in but:
                    group.create_task(informer.run())
            await asyncio.get_running_loop().create_future()
