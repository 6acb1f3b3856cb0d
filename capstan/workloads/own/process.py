"""One process of a workload's own client: its start by the fork server, its requests and answers, and its end.

The fork server ends the process, and all that it has started, when the run's connection to it closes. So nothing is
left behind even if the run itself is killed.
"""

import asyncio
import json
import os
import sys
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from capstan.execution.recording import container_logs
from capstan.execution.user_programs.kept_command import KeptCommand
from capstan.execution.user_programs.user_program import with_interpreter
from capstan.scenario.model import OwnClient, Workload
from capstan.scenario.workloads.own_client import option_of
from capstan.scenario.workloads.ready_clients import READY_CLIENTS
from capstan.workloads.own.protocol import (
    MAX_LINE,
    Answer,
    describe_line,
    one_line,
    parse_answer,
)
from capstan.workloads.own.transport import NoAnswer
from capstan.workloads.own.values import ProtocolError
from cluster.base.files.inputs import Inputs
from cluster.config.addresses import SEARCH_LIKE_A_POD
from cluster.config.spec import ClusterSpec
from cluster.proc.network.interceptor import Origin
from cluster.supervisor.containers.command import Command, CommandError
from cluster.supervisor.containers.protocol import ClientRequest, ListRequest, Request
from cluster.supervisor.containers.strays import MARK
from cluster.supervisor.control_protocol import FrameProtocol, Message

CHUNK = 64 * 1024
GLANCE = 0.01
"""Seconds between two looks at whether a new process has read its first request."""
GONE_WITHIN = 5.0
"""Seconds for which the end of a process is awaited."""


class ErrorLog:
    """The last lines that the processes of one client wrote to standard error, each with its time in the run."""

    def __init__(self, now: Callable[[], float]) -> None:
        self.lines: deque[tuple[float, str]] = deque(maxlen=container_logs.MAX_LINES)
        self._now = now
        self.with_users_paths: Callable[[bytes], bytes] = bytes

    def add(self, line: bytes) -> str:
        text = self.with_users_paths(line)[: container_logs.MAX_LINE].decode(errors="replace").rstrip()
        self.lines.append((round(self._now(), 3), text))
        return text


def on_machine(
    client: OwnClient, spec: ClusterSpec, machine: str, env: Mapping[str, str], workload: str = "", name: str = ""
) -> ClientRequest:
    """Returns the fork server's request for a client on a machine of the cluster, or outside of it if that is ""."""
    ready = (sys.executable, "-P", "-m", f"{__package__}.clients.{client.use}_client")
    ip = spec.addresses.client_ip(machine) or "127.0.0.1"
    nameserver = spec.addresses.dns_ip if spec.dns else ""
    origin = Origin(ip, machine, nameserver=nameserver, workload=workload, client="" if machine else name)
    folder, names = client.folder or os.getcwd(), SEARCH_LIKE_A_POD if spec.dns else {}
    # The request holds text only, so bytes that are no UTF-8 are replaced.
    ours = {name.decode(errors="replace"): value.decode(errors="replace") for name, value in os.environb.items()}
    for name in (*READY_CLIENTS[client.use].variables, "PGHOSTADDR", "PGPORT", "PGSERVICE") if client.use else ():
        ours.pop(name, None)  # a REDIS_URL in the user's shell may name a server that matters
    env = {**ours, **names, "PWD": folder, **env}
    return ClientRequest(with_interpreter(client.command or ready, folder), env, cwd=folder, origin=origin)


def from_kept_files(client: OwnClient, inputs: Inputs) -> tuple[OwnClient, KeptCommand]:
    """Returns the client that runs the files of the start, and what has to be closed after it. Raises NoAnswer."""
    try:
        kept = KeptCommand(client.command, client.folder, inputs)
    except OSError as error:
        raise NoAnswer(f"its files have changed, and those of the start cannot be written out: {error}") from None
    return replace(client, command=tuple(kept.words), folder=kept.folder), kept


def variables_of(workload: Workload, number: int, mark: str, timeout: float, reads: str) -> dict[str, str]:
    """Returns the environment of a client's process, besides what it inherits."""
    assert workload.client is not None
    env = {
        **workload.client.env,
        "CAPSTAN_CLIENT": str(number),
        "CAPSTAN_TIMEOUT": f"{timeout:g}",
        "CAPSTAN_READS": reads,
        "CAPSTAN_WORKLOAD": workload.type,
        MARK: mark,
    }
    if workload.type == "bank":
        env["CAPSTAN_ACCOUNTS"] = str(option_of(workload, "accounts"))
    return env


async def ask_fork_server(socket: str, request: Request, within: float) -> Message:
    """Returns the answer, which is empty if none came."""
    loop = asyncio.get_running_loop()
    answers: asyncio.Queue[Message] = asyncio.Queue()
    connection = FrameProtocol(answers.put_nowait, lambda: answers.put_nowait({}))
    try:
        await loop.create_unix_connection(lambda: connection, socket)
        connection.send(request.to_message())
        async with asyncio.timeout(within):
            return await answers.get()
    except OSError:
        return {}
    finally:
        connection.close()


async def containers_of(socket: str, machine: str = "") -> list[Message]:
    """Returns the fork server's list of the containers on one machine, or on all. Raises NoAnswer."""
    answer = await ask_fork_server(socket, ListRequest(machine), 2 * GONE_WITHIN)
    if "containers" not in answer:
        raise NoAnswer("the cluster did not list its containers")
    return list(answer["containers"])


class ClientProcess:
    """A running process, which has at most one request open. `asked_at` is the loop's time at which it was sent."""

    def __init__(self, command: Command, log: ErrorLog, workload: Workload) -> None:
        self.request: dict[str, Any] | None = None
        self.asked_at = 0.0
        self._command = command
        self._workload = workload
        self._output = bytearray()
        self._at_end = False
        self._lines = 0
        self._last_words = ""
        self._draining = asyncio.get_running_loop().create_task(self._drain(log))

    @classmethod
    async def start(cls, socket: str, request: ClientRequest, log: ErrorLog, workload: Workload) -> ClientProcess:
        """Raises NoAnswer if the program cannot be started."""
        try:
            return cls(await Command.start(socket, request, stdin=True), log, workload)
        except CommandError as error:
            if error.reason == "ESRCH":
                raise NoAnswer("the client's container does not run") from None
            program = request.argv[0]
            hint = "; a program in the scenario's folder needs ./ before its name"
            is_local = "/" not in program and not request.id and _is_file(request.cwd, program)
            raise NoAnswer(f"the client cannot be started: {error.message}{hint if is_local else ''}") from None

    def send(self, request: Mapping[str, Any]) -> None:
        self.request, self.asked_at = {"id": self._lines, **request}, asyncio.get_running_loop().time()
        stdin = self._command.stdin
        if stdin is not None and not stdin.is_closing():  # or else `answer` will say how it has ended
            stdin.write(json.dumps(self.request).encode() + b"\n")

    async def until_reading(self, timeout: float) -> None:
        """Waits until the program has read its request, has written a line, or has ended. Raises TimeoutError."""
        async with asyncio.timeout(timeout):
            while self._command.has_unread_input() and not self._has_news():
                with suppress(TimeoutError):
                    async with asyncio.timeout(GLANCE):
                        await self._read()
        self.asked_at = asyncio.get_running_loop().time()

    async def answer(self, timeout: float) -> Answer:
        """Returns the answer to the open request. Raises NoAnswer, ProtocolError, or TimeoutError, after which the
        request is still open."""
        assert self.request is not None
        async with asyncio.timeout(timeout):
            while not self._has_news():
                await self._read()
        line, whole, rest = bytes(self._output).partition(b"\n")
        if len(line) > MAX_LINE:
            raise ProtocolError(describe_line(self._lines + 1, line, f"is longer than the limit of {MAX_LINE} bytes"))
        if not whole:
            raise NoAnswer(await self._how_it_ended())
        request, self.request, self._output = self.request, None, bytearray(rest)
        self._lines += 1
        try:
            return parse_answer(line, request, self._workload)
        except ProtocolError as error:
            raise ProtocolError(describe_line(self._lines, line, str(error))) from None

    def unfinished_line(self) -> str:
        """Returns a remark on output that lacks its line feed, or ""."""
        return f"; {describe_line(self._lines + 1, bytes(self._output), 'has no line feed')}" if self._output else ""

    def _has_news(self) -> bool:
        return self._at_end or b"\n" in self._output or len(self._output) > MAX_LINE

    async def _read(self) -> None:
        assert self._command.stdout is not None
        data = await self._command.stdout.read(CHUNK)
        self._output += data
        self._at_end = not data

    async def _how_it_ended(self) -> str:
        try:
            async with asyncio.timeout(GONE_WITHIN):
                code = await self._command.wait()
        except TimeoutError:
            return "the client closed its standard output"
        await asyncio.wait([self._draining], timeout=GONE_WITHIN)
        words = f": {one_line(self._last_words)}" if self._last_words else ""
        return f"the client exited with status {code}{words}{self.unfinished_line()}"

    async def _drain(self, log: ErrorLog) -> None:
        assert self._command.stderr is not None
        rest = b""
        try:
            while data := await self._command.stderr.read(CHUNK):
                *lines, rest = (rest + data).split(b"\n")
                rest = rest[: container_logs.MAX_LINE]
                for line in lines[-container_logs.MAX_LINES :]:
                    self._last_words = log.add(line) or self._last_words
        finally:
            if rest:
                self._last_words = log.add(rest) or self._last_words

    async def end(self) -> None:
        """Kills the process and all that it has started, and takes the rest of its standard error."""
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(GONE_WITHIN):
                    await self._command.kill()
                    await asyncio.wait([self._draining])
        finally:
            self._draining.cancel()
            self._command.release()


def _is_file(folder: str, name: str) -> bool:
    return os.path.isfile(os.path.join(folder, name))
