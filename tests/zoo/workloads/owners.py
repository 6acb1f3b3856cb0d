"""Owners with dependents, namespaces with contents, and ReplicaSets: created, deleted and scaled."""

import asyncio
from functools import partial
from random import Random
from typing import Any

from cluster.api.meta import name_of, owner_reference, uid_of
from cluster.client.client import Client
from tests.zoo.objects import Object, config_map, pod, priority_class, workload
from tests.zoo.simulated_cluster import SimulatedCluster, attempt
from tests.zoo.workloads.api import run_clients

PROPAGATIONS = ("Background", "Background", "Foreground", "Orphan")


async def families(cluster: SimulatedCluster, rng: Random) -> None:
    """Owners with dependents are deleted with each propagation policy, and soon recreated under the same name."""

    async def work(client: Client, rng: Random) -> None:
        for number in range(1000):
            name = f"owner-{client.user}-{rng.randrange(2)}"
            owner = await attempt(client.create(config_map(name)))
            if owner is None:
                await asyncio.sleep(0.2)
                continue
            for child in range(rng.randrange(1, 4)):
                kind = rng.choice(("ConfigMap", "ControllerRevision"))
                await attempt(client.create(child_of(owner, f"child-{client.user}-{number}-{child}", kind)))
            # A dependent that is created at the moment when its owner is deleted may be missed, as in Kubernetes.
            await asyncio.sleep(rng.uniform(0.05, 0.8))
            how: Any = rng.choice(PROPAGATIONS)
            await attempt(client.delete("ConfigMap", name, "default", propagation=how, uid=uid_of(owner)))
            await asyncio.sleep(rng.uniform(0.0, 0.3))

    await run_clients(cluster, "family", work)


def child_of(owner: Object, name: str, kind: str = "ConfigMap") -> Object:
    """The controllers watch ConfigMaps and ControllerRevisions separately, so that one may be behind the other."""
    child = config_map(name, ownerReferences=[owner_reference(owner)])
    if kind == "ConfigMap":
        return child
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": child["metadata"], "revision": 1, "data": {}}


async def successors(cluster: SimulatedCluster, rng: Random) -> None:
    """While an owner is deleted, a client replaces its dependents by objects of the same names without an owner. The
    garbage collector has to leave those alone."""

    async def work(client: Client, rng: Random) -> None:
        for number in range(1000):
            names = [f"heir-{client.user}-{number}-{i}" for i in range(4)]
            owner = await attempt(client.create(config_map(f"testator-{client.user}-{number}")))
            if owner is None:
                continue
            children = [await attempt(client.create(child_of(owner, name))) for name in names]
            await asyncio.sleep(rng.uniform(0.1, 0.5))
            await attempt(client.delete("ConfigMap", name_of(owner), "default", uid=uid_of(owner)))
            await asyncio.sleep(rng.uniform(0.0, 0.03))
            for child in (c for c in children if c is not None):
                await attempt(client.delete("ConfigMap", name_of(child), "default", uid=uid_of(child)))
                await attempt(client.create(config_map(name_of(child))))

    await run_clients(cluster, "successor", work)


async def namespaces(cluster: SimulatedCluster, rng: Random) -> None:
    """A namespace is deleted while other clients create objects in it."""

    async def work(client: Client, rng: Random) -> None:
        for number in range(1000):
            name = f"space-{number}"
            if client.user.endswith("-0"):
                meta = {"name": name}
                await attempt(client.create({"apiVersion": "v1", "kind": "Namespace", "metadata": meta}))
                await asyncio.sleep(rng.uniform(0.3, 0.8))
                await attempt(client.delete("Namespace", name))
                await asyncio.sleep(0.2)
                continue
            await cluster.until(partial(_exists, cluster, name), within=3.0)
            for item in range(100):
                if await attempt(client.create(config_map(f"{client.user}-{item}", name))) is None:
                    break
                await asyncio.sleep(rng.uniform(0.0, 0.1))

    await run_clients(cluster, "settler", work)


def _exists(cluster: SimulatedCluster, namespace: str) -> bool:
    return namespace in cluster.observer.objects_of("Namespace")


async def sets(cluster: SimulatedCluster, rng: Random) -> None:
    """ReplicaSets are scaled all the time, to keep the controllers writing. They need no nodes."""

    async def work(client: Client, rng: Random) -> None:
        name = f"set-{client.user}"
        labels = {"app": name}
        template = {"metadata": {"labels": labels}, "spec": pod("x")["spec"]}
        spec = {"replicas": 1, "selector": {"matchLabels": labels}, "template": template}
        meta = {"name": name, "namespace": "default"}
        await attempt(client.create({"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": meta, "spec": spec}))
        while True:
            await asyncio.sleep(rng.uniform(0.05, 0.4))
            await attempt(client.scale("ReplicaSet", name, "default", rng.randrange(8)))

    await run_clients(cluster, "sets", work)


async def refused_sets(cluster: SimulatedCluster, rng: Random) -> None:
    """ReplicaSets whose pods name a PriorityClass that exists only at times. The controller retries refused pods when
    its backoff ends, which no event triggers."""

    async def work(client: Client, rng: Random) -> None:
        for i in range(4):
            spec = pod("x", priorityClassName="zoo")["spec"]
            await attempt(client.create(workload("ReplicaSet", f"{client.user}-{i}", replicas=2, pod=spec)))
        while True:
            if client.user.endswith("-0"):
                await attempt(client.create(priority_class("zoo", 1)))
                await asyncio.sleep(rng.uniform(0.05, 0.3))
                await attempt(client.delete("PriorityClass", "zoo"))
                await asyncio.sleep(rng.uniform(0.3, 1.0))
                continue
            await attempt(client.scale("ReplicaSet", f"{client.user}-{rng.randrange(4)}", "default", rng.randrange(6)))
            await asyncio.sleep(rng.uniform(0.1, 0.5))

    await run_clients(cluster, "refused", work)
