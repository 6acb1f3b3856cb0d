"""Watches: each is a stream that a member serves from its own state."""

import asyncio
from collections.abc import Callable

from cluster.bus.rpc import Request, Rpc, Sender
from store.mvcc.space import compacted_error
from store.mvcc.watchers import Watcher, Watchers, WatchUpdates, portions
from store.server.commands import WatchRequest, watch_of
from store.server.state_machine import StateMachine

MAX_BATCH_BYTES = 8 << 20
"""Keys and values of one batch; the rest goes into the next, split between revisions."""


class WatchStreams:
    def __init__(self, watchers: Watchers) -> None:
        self._watchers = watchers
        self._open: dict[int, tuple[Sender, asyncio.Future[int]]] = {}
        self._number = 0

    async def serve(self, request: WatchRequest, start: int, sender: Sender, publish: Callable[[], None]) -> None:
        """Until the reader leaves; StatusError Compacted when its watch is cancelled. `publish` sends the first events,
        and is called once."""
        self._number += 1
        number = self._number
        done: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self._open[number] = (sender, done)
        self._watchers.add(Watcher(number, request.key, request.end, start, *request[3:]))
        try:
            publish()
            raise compacted_error(start, await done)
        finally:
            self._watchers.remove(number)
            del self._open[number]

    def send(self, updates: WatchUpdates) -> None:
        """To the streams that are still open."""
        streams = self._open
        for numbers, batch in updates.batches:
            senders = [streams[number][0] for number in numbers if number in streams]
            for part in portions(batch, MAX_BATCH_BYTES):
                Sender.send_all(senders, part)
        for number, compacted in updates.cancelled:
            if number in streams and not streams[number][1].done():
                streams[number][1].set_result(compacted)


class WatchService:
    """store.watch. The member calls `publish` when its state has changed."""

    def __init__(self, machine: StateMachine) -> None:
        self._machine = machine
        self._streams = WatchStreams(machine.watchers)
        self._continuing = False

    def register(self, rpc: Rpc) -> None:
        rpc.serve_stream("store.watch", self.watch)

    async def watch(self, request: Request, sender: Sender) -> None:
        """Until the reader leaves or the watch is cancelled."""
        wanted = watch_of(request.body)
        start = wanted.revision or self._machine.space.revision + 1
        await self._streams.serve(wanted, start, sender, self.publish)

    def publish(self) -> None:
        """Send the new events; to watchers that are far behind one chunk in each turn of the loop."""
        behind = False
        for updates in self._machine.collect():
            self._streams.send(updates)
            behind = updates.behind
        if behind and not self._continuing:
            self._continuing = True
            asyncio.get_running_loop().call_soon(self._continue)

    def _continue(self) -> None:
        self._continuing = False
        self.publish()
