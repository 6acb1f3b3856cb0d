"""A hub and its members in the simulator, with a client of each."""

import asyncio
from dataclasses import dataclass

import yaml

from capstan.execution.cluster_hosts import connect_client, start_cluster_hosts
from capstan.federation.execution import members as federation
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.config.cluster_names import cluster_of
from cluster.config.spec import ClusterSpec, FederationMembers, Member
from cluster.faults.rules import Partition
from cluster.federation.world.member_world import MemberWorld
from cluster.sim import SimWorld
from cluster.topology import member_spec


@dataclass
class Federation:
    world: SimWorld
    spec: ClusterSpec
    clients: dict[str, Client]

    def __getitem__(self, cluster):
        return self.clients[cluster]

    async def apply(self, text, cluster="hub"):
        return [await self[cluster].create(obj) for obj in yaml.safe_load_all(text) if obj]

    async def get(self, cluster, kind, name, namespace="default"):
        try:
            return await self[cluster].get(kind, name, namespace)
        except StatusError as error:
            if error.reason != "NotFound":
                raise
            return None

    async def machines(self, cluster):
        found = (status.machine for status in (await self.world.host_statuses()).values())
        return tuple(machine for machine in dict.fromkeys(found) if cluster_of(machine) == cluster)

    async def cut(self, one, other, both=True):
        return await self.world.fault(Partition(await self.machines(one), await self.machines(other), both=both))


def simulate(main, members=None, seed=0, failover=False, masters=1):
    """Runs `await main(federation)` once the members' nodes are Ready. `members` maps names to `Member`s."""
    members = members or {"east": Member(workers=1), "west": Member(workers=1, pull=True)}
    spec = ClusterSpec(masters=masters, workers=0, runtime="simulated", federation=FederationMembers(members, failover))

    async def start(world, hub, name, subnet):
        own = member_spec(spec, members[name], subnet)
        await federation.start(world, name, federation.hosts_of(spec, members[name], own))
        client = await connect_client(MemberWorld(world, name), own)
        await federation.admit(hub, client, name, members[name], own)
        return client

    async def run(world):
        await start_cluster_hosts(world, spec)
        hub = await connect_client(world, spec)
        clients = await asyncio.gather(*(start(world, hub, name, 78 + i) for i, name in enumerate(members)))
        return await main(Federation(world, spec, {"hub": hub, **dict(zip(members, clients, strict=True))}))

    with SimWorld(seed) as world:
        return world.run(run(world))
