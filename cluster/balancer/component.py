"""Forwards each TCP connection to an apiserver, without terminating TLS.

All connections go to one apiserver while it is ready, so that clients read their own writes; then to the next. A server
that is not ready may only be busy, so it keeps its connections for `drain` seconds; then they are closed, so that
clients reconnect. If it says itself that it is not ready, it gets no new ones either, unless it is the only server.
A connection whose server has not sent anything yet moves to another server unnoticed.
"""

import asyncio
import ssl
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import Any, SupportsIndex, cast

from cluster.balancer.servers import CONNECTION_ERRORS, RETRY_INTERVAL, Backend, BackendAddress, HealthProbe
from cluster.world.host import Host

CHUNK = 64 * 1024
DIAL_TIMEOUT = 1.0
FIRST_BYTE_TIMEOUT = 30.0
"""Seconds for the client's first bytes, and for the server's first response to them."""
BACKLOG = 512


@dataclass(frozen=True, slots=True)
class Config:
    address: str
    port: int
    servers: tuple[Mapping[str, Any], ...]
    """machine, address and port of each apiserver's HTTPS API."""
    ca: str = ""
    """The path of the certificate authority of the servers; "": plain HTTP, for tests."""
    silence: float = 1.0
    """Seconds without a response after which a server counts as down."""
    drain: float = 5.0
    """Seconds for which a server that is not ready keeps its connections."""


async def run(host: Host, config: Config) -> None:
    """For ever; OSError when the address is taken."""
    await Balancer(host, config).run()


class Balancer:
    def __init__(self, host: Host, config: Config) -> None:
        self._host = host
        self._config = config
        self._servers = [Backend(BackendAddress(**place)) for place in config.servers]
        self._current = self._servers[0]
        self._connections: dict[Backend, set[_ProxiedConnection]] = {server: set() for server in self._servers}
        self._draining: dict[Backend, asyncio.TimerHandle] = {}
        self._drained: set[Backend] = set()

    async def run(self) -> None:
        tls = ssl.create_default_context(cafile=self._config.ca) if self._config.ca else None
        self._host.links.on_change(self._on_network_change)
        listener = await asyncio.get_running_loop().create_server(
            lambda: asyncio.StreamReaderProtocol(_Reader(), self._serve),
            self._config.address,
            self._config.port,
            backlog=BACKLOG,
        )
        self._host.note("listening", {})
        # Not `async with`: since Python 3.12 its end waits until every client has left.
        with closing(listener):
            async with asyncio.TaskGroup() as group:
                for server in self._servers:
                    probe = HealthProbe(server, tls, self._config.silence, self._on_state_change, self._is_in_use)
                    group.create_task(probe.run(self._is_reachable))

    # ── servers ──────────────────────────────────────────────────────────────────────────────────────────────

    def _is_in_use(self, server: Backend) -> bool:
        """Returns whether the server has connections, or may get the next one."""
        if self._host.has_faults() or any(each.state != "ready" for each in self._servers):
            return True
        return server is self._current or bool(self._connections[server])

    def _on_state_change(self, server: Backend) -> None:
        self._host.note("balance", {"machine": server.endpoint.machine, "state": server.state})
        any_ready = any(each.state == "ready" for each in self._servers)
        for each in self._servers:
            is_unready = each.state == "alive" and len(self._servers) > 1
            # If all are silent, it is more likely that this machine is busy.
            if each.state == "ready" or not (any_ready or is_unready):
                self._drained.discard(each)
                if timer := self._draining.pop(each, None):
                    timer.cancel()
            elif each not in self._draining:
                loop = asyncio.get_running_loop()
                self._draining[each] = loop.call_later(self._config.drain, self._end_draining, each)

    def _end_draining(self, server: Backend) -> None:
        self._drained.add(server)
        self._drop_connections(server)

    def _on_network_change(self) -> None:
        for server in self._servers:
            if not self._is_reachable(server.endpoint.machine):
                self._drop_connections(server)

    def _drop_connections(self, server: Backend) -> None:
        for connection in list(self._connections[server]):
            connection.abort()

    def _is_reachable(self, machine: str) -> bool:
        return self._host.links.connected(machine)

    def _candidates(self, tried: Sequence[Backend]) -> list[Backend]:
        """Servers to try, the best first. Those that are down come last: the probe may be outdated."""
        rank = {"ready": 0, "alive": 1, "down": 2}
        untried = [s for s in self._servers if s not in tried and self._is_reachable(s.endpoint.machine)]
        usable = [server for server in untried if server.state != "alive" or server not in self._drained]
        return sorted(usable, key=lambda server: (rank[server.state], server is not self._current))

    # ── connections ──────────────────────────────────────────────────────────────────────────────────────────

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connection = _ProxiedConnection(reader, writer)
        try:
            async with asyncio.timeout(FIRST_BYTE_TIMEOUT):
                first = await reader.read(CHUNK)
            tried: list[Backend] = []
            while first and (order := self._candidates(tried)):
                tried.append(order[0])
                if await self._proxy_to(connection, order[0], first, tried):
                    return
        except (*CONNECTION_ERRORS, TimeoutError):
            return
        finally:
            connection.abort()

    async def _proxy_to(
        self, connection: _ProxiedConnection, server: Backend, first: bytes, tried: Sequence[Backend]
    ) -> bool:
        """Forwards the connection to `server` until it ends; False if the server has not sent anything."""
        try:
            async with asyncio.timeout(DIAL_TIMEOUT):
                reader, writer = await _dial(server.endpoint)
        except OSError, TimeoutError:
            return False
        connections = self._connections[server]
        try:
            writer.write(first)
            response = await self._first_response(reader, server, tried)
            if not response:
                return False
            self._current = server if server.state == "ready" else self._current
            connections.add(connection)
            await connection.forward(reader, writer, response)
            return True
        finally:
            connections.discard(connection)
            writer.transport.abort()

    async def _first_response(self, reader: asyncio.StreamReader, server: Backend, tried: Sequence[Backend]) -> bytes:
        """The server's first bytes; b"" if it closes the connection, or is down while an untried one is not."""
        for _ in range(round(FIRST_BYTE_TIMEOUT / RETRY_INTERVAL)):
            try:
                async with asyncio.timeout(RETRY_INTERVAL):
                    return await reader.read(CHUNK)
            except TimeoutError:
                if server.state == "down" and any(other.state != "down" for other in self._candidates(tried)):
                    break
            except OSError:
                break
        return b""


class _Reader(asyncio.StreamReader):
    """A reader that writes what arrives straight to `shortcut` while that keeps up, without waking a task."""

    shortcut: asyncio.WriteTransport | None = None

    def feed_data(self, data: Iterable[SupportsIndex]) -> None:
        target = self.shortcut
        if target is not None and target.get_write_buffer_size() < CHUNK and not target.is_closing():
            target.write(cast(bytes, data))
        else:
            self.shortcut = None  # later bytes must not overtake these
            super().feed_data(data)


async def _dial(endpoint: BackendAddress) -> tuple[_Reader, asyncio.StreamWriter]:
    loop, reader = asyncio.get_running_loop(), _Reader()
    protocol = asyncio.StreamReaderProtocol(reader)
    transport, _ = await loop.create_connection(lambda: protocol, endpoint.address, endpoint.port)
    return reader, asyncio.StreamWriter(transport, protocol, reader, loop)


class _ProxiedConnection:
    """A client's connection and, once there is one, that to its server."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer
        self._server_writer: asyncio.StreamWriter | None = None

    async def forward(
        self, server_reader: asyncio.StreamReader, server_writer: asyncio.StreamWriter, response: bytes
    ) -> None:
        """Until both sides have sent everything, or one of them fails. `response`: the server's first bytes."""
        self._server_writer = server_writer
        self._writer.write(response)
        upstream = asyncio.ensure_future(_copy(self._reader, server_writer))
        downstream = asyncio.ensure_future(_copy(server_reader, self._writer))
        try:
            await asyncio.gather(upstream, downstream)
            for writer in (server_writer, self._writer):
                writer.close()
                with suppress(*CONNECTION_ERRORS):
                    await writer.wait_closed()
        except CONNECTION_ERRORS:
            return
        finally:
            for task in (upstream, downstream):
                task.cancel()
                with suppress(asyncio.CancelledError, *CONNECTION_ERRORS):
                    await task

    def abort(self) -> None:
        """Closes both sides at once; may be called again."""
        for writer in (self._writer, self._server_writer):
            if writer is not None:
                writer.transport.abort()


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    assert isinstance(reader, _Reader)
    while True:
        reader.shortcut = writer.transport  # `read` waits only if it has no earlier bytes
        data = await reader.read(CHUNK)
        reader.shortcut = None
        if not data:
            break
        writer.write(data)
        await writer.drain()
    if writer.can_write_eof() and not writer.is_closing():
        writer.write_eof()
