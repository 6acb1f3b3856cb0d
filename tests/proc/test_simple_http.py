"""The apiserver serves simple HTTP without aiohttp. Clients and handlers must not be able to tell."""

import asyncio
import re
from contextlib import asynccontextmanager
from random import Random

import pytest

from cluster.apiserver.component import HttpsConfig
from cluster.apiserver.rest import server, simple_connection
from cluster.apiserver.rest.http_messages import HttpResponse, StreamingResponse
from cluster.world.interface import eventually
from tests.proc.harness import PATIENCE
from tests.subnets import free_ports

pytestmark = pytest.mark.proc

PATHS = ("/", "/api/v1/pods/a.b", "/a%2Fb/%zz", "/a/../b/", "//a", "/a+b:c@d", "/a;b", "/a#b")
QUERIES = ("", "?", "?a", "?a=1&a=2&b=", "?s=a+in+(b,c),!d", "?s=a%3Db&%ff=%c3%a4", "?&=&a==b", "?a=%z%2", "?a=b;c=d")
HEADERS = (
    *("Accept: */*", "accept: a, b", "User-Agent: a/1 (b c)", "X-A:b", "X-A:  b ", "X-B: ", "X-C: \xe4", "X_D: 1"),
    *("Connection: keep-alive", "Accept-Encoding: identity", "Authorization: Bearer a.b"),
)
ANSWERS = (
    lambda: HttpResponse(200, b"{}"),
    lambda: HttpResponse(201, b"{}", headers={"Warning": '299 - "\xe4"', "Audit-Id": "1"}),
    lambda: HttpResponse(404, b"no", "text/plain; charset=utf-8"),
    lambda: HttpResponse(429, b"", headers={"Retry-After": "1"}),
)
UNUSUAL = (
    lambda: HttpResponse(200, b"x" * 200_000),
    lambda: HttpResponse(200, b"", chunks=iter((b"[", b"]"))),
    lambda: HttpResponse(499, b"{}"),
)
LAST = b"GET /last HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"


class Handlers:
    def __init__(self, answer):
        self.answer, self.seen = answer, []

    async def handle(self, http):
        self.seen.append(http)
        return await self.answer(http)


@asynccontextmanager
async def serving(answer):
    """Yields the server, the requests that its handlers got, and a function that connects to it."""
    [port], listening, handlers, writers = free_ports(1), asyncio.Event(), Handlers(answer), []
    https = server.HttpsServer(HttpsConfig("127.0.0.1", port), handlers)
    running = asyncio.ensure_future(https.run(listening.set))
    await listening.wait()

    async def connect():
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writers.append(writer)
        return reader, writer

    try:
        yield https, handlers.seen, connect
    finally:
        for writer in writers:
            writer.transport.abort()
        https.stop()
        await running


def request(rng):
    def pick(values):
        return rng.choice(values) if rng.random() < 0.5 else values[1]

    body = rng.choice((b"", b"{}", b"GET / HTTP/1.1\r\n\r\n", b"x" * 60_000))
    method, query = rng.choice(("GET", "POST", "PUT", "PATCH", "DELETE")), rng.choice(QUERIES)
    lines = [f"{method} {pick(PATHS)}{query} HTTP/1.1", "Host: x", *rng.sample(HEADERS[:9], rng.randrange(2))]
    lines += rng.sample(HEADERS[9:], rng.randrange(3))
    if rng.random() < 0.05:
        lines.append("Transfer-Encoding: chunked")
        body = b"2\r\n{}\r\n0\r\n\r\n"
    elif body:
        lines.append(f"Content-Length: {len(body)}")
    return "\r\n".join([*lines, "", ""]).encode() + body


async def exchange(seed):
    """Sends the seed's requests in pieces, and returns what the handlers and the clients got."""
    rng, answers, received = Random(seed), Random(seed), []

    async def answer(http):
        await asyncio.sleep(0)
        return answers.choice(UNUSUAL if answers.random() < 0.1 else ANSWERS)()

    async with serving(answer) as (_, seen, connect):
        for _ in range(60):
            reader, writer = await connect()
            for data in [*(request(rng) for _ in range(rng.randint(1, 4))), LAST]:
                cut = rng.randrange(len(data)) if rng.random() < 0.3 else len(data)
                for piece in (data[:cut], data[cut:]):
                    writer.write(piece)
                    for _ in range(rng.choice((0, 5))):
                        await asyncio.sleep(0)
            received.append(re.sub(rb"Date: [\w ,:]+ GMT", b"Date", await reader.read()))
    return seen, received


def test_requests_and_answers_are_those_of_aiohttp(seed, monkeypatch):
    written, write = [], simple_connection.write_response
    monkeypatch.setattr(simple_connection, "write_response", lambda *given: written.append(1) or write(*given))
    seen, received = asyncio.run(exchange(seed))
    simple = len(written)
    monkeypatch.setattr(simple_connection, "read_request", lambda *given: None)
    assert (seen, received) == asyncio.run(exchange(seed))
    assert 10 < simple == len(written) < len(seen)
    assert sum(http.path == "/last" for http in seen) == 60


@pytest.mark.fast
def test_a_handler_that_fails_runs_once_and_is_answered_500(caplog):
    async def fail(http):
        raise KeyError("a bug")

    async def story():
        async with serving(fail) as (_, seen, connect):
            reader, writer = await connect()
            writer.write(b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}")
            assert re.match(rb"HTTP/1.1 500 .*served: KeyError", await reader.read(), re.DOTALL)
            assert len(seen) == 1

    asyncio.run(story())
    assert "a bug" in caplog.text


@pytest.mark.fast
def test_a_stream_whose_client_has_left_before_it_began_is_ended():
    async def story():
        may_answer, ended = asyncio.Event(), asyncio.Event()

        async def stream(write):
            try:
                await asyncio.Event().wait()
            finally:
                ended.set()

        async def answer(http):
            if http.path == "/last":
                return ANSWERS[0]()
            await may_answer.wait()
            return StreamingResponse("application/json", stream)

        async with serving(answer) as (_, seen, connect):
            _, writer = await connect()
            writer.write(b"GET /watch HTTP/1.1\r\nHost: x\r\n\r\n")
            await eventually(lambda: bool(seen), within=PATIENCE, every=0.005)
            writer.transport.abort()
            reader, writer = await connect()
            writer.write(LAST)
            await reader.read()  # by now the server has noticed
            may_answer.set()
            await ended.wait()

    asyncio.run(story())


@pytest.mark.fast
@pytest.mark.parametrize(("made", "end"), [(ANSWERS[0], b"{}\n"), (UNUSUAL[1], b"\r\n0\r\n\r\n")])
def test_a_server_that_stops_closes_idle_connections_and_answers_the_others(made, end, monkeypatch):
    monkeypatch.setattr(server, "SHUTDOWN_TIMEOUT", PATIENCE)

    async def story():
        may_answer = asyncio.Event()

        async def answer(http):
            await may_answer.wait()
            return made()

        async with serving(answer) as (https, seen, connect):
            (idle, _), (reader, writer) = await connect(), await connect()
            writer.write(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
            await eventually(lambda: bool(seen), within=PATIENCE, every=0.005)
            https.stop()
            assert await idle.read() == b""
            may_answer.set()
            assert (await reader.read()).endswith(end)

    asyncio.run(story())


@pytest.mark.fast
def test_an_idle_connection_is_closed_but_not_one_that_waits_for_its_answer(monkeypatch):
    monkeypatch.setattr(server, "IDLE_TIMEOUT", 0.01)
    monkeypatch.setattr(server, "HEADER_TIMEOUT", 10 * PATIENCE)

    async def slow(http):
        await asyncio.sleep(0.05)
        return ANSWERS[0]()

    async def story():
        async with serving(slow) as (_, _, connect):
            reader, writer = await connect()
            writer.write(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n" * 2)
            assert (await reader.read()).count(b"200 OK") == 2

    asyncio.run(story())
