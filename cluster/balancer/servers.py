"""Probes each apiserver's /readyz over one connection, whose end shows at once that the server is down.

ready     the response is 200: the server gets connections
alive     any other response (it starts, has lost the store, or shuts down): for a while, if no server is ready
down      connection refused, no response for `silence` seconds, or a network partition
"""

import asyncio
import ssl
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Literal

from cluster.base import http1
from cluster.base.ticks import until_tick

PROBE_INTERVAL = 0.25
"""Seconds between two probes."""
SPARE_INTERVAL = 1.0
"""The same for a ready server on which no client depends."""
RETRY_INTERVAL = 0.1
"""Seconds until a server that is down is probed again."""

State = Literal["ready", "alive", "down"]

CONNECTION_ERRORS = (OSError, RuntimeError)
"""RuntimeError is uvloop's for a write to a connection that has just been closed; asyncio ignores the write."""


@dataclass(frozen=True, slots=True)
class BackendAddress:
    """The address of an apiserver's HTTPS API."""

    machine: str
    address: str
    port: int


@dataclass(slots=True, eq=False)
class Backend:
    endpoint: BackendAddress
    state: State = "down"
    down: asyncio.Event = field(default_factory=asyncio.Event)
    """Set while the server is down."""

    def __post_init__(self) -> None:
        self.down.set()


class HealthProbe:
    """Keeps the state of one server; calls `changed(server)` whenever it changes."""

    def __init__(
        self,
        server: Backend,
        tls: ssl.SSLContext | None,
        silence: float,
        changed: Callable[[Backend], None],
        is_in_use: Callable[[Backend], bool] = lambda server: True,
    ) -> None:
        self._is_in_use = is_in_use
        self._server = server
        self._tls = tls
        self._timeout = silence
        self._changed = changed
        self._request = http1.encode_request("GET", "/readyz", [("Host", server.endpoint.address), ("Accept", "*/*")])

    async def run(self, connected: Callable[[str], bool]) -> None:
        """For ever. `connected(machine)`: whether no network fault separates the machine."""
        endpoint = self._server.endpoint
        while True:
            writer = None
            try:
                if connected(endpoint.machine):
                    async with asyncio.timeout(self._timeout):
                        reader, writer = await asyncio.open_connection(endpoint.address, endpoint.port, ssl=self._tls)
                    await self._probe(reader, writer, connected)
            except (*CONNECTION_ERRORS, TimeoutError, EOFError, ValueError):
                pass
            finally:
                if writer is not None:
                    writer.transport.abort()
            self._set_state("down")
            await asyncio.sleep(RETRY_INTERVAL)

    async def _probe(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, connected: Callable[[str], bool]
    ) -> None:
        while connected(self._server.endpoint.machine):
            async with asyncio.timeout(self._timeout):
                writer.write(self._request)
                status = await _read_status(reader)
            self._set_state("ready" if status == 200 else "alive")
            is_spare = status == 200 and not self._is_in_use(self._server)
            interval = SPARE_INTERVAL if is_spare else PROBE_INTERVAL
            with suppress(TimeoutError):
                async with asyncio.timeout(until_tick(asyncio.get_running_loop().time(), interval)):
                    await reader.readexactly(1)  # no data is due; the end of the connection raises
                raise ValueError("the server sent data without a request")

    def _set_state(self, state: State) -> None:
        server = self._server
        if server.state == state:
            return
        server.state = state
        if state == "down":
            server.down.set()
        else:
            server.down.clear()
        self._changed(server)


async def _read_status(reader: asyncio.StreamReader) -> int:
    """Reads one response and returns its status. Raises ValueError if none comes, and EOFError for half a body."""
    if not (status := http1.status_of(await http1.read_status_line(reader))):
        raise ValueError("the server has sent no HTTP response")
    headers = await http1.read_headers(reader)
    await reader.readexactly(int(headers.get("content-length", 0)))
    return status
