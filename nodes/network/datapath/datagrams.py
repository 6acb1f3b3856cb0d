"""Relays UDP and pings. A client's socket keeps its endpoint for as long as it sends and that stays in the Service."""

import socket
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol

from cluster.proc.network import cookies
from nodes.network.datapath.dns_faults import wrong_answer
from nodes.network.datapath.listeners import Listener, Listeners, open_socket
from nodes.network.datapath.relay import CHUNK, Readers
from nodes.network.datapath.routing import Route, Router
from nodes.network.datapath.shaping import BACK, FORTH, Flow, TrafficFaults
from nodes.network.datapath.wire import Channel, Wire
from nodes.proxy.table import ServiceAddress

SocketAddress = tuple[str, int]
IDLE_SECONDS = 30.0
MAX_SESSIONS = 4096
"""Beyond it the least recently used is forgotten."""
MAX_DELAYED = 16 * 1024 * 1024
"""Bytes that faults hold back. Further datagrams are dropped."""
_TIMER_ERROR = 0.0015
"""The most by which uvloop fires a timer too soon, since it rounds both the delay and its clock to milliseconds."""


class Entry(Protocol):
    """An address to which clients send. Its methods may raise OSError."""

    @property
    def address(self) -> ServiceAddress: ...

    def answer(self, data: bytes, client: SocketAddress) -> None: ...

    def refuse(self, client: SocketAddress) -> None:
        """Tells a client that the port is closed."""


@dataclass(frozen=True, slots=True)
class _AtListener:
    listener: Listener
    listeners: Listeners
    cookie: bytes

    @property
    def address(self) -> ServiceAddress:
        return self.listener.address

    def answer(self, data: bytes, client: SocketAddress) -> None:
        self.listener.sock.sendmsg([data], cookies.controls(self.cookie, client[0]), 0, client)

    def refuse(self, client: SocketAddress) -> None:
        self.listeners.refuse(self.listener, client)


@dataclass(eq=False, slots=True)
class _Session:
    entry: Entry
    client: SocketAddress
    server: Channel
    route: Route
    flow: Flow
    used: float = 0.0


class Datagrams:
    def __init__(self, readers: Readers, router: Router, faults: TrafficFaults, wire: Wire | None = None) -> None:
        self.listeners = Listeners(readers, self._from_listener)
        self._wire = wire or Wire(readers)
        self.reply_addresses = self._wire.reply_addresses
        self._loop = readers.loop
        self._router = router
        self._faults = faults
        self._sessions: dict[tuple[Entry, SocketAddress], _Session] = {}
        self._delayed = 0
        self._sink: socket.socket | None = None

    def nowhere(self) -> SocketAddress:
        """Returns an address at which datagrams are lost without an error: a socket that is never read."""
        if self._sink is None:
            self._sink = open_socket("UDP")
            self._sink.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 0)
            self._sink.bind(("127.0.0.1", 0))
        address: SocketAddress = self._sink.getsockname()
        return address

    def routes(self) -> list[Route]:
        return [session.route for session in self._sessions.values()]

    def rules_changed(self) -> None:
        for session in self._sessions.values():
            session.flow.rules_changed()

    def expire(self) -> None:
        oldest = self._loop.time() - IDLE_SECONDS
        for key in [key for key, session in self._sessions.items() if session.used < oldest]:
            self._close(self._sessions.pop(key))

    def _from_listener(self, listener: Listener) -> None:
        with suppress(OSError):
            data, options, _, client = listener.sock.recvmsg(CHUNK, cookies.ROOM)
            ip = client[0] if client[0] in self._router.pods else listener.origins.get(client[1], client[0])
            if cookies.is_in(self._wire.cookie, options) or self._wire.accounts.is_ours(listener.sock, client):
                entry = _AtListener(listener, self.listeners, self._wire.cookie)
                self.receive(entry, client, self._wire.visitor(listener, ip), data)

    def receive(self, entry: Entry, client: SocketAddress, ip: str, data: bytes) -> None:
        """Takes a datagram from the socket `client`, which belongs to the pod or machine with the address `ip`."""
        with suppress(OSError):
            session = self._sessions.pop((entry, client), None)
            if session is not None and not self._still_holds(session.route, ip):
                self._close(session)
                session = None
            session = session or self._open(entry, client, ip)
            if session is not None:
                self._sessions[entry, client] = session
                self._send(session, FORTH, data)

    def _still_holds(self, route: Route, ip: str) -> bool:
        """A new socket may have the port of an old one, so policies are asked each time."""
        return route.hops[0].ip == ip and self._router.is_current(route) and self._router.passes(route)

    def _open(self, entry: Entry, client: SocketAddress, ip: str) -> _Session | None:
        route = self._router.route(self._router.end(ip), entry.address, self._loop.time())
        if not isinstance(route, Route) and route.refused and len(route.hops) == 1:
            entry.refuse(client)
        if not isinstance(route, Route) or not self._router.passes(route):
            return None
        if len(self._sessions) >= MAX_SESSIONS:
            self._close(self._sessions.pop(next(iter(self._sessions))))
        server = self._wire.channel(route, client[1], lambda data: self._from_server(session, data))
        session = _Session(entry, client, server, route, Flow(self._faults, route.links, route.protocol, route))
        route.count_open(1)
        return session

    def _from_server(self, session: _Session, data: bytes | None) -> None:
        if data is not None:
            self._send(session, BACK, data)
        elif not session.flow.is_cut(BACK):
            session.entry.refuse(session.client)

    def _send(self, session: _Session, direction: int, data: bytes) -> None:
        now = self._loop.time()
        deliveries = session.flow.send(direction, f"{session.route.protocol.lower()}.data", len(data), now)
        session.used = max(session.used, now + max(deliveries, default=0.0))
        cost = max(len(data), 512)
        for delay in deliveries:
            if not delay:
                self._deliver(session, direction, data, 0)
            elif self._delayed < MAX_DELAYED:
                self._delayed += cost
                self._loop.call_later(delay + _TIMER_ERROR, self._deliver, session, direction, data, cost)

    def _deliver(self, session: _Session, direction: int, data: bytes, cost: int) -> None:
        self._delayed -= cost
        if session.flow.is_cut(direction):
            return
        with suppress(OSError):
            if direction == FORTH and (answer := wrong_answer(data, session.route, self._router, self._faults)):
                self._send(session, BACK, answer)
            elif direction == FORTH:
                session.server.send(data)
            else:
                session.entry.answer(data, session.client)

    def _close(self, session: _Session) -> None:
        session.server.close()
        session.route.count_open(-1)
