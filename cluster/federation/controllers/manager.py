"""The two components of a federation: the hub's manager, and the agent in a member that pulls.

Each runs on every master of its cluster and works while it holds a Lease there. Its caches are filled when it takes the
Lease, by lists of the store's latest state, so that it never acts on less than its predecessor wrote.

Revisions of two clusters cannot be compared, so a standby with warm caches could not tell whether it has seen all of
that.
"""

import asyncio
from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from cluster.addons.install import install
from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.client.election import lead
from cluster.config.cluster_names import in_world
from cluster.config.spec import FederationSettings, Timing
from cluster.controllers.plan import Object
from cluster.federation.api import definitions, names
from cluster.federation.controllers import controllers, eviction, runner
from cluster.federation.controllers.probe import until_store_is_replaced
from cluster.federation.controllers.watches import Watches
from cluster.federation.world.member_host import cluster_of_host
from cluster.world.host import Host

MANAGER_LEASE, AGENT_LEASE = names.MANAGER_LEASE, "karmada-agent"
_MAX_APISERVERS = 9
_Work = Coroutine[None, None, None]


@dataclass(frozen=True, slots=True)
class Config:
    """The configuration of a manager or an agent.

    `apiservers` are those of its own cluster, the preferred one first. Only an agent has `hub_apiservers`."""

    apiservers: tuple[str, ...]
    timing: Timing = field(default_factory=Timing)
    settings: FederationSettings = field(default_factory=FederationSettings)
    hub_apiservers: tuple[str, ...] = ()


async def run_manager(host: Host, config: Config) -> None:
    client = _own_client(host, config)

    async def work() -> None:
        await _define(client, definitions.of_hub())
        async with asyncio.TaskGroup() as group:
            hub, clocks = Watches(client, group), eviction.clocks_for(config.settings)
            clocks.on_return = partial(_on_return, client, group)
            for reconciler in controllers.of_hub(config.settings, clocks):
                group.create_task(runner.run(host, config.timing, reconciler, hub))

            async def push(cluster: str, apiservers: int) -> None:
                member = _fenced_like(client, (in_world(cluster, f"apiserver-{i}") for i in range(apiservers)))
                await _while_same_store(member, config, partial(_link, host, config, cluster, hub, member, clocks))

            await _keep_links(hub, group, lambda cluster: not names.pulls(cluster), push)

    await lead(client, host, MANAGER_LEASE, config.timing, work)


async def run_agent(host: Host, config: Config) -> None:
    client, own = _own_client(host, config), cluster_of_host(host)

    async def follow(hub_client: Client) -> None:
        async with asyncio.TaskGroup() as group:
            hub = Watches(hub_client, group, {names.WORK: (names.execution_space(own), "", "")})

            async def pull(cluster: str, apiservers: int) -> None:
                await _link(host, config, cluster, hub, client, None)

            await _keep_links(hub, group, lambda cluster: names.pulls(cluster) and meta.name_of(cluster) == own, pull)

    async def work() -> None:
        hub_client = _fenced_like(client, config.hub_apiservers)
        await _while_same_store(hub_client, config, partial(follow, hub_client))

    await lead(client, host, AGENT_LEASE, config.timing, work)


def _on_return(client: Client, group: asyncio.TaskGroup) -> None:
    async def delete_works() -> None:
        with suppress(StatusError):
            for work in (await client.list(names.WORK))["items"]:
                await client.delete(names.WORK, meta.name_of(work), meta.namespace_of(work))

    if client.rpc.host.is_disabled("copy-retention"):
        group.create_task(delete_works())


def _own_client(host: Host, config: Config) -> Client:
    timing = config.timing
    return Client(Rpc(host, keepalive=timing.watch_keepalive), config.apiservers, timeout=timing.request_timeout)


def _fenced_like(own: Client, apiservers: Iterable[str]) -> Client:
    """Returns a client of another cluster that writes only while this host leads in its own."""
    client = Client(own.rpc, tuple(apiservers), timeout=own.timeout)
    client.fence = own.fence
    return client


async def _keep_links(
    hub: Watches, group: asyncio.TaskGroup, is_served: Callable[[Object], bool], link: Callable[[str, int], _Work]
) -> None:
    """Runs `link` with the name and the number of apiservers of each Cluster that this component serves."""
    changed = asyncio.Event()
    links: dict[tuple[str, str, int], asyncio.Task[None]] = {}
    hub.listen(names.CLUSTER, lambda old, new: changed.set())
    while True:
        await changed.wait()
        changed.clear()
        clusters = filter(is_served, hub.cache.list(names.CLUSTER))
        wanted = [(meta.name_of(each), meta.uid_of(each), _count_apiservers(each)) for each in clusters]
        for key in [key for key in links if key not in wanted]:
            links.pop(key).cancel()
        for key in (key for key in wanted if key not in links):
            links[key] = group.create_task(link(key[0], key[2]))


async def _while_same_store(client: Client, config: Config, work: Callable[[], _Work]) -> None:
    """Runs `work`, and begins it anew when the other cluster has lost its data, since a cache never goes back."""
    async with asyncio.TaskGroup() as group:
        while True:
            task = group.create_task(work())
            await until_store_is_replaced(client, config.settings.monitor_grace)
            client.rpc.host.note("store-replaced", {"apiserver": client.server})
            client.rpc.host.mark("member-lost-data")
            task.cancel()


def _count_apiservers(cluster: Object) -> int:
    stated = meta.annotations_of(cluster).get(names.APISERVERS, "")
    return int(stated) if stated in map(str, range(1, _MAX_APISERVERS + 1)) else 1


async def _link(
    host: Host, config: Config, cluster: str, hub: Watches, client: Client, clocks: eviction.Clocks | None
) -> None:
    async with asyncio.TaskGroup() as group:
        member = Watches(client, group)
        group.create_task(_define(client, definitions.of_member()))
        for reconciler in controllers.of_link(config.settings, cluster, clocks):
            group.create_task(runner.run(host, config.timing, reconciler, hub, member))


async def _define(client: Client, wanted: list[Object]) -> None:
    """Creates the definitions, however long the cluster is out of reach."""
    while True:
        try:
            return await install(client, wanted)
        except (StatusError, TimeoutError) as error:
            client.rpc.host.note("definitions-failed", {"apiserver": client.server, "error": str(error)})
            await asyncio.sleep(client.timeout)
