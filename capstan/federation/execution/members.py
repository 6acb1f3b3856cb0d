"""Starts the members of a federation in the hub's world, and registers them with the hub."""

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress

from capstan.execution.cluster_hosts import (
    READY_TIMEOUT,
    Boot,
    initial_placements,
    ready_timeout,
    wait_nodes_ready,
)
from capstan.execution.context import RunContext, gather_all
from capstan.execution.timer_phases import TimerPhases
from cluster.addons.install import install
from cluster.api.meta import Object, name_of
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.config.spec import ClusterSpec, Member
from cluster.federation.api import names
from cluster.federation.world.member_world import MemberWorld
from cluster.proc.platform.endpoints import api_url
from cluster.topology import ClusterPaths, Placement, agent_hosts, placements, workers
from cluster.world.interface import World

_POLL_INTERVAL = 0.1


def hosts_of(
    hub: ClusterSpec, member: Member, spec: ClusterSpec, folders: ClusterPaths | None = None
) -> list[Placement]:
    """Returns all hosts of a member, under its own names."""
    return [*placements(spec, folders), *_agents(hub, member, spec)]


def _agents(hub: ClusterSpec, member: Member, spec: ClusterSpec) -> list[Placement]:
    return agent_hosts(hub, spec) if member.pull else []


async def start(world: World, name: str, hosts: Iterable[Placement]) -> None:
    """Starts the hosts of a member in the hub's world, all at once."""
    view = MemberWorld(world, name)
    await gather_all(*(view.start(host.name, host.machine, host.spec) for host in hosts))


async def admit(hub: Client, own: Client, name: str, member: Member, spec: ClusterSpec) -> None:
    """Registers a member once its nodes are Ready, so that the first status of its Cluster counts them all."""
    try:
        await wait_nodes_ready(own, workers(spec), ready_timeout(spec))
    except TimeoutError as error:
        raise TimeoutError(f"{name}: {error}") from None
    await register(hub, name, member, spec)


async def wait_ready(hub: Client, members: Sequence[str], within: float = READY_TIMEOUT) -> None:
    """Waits until the Clusters of these members are Ready, or gone. Raises TimeoutError with those that are not."""
    loop = asyncio.get_running_loop()
    end, missing = loop.time() + within, list(members)
    while True:
        with suppress(StatusError):
            clusters = [each for each in (await hub.list(names.CLUSTER))["items"] if name_of(each) in members]
            missing = [name_of(each) for each in clusters if not names.is_available(each)]
        if not missing:
            return
        if loop.time() >= end:
            raise TimeoutError(f"clusters not Ready within {within:g} s: {', '.join(missing)}")
        await asyncio.sleep(_POLL_INTERVAL)


def member_boots(context: RunContext, phases: TimerPhases) -> dict[str, Boot]:
    """Returns the boot of each member of a run's hub, with the options that the run needs."""
    boots = {}
    for name, member in context.spec.federation.members.items() if context.spec.federation else ():
        own = context.in_cluster(name)
        hosts = [*initial_placements(own), *_agents(context.spec, member, own.spec)]
        boots[name] = Boot(own, hosts, phases)
    return boots


async def admit_members(context: RunContext, boots: Mapping[str, Boot]) -> None:
    """Starts the remaining hosts of the members, and registers each with the hub."""
    if context.spec.federation is None:
        return
    hub = await context.client()

    async def finish(name: str, member: Member) -> None:
        own = context.in_cluster(name)
        await boots[name].start_all()
        await admit(hub, await own.client(), name, member, own.spec)

    await gather_all(*(finish(name, member) for name, member in context.spec.federation.members.items()))


def cluster_object(name: str, member: Member, spec: ClusterSpec) -> Object:
    """Returns the Cluster that stands for a member in the hub."""
    places = {"provider": member.provider, "region": member.region, "zones": list(member.zones)}
    return {
        "apiVersion": names.API_VERSIONS[names.CLUSTER],
        "kind": "Cluster",
        "metadata": {"name": name, "labels": dict(member.labels), "annotations": {names.APISERVERS: str(spec.masters)}},
        "spec": {
            "syncMode": "Pull" if member.pull else "Push",
            "apiEndpoint": api_url(spec.subnet),
            **{field: value for field, value in places.items() if value},
        },
    }


async def register(hub: Client, name: str, member: Member, spec: ClusterSpec) -> None:
    """Creates a member's Cluster as soon as the hub serves that kind. One that exists stays as it is."""
    await install(hub, [cluster_object(name, member, spec)])
