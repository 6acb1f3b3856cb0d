"""Requests whose senders are not known share a bounded amount of the apiserver's memory, in both versions of HTTP."""

import asyncio
import gzip
import logging
from contextlib import asynccontextmanager

import pytest

from cluster.apiserver.config import HttpsConfig
from cluster.apiserver.rest.http2 import connection
from cluster.apiserver.rest.server import HttpsServer
from cluster.apiserver.rest.strangers import FREE_BYTES, Allowance, Strangers
from cluster.world.interface import eventually
from tests.proc.harness import PATIENCE
from tests.proc.test_http2 import Handlers, connected
from tests.subnets import free_ports

pytestmark = pytest.mark.proc

ROOM, PART = 120_000, 100_000
"""The strangers have room for one such part, and not for two."""
TOKEN = ("authorization", "Bearer valid")


def new_strangers(room=ROOM):
    return Strangers(lambda headers: TOKEN in headers.items(), Allowance(room))


async def until_taken(strangers):
    await eventually(lambda: ROOM - strangers.total.free >= PART - FREE_BYTES, within=PATIENCE)


async def until_free(strangers):
    await eventually(lambda: strangers.total.free == ROOM, within=PATIENCE)


@asynccontextmanager
async def http2(strangers, **timeouts):
    async with connected(**timeouts) as (client, handlers, server):
        server.strangers = strangers
        await client.end_of(client.ask("/"))  # now the client has the server's windows
        yield client, handlers


def upload(client, body, *headers, path="/", end=True):
    number = client.ask(path, "POST", *headers, end=False)
    for at in range(0, len(body), 16_000):
        client.h2.send_data(number, body[at : at + 16_000])
    if end:
        client.h2.end_stream(number)
    client.transport.write(client.h2.data_to_send())
    return number


async def status_of(client, number):
    await client.end_of(number)
    return int(client.heads[number][":status"])


def test_http2_refuses_only_large_requests_of_strangers_while_their_room_is_taken():
    async def story():
        async with http2(strangers := new_strangers()) as (first, handlers), http2(strangers) as (client, _):
            waiting = upload(first, bytes(PART), path="/slow")
            await until_taken(strangers)
            assert await status_of(client, refused := upload(client, bytes(PART))) == 429
            assert client.heads[refused]["retry-after"] == "1"
            zipped = upload(client, gzip.compress(bytes(PART)), ("content-encoding", "gzip"))
            assert await status_of(client, zipped) == 429
            assert await status_of(client, client.ask("/", "GET", ("x-long", "a" * 40_000))) == 429
            assert await status_of(client, upload(client, bytes(2 * ROOM), TOKEN)) == 201
            strangers.total.free, free = 0, strangers.total.free
            assert await status_of(client, upload(client, bytes(FREE_BYTES // 2))) == 201
            strangers.total.free = free
            handlers.release.set()
            assert await status_of(first, waiting) == 201
            assert await status_of(client, upload(client, bytes(PART))) == 201
            await until_free(strangers)

    asyncio.run(story())


@pytest.mark.fast
def test_one_connection_of_http2_cannot_take_the_room_of_all(monkeypatch):
    monkeypatch.setattr(connection, "CONNECTION_BYTES", ROOM)

    async def story():
        async with http2(strangers := new_strangers(10 * ROOM)) as (greedy, _), http2(strangers) as (other, _):
            upload(greedy, bytes(PART), end=False)
            assert await status_of(greedy, upload(greedy, bytes(PART))) == 429
            assert await status_of(other, upload(other, bytes(PART))) == 201

    asyncio.run(story())


@pytest.mark.parametrize("end", ["reset", "disconnect", "timeout"])
def test_an_unfinished_upload_of_http2_gives_its_room_back(end):
    async def story():
        async with http2(strangers := new_strangers(), body=0.2 if end == "timeout" else PATIENCE) as (client, _):
            number = upload(client, bytes(PART), end=False)
            if end == "timeout":
                assert await status_of(client, number) == 400
            else:
                await until_taken(strangers)
            if end == "reset":
                client.h2.reset_stream(number)
                client.transport.write(client.h2.data_to_send())
            elif end == "disconnect":
                client.transport.abort()
            await until_free(strangers)

    asyncio.run(story())


@asynccontextmanager
async def http1(strangers):
    """Yields a function that begins a request on a new connection."""
    [port], listening, writers = free_ports(1), asyncio.Event(), []
    https = HttpsServer(HttpsConfig("127.0.0.1", port), Handlers(), strangers)
    running = asyncio.ensure_future(https.run(listening.set))
    await listening.wait()

    async def post(length, body, *headers):
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writers.append(writer)
        lines = ["POST / HTTP/1.1", "Host: x", f"Content-Length: {length}", *map(": ".join, headers), "", ""]
        writer.write("\r\n".join(lines).encode() + body)
        return reader, writer

    try:
        async with asyncio.timeout(PATIENCE):
            yield post
    finally:
        for writer in writers:
            writer.transport.abort()
        https.stop()
        await running


async def status_on(streams):
    return int((await streams[0].readuntil(b"\r\n\r\n")).split()[1])


@pytest.mark.fast
def test_http1_shares_the_room_and_logs_nothing_of_clients_that_leave(caplog):
    async def story():
        async with http1(strangers := new_strangers()) as post:
            _, unfinished = await post(2 * PART, bytes(PART))
            await until_taken(strangers)
            assert await status_on(await post(PART, bytes(PART))) == 429
            assert await status_on(refused := await post(2 * PART, bytes(PART))) == 429
            zipped = gzip.compress(bytes(PART))
            assert await status_on(await post(len(zipped), zipped, ("Content-Encoding", "gzip"))) == 429
            assert await status_on(await post(2 * ROOM, bytes(2 * ROOM), TOKEN)) == 201
            refused[1].transport.abort()
            unfinished.transport.abort()
            await until_free(strangers)
            assert await status_on(await post(PART, bytes(PART))) == 201
            await until_free(strangers)

    with caplog.at_level(logging.WARNING):
        asyncio.run(story())
    assert caplog.text == ""


@pytest.mark.fast
def test_a_client_of_http1_that_expects_it_gets_100_continue():
    async def story():
        async with http1(new_strangers()) as post:
            assert await status_on(streams := await post(2, b"", ("Expect", "100-continue"))) == 100
            streams[1].write(b"{}")
            assert await status_on(streams) == 201
            assert await status_on(await post(4 << 20, b"", ("Expect", "100-continue"))) == 413

    asyncio.run(story())
