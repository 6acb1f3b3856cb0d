"""Requests on real sockets, over the data path. aiohttp's parser says when an answer to HTTP is whole."""

from __future__ import annotations

import asyncio
import socket
from dataclasses import replace
from pathlib import Path

from aiohttp import ClientError, ServerDisconnectedError
from aiohttp.client_proto import ResponseHandler
from aiohttp.http import HttpProcessingError

from cluster._base.address_plan import AddressPlan
from cluster._experiments.execution.workloads.http_request import (
    CLOSED,
    INCOMPLETE,
    NOT_HTTP,
    RESET,
    HttpAnswer,
    HttpRequest,
    as_failures,
    failure,
    while_connecting,
)
from cluster._experiments.scenario.tcp_options import TcpRequest
from cluster._world.proc.network.client import ask, connect

_ANNOUNCED_OUTSIDE = "127.0.0.2"
"""The address from which clients outside of the cluster announce connections. The data path recognises an announced
connection by its source, so with 127.0.0.1 it could mistake any other program's for it."""
_REPLY_BYTES = 65_536
"""A reply is read up to this size, because closing a socket with unread bytes resets the server's connection."""


class RealNetwork:
    """Sends requests over real connections. `data_path` is the socket at which connections to pods' own addresses are
    announced. Services need none. In a federation, `members_at` is the same socket, and says which member has
    answered."""

    def __init__(
        self, plan: AddressPlan, data_path: Path | None, longest_line: int, members_at: Path | None = None
    ) -> None:
        self._members_at = members_at
        self._longest_line = longest_line
        self._plan = plan
        self._data_path = data_path

    async def exchange(self, site: str, address: tuple[str, int], request: HttpRequest) -> HttpAnswer:
        with while_connecting():
            sock = await connect(*address, self._plan.client_ip(site), self._data_path)
        with as_failures():
            client = sock.getsockname()
            answer = await exchange(sock, address[0], request, self._longest_line)
        return replace(answer, member=await self._member(client, address))

    async def reach(self, site: str, address: tuple[str, int], request: TcpRequest) -> str:
        """A Service's listener accepts a connection before the pod has. So the connection is announced to the data
        path, which lets `connect` fail or hang unless a server has accepted it."""
        loop, source = asyncio.get_running_loop(), self._plan.client_ip(site) or _ANNOUNCED_OUTSIDE
        with while_connecting():
            sock = await connect(*address, source, self._data_path)
        with as_failures(), sock:
            client = sock.getsockname()
            await loop.sock_sendall(sock, request.data)
            if request.needs_reply and not await loop.sock_recv(sock, _REPLY_BYTES):
                raise failure(CLOSED)
        return await self._member(client, address)

    async def _member(self, client: tuple[str, int], address: tuple[str, int]) -> str:
        if self._members_at is None:
            return ""
        return str((await ask(self._members_at, "member", {"from": client, "to": address[0]})).get("member", ""))

    async def probe(self, site: str, address: tuple[str, int]) -> None:
        (await connect(*address, self._plan.client_ip(site), self._data_path)).close()


class _Reader(ResponseHandler):
    """Remembers a reset, which aiohttp takes for the regular end of a body without a length."""

    was_reset = False

    def connection_lost(self, exc: BaseException | None) -> None:
        self.was_reset = exc is not None
        super().connection_lost(exc)


async def exchange(sock: socket.socket, host: str, request: HttpRequest, longest_line: int) -> HttpAnswer:
    """Sends the request on a connected socket, reads the whole answer and closes the socket."""
    loop = asyncio.get_running_loop()
    reader = _Reader(loop)
    reader.set_response_params(
        skip_payload=request.method == "HEAD",
        read_until_eof=True,
        max_line_size=longest_line,
        max_field_size=longest_line,
    )
    transport, _ = await loop.create_connection(lambda: reader, sock=sock)
    head = None
    try:
        transport.write(request.encode(host))
        while head is None or (head.code < 200 and head.code != 101):
            head, body = await reader.read()
        found, tail = not request.text, b""
        async for chunk in body.iter_any():
            if not found:
                tail = tail[-len(request.text) :] + chunk
                found = request.text in tail
        if reader.was_reset and not head.chunked and "Content-Length" not in head.headers:
            raise failure(INCOMPLETE)
        return HttpAnswer(head.code, found, head.headers.get("Capstan-Guess", "")[:80])
    except HttpProcessingError:
        raise failure(NOT_HTTP if head is None else INCOMPLETE) from None
    except ServerDisconnectedError:
        raise failure(CLOSED if head is None else INCOMPLETE) from None
    except ClientError:
        raise failure(RESET if head is None else INCOMPLETE) from None
    finally:
        transport.abort()
