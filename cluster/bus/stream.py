"""Streams over an unreliable bus: numbered items one way, pings the other; a gap or silence breaks them.

`cluster.bus.rpc` opens and dispatches them.

A server that has ended a stream, dropped it or restarted serves a late copy of its request again, under the same id.
Such a second *serving* may divide its output into other items, so a reader takes the items of one serving only.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from math import inf
from typing import Any

from cluster.base.errors import StatusError
from cluster.base.ticks import until_tick
from cluster.bus.signs_of_life import NO_SIGN
from cluster.world.host import Address, Host, Refusal

ITEM, PING, CLOSE = ".item", "stream.ping", "stream.close"
ITEMS = ".items"
"""One message with the next item of several streams of one host."""
MAX_MISSED_KEEPALIVES = 3
"""Keep-alives that may be missed before a stream counts as broken."""
REORDER_FRACTION = 4
"""A missing item may arrive for a keep-alive divided by this: later ones may have overtaken it."""
KEEPALIVE_SLACK = 1.1
"""A keep-alive is sent so many keep-alives after the last item: a bookmark of the same period makes it unnecessary."""
MAX_SAVED_PINGS = 9
"""After so many a ping is sent all the same, since only that shows a stream which its server has forgotten."""
MAX_EARLY_ITEMS = 4096
"""Items that may wait until the one before them arrives."""
SERVING_SPAN = 1 << 32
"""The sequence numbers of a serving begin after its own number times this, so that no two of one boot share any."""


class Sender:
    """The server's side of one stream. Items are numbered and not kept: a lost one breaks the stream."""

    def __init__(self, host: Host, to: Address, kind: str, stream_id: int, serving: int = 0) -> None:
        self.to = to
        self.last_ping = 0.0
        self.last_sent = -inf
        self.on_close: Callable[[], Any] | None = None
        self.host = host
        self.kind = kind + ITEM
        self.id = stream_id
        self.seq = serving * SERVING_SPAN

    def send(self, body: Any) -> None:
        self.seq += 1
        self.last_sent = asyncio.get_running_loop().time()
        self.host.bus.send(self.to, self.kind, (self.seq, body), corr=self.id)

    @staticmethod
    def send_all(senders: Sequence[Sender], body: Any) -> None:
        """Send the same item on each stream, in one message to each host."""
        groups: dict[tuple[Address, str], list[Sender]] = {}
        for sender in senders:
            groups.setdefault((sender.to, sender.kind), []).append(sender)
        for (to, kind), group in groups.items():
            if len(group) == 1:
                group[0].send(body)
                continue
            now = asyncio.get_running_loop().time()
            places = []
            for sender in group:
                sender.seq += 1
                sender.last_sent = now
                places.append((sender.id, sender.seq))
            first = group[0]
            first.host.bus.send(to, kind.removesuffix(ITEM) + ITEMS, (places, body), corr=first.id)

    def send_keepalive(self) -> None:
        """Has the number of the last item, so that the reader notices if that one was lost."""
        self.host.bus.send(self.to, self.kind, (self.seq,), corr=self.id)

    def end(self, error: StatusError | None) -> None:
        self.seq += 1
        body = (self.seq, None, error.to_body() if error else {})
        self.host.bus.send(self.to, self.kind, body, corr=self.id)


class ItemBundler:
    """Sends the items that streams get in one turn of the loop as one message of `kind` to each host."""

    def __init__(self, host: Host, kind: str) -> None:
        self._host = host
        self._kind = kind + ITEMS
        self._items: dict[Address, list[tuple[int, int, Any]]] = {}

    def send(self, sender: Sender, body: Any) -> None:
        loop = asyncio.get_running_loop()
        if not self._items:
            loop.call_soon(self._flush)
        sender.seq += 1
        sender.last_sent = loop.time()
        self._items.setdefault(sender.to, []).append((sender.id, sender.seq, body))

    def _flush(self) -> None:
        bundles, self._items = self._items, {}
        for to, items in bundles.items():
            self._host.bus.send(to, self._kind, (items, None), corr=items[0][0])


@dataclass(slots=True)
class StreamMultiplexer:
    """All streams that one host reads: `readers` by the id of the request that opened each."""

    host: Host
    keepalive: float
    readers: dict[int, Stream] = field(default_factory=dict)
    pinged: set[Address] = field(default_factory=set)
    """Servers that get one message each keep-alive, with the ids of their streams that are still read."""
    is_aligned: bool = False
    loop: asyncio.AbstractEventLoop = field(default_factory=asyncio.get_running_loop)
    signs: dict[Address, tuple[int, float]] = field(default_factory=dict)
    """The boot of each server and the time of its last answer that was a sign of life (signs_of_life.py)."""

    def add(self, stream: Stream) -> None:
        self.readers[stream.id] = stream
        if stream.dst not in self.pinged:
            self.pinged.add(stream.dst)
            self._ping_later(stream.dst, 0)

    def take_sign_of_life(self, server: Address, boot: int) -> None:
        if server in self.pinged:
            self.signs[server] = (boot, self.loop.time())

    def _ping_later(self, server: Address, saved: int) -> None:
        pause = until_tick(self.loop.time(), self.keepalive) if self.is_aligned else self.keepalive
        self.host.routine.with_peer(server).call_later(pause, partial(self._ping, server, saved))

    def _ping(self, server: Address, saved: int) -> None:
        """`saved` is the number of pings in a row that were left out."""
        now = self.loop.time()
        has_answered = now - self.signs.get(server, NO_SIGN)[1] < self.keepalive
        if has_answered and saved < MAX_SAVED_PINGS:
            self._ping_later(server, saved + 1)
            return
        read = [stream for stream in self.readers.values() if stream.dst == server and stream.check_alive(now)]
        if not read:
            self.pinged.discard(server)
            self.signs.pop(server, None)
            return
        # Without those just opened: the ping must not overtake the request that opens them.
        ids = [stream.id for stream in read if now - stream.opened >= self.keepalive / 2]
        if ids and not self.host.ports.refuse(server, PING):
            self.host.bus.send(server, PING, ids)
        # A server that was silent may have restarted, so one more ping follows its first answer.
        self._ping_later(server, 0 if has_answered else MAX_SAVED_PINGS)

    def refused(self, refusal: Refusal) -> None:
        """Breaks the streams that were opened until then. So a refused ping ends those whose reset was lost."""
        for stream in self.readers.values():
            if stream.dst == refusal.peer and stream.id <= refusal.id:
                stream.server_ended()

    def deliver_shared(self, body: Any, boot: int) -> None:
        """One item for several streams, whose readers must not change it; an item for each; or a keep-alive."""
        if type(body) is not list or len(body) not in (1, 2) or type(body[0]) is not list:
            return
        now, is_keepalive = self.loop.time(), len(body) == 1
        for place in body[0]:
            if type(place) is list and len(place) in (2, 3) and type(place[0]) is int:
                reader = self.readers.get(place[0])
                if reader is None or (is_keepalive and reader.keep_alive(place[-1], boot, now)):
                    continue
                reader.deliver(place[1:] if len(place) == 3 else [place[1], *body[1:]], boot)


class Stream:
    """The reader's side: an async context manager and iterator of bodies.

    Ends when the server ended it; raises StatusError as the server says, or StreamBroken."""

    def __init__(self, streams: StreamMultiplexer, dst: Address, kind: str, body: Any) -> None:
        self.dst = dst
        self.kind = kind
        self._streams = streams
        self._body = body
        self.id = 0
        self.opened = 0.0
        self._seq = 0
        self._boot = -1
        self._serving = -1
        self._items: deque[Any] = deque()
        self._early: dict[int, Any] = {}
        self._gap: asyncio.TimerHandle | None = None
        self._over = False
        self._error: StatusError | None = None
        self._waiter: asyncio.Future[None] | None = None
        self._last = 0.0

    async def __aenter__(self) -> Stream:
        host = self._streams.host
        self.id = host.ports.refuse(self.dst, self.kind) or host.bus.send(self.dst, self.kind, self._body)
        self.opened = self._last = asyncio.get_running_loop().time()
        self._streams.add(self)
        return self

    async def __aexit__(self, *error: object) -> None:
        self._streams.readers.pop(self.id, None)
        if self._gap is not None:
            self._gap.cancel()
        if not self._over:
            self._streams.host.bus.send(self.dst, CLOSE, self.id)

    def __aiter__(self) -> Stream:
        return self

    async def __anext__(self) -> Any:
        while not self._items:
            if self._over:
                if self._error is not None:
                    raise self._error
                raise StopAsyncIteration
            self._waiter = self._streams.loop.create_future()
            await self._waiter
        return self._items.popleft()

    def check_alive(self, now: float) -> bool:
        """Whether the stream goes on; it ends when its server has been silent for too long."""
        patience = MAX_MISSED_KEEPALIVES * self._streams.keepalive
        if self._over or now - self._last <= patience:
            return not self._over
        boot, answered_at = self._streams.signs.get(self.dst, NO_SIGN)
        alive_at = self._streams.host.routine.with_peer(self.dst).skipped_until()
        if boot == self._boot or self._boot < 0:
            alive_at = max(alive_at, answered_at)
        if now - alive_at > patience:
            self._finish(StatusError("StreamBroken", f"{self.dst} has been silent on {self.kind}"))
        return not self._over

    def keep_alive(self, seq: Any, boot: int, now: float) -> bool:
        """Takes the usual keep-alive, which shows that nothing was missed. Returns False for any other."""
        if seq != self._seq or boot != self._boot:
            return False
        self._last = now
        return True

    def server_ended(self) -> None:
        if not self._over:
            self._finish(StatusError("StreamBroken", f"the process of {self.dst} has ended"))

    def deliver(self, body: Any, boot: int) -> None:
        """Takes a message from this `boot` of the server. The first one decides which serving the reader follows."""
        if self._over or type(body) is not list or not body or type(body[0]) is not int:
            return
        seq = body[0]
        serving = seq // SERVING_SPAN
        if self._boot < 0:
            self._boot, self._serving, self._seq = boot, serving, serving * SERVING_SPAN
        elif boot != self._boot or serving != self._serving:
            if (boot, serving) > (self._boot, self._serving):
                self._superseded(body, boot)
            return
        self._last = self._streams.loop.time()
        if len(body) == 1:  # a keep-alive
            if seq > self._seq:
                self._miss()
        elif seq <= self._seq:
            return  # repeated by the bus
        elif seq == self._seq + 1:
            self._accept(body)
            while not self._over and self._seq + 1 in self._early:
                self._accept(self._early.pop(self._seq + 1))
        else:
            if len(self._early) < MAX_EARLY_ITEMS:
                self._early[seq] = body
            self._miss()

    def _superseded(self, body: Any, boot: int) -> None:
        """A message of a later serving shows that the one which this reader follows is over."""
        if boot > self._boot:
            self._finish(StatusError("StreamBroken", f"{self.dst} restarted"))
        elif len(body) == 3 and body[2]:
            error = StatusError.from_body(body[2])
            self._finish(StatusError("StreamBroken", f"{self.dst} has restarted the stream: {error.message}"))
        else:
            self._miss()  # it may have ended in good order, with its last items still on their way

    def _accept(self, body: Any) -> None:
        self._seq = body[0]
        if len(body) == 3:
            self._finish(StatusError.from_body(body[2]) if body[2] else None)
        else:
            self._items.append(body[1])
            self._wake()

    def _miss(self) -> None:
        """A later item is here before the next one: it may have overtaken it on the bus."""
        if self._gap is None:
            wait, loop = self._streams.keepalive / REORDER_FRACTION, asyncio.get_running_loop()
            self._gap = loop.call_later(wait, self._give_up, self._seq + 1)

    def _give_up(self, missing: int) -> None:
        self._gap = None
        if not self._over and self._seq < missing:
            self._finish(StatusError("StreamBroken", f"item {missing % SERVING_SPAN} of {self.kind} was lost"))
        elif self._early:  # that item came, and another one is missing
            self._miss()

    def _finish(self, error: StatusError | None) -> None:
        self._over = True
        self._error = error
        self._wake()

    def _wake(self) -> None:
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(None)
