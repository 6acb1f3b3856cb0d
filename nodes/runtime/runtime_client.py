"""The connection to the fork server, which runs the containers. The requests are in
`cluster/supervisor/containers/protocol.py`."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from cluster.base.framing import FrameBuffer, encode_frame
from cluster.bus.wire import WireError, pack, unpack
from cluster.supervisor.containers.protocol import (
    AttachRequest,
    ContainerUse,
    ListedContainer,
    ListRequest,
    Request,
    UseRequest,
)
from nodes.runtime.interface import RuntimeFailure

Message = dict[str, Any]
CHUNK = 64 * 1024
TIMEOUT = 10.0
"""Seconds for one answer: starting a container is only a fork."""


class RuntimeClient:
    """Connects when it is first needed, and again after an interruption. Calls `on_event` for events, in the loop."""

    def __init__(self, path: str, machine: str, on_event: Callable[[Message], None]) -> None:
        self._path = path
        self._machine = machine
        self._on_event = on_event
        self._writer: asyncio.StreamWriter | None = None
        self._reading: asyncio.Task[None] | None = None
        self._pending: dict[int, asyncio.Future[Message]] = {}
        self._next = 0
        self._connecting = asyncio.Lock()

    @property
    def connected(self) -> bool:
        return self._writer is not None

    async def call(self, message: Message) -> Message:
        """The answer. RuntimeFailure with the errno's name as reason ("ENOENT") if it is an error, or "Unreachable"."""
        async with self._connecting:
            if self._writer is None:
                await self._connect()
        answer = await self._exchange(message)
        error = answer.get("error")
        if error is not None:
            reason, _, text = str(error).partition(": ")
            raise RuntimeFailure(reason, text)
        return answer

    async def send(self, request: Request) -> Message:
        """Returns the answer to a request, and raises as `call` does."""
        return await self.call(request.to_message())

    async def containers(self, *, processes: bool = False) -> list[ListedContainer]:
        """Returns the fork server's list of this machine's containers."""
        answer = await self.send(ListRequest(self._machine, processes))
        return [ListedContainer.parse(entry) for entry in answer["containers"]]

    async def uses(self) -> dict[str, ContainerUse]:
        answer = await self.send(UseRequest(self._machine))
        return {id: ContainerUse(**use) for id, use in answer["containers"].items()}

    async def close(self) -> None:
        self._lost()

    async def _connect(self) -> None:
        try:
            reader, writer = await asyncio.open_unix_connection(self._path)
        except OSError as error:
            raise RuntimeFailure("Unreachable", f"{self._path}: {error.strerror or error}") from error
        self._writer = writer
        self._reading = asyncio.get_running_loop().create_task(self._read(reader))
        await self._exchange(AttachRequest(self._machine).to_message())

    async def _exchange(self, message: Message) -> Message:
        if self._writer is None or self._writer.is_closing():
            raise RuntimeFailure("Unreachable", "the containers' parent has gone")
        self._next += 1
        number = self._next
        future: asyncio.Future[Message] = asyncio.get_running_loop().create_future()
        self._pending[number] = future
        self._writer.write(encode_frame(pack({**message, "req": number})))
        try:
            async with asyncio.timeout(TIMEOUT):
                return await future
        except TimeoutError:
            raise RuntimeFailure("Unreachable", f"no answer to {message['op']} within {TIMEOUT:g} s") from None
        finally:
            self._pending.pop(number, None)

    async def _read(self, reader: asyncio.StreamReader) -> None:
        frames = FrameBuffer()
        with suppress(ConnectionError, WireError):
            while data := await reader.read(CHUNK):
                for payload in frames.feed(data):
                    self._receive(unpack(payload))
        self._lost()

    def _receive(self, message: Message) -> None:
        if "event" in message:
            self._on_event(message)
            return
        future = self._pending.get(message.get("req", 0))
        if future is not None and not future.done():
            future.set_result(message)

    def _lost(self) -> None:
        if self._writer is not None:
            self._writer.close()
            self._writer = None
        if self._reading is not None and self._reading is not asyncio.current_task():
            self._reading.cancel()
        self._reading = None
        for future in self._pending.values():
            if not future.done():
                future.set_exception(RuntimeFailure("Unreachable", "the containers' parent has gone"))
