"""The informers on one cluster, which controllers may start and leave at any time, and the view over two clusters."""

import asyncio
import builtins
from collections.abc import Callable, Hashable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.client.cache import Cache, IndexFunc
from cluster.client.client import Client
from cluster.client.informer import Informer
from cluster.controllers.plan import Object
from cluster.federation.controllers.reconciler import member_kind

Listener = Callable[[Object | None, Object | None], None]
Scope = tuple[str, str, str]
"""A namespace, a label selector and a field selector."""
_UNSERVED = Backoff(0.05, 2.0)
"""The waits between attempts to list a kind whose definition is not there yet."""


class Watches:
    """One cache of a cluster's objects. Its informers are tasks of `group`, and `scopes` narrows some kinds."""

    def __init__(self, client: Client, group: asyncio.TaskGroup, scopes: Mapping[str, Scope] | None = None) -> None:
        self.client = client
        self.cache = Cache()
        self._group = group
        self._scopes = scopes or {}
        self._informers: dict[str, Informer] = {}
        self._listeners: dict[str, dict[Listener, Callable[[], bool]]] = {}
        self._running: set[str] = set()

    def listen(
        self, kind: str, listener: Listener, is_needed: Callable[[], bool] = lambda: True
    ) -> Callable[[], object]:
        """Watches the kind, calls the listener for each later change, and returns the function that ends this.

        A kind that is not served is asked for only while a listener needs it, and again after `resume`."""
        if kind not in self._informers:
            informer = Informer(self.client, kind, scope=self._scopes.get(kind, ("", "", "")), cache=self.cache)
            self._informers[kind], self._listeners[kind] = informer, {}
            informer.on_change(partial(self._changed, kind))
        self._listeners[kind][listener] = is_needed
        self.resume(kind)
        return partial(self._listeners[kind].pop, listener)

    def resume(self, kind: str) -> None:
        if kind not in self._running:
            self._running.add(kind)
            self._group.create_task(self._keep_watching(self._informers[kind]))

    async def wait_listed(self, kind: str) -> None:
        await self._informers[kind].wait_synced()

    def _changed(self, kind: str, old: Object | None, new: Object | None) -> None:
        for listener in tuple(self._listeners[kind]):
            listener(old, new)

    async def _keep_watching(self, informer: Informer) -> None:
        """Runs an informer whose kind may be defined later, or be deleted and defined again."""
        delays = _UNSERVED.delays()
        while any(is_needed() for is_needed in self._listeners[informer.kind].values()):
            with suppress(StatusError):
                await informer.run()
            informer.relist = True
            await asyncio.sleep(next(delays))
        self._running.remove(informer.kind)


class BothSides:
    """A `View` in which plain kinds are the hub's, and those of `in_member` are the member's."""

    def __init__(self, hub: Watches, member: Watches | None) -> None:
        self._hub = hub
        self._member = member

    def side(self, kind: str) -> tuple[Watches, str]:
        if not (plain := member_kind(kind)):
            return self._hub, kind
        assert self._member is not None, f"a controller of the hub reads {kind}"
        return self._member, plain

    def get(self, kind: str, namespace: str, name: str) -> Object | None:
        side, kind = self.side(kind)
        return side.cache.get(kind, namespace, name)

    def list(self, kind: str, namespace: str | None = None) -> builtins.list[Object]:
        side, kind = self.side(kind)
        return side.cache.list(kind, namespace)

    def by_index(self, kind: str, index: IndexFunc, *values: Hashable) -> builtins.list[Object]:
        side, kind = self.side(kind)
        return side.cache.by_index(kind, index, *values)

    def count_by_index(self, kind: str, index: IndexFunc, *values: Hashable) -> int:
        side, kind = self.side(kind)
        return side.cache.count_by_index(kind, index, *values)

    def count_by_value(self, kind: str, index: IndexFunc) -> dict[Any, int]:
        side, kind = self.side(kind)
        return side.cache.count_by_value(kind, index)

    def owned_by(self, uid: str, kind: str) -> builtins.list[Object]:
        side, kind = self.side(kind)
        return side.cache.owned_by(uid, kind)

    def dependents(self, uid: str) -> builtins.list[Object]:
        return self._hub.cache.dependents(uid)

    def last_sync_revision(self, kind: str) -> int:
        side, kind = self.side(kind)
        return side.cache.last_sync_revision(kind)
