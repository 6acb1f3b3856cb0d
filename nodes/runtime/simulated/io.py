"""Sessions and connections of simulated containers."""

import asyncio
from collections.abc import AsyncIterator

from nodes.runtime.interface import STDERR, STDOUT, ExecResult


class CannedSession:
    """An interactive command of a simulated container: it has the output of `done`, and ignores input."""

    def __init__(self, done: ExecResult) -> None:
        self._done = done

    async def output(self) -> AsyncIterator[tuple[int, bytes]]:
        for channel, data in ((STDOUT, self._done.stdout), (STDERR, self._done.stderr)):
            if data:
                yield channel, data

    async def write(self, data: bytes) -> None:
        pass

    async def end_input(self) -> None:
        pass

    def resize(self, width: int, height: int) -> None:
        pass

    async def wait(self) -> int:
        return self._done.exit_code

    async def close(self) -> None:
        pass


class AttachedLog(CannedSession):
    """A session that is attached to a simulated container: its log from now on."""

    def __init__(self, log: AsyncIterator[bytes]) -> None:
        super().__init__(ExecResult(b"", b"", 0))
        self._log = log

    async def output(self) -> AsyncIterator[tuple[int, bytes]]:
        async for chunk in self._log:
            yield STDOUT, chunk


class EchoPipe:
    """A connection to a simulated container, which sends back what it receives. See `nodes.runtime.interface.Pipe`."""

    def __init__(self) -> None:
        self._parts: asyncio.Queue[bytes] = asyncio.Queue(maxsize=16)

    async def read(self) -> bytes:
        return await self._parts.get()

    async def write(self, data: bytes) -> None:
        await self._parts.put(data)

    async def end(self) -> None:
        await self._parts.put(b"")

    def close(self) -> None:
        pass
