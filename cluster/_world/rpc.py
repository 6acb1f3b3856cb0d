"""Requests, replies, deadlines and streams over an unreliable bus.

One `Rpc` per host; it receives all of the host's messages.

    rpc = Rpc(host, keepalive=2.0)
    rpc.serve("store.txn", handler)            async handler(Request) -> body; StatusError answers an error
    rpc.serve_stream("watch", opener)          async opener(Request, Sender): returning ends the stream
    body = await rpc.call("store-0", "store.txn", {...}, timeout=1.0)
    async with rpc.stream("apiserver-0", "pod.watch", {...}) as events: async for body in events: ...
    rpc.cast(dst, kind, body)                  one way, without an answer; rpc.serve_cast(kind, receiver) receives it
    future = rpc.call_batched("store-0", "store.txn", body, timeout)   requests of one turn are one message
    rpc.serve_batch("store.txn", handler)      handler(RequestBatch) gets the requests of one turn

A reply belongs to its request: it is matched by id and by the boot that sent the request. Without a reply in time the
call ends with StatusError Timeout, which is indefinite. A request is executed once for each message that arrives; the
bus may repeat messages, a server does not remember them, and callers see the first reply.

If the server's process has ended and its machine answers (refusals.py), a new call ends at once with
ServiceUnavailable, which is definite, a call in flight with Timeout, and a stream with StreamBroken.

Streams: every item has a sequence number. A gap that is not filled within a quarter of a keep-alive, or silence for
three keep-alives, breaks the stream (StatusError StreamBroken), and the reader opens a new one from its last revision.
The reader pings; a server without a ping for three keep-alives closes its side, and answers a ping for a stream that it
does not know with an end, so that a reader notices a server's restart within one ping.

Wire kinds: a request has its own kind, several in one message have kind + ".many"; the answer is kind + ".reply";
items of a stream are kind + ".item", one item for several streams of a host kind + ".items"; a reader sends
`stream.ping` with the ids of its streams, and `stream.close` when it leaves.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Any, NamedTuple

from cluster._base.errors import StatusError
from cluster._world.host import Address, Envelope, Host, Receiver, Refusal
from cluster._world.rpc_batching import (
    BATCH_SUFFIX,
    REPLY_SUFFIX,
    BatchHandler,
    BatchingClient,
    RequestBatch,
    complete,
    fail_if_refused,
)
from cluster._world.stream import (
    CLOSE,
    ITEM,
    ITEMS,
    KEEPALIVE_SLACK,
    MAX_MISSED_KEEPALIVES,
    PING,
    Sender,
    Stream,
    StreamMultiplexer,
)

__all__ = ["Responder", "RequestBatch", "Request", "Rpc", "Sender", "Stream"]


class Request(NamedTuple):
    """What a handler gets. A named tuple, as an envelope is: there is one per message. `deadline` is on the loop's
    clock, 0 for none."""

    kind: str
    src: Address
    body: Any
    deadline: float
    id: int
    boot: int
    place: int = 0
    """Its index in a batch."""


Handler = Callable[[Request], Awaitable[Any]]
FastHandler = Callable[[Request, "Responder"], None]
"""Called directly by the bus, without a task: it calls `answer.ok(body)` or `answer.error(e)`, now or later."""


@dataclass(slots=True)
class Responder:
    """Answers one request. Of two answers the caller takes the first."""

    host: Host
    to: Address
    kind: str
    corr: int

    def ok(self, body: Any) -> None:
        self.host.bus.send(self.to, self.kind + REPLY_SUFFIX, {"ok": body}, corr=self.corr)

    def error(self, error: StatusError) -> None:
        self.host.bus.send(self.to, self.kind + REPLY_SUFFIX, {"error": error.to_body()}, corr=self.corr)


class BatchedResponder(Responder):
    """Answers one request of a batch, for handlers that take them one by one."""

    __slots__ = ("_batch", "_place")

    def __init__(self, batch: RequestBatch, place: int, answer: Responder) -> None:
        super().__init__(answer.host, answer.to, answer.kind, answer.corr)
        self._batch = batch
        self._place = place

    def ok(self, body: Any) -> None:
        self._batch.ok(self._place, body)

    def error(self, error: StatusError) -> None:
        self._batch.error(self._place, error)


class Rpc:
    def __init__(self, host: Host, *, keepalive: float = 2.0, is_aligned: bool = False) -> None:
        """`is_aligned`: its pings come at the ticks of cluster/_base/ticks.py."""
        self.host = host
        self.keepalive = keepalive
        self._pending: dict[int, tuple[asyncio.Future[Any], Address]] = {}
        self._fast: dict[str, FastHandler] = {}
        self._cast_receivers: dict[str, Receiver] = {}
        self._batches: dict[str, BatchHandler] = {}
        self._batching = BatchingClient(host)
        self._patterns: list[tuple[str, FastHandler]] = []
        self._openers: dict[tuple[Address, int, int], Sender] = {}
        self._streams = StreamMultiplexer(host, keepalive, is_aligned=is_aligned)
        self._tasks: set[asyncio.Task[Any]] = set()
        self._serial = host.boot << 32
        self._servings = 0
        host.ports.on_refusal(self._refused)
        # After this turn: messages that came early must find the handlers that are about to be registered.
        asyncio.get_running_loop().call_soon(host.bus.listen, self._receive)

    def next_operation_id(self) -> int:
        """A number that is unique on this host, over all boots: it identifies an operation over all its attempts."""
        self._serial += 1
        return self._serial

    # ── serving ──────────────────────────────────────────────────────────────────────────────────────────────

    def serve_fast(self, pattern: str, handler: FastHandler) -> None:
        """`pattern` is a kind, or an fnmatch pattern tried in the order of registration after exact kinds."""
        if "*" in pattern:
            self._patterns.append((pattern, handler))
        else:
            self._fast[pattern] = handler

    def serve_cast(self, kind: str, receiver: Receiver) -> None:
        """Messages without an answer (`cast`), as they arrive."""
        self._cast_receivers[kind] = receiver

    def serve_batch(self, kind: str, handler: BatchHandler) -> None:
        """The requests of this kind that a host sent in one turn; a single one is a batch of one."""
        self._batches[kind] = self._batches[kind + BATCH_SUFFIX] = handler

    def serve(self, pattern: str, handler: Handler) -> None:
        """Each request gets a task. An exception other than StatusError is answered with InternalError and noted."""

        def start(request: Request, answer: Responder) -> None:
            self._spawn(self._run(handler, request, answer))

        self.serve_fast(pattern, start)

    def serve_stream(self, pattern: str, opener: Callable[[Request, Sender], Awaitable[None]]) -> None:
        """`opener` sends items with `sender.send(body)` until it returns, raises, or is cancelled because the reader
        has left. A StatusError ends the stream with that error."""

        def start(request: Request, answer: Responder) -> None:
            key = (request.src, request.boot, request.id)
            if isinstance(answer, BatchedResponder):
                raise StatusError("BadRequest", f"{request.kind} is a stream, and cannot be part of a batch")
            if key in self._openers:  # the bus repeated the request
                return
            sender = self._openers[key] = self._new_sender(request.src, request.kind, request.id)
            task = self._spawn(self._push(opener, request, sender))
            sender.on_close = task.cancel
            self._spawn(self._keep_alive(key, sender, task))

        self.serve_fast(pattern, start)

    def send_keepalives(self, kind: str, is_for: Callable[[Address], bool]) -> None:
        """Sends each of these hosts one message of `kind` that keeps all its streams alive."""
        now = asyncio.get_running_loop().time()
        places: dict[Address, list[tuple[int, int]]] = {}
        for sender in self._openers.values():
            if is_for(sender.to):
                sender.last_sent = now
                places.setdefault(sender.to, []).append((sender.id, sender.seq))
        for to, own in places.items():
            self.host.bus.send(to, kind + ITEMS, (own,), corr=own[0][0])

    def _new_sender(self, to: Address, kind: str, stream_id: int) -> Sender:
        self._servings += 1
        return Sender(self.host, to, kind, stream_id, self._servings)

    async def _run(self, handler: Handler, request: Request, answer: Responder) -> None:
        try:
            body = await handler(request)
        except StatusError as error:
            answer.error(error)
        except Exception as bug:
            self.host.note("handler-failed", {"kind": request.kind, "error": repr(bug)})
            answer.error(StatusError("InternalError", f"{type(bug).__name__}: {bug}"))
        else:
            answer.ok(body)

    async def _push(
        self, opener: Callable[[Request, Sender], Awaitable[None]], request: Request, sender: Sender
    ) -> None:
        error: StatusError | None = None
        try:
            await opener(request, sender)
        except StatusError as failure:
            error = failure
        except Exception as bug:
            self.host.note("handler-failed", {"kind": request.kind, "error": repr(bug)})
            error = StatusError("InternalError", f"{type(bug).__name__}: {bug}")
        finally:
            self._openers.pop((request.src, request.boot, request.id), None)
        sender.end(error)

    async def _keep_alive(self, key: tuple[Address, int, int], sender: Sender, task: asyncio.Task[Any]) -> None:
        loop = asyncio.get_running_loop()
        sender.last_ping = loop.time()
        wait = self.keepalive
        timer = self.host.routine.with_peer(sender.to)
        while not task.done():
            await timer.sleep(wait)
            if task.done():
                return
            now = loop.time()
            if now - max(sender.last_ping, timer.skipped_until()) > MAX_MISSED_KEEPALIVES * self.keepalive:
                self._openers.pop(key, None)
                task.cancel()
                return
            wait = sender.last_sent + KEEPALIVE_SLACK * self.keepalive - now
            if wait <= 0:
                sender.send_keepalive()
                wait = self.keepalive

    # ── calling ───────────────────────────────────────────────────────────────────────────────────────────────

    async def call(self, dst: Address, kind: str, body: Any, *, timeout: float) -> Any:
        """The answer's body. Raises the server's StatusError, ServiceUnavailable if its port is closed, or Timeout
        (indefinite) after `timeout` seconds or when its process ends."""
        future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        id = self.host.ports.refuse(dst, kind) or self.host.bus.send(dst, kind, body, timeout=timeout)
        self._pending[id] = (future, dst)
        handle = asyncio.get_running_loop().call_later(timeout, _time_out, future, dst, kind, timeout)
        try:
            return await future
        finally:
            handle.cancel()
            self._pending.pop(id, None)

    def call_batched(self, dst: Address, kind: str, body: Any, timeout: float) -> asyncio.Future[Any]:
        """As `call`; requests of one turn with the same destination, kind and timeout are one message."""
        return self._batching.call(dst, kind, body, timeout)

    def cast(self, dst: Address, kind: str, body: Any) -> None:
        self.host.bus.send(dst, kind, body)

    def stream(self, dst: Address, kind: str, body: Any) -> Stream:
        return Stream(self._streams, dst, kind, body)

    # ── receiving ────────────────────────────────────────────────────────────────────────────────────────────

    def _receive(self, envelope: Envelope) -> None:
        kind = envelope.kind
        receiver = self._cast_receivers.get(kind)
        if receiver is not None:
            try:
                receiver(envelope)
            except StatusError:
                pass  # it is malformed, and a cast has no answer
            return
        if corr := envelope.corr:
            if kind.endswith(ITEM):
                reader = self._streams.readers.get(corr)
                if reader is not None:
                    reader.deliver(envelope.body, envelope.boot)
                return
            if kind.endswith(ITEMS):
                self._streams.deliver_shared(envelope.body, envelope.boot)
                return
            pending = self._pending.get(corr)
            if pending is not None:
                complete(pending[0], envelope.body)
            else:
                self._batching.receive(corr, kind, envelope.body)
            return
        if kind == PING:
            self._pinged(envelope)
        elif kind == CLOSE:
            self._closed(envelope)
        else:
            self._dispatch(envelope)

    def _refused(self, refusal: Refusal) -> None:
        for id, (future, dst) in self._pending.items():
            fail_if_refused([future], dst, id, refusal)
        self._batching.refused(refusal)
        self._streams.refused(refusal)

    def _dispatch(self, envelope: Envelope) -> None:
        kind = envelope.kind
        deadline = asyncio.get_running_loop().time() + envelope.timeout if envelope.timeout else 0.0
        batched = self._batches.get(kind)
        if batched is not None or kind.endswith(BATCH_SUFFIX):
            self._dispatch_batch(envelope, batched, deadline)
            return
        handler = self._handler(kind)
        answer = Responder(self.host, envelope.src, kind, envelope.id)
        if handler is None:
            answer.error(StatusError("MethodNotAllowed", f"{self.host.name} does not serve {kind!r}"))
            return
        request = Request(kind, envelope.src, envelope.body, deadline, envelope.id, envelope.boot)
        _handle(handler, request, answer)

    def _handler(self, kind: str) -> FastHandler | None:
        handler = self._fast.get(kind)
        return handler or next((h for p, h in self._patterns if fnmatchcase(kind, p)), None)

    def _dispatch_batch(self, envelope: Envelope, batched: BatchHandler | None, deadline: float) -> None:
        kind, body = envelope.kind, envelope.body
        many = kind.endswith(BATCH_SUFFIX)
        if many and type(body) is not list:
            Responder(self.host, envelope.src, kind, envelope.id).error(
                StatusError("BadRequest", f"{kind}: a batch is an array of requests")
            )
            return
        batch = RequestBatch(self.host, kind, (envelope.src, envelope.boot, envelope.id), body if many else [body])
        batch.deadline = deadline
        if batched is not None:
            try:
                batched(batch)
            except StatusError as error:
                batch.reject_all(error)
        else:
            one = kind.removesuffix(BATCH_SUFFIX)
            handler = self._handler(one)
            if handler is None:
                batch.reject_all(StatusError("MethodNotAllowed", f"{self.host.name} does not serve {one!r}"))
                return
            answer = Responder(self.host, envelope.src, one, envelope.id)
            for place, single in enumerate(batch.bodies):
                request = Request(one, envelope.src, single, deadline, envelope.id, envelope.boot, place)
                _handle(handler, request, BatchedResponder(batch, place, answer))

    def _pinged(self, envelope: Envelope) -> None:
        if type(envelope.body) is not list:
            return
        now = asyncio.get_running_loop().time()
        for stream_id in envelope.body:
            if type(stream_id) is not int:
                return
            sender = self._openers.get((envelope.src, envelope.boot, stream_id))
            if sender is None:
                error = StatusError("StreamBroken", f"{self.host.name} does not know this stream (any more)")
                self._new_sender(envelope.src, "stream", stream_id).end(error)
            else:
                sender.last_ping = now

    def _closed(self, envelope: Envelope) -> None:
        if type(envelope.body) is not int:
            return
        sender = self._openers.pop((envelope.src, envelope.boot, envelope.body), None)
        if sender is not None and sender.on_close is not None:
            sender.on_close()

    def _spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task


def _time_out(future: asyncio.Future[Any], dst: Address, kind: str, timeout: float) -> None:
    if not future.done():
        future.set_exception(StatusError("Timeout", f"no answer from {dst} to {kind} within {timeout:.3g} s"))


def _handle(handler: FastHandler, request: Request, answer: Responder) -> None:
    try:
        handler(request, answer)
    except StatusError as error:
        answer.error(error)
    except (KeyError, TypeError, ValueError, AttributeError, IndexError) as error:
        # The sender's mistake, a malformed body, must not stop this host.
        answer.error(StatusError("BadRequest", f"{request.kind}: {type(error).__name__}: {error}"))
