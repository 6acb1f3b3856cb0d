"""StatefulSets and ReplicationControllers that are scaled and updated, and lose pods."""

import asyncio
from random import Random

from cluster.api.meta import labels_of, name_of
from cluster.client.client import Client
from tests.zoo.objects import Object, pod, workload
from tests.zoo.simulated_cluster import SimulatedCluster, attempt
from tests.zoo.workloads.api import run_clients


async def ordinals(cluster: SimulatedCluster, rng: Random) -> None:
    """StatefulSets get new images behind a partition, are scaled, and lose pods."""

    async def work(client: Client, rng: Random) -> None:
        name = f"set-{client.user}"
        spec = pod("x", terminationGracePeriodSeconds=1)["spec"]
        partition = {"type": "RollingUpdate", "rollingUpdate": {"partition": 1}}
        await attempt(client.create(workload("StatefulSet", name, replicas=3, updateStrategy=partition, pod=spec)))
        for number in range(1000):
            await asyncio.sleep(rng.uniform(0.2, 1.2))
            what = rng.random()
            if what < 0.2:
                await attempt(client.scale("StatefulSet", name, "default", rng.randrange(2, 5)))
            elif what < 0.4:
                containers = [{"name": "main", "image": f"nginx:{number}"}]
                await _patch(client, name, {"template": {"spec": {"containers": containers}}})
            elif what < 0.5:
                rolling = {"rollingUpdate": {"partition": rng.randrange(3)}}
                await _patch(client, name, {"updateStrategy": rolling})
            else:
                await attempt(client.delete("Pod", f"{name}-{rng.randrange(3)}", "default"))

    await run_clients(cluster, "ordinals", work)


async def _patch(client: Client, name: str, spec: Object) -> None:
    await attempt(client.patch("StatefulSet", name, {"spec": spec}, namespace="default", type="strategic"))


async def replication(cluster: SimulatedCluster, rng: Random) -> None:
    """ReplicationControllers are scaled; pods are deleted, or lose the label by which they are selected."""

    async def work(client: Client, rng: Random) -> None:
        name = f"rc-{client.user}"
        await attempt(client.create(workload("ReplicationController", name, replicas=3)))
        while True:
            await asyncio.sleep(rng.uniform(0.1, 0.8))
            pods = [
                name_of(each)
                for each in cluster.observer.objects_of("Pod").values()
                if labels_of(each).get("app") == name
            ]
            if not pods or rng.random() < 0.4:
                await attempt(client.scale("ReplicationController", name, "default", rng.randrange(1, 6)))
            elif rng.random() < 0.5:
                await attempt(client.delete("Pod", rng.choice(sorted(pods)), "default"))
            else:
                debug = {"metadata": {"labels": {"app": "taken-out"}}}
                await attempt(client.patch("Pod", rng.choice(sorted(pods)), debug, namespace="default"))

    await run_clients(cluster, "replication", work)
