"""The apiserver's HTTP client against servers on loopback that hang, talk nonsense or never end."""

import asyncio
from contextlib import asynccontextmanager, suppress
from dataclasses import replace

import pytest

from cluster.apiserver.outbound import transport
from cluster.apiserver.outbound.backends import Backend, CallFailed
from cluster.apiserver.outbound.messages import Request, read_json

pytestmark = pytest.mark.proc

OK, CHUNKS = b"HTTP/1.1 200 OK\r\n", b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
ONE, TWO = (OK + b"Content-Length: 1\r\n\r\n%d" % number for number in (1, 2))
HANG, CLOSE = b"", None


@asynccontextmanager
async def server(*answers, for_ever=b""):
    """Yields a function that calls a server with these answers, and the tasks of that server's connections."""
    left, connections, client = list(answers), [], transport.Transport()

    async def serve(reader, writer):
        connections.append(asyncio.current_task())
        with suppress(OSError, EOFError):
            while left and await reader.readuntil(b"\r\n\r\n") and (answer := left.pop(0)) is not CLOSE:
                writer.write(answer)
                while for_ever:
                    writer.write(for_ever * 100)
                    await writer.drain()
                    await asyncio.sleep(0)
        writer.close()

    async def call(repeatable=False, **changed):
        request = Request("GET", "/", (), repeatable=repeatable)
        return await read_json(await client.send(replace(backend, **changed), request), 1000)

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as listening:
        backend = Backend(*listening.sockets[0].getsockname(), confined=False)
        yield call, connections
        await client.close()
        await asyncio.gather(*connections)  # each ends only if the client has hung up


@pytest.mark.fast
@pytest.mark.parametrize(
    ("answer", "for_ever", "reason"),
    [
        (CLOSE, b"", "reset"),
        (b"\x00\xff\n", b"", "malformed"),
        (b"", b"x" * 50, "malformed"),
        (b"", b"HTTP/1.1 100 Continue\r\n\r\n", "malformed"),
        (b"HTTP/1.1 101 Surprise\r\n\r\n", b"", "malformed"),
        (OK, b"Some-Header: and its value\r\n", "malformed"),
        (OK + b"A: b\rC: d\r\n\r\n1", b"", "malformed"),
        (OK + b"Content-Length: -1\r\n\r\n1", b"", "malformed"),
        (OK + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\n11", b"", "malformed"),
        (OK + b"Content-Length: 5\r\n\r\n1", b"", "reset"),
        (OK + b"\r\n", b"1", "malformed"),
        (CHUNKS, b"1\r\n1\r\n", "malformed"),
        (CHUNKS, b"\r\n", "malformed"),
        (CHUNKS + b"0\r\n", b"Some-Trailer: and its value\r\n", "malformed"),
        (b"HTTP/1.1 500 Oh\r\n\r\n", b"no", "status"),
    ],
)
def test_a_bad_answer_fails_its_call_and_ends_its_connection(answer, for_ever, reason):
    async def story():
        async with server(answer, for_ever=for_ever) as (call, _):
            with pytest.raises(CallFailed) as raised:
                await call()
        assert raised.value.reason == reason

    asyncio.run(story())


@pytest.mark.fast
def test_a_connection_is_used_again_unless_its_server_has_said_too_much():
    async def story():
        async with server(CHUNKS + b"1;x\r\n4\r\n1\r\n2\r\n0\r\nA: b\r\n\r\n", ONE + TWO, ONE) as (call, connections):
            assert (await call(), await call(), len(connections)) == (42, 1, 1)
            assert (await call(), len(connections)) == (1, 2)

    asyncio.run(story())


@pytest.mark.fast
def test_only_a_repeatable_request_is_sent_again_when_a_kept_connection_ends():
    async def story():
        async with server(ONE, CLOSE, TWO, CLOSE, ONE) as (call, _):
            assert (await call(), await call(repeatable=True)) == (1, 2)
            with pytest.raises(CallFailed, match="EOF"):
                await call()

    asyncio.run(story())


@pytest.mark.fast
def test_a_server_that_hangs_gets_a_limited_number_of_calls(monkeypatch):
    async def story():
        async with server(ONE, HANG, TWO) as (call, _):
            await call()
            hanging = asyncio.ensure_future(call())
            await asyncio.sleep(0)
            with pytest.raises(CallFailed, match="1 open requests"):
                await call()
            for _ in range(20):  # the turns of the loop in which its request arrives
                await asyncio.sleep(0)
            hanging.cancel()
            await asyncio.wait((hanging,))
            assert await call() == 2

    monkeypatch.setattr(transport, "MAX_CALLS", 1)
    asyncio.run(story())


def test_a_confined_call_does_not_dial_localhost():
    async def story():
        async with server(ONE) as (call, connections):
            with pytest.raises(CallFailed, match="unreachable"):
                await call(confined=True)
            assert (await call(), len(connections)) == (1, 1)

    asyncio.run(story())
