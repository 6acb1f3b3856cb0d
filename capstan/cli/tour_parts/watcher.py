"""A watch on several kinds of objects, which calls listeners."""

import asyncio
from collections.abc import Callable, Sequence
from types import TracebackType

from cluster.api.meta import Object
from cluster.client.client import Client
from cluster.client.informer import InformerSet
from cluster.client.reflector import PROMPT
from cluster.config.spec import Timing

Listener = Callable[[str, str, Object], None]


class ObjectWatcher:
    """async with ObjectWatcher(client, ("Pod", "Node")) as watcher: watcher.on_event(f); await watcher.synced()

    f(kind, type, object) is called for ADDED, MODIFIED and DELETED; objects that exist at the start come as ADDED. The
    watch goes on at another apiserver when its own fails."""

    def __init__(self, client: Client, kinds: Sequence[str]) -> None:
        self._informers = InformerSet(client, Timing(), policy=PROMPT)
        self._listeners: list[Listener] = []
        self._task: asyncio.Task[None] | None = None
        for kind in kinds:
            self._informers.add(kind).on_change(self._forward(kind))

    def _forward(self, kind: str) -> Callable[[Object | None, Object | None], None]:
        def on_change(old: Object | None, new: Object | None) -> None:
            type = "DELETED" if new is None else "ADDED" if old is None else "MODIFIED"
            obj = new if new is not None else old
            if obj is not None:
                for listener in self._listeners:
                    listener(kind, type, obj)

        return on_change

    def on_event(self, listener: Listener) -> None:
        self._listeners.append(listener)

    async def synced(self) -> None:
        await self._informers.wait_synced()

    async def __aenter__(self) -> ObjectWatcher:
        self._task = asyncio.ensure_future(self._informers.run())
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)
