"""Starts the hosts of one cluster and waits for them. Runs, federations, commands and benchmarks share these steps."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Any

from capstan.execution.context import RunContext, gather_all
from capstan.execution.timer_phases import TimerPhases
from cluster.api.meta import condition, name_of
from cluster.base.errors import StatusError
from cluster.base.wording import first_few
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.config import timers
from cluster.config.spec import ClusterSpec
from cluster.topology import ClusterPaths, Placement, apiservers, placements, upstream_programs
from cluster.world.interface import Spec, World

READY_TIMEOUT = 60.0
"""Seconds until the store must have a leader and all nodes must be Ready."""


def ready_timeout(spec: ClusterSpec, usual: float = READY_TIMEOUT) -> float:
    """Returns the seconds to wait for a cluster to be ready, which are more if its user has set long timers."""
    return usual + timers.excess(spec.profile, spec.timers, timers.SETTLED)


def initial_placements(context: RunContext) -> list[Placement]:
    """The hosts to boot: their machines and components."""
    found = []
    for placement in placements(context.spec, context.environment.folders):
        if placement.component == "store":
            placement = Placement(placement.name, placement.machine, context.store_options(placement.spec))
        elif not context.has_apiservers and placement.component not in context.spec.added:
            continue
        elif placement.component == "apiserver":
            config = {**placement.spec.config, "trace": True}
            placement = Placement(placement.name, placement.machine, Spec(placement.spec.target, config))
        found.append(context.for_this_run(placement))
    return found


class Boot:
    """Starts the hosts of one cluster, each at the time that the phases of the timers give it."""

    def __init__(self, context: RunContext, hosts: Sequence[Placement], phases: TimerPhases) -> None:
        self._world = context.world
        self._groups: dict[float, list[Placement]] = {}
        for host in hosts:
            self._groups.setdefault(phases.start_time(host, context.spec, context.cluster), []).append(host)

    async def start_first(self) -> None:
        """Starts those that wait for nothing, among which are the store and the apiservers."""
        await self._start(self._groups.pop(0.0, []))

    async def start_rest(self) -> None:
        for before, time in pairwise([0.0, *sorted(self._groups)]):
            await asyncio.sleep(time - before)
            await self._start(self._groups[time])

    async def start_all(self) -> None:
        """Starts those that `start_first` has not started yet, too."""
        await self.start_first()
        await self.start_rest()

    async def _start(self, hosts: Sequence[Placement]) -> None:
        await gather_all(*(self._world.start(host.name, host.machine, host.spec) for host in hosts))


async def start_cluster_hosts(world: World, spec: ClusterSpec, folders: ClusterPaths | None = None) -> None:
    """Start every host of the cluster."""
    for placement in placements(spec, folders):
        await world.start(placement.name, placement.machine, placement.spec)


async def connect_client(world: World, spec: ClusterSpec, name: str = "observer", machine: str = "client") -> Client:
    """An API client that joins the bus as host `name` on `machine`."""
    rpc = Rpc(await world.join(name, machine), keepalive=spec.timing.watch_keepalive)
    return Client(rpc, apiservers(spec), timeout=5.0, user="admin")


async def wait_nodes_ready(client: Client, names: Sequence[str], within: float = 60.0) -> None:
    """Wait until all of these nodes are Ready. TimeoutError names the first ten that are not."""
    missing = dict.fromkeys(names)
    loop = asyncio.get_running_loop()
    end = loop.time() + within
    while missing:
        if loop.time() >= end:
            raise TimeoutError(f"not Ready within {within:g} s: {first_few(list(missing), 10)}")
        try:
            async with asyncio.timeout(max(0.05, end - loop.time())), client.watch("Node") as events:
                async for event in events:
                    ready = condition(event["object"], "Ready") if event["type"] != "BOOKMARK" else None
                    if ready and ready["status"] == "True":
                        missing.pop(name_of(event["object"]), None)
                        if not missing:
                            return
        except StatusError, TimeoutError:
            await asyncio.sleep(0.02)


async def wait_controllers(client: Client, spec: ClusterSpec) -> None:
    """Waits until kube-controller-manager, which takes seconds to start, has begun its work. Raises TimeoutError.

    No pod can be created before the first ServiceAccount exists. And the taint that a new node has goes from one node
    after the other, so that earlier pods would all be placed on the first."""
    if "kube-controller-manager" not in upstream_programs(spec).values():
        return
    within = ready_timeout(spec, 2 * READY_TIMEOUT)
    try:
        async with asyncio.timeout(within):
            while True:
                with suppress(StatusError):
                    await client.get("ServiceAccount", "default", "default")
                    if not any(map(_is_still_tainted, (await client.list("Node"))["items"])):
                        return
                await asyncio.sleep(0.1)
    except TimeoutError:
        raise TimeoutError(f"kube-controller-manager has not begun its work within {within:g} s") from None


def _is_still_tainted(node: Mapping[str, Any]) -> bool:
    keys = [taint["key"] for taint in (node.get("spec") or {}).get("taints") or ()]
    return "node.kubernetes.io/not-ready" in keys and (condition(node, "Ready") or {}).get("status") == "True"
