"""Carries the requests of a workload's own client to a program of the user's.

Each client has one process at a time. A process that does not answer in time is killed, and the next operation starts a
new one. After healing, each client gets one more process for the final reads.
"""

import asyncio
import itertools
from collections.abc import Iterator, Mapping
from typing import Any

from capstan.execution.recording.container_logs import clipped
from capstan.execution.recording.observer import Observer
from capstan.execution.user_programs.kept_command import KeptCommand
from capstan.history.run import ContainerLog
from capstan.nemesis.targets import TargetResolver
from capstan.scenario.model import Workload
from capstan.workloads.client import WorkloadClient
from capstan.workloads.own.process import (
    ClientProcess,
    ErrorLog,
    containers_of,
    from_kept_files,
    on_machine,
    variables_of,
)
from capstan.workloads.own.protocol import Answer, request_for
from capstan.workloads.own.transport import PAUSE, NoAnswer, Transport
from cluster.api import meta, views
from cluster.base.errors import UsageError
from cluster.config.cluster_names import in_world
from cluster.faults.rules import POD
from cluster.supervisor.containers.protocol import ClientRequest

FIRST_STARTS = 3
"""Processes that may end before the timeline until the run gives up. The first may have come a moment before a route to
its Service."""
LOOK_ALIKES = tuple(f"nodes.runtime.programs.{name}:main" for name in ("redis", "mysql", "postgres"))
"""The built-in programs that speak the protocol of a database without being it."""


class _NoContainerYet(NoAnswer):
    """The container in which a client is to run does not exist, or does not run."""


class Programs:
    """Makes the transports to the processes of one workload's program. No other workload or run has its `prefix`."""

    def __init__(self, workload: Workload, observer: Observer, report: dict[str, Any], prefix: str) -> None:
        folders = observer.context.environment.folders
        assert workload.client is not None
        assert folders is not None
        self.workload, self.program, self.observer, self.report = workload, workload.client, observer, report
        self.socket = folders.container_socket
        self.label = workload.name or workload.type
        self.marks = (f"{self.socket}/{prefix}/{number}" for number in itertools.count())

    def for_client(self, client: WorkloadClient) -> Transport:
        return _Processes(self, client)

    async def note_system(self) -> None:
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


class _Processes:
    """The transport of one client, with one process after another."""

    def __init__(self, owner: Programs, client: WorkloadClient, pod: str = "") -> None:
        self.client = client
        self.errors = ErrorLog(client.context.log.now)
        self._owner = owner
        self._within = owner.program.within
        self._process: ClientProcess | None = None
        self._kept: KeptCommand | None = None
        self._is_open = False
        self._starts = 0
        self._usual_start = 0.0
        """Seconds until the first process, before any fault, had read its first request."""
        self.pod = pod

    async def ask(self, request: Mapping[str, Any]) -> Answer:
        process, timeout = self._process, self.client.workload.timeout
        assert process is not None
        process.send(request)
        try:
            return await process.answer(timeout)
        except (TimeoutError, NoAnswer) as error:
            why = str(error) or f"no answer within {timeout:g} s{process.unfinished_line()}"
            await self.end()
            return Answer("unknown", None, why)

    async def before_retry(self, failures: int) -> None:
        await asyncio.sleep(PAUSE)

    def for_final_reads(self, client: WorkloadClient) -> Transport:
        return _Processes(self._owner, client, self.pod)

    def logs(self) -> Iterator[ContainerLog]:
        if self.errors.lines:
            yield ContainerLog("", self.client.name, False, clipped(self.errors.lines))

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

    async def reopen(self) -> None:
        """Makes one attempt at `open`, with a new process if there is none. Raises NoAnswer.

        If it succeeds, the system was not to blame for the time that the program needs to start, so no request was due
        in that time. If it fails, the outage has gone on, and those requests count."""
        if self._is_open:
            return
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
            self._drop_copies()
            program, self._kept = from_kept_files(owner.program, client.context.scenario.inputs)
            self.errors.with_users_paths = self._kept.with_users_paths
            request = on_machine(
                program, client.context.spec, client.site, env | self._kept.env, owner.label, client.name
            )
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
        if self._kept is not None and self._kept.is_outdated():  # it may have read a file that has just been changed
            await self.end()
            await self._start()
            return await self._open(timeout + self._usual_start)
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
        try:
            if process is not None:
                await process.end()
        finally:
            self._drop_copies()

    def _drop_copies(self) -> None:
        kept, self._kept = self._kept, None
        if kept is not None:
            kept.close()
