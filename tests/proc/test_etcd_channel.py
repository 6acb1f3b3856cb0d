"""gRPC's channel against servers that misbehave: what fails, and whether the server may have acted on it."""

import asyncio
from collections.abc import Awaitable, Callable

import pytest

from cluster.base.http2 import header_block
from store.engines.etcd import channel as channels
from store.engines.etcd.channel import Channel, dial
from store.engines.etcd.endpoints import Endpoint
from store.engines.etcd.errors import DEADLINE, INTERNAL, UNAVAILABLE, RpcError
from store.engines.etcd.http2 import DATA, GOAWAY, HEADERS, PING, PREFACE, RST_STREAM, SETTINGS
from tests.proc.harness import PATIENCE
from tests.store.engines.test_etcd_http2 import answer, frame, setting

pytestmark = pytest.mark.proc

BLOCK = header_block([(b":path", b"/x")])
Reply = Callable[[int, int, int, asyncio.StreamWriter], None]
"""What the server does about a frame: (kind, flags, stream, its side)."""


def play(reply: Reply, scenario: Callable[[Endpoint], Awaitable[None]], hello: bytes = frame(SETTINGS, 0, 0)) -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(hello)
        try:
            await reader.readexactly(len(PREFACE))
            while True:
                head = await reader.readexactly(9)
                await reader.readexactly(int.from_bytes(head[:3], "big"))
                reply(head[3], head[4], int.from_bytes(head[5:9], "big"), writer)
        except asyncio.IncompleteReadError, ConnectionError:
            pass
        finally:
            writer.close()

    async def main() -> None:
        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        async with server:
            port = server.sockets[0].getsockname()[1]
            await scenario(Endpoint("etcd-0", "", "127.0.0.1", port, False))
            await asyncio.sleep(0.02)

    asyncio.run(main())


def nothing(kind: int, flags: int, stream: int, writer: asyncio.StreamWriter) -> None:
    """Reads, and says nothing."""


def on(wanted: int, data: Callable[[int], bytes], close: bool = False) -> Reply:
    def reply(kind: int, flags: int, stream: int, writer: asyncio.StreamWriter) -> None:
        if kind == wanted and not (kind == PING and flags):
            writer.write(data(stream))
            if close:
                writer.close()

    return reply


async def failure(call: Awaitable[object]) -> tuple[int, bool]:
    """(code, may the server have acted on it?)"""
    with pytest.raises(RpcError) as caught:
        await call
    return caught.value.code, caught.value.maybe_applied


async def open_to(endpoint: Endpoint) -> Channel:
    return await dial(endpoint, None, PATIENCE)


@pytest.mark.parametrize(
    ("reply", "code", "acted"),
    [
        (on(DATA, lambda stream: b"", close=True), UNAVAILABLE, True),
        (on(HEADERS, lambda stream: frame(GOAWAY, 0, 0, b"\0\0\0\0\0\0\0\0")), UNAVAILABLE, False),
        (on(HEADERS, lambda stream: frame(RST_STREAM, 0, stream, b"\0\0\0\x07")), UNAVAILABLE, False),
        (on(HEADERS, lambda stream: frame(RST_STREAM, 0, stream, b"\0\0\0\x02")), UNAVAILABLE, True),
        (on(DATA, lambda stream: frame(PING, 0, 7, b"")[:5] + b"\xff" * 99), UNAVAILABLE, True),
        (on(DATA, lambda stream: answer(stream) + frame(DATA, 1, stream, b"")), INTERNAL, True),
        (
            on(DATA, lambda stream: answer(stream) + frame(DATA, 0, stream, b"\1junk") + answer(stream, True)),
            INTERNAL,
            True,
        ),
        (nothing, DEADLINE, True),
    ],
    ids=["closed", "going away", "refused", "reset", "garbage", "no status", "no message", "silent"],
)
def test_maybe_applied(reply: Reply, code: int, acted: bool) -> None:
    async def scenario(endpoint: Endpoint) -> None:
        channel = await open_to(endpoint)
        assert await failure(channel.unary(BLOCK, b"write", 0.3 if reply is nothing else PATIENCE)) == (code, acted)
        channel.abort(RpcError(UNAVAILABLE, "over"))

    play(reply, scenario)


@pytest.mark.fast
def test_an_incompletely_sent_request_is_not_applied() -> None:
    async def scenario(endpoint: Endpoint) -> None:
        channel = await open_to(endpoint)
        assert await failure(channel.unary(BLOCK, b"write", 0.2)) == (DEADLINE, False)
        channel.abort(RpcError(UNAVAILABLE, "over"))

    play(nothing, scenario, hello=frame(SETTINGS, 0, 0, setting(4, 0)))


@pytest.mark.fast
def test_no_new_calls_after_goaway() -> None:
    async def scenario(endpoint: Endpoint) -> None:
        channel = await open_to(endpoint)
        assert channel.usable
        done = b"\0\0\0\0\x02ok"
        assert await channel.unary(BLOCK, b"", PATIENCE) == done[5:]
        assert not channel.usable
        channel.abort(RpcError(UNAVAILABLE, "over"))
        assert await failure(channel.unary(BLOCK, b"", 1.0)) == (UNAVAILABLE, False)

    def reply(stream: int) -> bytes:
        leaving = frame(GOAWAY, 0, 0, b"\x7f\xff\xff\xff\0\0\0\0")
        return leaving + answer(stream) + frame(DATA, 0, stream, b"\0\0\0\0\x02ok") + answer(stream, True)

    play(on(DATA, reply), scenario)


@pytest.mark.fast
@pytest.mark.parametrize("hello", [b"", b"HTTP/1.1 400 Bad Request\r\n\r\n"], ids=["silent", "http/1.1"])
def test_a_server_without_http2(hello: bytes) -> None:
    async def scenario(endpoint: Endpoint) -> None:
        assert await failure(dial(endpoint, None, 0.3)) == (UNAVAILABLE, False)

    play(nothing, scenario, hello=hello)


@pytest.mark.fast
def test_connection_refused() -> None:
    async def main() -> None:
        server = await asyncio.start_server(lambda reader, writer: None, "127.0.0.1", 0)
        port = server.sockets[0].getsockname()[1]
        server.close()
        await server.wait_closed()
        assert await failure(dial(Endpoint("etcd-0", "", "127.0.0.1", port, False), None, 1.0)) == (UNAVAILABLE, False)

    asyncio.run(main())


@pytest.fixture
def _soon(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(channels, "PING_EVERY", 0.1)
    monkeypatch.setattr(channels, "PONG_WITHIN", 0.1)


@pytest.mark.fast
@pytest.mark.usefixtures("_soon")
def test_a_server_that_does_not_answer_pings() -> None:
    async def scenario(endpoint: Endpoint) -> None:
        channel = await open_to(endpoint)
        code, _ = await failure(asyncio.wait_for(channel.duplex(BLOCK, b"watch").next(), PATIENCE))
        assert code == UNAVAILABLE
        assert not channel.usable

    play(nothing, scenario)


def count_idle_time_only(loop) -> None:
    """Stops the loop's clock while there is work, so that a stall between a ping and its answer takes no time."""
    now, real = loop.time(), loop._selector.select

    def select(timeout):
        nonlocal now
        events = real(timeout)
        now += 1e-6 + (0 if events else timeout)  # or a timer for the rounding error of a sum would repeat for ever
        return events

    loop.time, loop._selector.select = lambda: now, select


@pytest.mark.usefixtures("_soon")
def test_a_server_that_answers_pings_but_sends_nothing() -> None:
    async def scenario(endpoint: Endpoint) -> None:
        count_idle_time_only(asyncio.get_running_loop())
        channel = await open_to(endpoint)
        stream = channel.duplex(BLOCK, b"watch")
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(stream.next(), 0.6)
        assert channel.usable
        channel.abort(RpcError(UNAVAILABLE, "over"))

    play(on(PING, lambda stream: frame(PING, 1, 0, b"capstan!")), scenario)
