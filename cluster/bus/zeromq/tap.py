"""Copies the chosen messages that a process sends to the unix socket of a reader, such as `logs --journal --follow`.

The copies are not masked, so they never go to a file. A process never waits for a reader: what does not fit is left
out, and the reader notices that from the journal.
"""

import asyncio
import socket
from functools import lru_cache

from cluster.base.framing import encode_frame
from cluster.bus.message_filter import MessageFilter
from cluster.proc.platform.sockets import nonblocking_unix_socket

MAX_TAPS = 8
"""So many readers may capture at a time."""
MAX_BACKLOG = 4 << 20
"""A process keeps this many bytes for a reader that lags."""
RETRY = 0.005
"""A process tries to pass on its backlog at this interval, in seconds."""


class Tap:
    def __init__(self, path: str, wanted: MessageFilter) -> None:
        self.wants = lru_cache(4096)(wanted.has_message)
        self._path = path
        self._socket: socket.socket | None = None
        self._backlog = bytearray()

    def copy(self, frame: bytes, loop: asyncio.AbstractEventLoop) -> None:
        if len(self._backlog) + len(frame) > MAX_BACKLOG:
            return
        is_retrying = bool(self._backlog)
        self._backlog += encode_frame(frame)
        if not is_retrying:
            self._write(loop)

    def _write(self, loop: asyncio.AbstractEventLoop) -> None:
        if not self._backlog:
            return  # it was closed meanwhile
        try:
            if self._socket is None:
                self._socket = nonblocking_unix_socket()
                self._socket.connect(self._path)
            del self._backlog[: self._socket.send(self._backlog)]
        except BlockingIOError:
            pass
        except OSError:  # the reader has ended, and the supervisor is about to say so
            self.close()
        if self._backlog:
            loop.call_later(RETRY, self._write, loop)

    def close(self) -> None:
        self._backlog.clear()
        if self._socket is not None:
            self._socket.close()
            self._socket = None
