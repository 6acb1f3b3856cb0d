"""The connection to one peer on the bus: its DEALER, and the messages that wait until it is connected."""

import asyncio
import socket
from collections import deque
from collections.abc import Callable
from typing import Any

import zmq

from cluster.bus.zeromq.local_end import LocalEnd
from cluster.bus.zeromq.network_state import PeerAddress
from cluster.faults.rules import Link
from cluster.proc.network.ports import is_taken

QUEUE = 1000
"""Most messages that a socket holds (high-water mark), or that wait for a connection or for `listen`."""
SHARED_QUEUE = 50_000
"""The same for a socket from or to a pack."""
HOLD = 0.2
"""Seconds that a message waits for a peer that does not listen; then it is lost."""
_HOLD_FOR_LISTENER = 5.0
"""The same for a peer that listens. It is not down, and on a busy machine a handshake can take seconds."""
RECONNECT = (10, 100)
"""First and longest wait between attempts to connect, in ms."""
NOBLOCK = int(zmq.NOBLOCK)

QueuedFrame = tuple[bytes, str, int, "Outlet"]
"""A frame with its kind, id and way, for the journal."""


class PeerSocket:
    __slots__ = (
        *("bus", "_fd", "_loop", "_push", "_queue", "_shut", "_sock", "_timer", "_tracked", "_waiting"),
        *("link", "peer"),
    )

    def __init__(self, bus: LocalEnd, peer: PeerAddress, link: Link, queue: int = QUEUE) -> None:
        self._queue = queue
        self.peer = peer
        self.link = link
        self.bus = bus
        self._loop = bus.loop
        self._shut = False
        self._waiting: deque[QueuedFrame] = deque()
        self._timer: asyncio.TimerHandle | None = None
        self._tracked: deque[tuple[zmq.MessageTracker, int]] = deque()
        """The large frames that ZeroMQ may still hold, with their sizes."""
        self._connect()

    def _connect(self) -> None:
        bus, peer = self.bus, self.peer
        sock = self._sock = bus.context.socket(zmq.DEALER)
        sock.setsockopt(zmq.LINGER, 0)
        sock.setsockopt(zmq.SNDHWM, self._queue)
        sock.setsockopt(zmq.RCVHWM, 1)
        sock.setsockopt(zmq.IMMEDIATE, 1)
        sock.setsockopt(zmq.RECONNECT_IVL, RECONNECT[0])
        sock.setsockopt(zmq.RECONNECT_IVL_MAX, RECONNECT[1])
        source = ""
        if bus.keys is not None:
            sock.setsockopt(zmq.CURVE_SERVERKEY, peer.key)
            sock.setsockopt(zmq.CURVE_PUBLICKEY, bus.keys.public)
            sock.setsockopt(zmq.CURVE_SECRETKEY, bus.keys.secret)
            source = f"{bus.ip}:0;"  # its machine's own address: curve_auth.py names refused peers by it
        sock.connect(f"tcp://{source}{peer.ip}:{peer.port}")
        self._fd = int(sock.getsockopt(zmq.FD))
        # Not pyzmq's Python wrapper, which costs as much as the sending itself.
        self._push: Callable[[bytes, int], Any] = zmq.backend.Socket.send.__get__(sock)

    def unsent_bytes(self) -> int:
        """Returns the size of the frames that have not left this process, as when the peer is paused.

        ZeroMQ says when it is done with a frame only if it was asked at the sending, and only of frames that it does
        not copy, from 64 KiB on. That needs a further thread, so it begins with the first call of this method."""
        self._push = self._push_tracked
        self._forget_sent()
        return sum(size for _, size in self._tracked) + sum(len(queued[0]) for queued in self._waiting)

    def _push_tracked(self, frame: bytes, flags: int) -> None:
        tracker = self._sock.send(frame, flags, copy=False, track=True)
        self._forget_sent()
        if tracker is not None and not tracker.done:
            self._tracked.append((tracker, len(frame)))

    def _forget_sent(self) -> None:
        while self._tracked and self._tracked[0][0].done:
            self._tracked.popleft()

    def reconnect(self) -> None:
        """Gives up the connection to a process that has ended. The messages that wait go on waiting.

        Until ZeroMQ's thread has noticed that end, the old socket would take messages for the next process, and lose
        them."""
        self._loop.remove_reader(self._fd)
        self._sock.close(0)
        self._connect()
        if self._waiting:
            self._flush_when_connected()

    def send(self, frame: bytes, kind: str, id: int, way: SharedWay | None = None) -> None:
        if self._shut:
            _lose(way or self, kind, id, "no such host")
            return
        if self._waiting:
            self._hold(frame, kind, id, way or self)
            return
        try:
            self._push(frame, NOBLOCK)
        except zmq.Again:
            self._hold(frame, kind, id, way or self)

    def _hold(self, frame: bytes, kind: str, id: int, way: Outlet) -> None:
        if len(self._waiting) >= self._queue:
            _lose(way, kind, id, "queue is full")
            return
        self._waiting.append((frame, kind, id, way))
        if self._timer is None:
            self._timer = self._loop.call_later(HOLD, self._give_up, self._loop.time() + _HOLD_FOR_LISTENER)
            self._flush_when_connected()

    def _flush_when_connected(self) -> None:
        self._loop.add_reader(self._fd, self._flush)
        self._loop.call_soon(self._flush)  # the signal may have passed already

    def _flush(self) -> None:
        if self._timer is None:
            return
        while self._waiting:
            if not self._sock.getsockopt(zmq.EVENTS) & zmq.POLLOUT:
                return
            try:
                self._push(self._waiting[0][0], NOBLOCK)
            except zmq.Again:
                return
            self._waiting.popleft()
        self._disarm()

    def _give_up(self, deadline: float) -> None:
        listens = is_taken(socket.SOCK_STREAM, (self.peer.ip, self.peer.port))
        if listens and self._loop.time() < deadline:
            self._timer = self._loop.call_later(HOLD, self._give_up, deadline)
            return
        for _, kind, id, way in self._waiting:
            _lose(way, kind, id, "queue is full" if listens else "host is down")
        self._waiting.clear()
        self._disarm()

    def _disarm(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
            self._loop.remove_reader(self._fd)

    def close(self, linger: int = 0) -> None:
        """`linger`: milliseconds for the messages that were sent to leave."""
        self._shut = True
        self._disarm()
        self._waiting.clear()
        self._sock.close(linger)


class SharedWay:
    """A link from or to a host in a pack: all those between two processes have one socket."""

    __slots__ = ("bus", "_socket", "link", "peer")

    def __init__(self, bus: LocalEnd, peer: PeerAddress, link: Link, socket: PeerSocket) -> None:
        self.peer = peer
        self.link = link
        self.bus = bus
        self._socket = socket

    def send(self, frame: bytes, kind: str, id: int) -> None:
        self._socket.send(frame, kind, id, self)

    def close(self, linger: int = 0) -> None:
        """The socket stays for the others."""


Outlet = PeerSocket | SharedWay


def _lose(way: Outlet, kind: str, id: int, why: str) -> None:
    way.bus.lost(kind, way.link.dst, id, why)
