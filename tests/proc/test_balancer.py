"""The balancer over real sockets on loopback. Nothing here waits for a time: every step waits for its own event."""

import asyncio
import socket
from collections.abc import Awaitable, Callable
from random import Random
from types import SimpleNamespace
from typing import Any

import pytest

from cluster.balancer import servers
from cluster.balancer.component import Balancer, Config
from cluster.world.host import Host
from cluster.world.interface import eventually
from tests.proc.test_etcd import Links

pytestmark = pytest.mark.proc

ADDRESS = "127.78.0.250"
WITHIN = 60.0


def free_port(ip: str) -> int:
    with socket.socket() as probe:
        probe.bind((ip, 0))
        return int(probe.getsockname()[1])


class FakeApiserver:
    """A stand-in for an apiserver: answers /readyz, and repeats every other line after its own name."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.code = 200
        self.running = asyncio.Event()
        self.running.set()
        self.port = 0
        self.accepted = 0
        self._server: asyncio.Server | None = None
        self._writers: list[asyncio.StreamWriter] = []

    async def open(self) -> None:
        self._server = await asyncio.start_server(self._serve, "127.78.0.1", self.port)
        self.port = self._server.sockets[0].getsockname()[1]

    def die(self) -> None:
        assert self._server is not None
        self._server.close()
        for writer in self._writers:
            writer.transport.abort()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._writers.append(writer)
        self.accepted += 1
        while line := await reader.readline():
            await self.running.wait()
            if line.startswith(b"GET /readyz"):
                await reader.readuntil(b"\r\n\r\n")
                writer.write(b"HTTP/1.1 %d x\r\nContent-Length: 2\r\n\r\nok" % self.code)
            elif line.strip():
                writer.write(self.name.encode() + b" " + line)
        writer.close()


class Setup:
    def __init__(self) -> None:
        self.apiservers = [FakeApiserver("a"), FakeApiserver("b")]
        self.links = Links()
        self.states: dict[str, str] = {}
        self.port = free_port(ADDRESS)
        self._dialled: list[asyncio.StreamWriter] = []

    def note(self, event: str, data: Any) -> None:
        if event == "balance":
            self.states[data["machine"]] = data["state"]

    async def until(self, **states: str) -> None:
        await eventually(lambda: {**self.states, **states} == self.states, within=WITHIN, every=0.01)

    async def dial(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        reader, writer = await asyncio.open_connection(ADDRESS, self.port)
        self._dialled.append(writer)
        return reader, writer

    async def close(self) -> None:
        for apiserver in self.apiservers:
            apiserver.die()
        for writer in self._dialled:
            writer.close()
            await asyncio.gather(writer.wait_closed(), return_exceptions=True)

    async def hello(self) -> str:
        """The name of the apiserver that answers a new connection, and the line that it repeats."""
        reader, writer = await self.dial()
        writer.write(b"hello\n")
        answer = await reader.readline()
        writer.close()
        return answer.decode()


def run_scenario(scenario: Callable[[Setup], Awaitable[None]], drain: float = WITHIN, silence: float = WITHIN) -> None:
    async def main() -> None:
        setup, unused = Setup(), None
        for apiserver in setup.apiservers:
            await apiserver.open()
        servers = tuple({"machine": s.name, "address": "127.78.0.1", "port": s.port} for s in setup.apiservers)
        nothing: Any = unused
        host = Host("balancer-0", "balancer", 1, nothing, Random(0), nothing, nothing, setup.links, setup.note)
        config = Config(ADDRESS, setup.port, servers, silence=silence, drain=drain)
        running = asyncio.ensure_future(Balancer(host, config).run())
        try:
            await setup.until(a="ready", b="ready")
            await scenario(setup)
        finally:
            running.cancel()
            await asyncio.gather(running, return_exceptions=True)
            await setup.close()

    asyncio.run(main())


@pytest.mark.fast
def test_failover_to_the_next_apiserver() -> None:
    async def scenario(setup: Setup) -> None:
        assert [await setup.hello() for _ in range(3)] == ["a hello\n"] * 3
        reader, writer = await setup.dial()
        writer.write(b"early\n")
        assert await reader.readline() == b"a early\n"
        setup.apiservers[0].die()
        assert await setup.hello() == "b hello\n", "before the failure is noticed"
        with pytest.raises((ConnectionError, EOFError)):
            await reader.readexactly(1)
        await setup.until(a="down")
        await setup.apiservers[0].open()
        await setup.until(a="ready")
        assert await setup.hello() == "b hello\n", "no failback without need"
        writer.close()

    run_scenario(scenario)


def test_a_paused_apiserver_loses_its_connections() -> None:
    async def scenario(setup: Setup) -> None:
        reader, writer = await setup.dial()
        writer.write(b"early\n")
        assert await reader.readline() == b"a early\n"
        setup.apiservers[0].running.clear()
        assert await setup.hello() == "b hello\n", "its client has not noticed"
        with pytest.raises((ConnectionError, EOFError)):
            await reader.readexactly(1)
        assert setup.states["a"] == "down"
        writer.close()

    run_scenario(scenario, drain=0.1, silence=1.0)


def test_a_busy_apiserver_keeps_its_connections_and_the_last_one_is_waited_for() -> None:
    async def scenario(setup: Setup) -> None:
        reader, writer = await setup.dial()
        writer.write(b"early\n")
        assert await reader.readline() == b"a early\n"
        setup.apiservers[0].running.clear()
        await setup.until(a="down")
        setup.apiservers[1].die()
        await setup.until(b="down")
        waiting = asyncio.ensure_future(setup.hello())
        probes = setup.apiservers[0].accepted
        await eventually(lambda: setup.apiservers[0].accepted > probes + 2, within=WITHIN, every=0.01)
        setup.apiservers[0].running.set()
        assert await waiting == "a hello\n"
        writer.write(b"late\n")
        assert await reader.readline() == b"a late\n"

    run_scenario(scenario, silence=1.0)


@pytest.mark.fast
def test_connections_end_and_are_refused_if_no_apiserver_is_ready() -> None:
    async def scenario(setup: Setup) -> None:
        reader, writer = await setup.dial()
        writer.write(b"early\n")
        assert await reader.readline() == b"a early\n"
        for apiserver, name in zip(reversed(setup.apiservers), "ba", strict=True):
            apiserver.code = 500
            await setup.until(**{name: "alive"})
        with pytest.raises((ConnectionError, EOFError)):
            await reader.readexactly(1)
        writer.close()
        reader, writer = await setup.dial()
        writer.write(b"late\n")
        with pytest.raises((ConnectionError, EOFError)):
            await reader.readexactly(1)
        writer.close()

    run_scenario(scenario, drain=0.1)


@pytest.mark.fast
def test_an_unready_apiserver_gets_no_new_connections() -> None:
    async def scenario(setup: Setup) -> None:
        reader, writer = await setup.dial()
        writer.write(b"one\n")
        assert await reader.readline() == b"a one\n"
        setup.apiservers[0].code = 500
        await setup.until(a="alive")
        assert await setup.hello() == "b hello\n"
        writer.write(b"two\n")
        assert await reader.readline() == b"a two\n"
        setup.apiservers[1].code = 500
        await setup.until(b="alive")
        assert (await setup.hello())[1:] == " hello\n", "if none is ready, one that is alive answers"
        writer.close()

    run_scenario(scenario)


@pytest.mark.fast
def test_partitions_and_half_closed_connections() -> None:
    async def scenario(setup: Setup) -> None:
        reader, writer = await setup.dial()
        writer.write(b"half\n")
        writer.write_eof()
        assert await reader.read() == b"a half\n", "the other half is heard to its end"
        reader, writer = await setup.dial()
        writer.write(b"cut\n")
        assert await reader.readline() == b"a cut\n"
        setup.links.set("a")
        with pytest.raises((ConnectionError, EOFError)):
            await reader.readexactly(1)
        assert await setup.hello() == "b hello\n"
        setup.links.set("a", "b")
        unanswered, writer = await setup.dial()
        writer.write(b"hello\n")
        with pytest.raises((ConnectionError, EOFError)):
            await unanswered.readexactly(1)

    run_scenario(scenario)


@pytest.mark.fast
def test_bytes_keep_their_order_when_the_receiver_falls_behind_and_catches_up() -> None:
    async def scenario(setup: Setup) -> None:
        reader, writer = await setup.dial()
        lines = [b"%d %b\n" % (number, b"x" * 20_000) for number in range(600)]
        writer.writelines(lines)
        await writer.drain()  # the answers have piled up meanwhile
        for line in lines:
            assert await reader.readline() == b"a " + line

    run_scenario(scenario)


@pytest.mark.fast
def test_a_write_to_a_connection_that_has_just_been_closed_ends_no_watch(monkeypatch: pytest.MonkeyPatch) -> None:
    """uvloop answers it with a RuntimeError; it was the end of the balancer."""
    dialled = 0

    class Closed:
        transport = SimpleNamespace(abort=lambda: None)

        def write(self, data: bytes) -> None:
            raise RuntimeError("unable to perform operation; the handler is closed")

    async def open_connection(*where: Any, **how: Any) -> tuple[asyncio.StreamReader, Any]:
        nonlocal dialled
        dialled += 1
        return asyncio.StreamReader(), Closed()

    monkeypatch.setattr(asyncio, "open_connection", open_connection)

    async def scenario() -> None:
        one = servers.Backend(servers.BackendAddress("master-0", "127.0.0.1", 1))
        watching = asyncio.ensure_future(servers.HealthProbe(one, None, 1.0, lambda _: None).run(lambda _: True))
        while dialled < 3 and not watching.done():  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        assert not watching.done()
        watching.cancel()

    asyncio.run(scenario())
