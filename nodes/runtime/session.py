"""An interactive command in a container, with pipes or a terminal. See `nodes.runtime.interface.Session`."""

import asyncio
import fcntl
import os
import signal as signals
import struct
import termios
from collections.abc import AsyncIterator
from contextlib import suppress

from cluster.supervisor.containers.command import Command
from nodes.runtime.dns_hint import DnsHint
from nodes.runtime.interface import STDERR, STDOUT

CHUNK = 64 * 1024


class ProcessSession:
    def __init__(
        self, process: Command | asyncio.subprocess.Process, terminal: int = -1, hint: DnsHint | None = None
    ) -> None:
        """`terminal`: the other end of the command's terminal, or -1."""
        self._process = process
        self._terminal = terminal
        self._hint = hint or DnsHint({})

    async def output(self) -> AsyncIterator[tuple[int, bytes]]:
        if self._terminal >= 0:
            while data := await self._read_terminal():
                yield STDOUT, self._hint.add_to(data)
            return
        found: asyncio.Queue[tuple[int, bytes]] = asyncio.Queue(maxsize=16)
        readers = [
            asyncio.ensure_future(_pump(stream, channel, found))
            for channel, stream in ((STDOUT, self._process.stdout), (STDERR, self._process.stderr))
            if stream is not None
        ]
        open_ = len(readers)
        try:
            while open_:
                channel, data = await found.get()
                if data:
                    yield channel, self._hint.add_to(data) if channel == STDERR else data
                else:
                    open_ -= 1
        finally:
            for reader in readers:
                reader.cancel()

    async def write(self, data: bytes) -> None:
        if self._terminal >= 0:
            await self._write_terminal(data)
        elif self._process.stdin is not None and not self._process.stdin.is_closing():  # uvloop would raise
            with suppress(ConnectionError):
                self._process.stdin.write(data)
                await self._process.stdin.drain()

    async def end_input(self) -> None:
        if self._terminal >= 0:
            await self._write_terminal(b"\x04")
        elif self._process.stdin is not None:
            with suppress(ConnectionError):
                self._process.stdin.close()

    def resize(self, width: int, height: int) -> None:
        if self._terminal >= 0:
            size = struct.pack("HHHH", height & 0xFFFF, width & 0xFFFF, 0, 0)
            with suppress(OSError):
                fcntl.ioctl(self._terminal, termios.TIOCSWINSZ, size)

    async def wait(self) -> int:
        code = await self._process.wait()
        return code if code >= 0 else 128 - code

    async def close(self) -> None:
        if isinstance(self._process, Command):
            await self._process.end()
        else:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(self._process.pid, signals.SIGKILL)
            await self._process.wait()
        if self._terminal >= 0:
            os.close(self._terminal)
            self._terminal = -1

    # ── the terminal ─────────────────────────────────────────────────────────────────────────────────────────

    async def _read_terminal(self) -> bytes:
        """b"" when all processes have closed the terminal."""
        while True:
            try:
                return os.read(self._terminal, CHUNK)
            except BlockingIOError:
                await self._ready(reading=True)
            except OSError:  # EIO: all have closed it
                return b""

    async def _write_terminal(self, data: bytes) -> None:
        while data:
            try:
                data = data[os.write(self._terminal, data) :]
            except BlockingIOError:
                await self._ready(reading=False)
            except OSError:
                return

    async def _ready(self, *, reading: bool) -> None:
        loop = asyncio.get_running_loop()
        ready: asyncio.Future[None] = loop.create_future()
        add, remove = (loop.add_reader, loop.remove_reader) if reading else (loop.add_writer, loop.remove_writer)

        def wake() -> None:
            if not ready.done():
                ready.set_result(None)

        add(self._terminal, wake)
        try:
            await ready
        finally:
            remove(self._terminal)


async def _pump(stream: asyncio.StreamReader, channel: int, found: asyncio.Queue[tuple[int, bytes]]) -> None:
    while True:
        data = await stream.read(CHUNK)
        await found.put((channel, data))
        if not data:
            return
