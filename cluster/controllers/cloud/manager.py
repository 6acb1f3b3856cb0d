"""Runs the cloud's controllers on the master that holds their Lease."""

import asyncio
from dataclasses import dataclass, field, replace

from cluster.api import meta
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.client.election import Elector
from cluster.client.informer import InformerSet
from cluster.config.addresses import CLOUD_HOST
from cluster.config.spec import Timing
from cluster.controllers.cloud import node, route, service
from cluster.controllers.cloud.calls import Calls
from cluster.controllers.manager import Runner
from cluster.controllers.plan import Object
from cluster.world.host import Host

LEASE = "cloud-controller-manager"
PATIENCE = 36
"""Node monitor periods for an answer of the cloud: three minutes in Kubernetes' timing."""


@dataclass(frozen=True, slots=True)
class Config:
    apiservers: tuple[str, ...]
    timing: Timing = field(default_factory=Timing)


async def run(host: Host, config: Config) -> None:
    """For ever."""
    timing = config.timing
    rpc = Rpc(host, keepalive=timing.watch_keepalive)
    client = Client(rpc, config.apiservers, timeout=timing.request_timeout)
    informers = InformerSet(client, timing)
    elector = Elector(client, host, LEASE, timing)

    async def send(verb: str, request: Object) -> Object:
        return dict(await rpc.call(CLOUD_HOST, f"cloud.{verb}", request, timeout=PATIENCE * timing.node_monitor_period))

    runners = [
        Runner(host, timing, client, informers, replace(controller, memory=lambda: Calls(send)))
        for controller in (node.CONTROLLER, route.CONTROLLER, service.CONTROLLER)
    ]

    async def work() -> None:
        informers.forget_failures()
        await informers.wait_synced()
        async with asyncio.TaskGroup() as group:
            for runner in runners:
                group.create_task(runner.lead(meta.revision_of(elector.candidate.observed or {})))

    async with asyncio.TaskGroup() as group:
        group.create_task(informers.run())
        group.create_task(elector.run_or_exit(work))
