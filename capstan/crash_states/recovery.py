"""Starts a pod on a folder with a state, makes the final reads through new clients, writes, and restarts it."""

import asyncio
import itertools
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from capstan.checkers.crashes import error_line
from capstan.crash_states.next_write import NextWrite, next_write
from capstan.execution.context import OBSERVER, RunContext
from capstan.history.crash_states import NO_ANSWER, NO_RESTART, NO_START, NO_WRITE, NOT_KEPT
from capstan.history.record import FINAL_MODE, NEVER, Operation, freeze
from capstan.scenario.model import Workload
from capstan.workloads.own.data_types import OWN_TYPES
from capstan.workloads.own.final import Ledger, Unanswered, perform_all, read_until_agreed
from capstan.workloads.own.operations import Request
from capstan.workloads.own.process import (
    ClientProcess,
    ErrorLog,
    containers_of,
    on_machine,
    variables_of,
)
from capstan.workloads.own.protocol import Answer, request_for
from capstan.workloads.own.transport import NoAnswer
from capstan.workloads.own.values import ProtocolError
from capstan.workloads.own.workload import FINAL_TIMEOUT
from cluster.supervisor.containers.protocol import ClientRequest

STARTS = 3
"""A program may end at its first start and mend its files thereby, since a kubelet would start it again."""
_SPARE = 30.0
"""Seconds that a kubelet may need besides the program's own time."""
_FIRST_PAUSE, _LONGEST_PAUSE = 0.005, 0.25
_FIRST_PROCESS = 10**6
"""The final reads get numbers of processes that the run's own clients do not have."""


class Harm(NamedTuple):
    """What went wrong in a recovery. `kind` is the name of a check, or one such as NO_START.

    `error` is what the program or its client said. With `is_timeout`, more time might have helped."""

    kind: str
    text: str
    error: str = ""
    is_timeout: bool = False


class Doubt(NamedTuple):
    """Why a check has not decided on a recovery. Unless it `lacks_data`, it has crashed, timed out or given up."""

    text: str
    lacks_data: bool


@dataclass(frozen=True, slots=True)
class Reader:
    """The client of a workload. It runs at a `site`, or in the container whose ids begin with `container`.

    `requests` are the final ones of a workload that has a generator."""

    workload: Workload
    site: str = ""
    container: str = ""
    requests: Sequence[Request] = ()

    @property
    def label(self) -> str:
        return self.workload.name or self.workload.type


@dataclass(slots=True)
class Attempt:
    """One recovery. `output` has the last lines of each container and client, if it was asked for or has done harm.

    `reads` has the write after the final reads too. `has_repaired` says whether files had changed before that write."""

    reads: list[Operation] = field(default_factory=list)
    harm: Harm | None = None
    doubt: Doubt | None = None
    output: dict[str, list[str]] = field(default_factory=dict)
    seconds: float = 0.0
    has_repaired: bool = False
    has_written: bool = False


class Place(NamedTuple):
    """The `folder` that has a state, with a folder for each of these volumes."""

    folder: Path
    volumes: Sequence[str]
    is_tracked: bool = False
    is_untouched: Callable[[], bool] = lambda: True


class RecoveringPod:
    """A pod that its `kubelet` starts on states. The methods raise StatusError if the cluster fails."""

    def __init__(self, context: RunContext, pod: str, kubelet: str, readers: Sequence[Reader]) -> None:
        assert context.environment.folders is not None
        self.context, self.name, self.readers = context, pod, readers
        self.socket = context.environment.folders.container_socket
        self.marks = (f"{self.socket}/states-of-{kubelet}/{number}" for number in itertools.count())
        self._kubelet = kubelet

    @asynccontextmanager
    async def recovery(self, place: Place, history: Sequence[Operation], within: float) -> AsyncIterator[Recovery]:
        """Ends the pod after the block, and completes the recovery's `attempt`. A step that fails ends the block."""
        recovery = Recovery(self, place, history, within)
        began = asyncio.get_running_loop().time()
        try:
            with suppress(Unanswered):
                yield recovery
            recovery.attempt.seconds = asyncio.get_running_loop().time() - began
        finally:
            await asyncio.gather(recovery.end_clients(), self.ask("stop", logs=False))
        recovery.attempt.output = recovery.client_output()
        if recovery.failure is not None:
            await self.add_output(recovery.attempt)
            recovery.attempt.harm = _harm(self.name, recovery.failure, recovery.attempt.output)

    async def add_output(self, attempt: Attempt) -> None:
        """Adds what the containers have written. Call it before the next recovery."""
        logs = (await self.ask("stop", logs=True))["logs"]
        own = {f"container {name}": log.decode(errors="replace").splitlines() for name, log in logs.items()}
        attempt.output = own | attempt.output

    async def ask(self, verb: str, **body: Any) -> Mapping[str, Any]:
        rpc = await self.context.connect(OBSERVER, OBSERVER)
        namespace, _, name = self.name.partition("/")
        body |= {"namespace": namespace, "pod": name}
        limit = body.get("within", 0.0) + _SPARE
        answer: Mapping[str, Any] = await rpc.call(self._kubelet, f"kubelet.recovery.{verb}", body, timeout=limit)
        return answer


class _Failure(NamedTuple):
    """A container has ended for good, as `exit` says, or else the pod has done `what`."""

    kind: str
    what: str = ""
    exit: Mapping[str, Any] | None = None
    is_timeout: bool = False


_EXITS = {
    NO_START: "no longer starts",
    NO_ANSWER: "crashes when it is read",
    NO_WRITE: "crashes at the next write",
    NO_RESTART: "crashes after a write and a restart",
}


def _harm(pod: str, failure: _Failure, output: Mapping[str, Sequence[str]]) -> Harm:
    if failure.exit is None:
        said = error_line([line for lines in output.values() for line in lines])
        more = f', and the program says "{said}"' if said and said not in failure.what else ""
        return Harm(failure.kind, f"pod {pod} {failure.what}{more}", said or failure.what, failure.is_timeout)
    lines = [line for line in output.get(f"container {failure.exit['container']}", ()) if line.strip()]
    said = error_line(lines) or "".join(lines[-1:])[:200]
    if failure.exit["reason"] == "OOMKilled":
        error = "it runs out of memory"
    else:
        error = f'"{said}"' if said else f"it exits with status {failure.exit['code']}"
    return Harm(failure.kind, f"pod {pod} {_EXITS[failure.kind]}: {error}", error)


class Recovery:
    """The steps of one recovery, which raise Unanswered if they fail. Each start and request has `within` seconds."""

    def __init__(self, pod: RecoveringPod, place: Place, history: Sequence[Operation], within: float) -> None:
        self.attempt = Attempt()
        self.failure: _Failure | None = None
        self._pod, self._place, self._history, self._within = pod, place, history, within
        self._clients = [_Client(pod, each) for each in pod.readers]
        self._starts = 0
        self._has_connected = False
        self._stage = ""
        """The kind of harm that any failure has after the final reads."""
        self._now = asyncio.get_running_loop().time
        # The reads come after all that the history has, whichever run that is from.
        last = max((o.start if o.end == NEVER else o.end for o in history), default=0.0)
        self._offset = last + 1.0 - self._now()

    async def start(self, *, with_clients: bool = True) -> None:
        self._starts = 0
        outside = [each.prepare() for each in self._clients if with_clients and not each.reader.container]
        started, *_ = await asyncio.gather(self._start(), *outside, return_exceptions=True)
        if isinstance(started, BaseException):
            raise started

    async def read(self) -> None:
        """Reads what the history has written."""
        for client in self._clients:
            await self._read(client)

    async def write_and_restart(self, may_lose: Collection[str]) -> None:
        """Makes a write for each workload, kills and starts the pod, and looks for these writes."""
        writes: dict[_Client, NextWrite] = {}
        for client in self._clients:
            own = [o for o in (*self._history, *self.attempt.reads) if o.workload == client.reader.label]
            if write := next_write(client.reader.workload.type, own):
                writes[client] = write
        if not writes:
            return
        self._stage = NO_WRITE
        for client, write in writes.items():
            await self._repeat(client, partial(self._write, client, write), "takes no further write")
        self._stage = NO_RESTART
        await self.end_clients()
        await self.start()
        for client, write in writes.items():
            if not await self._is_kept(client, write) and client.reader.label not in may_lose:
                self.failure = _Failure(
                    NOT_KEPT, "acknowledges a further write, and lacks data of its key after a restart"
                )
                raise Unanswered
        self.attempt.has_written = True

    async def _write(self, client: _Client, write: NextWrite, end: float) -> Answer:
        request = await write.request(partial(self._insist, client))
        answer = await self._perform(client, request, end)
        if answer.value is False:
            return Answer("fail", error=f"it refuses a {request.kind} that fits what was just read")
        if answer.outcome == "ok":
            write.answered(request, answer.value)
        return answer

    async def _is_kept(self, client: _Client, write: NextWrite) -> bool:
        ask = partial(self._insist, client)
        is_kept = await write.is_kept(ask)
        end = self._now() + min(write.delay, self._within)
        while not is_kept and (left := end - self._now()) > 0:
            await asyncio.sleep(min(left, _LONGEST_PAUSE))
            is_kept = await write.is_kept(ask)
        return is_kept

    async def end_clients(self) -> None:
        for client in self._clients:
            await client.end()

    def client_output(self) -> dict[str, list[str]]:
        lines = {f"client of {each.reader.label}": [text for _, text in each.errors.lines] for each in self._clients}
        return {name: each for name, each in lines.items() if each}

    def _fail(self, failure: _Failure) -> Unanswered:
        self.failure = self.failure or failure._replace(kind=self._stage or failure.kind)
        return Unanswered()

    async def _start(self, look: Mapping[str, Any] | None = None) -> None:
        place = self._place
        while look is None or (look["exit"] and self._starts < STARTS):
            self._starts += 1
            body = {"folder": str(place.folder), "volumes": list(place.volumes), "tracked": place.is_tracked}
            look = await self._pod.ask("start", within=self._within, **body)
        if look["exit"]:
            raise self._fail(_Failure(NO_ANSWER if self._has_connected else NO_START, exit=look["exit"]))
        if not look["ready"]:
            raise self._fail(_Failure(NO_START, f"does not get ready, since {look['waiting']}", is_timeout=True))

    async def _read(self, client: _Client) -> None:
        reader, ledger = client.reader, Ledger()
        for o in self._history:
            if o.workload == reader.label:
                ledger.tried(request := Request(o.kind, o.key, o.value))
                if o.outcome == "ok":
                    ledger.answered(request, o.result, final=False)
        type, ask = OWN_TYPES.get(reader.workload.type), partial(self._insist, client)
        if type and type.read_finally:
            await read_until_agreed([ask], type.read_finally, ledger, self._within)
        else:
            await perform_all(ask, reader.requests)
        if self.failure is not None:
            raise Unanswered

    async def _insist(self, client: _Client, request: Request) -> Any:
        return await self._repeat(client, partial(self._perform, client, request), "answers no final read")

    async def _repeat(self, client: _Client, perform: Callable[[float], Awaitable[Answer]], otherwise: str) -> Any:
        end, pause = self._now() + self._within, _FIRST_PAUSE
        while True:
            answer = await perform(end)
            if answer.outcome == "ok":
                return answer.value
            if (look := await self._pod.ask("look"))["exit"]:
                await client.end()
                await self._start(look)
            elif self._now() >= end:
                raise self._fail(_Failure(NO_ANSWER, f"{otherwise}: {answer.error}", is_timeout=True))
            await asyncio.sleep(pause)
            pause = min(1.5 * pause, _LONGEST_PAUSE)

    async def _perform(self, client: _Client, request: Request, end: float) -> Answer:
        timeout = max(1.0, end - self._now())
        try:
            if (opened := await client.open(timeout)).outcome != "ok":
                return opened
            start = self._now()
            answer = await client.ask(request_for(*request), timeout)
        except ProtocolError as error:
            raise self._fail(_Failure(NO_ANSWER, f"gives an answer that its client garbles: {error}")) from None
        self._has_connected |= answer.outcome != "fail"
        reads, label = self.attempt.reads, client.reader.label
        times = start + self._offset, NEVER if answer.outcome == "unknown" else self._now() + self._offset
        called = (f"{label}-client-0-final", _FIRST_PROCESS + len(reads), *request[:2], freeze(request.value))
        result = freeze(answer.value)
        reads.append(Operation(*called, *times, answer.outcome, result, FINAL_MODE, error=answer.error, workload=label))
        return answer


class _Client:
    """One process after another of a workload's client."""

    def __init__(self, pod: RecoveringPod, reader: Reader) -> None:
        self.reader, self.errors = reader, ErrorLog(pod.context.log.now)
        self._pod = pod
        self._process: ClientProcess | None = None
        self._is_open = False

    async def prepare(self) -> ClientProcess:
        """Starts the process, which gets no request yet. Raises NoAnswer."""
        if self._process is None:
            self._process = await ClientProcess.start(
                self._pod.socket, await self._request(), self.errors, self.reader.workload
            )
        return self._process

    async def _request(self) -> ClientRequest:
        pod, reader, program = self._pod, self.reader, self.reader.workload.client
        assert program is not None
        timeout = max(reader.workload.timeout, FINAL_TIMEOUT)
        env = variables_of(reader.workload, 0, next(pod.marks), timeout, "linearizable")
        if not reader.container:
            return on_machine(program, pod.context.spec, reader.site, env, reader.label)
        for each in await containers_of(pod.socket):
            if each["id"].startswith(reader.container) and each["exit"] is None:
                return ClientRequest(list(program.command), env, id=each["id"])
        raise NoAnswer("the client's container does not run")

    async def open(self, timeout: float) -> Answer:
        if not self._is_open:
            answer = await self.ask(request_for("open"), timeout)
            self._is_open = answer.outcome == "ok"
            return answer
        return Answer("ok")

    async def ask(self, request: dict[str, Any], timeout: float) -> Answer:
        """Raises ProtocolError."""
        try:
            process = await self.prepare()
            process.send(request)
            return await process.answer(timeout)
        except (NoAnswer, TimeoutError) as error:
            await self.end()
            return Answer("unknown", error=str(error) or "no answer came in time")

    async def end(self) -> None:
        process, self._process, self._is_open = self._process, None, False
        if process is not None:
            await process.end()
