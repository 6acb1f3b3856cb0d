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
does not know with an end, so that a reader notices a server's restart within one ping. Answers to requests can take the
place of both (signs_of_life.py).

Wire kinds: a request has its own kind, several in one message have kind + ".many"; the answer is kind + ".reply";
items of a stream are kind + ".item", one item for several streams of a host kind + ".items"; a reader sends
`stream.ping` with the ids of its streams, and `stream.close` when it leaves.
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import partial
from math import inf
from typing import Any, NamedTuple

from cluster.base.errors import StatusError
from cluster.bus.rpc_batching import (
    BATCH_SUFFIX,
    REPLY_SUFFIX,
    BatchHandler,
    BatchingClient,
    RequestBatch,
    complete,
    fail_if_refused,
)
from cluster.bus.signs_of_life import ALIVE, SignsOfLife
from cluster.bus.stream import (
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
from cluster.world.host import Address, Envelope, Host, Receiver, Refusal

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


StreamKey = tuple[int, int]
"""The reader's boot, and the id of the request that has opened the stream."""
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
        """If it `is_aligned`, it pings at the ticks of cluster/base/ticks.py, and its answers are signs of life."""
        self.host = host
        self.keepalive = keepalive
        self._loop = asyncio.get_running_loop()
        self._pending: dict[int, tuple[asyncio.Future[Any], Address]] = {}
        self._fast: dict[str, FastHandler] = {}
        self._cast_receivers: dict[str, Receiver] = {}
        self._batches: dict[str, BatchHandler] = {}
        self._batching = BatchingClient(host)
        self._patterns: list[tuple[str, FastHandler]] = []
        self._senders: dict[Address, dict[StreamKey, Sender]] = {}
        """The streams that are served, by their reader. Each reader has one timer for its keep-alives."""
        self._streams = StreamMultiplexer(host, keepalive, is_aligned=is_aligned)
        self._signs = SignsOfLife(host, self._loop.time, (MAX_MISSED_KEEPALIVES + 2) * keepalive)
        if is_aligned:
            self._signs.enable()
        self._tasks: set[asyncio.Task[Any]] = set()
        self._serial = host.boot << 32
        self._servings = 0
        host.ports.on_refusal(self._refused)
        # After this turn: messages that came early must find the handlers that are about to be registered.
        self._loop.call_soon(host.bus.listen, self._receive)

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
            key = (request.boot, request.id)
            if isinstance(answer, BatchedResponder):
                raise StatusError("BadRequest", f"{request.kind} is a stream, and cannot be part of a batch")
            if request.src not in self._senders:
                self._senders[request.src] = {}
                self._check_later(request.src, self.keepalive)
            senders = self._senders[request.src]
            if key in senders:  # the bus repeated the request
                return
            sender = senders[key] = self._new_sender(request.src, request.kind, request.id)
            sender.last_ping = self._loop.time()
            sender.on_close = self._spawn(self._push(opener, request, sender)).cancel

        self.serve_fast(pattern, start)

    def send_keepalives(self, kind: str, is_for: Callable[[Address], bool]) -> None:
        """Sends each of these hosts one message of `kind` that keeps all its streams alive, unless an answer has."""
        now = self._loop.time()
        for reader, senders in self._senders.items():
            is_due = now - self._signs.latest(reader)[1] >= self.keepalive
            if senders and is_due and is_for(reader):
                places = []
                for sender in senders.values():
                    sender.last_sent = now
                    places.append((sender.id, sender.seq))
                self.host.bus.send(reader, kind + ITEMS, (places,), corr=places[0][0])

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
            if type(answer) is Responder and self._is_sign_of_life(request):
                self.host.bus.send(answer.to, answer.kind + REPLY_SUFFIX, {"ok": body, ALIVE: True}, corr=answer.corr)
            else:
                answer.ok(body)

    def _is_sign_of_life(self, request: Request) -> bool:
        return bool(self._senders.get(request.src)) and self._signs.count_answer(request.src, request.boot)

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
            senders, key = self._senders.get(request.src, {}), (request.boot, request.id)
            if senders.get(key) is sender:  # or else a late copy of the request is served already
                del senders[key]
        sender.end(error)

    def _check_later(self, reader: Address, pause: float) -> None:
        self.host.routine.with_peer(reader).call_later(pause, partial(self._check_streams, reader))

    def _check_streams(self, reader: Address) -> None:
        senders = self._senders[reader]
        if not senders:
            del self._senders[reader]
            self._signs.forget(reader)
            return
        now = self._loop.time()
        boot, last_sent = self._signs.latest(reader)
        oldest_boot, _ = next(iter(senders))
        if boot != oldest_boot or now - last_sent >= self.keepalive:
            last_sent = self._keep_alive(reader, now)
        pause = self.keepalive if last_sent == inf else last_sent + KEEPALIVE_SLACK * self.keepalive - now
        self._check_later(reader, pause)

    def _keep_alive(self, reader: Address, now: float) -> float:
        """Ends the streams for which this host has not pinged, and sends a keep-alive on those that are silent.

        Returns the earliest time at which one of the others has last sent something."""
        pinged_after = now - MAX_MISSED_KEEPALIVES * self.keepalive
        skipped_until = self.host.routine.with_peer(reader).skipped_until()
        boot, answered_at = self._signs.latest(reader)
        earliest = inf
        for key, sender in list(self._senders[reader].items()):
            alive_at = max(skipped_until, answered_at) if key[0] == boot else skipped_until
            if sender.last_ping < pinged_after and alive_at < pinged_after:
                self._close(reader, key)
            elif now - sender.last_sent >= self.keepalive:
                sender.send_keepalive()
            elif sender.last_sent < earliest:
                earliest = sender.last_sent
        return earliest

    # ── calling ───────────────────────────────────────────────────────────────────────────────────────────────

    async def call(self, dst: Address, kind: str, body: Any, *, timeout: float) -> Any:
        """The answer's body. Raises the server's StatusError, ServiceUnavailable if its port is closed, or Timeout
        (indefinite) after `timeout` seconds or when its process ends."""
        future: asyncio.Future[Any] = self._loop.create_future()
        id = self.host.ports.refuse(dst, kind) or self.host.bus.send(dst, kind, body, timeout=timeout)
        self._pending[id] = (future, dst)
        handle = self._loop.call_later(timeout, _time_out, future, dst, kind, timeout)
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
            if type(envelope.body) is dict and ALIVE in envelope.body:
                self._streams.take_sign_of_life(envelope.src, envelope.boot)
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
        deadline = self._loop.time() + envelope.timeout if envelope.timeout else 0.0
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
        now, boot = self._loop.time(), envelope.boot
        senders = self._senders.get(envelope.src, {})
        for stream_id in envelope.body:
            if type(stream_id) is not int:
                return
            sender = senders.get((boot, stream_id))
            if sender is None:
                error = StatusError("StreamBroken", f"{self.host.name} does not know this stream (any more)")
                self._new_sender(envelope.src, "stream", stream_id).end(error)
            else:
                sender.last_ping = now

    def _closed(self, envelope: Envelope) -> None:
        if type(envelope.body) is int:
            self._close(envelope.src, (envelope.boot, envelope.body))

    def _close(self, reader: Address, key: StreamKey) -> None:
        sender = self._senders.get(reader, {}).pop(key, None)
        if sender is not None and sender.on_close is not None:
            sender.on_close()

    def _spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        task = self._loop.create_task(work)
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
