"""Claims of every class that pods use in turn, deleted in any order with their pods and volumes."""

import asyncio
from random import Random
from typing import Any

from cluster.api.views import pod_ready
from cluster.client.client import Client
from cluster.faults.rules import Delay, KillAfter
from tests.zoo.faults import MANAGERS
from tests.zoo.objects import Object, pod
from tests.zoo.simulated_cluster import SimulatedCluster, attempt
from tests.zoo.workloads.api import run_clients

CLAIM, VOLUME = "PersistentVolumeClaim", "PersistentVolume"


def claim(name: str, storage_class: str | None = "network", **spec: Any) -> Object:
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, **spec}
    if storage_class is not None:
        spec["storageClassName"] = storage_class
    return {"apiVersion": "v1", "kind": CLAIM, "metadata": {"name": name, "namespace": "default"}, "spec": spec}


def static_volume(name: str, **spec: Any) -> Object:
    spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, **spec}
    return {"apiVersion": "v1", "kind": VOLUME, "metadata": {"name": name}, "spec": spec}


def mounting(name: str, source: Object | str, **spec: Any) -> Object:
    """A pod with one volume at /data. `source`: its kind and fields, or the name of a claim."""
    fields = {"persistentVolumeClaim": {"claimName": source}} if isinstance(source, str) else source
    made = pod(name, volumes=[{"name": "data", **fields}], terminationGracePeriodSeconds=1, **spec)
    made["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    return made


async def _runs(cluster: SimulatedCluster, name: str, within: float) -> None:
    await cluster.until(lambda: pod_ready(cluster.observer.objects_of("Pod").get(f"default/{name}") or {}), within)


async def travelling(cluster: SimulatedCluster, rng: Random) -> None:
    """Pods on any node want one disk; the one before is deleted, often by force."""
    client = cluster.admin
    await client.create(claim("shared"))
    for number in range(1000):
        node = f"worker-{rng.randrange(cluster.spec.workers)}"
        await attempt(client.create(mounting(f"turn-{number}", "shared", nodeName=node)))
        await asyncio.sleep(rng.uniform(0.0, 0.8))
        await attempt(client.delete("Pod", f"turn-{number - 1}", "default", grace=rng.choice((0, 0, 1))))
        await _runs(cluster, f"turn-{number}", rng.uniform(0.0, 3.0))


async def claims(cluster: SimulatedCluster, rng: Random) -> None:
    async def work(client: Client, rng: Random) -> None:
        for number in range(1000):
            name, storage_class = f"{client.user}-{number}", rng.choice(("", "network", "standard"))
            if not storage_class:  # two claims compete for it
                await attempt(client.create(claim(f"{name}-rival", "")))
            await attempt(client.create(claim(name, storage_class)))
            if not storage_class:
                await attempt(client.create(static_volume(name, hostPath={"path": f"/mnt/{name}"})))
            await attempt(client.create(mounting(name, name)))
            await _runs(cluster, name, 1.5)
            volume = cluster.observer.objects_of(CLAIM).get(f"default/{name}", {"spec": {}})["spec"].get("volumeName")
            if volume and rng.random() < 0.3:
                await attempt(client.patch(VOLUME, volume, {"spec": {"persistentVolumeReclaimPolicy": "Retain"}}))
            doomed = [("Pod", name, "default"), (CLAIM, name, "default"), (VOLUME, volume or name, "")]
            doomed = doomed[: rng.choice((1, 2, 3, 3, 3))]
            for kind, each, namespace in rng.sample(doomed, len(doomed)):
                await attempt(client.delete(kind, each, namespace))
                await asyncio.sleep(rng.uniform(0.0, 0.8))

    if rng.random() < 0.5:  # the last gap of a binding, which deaths at random moments seldom hit
        await cluster.until(lambda: bool(cluster.leader(MANAGERS)), 2.0)
        leader = cluster.leader(MANAGERS)
        await cluster.fault(KillAfter(src=(leader,), kinds=("persistentvolumeclaim.patch",), n=2), 0.3)
        await cluster.admin.create(claim("lasting"))
        await asyncio.sleep(0.3)
        if not cluster.world.running(leader):
            await cluster.world.restart(leader)
    await run_clients(cluster, "claim", work)


async def scratch(cluster: SimulatedCluster, rng: Random) -> None:
    """Pods with an ephemeral volume are deleted for good, or replaced under the same name."""
    source = {"ephemeral": {"volumeClaimTemplate": {"spec": claim("x")["spec"]}}}
    for number in range(1000):
        made = mounting(f"scratch-{number}", source)
        await attempt(cluster.admin.create(made))
        await asyncio.sleep(rng.uniform(0.5, 2.0))
        await attempt(cluster.admin.delete("Pod", f"scratch-{number}", "default", grace=0))
        if rng.random() < 0.5:
            await attempt(cluster.admin.create(made))


async def volume_events_lag(cluster: SimulatedCluster, rng: Random) -> None:
    """Watch events of one kind at a time reach all components late, by up to the duration of a failover."""
    kinds = ("persistentvolume", "persistentvolumeclaim", "volumeattachment", "node", "pod")
    while True:
        lasting = rng.uniform(0.5, 2.0)
        await cluster.fault(Delay(kinds=(f"{rng.choice(kinds)}.watch.item*",), seconds=rng.uniform(0.1, 1.2)), lasting)
        await asyncio.sleep(lasting)
