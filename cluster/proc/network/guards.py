"""Keeps other accounts from the sockets that pods have on the machine's loopback.

A server shares its port with a guard, which is a socket of this process (SO_REUSEPORT). The kernel gives the server
what has the cluster's cookie, as all traffic of the data path and of its own pod has, so the usual way costs nothing.
The guard gets the rest, and relays what comes from the owner's programs (visitors.py). Checking each `accept` instead
would leave a blocked server deaf to signals, and would not cover UDP.

A UDP socket also takes datagrams from the addresses outside of the cluster to which it has sent, as behind a NAT.
"""

import os
import selectors
import socket
import struct
from collections import OrderedDict
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from functools import partial

from cluster.proc.network import cookies
from cluster.proc.network.sockets import SocketAddress, only_ipv6, own_address
from cluster.proc.network.visitors import Visitors
from cluster.proc.syscalls import inotify_init, notify_of_close

MAX_PEERS = 32
"""Of one UDP socket, whose least recent one is forgotten. The kernel limits the size of a filter."""
MAX_SENDERS = 4096
"""UDP sockets whose peers are remembered."""
BACKLOG = 4096
_SO_COOKIE, _SO_BINDTOIFINDEX = 57, 62
"""The first gives the kernel's number of a socket, which it never uses again."""
_EVENT = struct.Struct("i12x")

type _Port = tuple[int, int, SocketAddress]
"""The family, the type and the address of a socket."""


@dataclass(slots=True)
class _Guard:
    sock: socket.socket
    servers: set[int] = field(default_factory=set)
    """For each socket behind it, the watch that tells of its end."""
    peers: list[SocketAddress] = field(default_factory=list)


class Guards:
    """Its methods raise OSError, and then the pod's call has to fail."""

    def __init__(self, selector: selectors.BaseSelector, cookie: bytes) -> None:
        self._selector = selector
        self._cookie = cookie
        self._visitors = Visitors(selector, cookie)
        self._guards: dict[_Port, _Guard] = {}
        self._watched: dict[int, _Port] = {}
        self._peers: OrderedDict[bytes, list[SocketAddress]] = OrderedDict()
        self._closings = -1

    def close(self) -> None:
        """Closes only descriptors, so a forked child may call it."""
        self._visitors.close()
        for guard in self._guards.values():
            guard.sock.close()
        if self._closings >= 0:
            os.close(self._closings)
        self._closings = -1

    def listen(self, sock: socket.socket, backlog: int) -> None:
        """Lets a bound TCP socket listen behind a guard."""
        guard = self._guard_of(sock)
        sock.listen(backlog)
        self._divert(guard)

    def filter(self, sock: socket.socket, peer: SocketAddress | None = None) -> None:
        """Closes a UDP socket to strangers, before it has a port. `peer` is no stranger from now on."""
        key = sock.getsockopt(socket.SOL_SOCKET, _SO_COOKIE, 8)
        known = self._peers.pop(key, None)
        peers = [*(each for each in known or () if each != peer), *([peer] if peer else [])][-MAX_PEERS:]
        if known is None or (peer and peer not in known):
            cookies.drop_strangers(sock, self._cookie, peers)
            if peer and (guard := self._guards.get(_port_of(sock))):
                guard.peers = peers
                self._divert(guard)
        self._peers[key] = peers
        if len(self._peers) > MAX_SENDERS:
            self._peers.popitem(last=False)

    def receive(self, sock: socket.socket) -> None:
        """Puts a guard beside a filtered UDP socket that has just been bound, so that the owner reaches it."""
        if _port_of(sock) not in self._guards or sock.getsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT):
            self._divert(self._guard_of(sock))

    def follow_closings(self, events: int = 0) -> None:
        """Frees each port whose last server has been closed."""
        with suppress(BlockingIOError):
            while self._closings >= 0:
                for (watch,) in _EVENT.iter_unpack(os.read(self._closings, 4096)):
                    if port := self._watched.pop(watch, None):
                        self._leave(port, watch)

    def _leave(self, port: _Port, watch: int) -> None:
        guard = self._guards[port]
        guard.servers.remove(watch)
        if guard.servers:
            return self._divert(guard)
        self._selector.unregister(guard.sock)
        self._visitors.forget(guard.sock)
        return self._guards.pop(port).sock.close()

    def _guard_of(self, sock: socket.socket) -> _Guard:
        self.follow_closings()
        if self._closings < 0:
            self._closings = inotify_init()
            self._selector.register(self._closings, selectors.EVENT_READ, self.follow_closings)
        port, watch = _port_of(sock), notify_of_close(self._closings, sock.fileno())
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        if port not in self._guards:
            self._guards[port] = self._open(sock)
        self._watched[watch] = port
        self._guards[port].servers.add(watch)
        return self._guards[port]

    def _open(self, server: socket.socket) -> _Guard:
        with ExitStack() as unless_open:
            sock = unless_open.enter_context(socket.socket(server.family, server.type | socket.SOCK_NONBLOCK))
            # The kernel chooses only among sockets that agree in all of this.
            if server.family == socket.AF_INET6:
                sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, only_ipv6(server))
            for option in (socket.SO_REUSEADDR, socket.SO_REUSEPORT, _SO_BINDTOIFINDEX):
                if value := server.getsockopt(socket.SOL_SOCKET, option):
                    sock.setsockopt(socket.SOL_SOCKET, option, value)
            sock.bind(server.getsockname())
            if sock.type == socket.SOCK_STREAM:
                sock.listen(BACKLOG)
            self._divert(guard := _Guard(sock))
            unless_open.pop_all()
        self._selector.register(sock, selectors.EVENT_READ, partial(self._visit, sock))
        return guard

    def _visit(self, sock: socket.socket, events: int) -> None:
        self.follow_closings()
        if sock.fileno() >= 0:
            self._visitors.admit(sock)

    def _divert(self, guard: _Guard) -> None:
        """The kernel numbers a port's sockets as they come: by `listen` in TCP, and by `bind` in UDP."""
        number = 0 if guard.sock.type == socket.SOCK_STREAM else 1
        cookies.divert_strangers(guard.sock, self._cookie, guard.peers, number, len(guard.servers) or 1)


def _port_of(sock: socket.socket) -> _Port:
    return sock.family, sock.type, own_address(sock)
