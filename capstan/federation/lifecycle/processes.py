"""Starts a federation of processes, and starts and stops single members in its world."""

import asyncio
import fcntl
import time
from collections.abc import Awaitable, Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from capstan.connection.cluster_folder import SPEC, load_members, load_spec, save_spec, suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.execution.context import gather_all
from capstan.federation.execution import members as federation
from capstan.federation.lifecycle import registration
from capstan.federation.lifecycle.request import Request, check_unchanged
from capstan.lifecycle import boot, startup
from capstan.lifecycle.certificates import make_identities, write_federation_kubeconfig
from capstan.lifecycle.options import options
from capstan.lifecycle.options.subnets import free_subnet
from capstan.lifecycle.whereabouts import elsewhere
from capstan.output.notices import notice
from cluster.base.errors import UsageError
from cluster.base.files.listing import entries
from cluster.base.files.state_search import visible_clusters
from cluster.config.spec import ClusterSpec, FederationMembers, Member
from cluster.proc.launch import down, is_running
from cluster.proc.layout import Layout
from cluster.proc.ownership import forget_maker, note_maker
from cluster.proc.remote_world import RemoteWorld
from cluster.topology import Placement, member_spec, placements

_RESERVED = ("runs", "cap", "tour")
"""Other commands keep their files in these folders, beside those of clusters."""


@dataclass(frozen=True, slots=True)
class Plan:
    """A plan for starting a federation. `new` names the members that have no folder yet."""

    hub: boot.Boot
    members: Mapping[str, ClusterSpec]
    new: Collection[str]
    restart: bool

    @property
    def federation(self) -> FederationMembers:
        assert self.hub.spec.federation is not None
        return self.hub.spec.federation


def plan(where: Path, request: Request) -> Plan:
    """Completes the request with what the federation had, or the defaults. Raises UsageError, and changes nothing."""
    layout = Layout.of(where)
    layout.refuse_member("cannot be a hub")
    restart = boot.is_hub(where)
    if not restart and where.exists() and entries(where):
        remedy = f"give the hub another --cluster, or remove that cluster with {suggest(where, 'down --wipe')}"
        raise UsageError(f"there is a cluster {where.name!r} already, which is no hub", remedy=remedy, status=1)
    if restart and is_running(layout):
        remedy = f"use it, or {suggest(where, 'federation down')} first; `federation join` adds a member"
        raise UsageError(f"the federation {where.name!r} is up already", remedy=remedy, status=1)
    given = options.from_keywords(request.hub_keywords())
    # A hub has no workers, but its members take from it the runtime and the DNS that a cluster with workers gets.
    hub = boot.plan_from_flags(where, given if restart else {"masters": 1, "workers": 1, **given})
    federation = _as_saved(where, request) if restart else request.federation()
    hub = replace(hub, spec=replace(hub.spec, workers=0, federation=federation))
    shared = options.from_keywords(request.hub_keywords(shared_only=True))
    linked = {name: folder for name, folder in layout.members().items() if name in federation.members}
    members = {name: boot.plan_from_flags(folder.root, shared).spec for name, folder in linked.items()}
    new = [name for name in federation.members if name not in members]
    for name in new:
        folder = member_folder(where, name)
        if folder.exists():
            join = suggest(where, f"federation join {name}")
            remedy = f"choose another name; or leave it out, and take that cluster in afterwards with {join}"
            raise UsageError(f"there is a cluster {name!r} already", place=str(folder), remedy=remedy, status=1)
        if restart:
            notice(f"warning: the folder of {name!r} is missing, so that member starts empty")
        taken = [spec.subnet for spec in (hub.spec, *members.values())]
        members[name] = member_spec(hub.spec, federation.members[name], free_subnet(str(folder), taken))
    return Plan(hub, {name: members[name] for name in federation.members}, new, restart)


def _as_saved(where: Path, request: Request) -> FederationMembers:
    saved = load_spec(where).federation
    assert saved is not None
    for name in request.members or ():
        if name not in saved.members:
            remedy = f"start it without that name, then run {suggest(where, f'federation join {name}')}"
            raise UsageError(f"the federation {where.name!r} has no member {name!r}", remedy=remedy)
    if request.members is not None and (others := [name for name in saved.members if name not in request.members]):
        notice(f"the federation also starts its other members: {', '.join(others)}")
    for name in saved.members if request.members is None else request.members:
        remedy = "`node` changes a member's workers, and `federation leave` and `join` change how it is registered"
        check_unchanged(name, saved.members[name], request.fields_of(name), remedy)
    return saved if request.failover is None else replace(saved, failover=request.failover)


def require_hub(where: Path) -> None:
    """Raises UsageError unless the folder is that of a hub."""
    if boot.is_hub(where):
        return
    hubs = [each.name for each in visible_clusters(where.parent.parent) if boot.is_hub(each)]
    text = (
        f"the cluster {where.name!r} is no hub" if (where / SPEC).exists() else f"there is no federation {where.name!r}"
    )
    remedy = (
        f"name a hub: --cluster {' or '.join(hubs)}" if hubs else "start one with `federation up --members east,west`"
    )
    remedy += elsewhere(where)
    raise UsageError(text, remedy=remedy, status=1)


def member_folder(hub: Path, name: str) -> Path:
    """Returns the folder beside the hub's. Raises UsageError if a member cannot have it."""
    if name == hub.name or name in _RESERVED:
        owner = "the hub" if name == hub.name else "another command"
        raise UsageError(f"{owner} has the folder {hub.parent / name}", place=name, remedy="choose another name")
    return hub.parent / name


async def up(where: Path, plan: Plan) -> None:
    """Starts hub and members, and waits until the registered ones are Ready. Raises UsageError; then nothing runs, and
    the folders that this call has made are removed."""
    stamp, folders = time.time(), {name: where.parent / name for name in plan.members}
    await boot.check(where, plan.hub)
    for name, spec in plan.members.items():
        await boot.check(folders[name], boot.Boot(spec))
    world = boot.launch_supervisor(plan.hub.spec, where, plan.hub.log_level)
    try:
        try:
            await _start_all(world, plan, stamp)
        finally:
            await world.close()
    except BaseException as error:
        linked = Layout.of(where).members()
        if is_running(Layout.of(where)) or not plan.restart:
            down(where, wipe=not plan.restart)
        for name in linked.keys() & plan.new:
            Layout.of(where).unlink(linked[name])
            down(folders[name], wipe=True)
        if isinstance(error, UsageError):
            remedy = (
                f"the federation is down again; see {suggest(where, 'doctor')}" if plan.restart else "nothing is left"
            )
            raise UsageError(error.args[0], place=error.place, remedy=remedy, status=1) from None
        raise


async def _start_all(world: RemoteWorld, plan: Plan, stamp: float) -> None:
    where, hub = world.layout.root, plan.hub.spec
    save_spec(where, hub)
    make_identities(where, hub)
    hosts = placements(hub, boot.folders(where, world))
    # After a restart the manager finds Clusters and Works. It would take a member that is still booting for a lost one.
    late = [host for host in hosts if plan.restart and host.component == "federation-manager"]
    early = [host for host in hosts if host not in late]
    await _start_hosts(world, early)
    async with RunningCluster.at(where) as running:
        members = plan.federation.members
        starting = [start_member(world, hub, name, members[name], spec) for name, spec in plan.members.items()]
        await all_or_none(boot.complete(running, [host.name for host in early], stamp), *starting)
        write_federation_kubeconfig(where)
        await _start_hosts(world, late)
        await startup.wait_started(running, [host.name for host in late])
        client = await running.client()
        await registration.wait_manager(client, stamp)
        for name in plan.new:
            await registration.register(client, name, members[name], plan.members[name])
        await registration.wait_ready(client, list(members))


async def _start_hosts(world: RemoteWorld, hosts: list[Placement]) -> None:
    await gather_all(*(world.start(host.name, host.machine, host.spec) for host in hosts))


async def all_or_none(*work: Awaitable[None]) -> None:
    """Runs these side by side. The first error is raised once the others have been cancelled."""
    tasks = [asyncio.ensure_future(each) for each in work]
    try:
        await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def start_member(world: RemoteWorld, hub: ClusterSpec, name: str, member: Member, spec: ClusterSpec) -> None:
    """Starts a cluster in the hub's world, and waits until its nodes are Ready. It does not register it."""
    where, stamp = world.layout.root.parent / name, time.time()
    is_new = not where.exists()
    if not is_new and not Layout.of(where).member:  # a member that has left has become the user's own cluster
        forget_maker(where)
    await boot.attach(world, where, spec)
    if is_new:
        note_maker(where, "federation")
    save_spec(where, spec)
    make_identities(where, spec)
    hosts = federation.hosts_of(hub, member, spec, boot.folders(where, world))
    await federation.start(world, name, hosts)
    async with RunningCluster.at(where) as running:
        await boot.complete(running, [host.name for host in hosts], stamp)


async def spec_for_join(hub: Path, name: str, member: Member) -> tuple[ClusterSpec, bool]:
    """Returns the spec of a new member, or of the stopped cluster of that name, and whether it is new. Raises
    UsageError if that cluster cannot be taken in."""
    where, hub_spec = member_folder(hub, name), load_spec(hub)
    subnets = {spec.subnet: other for other, spec in {hub.name: hub_spec, **load_members(hub)}.items()}
    if not where.exists():
        return member_spec(hub_spec, member, free_subnet(str(where), subnets)), True
    Layout.of(where).refuse_member("cannot join another")
    if is_running(Layout.of(where)):
        remedy = f"stop it with {suggest(where, 'down')} and join again, which keeps its data; or choose another name"
        raise UsageError(f"a cluster {name!r} is up, with a supervisor of its own", remedy=remedy, status=1)
    if not (where / SPEC).exists():
        raise UsageError(
            "this is not the folder of a cluster", place=str(where), remedy="choose another name", status=1
        )
    spec = load_spec(where)
    for unfit, what in (
        (spec.federation is not None, "is a hub"),
        (spec.engine != "raft", f"has the store {spec.engine}"),
        (bool(spec.replace), "has replaced components"),
        (bool(spec.added), "has added hosts"),
        (bool(spec.pack), "has packed workers"),
        (spec.cloud, "has a cloud"),
        (spec.timers != hub_spec.timers, "has other timers (--timer) than the hub"),
        (spec.pod_network != hub_spec.pod_network, f"has the pod network {spec.pod_network}, unlike the hub"),
        (spec.addresses.private and not spec.member_ranges, "has private ranges that overlap with the hub's"),
        (spec.subnet in subnets, f"has the subnet of {subnets.get(spec.subnet)!r}"),
    ):
        if unfit:
            remedy = "a member is an ordinary cluster with the store raft; choose another name for a new one"
            raise UsageError(f"the cluster {name!r} {what}", place="federation join", remedy=remedy, status=1)
    await boot.check(where, boot.Boot(spec))
    return spec, False


async def stop_member(world: RemoteWorld, name: str, *, wipe: bool) -> None:
    """Takes a member out of the hub's world. Its folder becomes that of a cluster that is down, or is removed."""
    hub = world.layout.root
    was_member = await world.call("detach", member=name)
    write_federation_kubeconfig(hub)
    if wipe and was_member:
        await asyncio.to_thread(down, hub.parent / name, wipe=True)


@contextmanager
def one_change(hub: Path) -> Iterator[None]:
    """Keeps other commands from changing the members meanwhile. Raises UsageError if one does."""
    with open(hub / "run" / "members.lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise UsageError("a member is joining or leaving", remedy="wait for that command", status=1) from None
        yield
