"""The two components of a federation: the hub's manager, and the agent in a member that pulls.

Each runs on every master of its cluster and works while it holds a Lease there. Its caches are filled when it takes the
Lease, by lists of the store's latest state, so that it never acts on less than its predecessor wrote.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass, field

from cluster._cluster_names import HUB, in_world
from cluster.addons.install import install
from cluster.api import meta
from cluster.api._federation import definitions, names
from cluster.client.client import Client
from cluster.client.election import lead
from cluster.config import Timing, _FederationSettings
from cluster.controllers._federation import controllers, runner
from cluster.controllers._federation.watches import Watches
from cluster.controllers.plan import Object
from cluster.errors import StatusError
from cluster.rpc import Rpc
from cluster.world._member_host import cluster_of_host
from cluster.world.host import Host

MANAGER_LEASE, AGENT_LEASE = names.MANAGER_LEASE, "karmada-agent"
_MAX_APISERVERS = 9


@dataclass(frozen=True, slots=True)
class Config:
    """The configuration of a manager or an agent.

    `apiservers` are those of its own cluster, the preferred one first. Only an agent has `hub_apiservers`."""

    apiservers: tuple[str, ...]
    timing: Timing = field(default_factory=Timing)
    settings: _FederationSettings = field(default_factory=_FederationSettings)
    hub_apiservers: tuple[str, ...] = ()


async def run_manager(host: Host, config: Config) -> None:
    client = _own_client(host, config)

    async def work() -> None:
        await _define(client, definitions.of_hub())
        async with asyncio.TaskGroup() as group:
            hub = Watches(client, group)
            for reconciler in controllers.of_hub(config.settings):
                group.create_task(runner.run(host, config.timing, reconciler, hub))
            await _keep_links(host, config, hub, group)

    await lead(client, host, MANAGER_LEASE, config.timing, work)


async def run_agent(host: Host, config: Config) -> None:
    client, cluster = _own_client(host, config), cluster_of_host(host)
    scopes = {names.WORK: (names.execution_space(cluster), "", "")}

    async def work() -> None:
        async with asyncio.TaskGroup() as group:
            await _keep_links(
                host, config, Watches(_fenced_like(client, config.hub_apiservers), group, scopes), group, client
            )

    await lead(client, host, AGENT_LEASE, config.timing, work)


def _own_client(host: Host, config: Config) -> Client:
    timing = config.timing
    return Client(Rpc(host, keepalive=timing.watch_keepalive), config.apiservers, timeout=timing.request_timeout)


def _fenced_like(own: Client, apiservers: Iterable[str]) -> Client:
    """Returns a client of another cluster that writes only while this host leads in its own."""
    client = Client(own.rpc, tuple(apiservers), timeout=own.timeout)
    client.fence = own.fence
    return client


async def _keep_links(
    host: Host, config: Config, hub: Watches, group: asyncio.TaskGroup, own_member: Client | None = None
) -> None:
    """Runs one link for each Cluster that is pushed to, or in an agent for its own Cluster while that pulls."""
    changed = asyncio.Event()
    links: dict[tuple[str, str, int], asyncio.Task[None]] = {}
    hub.listen(names.CLUSTER, lambda old, new: changed.set())
    while True:
        await changed.wait()
        changed.clear()
        clusters = hub.cache.list(names.CLUSTER)
        if own_member is None:
            clusters = [each for each in clusters if not names.pulls(each)]
        else:
            clusters = [each for each in clusters if names.pulls(each) and meta.name_of(each) == cluster_of_host(host)]
        wanted = [(meta.name_of(each), meta.uid_of(each), _count_apiservers(each)) for each in clusters]
        for key in [key for key in links if key not in wanted]:
            links.pop(key).cancel()
        for key in (key for key in wanted if key not in links):
            cluster, _, count = key
            member = own_member or _fenced_like(hub.client, (in_world(cluster, f"apiserver-{i}") for i in range(count)))
            links[key] = group.create_task(_link(host, config, cluster, hub, member))


def _count_apiservers(cluster: Object) -> int:
    stated = meta.annotations_of(cluster).get(names.APISERVERS, "")
    return int(stated) if stated in map(str, range(1, _MAX_APISERVERS + 1)) else 1


async def _link(host: Host, config: Config, cluster: str, hub: Watches, client: Client) -> None:
    async with asyncio.TaskGroup() as group:
        member = Watches(client, group)
        group.create_task(_define(client, definitions.of_member()))
        for reconciler in controllers.of_link(config.settings, cluster, pull=cluster_of_host(host) != HUB):
            group.create_task(runner.run(host, config.timing, reconciler, hub, member))


async def _define(client: Client, wanted: list[Object]) -> None:
    """Creates the definitions, however long the cluster is out of reach."""
    while True:
        try:
            return await install(client, wanted)
        except (StatusError, TimeoutError) as error:
            client.rpc.host.note("definitions-failed", {"apiserver": client.server, "error": str(error)})
            await asyncio.sleep(client.timeout)
