"""A component that restarts or loses its Lease is a new process, with Kubernetes' own times."""

import asyncio

import pytest

from cluster.faults.rules import Partition
from tests.scenarios.clusters import Cluster, run_scenario

pytestmark = [pytest.mark.slow, pytest.mark.costly]

MANAGER = "kube-controller-manager"


async def identity(c: Cluster, lease: str = MANAGER) -> str:
    return str((await c.lease(lease))["spec"]["holderIdentity"])


async def seconds_until_replaced(c: Cluster, old: str, lease: str = MANAGER) -> float:
    began = c.world.time()
    async with asyncio.timeout(60):
        while await identity(c, lease) == old:  # noqa: ASYNC110
            await asyncio.sleep(0.5)
    return c.world.time() - began


def test_a_restarted_leader_waits_for_its_own_lease(seed: int) -> None:
    async def scenario(c: Cluster) -> None:
        await asyncio.sleep(5)
        for host, lease in (("controller-manager-0", MANAGER), ("scheduler-0", "kube-scheduler")):
            old = await identity(c, lease)
            await c.world.crash(host)
            await c.world.restart(host)
            assert 15 <= await seconds_until_replaced(c, old, lease) <= 20
            assert await c.holder(lease) == host
            await asyncio.sleep(1)
            assert f"{await identity(c, lease)} became leader" in c.said("LeaderElection")

    run_scenario(scenario, seed, "kubernetes", masters=1, workers=1)


def test_a_leader_outlasts_a_short_outage_and_the_deletion_of_its_lease(seed: int) -> None:
    async def scenario(c: Cluster) -> None:
        await asyncio.sleep(5)
        old = await identity(c)
        await c.world.fault(Partition(src=("controller-manager-0",)))
        await asyncio.sleep(4)
        await c.world.heal()
        await asyncio.sleep(15)
        await c.client.delete("Lease", MANAGER, "kube-system")
        await asyncio.sleep(3)
        assert await identity(c) == old

    run_scenario(scenario, seed, "kubernetes", masters=1, workers=1)


def test_a_manager_that_has_lost_its_lease_gives_a_silent_node_a_whole_grace_period(seed: int) -> None:
    async def scenario(c: Cluster) -> None:
        await asyncio.sleep(5)
        old = await identity(c)
        await c.world.poweroff("worker-0")
        await c.world.crash("apiserver-0")
        await asyncio.sleep(70)
        await c.world.restart("apiserver-0")
        assert await seconds_until_replaced(c, old) >= 15
        await asyncio.sleep(49)
        assert not c.said("NodeNotReady")
        await c.until(lambda: c.node_status("worker-0") == "Unknown", "the node is lost", within=10)
        assert c.node_status("worker-1") == "True"

    run_scenario(scenario, seed, "kubernetes", masters=1, workers=2)


def test_a_manager_loses_its_lease_with_its_own_apiserver(seed: int) -> None:
    async def scenario(c: Cluster) -> None:
        await asyncio.sleep(5)
        old, host = await identity(c), await c.holder(MANAGER)
        await c.world.crash(host.replace("controller-manager", "apiserver"))
        assert 13 <= await seconds_until_replaced(c, old) <= 25
        assert await c.holder(MANAGER) != host

    run_scenario(scenario, seed, "kubernetes", workers=1)


@pytest.mark.parametrize(("cut", "least", "most"), [(30, 0, 6), (300, 15, 66)])
def test_kubelets_see_their_pods_soon_after_a_short_cut_and_within_a_minute_after_a_long_one(
    cut: int, least: int, most: int, seed: int
) -> None:
    nodes = tuple(f"worker-{number}" for number in range(4))

    async def scenario(c: Cluster) -> None:
        await c.world.fault(Partition(src=nodes, dst=("master-0",)))
        await asyncio.sleep(cut)
        for node in nodes:
            spec = {"nodeName": node, "containers": [{"name": "web", "image": "nginx"}]}
            metadata = {"name": node, "namespace": "default"}
            await c.client.create({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
        await c.world.heal()
        await asyncio.sleep(least)
        assert not all(map(c.containers, nodes))
        await asyncio.sleep(most - least + 3)  # a sandbox and a container take their time too
        assert all(map(c.containers, nodes))

    run_scenario(scenario, seed, "kubernetes", masters=1, workers=len(nodes))
