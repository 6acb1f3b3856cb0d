"""The kubelet's copies of the Services, ConfigMaps and Secrets from which it makes containers and volumes.

As in Kubernetes (pkg/kubelet/util/manager), each ConfigMap and Secret that a pod of the node refers to has a watch of
its own. So a container restarts without the API. The copies are in memory only, and a new kubelet has none.

A watch is closed after five minutes without a read, and its copy no longer counts. Volumes and pull secrets
are read at each sync of their pod, but variables only at the start of a container. So a container that takes variables
from a ConfigMap, and has run for longer than that, does need the API for its restart.
"""

import asyncio
from collections.abc import Iterable
from contextlib import suppress

from cluster.api import meta
from cluster.api.validation import formats
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.client.informer import Informer
from cluster.client.watch_retries import RetryPolicy
from cluster.config.spec import Timing
from nodes.kubelet.config import Config
from nodes.kubelet.environment import Source
from nodes.kubelet.observed_state import Object
from nodes.kubelet.pod_timers import next_tick

HOME = "default"
"""The namespace of the Service `kubernetes`."""
SYNC_SECONDS = 1.0
"""How long a read waits for a watch's first list."""
IDLE_SYNCS = 5
"""A watch is closed when it has been idle for so many periods of `volume_refresh`, but of Kubernetes' at least."""
_IDLE_CHECK = 60.0
"""Seconds between two searches for idle watches."""

_Key = tuple[str, Source]
"""A namespace, and an object in it."""


class NotCached(Exception):
    """The kubelet has no copy of the `kind`'s object `name`, and the API has not sent one. It may well exist."""

    def __init__(self, kind: str, name: str = "") -> None:
        self.kind, self.name = kind, name
        if kind == "Service":
            super().__init__("services have not yet been read at least once, cannot construct envvars")
        else:
            super().__init__(f"failed to sync {kind.lower()} cache: timed out waiting for the condition")


class _ObjectWatch:
    """The watch of one ConfigMap or Secret. `users` has the uids of its pods, each with whether it keeps reading."""

    __slots__ = ("informer", "read_at", "task", "users")

    def __init__(self, informer: Informer, now: float) -> None:
        self.informer = informer
        self.users: dict[str, bool] = {}
        self.read_at = now
        self.task: asyncio.Task[None] | None = None

    def close(self) -> None:
        if self.task is not None:
            self.task.cancel()
            self.task = None


class ApiCache:
    """Its reads raise NotCached."""

    def __init__(self, client: Client, config: Config, group: asyncio.TaskGroup) -> None:
        self._client, self._config, self._group = client, config, group
        self._clock = client.rpc.host.clock
        self._started_at = self._clock.monotonic()
        self._policy = RetryPolicy.of_component(config.timing)
        self._services: Informer | None = None
        self._watches: dict[_Key, _ObjectWatch] = {}
        self._idle_check: asyncio.TimerHandle | None = None

    # ── Services ─────────────────────────────────────────────────────────────────────────────────────────────

    def watch_services(self) -> None:
        """Without this call, containers get no variables for Services."""
        self._services = self._informer("Service", "", "")
        self._group.create_task(self._follow(self._services))

    async def services(self, namespace: str) -> list[Object]:
        """Returns the Services of the namespace, and that of the apiserver, whose address every pod gets."""
        if self._services is None:
            return []
        await self._wait_synced(self._services, "")
        cache = self._services.cache
        apiserver = cache.get("Service", HOME, "kubernetes")
        if apiserver is None or namespace == HOME:
            return list(cache.list("Service", namespace))
        return [*cache.list("Service", namespace), apiserver]

    # ── ConfigMaps and Secrets ───────────────────────────────────────────────────────────────────────────────

    def register(self, pod: Object, sources: Iterable[Source], *, keeps_reading: bool) -> None:
        """Watches these objects for the pod. The watch of one that it `keeps_reading` is never idle."""
        namespace, uid = meta.namespace_of(pod), meta.uid_of(pod)
        for kind, name in sources:
            if formats.dns_subdomain(name):
                continue  # no object can have this name, and a selector could not hold it
            watch = self._watches.get((namespace, (kind, name)))
            if watch is None:
                informer = self._informer(kind, namespace, f"metadata.name={name}")
                watch = self._watches[namespace, (kind, name)] = _ObjectWatch(informer, self._clock.monotonic())
            watch.users[uid] = keeps_reading or watch.users.get(uid, False)
            if watch.task is None and not _is_immutable(watch.informer):
                watch.task = self._group.create_task(self._follow(watch.informer))
            if not keeps_reading:
                self._plan_idle_check()

    def unregister(self, uid: str) -> None:
        for key, watch in list(self._watches.items()):
            if watch.users.pop(uid, False):
                watch.read_at = self._clock.monotonic()
                self._plan_idle_check()
            if not watch.users:
                self._watches.pop(key).close()

    async def objects(self, pod: Object, wanted: list[Source]) -> dict[Source, Object]:
        """Returns those of `wanted` that exist."""
        self.register(pod, wanted, keeps_reading=False)
        namespace, found = meta.namespace_of(pod), {}
        for kind, name in wanted:
            watch = self._watches.get((namespace, (kind, name)))
            if watch is None:
                continue
            watch.read_at = self._clock.monotonic()
            await self._wait_synced(watch.informer, name)
            if (obj := watch.informer.cache.get(kind, namespace, name)) is not None:
                found[kind, name] = obj
            if _is_immutable(watch.informer):
                watch.close()  # its copy counts for as long as a pod refers to it
        return found

    def _plan_idle_check(self) -> None:
        if self._idle_check is None and self._may_become_idle():
            now = self._clock.monotonic()
            wait = next_tick(self._started_at, _IDLE_CHECK, now) - now
            self._idle_check = asyncio.get_running_loop().call_later(wait, self._close_idle_watches)

    def _may_become_idle(self) -> list[_ObjectWatch]:
        return [watch for watch in self._watches.values() if watch.task and not any(watch.users.values())]

    def _close_idle_watches(self) -> None:
        longest = IDLE_SYNCS * max(self._config.timing.volume_refresh, Timing().volume_refresh)
        for watch in self._may_become_idle():
            if watch.informer.has_synced and self._clock.monotonic() - watch.read_at > longest:
                watch.close()
                watch.informer.forget_sync()
        self._idle_check = None
        self._plan_idle_check()

    # ── watching ─────────────────────────────────────────────────────────────────────────────────────────────

    def _informer(self, kind: str, namespace: str, fields: str) -> Informer:
        informer = Informer(self._client, kind, scope=(namespace, "", fields))
        informer.policy = self._policy
        return informer

    async def _follow(self, informer: Informer) -> None:
        """An error that a reflector gives up on, such as Forbidden, must not end the kubelet."""
        while True:
            with suppress(StatusError):
                await informer.run()
            informer.relist = True
            await asyncio.sleep(self._policy.second)

    async def _wait_synced(self, informer: Informer, name: str) -> None:
        if informer.has_synced:
            return
        # The kubelets of a pack share one core, so their lists can take longer although nothing has failed.
        seconds = max(SYNC_SECONDS, self._client.timeout) if self._config.packed else SYNC_SECONDS
        try:
            async with asyncio.timeout(seconds):
                await informer.wait_synced()
        except TimeoutError:
            raise NotCached(informer.kind, name) from None


def _is_immutable(informer: Informer) -> bool:
    return informer.has_synced and any(obj.get("immutable") for obj in informer.cache.list(informer.kind))
