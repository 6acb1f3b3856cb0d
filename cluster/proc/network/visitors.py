"""Relays what the owner's programs send to a pod's own address on `loopback`: they have no cookie (guards.py)."""

import errno
import selectors
import socket
from collections import OrderedDict
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from cluster.proc.network import cookies
from cluster.proc.network.accounts import Accounts
from cluster.proc.network.ports import bind_source
from cluster.proc.network.sockets import MAPPED, MAX_DATAGRAM, SocketAddress, own_address, reset

CHUNK = 256 * 1024
MAX_SESSIONS = 256
"""Clients of UDP. Beyond it the least recent one is forgotten."""


@dataclass(eq=False, slots=True)
class _End:
    """One of the two sockets of a relayed connection. `unsent` is what it still has to send."""

    sock: socket.socket
    unsent: bytes = b""
    has_ended: bool = False
    events: int = 0
    other: _End = field(init=False)


class Visitors:
    def __init__(self, selector: selectors.BaseSelector, cookie: bytes) -> None:
        self._selector = selector
        self._cookie = cookie
        self._accounts = Accounts()
        self._ends: set[_End] = set()
        self._sessions: OrderedDict[tuple[socket.socket, SocketAddress], socket.socket] = OrderedDict()
        self._own: dict[socket.socket, tuple[int, SocketAddress, SocketAddress]] = {}
        """The type and both ends of each socket that leads to a server. It reaches the guard again if the server has
        stopped listening. Its own end is not enough, since the kernel gives one port to clients of several servers."""

    def close(self) -> None:
        """Closes only descriptors, so a forked child may call it."""
        self._accounts.close()
        for sock in (*(end.sock for end in self._ends), *self._sessions.values()):
            sock.close()

    def admit(self, guard: socket.socket) -> None:
        """Takes the connection or the datagram that waits at a guard."""
        with suppress(OSError):
            if guard.type == socket.SOCK_STREAM:
                client, address = guard.accept()
                self._relay(client, address[:2])
            else:
                data, address = guard.recvfrom(MAX_DATAGRAM)
                if self._is_welcome(guard, address[:2]):
                    self._session(guard, address[:2]).send(data)

    def forget(self, guard: socket.socket) -> None:
        for key in [key for key in self._sessions if key[0] is guard]:
            self._end_session(self._sessions.pop(key))

    def _is_welcome(self, sock: socket.socket, client: SocketAddress) -> bool:
        is_own = (sock.type, (client[0].removeprefix(MAPPED), client[1]), own_address(sock)) in self._own.values()
        return not is_own and self._accounts.is_ours(sock, client)

    def _dial(self, at: socket.socket, client: SocketAddress) -> socket.socket:
        """Returns a socket with the client's address that leads to the server whose guard it has reached `at`."""
        to = own_address(at)
        sock = socket.socket(socket.AF_INET6 if ":" in to[0] else socket.AF_INET, at.type | socket.SOCK_NONBLOCK)
        try:
            bind_source(sock, client[0].removeprefix(MAPPED))
            if (error := cookies.connect(sock, to, self._cookie)) not in (0, errno.EINPROGRESS):
                raise OSError(error, "")
        except OSError:
            sock.close()
            raise
        self._own[sock] = sock.type, own_address(sock), to
        return sock

    def _relay(self, client: socket.socket, address: SocketAddress) -> None:
        try:
            if not self._is_welcome(client, address):
                raise PermissionError
            near, far = _End(client), _End(self._dial(client, address))
        except OSError:
            return reset(client)
        near.other, far.other = far, near
        for end in (near, far):
            end.sock.setblocking(False)
            end.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._ends.add(end)
            self._watch(end)
        return None

    def _pump(self, end: _End, events: int) -> None:
        if end not in self._ends:  # by what was handled just before
            return
        try:
            if events & selectors.EVENT_WRITE and end.unsent:
                _flush(end)
            if events & selectors.EVENT_READ and end.events & selectors.EVENT_READ:
                _pass_on(end)
        except OSError:
            self._finish(end, broken=True)
        else:
            if end.has_ended and end.other.has_ended:
                self._finish(end, broken=False)
            else:
                self._watch(end)
                self._watch(end.other)

    def _watch(self, end: _End) -> None:
        events = selectors.EVENT_WRITE if end.unsent else 0
        if not end.has_ended and not end.other.unsent:
            events |= selectors.EVENT_READ
        self._set_events(end, events)

    def _set_events(self, end: _End, events: int) -> None:
        if events != end.events and end.events:
            self._selector.unregister(end.sock)
        if events != end.events and events:
            self._selector.register(end.sock, events, partial(self._pump, end))
        end.events = events

    def _finish(self, end: _End, *, broken: bool) -> None:
        for each in (end, end.other):
            self._set_events(each, 0)
            self._ends.remove(each)
            self._own.pop(each.sock, None)
            if broken:
                reset(each.sock)
            each.sock.close()

    def _session(self, guard: socket.socket, client: SocketAddress) -> socket.socket:
        def answer(events: int) -> None:
            with suppress(OSError):
                guard.sendto(sock.recv(MAX_DATAGRAM), client)

        if (guard, client) not in self._sessions:
            sock = self._sessions[guard, client] = self._dial(guard, client)
            self._selector.register(sock, selectors.EVENT_READ, answer)
        if len(self._sessions) > MAX_SESSIONS:
            self._end_session(self._sessions.popitem(last=False)[1])
        self._sessions.move_to_end((guard, client))
        return self._sessions[guard, client]

    def _end_session(self, sock: socket.socket) -> None:
        self._selector.unregister(sock)
        del self._own[sock]
        sock.close()


def _pass_on(end: _End) -> None:
    with suppress(BlockingIOError):
        end.other.unsent = end.sock.recv(CHUNK)
        end.has_ended = not end.other.unsent
        if end.has_ended:
            end.other.sock.shutdown(socket.SHUT_WR)
        else:
            _flush(end.other)


def _flush(end: _End) -> None:
    with suppress(BlockingIOError):
        end.unsent = end.unsent[end.sock.send(end.unsent, socket.MSG_NOSIGNAL) :]
