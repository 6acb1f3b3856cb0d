"""Serves a connection without aiohttp for as long as its requests and their answers are simple (`simple_http.py`).

At the first one that is not, aiohttp gets the connection for good, with every byte that has not been answered. If it is
the answer that is not simple, such as a watch or a long list, aiohttp gets that too, and so nothing is handled twice.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import cast

from aiohttp.helpers import rfc822_formatted_time
from aiohttp.http import SERVER_SOFTWARE
from aiohttp.log import server_logger

from cluster.apiserver.auth.authentication import user_from_certificate
from cluster.apiserver.rest.http_messages import (
    ForwardedResponse,
    HttpAnswer,
    HttpRequest,
    HttpResponse,
    StreamingResponse,
)
from cluster.apiserver.rest.response_writers import abandon
from cluster.apiserver.rest.simple_http import MAX_BODY, MAX_HEAD, read_request, write_response

BODY_WAIT = 0.1
"""Seconds to wait for the rest of a body, which some clients send apart from its head. Then aiohttp waits for it."""

Outcome = HttpAnswer | Exception
"""The handlers' answer to a request, or the error that they raised."""


@dataclass(slots=True)
class SimpleServer:
    """The state that the simple connections of one server share.

    `general` makes aiohttp's protocol, which is to answer its first request with the given outcome if there is one. A
    connection is closed after `first_timeout` seconds without any request, or `idle_timeout` after its last answer."""

    handle: Callable[[HttpRequest], Awaitable[HttpAnswer]]
    general: Callable[[Outcome | None], asyncio.Protocol]
    first_timeout: float
    idle_timeout: float
    connections: dict[SimpleConnection, asyncio.Task[None]] = field(default_factory=dict)
    is_stopping: bool = False

    async def shut_down(self, timeout: float) -> None:
        """Closes the idle connections, and each of the others after its answer or after `timeout` seconds."""
        self.is_stopping = True
        for connection in self.connections:
            connection.wake()
        if self.connections:
            for task in (await asyncio.wait(self.connections.values(), timeout=timeout))[1]:
                task.cancel()


class SimpleConnection(asyncio.Protocol):
    def __init__(self, server: SimpleServer) -> None:
        self._server = server
        self._loop = asyncio.get_running_loop()
        self._data = b""
        """The bytes that have not been answered yet."""
        self._waiter: asyncio.Future[None] | None = None
        self._is_reading = self._may_write = True
        self._is_lost = False
        self._timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._user = user_from_certificate(transport.get_extra_info("peercert"))
        self._address = str((transport.get_extra_info("peername") or ("",))[0])
        self._idle_until = self._loop.time() + self._server.first_timeout
        self._set_timer(self._idle_until)
        self._server.connections[self] = self._loop.create_task(self._run())

    def data_received(self, data: bytes) -> None:
        self._data += data
        if len(self._data) > MAX_HEAD + MAX_BODY and self._is_reading:
            self._is_reading = False
            self._transport.pause_reading()
        self.wake()

    def pause_writing(self) -> None:
        self._may_write = False

    def resume_writing(self) -> None:
        self._may_write = True
        self.wake()

    def connection_lost(self, exc: Exception | None) -> None:
        self._is_lost = True
        self.wake()

    def wake(self) -> None:
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(None)

    def _close_if_idle(self) -> None:
        """One timer serves all requests: it sets itself again unless the connection has been idle for long enough."""
        now = self._loop.time()
        if self._waiter is not None and now >= self._idle_until:
            self._transport.close() if self._may_write else self._transport.abort()
        else:
            self._set_timer(self._idle_until if self._waiter is not None else now + self._server.idle_timeout)

    def _set_timer(self, when: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._timer_at = self._loop.call_at(when, self._close_if_idle), when

    async def _run(self) -> None:
        is_handed_over = False
        try:
            is_handed_over = await self._serve()
        finally:
            if self._timer is not None:
                self._timer.cancel()
            del self._server.connections[self]
            if not is_handed_over:
                self._transport.close()

    async def _serve(self) -> bool:
        """Answers requests in their order. Returns True when aiohttp has the connection, and False at its end."""
        server, transport, loop = self._server, self._transport, self._loop
        while not (self._is_lost or server.is_stopping):
            if not (self._data and self._may_write):
                self._waiter = loop.create_future()
                await self._waiter
                self._waiter = None
                continue
            found = read_request(self._data, self._user, self._address)
            if found is not None and found[1] > len(self._data):
                found = await self._read_rest(found[1])
            if found is None:
                return await self.hand_over(None)
            found[0].connection = transport
            try:
                answer = await server.handle(found[0])
            except Exception as error:  # aiohttp logs it, and answers 500
                return await self.hand_over(error)
            message = None
            if isinstance(answer, HttpResponse) and not transport.is_closing():
                message = write_response(answer, rfc822_formatted_time(), SERVER_SOFTWARE)
            if message is None:
                return await self.hand_over(answer)
            transport.write(message)
            self._data, self._idle_until = self._data[found[1] :], loop.time() + server.idle_timeout
            if self._idle_until < self._timer_at:
                self._set_timer(self._idle_until)
            if not self._is_reading and len(self._data) <= MAX_HEAD + MAX_BODY:
                self._resume_reading()
            del found, answer, message  # an idle connection keeps nothing of its last request
            if self._data:
                await asyncio.sleep(0)  # a client that sends ahead takes turns with the others
        return False

    async def _read_rest(self, length: int) -> tuple[HttpRequest, int] | None:
        """Returns the request once `length` bytes have come, or None if they do not come soon."""
        try:
            async with asyncio.timeout(BODY_WAIT):
                while len(self._data) < length:
                    self._waiter = self._loop.create_future()
                    await self._waiter
        except TimeoutError:
            return None
        finally:
            self._waiter = None
        return read_request(self._data, self._user, self._address)

    async def hand_over(self, outcome: Outcome | None) -> bool:
        if self._is_lost or self._transport.is_closing():
            await discard(outcome)
            return False
        if not self._is_reading:
            self._resume_reading()
        protocol = self._server.general(outcome)
        self._transport.set_protocol(protocol)
        protocol.connection_made(self._transport)
        protocol.data_received(self._data)
        return True

    def _resume_reading(self) -> None:
        self._is_reading = True
        if not self._transport.is_closing():
            self._transport.resume_reading()


async def discard(outcome: Outcome | None) -> None:
    """Releases what an outcome holds if its client has left before it could be sent."""
    if isinstance(outcome, StreamingResponse | ForwardedResponse):
        await abandon(outcome)
    elif isinstance(outcome, Exception):
        server_logger.error("Error handling request", exc_info=outcome)
