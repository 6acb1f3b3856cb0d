"""Clients leave a killed apiserver or store member at once. Both stories were measured on Kubernetes 1.34."""

import asyncio

import pytest

from cluster.client.client import Client
from tests.scenarios.clusters import Cluster, run_scenario

pytestmark = [pytest.mark.slow, pytest.mark.costly]


def test_kubelets_see_new_pods_soon_after_two_apiservers_are_killed(seed: int) -> None:
    """Real kubelets took 1 to 8 s. To wait for three missed keep-alives takes longer."""

    async def scenario(c: Cluster) -> None:
        await asyncio.sleep(5)
        for name in ("apiserver-0", "apiserver-1"):
            await c.world.crash(name)
        await asyncio.sleep(1)
        workers = ("worker-0", "worker-1", "worker-2")
        for worker in workers:
            spec = {"nodeName": worker, "containers": [{"name": "main", "image": "nginx"}]}
            metadata = {"name": worker, "namespace": "default"}
            await c.client.create({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
        await asyncio.sleep(8)
        for worker in workers:
            assert "startTime" in (await c.client.get("Pod", worker, "default"))["status"], worker

    run_scenario(scenario, seed, "kubernetes")


@pytest.mark.parametrize("leader_survives", [True, False])
def test_writes_wait_for_a_quorum_that_is_back_after_five_seconds(leader_survives: bool, seed: int) -> None:
    async def scenario(c: Cluster) -> None:
        leader, members = await c.store_leader(), ("store-0", "store-1", "store-2")
        survivor = leader if leader_survives else next(name for name in members if name != leader)
        killed = [name for name in members if name != survivor]
        client = Client(c.client.rpc, [survivor.replace("store", "apiserver")], timeout=30.0)
        note = {"apiVersion": "v1", "kind": "ConfigMap"}
        for name in ("patched", "deleted"):
            await client.create({**note, "metadata": {"name": name, "namespace": "default"}})
        for name in killed:
            await c.world.crash(name)
        await asyncio.sleep(3)
        writes = [
            asyncio.ensure_future(client.create({**note, "metadata": {"name": "created", "namespace": "default"}})),
            asyncio.ensure_future(client.patch("ConfigMap", "patched", {"data": {"a": "1"}}, namespace="default")),
            asyncio.ensure_future(client.delete("ConfigMap", "deleted", "default")),
        ]
        await asyncio.sleep(2)
        assert not any(write.done() for write in writes)
        for name in killed:
            await c.world.restart(name)
        await asyncio.wait_for(asyncio.gather(*writes), 5)
        found = {obj["metadata"]["name"]: obj for obj in (await client.list("ConfigMap", "default"))["items"]}
        assert "created" in found
        assert found["patched"]["data"] == {"a": "1"}
        assert "deleted" not in found

    run_scenario(scenario, seed, "kubernetes")
