"""A client's real connections, for HTTP/1 and gRPC's health check. aiohttp's parser says when an answer is whole."""

import asyncio
import socket
import ssl
from functools import cache
from typing import Any, Protocol

from aiohttp import ClientError, ServerDisconnectedError
from aiohttp.client_proto import ResponseHandler
from aiohttp.http import HttpProcessingError
from h2.exceptions import H2Error

from capstan.workloads.http_request import (
    CLOSED,
    INCOMPLETE,
    NOT_GRPC,
    NOT_HTTP,
    NOT_TLS,
    RESET,
    HttpAnswer,
    HttpRequest,
    failure,
)
from cluster.proc.network.grpc_health import HealthChannel


class Dismissed(Exception):
    """The server has asked for a new connection, in a way that every client follows without an error."""


class Connection(Protocol):
    is_reusable: bool

    async def exchange(self, host: str, request: HttpRequest) -> HttpAnswer:
        """Sends the request and reads the whole answer. Raises a `failure`, OSError or Dismissed."""

    def close(self) -> None: ...


async def open_connection(sock: socket.socket, request: HttpRequest, longest_line: int) -> Connection:
    """Takes a connected socket over. Raises a `failure` or OSError if TLS cannot be begun."""
    try:
        if request.grpc_service is not None:
            streams = await asyncio.open_connection(sock=sock, **_tls(request, "h2"))
            return _Grpc(HealthChannel(*streams, "https" if request.has_tls else "http"))
        loop = asyncio.get_running_loop()
        transport, reader = await loop.create_connection(lambda: _Reader(loop), sock=sock, **_tls(request, "http/1.1"))
    except ssl.SSLError:
        raise failure(NOT_TLS) from None
    return _Http(transport, reader, longest_line)


def _tls(request: HttpRequest, protocol: str) -> dict[str, Any]:
    if not request.has_tls:
        return {}
    return {"ssl": _context(protocol), "server_hostname": request.host.partition(":")[0]}


@cache
def _context(protocol: str) -> ssl.SSLContext:
    """No certificate is checked. The question is whether a pod answers, and a test's pods rarely have the real one."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_alpn_protocols([protocol])
    return context


class _Reader(ResponseHandler):
    """Remembers a reset, which aiohttp takes for the regular end of a body without a length."""

    was_reset = False

    def connection_lost(self, exc: BaseException | None) -> None:
        self.was_reset = exc is not None
        super().connection_lost(exc)


class _Http:
    def __init__(self, transport: asyncio.Transport, reader: _Reader, longest_line: int) -> None:
        self.is_reusable = False
        self._transport = transport
        self._reader = reader
        self._longest_line = longest_line

    async def exchange(self, host: str, request: HttpRequest) -> HttpAnswer:
        # It stands for a busy connection, on which a request is always under way when the server closes it.
        if self._transport.is_closing():
            raise failure(RESET if self._reader.was_reset else CLOSED)
        reader, head, self.is_reusable = self._reader, None, False
        reader.set_response_params(
            skip_payload=request.method == "HEAD",
            read_until_eof=True,
            max_line_size=self._longest_line,
            max_field_size=self._longest_line,
        )
        try:
            self._transport.write(request.encode(host))
            while head is None or (head.code < 200 and head.code != 101):
                head, body = await reader.read()
            found, tail = not request.text, b""
            async for chunk in body.iter_any():
                if not found:
                    tail = tail[-len(request.text) :] + chunk
                    found = request.text in tail
        except HttpProcessingError:
            raise failure(NOT_HTTP if head is None else INCOMPLETE) from None
        except ServerDisconnectedError:
            raise failure(CLOSED if head is None else INCOMPLETE) from None
        except ClientError:
            raise failure(RESET if head is None else INCOMPLETE) from None
        has_length = bool(head.chunked) or "Content-Length" in head.headers
        if reader.was_reset and not has_length:
            raise failure(INCOMPLETE)
        self.is_reusable = not head.should_close and (has_length or not self._transport.is_closing())
        return HttpAnswer(head.code, found, head.headers.get("Capstan-Guess", "")[:80])

    def close(self) -> None:
        self._transport.abort()


class _Grpc:
    def __init__(self, channel: HealthChannel) -> None:
        self.is_reusable = False
        self._channel = channel

    async def exchange(self, host: str, request: HttpRequest) -> HttpAnswer:
        channel, was_used, self.is_reusable = self._channel, self.is_reusable, False
        metadata = {name.lower(): str(value) for name, value in request.headers.items() if name.lower() != "host"}
        try:
            if was_used:
                await channel.catch_up()
            if channel.is_dismissed:
                raise Dismissed
            health = await channel.check(request.host or host, request.grpc_service or "", metadata)
        except H2Error:
            raise failure(NOT_GRPC) from None
        if health is None:
            raise Dismissed if was_used and channel.has_refused else failure(CLOSED)
        self.is_reusable = not channel.is_dismissed
        if health.complaint:
            raise failure(health.complaint, "ServiceUnavailable", definite=True)
        return HttpAnswer(min(request.statuses))

    def close(self) -> None:
        self._channel.close()
