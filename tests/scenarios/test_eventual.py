"""A cluster with the engine `eventual`: a Deployment, a lost master, and a partition."""

import asyncio
from collections.abc import Awaitable, Callable

import pytest

from capstan.cap.clients import CapSetup
from capstan.cap.experiment import run_cap
from capstan.execution.cluster_hosts import connect_client, start_cluster_hosts, wait_nodes_ready
from cluster.api.meta import labels_of
from cluster.api.views import pod_ready
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.config.spec import PROFILES, ClusterSpec
from cluster.faults.rules import Partition
from cluster.sim import SimWorld
from cluster.topology import members, workers
from cluster.world.interface import eventually
from store.client.client import StoreClient
from tests.scenarios.clusters import manifest

pytestmark = pytest.mark.slow

SPEC = ClusterSpec(engine="eventual", runtime="simulated", timing=PROFILES["fast"])
SETTLING = 3.0
Scenario = Callable[[SimWorld, Client], Awaitable[None]]


def run_scenario(scenario: Scenario, seed: int) -> None:
    with SimWorld(seed) as world:

        async def boot_and_run() -> None:
            await start_cluster_hosts(world, SPEC)
            client = await connect_client(world, SPEC)
            await wait_nodes_ready(client, workers(SPEC))
            # Each replica grants a lease separately: until these have converged, each component has three
            # leaders, which undo each other's work (docs/course/cap.md).
            await asyncio.sleep(SETTLING)
            await scenario(world, client)

        world.run(boot_and_run())


async def running(client: Client, count: int) -> None:
    """Wait until there are exactly this many nginx pods, all ready."""

    async def so_many() -> bool:
        try:
            pods = (await client.list("Pod", "default"))["items"]
        except StatusError as error:
            if error.code < 500:
                raise
            return False
        mine = [pod for pod in pods if labels_of(pod).get("app") == "nginx"]
        return len(mine) == count == sum(pod_ready(pod) for pod in mine)

    await eventually(so_many, within=60, every=0.2, what=f"{count} pods")


async def scale(client: Client, replicas: int) -> None:
    """Repeat until an apiserver accepts the request. One without its replica refuses."""
    while True:
        try:
            await client.patch("Deployment", "nginx", {"spec": {"replicas": replicas}}, namespace="default")
            return
        except StatusError as error:
            if error.code < 500:
                raise


async def deployed(client: Client, replicas: int) -> None:
    (deployment,) = manifest("deployment-nginx")[:1]
    deployment["spec"]["replicas"] = replicas
    await client.create(deployment)
    await running(client, replicas)


@pytest.mark.costly
def test_a_deployment_survives_the_loss_of_a_master_and_its_return(seed: int) -> None:
    async def scenario(world: SimWorld, client: Client) -> None:
        await deployed(client, 3)
        await world.poweroff("master-0")
        await scale(client, 5)
        await running(client, 5)
        await world.poweron("master-0")
        await asyncio.sleep(2.0)
        await scale(client, 2)
        await running(client, 2)

    run_scenario(scenario, seed)


@pytest.mark.costly
def test_both_sides_of_a_partition_work_and_converge_after_healing(seed: int) -> None:
    async def scenario(world: SimWorld, client: Client) -> None:
        await deployed(client, 3)
        others = ("master-1", "master-2", *workers(SPEC))
        await world.fault(Partition(src=("master-0",), dst=others), duration=5.0)
        here = Client(Rpc(await world.join("here", "master-0")), ("apiserver-0",), timeout=2.0)
        there = Client(Rpc(await world.join("there", "master-1")), ("apiserver-1",), timeout=2.0)
        for name, side in (("here", here), ("there", there)):
            made = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "default"}}
            await side.create(made)
        await scale(there, 4)
        await asyncio.sleep(8.0)
        # Both sides had a leading controller manager, and an object is one value: a status written on one side may have
        # overwritten the spec of the other. Then the store has to report a conflict.
        deployment = await client.get("Deployment", "nginx", "default")
        replicas = deployment["spec"]["replicas"]
        scout = StoreClient(Rpc(await world.join("scout", "client")), members(SPEC))
        found = [(await scout.conflicts(member)).lost for member in members(SPEC)]
        named = {lost.key for rows in found for lost in rows}
        assert replicas == 4 or b"/registry/deployments/default/nginx" in named
        await running(client, replicas)
        for side in (here, there):
            names = [obj["metadata"]["name"] for obj in (await side.list("ConfigMap", "default"))["items"]]
            assert {"here", "there"} <= set(names), "what each side took is on both"

    run_scenario(scenario, seed)


def test_the_cap_experiment_with_a_running_cluster() -> None:
    async def scenario(world: SimWorld, client: Client) -> None:
        machines = {member: f"master-{i}" for i, member in enumerate(members(SPEC))}
        report = await run_cap(world, CapSetup(members(SPEC), machines, engine="eventual"))
        assert report.problems() == []
        assert report.lost
        assert report.linearizable == "illegal"

    run_scenario(scenario, 0)


@pytest.mark.soak(seconds=60)
@pytest.mark.parametrize("seconds", [10, 60])
def test_simulation_speed(seconds: int) -> None:
    """The replicas of an idle cluster exchange few messages."""
    with SimWorld(1) as world:

        async def boot_and_run() -> int:
            await start_cluster_hosts(world, SPEC)
            client = await connect_client(world, SPEC)
            await wait_nodes_ready(client, workers(SPEC))
            scout = StoreClient(Rpc(await world.join("scout", "client")), members(SPEC))
            before = (await scout.status("store-0")).applied
            await asyncio.sleep(seconds)
            return (await scout.status("store-0")).applied - before

        batches = world.run(boot_and_run())
        assert batches < seconds * 40, "a batch, and a sync, for each few writes of the cluster"
