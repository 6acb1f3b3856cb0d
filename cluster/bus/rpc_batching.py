"""Requests of one turn of the event loop as one message, and their answers too: thousands of small calls get cheap.

    client:  call(), call(), call() in one turn  ->  one message "KIND.many", body [first request, second, ...]
    server:  one `RequestBatch`; its answers of one turn  ->  one message "KIND.many.reply",
             body [(place, body) or (place, None, error), ...]

A single request of a turn is a plain one ("KIND", answered by "KIND.reply"), and a server without a batch handler for a
kind gets its requests one by one. A batch is one message to the network: it is lost, delayed or repeated as a whole.
"""

import asyncio
from collections.abc import Callable, Sequence
from typing import Any, Final

from cluster.base.errors import StatusError
from cluster.bus.wire import pack
from cluster.world.host import Address, Host, Refusal

BATCH_SUFFIX: Final = ".many"
REPLY_SUFFIX: Final = ".reply"
MAX_REQUESTS = 1000
"""Requests in one batch; more go into the next."""
MAX_BYTES = 1 << 20
"""Bytes in one batch, about; a larger request goes alone, so that the limit of one message holds."""

Waiter = asyncio.Future[Any]


class PendingBatch:
    """The requests of one turn with the same destination, kind and timeout."""

    __slots__ = ("bodies", "dst", "kind", "timeout", "waiters")

    def __init__(self, dst: Address, kind: str, timeout: float) -> None:
        self.dst = dst
        self.kind = kind
        self.timeout = timeout
        self.bodies: list[Any] = []
        self.waiters: list[Waiter] = []


class BatchingClient:
    """The client's side of one host."""

    def __init__(self, host: Host) -> None:
        self._bus = host.bus
        self._ports = host.ports
        self._loop = asyncio.get_running_loop()
        self._batches: dict[tuple[Address, str, float], PendingBatch] = {}
        self._open: dict[int, tuple[list[Waiter], asyncio.TimerHandle, Address]] = {}

    def call(self, dst: Address, kind: str, body: Any, timeout: float) -> Waiter:
        """Returns a future of the answer's body, which fails as `Rpc.call` does."""
        waiter: Waiter = self._loop.create_future()
        key = (dst, kind, timeout)
        batch = self._batches.get(key)
        if batch is None:
            if not self._batches:
                self._bus.defer(self._send)
            batch = self._batches[key] = PendingBatch(dst, kind, timeout)
        batch.bodies.append(body)
        batch.waiters.append(waiter)
        return waiter

    def _send(self) -> None:
        batches, self._batches = self._batches, {}
        for batch in batches.values():
            bodies, waiters = batch.bodies, batch.waiters
            start = 0
            while start < len(bodies):
                try:
                    end = _batch_end(bodies, start)
                except TypeError, ValueError, OverflowError:
                    end = start + 1  # one of them cannot be packed: each goes alone, and only that one fails
                self._send_part(batch, bodies[start:end], waiters[start:end])
                start = end

    def _send_part(self, batch: PendingBatch, bodies: list[Any], waiters: list[Waiter]) -> None:
        timeout = batch.timeout
        kind = batch.kind
        body: Any = bodies[0]
        if len(bodies) > 1:
            kind, body = kind + BATCH_SUFFIX, bodies
        try:
            id = self._ports.refuse(batch.dst, kind) or self._bus.send(batch.dst, kind, body, timeout=timeout)
        except (TypeError, ValueError, OverflowError) as error:
            # A body that msgpack cannot pack: a bug in its caller.
            for waiter in waiters:
                if not waiter.done():
                    waiter.set_exception(error)
            return
        timer = self._loop.call_later(timeout, self._give_up, id, batch)
        self._open[id] = (waiters, timer, batch.dst)

    def _give_up(self, id: int, batch: PendingBatch) -> None:
        waiters = self._open.pop(id)[0]
        for waiter in waiters:
            if not waiter.done():
                text = f"no answer from {batch.dst} to {batch.kind} within {batch.timeout:g} s"
                waiter.set_exception(StatusError("Timeout", text, {"asked": [batch.dst]}))

    def refused(self, refusal: Refusal) -> None:
        for id, (waiters, timer, dst) in list(self._open.items()):
            if fail_if_refused(waiters, dst, id, refusal):
                timer.cancel()
                del self._open[id]

    def receive(self, corr: int, kind: str, body: Any) -> bool:
        """An answer; False if it belongs to no request of this client."""
        found = self._open.get(corr)
        if found is None:
            return False
        waiters, timer, _ = found
        if not kind.endswith(BATCH_SUFFIX + REPLY_SUFFIX):
            if len(waiters) == 1:
                complete(waiters[0], body)
            elif type(body) is dict and type(body.get("error")) is dict:  # one error for all of them
                for waiter in waiters:
                    complete(waiter, body)
        elif type(body) is list:
            _complete_each(waiters, body)
        if waiters[-1].done() and all([waiter.done() for waiter in waiters]):
            timer.cancel()
            del self._open[corr]
        return True


def _batch_end(bodies: Sequence[Any], start: int) -> int:
    """Where the batch that begins at `start` ends. Nearly always all fit into one, which is checked first."""
    end = min(len(bodies), start + MAX_REQUESTS)
    if end - start == 1 or packed_size(bodies[start:end]) <= MAX_BYTES:
        return end
    size = 0
    for at in range(start, end):
        size += packed_size(bodies[at])
        if size > MAX_BYTES and at > start:
            return at
    return end


def packed_size(body: Any) -> int:
    """Size of a body in bytes. To pack it is faster than to add up its parts."""
    return len(pack(body))


def complete(waiter: Waiter, body: Any) -> None:
    if waiter.done():
        return
    if type(body) is dict and "ok" in body:
        waiter.set_result(body["ok"])
    elif type(body) is dict and type(body.get("error")) is dict:
        waiter.set_exception(StatusError.from_body(body["error"]))
    else:
        waiter.set_exception(StatusError("InternalError", "the answer has neither `ok` nor `error`"))


def fail_if_refused(waiters: list[Waiter], dst: Address, id: int, refusal: Refusal) -> bool:
    """Fails the calls that were sent in the message `id`, if the refusal concerns it. Returns whether it does."""
    if dst != refusal.peer:
        return False
    if refusal.is_reset and id <= refusal.id:
        reason, text = "Timeout", f"no answer from {dst}, whose process has ended"
    elif id == refusal.id:
        reason, text = "ServiceUnavailable", f"the connection to {dst} was refused"
    else:
        return False
    for waiter in waiters:
        if not waiter.done():
            waiter.set_exception(StatusError(reason, text, {"asked": [dst]}))
    return True


def _complete_each(waiters: list[Waiter], rows: list[Any]) -> None:
    count = len(waiters)
    for row in rows:
        if type(row) is not list or not row or type(row[0]) is not int or not 0 <= row[0] < count:
            continue
        waiter = waiters[row[0]]
        if waiter.done():
            continue
        if len(row) == 2:
            waiter.set_result(row[1])
        elif len(row) == 3 and type(row[2]) is dict:
            waiter.set_exception(StatusError.from_body(row[2]))


class RequestBatch:
    """What a server gets: the `bodies` that `src` sent in one turn. `deadline` is on the loop's clock, 0 for none. Each
    place is answered once, now or later, by `ok` or `error`; of two answers the client takes the first."""

    __slots__ = ("_bus", "_kind", "_rows", "_single", "bodies", "boot", "deadline", "id", "src")

    def __init__(self, host: Host, kind: str, sender: tuple[Address, int, int], bodies: list[Any]) -> None:
        self._bus = host.bus
        self._single = not kind.endswith(BATCH_SUFFIX)
        self._kind = kind
        self.src, self.boot, self.id = sender
        self.bodies = bodies
        self.deadline = 0.0
        self._rows: list[Any] = []

    def ok(self, place: int, body: Any) -> None:
        if self._single:
            self._bus.send(self.src, self._kind + REPLY_SUFFIX, {"ok": body}, corr=self.id)
            return
        if not self._rows:
            self._bus.defer(self._send)
        self._rows.append((place, body))

    def error(self, place: int, error: StatusError) -> None:
        if self._single:
            self._bus.send(self.src, self._kind + REPLY_SUFFIX, {"error": error.to_body()}, corr=self.id)
            return
        if not self._rows:
            self._bus.defer(self._send)
        self._rows.append((place, None, error.to_body()))

    def reject_all(self, error: StatusError) -> None:
        """The same error for all."""
        for place in range(len(self.bodies)):
            self.error(place, error)

    def _send(self) -> None:
        rows, self._rows = self._rows, []
        start = 0
        while start < len(rows):
            end = _batch_end(rows, start)
            self._bus.send(self.src, self._kind + REPLY_SUFFIX, rows[start:end], corr=self.id)
            start = end


BatchHandler = Callable[[RequestBatch], None]
"""Called directly by the bus. A StatusError that it raises is the answer to the whole batch."""
