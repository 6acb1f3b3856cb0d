"""Scheduling on a whole cluster: pods whose volumes are made where they go."""

import asyncio
from random import Random

import pytest

from cluster.api.core.volume_views import SELECTED_NODE
from cluster.api.meta import annotations_of, name_of
from cluster.api.views import pod_node
from tests.scenarios.clusters import Cluster, run_scenario

pytestmark = pytest.mark.slow

WEB = {"app": "web"}
CLAIM = {
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}


def places(c):
    return {name_of(pod): pod_node(pod) for pod in c.pods(WEB)}


@pytest.mark.costly
def test_volumes_are_made_where_their_pods_go_and_keep_them_there(seed):
    """Whatever dies: the leading scheduler ends again and again meanwhile."""

    async def scenario(c: Cluster):
        await c.event_log.follow("StatefulSet", "PersistentVolumeClaim", "PersistentVolume")
        await c.apply("statefulset-web", volumeClaimTemplates=[CLAIM], podManagementPolicy="Parallel")
        rng = Random(seed)
        for _ in range(3):
            await asyncio.sleep(rng.uniform(0.0, 1.0))
            leader = await c.holder("kube-scheduler")
            await c.world.crash(leader)
            await asyncio.sleep(rng.uniform(0.0, 1.0))
            await c.world.restart(leader)
        await c.until(lambda: c.settled(WEB, 3), "three pods", within=120)
        before = places(c)
        for name, node in before.items():
            claim = c.get("PersistentVolumeClaim", f"data-{name}")
            assert annotations_of(claim)[SELECTED_NODE] == node
            volume = c.get("PersistentVolume", claim["spec"]["volumeName"], "")
            assert node in str(volume["spec"]["nodeAffinity"])
        for name in before:
            await c.client.delete("Pod", name, "default")
        await c.until(lambda: not set(before) & set(places(c)), "the pods end")
        await c.until(lambda: c.settled(WEB, 3), "three pods again")
        assert places(c) == before

    run_scenario(scenario, seed, masters=2, store=1)
