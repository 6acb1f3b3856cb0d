"""A session that is attached to a running container: its output from now on, and input through `programs/shim.py`.

The first session of a container with stdinOnce (`kubectl run -i`) gets its earlier output too: a quick command may be
over before the client has attached. A container without stdin ignores input, as in Kubernetes.
"""

import asyncio
import os
import socket
import struct
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from pathlib import Path

from nodes.runtime.dns_hint import DnsHint
from nodes.runtime.interface import STDOUT, LogQuery
from nodes.runtime.logfile import read_log
from nodes.runtime.programs.shim import HEAD, SOCKET

POLL_INTERVAL = 0.02
"""Seconds between two looks at the log: a user waits for the echo of a key."""


class Attachment:
    def __init__(
        self, folder: Path, log: Path, live: Callable[[], bool], *, whole: bool = False, hint: DnsHint | None = None
    ) -> None:
        """`folder`: of the shim's socket. `whole`: with the output from before."""
        # The offset is taken now. When the output is first read, the answer to early input may be in the log already.
        self._offset = 0 if whole or not log.exists() else log.stat().st_size
        self._hint = hint or DnsHint({})
        self._folder = folder
        self._log = log
        self._live = live
        self._writer: asyncio.StreamWriter | None = None

    async def open(self) -> None:
        """Connect to the shim. Waits for its socket if the container has just started."""
        while self._writer is None and self._live():
            sock = socket.socket(socket.AF_UNIX)
            try:
                place = os.open(self._folder, os.O_RDONLY | os.O_DIRECTORY)
                try:
                    sock.connect(f"/proc/self/fd/{place}/{SOCKET}")
                finally:
                    os.close(place)
            except OSError:
                sock.close()
                await asyncio.sleep(POLL_INTERVAL)
            else:
                _, self._writer = await asyncio.open_unix_connection(sock=sock)

    async def output(self) -> AsyncIterator[tuple[int, bytes]]:
        async for chunk in read_log(self._log, LogQuery(follow=True), self._live, POLL_INTERVAL, self._offset):
            yield STDOUT, self._hint.add_to(chunk)

    async def write(self, data: bytes) -> None:
        await self._send(b"d", data)

    async def end_input(self) -> None:
        await self._send(b"e", b"")

    def resize(self, width: int, height: int) -> None:
        if self._writer is not None and not self._writer.is_closing():
            self._writer.write(HEAD.pack(b"r", 4) + struct.pack(">HH", width & 0xFFFF, height & 0xFFFF))

    async def wait(self) -> int:
        """An attached session does not learn the exit code."""
        return 0

    async def close(self) -> None:
        if self._writer is not None:
            self._writer.close()

    async def _send(self, kind: bytes, data: bytes) -> None:
        if self._writer is not None and not self._writer.is_closing():  # uvloop would raise RuntimeError
            with suppress(ConnectionError):
                self._writer.write(HEAD.pack(kind, len(data)) + data)
                await self._writer.drain()
