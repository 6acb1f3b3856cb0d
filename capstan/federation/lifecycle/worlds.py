"""The two places in which a federation runs. Each starts and stops members, and holds an object for every cluster."""

from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Self

from capstan.connection import opening
from capstan.connection.cluster_folder import load_members, nearest
from capstan.connection.context import LiveContext, SimulatedContext
from capstan.connection.running_cluster import TIMEOUT, PathLike, RunningCluster
from capstan.execution.cluster_hosts import Boot, wait_nodes_ready
from capstan.execution.timer_phases import SHARED, TimerPhases, cluster_periods
from capstan.federation.execution import members as federation_runs
from capstan.federation.lifecycle import processes, registration
from capstan.federation.lifecycle.request import Request
from capstan.lifecycle.certificates import write_federation_kubeconfig
from capstan.lifecycle.options import options
from cluster.base.errors import StatusError, UsageError
from cluster.config.cluster_names import cluster_of, in_world
from cluster.config.spec import ClusterSpec, FederationMembers, Member
from cluster.federation.world.member_world import MemberWorld
from cluster.topology import agent_hosts, member_spec, workers

if TYPE_CHECKING:
    from cluster.sim import SimWorld


class _World:
    def __init__(self, hub: RunningCluster) -> None:
        self.hub = hub
        self.members: dict[str, RunningCluster] = {}

    def save(self, federation: FederationMembers) -> None:
        raise NotImplementedError

    async def set_mode(self, name: str, federation: FederationMembers) -> None:
        """Saves the federation, and starts or removes the agents of this member to fit it."""
        self.save(federation)
        world, pull = self.hub.live.world, federation.members[name].pull
        agents, have = agent_hosts(self.hub.spec, self.members[name].spec), await world.host_statuses()
        if pull:
            await federation_runs.start(world, name, [host for host in agents if in_world(name, host.name) not in have])
        for host in () if pull else agents:
            if in_world(name, host.name) in have:
                await world.remove(in_world(name, host.name))

    async def _forget(self, name: str) -> None:
        if (member := self.members.pop(name, None)) is not None:
            with suppress(UsageError, StatusError, OSError):
                await member.close()
                await member.context.close()


class Processes(_World):
    @classmethod
    async def connect(cls, name: str, directory: PathLike) -> Self:
        processes.require_hub(nearest(name, Path(directory)))
        world = cls(await opening.connect(name, directory))
        await world.refresh()
        return world

    @property
    def _context(self) -> LiveContext:
        context = self.hub.live
        assert isinstance(context, LiveContext)
        return context

    def one_change(self) -> AbstractContextManager[None]:
        return processes.one_change(self.hub.folder)

    async def refresh(self) -> None:
        """Follows the members that other commands have started or stopped."""
        self._context.reload()
        now = load_members(self.hub.folder)
        for name in self.members.keys() - now.keys():
            await self._forget(name)
        for name in (name for name in now if name not in self.members):
            self.members[name] = await opening.connect(name, self.hub.directory)

    def save(self, federation: FederationMembers) -> None:
        self._context.change(lambda spec: replace(spec, federation=federation))

    async def spec_for(self, name: str, member: Member) -> tuple[ClusterSpec, bool]:
        """Returns the spec of a cluster that is to join, and whether it is a new one."""
        return await processes.spec_for_join(self.hub.folder, name, member)

    async def start_member(self, name: str, member: Member, spec: ClusterSpec) -> None:
        await processes.start_member(self._context.running.world, self.hub.spec, name, member, spec)
        write_federation_kubeconfig(self.hub.folder)
        await self.refresh()

    async def stop_member(self, name: str, *, wipe: bool) -> None:
        await self._forget(name)
        await processes.stop_member(self._context.running.world, name, wipe=wipe)


class Simulation(_World):
    @classmethod
    async def start(cls, world: SimWorld, request: Request, phases: TimerPhases = SHARED) -> Self:
        federation = request.federation()
        spec = options.simulated_spec({"masters": 1, **request.hub_keywords(), "workers": 0})
        self = cls(await opening.simulated(world, replace(spec, federation=federation), phases))
        hub = await self.hub.live.client()
        for name, member in federation.members.items():
            own, _ = await self.spec_for(name, member)
            await self.start_member(name, member, own)
            await registration.register(hub, name, member, own)
        await registration.wait_ready(hub, list(federation.members))
        await phases.wait("members", cluster_periods(self.hub.spec, {}))
        return self

    def one_change(self) -> AbstractContextManager[None]:
        return nullcontext()

    async def refresh(self) -> None:
        context = self.hub.live
        assert isinstance(context, SimulatedContext)
        context.standing_members = {name: member.context for name, member in self.members.items()}

    def save(self, federation: FederationMembers) -> None:
        self.hub.live.spec = replace(self.hub.spec, federation=federation)

    async def spec_for(self, name: str, member: Member) -> tuple[ClusterSpec, bool]:
        subnet = max(cluster.spec.subnet for cluster in (self.hub, *self.members.values())) + 1
        return member_spec(self.hub.spec, member, subnet), True

    async def start_member(self, name: str, member: Member, spec: ClusterSpec) -> None:
        whole = self.hub.live
        context = SimulatedContext(MemberWorld(whole.world, name), spec, whole.seed)
        self.members[name] = cluster = RunningCluster(context)
        await self.refresh()
        hosts = federation_runs.hosts_of(whole.spec, member, spec, None)
        await Boot(context, [*map(context.for_this_run, hosts)], whole.timer_phases).start_all()
        await wait_nodes_ready(await cluster.prepare_client(), workers(spec), TIMEOUT)

    async def stop_member(self, name: str, *, wipe: bool) -> None:
        """Removes the member's hosts. A simulation has no folder in which their disks could stay."""
        await self._forget(name)
        await self.refresh()
        world = self.hub.live.world
        for host in [host for host in await world.host_statuses() if cluster_of(host) == name]:
            await world.remove(host)
