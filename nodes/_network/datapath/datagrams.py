"""Relays UDP. A client's socket keeps its endpoint for as long as it sends and the endpoint stays in the Service."""

from __future__ import annotations

import socket
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from nodes._network.datapath.dns_faults import wrong_answer
from nodes._network.datapath.listeners import Listener, Listeners, open_socket
from nodes._network.datapath.relay import CHUNK, Readers
from nodes._network.datapath.routing import Route, Router
from nodes._network.datapath.shaping import BACK, FORTH, Flow, TrafficFaults
from nodes._network.ports import local_port

SocketAddress = tuple[str, int]
IDLE_SECONDS = 30.0
MAX_SESSIONS = 4096
"""Beyond it the least recently used is forgotten."""
MAX_DELAYED = 16 * 1024 * 1024
"""Bytes that faults hold back. Further datagrams are dropped."""


@dataclass(eq=False, slots=True)
class _Session:
    listener: Listener
    client: SocketAddress
    server: socket.socket
    route: Route
    flow: Flow
    used: float = 0.0


class Datagrams:
    def __init__(self, readers: Readers, router: Router, faults: TrafficFaults) -> None:
        self.listeners = Listeners(readers, self._from_client)
        self.reply_addresses: set[SocketAddress] = set()
        """What servers see as their clients. A datagram to one of these is on the data path already."""
        self._readers = readers
        self._loop = readers.loop
        self._router = router
        self._faults = faults
        self._sessions: dict[tuple[Listener, SocketAddress], _Session] = {}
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

    def _from_client(self, listener: Listener) -> None:
        with suppress(OSError):
            data, client = listener.sock.recvfrom(CHUNK)
            ip = client[0] if client[0] in self._router.pods else listener.origins.get(client[1], client[0])
            session = self._sessions.pop((listener, client), None)
            if session is not None and not self._still_holds(session.route, ip):
                self._close(session)
                session = None
            session = session or self._open(listener, client, ip)
            if session is not None:
                self._sessions[listener, client] = session
                self._send(session, FORTH, data)

    def _still_holds(self, route: Route, ip: str) -> bool:
        """A new socket may have the port of an old one, so policies are asked each time."""
        return route.hops[0].ip == ip and self._router.is_current(route) and self._router.allows(route)

    def _open(self, listener: Listener, client: SocketAddress, ip: str) -> _Session | None:
        route = self._router.route(self._router.end(ip), listener.address, self._loop.time())
        if not isinstance(route, Route) and route.refused and len(route.hops) == 1:
            self.listeners.refuse(listener, client)
        if not isinstance(route, Route) or not self._router.allows(route):
            return None
        if len(self._sessions) >= MAX_SESSIONS:
            self._close(self._sessions.pop(next(iter(self._sessions))))
        server = open_socket("UDP")
        try:
            server.bind((route.seen_as.ip, 0))
            server.connect((route.hops[-1].ip, local_port(route.port)))
        except OSError:
            server.close()
            raise
        session = _Session(listener, client, server, route, Flow(self._faults, route.hops, "UDP", route))
        self.reply_addresses.add(server.getsockname())
        self._readers.add(server, partial(self._from_server, session))
        route.count_open(1)
        return session

    def _from_server(self, session: _Session) -> None:
        with suppress(OSError):
            try:
                self._send(session, BACK, session.server.recv(CHUNK))
            except ConnectionRefusedError:
                if not session.flow.is_cut(BACK):
                    self.listeners.refuse(session.listener, session.client)

    def _send(self, session: _Session, direction: int, data: bytes) -> None:
        now = self._loop.time()
        deliveries = session.flow.send(direction, "udp.data", len(data), now)
        session.used = max(session.used, now + max(deliveries, default=0.0))
        cost = max(len(data), 512)
        for delay in deliveries:
            if not delay:
                self._deliver(session, direction, data, 0)
            elif self._delayed < MAX_DELAYED:
                self._delayed += cost
                self._loop.call_later(delay, self._deliver, session, direction, data, cost)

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
                session.listener.sock.sendto(data, session.client)

    def _close(self, session: _Session) -> None:
        self.reply_addresses.discard(session.server.getsockname())
        self._readers.remove(session.server)
        session.server.close()
        session.route.count_open(-1)
