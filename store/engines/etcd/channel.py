"""gRPC calls over one HTTP/2 connection: unary calls, bidirectional streams, deadlines and keepalive pings.

A failed call is not retried here. Its `RpcError.maybe_applied` is False when the server cannot have processed the
request: END_STREAM was never sent, the stream was refused, or its number is above the last one in GOAWAY (RFC 9113
8.7).
"""

import asyncio
import socket
import ssl
from collections import deque
from collections.abc import Awaitable, Callable
from typing import Any, cast

from cluster.base.http2 import REFUSED_STREAM, Header, ProtocolError
from store.engines.etcd.endpoints import Endpoint
from store.engines.etcd.errors import (
    CANCELLED,
    DEADLINE,
    INTERNAL,
    UNAUTHENTICATED,
    UNAVAILABLE,
    RpcError,
    error_from_trailers,
)
from store.engines.etcd.http2 import Connection, Data, Event, GoAway, Headers, Pong, Reset

PING_EVERY = 6.0
"""Seconds without data after which a connection with open calls is pinged. etcd closes connections that ping more often
than every 5 s (--grpc-keepalive-min-time)."""
PONG_WITHIN = 3.0
"""Seconds to wait for the answer to a ping."""
MAX_MESSAGE = 1 << 30
AHEAD = 16
"""Unread messages of a stream after which its flow-control window is no longer extended."""
TLS_REMEDY = "check --etcd-cacert, --etcd-cert, --etcd-key and the URL's host name"


class Unary:
    """A unary call. `future` gets the response message, or an `RpcError`."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.future: asyncio.Future[bytes] = loop.create_future()
        self.trailers: dict[bytes, bytes] = {}
        self._parts: list[bytes] = []

    def received(self, event: Data) -> int:
        self._parts.append(event.data)
        return event.credit

    def ended(self, failure: RpcError | None) -> None:
        if self.future.done():
            return
        if failure is not None:
            self.future.set_exception(failure)
            return
        data = b"".join(self._parts)
        if len(data) < 5 or data[0] or int.from_bytes(data[1:5], "big") != len(data) - 5:
            self.future.set_exception(RpcError(INTERNAL, "the response is not exactly one uncompressed gRPC message"))
        else:
            self.future.set_result(data[5:])


class Duplex:
    """A bidirectional stream. Reading always ends with an `RpcError`, also when the server closes it normally."""

    def __init__(self, channel: Channel) -> None:
        self.trailers: dict[bytes, bytes] = {}
        self.number = 0
        self._channel = channel
        self._buffer = bytearray()
        self._messages: deque[bytes] = deque()
        self._waiter: asyncio.Future[None] | None = None
        self._end: RpcError | None = None
        self._held_credit = 0

    def send(self, message: bytes) -> None:
        if self._end is None:
            self._channel.push(self.number, message)

    def close(self) -> None:
        self._end = self._end or RpcError(CANCELLED, "closed")
        self._channel.drop(self.number)
        self._wake()

    async def next(self) -> bytes:
        """The next message. RpcError when the stream has ended and all messages have been read."""
        while not self._messages:
            if self._end is not None:
                raise self._end
            self._waiter = asyncio.get_running_loop().create_future()
            await self._waiter
        message = self._messages.popleft()
        if self._held_credit and len(self._messages) < AHEAD:
            self._channel.credit(self.number, self._held_credit)
            self._held_credit = 0
        return message

    def received(self, event: Data) -> int:
        buffer = self._buffer
        buffer += event.data
        while len(buffer) >= 5:
            size = int.from_bytes(buffer[1:5], "big")
            if buffer[0] or size > MAX_MESSAGE:
                self._end = RpcError(INTERNAL, "the server sent a compressed or too large gRPC message")
                break
            if len(buffer) < 5 + size:
                break
            self._messages.append(bytes(buffer[5 : 5 + size]))
            del buffer[: 5 + size]
        self._wake()
        if len(self._messages) < AHEAD:
            return event.credit
        self._held_credit += event.credit
        return 0

    def ended(self, failure: RpcError | None) -> None:
        self._end = self._end or failure or RpcError(UNAVAILABLE, "the server ended the stream")
        self._wake()

    def _wake(self) -> None:
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(None)


Call = Unary | Duplex


class Channel(asyncio.Protocol):
    """`ready` is done after the first HTTP/2 frames from the server. Requests of one turn of the event loop go out in
    one write."""

    def __init__(self, endpoint: Endpoint, loop: asyncio.AbstractEventLoop) -> None:
        self.endpoint = endpoint
        self.ready: asyncio.Future[None] = loop.create_future()
        self.lost: RpcError | None = None
        self._loop = loop
        self._http = Connection()
        self._calls: dict[int, Call] = {}
        self._transport: asyncio.Transport | None = None
        self._flushing = False
        self._last_received = loop.time()
        self._pinged = False
        self._timer: asyncio.TimerHandle | None = None

    @property
    def usable(self) -> bool:
        """Whether new calls can be started on this connection."""
        return self.lost is None and not self._http.going_away

    # ── calls ────────────────────────────────────────────────────────────────────────────────────────────────

    async def unary(self, block: bytes, message: bytes, timeout: float) -> bytes:
        """Send a request and wait for the response. `block`: its encoded headers. RpcError; DEADLINE after `timeout`
        s."""
        call = Unary(self._loop)
        number = self._begin(block, call)
        self._http.send(number, _framed(message), end=True)
        self._flush_soon()
        timer = self._loop.call_later(timeout, self._expired, number, timeout)
        try:
            return await call.future
        finally:
            timer.cancel()
            self.drop(number)  # resets the stream if the caller was cancelled

    def duplex(self, block: bytes, message: bytes) -> Duplex:
        """Open a bidirectional stream and send its first message."""
        call = Duplex(self)
        call.number = self._begin(block, call)
        self.push(call.number, message)
        return call

    def push(self, number: int, message: bytes) -> None:
        if number in self._calls:
            self._http.send(number, _framed(message))
            self._flush_soon()

    def credit(self, number: int, octets: int) -> None:
        self._http.consumed(number, octets)
        self._flush_soon()

    def drop(self, number: int) -> None:
        """Cancel a call with RST_STREAM. Does nothing if it has ended."""
        if self._calls.pop(number, None) is not None:
            self._http.reset(number)
            self._flush_soon()

    def _begin(self, block: bytes, call: Call) -> int:
        if self.lost is not None:
            raise RpcError(self.lost.code, self.lost.message, maybe_applied=False)
        number = self._http.open(block)
        if not self._calls:
            self._last_received = self._loop.time()
        self._calls[number] = call
        if self._timer is None:
            self._timer = self._loop.call_later(PING_EVERY, self._probe)
        return number

    def _expired(self, number: int, timeout: float) -> None:
        call = self._calls.get(number)
        if call is not None:
            maybe_applied = self._http.sent(number)
            self.drop(number)
            call.ended(RpcError(DEADLINE, f"no answer within {timeout:g} s", maybe_applied=maybe_applied))

    # ── the socket ───────────────────────────────────────────────────────────────────────────────────────────

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._flush()

    def data_received(self, data: bytes) -> None:
        self._last_received = self._loop.time()
        self._pinged = False
        try:
            for event in self._http.receive(data):
                self._handle(event)
        except ProtocolError as error:
            self.abort(RpcError(UNAVAILABLE, f"{self.endpoint.url}: {error}"))
            return
        if not self.ready.done():
            self.ready.set_result(None)
        self._flush_soon()

    def connection_lost(self, error: Exception | None) -> None:
        url = self.endpoint.url
        if isinstance(error, ssl.SSLError) and not self.ready.done():
            self._fail(RpcError(UNAUTHENTICATED, f"{url}: {error}; {TLS_REMEDY}", maybe_applied=False))
        else:
            self._fail(RpcError(UNAVAILABLE, f"the connection to {url} was closed{f': {error}' if error else ''}"))

    def abort(self, failure: RpcError) -> None:
        """Close the connection at once. Every open call fails with `failure`."""
        self._fail(failure)
        if self._transport is not None:
            self._transport.abort()

    def give_up(self, failure: RpcError) -> None:
        """Close a connection whose setup was abandoned."""
        self.ready.cancel()
        self.abort(failure)

    def _fail(self, failure: RpcError) -> None:
        if self.lost is not None:
            return
        self.lost = failure
        if self._timer is not None:
            self._timer.cancel()
        if not self.ready.done():
            self.ready.set_exception(RpcError(failure.code, failure.message, maybe_applied=False))
        calls, self._calls = self._calls, {}
        for number, call in calls.items():
            maybe_applied = failure.maybe_applied and self._http.sent(number)
            call.ended(RpcError(failure.code, failure.message, maybe_applied=maybe_applied))

    def _flush_soon(self) -> None:
        if not self._flushing:
            self._flushing = True
            self._loop.call_soon(self._flush)

    def _flush(self) -> None:
        self._flushing = False
        if self._transport is not None and not self._transport.is_closing() and (data := self._http.outgoing()):
            self._transport.write(data)

    def _probe(self) -> None:
        """Ping a server that sends nothing while calls are open, and close the connection when it does not answer."""
        self._timer = None
        if not self._calls:
            return
        silent = self._loop.time() - self._last_received
        if self._pinged:
            self.abort(RpcError(UNAVAILABLE, f"{self.endpoint.url} has sent nothing for {silent:.1f} s"))
            return
        wait = PING_EVERY - silent
        if wait <= 0:
            self._http.ping(b"capstan!")
            self._pinged = True
            self._flush_soon()
            wait = PONG_WITHIN
        self._timer = self._loop.call_later(wait, self._probe)

    # ── events of the connection ─────────────────────────────────────────────────────────────────────────────

    def _handle(self, event: Event) -> None:
        if isinstance(event, Data):
            if (call := self._calls.get(event.stream)) is not None:
                if credit := call.received(event):
                    self._http.consumed(event.stream, credit)
                if event.ended:
                    self._end(event.stream, RpcError(INTERNAL, "the response has no trailers"))
        elif isinstance(event, Headers):
            self._headers(event.stream, event.headers, event.ended)
        elif isinstance(event, Reset):
            refused = event.code == REFUSED_STREAM
            self._end(
                event.stream,
                RpcError(UNAVAILABLE, f"the server reset the stream, code {event.code}", maybe_applied=not refused),
            )
        elif isinstance(event, GoAway):
            for number in [number for number in self._calls if number > event.last]:
                self._end(
                    number,
                    RpcError(
                        UNAVAILABLE, f"the server is closing the connection {event.text}".rstrip(), maybe_applied=False
                    ),
                )
        else:
            assert isinstance(event, Pong)  # `data_received` has noted that the server is alive

    def _headers(self, number: int, headers: tuple[Header, ...], ended: bool) -> None:
        call = self._calls.get(number)
        if call is None:
            return
        call.trailers.update(headers)
        if ended:
            self._end(number, error_from_trailers(call.trailers))

    def _end(self, number: int, failure: RpcError | None) -> None:
        call = self._calls.pop(number, None)
        if call is not None:
            if not self._http.sent(number):
                self._http.reset(number)
            call.ended(failure)


def _framed(message: bytes) -> bytes:
    """An uncompressed, length-prefixed gRPC message."""
    return b"\0" + len(message).to_bytes(4, "big") + message


async def dial(
    endpoint: Endpoint,
    tls: ssl.SSLContext | None,
    timeout: float,
    connect: Callable[[str, int], Awaitable[socket.socket | None]] | None = None,
) -> Channel:
    """Connect, and wait for the server's first frames. RpcError if that takes longer than `timeout` seconds.

    `connect` may return a connected socket for the endpoint's host and port, which is then used."""
    loop = asyncio.get_running_loop()
    channel = Channel(endpoint, loop)
    options: dict[str, Any] = {"ssl": tls, "server_hostname": endpoint.host} if tls is not None else {}
    try:
        async with asyncio.timeout(timeout):
            sock = await connect(endpoint.host, endpoint.port) if connect is not None else None
            options |= {"host": endpoint.host, "port": endpoint.port} if sock is None else {"sock": sock}
            await loop.create_connection(lambda: channel, **options)
            await channel.ready
    except TimeoutError:
        failure = RpcError(UNAVAILABLE, f"{endpoint.url} did not answer within {timeout:g} s", maybe_applied=False)
        channel.give_up(failure)
        raise failure from None
    except ssl.SSLError as error:
        raise RpcError(UNAUTHENTICATED, f"{endpoint.url}: {error}; {TLS_REMEDY}", maybe_applied=False) from None
    except OSError as error:
        raise RpcError(UNAVAILABLE, f"{endpoint.url}: {error}", maybe_applied=False) from None
    except BaseException:
        channel.give_up(RpcError(CANCELLED, "cancelled while connecting", maybe_applied=False))
        raise
    return channel
