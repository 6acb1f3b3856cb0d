"""Workloads with the field `client`: Capstan generates, schedules and records the operations, and a program of the user
performs them on the system under test.

Each client has one process at a time. A process that does not answer in time is killed, and the next operation starts a
new one. After healing, one more process of each client reads every key that was written.
"""

from __future__ import annotations

import asyncio
import itertools
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from cluster._base.cluster_names import in_world
from cluster._base.errors import StatusError, UsageError
from cluster._experiments.execution.container_logs import clipped
from cluster._experiments.execution.context import RunContext, gather_all
from cluster._experiments.execution.observer import Observer
from cluster._experiments.execution.targets import TargetResolver
from cluster._experiments.execution.workloads.client import OperationResult, WorkloadClient, object_name
from cluster._experiments.execution.workloads.generator import Generator
from cluster._experiments.execution.workloads.own_final import Ask, Ledger, Unanswered, perform_all, read_until_agreed
from cluster._experiments.execution.workloads.own_operations import Request
from cluster._experiments.execution.workloads.own_process import (
    ClientProcess,
    ErrorLog,
    NoAnswer,
    containers_of,
    on_machine,
    variables_of,
)
from cluster._experiments.execution.workloads.own_protocol import request_for
from cluster._experiments.execution.workloads.own_types import OWN_TYPES
from cluster._experiments.execution.workloads.own_values import ProtocolError
from cluster._experiments.history.record import FINAL_MODE, DatatypeKind, Kind
from cluster._experiments.history.run import ContainerLog
from cluster._experiments.scenario.model import Workload
from cluster._kubernetes.api import meta, views
from cluster._world.faults import POD
from cluster._world.proc.supervisor.container_protocol import ClientRequest

PAUSE = 0.25
"""Seconds between two attempts at `open` before the timeline, and at a final read."""
FIRST_STARTS = 3
"""Processes that may end before the timeline until the run gives up. The first may have come a moment before a route to
its Service."""
FINAL_TIMEOUT = 5.0
"""Seconds for one attempt at a final read, unless the workload's timeout is longer."""
LOOK_ALIKES = tuple(f"nodes._runtime.programs.{name}:main" for name in ("redis", "mysql", "postgres"))
"""The built-in programs that speak the protocol of a database without being it."""


class _NoContainerYet(NoAnswer):
    """The container in which a client is to run does not exist, or does not run."""


class OwnClients:
    """The clients of one workload. `report` is the workload's row in the run's final state.

    `abort` is called when a client cannot go on."""

    def __init__(self, context: RunContext, workload: Workload, observer: Observer, abort: Callable[[], None]) -> None:
        assert workload.client is not None
        assert context.environment.folders is not None
        self.context, self.workload, self.program, self.observer = context, workload, workload.client, observer
        self.socket = context.environment.folders.container_socket
        self._abort = abort
        self.label = workload.name or workload.type
        self.report: dict[str, Any] = {"names": [], "restarts": 0, "starting": 0.0, "problem": ""}
        # A database that outlasts the run, as with --cluster, still has the keys of earlier runs.
        self._tag = f"{zlib.crc32(f'{context.environment.started_at} {context.deadline}'.encode()):08x}"
        self.prefix = f"{object_name(self.label)}-{self._tag}"
        self.marks = (f"{self.socket}/{self.prefix}/{number}" for number in itertools.count())
        self._drivers: dict[str, _Driver] = {}
        self._type = OWN_TYPES.get(workload.type)
        self.generator: Generator | None = None
        self._ledger = Ledger()
        self._wants_witnesses = any(check.check == "lost-writes" for check in context.scenario.checks)
        self._witness_turns = itertools.cycle((True, False))

    async def start(self, clients: Sequence[WorkloadClient]) -> None:
        """Starts and opens a process for each client whose machine is on. Raises StatusError if one cannot."""
        for context in (self.context, self.context.hub):  # checks read it from the whole run, and from one member's
            context.log.finals.setdefault("clients", {})[self.label] = self.report
        for client in clients:
            client.key_tag = self._tag
            self._add_driver(client)
        await self._note_look_alikes()
        drivers = self._switched_on()
        for first in drivers[:1]:  # it creates the tables alone
            await self._start_one(first, self._type.opening(first.client) if self._type and self._type.opening else ())
        await gather_all(*map(self._start_one, drivers[1:]))

    def _switched_on(self) -> list[_Driver]:
        return [each for each in self._drivers.values() if each.client.site not in self.context.switched_off]

    def _add_driver(self, client: WorkloadClient) -> _Driver:
        self.report["names"].append(client.name)
        return self._drivers.setdefault(client.name, _Driver(self, client))

    async def _start_one(self, driver: _Driver, opening: Iterable[Request] = ()) -> None:
        try:
            await driver.open_first()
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
            await driver.end()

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
        end = now() + self.program.within
        try:
            while (answer := await self._perform(driver, *request, mode)) is None:
                if now() >= end or self.report["problem"]:
                    raise Unanswered(f"{request.kind}: {driver.last_error}")
                await asyncio.sleep(PAUSE)
        except ProtocolError as error:
            self._give_up(driver, str(error))
            raise Unanswered(str(error)) from None
        return answer.result

    async def read_finally(self) -> None:
        """Reads every key that a client tried to write, with a new process for each client."""
        await self._note_look_alikes()
        self.report["finalReadsSince"] = self.context.log.now()
        try:
            if self._type and (read := self._type.read_finally):
                await read_until_agreed(self._final_readers(), read, self._ledger, self.program.within)
            elif self.generator and self.generator.final:
                await gather_all(*(perform_all(ask, self.generator.final) for ask in self._final_readers()))
        finally:
            await self.end()

    def _final_readers(self) -> list[Ask]:
        workload = replace(self.workload, reads="linearizable", timeout=max(self.workload.timeout, FINAL_TIMEOUT))
        readers: list[Ask] = []
        for each in self._switched_on():
            name = f"{each.client.name}-final"
            driver = self._add_driver(replace(each.client, workload=workload, name=name, schedule=None, _taken=None))
            driver.pod = each.pod
            readers.append(partial(self._insist, driver))
        return readers

    async def _note_look_alikes(self) -> None:
        """Notes the containers in which a built-in program answers in place of a database."""
        try:
            containers = await containers_of(self.socket)
        except NoAnswer as error:
            self.report["problem"] = self.report["problem"] or str(error)
            return
        ids = {each["id"].rpartition("/")[0] for each in containers if set(each.get("builtin", ())) & set(LOOK_ALIKES)}
        for pod in self.observer.objects("Pod"):
            for each in (*views.containers(pod), *views.init_containers(pod)):
                if f"{meta.uid_of(pod)}/{each['name']}" in ids:
                    self.report.setdefault("lookAlikes", {}).setdefault(each["image"], meta.key_of(pod))

    async def end(self) -> None:
        await gather_all(*(driver.end() for driver in self._drivers.values()))

    def logs(self) -> Iterator[ContainerLog]:
        for name, driver in self._drivers.items():
            if driver.errors.lines:
                yield ContainerLog("", name, False, clipped(driver.errors.lines))


class _Driver:
    """Performs the operations of one client, with one process after another."""

    def __init__(self, owner: OwnClients, client: WorkloadClient) -> None:
        self.client = client
        self.errors = ErrorLog(client.context.log.now)
        self._owner = owner
        self._within = owner.program.within
        self._process: ClientProcess | None = None
        self._is_open = False
        self._starts = 0
        self._usual_start = 0.0
        """Seconds until the first process, before any fault, had read its first request."""
        self.pod = ""
        self.last_error = ""

    # ── operations ───────────────────────────────────────────────────────────────────────────────────────────

    async def perform(self, kind: Kind | DatatypeKind, key: str, value: Any, mode: str) -> OperationResult | None:
        """Performs and records one operation. Raises ProtocolError."""
        operation = partial(self._ask, request_for(kind, key, value))
        try:
            if not self._is_open:
                await self._reopen()
        except NoAnswer as error:  # the operation is never sent, so it certainly has no effect
            operation = partial(_raise, self._failure(str(error), definite=True))
        except asyncio.CancelledError as error:  # the turns that have passed still count
            operation = partial(_raise, error)
        return await self.client.perform(kind, key, value, operation, mode)

    async def _ask(self, request: dict[str, Any]) -> OperationResult:
        process, timeout = self._process, self.client.workload.timeout
        assert process is not None
        process.send(request)
        try:
            answer = await process.answer(timeout)
        except (TimeoutError, NoAnswer) as error:
            why = str(error) or f"no answer within {timeout:g} s{process.unfinished_line()}"
            await self.end()
            raise self._failure(why, definite=False) from None
        if answer.outcome != "ok":
            raise self._failure(answer.error, definite=answer.outcome == "fail")
        return OperationResult(answer.value)

    # ── processes ────────────────────────────────────────────────────────────────────────────────────────────

    async def open_first(self) -> None:
        """Repeats `open` until it succeeds. Raises NoAnswer with the last failure, or ProtocolError."""
        now = self.client.context.log.now
        began, end = now(), None
        while True:
            try:
                if self._process is None:
                    await self._start_measured()
                end = end or now() + self._within
                return await self._open(self._within)
            except _NoContainerYet:
                if now() >= began + self._within:
                    raise
            except NoAnswer:
                if end is None or now() >= end or (self._process is None and self._starts >= FIRST_STARTS):
                    raise
            await asyncio.sleep(PAUSE)

    async def _start_measured(self) -> None:
        now = self.client.context.log.now
        began, process = now(), await self._start()
        try:
            await process.until_reading(self._within)
        except TimeoutError:
            await self.end()
            raise NoAnswer(f"the client did not read its standard input within {self._within:g} s") from None
        self._usual_start = now() - began

    async def _reopen(self) -> None:
        """Makes one attempt at `open`, with a new process if there is none. Raises NoAnswer.

        If it succeeds, the system was not to blame for the time that the program needs to start, so no request was due
        in that time. If it fails, the outage has gone on, and those requests count."""
        now, report = self.client.context.log.now, self._owner.report
        began, allowance, excused = now(), 0.0, 0.0
        try:
            if self._process is None:
                is_restart, allowance = self._starts > 0, self._usual_start
                await self._start()
                report["restarts"] += is_restart
            await self._open(allowance + self.client.workload.timeout)
            excused = min(now() - began, allowance)
            report["starting"] += excused
        finally:
            self.client.catch_up(excused)

    async def _start(self) -> ClientProcess:
        """Starts a process, and sends it the request `open`. Raises NoAnswer."""
        owner, client = self._owner, self.client
        workload = client.workload
        env = variables_of(workload, client.number, next(owner.marks), workload.timeout, workload.reads)
        if owner.program.pod is None:
            request = on_machine(owner.program, client.context.spec, client.site, env, owner.label)
        else:
            request = ClientRequest(list(owner.program.command), env, id=await self._container())
        process = self._process = await ClientProcess.start(owner.socket, request, self.errors, owner.workload)
        self._starts += 1
        process.send(request_for("open"))
        return process

    async def _open(self, timeout: float) -> None:
        """Waits for the answer to one `open`. A late answer is taken by the next call, as connecting may be slower than
        an operation. Raises NoAnswer."""
        process = self._process
        assert process is not None
        if process.request is None:
            process.send(request_for("open"))
        try:
            answer = await process.answer(timeout)
        except NoAnswer:
            await self.end()
            raise
        except TimeoutError:
            if timeout < self._within and asyncio.get_running_loop().time() - process.asked_at < self._within:
                raise NoAnswer("open: no answer yet") from None
            remark = process.unfinished_line() or "; it may be unable to connect, or may not flush its output"
            await self.end()
            raise NoAnswer(f"open: no answer within {self._within:g} s{remark}") from None
        if answer.outcome != "ok":
            raise NoAnswer(f"open: {answer.error}")
        self._is_open = True

    async def _container(self) -> str:
        """Returns the id of the container in which the next process runs. A client stays with its pod while the target
        names it. Raises NoAnswer."""
        owner, client = self._owner, self.client
        assert owner.program.pod is not None
        try:
            rng = client.context.rng("sites")
            names = sorted(await TargetResolver(owner.observer).resolve([owner.program.pod], rng, "ends"))
        except UsageError as error:
            raise _NoContainerYet(f"the client has no pod: {owner.program.pod.text}: {error.args[0]}") from None
        self.pod = self.pod if self.pod in names else names[client.number % len(names)]
        namespace, _, name = self.pod.removeprefix(POD).partition("/")
        pod = owner.observer.object("Pod", name, namespace) or {}
        known = [each["name"] for each in views.containers(pod)]
        wanted = owner.program.container or next(iter(known), "")
        if pod and wanted not in known:
            raise NoAnswer(f"pod {namespace}/{name} has no container {wanted}; it has {', '.join(known)}")
        machine = in_world(client.context.cluster, views.pod_node(pod)) if pod else ""
        for each in await containers_of(owner.socket, machine) if pod else ():
            if each["id"].startswith(f"{meta.uid_of(pod)}/{wanted}/") and each["exit"] is None:
                client.site = views.pod_node(pod)
                client.context.log.traffic.runs_in(owner.workload, meta.key_of(pod), client.context.log.now())
                return str(each["id"])
        raise _NoContainerYet(f"the client's container does not run in pod {namespace}/{name}")

    async def end(self) -> None:
        process, self._process, self._is_open = self._process, None, False
        if process is not None:
            await process.end()

    def _failure(self, seen: str, *, definite: bool) -> StatusError:
        self.last_error = seen
        return StatusError("ServiceUnavailable", seen, {"seen": seen}, definite=definite)


async def _raise(error: BaseException) -> OperationResult:
    raise error
