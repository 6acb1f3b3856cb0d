"""A command that the fork server starts: for `exec`, probes and hooks, and for the clients of a workload."""

import asyncio
import fcntl
import os
import signal
import socket
import termios
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from io import FileIO

from cluster.supervisor.containers.protocol import ClientRequest, ExecRequest
from cluster.supervisor.control_protocol import FrameProtocol, Message, encode_frame

KILLED = 128 + signal.SIGKILL
TIMEOUT = 10.0
"""Seconds for the fork server's answer: starting a command is only a fork."""


class CommandError(Exception):
    """A command could not be started. `reason` is the name of an errno, or "Unreachable"."""

    def __init__(self, reason: str, message: str = "") -> None:
        super().__init__(message)
        self.reason = reason
        self.message = message


class Command:
    """A running command, with those members of asyncio's Process that a session needs. It has its own connection to the
    fork server, which kills the command when that connection ends, so no command outlives its caller."""

    def __init__(self) -> None:
        self.pid = 0
        self.stdin: asyncio.StreamWriter | None = None
        self.stdout: asyncio.StreamReader | None = None
        self.stderr: asyncio.StreamReader | None = None
        loop = asyncio.get_running_loop()
        self._answer: asyncio.Future[Message] = loop.create_future()
        self._code: asyncio.Future[int] = loop.create_future()
        self._connection = FrameProtocol(self._receive, self._ended)
        self._pipes: list[asyncio.BaseTransport] = []
        self._input = -1

    @classmethod
    async def start(
        cls, path: str, request: ExecRequest | ClientRequest, *, stdin: bool = False, terminal: int = -1
    ) -> Command:
        """Starts it with pipes, or on `terminal`. Raises CommandError."""
        command = cls()
        try:
            with ExitStack() as theirs:
                stdio = [terminal] * 3 if terminal >= 0 else await command._open_pipes(theirs, stdin=stdin)
                await command._ask(path, request.to_message(), stdio)
            async with asyncio.timeout(TIMEOUT):
                answer = await command._answer
            if "error" in answer:
                raise CommandError(*str(answer["error"]).split(": ", 1))
        except BaseException as error:
            command.release()
            if isinstance(error, OSError):
                raise CommandError("Unreachable", f"{path}: {error.strerror or 'no answer'}") from error
            raise
        command.pid = answer["pid"]
        return command

    async def _open_pipes(self, theirs: ExitStack, *, stdin: bool) -> list[int]:
        loop, stdio = asyncio.get_running_loop(), []
        if stdin:
            reading, writing = os.pipe()
            theirs.callback(os.close, reading)
            protocol = asyncio.StreamReaderProtocol(asyncio.StreamReader())
            transport, _ = await loop.connect_write_pipe(lambda: protocol, _for_loop(writing, "wb"))
            self.stdin = asyncio.StreamWriter(transport, protocol, None, loop)
            self._pipes.append(transport)
            self._input = writing
            stdio.append(reading)
        else:
            stdio.append(os.open(os.devnull, os.O_RDONLY))
            theirs.callback(os.close, stdio[0])
        self.stdout, self.stderr = asyncio.StreamReader(), asyncio.StreamReader()
        for stream in (self.stdout, self.stderr):
            reading, writing = os.pipe()
            theirs.callback(os.close, writing)
            stdio.append(writing)
            await self._read_pipe(reading, stream)
        return stdio

    async def _read_pipe(self, fd: int, stream: asyncio.StreamReader) -> None:
        loop, file = asyncio.get_running_loop(), _for_loop(fd, "rb")
        self._pipes.append((await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(stream), file))[0])

    async def _ask(self, path: str, request: Message, stdio: Sequence[int]) -> None:
        loop, sock, frame = asyncio.get_running_loop(), socket.socket(socket.AF_UNIX), encode_frame(request)
        try:
            sock.settimeout(TIMEOUT)
            sock.connect(path)
            sock.setblocking(False)
            sent = socket.send_fds(sock, [frame[:1]], stdio)
            transport, _ = await loop.create_unix_connection(lambda: self._connection, sock=sock)
        except BaseException:
            sock.close()
            raise
        transport.write(frame[sent:])

    def _receive(self, message: Message) -> None:
        if "event" in message:
            self._code.set_result(message["code"])
        elif not self._answer.done():
            self._answer.set_result(message)

    def _ended(self) -> None:
        if not self._answer.done():
            self._answer.set_result({"error": "Unreachable: the containers' parent has gone"})
        if not self._code.done():
            self._code.set_result(KILLED)

    def has_unread_input(self) -> bool:
        """Returns whether it has yet to read some of what was written to its standard input."""
        if self.stdin is None or self.stdin.is_closing():
            return False
        return any(fcntl.ioctl(self._input, termios.FIONREAD, bytes(4)))

    async def wait(self) -> int:
        """Returns its exit code, or 128 + the signal that ended it."""
        return await asyncio.shield(self._code)

    async def kill(self) -> None:
        """Kills its process group if it still runs. What an `exec` that has ended left in the background stays."""
        if not self._code.done():
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(self.pid, signal.SIGKILL)
            await self.wait()

    async def end(self) -> None:
        """Kills it, and closes its pipes."""
        try:
            await self.kill()
        finally:
            self.release()

    def release(self) -> None:
        self._connection.close()
        while self._pipes:
            pipe = self._pipes.pop()
            if isinstance(pipe, asyncio.WriteTransport) and not pipe.is_closing():
                pipe.abort()
            else:
                pipe.close()


def _for_loop(fd: int, mode: str) -> FileIO:
    """Returns a pipe's end as a file that the event loop will close.

    uvloop closes the descriptor and then the file. In between, a thread of ZeroMQ may have got the same number."""
    return FileIO(fd, mode, closefd=isinstance(asyncio.get_running_loop(), asyncio.BaseEventLoop))
