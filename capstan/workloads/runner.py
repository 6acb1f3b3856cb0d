"""Runs the clients of a scenario's workloads from the steady state to the end of the run."""

import asyncio
from collections.abc import Awaitable
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from capstan.execution.context import CLIENTS, RunContext, UnplacedClient, gather_all
from capstan.execution.recording.observer import Observer
from capstan.history.run import ContainerLog
from capstan.nemesis.targets import TargetResolver
from capstan.scenario.limits import MAX_CLIENTS, MAX_OWN_CLIENTS
from capstan.scenario.model import COMMAND, Workload
from capstan.scenario.targets.target import EVERY_SIDE
from capstan.workloads.client import WorkloadClient, WorkloadType, object_name, plain_name
from capstan.workloads.registry import find_workload
from cluster.base.errors import StatusError, UsageError
from cluster.config.cluster_names import in_world, split
from cluster.faults.rules import LOCAL
from cluster.federation.api.names import imported_service
from cluster.topology import apiservers
from cluster.world.host import Address

if TYPE_CHECKING:
    from capstan.workloads.command import Commands
    from capstan.workloads.generator import Generator
    from capstan.workloads.own.workload import OwnClients

_FIRST_ANSWER_WITHIN = 2.0
"""Seconds after a workload's first failure for which the first fault still waits for an answer."""
_GLANCE = 0.01


class WorkloadRunner:
    """Runs each client while its machine is on. `machines`: the machine of each client."""

    def __init__(self, context: RunContext, observer: Observer | None = None) -> None:
        """Raises UsageError if this world or cluster cannot run one of the workloads."""
        self.context = context
        self.machines: dict[Address, str] = {}
        self.members: dict[Address, str] = {}
        """The member of a federation that each client uses, unless it uses the hub."""
        self._types = [find_workload(w, context.scenario, context.environment.name) for w in context.scenario.workloads]
        self.asks_pods = any(type.asks_pods for type in self._types)
        self._observer = observer
        self._clients: list[tuple[WorkloadClient, WorkloadType]] = []
        self._running: dict[Address, asyncio.Task[None]] = {}
        self._tasks: list[asyncio.Task[None]] = []
        self._own: list[OwnClients] = []
        self._commands: Commands | None = None
        self._generators: dict[int, Generator] = {}
        """The generators of the user, by the id of their workload."""
        self._limit: asyncio.Timeout | None = None
        self._first_ends: dict[str, float] = {}
        """The time at which each workload's first operation ended."""
        context.log.on_operation.append(self._note_first_ends)
        for workload, type in zip(context.scenario.workloads, self._types, strict=True):
            if type.asks_pods and context.environment.name == "proc" and context.spec.runtime == "simulated":
                text = f"{workload.type} needs pods that answer, and the containers of this cluster are simulated"
                remedy = "run it in a cluster with `pack: 0`" + ("" if workload.client else ", or with --world sim")
                raise UsageError(text, place=workload.place, remedy=remedy)

    async def start(self) -> None:
        """Start all clients. UsageError if `at` of a workload names a machine that does not exist."""
        observer = Observer(self.context)
        if self.context.environment.spec is not None:
            machines = (await self.context.machines()).items()
            down = [name for name, hosts in machines if all(host.state == "down" for host in hosts.values())]
            # A killed worker keeps its power and its containers.
            off = (await self.context.world.call("status"))["off"] if down else ()
            self.context.switch([name for name in down if name in off], on=False)
        for index, (workload, type) in enumerate(zip(self.context.scenario.workloads, self._types, strict=True)):
            context = self.context.in_cluster(workload.cluster)
            sites = await self._sites(workload, TargetResolver(observer.in_cluster(workload.cluster)))
            if EVERY_SIDE in workload.at:
                workload, sites = _on_every_side(workload, sites, context, asks_pods=type.asks_pods)
            shared: dict[str, Any] = {}
            if workload.client is not None:
                type = replace(type, run_client=self._add_own(workload).run_client)
            elif workload.type == COMMAND:
                type = replace(type, run_client=self._runner_of_commands().run_client)
            elif workload.generator is not None:
                type = replace(type, run_client=lambda each: self._generators[id(each.workload)].run_on_store(each))
            for number in range(workload.clients):
                label = workload.name or (workload.type if index == 0 else f"{workload.type}-{index}")
                if "." in label and self.context.spec.federation:  # a dot in a host's name would name a cluster
                    label = object_name(label)
                name, site = f"{plain_name(label)}-client-{number}", sites[number % len(sites)] if sites else ""
                rpc = await context.connect(name, LOCAL if workload.calls_hosts else site or CLIENTS)
                self._note_machine(workload, name, site or CLIENTS)
                rng = self.context.rng(f"workload/{name}")
                serial = len(self._clients)
                client = WorkloadClient(context, workload, number, name, site, serial, rpc, rng, shared)
                client.observer = self._observer and self._observer.in_cluster(workload.cluster)
                self._clients.append((client, type))
        one_for_each_site = {(id(client.workload), client.site): (client, type) for client, type in self._clients}
        for client, type in one_for_each_site.values():
            if type.prepare is not None:
                await type.prepare(client)
        for own in self._own:
            await own.start([client for client, _ in self._clients if client.workload is own.workload])
        for client, _ in self._clients:
            self._note_machine(client.workload, client.name, client.site or CLIENTS)  # those in pods and beside hosts
            if client.workload.generator is not None and client.number == 0:
                await self._start_generator(client)
        self.context.unplaced_clients = self._unplaced()
        self.context.on_power.append(self._follow_power)
        self._follow_power()

    def _unplaced(self) -> list[UnplacedClient]:
        """Returns the clients that a cut has to put on a side."""
        found = []
        for client, type in self._clients:
            workload, context = client.workload, client.context
            if client.site:
                continue
            if type.asks_pods:
                server = ""
            elif type.needs == "cluster":
                server = apiservers(context.spec, client.number)[0]
            else:
                server = client.nearest_member() or ""
            found.append(UnplacedClient(client.name, workload, context.cluster, server))
        return found

    def _note_machine(self, workload: Workload, name: Address, machine: str) -> None:
        if workload.cluster:
            self.members[name] = workload.cluster
            name, machine = in_world(workload.cluster, name), in_world(workload.cluster, machine)
        self.machines[name] = machine

    def _note_first_ends(self) -> None:
        log = self.context.log
        if self.asks_pods and len(self._first_ends) < len(log.operation_counts):
            self._first_ends = {name: self._first_ends.get(name, log.now()) for name in log.operation_counts}

    async def await_first_answers(self) -> None:
        """Waits until each workload that asks pods has been answered, or has failed for a while.

        A fault that strikes at once would otherwise be blamed for a wrong host or path. Whether a workload that has
        failed is meant to, as under a policy, is for its checks to say."""
        log = self.context.log
        running = [client.workload for client, type in self._clients if type.asks_pods and client.name in self._running]
        running = [each for each in running if each.type != COMMAND]  # one run of it may be meant to span the faults
        running = [each for each in running if not each.options.get("computed")]
        began = log.now()
        for name, timeout in {each.name or each.type: each.timeout for each in running}.items():
            while not log.operation_counts.get(name, {}).get("ok"):
                if log.now() >= self._first_ends.get(name, began + timeout) + _FIRST_ANSWER_WITHIN:
                    break
                await asyncio.sleep(_GLANCE)

    def _add_own(self, workload: Workload) -> OwnClients:
        from capstan.workloads.own.workload import OwnClients  # a slow import that few runs need

        observer = (self._observer or Observer(self.context)).in_cluster(workload.cluster)
        self._own.append(OwnClients(observer.context, workload, observer, self.abort))
        return self._own[-1]

    def _runner_of_commands(self) -> Commands:
        from capstan.workloads.command import Commands  # a slow import that few runs need

        self._commands = self._commands or Commands()
        return self._commands

    async def finish_commands(self) -> None:
        if self._commands is not None:
            await self._commands.finish()

    async def _start_generator(self, first: WorkloadClient) -> None:
        from capstan.workloads.generator import Generator  # a slow import that few runs need

        generator = self._generators[id(first.workload)] = Generator(first, self.abort)
        for own in self._own:
            if own.workload is first.workload:
                own.generator = generator
        await generator.start()

    def close_generators(self) -> None:
        for generator in self._generators.values():
            generator.close()

    async def unless_aborted(self, timeline: Awaitable[None]) -> None:
        """Awaits the timeline. Raises TimeoutError as soon as `abort` is called, as after a protocol error."""
        try:
            async with asyncio.timeout(None) as self._limit:
                await timeline
        finally:
            self._limit = None

    def abort(self) -> None:
        if self._limit is not None and not self._limit.expired():
            self._limit.reschedule(0)

    async def read_finally(self) -> None:
        """Reads the final state of the systems that own clients have used. Call it after `stop`."""
        if self._own:
            await gather_all(*(own.read_finally() for own in self._own))
        for own in self._own:
            if own.workload.cluster:  # these reads have clients of their own
                self.members.update(dict.fromkeys(own.report["names"], own.workload.cluster))

    def logs(self) -> list[ContainerLog]:
        logs = [log for own in self._own for log in own.logs()]
        return sorted([*logs, *(self._commands.logs() if self._commands else ())], key=lambda log: log.container)

    def _follow_power(self) -> None:
        """Ends the clients of machines that are off, and starts those of the others."""
        for client, type in self._clients:
            off = client.site in client.context.switched_off
            if off and client.name in self._running:
                self._running.pop(client.name).cancel()
            elif not off and client.name not in self._running:
                client.schedule = None  # nothing was due while it was off
                task = asyncio.get_running_loop().create_task(type.run_client(client), name=client.name)
                task.add_done_callback(self._on_done)
                self._running[client.name] = task
                self._tasks.append(task)

    async def _sites(self, workload: Workload, resolver: TargetResolver) -> tuple[str, ...]:
        if not workload.at:
            # Only a member's pods know such a name, and a client outside would pass by a cut between two members.
            is_imported = imported_service(str(workload.options.get("service", "")), "")
            return tuple(resolver.context.workers) if is_imported else ()
        try:
            sites = await resolver.resolve(workload.at, self.context.rng("sites"), "machines")
        except UsageError as error:
            raise UsageError(error.args[0], place=workload.place, remedy=error.remedy) from None
        if workload.cluster and (other := next((site for site in sites if split(site)[0]), "")):
            text = f"the clients of {workload.cluster} cannot run on {other}"
            raise UsageError(text, place=workload.place, remedy=f"name machines of {workload.cluster} in `at`")
        return sites

    def _on_done(self, task: asyncio.Task[None]) -> None:
        """A client ends when it is cancelled or its generator ends. An error is a bug, and fails the run."""
        if not task.cancelled() and (error := task.exception()) is not None:
            error = error.exceptions[0] if isinstance(error, ExceptionGroup) else error
            kind = f"client {task.get_name()}: {type(error).__name__}"
            self.context.log.fail(f"{kind}: {error}", kind)

    async def stop(self) -> None:
        """Cancel all clients. Operations that have no answer yet stay unknown."""
        tasks, self._tasks, self._clients = self._tasks, [], []
        for task in tasks:
            task.cancel()
        self.close_generators()
        for task in tasks:
            with suppress(asyncio.CancelledError, StatusError, UsageError, ExceptionGroup):
                await task
        if self.context.log.computed is not None:
            self.context.log.computed.record_requests()
        for own in self._own:  # the processes of clients that never ran
            await own.end()


def _on_every_side(
    workload: Workload, machines: tuple[str, ...], context: RunContext, *, asks_pods: bool
) -> tuple[Workload, tuple[str, ...]]:
    """Returns the workload with enough clients for one on each machine, and those machines.

    Sides such as `zone-of:...` are not known before their partition begins, and any machine may be a side by itself.
    Clients of pods go on nodes only, because no proxy tells another machine what its side knows of a Service."""
    if asks_pods:
        masters = [name for name in machines if name.startswith("master-")] if context.spec.master_nodes else []
        machines = (*context.workers, *masters)
    most = MAX_CLIENTS if workload.client is None else MAX_OWN_CLIENTS
    if len(machines) > most:
        text = f"`every side` would need {len(machines):,} clients, and a workload can have {most:,}"
        raise UsageError(text, place=workload.place, remedy="name a machine of each side in `at`")
    return replace(workload, clients=max(workload.clients, len(machines))), machines
