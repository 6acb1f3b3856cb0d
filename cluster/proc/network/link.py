"""The interceptor's connection to the data path. Nothing here waits for a data path that is away."""

import errno
import os
import select
import selectors
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from cluster.proc.layout import CONTAINER_SOCKET, CONTROL_SOCKET
from cluster.proc.platform.sockets import nonblocking_unix_socket, peer_pid
from cluster.proc.syscalls import set_timer, timerfd_create
from cluster.supervisor.control_protocol import FrameReader, Message, encode_frame
from cluster.supervisor.os_process import is_stopped

NAME = "network"
"""What the supervisor calls the process of the data path."""
TIMEOUT = 5.0
"""Seconds for an answer of the data path, which are enough for it to start again."""
TICK = 0.1
"""Seconds between two tries to reach it."""
UNREACHABLE: Message = {"errno": errno.ENETUNREACH}


def start_request(path: Path) -> Message:
    """Returns the arguments of the supervisor's `daemon` that start the data path of `path`, unless it runs."""
    config = {"socket": str(path), "container_socket": str(path.with_name(CONTAINER_SOCKET))}
    return {"name": NAME, "target": "nodes.network.datapath.component:run", "config": config}


class _Question(NamedTuple):
    frame: bytes
    on_answer: Callable[[Message], None]
    deadline: float


class Link:
    """A connection to the data path that is opened again when needed. `greeting` returns the frames with which each new
    connection begins."""

    def __init__(self, selector: selectors.BaseSelector, path: Path, greeting: Callable[[], list[Message]]) -> None:
        self._selector = selector
        self._path = path
        self._greeting = greeting
        self._sock: socket.socket | None = None
        self._reader = FrameReader()
        self._unsent = b""
        self._questions: dict[int, _Question] = {}
        self._count = 0
        self._given_up = False
        """Whether a question has timed out since the last sign of life. Further ones then fail at once."""
        self._timer = -1
        self._ticking = False

    def close(self) -> None:
        """Closes only descriptors, so a forked child may call it."""
        if self._sock is not None:
            self._sock.close()
        if self._timer >= 0:
            os.close(self._timer)
        self._sock, self._timer = None, -1

    def tell(self, message: Message) -> None:
        """Sends a message that needs no answer. It is lost if no data path runs."""
        if self._sock is not None or self._connect():
            self._send(encode_frame(message))

    def ask(self, request: Message, on_answer: Callable[[Message], None]) -> None:
        """Calls back later with the answer, or with UNREACHABLE. A data path that starts meanwhile is asked again."""
        if self._sock is None and not self._connect():
            self._have_started()
        if self._given_up:
            on_answer(UNREACHABLE)
            return
        self._count += 1
        frame = encode_frame({**request, "req": self._count})
        self._questions[self._count] = _Question(frame, on_answer, time.monotonic() + TIMEOUT)
        self._send(frame)
        self._tick_soon()

    def tell_and_wait(self, message: Message) -> None:
        """Returns when the data path has acted on the message, or at once if it is dead or stopped."""
        if self._sock is None and not self._connect():
            return
        answers: list[Message] = []
        end = time.monotonic() + TIMEOUT
        self.ask(message, answers.append)
        while not answers and (sock := self._sock) is not None and time.monotonic() < end:
            if is_stopped(peer_pid(sock)):
                return
            poll = select.poll()
            poll.register(sock, select.POLLIN)
            poll.poll(TICK * 1000)
            self._receive(0)

    def reconnect(self) -> None:
        self._disconnect()
        self._connect()

    def _connect(self) -> bool:
        sock = nonblocking_unix_socket()
        if sock.connect_ex(str(self._path)):
            sock.close()
            return False
        self._sock, self._reader, self._given_up = sock, FrameReader(), False
        self._selector.register(sock, selectors.EVENT_READ, self._receive)
        self._send(b"".join([*map(encode_frame, self._greeting()), *(q.frame for q in self._questions.values())]))
        return True

    def _disconnect(self) -> None:
        if self._sock is not None:
            self._selector.unregister(self._sock)
            self._sock.close()
        self._sock, self._unsent = None, b""

    def _have_started(self) -> None:
        """Asks the supervisor to start the data path. Proxies do that too, but a cluster may have none."""
        with suppress(OSError), nonblocking_unix_socket() as supervisor:
            supervisor.connect(str(self._path.with_name(CONTROL_SOCKET)))
            supervisor.send(encode_frame({"op": "daemon", "req": 1, **start_request(self._path)}))

    def _send(self, data: bytes) -> None:
        if self._sock is None:
            return
        self._unsent += data
        try:
            self._unsent = self._unsent[self._sock.send(self._unsent) :]
        except BlockingIOError:
            pass
        except OSError:
            self._disconnect()
        if self._unsent:
            self._tick_soon()

    def _receive(self, events: int) -> None:
        if self._sock is None:  # it has ended by what was handled just before
            return
        try:
            data = self._sock.recv(1 << 16)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        if not data:
            self._disconnect()
            return
        self._given_up = False
        if self._unsent:
            self._send(b"")
        for answer in self._reader.feed(data):
            if (question := self._questions.pop(answer["req"], None)) is not None:
                question.on_answer(answer.get("ok") or UNREACHABLE)

    def _tick_soon(self) -> None:
        if self._timer < 0:
            self._timer = timerfd_create()
            self._selector.register(self._timer, selectors.EVENT_READ, self._tick)
        if not self._ticking:
            self._ticking = True
            set_timer(self._timer, TICK)

    def _tick(self, events: int) -> None:
        os.read(self._timer, 8)
        self._ticking = False
        if self._sock is not None:
            self._receive(0)  # after a long pause of this process, answers may be there that are not late
            self._send(b"")
        elif self._questions and not self._connect():
            self._have_started()
        now = time.monotonic()
        for number in [number for number, question in self._questions.items() if question.deadline < now]:
            self._given_up = True
            self._questions.pop(number).on_answer(UNREACHABLE)
        if self._questions:
            self._tick_soon()
