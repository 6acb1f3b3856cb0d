"""Serves one HTTP/2 connection. Each request has a task, and what they send in one turn of the loop is one write."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, field
from typing import cast

from aiohttp.helpers import rfc822_formatted_time
from aiohttp.log import server_logger

from cluster.apiserver.auth.attributes import ANONYMOUS
from cluster.apiserver.auth.authentication import user_from_certificate
from cluster.apiserver.errors import bad_request
from cluster.apiserver.outbound.backends import CallFailed
from cluster.apiserver.rest import response_writers
from cluster.apiserver.rest.http2 import messages
from cluster.apiserver.rest.http2.session import MAX_STREAMS, Session, Stream
from cluster.apiserver.rest.http_messages import (
    ForwardedResponse,
    HttpAnswer,
    HttpRequest,
    HttpResponse,
    StreamingResponse,
    error_response,
    failure_response,
)
from cluster.apiserver.rest.serialization import bodies
from cluster.apiserver.rest.simple_http import MAX_UNCOMPRESSED, body_parts, ending
from cluster.apiserver.rest.strangers import (
    CONNECTION_BYTES,
    FREE_BYTES,
    Allowance,
    Claim,
    Strangers,
    no_room,
)
from cluster.base import http2
from cluster.base.errors import StatusError

PROTOCOL = "h2"
"""Names HTTP/2 in the TLS handshake."""
_LOOKS = 6
"""One timer serves all timeouts of a connection. It fires so many times within the shortest of them."""


@dataclass(slots=True)
class Http2Server:
    """The state that the HTTP/2 connections of one server share. The timeouts are seconds for which a request's body
    may take, a response may make no progress, and a connection may have no stream."""

    handle: Callable[[HttpRequest], Awaitable[HttpAnswer]]
    max_head_bytes: int
    body_timeout: float
    write_timeout: float
    idle_timeout: float
    strangers: Strangers = field(default_factory=Strangers)
    connections: dict[Http2Connection, asyncio.Future[None]] = field(default_factory=dict)
    """Each future is done when its connection has ended."""

    async def shut_down(self, timeout: float) -> None:
        """Ends watches and logs, and closes each connection after its last answer or after `timeout` seconds."""
        for connection in list(self.connections):
            connection.stop()
        if self.connections:
            await asyncio.wait(self.connections.values(), timeout=timeout)
        for connection in list(self.connections):
            connection.abort()


class Http2Connection(asyncio.Protocol):
    def __init__(self, server: Http2Server) -> None:
        self._server = server
        self._loop = asyncio.get_running_loop()
        self._session = Session(self, server.max_head_bytes, bodies.MAX_BODY_BYTES)
        self._tasks: dict[Stream, asyncio.Task[None]] = {}
        self._allowance = Allowance(CONNECTION_BYTES)
        self._claims: dict[Stream, Claim] = {}
        self._long_running: set[Stream] = set()
        """Only these are cancelled when their client leaves. A write goes on to its end, as over HTTP/1.1."""
        self._draining: dict[Stream, asyncio.Future[None]] = {}
        self._progress: dict[Stream, tuple[int, float]] = {}
        """Has the bytes that each waiting stream has sent, and since when."""
        self._active_at = self._loop.time()
        self._paused_at: float | None = None
        self._will_flush = False

    # ── the socket ───────────────────────────────────────────────────────────────────────────────────────────

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._user = user_from_certificate(transport.get_extra_info("peercert"))
        self._address = str((transport.get_extra_info("peername") or ("",))[0])
        response_writers.enable_keepalive(transport)
        self._server.connections[self] = self._loop.create_future()
        self._look_later()
        self._flush_soon()

    def data_received(self, data: bytes) -> None:
        if self._transport.is_closing():
            return
        try:
            self._session.receive(data)
        except http2.ProtocolError as error:
            self._session.go_away(error.code, str(error))
            self._session.close()
            self._flush()
        else:
            self._flush_soon()

    def pause_writing(self) -> None:
        self._paused_at = self._loop.time()
        self._session.pause()
        self._transport.pause_reading()  # or a client that never reads could pile up answers to its pings

    def resume_writing(self) -> None:
        self._paused_at = None
        if not self._transport.is_closing():
            self._transport.resume_reading()
        self._session.resume()
        self._flush_soon()

    def connection_lost(self, exc: Exception | None) -> None:
        self._timer.cancel()
        self._session.close()
        self._server.connections.pop(self).set_result(None)

    def stop(self) -> None:
        self._session.go_away()
        for stream in self._long_running:
            self._tasks[stream].cancel()
        self._flush_soon()

    def abort(self) -> None:
        self._transport.abort()

    def _flush_soon(self) -> None:
        if not self._will_flush:
            self._will_flush = True
            self._loop.call_soon(self._flush)

    def _flush(self) -> None:
        self._will_flush = False
        data = self._session.outgoing()
        if self._transport.is_closing():
            return
        if data:
            self._transport.write(data)
        if self._session.is_going_away and not self._session.streams:
            self._transport.close()

    def _look_later(self) -> None:
        shortest = min(self._server.body_timeout, self._server.write_timeout, self._server.idle_timeout)
        self._timer = self._loop.call_later(shortest / _LOOKS, self._enforce_timeouts)

    def _enforce_timeouts(self) -> None:
        server, session, now = self._server, self._session, self._loop.time()
        self._look_later()
        if self._paused_at is not None and now - self._paused_at >= server.write_timeout:
            self.abort()
        before, self._progress = self._progress, {}
        for stream in [each for each in session.streams.values() if each.pending or not each.is_handed_on]:
            sent, since = before.get(stream, (-1, now))
            self._progress[stream] = stream.sent_bytes, since if sent == stream.sent_bytes else now
            waited = now - self._progress[stream][1]
            if stream.pending and waited >= server.write_timeout:
                session.reset(stream, http2.CANCEL)
            elif not stream.is_handed_on and waited >= server.body_timeout:
                stream.is_handed_on = True
                self._release(stream)
                self._send_whole(stream, error_response(bodies.too_slow(server.body_timeout)))
        if session.streams:
            self._active_at = now
        elif now - self._active_at >= server.idle_timeout and not session.is_going_away:
            session.go_away()
        self._flush()

    # ── the session's listener ───────────────────────────────────────────────────────────────────────────────

    def has_room(self, stream: Stream, size: int) -> bool:
        if size <= FREE_BYTES or self._user is not ANONYMOUS:
            return True
        if stream not in self._claims:
            headers = messages.headers_of(stream.fields)
            self._claims[stream] = Claim(self._server.strangers, headers, self._allowance)
        if self._claims[stream].grow_to(size):
            return True
        self._release(stream)
        return False

    def on_request(self, stream: Stream) -> None:
        self._active_at = self._loop.time()
        if len(self._tasks) >= 2 * MAX_STREAMS:  # a client that resets its streams at once has no limit otherwise
            self._session.reset(stream, http2.REFUSED_STREAM)
        else:
            self._tasks[stream] = self._loop.create_task(self._serve(stream))

    def on_drained(self, stream: Stream) -> None:
        if (waiter := self._draining.pop(stream, None)) is not None and not waiter.done():
            waiter.set_result(None)

    def on_reset(self, stream: Stream) -> None:
        self.on_drained(stream)
        if stream in self._long_running:
            self._tasks[stream].cancel()
        if stream not in self._tasks:  # otherwise the task has the request until it ends
            self._release(stream)

    # ── one request ──────────────────────────────────────────────────────────────────────────────────────────

    def _release(self, stream: Stream) -> None:
        stream.forget_request()
        if (claim := self._claims.pop(stream, None)) is not None:
            claim.release()

    def _take_request(self, stream: Stream) -> HttpRequest:
        """Raises StatusError for a request that is malformed, or for which there is no room."""
        if stream.is_dropped:
            raise no_room()
        request = messages.read_request(stream.fields, bytes(stream.body), self._user, self._address)
        if not self.has_room(stream, stream.head_bytes + len(request.body)):  # the body may have been compressed
            raise no_room()
        stream.forget_request()
        return request

    async def _serve(self, stream: Stream) -> None:
        try:
            if stream.is_closed:
                return
            request = HttpRequest("", "")
            try:
                request = self._take_request(stream)
                request.connection = self._transport
                answer = await self._server.handle(request)
            except StatusError as error:
                answer = error_response(error)
            except Exception as error:
                server_logger.exception("Error handling request")
                answer = failure_response(error)
            is_head = request.method == "HEAD"
            if not isinstance(answer, HttpResponse):
                await self._send_long_running(stream, answer, is_head)
            elif answer.chunks is None and len(answer.body) <= MAX_UNCOMPRESSED:
                self._send_whole(stream, answer, is_head)
            else:
                await self._send_in_parts(stream, answer, request)
        except Exception:
            server_logger.exception("Error writing a response")
        finally:
            del self._tasks[stream]
            self._release(stream)
            if not stream.is_ending:  # or the client would take a part of the body for the whole
                self._session.reset(stream, http2.INTERNAL_ERROR)
            self._flush_soon()

    def _send_head(self, stream: Stream, status: int, content_type: str, headers: Iterable[tuple[str, str]]) -> None:
        usual = messages.usual_head(status, content_type, rfc822_formatted_time())
        self._session.send_head(stream, usual + messages.further_headers(headers))

    def _send_whole(self, stream: Stream, answer: HttpResponse, is_head: bool = False) -> None:
        body = answer.body + ending(answer)
        headers = (*answer.headers.items(), ("content-length", str(len(body))))
        self._send_head(stream, answer.status, answer.content_type, headers)
        self._session.send_data(stream, b"" if is_head else body, end=True)

    async def _send_in_parts(self, stream: Stream, answer: HttpResponse, request: HttpRequest) -> None:
        """Sends a long body as fast as the client reads it, with other requests in between."""
        headers, parts = body_parts(answer, request.headers.get("accept-encoding", ""))
        self._send_head(stream, answer.status, answer.content_type, headers.items())
        for part in () if request.method == "HEAD" else parts:
            await self.send_part(stream, part)
            if stream.is_closed:
                return
        self._session.send_data(stream, b"", end=True)

    async def send_part(self, stream: Stream, data: bytes) -> None:
        self._session.send_data(stream, data)
        self._flush_soon()
        await asyncio.sleep(0)
        if stream.pending:
            await self._draining.setdefault(stream, self._loop.create_future())

    async def _send_long_running(self, stream: Stream, answer: HttpAnswer, is_head: bool) -> None:
        if isinstance(answer, ForwardedResponse) and answer.status >= 200:
            self._session.send_head(stream, messages.head(answer.status, answer.headers))
        elif isinstance(answer, StreamingResponse):
            self._send_head(stream, 200, answer.content_type, ())
        else:
            self._send_whole(stream, error_response(bad_request("an upgrade of the connection needs HTTP/1.1")))
        if not isinstance(answer, StreamingResponse | ForwardedResponse):
            return
        if stream.is_closed or stream.is_ending or self._session.is_going_away:
            await response_writers.abandon(answer)
            return
        self._flush_soon()
        self._long_running.add(stream)
        try:
            if isinstance(answer, ForwardedResponse):
                await answer.run(_Body(self, stream))
            elif is_head:
                await response_writers.abandon(answer)
            else:
                await answer.run(lambda data: self._write(stream, data))
        except CallFailed, ConnectionError, TimeoutError:
            return
        except asyncio.CancelledError:
            if isinstance(answer, StreamingResponse):  # a watch may end after any event
                self._session.send_data(stream, b"", end=True)
            raise
        finally:
            self._long_running.discard(stream)
            self._draining.pop(stream, None)
        self._session.send_data(stream, b"", end=True)

    def _write(self, stream: Stream, data: bytes) -> None:
        self._session.send_data(stream, data)
        if stream.pending_bytes > response_writers.MAX_BUFFERED_BYTES:
            self._session.reset(stream, http2.CANCEL)
        self._flush_soon()


@dataclass(frozen=True, slots=True)
class _Body:
    """A `ByteConnection` over the body of a response."""

    connection: Http2Connection
    stream: Stream

    async def receive(self) -> bytes | None:
        return None

    async def send(self, data: bytes) -> None:
        await self.connection.send_part(self.stream, data)
