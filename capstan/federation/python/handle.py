"""The object that is a running federation, of processes or simulated."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Self

from capstan.connection import waiting
from capstan.connection.opening import place
from capstan.connection.running_cluster import PathLike, RunningCluster
from capstan.execution.timer_phases import phases_named
from capstan.federation.lifecycle import processes, registration, request
from capstan.federation.lifecycle.status import MemberStatus, describe
from capstan.federation.lifecycle.worlds import Processes, Simulation
from capstan.lifecycle import boot
from capstan.notebook import clusters as notebook
from capstan.python.handle import AsyncCluster
from cluster.api.meta import Object, deleting
from cluster.base.errors import StatusError, UsageError
from cluster.config.cluster_names import HUB, check_member_name
from cluster.config.spec import FederationMembers, Member

if TYPE_CHECKING:
    from cluster.sim import SimWorld


class _Part(AsyncCluster):
    """The hub or a member of an `AsyncFederation`, which alone ends it."""

    async def close(self) -> None:
        await self.heal()

    async def down(self, *, wipe: bool = False) -> None:
        remedy = "use the federation's `down`, or its `leave(NAME, stop=True)`"
        raise UsageError("a cluster of a federation does not stop alone", remedy=remedy)


class AsyncFederation:
    """A hub and its members, made by `up`, `connect` or `simulate` (docs/reference/python.md).

    `hub` and `federation["east"]` are ordinary clusters. The faults and `wait` are the hub's, which reach all."""

    def __init__(self, world: Processes | Simulation) -> None:
        self._world = world
        self.hub: AsyncCluster = _Part(world.hub)
        self._parts: dict[RunningCluster, AsyncCluster] = {}
        hub = self.hub
        self.time, self.sleep, self.wait, self.find = hub.time, hub.sleep, hub.wait, hub.find
        self.fault, self.strike, self.kill, self.pause = hub.fault, hub.strike, hub.kill, hub.pause
        self.poweroff, self.isolate, self.partition = hub.poweroff, hub.isolate, hub.partition
        self.delay, self.loss, self.faults = hub.delay, hub.loss, hub.faults

    # ── beginning and end ────────────────────────────────────────────────────────────────────────────────────

    @classmethod
    async def up(
        cls,
        name: str | None = None,
        directory: PathLike | None = None,
        *,
        members: request.Members | None = None,
        **options: Any,
    ) -> Self:
        """Starts a federation of processes with the options of `capstan federation up`, and waits until it is Ready.

        With a name or a directory the hub lives in `DIRECTORY/.capstan/NAME`, and all keep their data."""
        wanted = request.read(members, options)
        where, keeper = place(name, directory)
        try:
            await processes.up(where, processes.plan(where, wanted))
            world = await Processes.connect(where.name, where.parent.parent)
        except BaseException:
            if keeper is not None:
                keeper.remove_now()
            raise
        world.hub.own(keeper)
        return cls(world)

    @classmethod
    async def connect(cls, name: str = "dev", directory: PathLike = ".") -> Self:
        """Connects to the federation whose hub is up in `DIRECTORY/.capstan/NAME`."""
        return cls(await Processes.connect(name, directory))

    @classmethod
    def simulate[T](
        cls,
        main: Callable[[Self], Awaitable[T]],
        *,
        members: request.Members,
        seed: int = 0,
        timer_phases: str = "drawn",
        **options: Any,
    ) -> T:
        """Runs `main` with a simulated federation on virtual time, and returns its result."""
        from capstan.connection import loops

        async def start(world: SimWorld) -> Self:
            return cls(await Simulation.start(world, request.read(members, options), phases_named(timer_phases, seed)))

        return loops.simulate(seed, start, main)

    async def close(self) -> None:
        """Ends what began this object, as the end of its block does: stops the federation that `up` has started, or
        heals the faults that it has injected into one that it has connected to."""
        await self._end(RunningCluster.close)

    async def down(self, *, wipe: bool = False) -> None:
        """Ends every process of the hub and the members. `wipe` deletes the hub and the members that it has made."""
        await self._end(lambda hub: hub.down(wipe=wipe))

    async def _end(self, end_hub: Callable[[RunningCluster], Awaitable[None]]) -> None:
        try:
            for member in self._world.members.values():
                with suppress(UsageError, StatusError, OSError):
                    await member.close()
        finally:
            await end_hub(self._world.hub)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.close()

    # ── what it is ───────────────────────────────────────────────────────────────────────────────────────────

    def __repr__(self) -> str:
        return notebook.line("AsyncFederation", self._world.hub, self.members)

    def _repr_html_(self) -> str:
        seen = self.hub._glance()  # noqa: SLF001  (the hub sees the hosts and faults of all)
        return notebook.html(self._world.hub, seen, self.members)

    def __getitem__(self, name: str) -> AsyncCluster:
        if name != HUB and name not in self._world.members:
            raise UsageError(f"there is no member {name!r}", remedy=f"one of: {', '.join(self.members) or 'none'}")
        if name == HUB:
            return self.hub
        member = self._world.members[name]
        return self._parts.setdefault(member, _Part(member))

    @property
    def members(self) -> tuple[str, ...]:
        """The names of the clusters that run beside the hub, with those that have left it and were not stopped."""
        return tuple(self._world.members)

    @property
    def kubeconfig(self) -> str:
        """The path of a kubeconfig with the context `hub` and one for each member."""
        return self.hub.kubeconfig

    async def status(self) -> Mapping[str, MemberStatus]:
        """Returns for each member what the hub believes of it, and what is true."""
        await self._world.refresh()
        world, members = self._world.hub.live.world, self._world.members
        found, *nodes = await asyncio.gather(
            _listed(self._world.hub, registration.KIND), *(_listed(member, "Node") for member in members.values())
        )
        clusters = None if found is None else {each["metadata"]["name"]: each for each in found}
        hosts, rules = await world.host_statuses(), await world.rules_in_force()
        nodes_of = dict(zip(members, nodes, strict=True))
        return {n: describe(n, clusters, nodes_of.get(n), hosts, rules) for n in (*members, *(clusters or ()))}

    async def heal(self, id: str = "") -> None:
        """Heals the fault with this ID, or those that were injected through this object, its hub and its members."""
        if id:
            await self.hub.heal(id)
        for cluster in () if id else (*self._world.members.values(), self._world.hub):
            await cluster.heal()

    async def heal_all(self) -> None:
        """Heals all faults in force, whatever has injected them."""
        try:
            await self.hub.heal_all()
        finally:
            await self.heal()

    # ── joining and leaving ──────────────────────────────────────────────────────────────────────────────────

    async def join(self, name: str, **options: Any) -> AsyncCluster:
        """Starts a new member, takes in the stopped cluster of that name, or registers again one that has left.

        The options are masters, workers, mode, labels, provider, region and zones. It returns the member once its
        Cluster is Ready. If that fails, all is as it was."""
        check_member_name(name, "federation join")
        fields = request.member_fields(options, "federation join")
        async with self._changing() as (before, clusters):
            runs = name in self._world.members
            if name in clusters and (runs or deleting(clusters[name])):
                state = "is still leaving" if deleting(clusters[name]) else "is a member already"
                remedy = "choose another name, or finish with `federation leave`"
                raise UsageError(f"{name!r} {state}", place="federation join", remedy=remedy, status=1)
            if runs:
                await self._join_again(name, before, fields)
            else:
                await self._join_anew(name, before, fields, clusters.get(name))
        return self[name]

    async def _join_anew(
        self, name: str, before: FederationMembers, fields: Mapping[str, Any], cluster: Object | None
    ) -> None:
        """Starts a member. The hub may have its Cluster already, from a backup or from a user."""
        member = replace(Member(), **fields)
        if cluster is not None:
            member = replace(registration.member_of(cluster), masters=member.masters, workers=member.workers)
            request.check_unchanged(name, member, fields, "the hub has its Cluster already, which you can edit")
        _with(before, name, member)  # raises if there are too many
        spec, is_new = await self._world.spec_for(name, member)
        member = _sized(name, member, fields, spec.masters, spec.workers)
        try:
            self._world.save(_with(before, name, member))
            await self._world.start_member(name, member, spec)
            await self._register(name, member, undo=cluster is None)
        except BaseException as error:
            self._world.save(before)
            await self._world.stop_member(name, wipe=is_new)
            if isinstance(error, UsageError):
                raise UsageError(error.args[0], place=error.place, remedy=f"{name} has not joined", status=1) from None
            raise

    async def _join_again(self, name: str, before: FederationMembers, fields: Mapping[str, Any]) -> None:
        await self._world.members[name].live.shape()
        had, spec = before.members[name], self[name].spec
        member = _sized(name, replace(had, **fields), fields, spec.masters, spec.workers)
        try:
            await self._world.set_mode(name, _with(before, name, member))
            await self._register(name, member)
        except BaseException:
            await self._world.set_mode(name, before)
            raise

    async def _register(self, name: str, member: Member, *, undo: bool = True) -> None:
        hub = await self._world.hub.live.client()
        try:
            await registration.register(hub, name, member, self[name].spec)
            await registration.wait_ready(hub, [name])
        except BaseException:
            if undo:
                with suppress(StatusError, TimeoutError):
                    await registration.unregister(hub, name, force=True, within=registration.PATIENCE)
            raise

    async def leave(
        self,
        name: str,
        *,
        force: bool = False,
        stop: bool = False,
        wipe: bool = False,
        within: float | str = registration.LIMIT,
    ) -> None:
        """Deletes a member's Cluster, and waits until the hub has removed from the member what it had placed there.

        `force` does not wait for a member that is out of reach, which then keeps those objects. The cluster goes on
        running, unless `stop` makes it an ordinary cluster that is down, or `wipe` deletes it."""
        limit = waiting.seconds(within, "within")
        if wipe:
            self._world.hub.check_may_delete("federation", "leave", name, "--wipe", *["--force"] * force)
        async with self._changing() as (before, clusters):
            if name not in clusters and name not in before.members:
                known = ", ".join(dict.fromkeys((*before.members, *clusters))) or "none"
                raise UsageError(f"there is no member {name!r}", place="federation leave", remedy=f"one of: {known}")
            if name not in clusters and not (stop or wipe):
                remedy = "--stop ends its processes, and --wipe deletes it"
                raise UsageError(f"{name!r} has left already", place="federation leave", remedy=remedy, status=1)
            try:
                await registration.unregister(await self._world.hub.live.client(), name, force=force, within=limit)
            except TimeoutError:
                text = f"the hub has not finished removing {name!r} within {limit:g} s, and goes on with it"
                remedy = "see `federation status`" if force else "if the member is out of reach, heal it or add --force"
                raise UsageError(text, place="federation leave", remedy=remedy, status=1) from None
            if (stop or wipe) and name in before.members:
                self._world.save(replace(before, members={n: m for n, m in before.members.items() if n != name}))
                await self._world.stop_member(name, wipe=wipe)

    @asynccontextmanager
    async def _changing(self) -> AsyncIterator[tuple[FederationMembers, Mapping[str, Object]]]:
        """Yields the members that run and the hub's Clusters, while no other command changes the members."""
        with self._world.one_change():
            await self._world.refresh()
            federation = self.hub.spec.federation
            assert federation is not None
            yield federation, await registration.clusters(await self._world.hub.live.client())


def _with(federation: FederationMembers, name: str, member: Member) -> FederationMembers:
    return replace(federation, members={**federation.members, name: member})


def _sized(name: str, member: Member, fields: Mapping[str, Any], masters: int, workers: int) -> Member:
    """Returns the member with the size of its cluster. Raises UsageError if the given fields ask for another."""
    sized = replace(member, masters=masters, workers=workers)
    request.check_unchanged(name, sized, fields, "`node add` and `node remove` change its workers")
    return sized


async def _listed(cluster: RunningCluster, kind: str) -> Sequence[Object] | None:
    """Returns None if the cluster does not answer."""
    with suppress(UsageError, StatusError, TimeoutError):
        async with asyncio.timeout(boot.STATUS_TIMEOUT):
            return [*(await (await cluster.live.client()).list(kind))["items"]]
    return None
