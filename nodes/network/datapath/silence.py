"""Makes the data path's end of a TCP connection as silent as a peer behind a pulled cable.

A *deaf* socket discards all that arrives, so it acknowledges nothing. The program at the other end then meets its own
kernel's retransmissions, keepalives and TCP_USER_TIMEOUT. A *mute* socket hears, but nothing that it sends arrives.
"""

import asyncio
import socket
import struct
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from cluster.proc.network.sockets import reset

Mute = Callable[[socket.socket, bool], None]
MAX_ABANDONED = 8192
"""Connections whose other end is lost. Beyond it the oldest is reset."""
_POLL_SECONDS = 0.05
_IP_MINTTL, _SO_MEMINFO = 21, 55
_UNREACHED_TTL = 255
"""Linux discards a segment with a lower TTL before TCP sees it. Unlike a socket filter, that needs no privilege."""
_DROPS = struct.Struct("32xI")


def set_probing(sock: socket.socket, is_on: bool) -> None:
    """Has the kernel ask within a second whether the peer still knows the connection. If not, reading fails."""
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, is_on)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)


def _drops(sock: socket.socket) -> int:
    return int(_DROPS.unpack(sock.getsockopt(socket.SOL_SOCKET, _SO_MEMINFO, _DROPS.size))[0])


@dataclass(slots=True)
class _Deafness:
    drops: int
    on_segment: Callable[[], None]


class Silence:
    """The deaf sockets. The kernel only counts what they discard, so that is looked up every few milliseconds."""

    def __init__(self, mute: Mute) -> None:
        self.mute = mute
        self._deaf: dict[socket.socket, _Deafness] = {}
        self._abandoned: dict[socket.socket, None] = {}
        self._timer: asyncio.TimerHandle | None = None

    def deafen(self, sock: socket.socket, on_segment: Callable[[], None]) -> None:
        """Calls back soon after the socket has discarded something."""
        self._deaf[sock] = _Deafness(_drops(sock), on_segment)
        sock.setsockopt(socket.IPPROTO_IP, _IP_MINTTL, _UNREACHED_TTL)
        self._poll_later()

    def let_hear(self, sock: socket.socket) -> None:
        if self._deaf.pop(sock, None) is not None:
            sock.setsockopt(socket.IPPROTO_IP, _IP_MINTTL, 0)

    def abandon(self, sock: socket.socket, is_answered: Callable[[], bool]) -> None:
        """Takes over a socket whose connection the far end has forgotten. Its peer learns that by a reset, in answer to
        the first segment that it sends while `is_answered`."""
        self.mute(sock, True)
        self.deafen(sock, partial(self._answer, sock, is_answered))
        self._abandoned[sock] = None
        if len(self._abandoned) > MAX_ABANDONED:
            self._answer(next(iter(self._abandoned)), lambda: True)

    def _answer(self, sock: socket.socket, is_answered: Callable[[], bool]) -> None:
        if is_answered():
            del self._abandoned[sock], self._deaf[sock]
            self.mute(sock, False)
            reset(sock)

    def poll(self) -> None:
        """Call it before a fault ends, so that what came during the fault is not taken for later."""
        for sock, deafness in list(self._deaf.items()):
            before, deafness.drops = deafness.drops, _drops(sock)
            if deafness.drops != before:
                deafness.on_segment()

    def _poll_later(self) -> None:
        if self._timer is None and self._deaf:
            self._timer = asyncio.get_running_loop().call_later(_POLL_SECONDS, self._on_timer)

    def _on_timer(self) -> None:
        self._timer = None
        self.poll()
        self._poll_later()
