"""Runs the cloud's controllers on the master that holds their Lease."""

import asyncio
from dataclasses import dataclass, field, replace

from cluster._base.addresses import CLOUD_HOST
from cluster._base.config import Timing
from cluster._kubernetes.api import meta
from cluster._kubernetes.client.client import Client
from cluster._kubernetes.client.election import Elector
from cluster._kubernetes.client.informer import InformerSet
from cluster._kubernetes.controllers.cloud import node, route, service
from cluster._kubernetes.controllers.cloud.calls import Calls
from cluster._kubernetes.controllers.manager import Runner
from cluster._world.host import Host
from cluster._world.rpc import Rpc
from cluster.controllers.plan import Object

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
