"""Writes responses to aiohttp's connections: whole, in chunks, as streams, or as sessions over WebSockets."""

import asyncio
import socket
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress

from aiohttp import WSCloseCode, WSMsgType, web

from cluster.apiserver.outbound.backends import CallFailed
from cluster.apiserver.outbound.messages import SWITCHING_PROTOCOLS
from cluster.apiserver.rest.http_messages import (
    ByteTunnel,
    ChannelSession,
    ForwardedResponse,
    HttpResponse,
    StreamingResponse,
    error_response,
)
from cluster.apiserver.rest.simple_http import CACHE_CONTROL, MAX_UNCOMPRESSED, body_parts
from cluster.apiserver.rest.streaming import websocket
from cluster.base.errors import StatusError
from cluster.proc.platform.sockets import TCP_KEEPIDLE

MAX_BUFFERED_BYTES = 16 << 20
"""Bytes of a stream that wait for a slow client. Beyond that it is disconnected: it can list again, and must not use up
the server's memory."""
WRITE_TIMEOUT = 60.0
"""Seconds for one write, after which a client that does not read is disconnected."""
KEEPALIVE_OPTIONS = {TCP_KEEPIDLE: 30, socket.TCP_KEEPINTVL: 10, socket.TCP_KEEPCNT: 3}
"""After 30 idle seconds three probes, every 10 seconds: then an unreachable client counts as gone."""
MAX_MESSAGE_BYTES = 4 << 20
"""Bytes of one WebSocket message."""
PING_INTERVAL = 20.0
"""Seconds between pings of a WebSocket, which detect unreachable clients."""
CLOSE_TIMEOUT = 0.1
"""Seconds for the client to answer a Close frame. Some never do, and wait for the end of the connection instead."""

TrackTask = Callable[[Awaitable[None]], asyncio.Future[None]]
"""Runs a long-running task that the server cancels when it stops."""


def build_response(answer: HttpResponse, request: web.BaseRequest) -> web.Response:
    is_long = answer.chunks is not None or len(answer.body) > MAX_UNCOMPRESSED
    headers, parts = body_parts(answer, request.headers.get("Accept-Encoding", "") if is_long else "")
    return web.Response(status=answer.status, body=b"".join(parts), headers=_headers(answer, headers))


async def write_chunked(request: web.BaseRequest, answer: HttpResponse) -> web.StreamResponse:
    """A long response in chunks, with other requests in between. A client that does not read is disconnected."""
    headers, parts = body_parts(answer, request.headers.get("Accept-Encoding", ""))
    response = web.StreamResponse(status=answer.status, headers=_headers(answer, headers))
    response.enable_chunked_encoding()
    try:
        await response.prepare(request)
        for part in parts:
            async with asyncio.timeout(WRITE_TIMEOUT):
                await response.write(part)
            await asyncio.sleep(0)
        await response.write_eof()
    except ConnectionError:
        pass  # the client has left
    except TimeoutError:
        _abort_connection(request)
    return response


def _headers(answer: HttpResponse, further: Mapping[str, str]) -> dict[str, str]:
    return {"Content-Type": answer.content_type, "Cache-Control": CACHE_CONTROL, **further}


def _abort_connection(request: web.BaseRequest) -> None:
    if request.transport is not None:
        request.transport.abort()


def enable_keepalive(transport: asyncio.BaseTransport | None) -> None:
    """Let the system probe an idle connection."""
    end = None if transport is None else transport.get_extra_info("socket")
    if end is not None:
        with suppress(OSError):  # macOS refuses options once the client has reset the connection
            end.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option, value in KEEPALIVE_OPTIONS.items():
                end.setsockopt(socket.IPPROTO_TCP, option, value)


async def abandon(source: StreamingResponse | ForwardedResponse) -> None:
    """A stream gives back what it holds, such as its place among the user's watches, only if it has begun."""
    with suppress(TimeoutError):
        async with asyncio.timeout(0):
            if isinstance(source, StreamingResponse):
                await source.run(lambda data: None)
            else:
                await _forward(source, _RawBytes(None))


async def write_stream(request: web.BaseRequest, source: StreamingResponse, track: TrackTask) -> web.StreamResponse:
    """A stream as the body of a response. It ends when the client leaves or the server stops; a client that does not
    read is disconnected."""
    response = web.StreamResponse(headers={"Content-Type": source.content_type, "Cache-Control": CACHE_CONTROL})
    response.enable_chunked_encoding()
    try:
        await response.prepare(request)
    except ConnectionError:
        await abandon(source)
        return response
    enable_keepalive(request.transport)
    buffer = _SendBuffer()
    work = track(source.run(buffer.write))
    work.add_done_callback(lambda _: buffer.close())
    try:
        async for data in buffer:
            async with asyncio.timeout(WRITE_TIMEOUT):
                await response.write(data)
        if buffer.overflowed:
            _abort_connection(request)
            return response
        await response.write_eof()
    except ConnectionError:
        return response  # the client has left
    except TimeoutError:
        _abort_connection(request)
        return response
    finally:
        work.cancel()
        with suppress(asyncio.CancelledError):
            await work
    return response


async def write_forwarded(request: web.BaseRequest, source: ForwardedResponse, track: TrackTask) -> web.StreamResponse:
    """Writes another server's response as it arrives, and reads it only as fast as the client does."""
    response = web.StreamResponse(status=source.status, headers=list(source.headers))
    client = _RawBytes(response)
    if source.status == SWITCHING_PROTOCOLS:
        client.take_over(request)
        response.force_close()
    try:
        await response.prepare(request)
    except ConnectionError:
        await abandon(source)
        return response
    enable_keepalive(request.transport)
    work = asyncio.ensure_future(_forward(source, client))
    try:
        await asyncio.sleep(0)  # work that is cancelled before its first step would not close the server's connection
        await asyncio.wait((track(work),))
    finally:
        work.cancel()
    if work.cancelled() or not client.is_complete:
        _abort_connection(request)  # or the client would take a part of the body for the whole
    return response


async def _forward(source: ForwardedResponse, client: _RawBytes) -> None:
    with suppress(CallFailed, ConnectionError, TimeoutError):
        await source.run(client)
        client.is_complete = True


class _RawBytes:
    """A `ByteConnection` over the body of a response, which is None if the client has left."""

    def __init__(self, response: web.StreamResponse | None) -> None:
        self.is_complete = False
        self._response = response
        self._received = asyncio.StreamReader()

    def take_over(self, request: web.BaseRequest) -> None:
        """Has aiohttp feed it the client's bytes, in the place of a WebSocket's parser."""
        if request.transport is not None:
            self._received.set_transport(request.transport)
        request.protocol.set_parser(self)  # type: ignore[arg-type]

    def feed_data(self, data: bytes) -> tuple[bool, bytes]:
        self._received.feed_data(data)
        return False, b""

    def feed_eof(self) -> None:
        self._received.feed_eof()

    async def receive(self) -> bytes | None:
        return await self._received.read(websocket.MAX_PAYLOAD) or None

    async def send(self, data: bytes) -> None:
        if self._response is not None:
            async with asyncio.timeout(WRITE_TIMEOUT):
                await self._response.write(data)


async def _accept_websocket(request: web.BaseRequest, protocol: str | None) -> web.WebSocketResponse:
    """Upgrade the connection. BadRequest for a request that is no WebSocket handshake."""
    socket = web.WebSocketResponse(
        protocols=(protocol,) if protocol else (),
        max_msg_size=MAX_MESSAGE_BYTES,
        heartbeat=PING_INTERVAL,
        timeout=CLOSE_TIMEOUT,
    )
    try:
        await socket.prepare(request)
    except web.HTTPException as error:
        raise StatusError("BadRequest", f"this is no WebSocket: {str(error.text)[:200]}") from None
    except ConnectionError:
        raise StatusError("BadRequest", "the client has left during the WebSocket's handshake") from None
    return socket


async def write_stream_to_websocket(
    request: web.BaseRequest, source: StreamingResponse, track: TrackTask
) -> web.StreamResponse:
    """A stream as messages of a WebSocket; the client's messages are ignored."""
    try:
        socket = await _accept_websocket(request, source.protocol)
    except StatusError as error:
        await abandon(source)
        return build_response(error_response(error), request)
    buffer = _SendBuffer()
    work = track(source.run(buffer.write))
    work.add_done_callback(lambda _: buffer.close())
    sending = asyncio.ensure_future(_send_messages(socket, source, buffer))
    leaving = asyncio.ensure_future(_wait_closed(socket))
    stopped = False
    try:
        await asyncio.wait((sending, leaving), return_when=asyncio.FIRST_COMPLETED)
        stopped = work.cancelled()
        if buffer.overflowed or (sending.done() and isinstance(sending.exception(), TimeoutError)):
            _abort_connection(request)
    finally:
        ending = (work, sending, leaving)
        for one in ending:
            one.cancel()
        await asyncio.gather(*ending, return_exceptions=True)
        await socket.close(code=WSCloseCode.GOING_AWAY if stopped else WSCloseCode.OK)
    return socket


async def _send_messages(socket: web.WebSocketResponse, source: StreamingResponse, buffer: _SendBuffer) -> None:
    """TimeoutError for a client that does not read."""
    with suppress(ConnectionError):  # the client has left
        async for data in buffer:
            for message in websocket.stream_messages(data, source.content_type, source.protocol or ""):
                async with asyncio.timeout(WRITE_TIMEOUT):
                    await (socket.send_str(message) if isinstance(message, str) else socket.send_bytes(message))


async def _wait_closed(socket: web.WebSocketResponse) -> None:
    """Until the client closes the WebSocket, or is gone."""
    while (await socket.receive()).type in (WSMsgType.TEXT, WSMsgType.BINARY):
        pass


async def serve_websocket(
    request: web.BaseRequest, session: ChannelSession | ByteTunnel, track: TrackTask
) -> web.StreamResponse:
    """Run a session over a WebSocket, and close it properly."""
    try:
        socket = await _accept_websocket(request, session.protocol)
    except StatusError as error:
        return build_response(error_response(error), request)
    running = track(
        session.run(_WebSocketBytes(socket))
        if isinstance(session, ByteTunnel)
        else session.run(_WebSocketChannels(socket, session.protocol))
    )
    try:
        await asyncio.wait((running,))
        if not running.cancelled():
            running.result()
    finally:
        stopped = running.cancelled()
        running.cancel()
        with suppress(asyncio.CancelledError):
            await running
        await socket.close(code=WSCloseCode.GOING_AWAY if stopped else WSCloseCode.OK)
    return socket


class _WebSocketBytes:
    """`ByteConnection` over a WebSocket."""

    def __init__(self, socket: web.WebSocketResponse) -> None:
        self._socket = socket
        self._sending = asyncio.Lock()

    async def receive(self) -> bytes | None:
        message = await self._socket.receive()
        return message.data if message.type == WSMsgType.BINARY else None

    async def send(self, data: bytes) -> None:
        async with self._sending:  # the parts of two senders must not mix
            with suppress(ConnectionError):  # the client has left, as `receive` reports
                for part in websocket.payloads(data):
                    await self._socket.send_bytes(part)


class _WebSocketChannels:
    """`ChannelConnection` over a WebSocket."""

    def __init__(self, socket: web.WebSocketResponse, protocol: str) -> None:
        self._socket = socket
        self._protocol = protocol

    async def receive(self) -> tuple[int, bytes] | None:
        while True:
            message = await self._socket.receive()
            if message.type not in (WSMsgType.TEXT, WSMsgType.BINARY):
                return None
            if message.data:
                with suppress(StatusError):  # a malformed message is ignored
                    return websocket.decode_frame(message.data, self._protocol)

    async def send(self, channel: int, data: bytes) -> None:
        with suppress(ConnectionError):  # the client has left, as `receive` reports
            for part in websocket.payloads(data):
                framed = websocket.encode_frame(channel, part, self._protocol)
                await (self._socket.send_str(framed) if isinstance(framed, str) else self._socket.send_bytes(framed))


class _SendBuffer:
    """Between a stream, which writes without waiting, and its connection."""

    def __init__(self) -> None:
        self.overflowed = False
        self._chunks: list[bytes] = []
        self._size = 0
        self._closed = False
        self._changed = asyncio.Event()

    def write(self, data: bytes) -> None:
        if self.overflowed or self._closed:
            return
        self._chunks.append(data)
        self._size += len(data)
        self.overflowed = self._size > MAX_BUFFERED_BYTES
        self._changed.set()

    def close(self) -> None:
        self._closed = True
        self._changed.set()

    def __aiter__(self) -> _SendBuffer:
        return self

    async def __anext__(self) -> bytes:
        while not self._chunks or self.overflowed:
            if self._closed or self.overflowed:
                raise StopAsyncIteration
            self._changed.clear()
            await self._changed.wait()
        data = b"".join(self._chunks)
        self._chunks.clear()
        self._size = 0
        return data
