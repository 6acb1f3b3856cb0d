"""Carries the bytes of one TCP connection between the client's socket and the server's."""

import asyncio
import math
import select
import socket
import time
from collections.abc import Callable, Collection, Sequence
from functools import partial

from cluster.faults.rules import HalfOpen
from cluster.proc.network.sockets import reset
from nodes.network.datapath.http_faults import Aborted, HttpFilter
from nodes.network.datapath.shaping import BACK, FORTH, Flow, Stream
from nodes.network.datapath.silence import Silence, set_probing

CHUNK = 64 * 1024
WINDOW = 512 * 1024
"""Bytes of one direction that faults hold back before the sender has to wait."""
_UNTIL_KILLED = 1.0
"""Seconds for which the programs of a machine may outlive the news of its power cut."""
_PROBING_SECONDS = 1.5
_now = time.monotonic
"""uvloop's own clock counts whole milliseconds, by which a delay would end up to one of them too soon."""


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
        silence: Silence | None = None,
    ) -> None:
        self.readers = readers
        self.silence = silence or Silence(lambda *_: None)
        self.flow = flow
        self._on_close = on_close
        start = _now() + handshake
        self._pipes = [
            _Pipe(self, client, server, Stream(flow, FORTH, start)),
            _Pipe(self, server, client, Stream(flow, BACK, start)),
        ]
        self._pipes[BACK].reverse, self._pipes[FORTH].reverse = self._pipes
        self.reads_http = False

    def read_http(self, filters: Sequence[HttpFilter]) -> None:
        """Sends all further bytes through a filter for each direction. Call `follow_rules` next."""
        self.reads_http = True
        for pipe, each in zip(self._pipes, filters, strict=True):
            pipe.filter = None if pipe.ended else each

    def follow_rules(self) -> None:
        """At the start, and whenever the rules have changed."""
        self.flow.rules_changed()
        if (broken := self.flow.broken_by()) is None:
            self._follow_cuts()
            for pipe in self._pipes:
                pipe.follow_rules()
        elif isinstance(broken[0], HalfOpen):
            self.abandon(self._pipes[broken[1]], partial(self._is_without, broken[0]))
        else:
            self.close(abort=True)

    def _follow_cuts(self) -> None:
        for direction, pipe in enumerate(self._pipes):
            if self.flow.is_cut(direction, count=False):
                pipe.cut(partial(self._count_hit, direction))
            else:
                pipe.mend()

    def _count_hit(self, direction: int) -> None:
        self.flow.is_cut(direction)

    def _is_without(self, rule: HalfOpen) -> bool:
        return self._is_open() and all(each != rule for effects in self.flow.effects for each, _ in effects)

    def _is_open(self) -> bool:
        self.flow.rules_changed()
        return not self.flow.is_cut(FORTH) and not self.flow.is_cut(BACK)

    def lose_power(self, senders: Collection[int], has_power: Callable[[], bool]) -> None:
        """A machine on the way is about to lose power, and with it the senders of these directions. The kernel closes
        their sockets as usual, of which the others must learn nothing."""
        for direction, pipe in enumerate(self._take_pipes()):
            if direction in senders:
                self.readers.loop.call_later(_UNTIL_KILLED, reset, pipe.source)
            else:
                self.silence.abandon(pipe.source, lambda: has_power() and self._is_open())

    def abandon(self, left: _Pipe, is_answered: Callable[[], bool] | None = None) -> None:
        """Ends the connection for the receiver of this direction, without a word to its sender."""
        self._take_pipes()
        reset(left.sink)
        self.silence.abandon(left.source, is_answered or self._is_open)

    def pipe_ended(self) -> None:
        if all(pipe.done for pipe in self._pipes):
            self.close(abort=False)

    def close(self, *, abort: bool) -> None:
        for pipe in self._take_pipes():
            if abort:
                reset(pipe.source)
            pipe.source.close()

    def _take_pipes(self) -> list[_Pipe]:
        """Ends the relay, and returns its pipes, whose sockets are still open."""
        pipes, self._pipes = self._pipes, []
        for pipe in pipes:
            pipe.stop()
            pipe.release()
        if pipes:
            self._on_close(self)
        return pipes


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
        self._is_cut = False
        self.has_carried = False
        """Whether it has read anything since its last cut."""
        self._probing: asyncio.TimerHandle | None = None

    def cut(self, on_segment: Callable[[], None]) -> None:
        if not self._is_cut:
            self._is_cut = True
            self._stop_probing()
            self._relay.silence.deafen(self.source, on_segment)
            self._relay.silence.mute(self.sink, True)

    def mend(self) -> None:
        """The sender may have given up during the cut. Then the data path must not answer keepalives in its name."""
        if self._is_cut:
            self.release()
            self.has_carried = not self.stream.is_empty
            set_probing(self.source, True)
            self._probing = self._loop.call_later(_PROBING_SECONDS, self._stop_probing)

    def release(self) -> None:
        self._stop_probing()
        if self._is_cut:
            self._is_cut = False
            self._relay.silence.let_hear(self.source)
            self._relay.silence.mute(self.sink, False)

    def _stop_probing(self) -> None:
        if self._probing is not None:
            self._probing.cancel()
            self._probing = None
            set_probing(self.source, False)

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
            if self._probing is not None and not self.has_carried and not self.reverse.has_carried:
                self._relay.abandon(self.reverse)  # only the probe has drawn this reset
                return
        self.has_carried = True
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
