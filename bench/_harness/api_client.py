"""The light client of the comparison with Kubernetes. It sends prepared requests and reads only the head of an answer.

It uses no event loop, so that it takes as little as possible of the cores that it shares with the servers.
"""

import select
import socket
import time
from collections.abc import Iterator
from contextlib import ExitStack

from bench._harness.api_loads import Batch, Timing
from bench.api_load import CHUNKED, HEAD_END, LAST_CHUNK, LENGTH, ServerAddress
from cluster.base.errors import UsageError

PATIENCE = 240.0
"""Seconds without any answer after which the client gives up."""
RECORD = 1 << 14
"""The most bytes of one TLS record. A read of this size leaves nothing in OpenSSL's buffer, where epoll misses it."""


class _Connection:
    def __init__(self, place: ServerAddress, stack: ExitStack) -> None:
        plain = stack.enter_context(socket.create_connection((place.host, place.port), PATIENCE))
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = stack.enter_context(place.context().wrap_socket(plain, server_hostname=place.host))
        self._head = b""
        self._left: int | None = None
        """The bytes of the body that are still to come, None before the body, and -1 for a body in chunks."""
        self._tail = b""

    def read(self) -> bool:
        """Reads one TLS record, and returns whether it has completed an answer. Raises UsageError for a refusal."""
        data = self.socket.recv(RECORD)
        if not data:
            raise UsageError("the server has closed a connection", place="bench api", status=1)
        if self._left is None:
            head, found, data = (self._head + data).partition(HEAD_END)
            self._head = b"" if found else head
            if not found:
                return False
            if head[9:10] != b"2":
                answer = f"{head[9:12].decode()} {data[:300].decode(errors='replace').strip()}"
                raise UsageError(f"a request was answered {answer}", place="bench api", status=1)
            head = head.lower()
            self._left = -1 if CHUNKED in head else int(head.partition(LENGTH)[2].partition(b"\r\n")[0])
        if self._left < 0:
            self._tail = (self._tail + data[-16:])[-16:]
            is_complete = self._tail.endswith(b"\r\n" + LAST_CHUNK)  # JSON has no carriage return of its own
        else:
            self._left -= len(data)
            is_complete = self._left == 0
        if is_complete:
            self._left, self._tail = None, b""
        return is_complete


class Client:
    """Connections to one server, which stay open until `stack` is closed."""

    def __init__(self, place: ServerAddress, connections: int, stack: ExitStack) -> None:
        self._place = place
        opened = [_Connection(place, stack) for _ in range(connections)]
        self._connections = {each.socket.fileno(): each for each in opened}
        self._poll = stack.enter_context(select.epoll())
        for each in opened:
            each.socket.sendall(place.request("GET", "/version"))  # any session tickets of TLS come before this answer
            while not each.read():
                pass
            self._poll.register(each.socket, select.EPOLLIN)

    def send(self, batch: Batch) -> Timing:
        """Returns when all requests are answered. Each of the batch's callers has a connection."""
        requests = [self._place.request(each.method, each.path, each.body) for each in batch.requests]
        began, used = time.perf_counter(), time.process_time()
        self._send_all(iter(requests), batch.callers)
        return Timing(time.perf_counter() - began, time.process_time() - used, "")

    def _send_all(self, left: Iterator[bytes], callers: int) -> None:
        waiting = 0
        for connection, first in zip(list(self._connections.values())[:callers], left, strict=False):
            connection.socket.sendall(first)
            waiting += 1
        while waiting:
            events = self._poll.poll(PATIENCE)
            if not events:
                raise UsageError(f"no answer came within {PATIENCE:g} s", place="bench api", status=1)
            for number, _ in events:
                connection = self._connections[number]
                if not connection.read():
                    continue
                if (request := next(left, None)) is None:
                    waiting -= 1
                else:
                    connection.socket.sendall(request)
