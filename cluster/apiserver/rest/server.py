"""The HTTPS server of one apiserver: TLS, connections, timeouts and limits, and the requests as they are read."""

import asyncio
import signal
import socket
import ssl
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Protocol, cast

from aiohttp import EMPTY_PAYLOAD, HttpVersion11, StreamReader, web
from aiohttp.http_exceptions import BadHttpMessage
from aiohttp.web_protocol import RequestPayloadError

from cluster.apiserver.auth.attributes import ANONYMOUS
from cluster.apiserver.auth.authentication import user_from_certificate
from cluster.apiserver.component import Apiserver
from cluster.apiserver.config import HttpsConfig
from cluster.apiserver.outbound.messages import SWITCHING_PROTOCOLS
from cluster.apiserver.rest import response_writers
from cluster.apiserver.rest.handlers import Handlers
from cluster.apiserver.rest.http2 import connection as http2
from cluster.apiserver.rest.http_messages import (
    ByteTunnel,
    ChannelSession,
    ForwardedResponse,
    HttpAnswer,
    HttpRequest,
    HttpResponse,
    error_response,
    failure_response,
)
from cluster.apiserver.rest.request_metrics import InstrumentedHandlers, RequestMetrics, metrics_renderer
from cluster.apiserver.rest.serialization import bodies
from cluster.apiserver.rest.simple_connection import Outcome, SimpleConnection, SimpleServer, discard
from cluster.apiserver.rest.strangers import CONNECTION_BYTES, Allowance, Claim, Strangers, no_room
from cluster.base.errors import StatusError

MAX_READS_AFTER_ALERT = 16
"""After a refused handshake: what the client may still send, usually its first request, before the connection ends."""
_HTTP_TO_HTTPS_TEXT = b"Client sent an HTTP request to an HTTPS server.\n"
_HTTP_TO_HTTPS_RESPONSE = b"HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%b" % (
    len(_HTTP_TO_HTTPS_TEXT),
    _HTTP_TO_HTTPS_TEXT,
)


class AlertFlushingSSLObject(ssl.SSLObject):
    """Delivers the TLS alert with the reason when a handshake is refused, instead of only closing the connection.

    A refused handshake claims to need more input until the client leaves or its handshake times out; asyncio sends
    `outgoing`, the pending bytes, in between."""

    outgoing: ssl.MemoryBIO
    _handshake_error: ssl.SSLError | None = None
    _reads_after_alert = 0

    def do_handshake(self) -> None:
        """ssl.SSLError."""
        if self._handshake_error is None:
            try:
                return super().do_handshake()
            except ssl.SSLWantReadError, ssl.SSLWantWriteError:
                raise
            except ssl.SSLError as error:
                self._handshake_error = error
                if error.reason == "HTTP_REQUEST":
                    self.outgoing.write(_HTTP_TO_HTTPS_RESPONSE)
                if not self.outgoing.pending:
                    raise  # there is no alert to deliver
        elif self._reads_after_alert == MAX_READS_AFTER_ALERT:
            raise self._handshake_error
        else:
            self._reads_after_alert += 1
        raise ssl.SSLWantReadError(ssl.SSL_ERROR_WANT_READ, str(self._handshake_error))


class AlertFlushingSSLContext(ssl.SSLContext):
    sslobject_class = AlertFlushingSSLObject

    def wrap_bio(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO, *rest: Any, **named: Any) -> ssl.SSLObject:
        made = super().wrap_bio(incoming, outgoing, *rest, **named)
        assert isinstance(made, AlertFlushingSSLObject)
        made.outgoing = outgoing
        return made


MAX_HEAD_BYTES = 1 << 20
"""Of a request's URL and headers together, as in the kube-apiserver."""
IDLE_TIMEOUT = 75.0
"""Seconds that an idle connection is kept."""
BODY_TIMEOUT = 30.0
"""Seconds for a client to send a body."""
HEADER_TIMEOUT = 30.0
"""Seconds for a new connection to send its first bytes, and for the rest of that head (Kubernetes: 32)."""
SHUTDOWN_TIMEOUT = 10.0
"""Seconds for running requests when the server stops."""
SHUTDOWN_DELAY = 0.5
"""Seconds from not being ready until connections are refused, so that load balancers can notice."""


def tls_context(config: HttpsConfig) -> ssl.SSLContext | None:
    """None without a certificate: plain HTTP, for tests."""
    if not config.cert:
        return None
    made = AlertFlushingSSLContext(ssl.PROTOCOL_TLS_SERVER)
    made.minimum_version = ssl.TLSVersion.TLSv1_2
    made.set_alpn_protocols([http2.PROTOCOL, "http/1.1"])
    made.num_tickets = 0  # client-go resumes no session, and with a client's certificate they take half of a handshake
    made.load_cert_chain(config.cert, config.key)
    if config.client_ca:
        made.load_verify_locations(config.client_ca)
        made.verify_mode = ssl.CERT_OPTIONAL
    return made


class _ConnectionHandler(web.RequestHandler):
    """Answers malformed HTTP with a Status, too. `user`: the user of the client certificate, read once a connection."""

    __slots__ = ("_body", "_head_bytes", "header_timer", "outcome", "stream", "user")

    outcome: Outcome | None
    """The outcome of the first request, if a simple connection has read and handled it already."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self.user = user_from_certificate(transport.get_extra_info("peercert"))
        self.stream: asyncio.Future[None] | None = None
        """The watch or log that the client reads."""
        self._body: StreamReader = EMPTY_PAYLOAD
        self._head_bytes = 0
        self.header_timer = asyncio.get_running_loop().call_later(HEADER_TIMEOUT, self._on_header_timeout)

    def data_received(self, data: bytes) -> None:
        """aiohttp limits each line of a head, but not their sum."""
        heads, between_bodies = self._request_count, self._body.is_eof()
        super().data_received(data)
        if self._request_count > heads:
            self._body, self._head_bytes = self._messages[-1][1], 0
        elif between_bodies and self._payload_parser is None:
            self._head_bytes += len(data)
            if self._head_bytes > MAX_HEAD_BYTES:
                self._refuse(f"the URL and the headers of an HTTP request may have {MAX_HEAD_BYTES} bytes")

    def connection_lost(self, exc: BaseException | None) -> None:
        self.header_timer.cancel()
        if self.stream is not None:
            self.stream.cancel()  # else a watch without events would go on
        if self.outcome is not None:
            outcome, self.outcome = self.outcome, None
            self.stream = asyncio.ensure_future(discard(outcome))
        super().connection_lost(exc)

    def _on_header_timeout(self) -> None:
        """Closes a connection on which no whole head of a request has come. A connection that was never used gets no
        answer: Go's client keeps such spare connections, and logs what arrives on them as an unsolicited response."""
        if self._head_bytes:
            self._refuse(f"the head of a request did not come within {HEADER_TIMEOUT:g} seconds")
        elif self.transport is not None:
            self.transport.close()

    def _refuse(self, text: str) -> None:
        if self.transport is not None and not self.transport.is_closing():
            answer = error_response(StatusError("BadRequest", text))
            head = f"HTTP/1.1 {answer.status} Bad Request\r\nContent-Type: {answer.content_type}\r\n"
            self.transport.write(f"{head}Content-Length: {len(answer.body)}\r\nConnection: close\r\n\r\n".encode())
            self.transport.write(answer.body)
            self.transport.close()

    def log_exception(self, *args: Any, **kwargs: Any) -> None:
        """A malformed body is answered, and not logged."""
        if not isinstance(kwargs.get("exc_info"), RequestPayloadError):
            super().log_exception(*args, **kwargs)

    def handle_error(
        self, request: web.BaseRequest, status: int = 500, exc: BaseException | None = None, message: str | None = None
    ) -> web.StreamResponse:
        if status < 500:
            text = f"this is not valid HTTP: {' '.join(str(message).split())[:300]}"
            answer = error_response(StatusError("BadRequest", text))
        else:
            super().handle_error(request, status, exc, message)  # which logs it
            answer = failure_response(exc)
        response = response_writers.build_response(answer, request)
        response.force_close()
        return response


class _NewConnection(asyncio.Protocol):
    """Gives a connection to the protocol that the client has chosen. One of HTTP/1.1 begins as a simple one."""

    def __init__(self, server: _HttpServer) -> None:
        self._server = server

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        tls, server = transport.get_extra_info("ssl_object"), self._server
        is_http2 = tls is not None and tls.selected_alpn_protocol() == http2.PROTOCOL
        protocol = http2.Http2Connection(server.multiplexed) if is_http2 else SimpleConnection(server.simple)
        transport.set_protocol(protocol)
        protocol.connection_made(transport)


class _HttpServer(web.Server):
    simple: SimpleServer
    multiplexed: http2.Http2Server

    def __call__(self) -> _NewConnection:  # type: ignore[override]
        return _NewConnection(self)

    def general(self, outcome: Outcome | None) -> _ConnectionHandler:
        handler = _ConnectionHandler(self, loop=self._loop, **self._kwargs)
        handler.outcome = outcome
        return handler


async def serve_https(server: Apiserver, config: HttpsConfig) -> None:
    """Serve the HTTPS API until the process gets SIGTERM, then shut it down gracefully."""
    handlers, metrics = Handlers(server, f"{config.address}:{config.port}"), RequestMetrics()
    handlers.nonresource.metrics = metrics_renderer(metrics, server.cache, server.broadcaster)
    terminated = asyncio.Event()
    loop = asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGTERM, terminated.set)
    https = HttpsServer(config, InstrumentedHandlers(handlers, metrics), Strangers(handlers.knows_sender))
    running = asyncio.ensure_future(https.run(lambda: server.host.note("listening", {})))
    waiting = asyncio.ensure_future(terminated.wait())
    try:
        await asyncio.wait((running, waiting), return_when=asyncio.FIRST_COMPLETED)
        if not running.done():
            server.shutting_down = True
            await asyncio.sleep(SHUTDOWN_DELAY)
            https.stop()
        await running
    finally:
        loop.remove_signal_handler(signal.SIGTERM)
        waiting.cancel()
        running.cancel()


class RequestHandlers(Protocol):
    async def handle(self, http: HttpRequest) -> HttpAnswer: ...


class HttpsServer:
    def __init__(self, config: HttpsConfig, handlers: RequestHandlers, strangers: Strangers | None = None) -> None:
        self._config = config
        self._handlers = handlers
        self._strangers = strangers or Strangers()
        self._stopping = asyncio.Event()
        self._long_running: set[asyncio.Future[None]] = set()
        """Watches, logs, exec and port-forward sessions."""

    def stop(self) -> None:
        """Refuse connections, finish requests, end long-running ones; then `run` returns."""
        self._stopping.set()
        for work in list(self._long_running):
            work.cancel()

    def _track_task(self, work: Awaitable[None]) -> asyncio.Future[None]:
        running = asyncio.ensure_future(work)
        self._long_running.add(running)
        running.add_done_callback(self._long_running.discard)
        if self._stopping.is_set():
            running.cancel()
        return running

    def _track_stream(self, request: web.BaseRequest, work: Awaitable[None]) -> asyncio.Future[None]:
        """As `_track_task`; the task also ends when the client disconnects."""
        running = self._track_task(work)
        if request.transport is None:
            running.cancel()
        request.protocol.stream = running  # type: ignore[attr-defined]
        return running

    async def run(self, on_listening: Callable[[], None] = lambda: None, listener: socket.socket | None = None) -> None:
        """Serves until `stop`. Raises OSError if the address is in use. A `listener` is bound to it already."""
        server = _HttpServer(
            self._serve,
            keepalive_timeout=IDLE_TIMEOUT,
            access_log=None,
            max_line_size=MAX_HEAD_BYTES,
            max_field_size=MAX_HEAD_BYTES,
        )
        server.simple = SimpleServer(self._handlers.handle, server.general, HEADER_TIMEOUT, IDLE_TIMEOUT)
        timeouts = BODY_TIMEOUT, response_writers.WRITE_TIMEOUT, IDLE_TIMEOUT
        server.multiplexed = http2.Http2Server(self._handlers.handle, MAX_HEAD_BYTES, *timeouts, self._strangers)
        runner = web.ServerRunner(server, shutdown_timeout=SHUTDOWN_TIMEOUT)
        await runner.setup()
        config = self._config
        site: web.BaseSite
        if listener is None:
            site = web.TCPSite(runner, config.address, config.port, ssl_context=tls_context(config), backlog=512)
        else:
            site = web.SockSite(runner, listener, ssl_context=tls_context(config), backlog=512)
        try:
            await site.start()
            on_listening()
            await self._stopping.wait()
            await site.stop()
            server.pre_shutdown()
        finally:
            # These come first, since a simple connection may still hand over its answer.
            await asyncio.gather(*(each.shut_down(SHUTDOWN_TIMEOUT) for each in (server.simple, server.multiplexed)))
            await runner.cleanup()

    async def _serve(self, request: web.BaseRequest) -> web.StreamResponse:
        connection = cast(_ConnectionHandler, request.protocol)
        connection.header_timer.cancel()
        answer, connection.outcome = connection.outcome, None
        if isinstance(answer, Exception):
            raise answer
        if answer is not None:
            return await self._send(request, answer)
        http = _read_head(request)
        http.connection = request.transport
        claim = None
        if http.user is ANONYMOUS:  # a connection of HTTP/1.1 has one request at a time
            claim = Claim(self._strangers, http.headers, Allowance(CONNECTION_BYTES))
        try:
            return await self._send(request, await self._answer(request, http, claim))
        finally:
            if claim is not None:
                claim.release()

    async def _answer(self, request: web.BaseRequest, http: HttpRequest, claim: Claim | None) -> HttpAnswer:
        try:
            http.body = await _read_body(request, claim)
        except StatusError as error:
            return error_response(error)
        return await self._handlers.handle(http)

    async def _send(self, request: web.BaseRequest, answer: HttpAnswer) -> web.StreamResponse:
        if isinstance(answer, HttpResponse):
            if answer.chunks is not None and request.version >= HttpVersion11:
                return await response_writers.write_chunked(request, answer)
            return response_writers.build_response(answer, request)
        if isinstance(answer, ChannelSession | ByteTunnel):
            return await response_writers.serve_websocket(request, answer, self._track_task)
        if isinstance(answer, ForwardedResponse):
            # A tunnel ends by itself, once the last bytes of a client that has left have been passed on.
            track = self._track_task if answer.status == SWITCHING_PROTOCOLS else partial(self._track_stream, request)
            return await response_writers.write_forwarded(request, answer, track)
        if answer.protocol is not None:
            return await response_writers.write_stream_to_websocket(
                request, answer, partial(self._track_stream, request)
            )
        return await response_writers.write_stream(request, answer, partial(self._track_stream, request))


def _read_head(request: web.BaseRequest) -> HttpRequest:
    """Returns the request without its body."""
    url = request.rel_url
    query: dict[str, str] = {}
    values: dict[str, list[str]] = {}
    if url.raw_query_string:
        for name, value in url.query.items():
            values.setdefault(name, []).append(value)
        query = {name: several[0] for name, several in values.items()}
    headers: dict[str, str] = {}
    for name, value in request.headers.items():
        name = name.lower()
        headers[name] = f"{headers[name]}, {value}" if name in headers else value
    user = getattr(request.protocol, "user", ANONYMOUS)
    return HttpRequest(
        request.method, url.raw_path, query, headers, b"", user, values, url.raw_path_qs, request.remote or ""
    )


async def _read_body(request: web.BaseRequest, claim: Claim | None) -> bytes:
    """Raises StatusError before it has kept more than the limit or the claim allows, and if the body breaks off."""
    bodies.check_size(request.content_length or 0)
    head_bytes = len(request.raw_path) + sum([len(name) + len(value) for name, value in request.raw_headers])
    _claim_room(claim, head_bytes)
    if not request.can_read_body:
        return b""
    body = bytearray()
    try:
        if request.version >= HttpVersion11 and request.headers.get("Expect", "").lower() == "100-continue":
            await request.writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
            request.writer.output_size = 0  # or aiohttp would take the answer for begun, and send no error
        async with asyncio.timeout(BODY_TIMEOUT):
            async for part in request.content.iter_any():
                bodies.check_size(len(body) + len(part))
                _claim_room(claim, head_bytes + len(body) + len(part))
                body += part
        return bytes(body)
    except TimeoutError:
        raise bodies.too_slow(BODY_TIMEOUT) from None
    except (BadHttpMessage, RequestPayloadError, OSError) as error:  # with OSError the client has left
        raise StatusError("BadRequest", f"the body cannot be read: {error}") from None
    finally:
        body.clear()  # an error's traceback refers to this frame, and may live until the next collection


def _claim_room(claim: Claim | None, size: int) -> None:
    if claim is not None and not claim.grow_to(size):
        raise no_room()
