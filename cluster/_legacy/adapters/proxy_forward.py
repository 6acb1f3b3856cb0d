"""Forwards TCP connections by the table's rules, for a proxy that runs on its own. Clusters use
nodes/_network/datapath.

The proxies of all workers serve the same ClusterIPs on one kernel. So listeners share their port (SO_REUSEPORT), and
the kernel distributes connections among the proxies. A rule without endpoints has no listener: the kernel refuses
connections.

A new connection to an endpoint behind a partition hangs until the partition heals or `DIAL_SECONDS` are over; existing
ones are reset. Connections to endpoints that have left the table go on, as with kube-proxy.
"""

import asyncio
import socket
import struct
from collections.abc import Callable, Mapping
from typing import Any, cast

from cluster._world.host import Host
from nodes._network.ports import local_port
from nodes._proxy.balance import EndpointBalancer
from nodes.proxy.table import Endpoint, ForwardingRule, ServiceAddress

DIAL_SECONDS = 20.0
RETRY_SECONDS = 2.0
"""Seconds until a port that could not be bound is tried again."""
BACKLOG = 512
_RESET = struct.pack("ii", 1, 0)
"""SO_LINGER on with no time: closing sends RST."""


class Forwarder:
    """`machine_of`: from a Node's name. `node_ip`: the source address of connections to endpoints."""

    def __init__(self, host: Host, balancer: EndpointBalancer, machine_of: Callable[[str], str], node_ip: str) -> None:
        self.connections: dict[ForwardedConnection, None] = {}
        self._host = host
        self._balancer = balancer
        self._machine_of = machine_of
        self._node_ip = node_ip
        self._rules: dict[ServiceAddress, ForwardingRule] = {}
        self._acceptors: dict[ServiceAddress, _Acceptor] = {}
        self._retry: asyncio.TimerHandle | None = None
        self._network_changed = asyncio.Event()
        self._loop = asyncio.get_running_loop()
        host.links.on_change(self._on_network_change)

    def apply(self, rules: Mapping[ServiceAddress, ForwardingRule]) -> None:
        """Serve exactly these rules from now on."""
        self._rules = {key: rule for key, rule in rules.items() if key.protocol == "TCP"}
        for key in [key for key in self._acceptors if not self._serves(key)]:
            self._acceptors.pop(key).close()
        failed = False
        for key in self._rules:
            if self._serves(key) and key not in self._acceptors:
                failed = not self._listen(key) or failed
        if self._retry is not None:
            self._retry.cancel()
            self._retry = None
        if failed:
            self._retry = self._loop.call_later(RETRY_SECONDS, lambda: self.apply(self._rules))

    def close(self) -> None:
        """Stop listening and reset every connection."""
        self.apply({})
        for connection in list(self.connections):
            connection.reset()

    def rule(self, key: ServiceAddress) -> ForwardingRule | None:
        return self._rules.get(key)

    def pick(self, key: ServiceAddress, client_ip: str) -> Endpoint | None:
        rule = self._rules.get(key)
        return None if rule is None else self._balancer.pick(rule, client_ip, self._loop.time())

    def connected(self, endpoint: Endpoint) -> bool:
        return not endpoint.node or self._host.links.connected(self._machine_of(endpoint.node))

    async def dial(self, endpoint: Endpoint, connection: ForwardedConnection) -> None:
        """Connect `connection.back`. OSError if that fails, or TimeoutError after DIAL_SECONDS."""
        async with asyncio.timeout(DIAL_SECONDS):
            while not self.connected(endpoint):
                self._network_changed.clear()
                await self._network_changed.wait()
            await self._loop.create_connection(
                lambda: connection.back, endpoint.ip, local_port(endpoint.port), local_addr=(self._node_ip, 0)
            )

    def _serves(self, key: ServiceAddress) -> bool:
        return key in self._rules and bool(self._rules[key].endpoints)

    def _listen(self, key: ServiceAddress) -> bool:
        listener = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
        try:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            listener.bind((key.ip, local_port(key.port)))
            listener.listen(BACKLOG)
            listener.setblocking(False)
        except OSError as error:
            listener.close()
            self._host.note("listen-failed", {"ip": key.ip, "port": key.port, "error": str(error)})
            return False
        self._acceptors[key] = _Acceptor(self._loop, listener, lambda: ForwardedConnection(self, key).front)
        return True

    def _on_network_change(self) -> None:
        for connection in list(self.connections):
            if connection.endpoint is not None and connection.established and not self.connected(connection.endpoint):
                connection.reset()
        self._network_changed.set()


class _Acceptor:
    """Accepts connections on one socket. Not asyncio's Server, because its `close` may close the connections in newer
    Pythons, and because starting one is a coroutine, while rules are applied in one turn of the loop."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, listener: socket.socket, make: Callable[[], asyncio.Protocol]
    ) -> None:
        self._loop = loop
        self._listener = listener
        self._make = make
        self._tasks: dict[asyncio.Task[Any], None] = {}
        self._again: asyncio.TimerHandle | None = None
        loop.add_reader(listener, self._accept)

    def close(self) -> None:
        if self._again is not None:
            self._again.cancel()
        self._loop.remove_reader(self._listener)
        self._listener.close()

    def _accept(self) -> None:
        for _ in range(BACKLOG):
            try:
                client, _ = self._listener.accept()
            except BlockingIOError:
                return
            except OSError:  # most likely too many open files: wait until some connections have ended
                self._loop.remove_reader(self._listener)
                self._again = self._loop.call_later(RETRY_SECONDS, self._loop.add_reader, self._listener, self._accept)
                return
            client.setblocking(False)
            task = self._loop.create_task(self._connect(client))
            self._tasks[task] = None
            task.add_done_callback(lambda done: self._tasks.pop(done, None))

    async def _connect(self, client: socket.socket) -> None:
        try:
            await self._loop.connect_accepted_socket(self._make, client)
        except OSError:
            client.close()  # it was closed in the meantime


class ForwardedConnection:
    """One forwarded connection: the client's side `front`, the endpoint's side `back`."""

    def __init__(self, forwarder: Forwarder, key: ServiceAddress) -> None:
        self.front = _Side(self)
        self.back = _Side(self)
        self.front.other, self.back.other = self.back, self.front
        self.endpoint: Endpoint | None = None
        self.established = False
        self._forwarder = forwarder
        self._key = key
        self._dialling: asyncio.Task[None] | None = None

    def opened(self, side: _Side) -> None:
        if side is self.back:
            self.established = True
            self.front.send_early()
            return
        self._forwarder.connections[self] = None
        side.pause()
        peer = side.transport.get_extra_info("peername") if side.transport else None
        self.endpoint = self._forwarder.pick(self._key, peer[0] if peer else "")
        if self.endpoint is None:
            self.reset()
            return
        self._dialling = asyncio.get_running_loop().create_task(self._dial(self.endpoint))

    async def _dial(self, endpoint: Endpoint) -> None:
        try:
            await self._forwarder.dial(endpoint, self)
        except OSError:
            self.reset()
            return
        if self.front.transport is None or self.front.lost:
            self.reset()

    def closed(self, side: _Side, error: Exception | None) -> None:
        """One side has closed. What it has sent is still delivered, unless it was reset."""
        if error is not None or not self.established:
            self.reset()
        else:
            side.other.finish()
        if self.front.lost and (self.back.lost or not self.established):
            self._forwarder.connections.pop(self, None)

    def reset(self) -> None:
        """Both sides get a RST, at once."""
        if self._dialling is not None and not self._dialling.done() and self._dialling is not asyncio.current_task():
            self._dialling.cancel()
        self.front.reset()
        self.back.reset()
        self._forwarder.connections.pop(self, None)


class _Side(asyncio.Protocol):
    """One of the two transports. It passes data on, and stops reading while the other side is full."""

    other: _Side

    def __init__(self, connection: ForwardedConnection) -> None:
        self.transport: asyncio.Transport | None = None
        self.ended = False
        """Its peer has finished sending."""
        self._early: list[bytes] = []
        """Data that arrived before the other side was connected: uvloop reads once, even if `connection_made` has
        paused it."""
        self.lost = False
        self._connection = connection

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self._connection.opened(self)

    def data_received(self, data: bytes) -> None:
        if self.other.transport is None:
            self._early.append(data)
            self.pause()
        else:
            self.other.transport.write(data)

    def send_early(self) -> None:
        """The other side is connected now."""
        for data in self._early:
            self.data_received(data)
        self._early.clear()
        if self.ended:
            self.other.end()
        else:
            self.resume()

    def eof_received(self) -> bool:
        self.ended = True
        self.other.end()
        return True  # half-closed: the other direction goes on

    def pause_writing(self) -> None:
        self.other.pause()

    def resume_writing(self) -> None:
        self.other.resume()

    def connection_lost(self, error: Exception | None) -> None:
        self.lost = True
        self._connection.closed(self, error)

    def pause(self) -> None:
        if self.transport is not None and not self.transport.is_closing():
            self.transport.pause_reading()

    def resume(self) -> None:
        if self.transport is not None and not self.transport.is_closing():
            self.transport.resume_reading()

    def end(self) -> None:
        """No more data for this side's peer. When both directions have ended, the connection is over."""
        if self.transport is None or self.lost:
            return
        if self.transport.can_write_eof() and not self.transport.is_closing():
            self.transport.write_eof()
        if self.ended and self.other.ended:
            self.finish()
            self.other.finish()

    def finish(self) -> None:
        """Close once everything is written."""
        if self.transport is not None and not self.lost:
            self.transport.close()

    def reset(self) -> None:
        if self.transport is None or self.lost:
            return
        raw = self.transport.get_extra_info("socket")
        if raw is not None and raw.fileno() >= 0:
            # A second socket object for the connection, because uvloop's own cannot set options.
            with socket.fromfd(raw.fileno(), socket.AF_INET, socket.SOCK_STREAM) as same:
                same.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET)
        self.transport.abort()
