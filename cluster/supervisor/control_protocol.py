"""The protocol of a cluster's unix sockets, and its connections: blocking, asynchronous, and on a selector.

Messages are msgpack maps in frames (cluster/base/framing.py); no fault affects them. A request is {op, req, ...}, its
answer {req, ok: ...} or {req, error: {message, place, remedy, status}}. Messages without `req` are directives
(`network_state.py`) and events.
"""

import asyncio
import contextlib
import os
import selectors
import socket
import time
from collections import deque
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Literal, cast

from cluster.base import framing
from cluster.base.errors import UsageError
from cluster.bus.wire import WireError, pack, unpack
from cluster.proc.os_errors import explain
from cluster.supervisor.standstill import LOOK_EVERY, StandstillWatch
from cluster.world.in_process import IN_PROCESS

MAX_CONTROL = 64 * 1024 * 1024
"""Bytes of one frame. A connection that announces more is closed."""

Message = dict[str, Any]
STATES: Mapping[str, Literal["running", "paused", "down"]] = {
    "starting": "running",
    "running": "running",
    "stopped": "paused",
}
"""Translates the supervisor's states of a process into those of a `HostStatus`. All others are "down"."""


def encode_frame(message: Mapping[str, Any]) -> bytes:
    return framing.encode_frame(pack(message))


class FrameReader:
    """Bytes in, messages out. WireError for anything else."""

    def __init__(self) -> None:
        self._frames = framing.FrameBuffer(MAX_CONTROL)

    def feed(self, data: bytes) -> list[Message]:
        try:
            messages = [unpack(payload) for payload in self._frames.feed(data)]
        except ValueError as error:
            raise WireError(str(error)) from None
        if any(type(message) is not dict for message in messages):
            raise WireError("a control frame is a map")
        return messages


def error_body(error: Exception) -> Message:
    """An exception as data. Other types than UsageError are named in the message."""
    error = explain(error) or error
    if isinstance(error, UsageError):
        text = error.args[0] if error.args else ""
        return {"message": text, "place": error.place, "remedy": error.remedy, "status": error.status}
    return {"message": f"{type(error).__name__}: {error}", "place": "", "remedy": "", "status": 1}


def error_from(body: Mapping[str, Any]) -> UsageError:
    return UsageError(
        str(body.get("message", "")),
        place=str(body.get("place", "")),
        remedy=str(body.get("remedy", "")),
        status=int(body.get("status", 1)),
    )


def _not_up(path: Path) -> UsageError:
    return UsageError("no cluster is up here", place=str(path.parent.parent), remedy="start it with `up`", status=1)


def call_blocking(path: Path, op: str, *, timeout: float = 30.0, **fields: Any) -> Any:
    """One request on a connection of its own, for callers without an event loop. UsageError if the cluster is not up,
    or from the supervisor; TimeoutError after `timeout` seconds."""
    if path in IN_PROCESS:
        return _result(IN_PROCESS[path].call({"op": op, "req": 1, **fields}))
    with socket.socket(socket.AF_UNIX) as sock:
        sock.settimeout(timeout)
        try:
            sock.connect(str(path))
        except FileNotFoundError, ConnectionRefusedError:
            raise _not_up(path) from None
        sock.sendall(encode_frame({"op": op, "req": 1, **fields}))
        reader = FrameReader()
        watch, end = StandstillWatch(sock), time.monotonic() + timeout
        sock.settimeout(min(timeout, LOOK_EVERY))
        while True:
            try:
                data = sock.recv(1 << 16)
            except TimeoutError:
                if time.monotonic() > end:
                    raise
                watch.look()
                continue
            except ConnectionResetError:
                data = b""
            if not data:
                raise UsageError("the supervisor ended before it answered", place=str(path), status=1)
            for message in reader.feed(data):
                if message.get("req") == 1:
                    return _result(message)


def _result(message: Message) -> Any:
    if "error" in message:
        raise error_from(message["error"])
    return message.get("ok")


class FrameProtocol(asyncio.Protocol):
    """An asyncio protocol with a callback for each message. It closes the connection on malformed data."""

    def __init__(self, on_message: Callable[[Message], None], on_end: Callable[[], None]) -> None:
        self.transport: asyncio.Transport | None = None
        self._on_message = on_message
        self._on_end = on_end
        self._reader = FrameReader()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)  # uvloop's class is no subclass of it

    def data_received(self, data: bytes) -> None:
        try:
            messages = self._reader.feed(data)
        except WireError:
            self.close()
            return
        for message in messages:
            self._on_message(message)

    def connection_lost(self, exc: Exception | None) -> None:
        self.transport = None
        self._on_end()

    def send(self, message: Mapping[str, Any]) -> None:
        """The message is dropped if the connection has ended."""
        if self.transport is not None:
            self.transport.write(encode_frame(message))

    def close(self) -> None:
        if self.transport is not None:
            self.transport.abort()


class ControlClient:
    """An asynchronous connection to the supervisor, for many requests at once."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._waiting: dict[int, asyncio.Future[Message]] = {}
        self._next = 0
        self.protocol = FrameProtocol(self._receive, self._ended)

    @classmethod
    async def open(cls, path: Path) -> ControlClient:
        """UsageError if the cluster is not up."""
        client = cls(path)
        loop = asyncio.get_running_loop()
        try:
            await loop.create_unix_connection(lambda: client.protocol, str(path))
        except FileNotFoundError, ConnectionRefusedError:
            raise _not_up(path) from None
        return client

    async def call(self, op: str, **fields: Any) -> Any:
        """The answer. UsageError from the supervisor, or if it ends or is stopped before it answers."""
        if self.protocol.transport is None:
            raise _not_up(self._path)
        watch = StandstillWatch(self.protocol.transport.get_extra_info("socket"))
        self._next += 1
        req = self._next
        future: asyncio.Future[Message] = asyncio.get_running_loop().create_future()
        self._waiting[req] = future
        self.protocol.send({"op": op, "req": req, **fields})
        try:
            return _result(await watch.wait(future))
        finally:
            self._waiting.pop(req, None)

    def _receive(self, message: Message) -> None:
        future = self._waiting.get(message.get("req", 0))
        if future is not None and not future.done():
            future.set_result(message)

    def _ended(self) -> None:
        for future in self._waiting.values():
            if not future.done():
                with contextlib.suppress(asyncio.InvalidStateError):
                    future.set_exception(
                        UsageError("the supervisor ended before it answered", place=str(self._path), status=1)
                    )

    def close(self) -> None:
        self.protocol.close()


MAX_PENDING = 64 * 1024 * 1024
"""Bytes that may wait for a peer that does not read. Then its connection is closed."""


class SelectorConnection:
    """A non-blocking connection for a process without an event loop. `on_end(peer)` is called once, and nothing after
    it.

    `fds` has the file descriptors that came with messages (SCM_RIGHTS), in order."""

    def __init__(
        self,
        selector: selectors.BaseSelector,
        sock: socket.socket,
        on_message: Callable[[SelectorConnection, Message], None],
        on_end: Callable[[SelectorConnection], None],
    ) -> None:
        sock.setblocking(False)
        self.sock = sock
        self.fds: deque[int] = deque()
        self.machine = ""
        self._selector = selector
        self._on_message = on_message
        self._on_end = on_end
        self._reader = FrameReader()
        self._out = bytearray()
        self._open = True
        selector.register(sock, selectors.EVENT_READ, self.ready)

    def ready(self, events: int) -> None:
        if events & selectors.EVENT_WRITE and self._open:  # it may have ended by what was handled just before
            self._flush()
        if events & selectors.EVENT_READ and self._open:
            self._receive()

    def _receive(self) -> None:
        try:
            data, fds, _, _ = socket.recv_fds(self.sock, 1 << 16, 16)
        except BlockingIOError:
            return
        except OSError:
            data, fds = b"", []
        for fd in fds:
            os.set_inheritable(fd, False)
            self.fds.append(fd)
        try:
            messages = self._reader.feed(data) if data else []
        except WireError:
            data, messages = b"", []
        for message in messages:
            if self._open:
                self._on_message(self, message)
        if not data:
            self.end()

    def send(self, message: Mapping[str, Any]) -> None:
        if self._open:
            self._out += encode_frame(message)
            self._flush()

    def _flush(self) -> None:
        try:
            while self._out:
                del self._out[: self.sock.send(self._out)]
        except BlockingIOError:
            pass
        except OSError:
            self.end()
            return
        if len(self._out) > MAX_PENDING:
            self.end()
            return
        wanted = selectors.EVENT_READ | (selectors.EVENT_WRITE if self._out else 0)
        self._selector.modify(self.sock, wanted, self.ready)

    def end(self) -> None:
        if self._open:
            self._open = False
            self._selector.unregister(self.sock)
            self.close()
            self._on_end(self)

    def close(self) -> None:
        """Close only the descriptors: for a forked child."""
        self.sock.close()
        while self.fds:
            os.close(self.fds.popleft())
