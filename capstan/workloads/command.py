"""Workload `command`: a program of the user's runs again and again, and each run is a request.

A request is answered if the program ends with the status 0. It runs on this machine, and reaches the cluster's Services
by their names, as a client of the user's does.
"""

import asyncio
import itertools
from collections.abc import Iterator
from contextlib import closing, suppress
from functools import partial

from capstan.execution.recording.container_logs import clipped
from capstan.execution.user_programs.kept_command import KeptCommand
from capstan.history.run import ContainerLog
from capstan.scenario.model import OwnClient
from capstan.workloads.client import OperationResult, WorkloadClient
from capstan.workloads.own.process import CHUNK, GONE_WITHIN, ErrorLog, on_machine
from cluster.base.errors import StatusError
from cluster.supervisor.containers.command import Command, CommandError
from cluster.supervisor.containers.strays import MARK


class Commands:
    """Runs the commands of all such workloads, and keeps what each client's first failure has printed."""

    def __init__(self) -> None:
        self._is_finishing = False
        self._running: set[asyncio.Future[object]] = set()
        self._starts = itertools.count()
        self._logs: dict[str, ErrorLog] = {}

    async def run_client(self, client: WorkloadClient) -> None:
        name = client.option("command", ())[0]
        while True:
            await client.wait_turn()
            if self._is_finishing:
                return
            turn: asyncio.Future[object] = asyncio.ensure_future(
                client.perform("read", f"command/{name}", name, partial(self._run, client))
            )
            self._running.add(turn)
            turn.add_done_callback(self._running.discard)
            await turn

    async def finish(self) -> None:
        """Waits for the programs that run. A long one gives its verdict on a fault only when that is over."""
        self._is_finishing = True
        if self._running:
            await asyncio.wait(self._running)

    def logs(self) -> Iterator[ContainerLog]:
        return (ContainerLog("", name, False, clipped(log.lines)) for name, log in self._logs.items() if log.lines)

    async def _run(self, client: WorkloadClient) -> OperationResult:
        scenario = client.context.scenario
        try:
            kept = KeptCommand(
                client.option("command", ()), client.option("folder", "") or scenario.folder, scenario.inputs
            )
        except OSError as error:
            raise _not_started(str(error)) from None
        with closing(kept):
            return await self._run_kept(client, kept)

    async def _run_kept(self, client: WorkloadClient, kept: KeptCommand) -> OperationResult:
        log, timeout = ErrorLog(client.context.log.now), client.workload.timeout
        log.with_users_paths = kept.with_users_paths
        command = await _start(client, kept, next(self._starts))
        streams = filter(None, (command.stdout, command.stderr))
        reading = [asyncio.ensure_future(_copy_lines(stream, log)) for stream in streams]
        status = None
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(timeout):
                    status = await command.wait()
            with suppress(TimeoutError):
                async with asyncio.timeout(GONE_WITHIN):
                    await command.kill()  # its children too, which would keep its pipes open
                    await asyncio.wait(reading)
        finally:
            for task in reading:
                task.cancel()
            command.release()
        if status == 0:
            return OperationResult(0)
        self._logs.setdefault(client.name, log)
        if status is None:
            text = f"no end within {timeout:g} s"
            raise StatusError("Timeout", text, {"seen": text})
        text = f"exit status {status}"
        raise StatusError("InternalError", text, {"seen": text, "failure": "status", "status": status}, definite=True)


def _not_started(why: str) -> StatusError:
    text = f"it cannot be started: {why}"
    return StatusError("InternalError", text, {"seen": text}, definite=True)


async def _start(client: WorkloadClient, kept: KeptCommand, number: int) -> Command:
    context, workload = client.context, client.workload
    assert context.environment.folders is not None
    program = OwnClient(command=tuple(kept.words), folder=kept.folder)
    socket = context.environment.folders.container_socket
    # By this mark, the fork server finds what the program leaves behind.
    marked = {MARK: f"{socket}/command-{context.environment.started_at}-{context.deadline}/{number}"}
    label = workload.name or workload.type
    request = on_machine(program, context.spec, client.site, marked | kept.env, label, client.name)
    try:
        return await Command.start(socket, request)
    except CommandError as error:
        raise _not_started(error.message) from None


async def _copy_lines(stream: asyncio.StreamReader, log: ErrorLog) -> None:
    rest = b""
    while data := await stream.read(CHUNK):
        *lines, rest = (rest[-CHUNK:] + data).split(b"\n")
        for line in lines:
            log.add(line)
    if rest:
        log.add(rest)
