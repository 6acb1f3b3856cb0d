"""Carries the bytes of one TCP connection between the client's socket and the server's."""

from __future__ import annotations

import asyncio
import math
import select
import socket
import struct
import time
from collections.abc import Callable, Sequence

from cluster._world.faults import HalfOpen
from nodes._network.datapath.http_faults import Aborted, HttpFilter
from nodes._network.datapath.shaping import BACK, FORTH, Flow, Stream

CHUNK = 64 * 1024
WINDOW = 512 * 1024
"""Bytes of one direction that faults hold back before the sender has to wait."""
_now = time.monotonic
"""uvloop's own clock counts whole milliseconds, by which a delay would end up to one of them too soon."""


def reset(sock: socket.socket) -> None:
    """Close it so that its peer gets a RST."""
    if sock.fileno() >= 0:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        sock.close()


class Readers:
    """Calls back for readable sockets. An epoll of its own, so that the event loop is entered once for many."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self._epoll = select.epoll()
        self._callbacks: dict[int, Callable[[], None]] = {}
        self.loop.add_reader(self._epoll.fileno(), self._dispatch)

    def add(self, sock: socket.socket, callback: Callable[[], None]) -> None:
        """The callback may find nothing to read."""
        if sock.fileno() not in self._callbacks:
            self._epoll.register(sock, select.EPOLLIN)
        self._callbacks[sock.fileno()] = callback

    def remove(self, sock: socket.socket) -> None:
        if self._callbacks.pop(sock.fileno(), None) is not None:
            self._epoll.unregister(sock)

    def _dispatch(self) -> None:
        find = self._callbacks.get
        for fd, _ in self._epoll.poll(0, 256):
            if (callback := find(fd)) is not None:
                callback()


class Relay:
    """`handshake`: the seconds that connecting should have taken, which the first bytes wait instead."""

    def __init__(
        self,
        readers: Readers,
        client: socket.socket,
        server: socket.socket,
        flow: Flow,
        handshake: float,
        on_close: Callable[[Relay], None],
    ) -> None:
        self.readers = readers
        self.flow = flow
        self._on_close = on_close
        start = _now() + handshake
        self._pipes = [
            _Pipe(self, client, server, Stream(flow, FORTH, start)),
            _Pipe(self, server, client, Stream(flow, BACK, start)),
        ]
        self._pipes[BACK].reverse, self._pipes[FORTH].reverse = self._pipes
        self._half_open: HalfOpen | None = None
        self._unanswered = False
        self.reads_http = False

    def read_http(self, filters: Sequence[HttpFilter]) -> None:
        """Sends all further bytes through a filter for each direction. Call `follow_rules` next."""
        self.reads_http = True
        for pipe, each in zip(self._pipes, filters, strict=True):
            pipe.filter = None if pipe.ended else each

    def follow_rules(self) -> None:
        """At the start, and whenever the rules have changed."""
        self.flow.rules_changed()
        if self._half_open is not None:
            self._reset_if_noticed()
        elif (broken := self.flow.broken_by()) is None:
            for pipe in self._pipes:
                pipe.follow_rules()
        elif isinstance(broken[0], HalfOpen):
            self._leave_half_open(broken[0], self._pipes[broken[1]])
        else:
            self.close(abort=True)

    def lose_power(self, direction: int) -> None:
        """The sender of this direction is about to be killed by a power cut. Its kernel closes the connection as usual,
        which would make a part of an answer look whole. So the other side gets a reset in place of that end."""
        if self._pipes and not self._pipes[direction].ended:
            self._pipes[direction].was_reset = True

    def pipe_ended(self) -> None:
        if all(pipe.done for pipe in self._pipes):
            self.close(abort=False)

    def close(self, *, abort: bool) -> None:
        pipes, self._pipes = self._pipes, []
        for pipe in pipes:
            pipe.stop()
        for pipe in pipes:
            if abort:
                reset(pipe.source)
            pipe.source.close()
        if pipes:
            self._on_close(self)

    def _leave_half_open(self, rule: HalfOpen, left: _Pipe) -> None:
        self._half_open = rule
        for pipe in self._pipes:
            pipe.stop()
        reset(left.sink)
        self.readers.add(left.source, lambda: self._discard(left.source))

    def _discard(self, sock: socket.socket) -> None:
        try:
            self._unanswered = bool(sock.recv(CHUNK))
        except BlockingIOError:
            return
        except OSError:
            self._unanswered = False
        if self._unanswered:
            self._reset_if_noticed()
        else:
            self.close(abort=True)

    def _reset_if_noticed(self) -> None:
        if self._unanswered and all(rule != self._half_open for found in self.flow.effects for rule, _ in found):
            self.close(abort=True)


class _Pipe:
    """One direction. Without faults and without a backlog, bytes go straight from `source` to `sink`."""

    reverse: _Pipe

    def __init__(self, relay: Relay, source: socket.socket, sink: socket.socket, stream: Stream) -> None:
        self.source = source
        self.sink = sink
        self.stream = stream
        self.done = False
        self.filter: HttpFilter | None = None
        self._relay = relay
        self._loop = relay.readers.loop
        self._backlog = bytearray()
        self._straight = False
        self.ended = False
        self.was_reset = False
        self._waits_to_write = False
        self._timer: asyncio.TimerHandle | None = None

    def follow_rules(self) -> None:
        if self._straight:  # nothing waits
            self._straight = not any(self._relay.flow.effects) and self.filter is None
        else:
            self.stream.rules_changed(_now())
            self.advance()

    def _read(self) -> None:
        try:
            data = self.source.recv(CHUNK)
        except BlockingIOError:
            return
        except OSError:
            data, self.was_reset = b"", True
        if data and self._straight:
            sent = self._write(data)
            if sent == len(data):
                return
            self._backlog += data[sent:]
        else:
            self.ended = not data
            if not self._straight:
                (self.filter or self.stream).put(data)
        self.advance()

    def _write(self, data: bytes | bytearray) -> int:
        try:
            return self.sink.send(data)
        except BlockingIOError:
            return 0
        except OSError:
            # What the sink's peer sent before its reset still goes the other way, and the reset after it.
            self.reverse.was_reset = True
            self.stop()
            if self.reverse.done:
                self._relay.close(abort=True)
            return len(data)

    def advance(self) -> None:
        """Deliver what is due, and wait for whatever lets it go on."""
        if self.done:
            return
        self._stop_waiting()
        now = _now()
        try:
            for piece in self.filter.take(now) if self.filter else ():
                self.stream.put(piece)
        except Aborted:
            self._relay.close(abort=True)
            return
        held_until = self.filter.wake_at if self.filter else math.inf
        self._backlog += b"".join(self.stream.take(now))
        if self._backlog:
            del self._backlog[: self._write(self._backlog)]
        idle = self.stream.is_empty and not self._backlog and held_until == math.inf
        if self.done:
            return
        if idle and self.ended:
            self._finish()
            return
        self._straight = idle and not any(self._relay.flow.effects) and self.filter is None
        if self.ended or self._backlog or self.stream.size >= WINDOW or held_until < math.inf:
            self._relay.readers.remove(self.source)
        else:
            self._relay.readers.add(self.source, self._read)
        if self._backlog:
            self._waits_to_write = True
            self._loop.add_writer(self.sink.fileno(), self.advance)
        elif (wake_at := min(self.stream.wake_at, held_until)) < math.inf:
            self._timer = self._loop.call_later(max(wake_at - now, 0.001), self.advance)

    def _finish(self) -> None:
        self.stop()
        if self.was_reset:
            self._relay.close(abort=True)
            return
        try:
            self.sink.shutdown(socket.SHUT_WR)
        except OSError:
            pass  # it was reset, which the other direction finds
        self._relay.pipe_ended()

    def stop(self) -> None:
        self.done = True
        self._relay.readers.remove(self.source)
        self._stop_waiting()

    def _stop_waiting(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._waits_to_write:
            self._loop.remove_writer(self.sink.fileno())
            self._waits_to_write = False
