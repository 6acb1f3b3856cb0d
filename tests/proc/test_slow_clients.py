"""Clients that take their time at a door of its own, with little patience: none is waited for."""

import asyncio
import json
import socket
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any

import pytest

from cluster.apiserver.component import HttpsConfig
from cluster.apiserver.rest import server
from cluster.apiserver.rest.http_messages import StreamingResponse
from cluster.apiserver.rest.server import HttpsServer
from tests.subnets import free_ports

pytestmark = pytest.mark.proc

HEAD = b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n"


class Nobody:
    """Handlers that are never asked: no request here is whole."""

    async def handle(self, http: Any) -> Any:
        raise AssertionError("half a request was handed on")


def at_a_door(
    monkeypatch: pytest.MonkeyPatch, story: Callable[[int], Awaitable[None]], short: str = "HEADER_TIMEOUT"
) -> None:
    monkeypatch.setattr(server, short, 0.3)
    monkeypatch.setattr(server, "SHUTDOWN_TIMEOUT", 0.1)

    async def whole() -> None:
        [port] = free_ports(1)
        there = HttpsServer(HttpsConfig("127.0.0.1", port), Nobody())  # type: ignore[arg-type]
        listening = asyncio.Event()
        running = asyncio.ensure_future(there.run(listening.set))
        await listening.wait()
        await story(port)
        there.stop()
        await running

    asyncio.run(whole())


async def told(port: int, *pieces: bytes) -> Any:
    """What somebody is told who sends these pieces, and then nothing any more."""
    # A late piece resets the connection. A plain socket still gives the answer that came before.
    with socket.create_connection(("127.0.0.1", port)) as client:
        client.setblocking(False)
        for piece in pieces:
            with suppress(ConnectionError):
                client.send(piece)
            await asyncio.sleep(0.02)
        answer = b""
        while not answer.rstrip().endswith(b"}"):
            assert (more := await asyncio.get_running_loop().sock_recv(client, 65536)), answer
            answer += more
    head, _, body = answer.partition(b"\r\n\r\n")
    length = next(line for line in head.split(b"\r\n") if line.lower().startswith(b"content-length: "))
    status = json.loads(body[: int(length.partition(b" ")[2])])
    assert int(head.split()[1]) == status["code"] == 400
    assert status["kind"] == "Status"
    return status["message"]


@pytest.mark.parametrize(
    "pieces", [(b"G",), (HEAD[:20],), tuple(bytes((byte,)) for byte in HEAD[:6]), (HEAD, b"X-Slow: 1\r\n")]
)
def test_request_headers_without_an_end(monkeypatch: pytest.MonkeyPatch, pieces: tuple[bytes, ...]) -> None:
    async def story(port: int) -> None:
        assert await told(port, *pieces) == "the head of a request did not come within 0.3 seconds"

    at_a_door(monkeypatch, story)


@pytest.mark.fast
def test_a_connection_that_was_never_used_is_closed_without_an_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(port: int) -> None:
        with socket.create_connection(("127.0.0.1", port)) as client:
            client.setblocking(False)
            assert await asyncio.get_running_loop().sock_recv(client, 65536) == b""

    at_a_door(monkeypatch, story)


@pytest.mark.fast
def test_request_headers_sent_byte_by_byte_time_out(monkeypatch: pytest.MonkeyPatch) -> None:
    """Who goes on sending has no more time than who does not."""

    async def story(port: int) -> None:
        # A byte that the server has not read when it closes resets the connection. A plain socket still gives the
        # answer that came before, where asyncio's reader raises.
        with socket.create_connection(("127.0.0.1", port)) as client:
            client.sendall(HEAD + b"X-Slow: ")
            client.setblocking(False)
            answer = b""
            while b"did not come within" not in answer:
                with suppress(ConnectionError):
                    client.send(b"x")
                await asyncio.sleep(0.01)
                with suppress(BlockingIOError):
                    assert (more := client.recv(65536)), answer
                    answer += more

    at_a_door(monkeypatch, story)


@pytest.mark.fast
def test_a_request_body_without_an_end(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(port: int) -> None:
        message = await told(port, HEAD + b"Connection: close\r\n\r\n", b"{", b'"a"')
        assert message == "the body did not come within 0.3 seconds"

    at_a_door(monkeypatch, story, "BODY_TIMEOUT")


@pytest.mark.fast
def test_a_client_that_closes_an_idle_watch_is_noticed() -> None:
    """Nothing is written to it that could fail: it must not count, or be looked through, until the next bookmark."""

    async def whole() -> None:
        began, ended = asyncio.Event(), asyncio.Event()

        async def quiet(write: Any) -> None:
            began.set()
            try:
                await asyncio.Event().wait()
            finally:
                ended.set()

        class Quiet:
            async def handle(self, http: Any) -> StreamingResponse:
                return StreamingResponse("application/json", quiet)

        [port] = free_ports(1)
        there = HttpsServer(HttpsConfig("127.0.0.1", port), Quiet())  # type: ignore[arg-type]
        listening = asyncio.Event()
        running = asyncio.ensure_future(there.run(listening.set))
        await listening.wait()
        _, writer = await asyncio.open_connection("127.0.0.1", port)
        writer.write(b"GET /watch HTTP/1.1\r\nHost: x\r\n\r\n")
        await began.wait()
        writer.transport.abort()
        await asyncio.wait_for(ended.wait(), 20)
        there.stop()
        await running

    asyncio.run(whole())
