"""Gives the user's hosts Kubernetes' API, through the client and the informer that the controllers use."""

import asyncio
import builtins
from collections.abc import AsyncIterator, Callable
from copy import deepcopy
from typing import Any

from cluster.api.kinds import KINDS, index_by_name
from cluster.api.meta import name_of, namespace_of
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.client.informer import Informer
from cluster.client.watch_retries import RetryPolicy
from cluster.config.spec import Timing

Object = dict[str, Any]
_BY_NAME = index_by_name(KINDS.values())


class Api:
    """Objects are dicts as in a manifest, and a kind is written as for kubectl. A refusal raises StatusError."""

    def __init__(self, client: Client, timing: Timing, count_write: Callable[[int], None]) -> None:
        self._count_write = count_write
        self._client = client
        self._timing = timing

    async def get(self, kind: str, name: str, namespace: str = "default") -> Object | None:
        """Returns None for a missing object."""
        try:
            return await self._client.get(_kind(kind), name, namespace)
        except StatusError as error:
            if error.reason == "NotFound":
                return None
            raise

    async def list(self, kind: str, namespace: str = "", labels: str = "") -> builtins.list[Object]:
        """Returns the objects of all namespaces unless one is named. `labels` is a selector such as "app=web"."""
        return [*(await self._client.list(_kind(kind), namespace, labels=labels))["items"]]

    async def create(self, obj: Object) -> Object:
        self._count_write(len(repr(obj)))
        return await self._client.create(obj)

    async def update(self, obj: Object, *, status: bool = False) -> Object:
        """Replaces the object, or only its `status`. It fails with a Conflict if the object has changed meanwhile."""
        self._count_write(len(repr(obj)))
        return await self._client.update(obj, subresource="status" if status else "")

    async def delete(self, kind: str, name: str, namespace: str = "default") -> Object:
        return await self._client.delete(_kind(kind), name, namespace)

    async def bind(self, pod: Object, node: str) -> Object:
        """Places a pod on a node, as a scheduler does."""
        return await self._client.bind(namespace_of(pod), name_of(pod), node, pod["metadata"].get("uid", ""))

    async def watch(self, kind: str, namespace: str = "", labels: str = "") -> AsyncIterator[tuple[str, Object]]:
        """Yields "ADDED", "MODIFIED" or "DELETED" with the object, beginning with those that exist.

        After an outage it goes on by itself."""
        changes: asyncio.Queue[tuple[Object | None, Object | None]] = asyncio.Queue()
        informer = Informer(self._client, _kind(kind), scope=(namespace, labels, ""))
        informer.policy = RetryPolicy.of_component(self._timing)
        informer.on_change(lambda old, new: changes.put_nowait((old, new)))
        running = asyncio.create_task(informer.run())
        running.add_done_callback(lambda _: changes.put_nowait((None, None)))
        try:
            while True:
                old, new = await changes.get()
                if new is not None:
                    yield "ADDED" if old is None else "MODIFIED", deepcopy(new)  # the informer keeps its own
                elif old is not None:
                    yield "DELETED", old
                else:
                    running.result()  # it ends only with an error that no retry mends
        finally:
            running.cancel()


def _kind(word: str) -> str:
    """Leaves a custom kind as it is, since only the apiserver knows those."""
    return _BY_NAME[word.lower()].key if word.lower() in _BY_NAME else word
