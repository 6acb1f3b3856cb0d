"""Workloads with the field `client`: Capstan generates, schedules and records the operations, and the user's code
performs them.

That code is a program (program.py) or a host (calls.py). Both get the same requests and give the same answers,
and only the transport differs. After healing, each client reads every key that was written.
"""

import asyncio
import itertools
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from capstan.execution.context import RunContext, gather_all
from capstan.execution.recording.observer import Observer
from capstan.history.record import FINAL_MODE, DatatypeKind, Kind
from capstan.history.run import ContainerLog
from capstan.scenario.model import Workload
from capstan.workloads.client import OperationResult, WorkloadClient, object_name
from capstan.workloads.generator import Generator
from capstan.workloads.own.calls import HostCalls
from capstan.workloads.own.data_types import OWN_TYPES
from capstan.workloads.own.final import Ask, Ledger, Unanswered, perform_all, read_until_agreed
from capstan.workloads.own.operations import Request
from capstan.workloads.own.protocol import request_for
from capstan.workloads.own.transport import NoAnswer, Transport, Transports
from capstan.workloads.own.values import ProtocolError
from cluster.base.errors import StatusError

FINAL_TIMEOUT = 5.0
"""Seconds for one attempt of a program at a final read, unless the workload's timeout is longer."""


class OwnClients:
    """The clients of one workload. `report` is the workload's row in the run's final state.

    `abort` is called when a client cannot go on."""

    def __init__(self, context: RunContext, workload: Workload, observer: Observer, abort: Callable[[], None]) -> None:
        assert workload.client is not None
        self.context, self.workload, self._observer = context, workload, observer
        self._within, self._kind_of_hosts = workload.client.within, workload.client.hosts
        self._abort = abort
        self.label = workload.name or workload.type
        self.report: dict[str, Any] = {"names": [], "restarts": 0, "starting": 0.0, "problem": ""}
        self._tag = _key_tag(context, workload)
        self.prefix = "-".join(filter(None, (object_name(self.label), self._tag)))
        self._transports: Transports | None = None
        self._drivers: dict[str, _Driver] = {}
        self._type = OWN_TYPES.get(workload.type)
        self.generator: Generator | None = None
        self._ledger = Ledger()
        self._wants_witnesses = any(check.check == "lost-writes" for check in context.scenario.checks)
        self._witness_turns = itertools.cycle((True, False))

    async def start(self, clients: Sequence[WorkloadClient]) -> None:
        """Opens each client whose machine is on. Raises StatusError if one cannot be opened."""
        for context in (self.context, self.context.hub):  # checks read it from the whole run, and from one member's
            context.log.finals.setdefault("clients", {})[self.label] = self.report
        transports = self._transports = await self._choose_transports()
        for client in clients:
            client.key_tag = self._tag
            self._add_driver(transports.for_client(client))
        await transports.note_system()
        drivers = self._switched_on()
        for first in drivers[:1]:  # it creates the tables alone
            await self._start_one(first, self._type.opening(first.client) if self._type and self._type.opening else ())
        await gather_all(*map(self._start_one, drivers[1:]))

    async def _choose_transports(self) -> Transports:
        if not self._kind_of_hosts:
            from capstan.workloads.own.program import Programs  # the simulator does without it

            return Programs(self.workload, self._observer, self.report, self.prefix)
        statuses = await self.context.world.host_statuses()
        names = [name for name in statuses if name.rpartition("-")[0] == self._kind_of_hosts]
        if not names:
            raise StatusError("NotFound", f"{self.workload.place}: the cluster has no hosts {self._kind_of_hosts!r}")
        names.sort(key=lambda name: (len(name), name))
        return HostCalls({name: statuses[name].machine for name in names}, self.report)

    def _switched_on(self) -> list[_Driver]:
        return [each for each in self._drivers.values() if each.client.site not in self.context.switched_off]

    def _add_driver(self, transport: Transport) -> _Driver:
        self.report["names"].append(transport.client.name)
        return self._drivers.setdefault(transport.client.name, _Driver(transport))

    async def _start_one(self, driver: _Driver, opening: Iterable[Request] = ()) -> None:
        try:
            await driver.transport.open_first()
            for request in opening:
                await self._insist(driver, request, "")
        except (NoAnswer, ProtocolError, Unanswered) as error:
            self._give_up(driver, str(error))
            raise StatusError("ServiceUnavailable", self.report["problem"]) from None

    def _give_up(self, driver: _Driver, why: str) -> None:
        self.report["problem"] = self.report["problem"] or f"{self.workload.place}: {driver.client.name}: {why}"
        self.context.log.fail(self.report["problem"], f"{self.workload.place}: an own client has failed")
        self._abort()

    async def run_client(self, client: WorkloadClient) -> None:
        driver = self._drivers[client.name]
        generate = (self.generator or OWN_TYPES[self.workload.type]).generate
        try:
            await generate(client, partial(self._perform, driver))
        except ProtocolError as error:
            self._give_up(driver, str(error))
        finally:
            await driver.transport.end()

    async def _perform(
        self, driver: _Driver, kind: Kind | DatatypeKind, key: str, value: Any, mode: str
    ) -> OperationResult | None:
        if kind == "write" and self._wants_witnesses and not self.generator and next(self._witness_turns):
            key = f"{self.prefix}-once-{value}"  # the loss of a write that is overwritten leaves no trace
        request, final = Request(kind, key, value), mode == FINAL_MODE
        self._ledger.tried(request)
        if answer := await driver.perform(*request, self.workload.reads if mode and not final else mode):
            self._ledger.answered(request, answer.result, final=final)
        return answer

    async def _insist(self, driver: _Driver, request: Request, mode: str = FINAL_MODE) -> Any:
        """Repeats a request until it is answered, and returns its result. Raises Unanswered."""
        now = self.context.log.now
        end, failures = now() + self._within, 0
        try:
            while (answer := await self._perform(driver, *request, mode)) is None:
                if now() >= end or self.report["problem"]:
                    raise Unanswered(f"{request.kind}: {driver.last_error}")
                failures += 1
                await driver.transport.before_retry(failures)
        except ProtocolError as error:
            self._give_up(driver, str(error))
            raise Unanswered(str(error)) from None
        return answer.result

    async def read_finally(self) -> None:
        """Reads every key that a client tried to write, through each client."""
        assert self._transports is not None
        await self._transports.note_system()
        self.report["finalReadsSince"] = self.context.log.now()
        try:
            if self._type and (read := self._type.read_finally):
                await read_until_agreed(self._final_readers(), read, self._ledger, self._within)
            elif self.generator and self.generator.final:
                await gather_all(*(perform_all(ask, self.generator.final) for ask in self._final_readers()))
        finally:
            await self.end()

    def _final_readers(self) -> list[Ask]:
        timeout = self.workload.timeout if self._kind_of_hosts else max(self.workload.timeout, FINAL_TIMEOUT)
        workload = replace(self.workload, reads="linearizable", timeout=timeout)
        readers: list[Ask] = []
        for each in self._switched_on():
            name = f"{each.client.name}-final"
            client = replace(each.client, workload=workload, name=name, schedule=None, _taken=None)
            readers.append(partial(self._insist, self._add_driver(each.transport.for_final_reads(client))))
        return readers

    async def end(self) -> None:
        await gather_all(*(driver.transport.end() for driver in self._drivers.values()))

    def logs(self) -> Iterator[ContainerLog]:
        for driver in self._drivers.values():
            yield from driver.transport.logs()


def _key_tag(context: RunContext, workload: Workload) -> str:
    """Returns what sets the keys apart from those of earlier runs, which a database or a cluster may still have.

    Hosts that start with the run have none. Their keys must not depend on the run's length, since a search repeats the
    beginning of a run with another one."""
    if workload.calls_hosts and not context.is_shared:
        return ""
    return f"{zlib.crc32(f'{context.environment.started_at} {context.deadline}'.encode()):08x}"


class _Driver:
    """Performs and records the operations of one client."""

    def __init__(self, transport: Transport) -> None:
        self.transport, self.client = transport, transport.client
        self.last_error = ""

    async def perform(self, kind: Kind | DatatypeKind, key: str, value: Any, mode: str) -> OperationResult | None:
        """Raises ProtocolError."""
        operation = partial(self._ask, request_for(kind, key, value))
        try:
            await self.transport.reopen()
        except NoAnswer as error:  # the operation is never sent, so it certainly has no effect
            operation = partial(_raise, self._failure(str(error), definite=True))
        except asyncio.CancelledError as error:  # the turns that have passed still count
            operation = partial(_raise, error)
        return await self.client.perform(kind, key, value, operation, mode)

    async def _ask(self, request: dict[str, Any]) -> OperationResult:
        answer = await self.transport.ask(request)
        if answer.outcome != "ok":
            raise self._failure(answer.error, definite=answer.outcome == "fail")
        return OperationResult(answer.value)

    def _failure(self, seen: str, *, definite: bool) -> StatusError:
        self.last_error = seen
        return StatusError("ServiceUnavailable", seen, {"seen": seen}, definite=definite)


async def _raise(error: BaseException) -> OperationResult:
    raise error
