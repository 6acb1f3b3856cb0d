"""Pods, Deployments and DaemonSets that are created, changed and deleted."""

import asyncio
from random import Random
from typing import Any

from cluster.api.meta import name_of, uid_of
from cluster.client.client import Client
from nodes.runtime.simulated.load import ANNOTATION
from tests.zoo.objects import autoscaler, pod, service, workload
from tests.zoo.simulated_cluster import SimulatedCluster, attempt
from tests.zoo.workloads.api import run_clients


async def bare_pods(cluster: SimulatedCluster, rng: Random) -> None:
    """Pods without a controller, some deleted with grace period 0. Their names are used again by new pods."""
    await _bare_pods(cluster, 0.5)


async def gentle_pods(cluster: SimulatedCluster, rng: Random) -> None:
    """Like `bare_pods`, but all have their grace period."""
    await _bare_pods(cluster, 0.0)


async def _bare_pods(cluster: SimulatedCluster, forced: float) -> None:
    async def work(client: Client, rng: Random) -> None:
        while True:
            name = f"bare-{client.user}-{rng.randrange(2)}"
            made = await attempt(client.create(pod(name, terminationGracePeriodSeconds=1)))
            await asyncio.sleep(rng.uniform(0.2, 1.5))
            if made is None:
                continue
            grace = 0 if rng.random() < forced else None
            await attempt(client.delete("Pod", name, "default", uid=uid_of(made), grace=grace))
            await asyncio.sleep(0.0 if grace == 0 else rng.uniform(0.0, 2.0))

    await run_clients(cluster, "bare", work)


async def pinned_pods(cluster: SimulatedCluster, rng: Random) -> None:
    """Pods on worker-0, deleted with grace period 0: its kubelet has an old and a new pod of one name at once."""

    async def work(client: Client, rng: Random) -> None:
        name = f"pinned-{client.user}"
        while True:
            made = await attempt(client.create(pod(name, nodeName="worker-0", terminationGracePeriodSeconds=1)))
            await asyncio.sleep(rng.uniform(0.0, 0.4))
            if made is not None:
                await attempt(client.delete("Pod", name, "default", uid=uid_of(made), grace=0))

    await run_clients(cluster, "pinned", work)


async def residents(cluster: SimulatedCluster, rng: Random) -> None:
    """Pods that are never deleted."""
    for number in range(4):
        await cluster.admin.create(pod(f"resident-{number}"))
        await asyncio.sleep(rng.uniform(0.0, 0.5))
    await asyncio.sleep(1000.0)


async def loaded(cluster: SimulatedCluster, rng: Random) -> None:
    """A Deployment with an autoscaler; its pods are busy and idle by turns."""
    spec = pod("x", cpu="100m")["spec"]
    await cluster.admin.create(workload("Deployment", "loaded", replicas=2, pod=spec))
    await cluster.admin.create(autoscaler("loaded", 1, 6))
    while True:
        cpu = rng.choice(("5m", "60m", "400m"))
        patch = {"metadata": {"annotations": {ANNOTATION: f"cpu={cpu}"}}}
        for found in (await cluster.admin.list("Pod", "default", labels="app=loaded"))["items"]:
            await attempt(cluster.admin.patch("Pod", name_of(found), patch, namespace="default"))
        await asyncio.sleep(rng.uniform(1.0, 4.0))


async def programs(cluster: SimulatedCluster, rng: Random) -> None:
    """Containers that exit with 0 or not, under each restart policy; readiness probes with an initial delay."""
    rows: list[tuple[str, dict[str, Any]]] = [
        ("never-bad", {"command": ["sh", "-c", "sleep 0.3; exit 1"], "restartPolicy": "Never"}),
        ("never-good", {"command": ["sh", "-c", "sleep 0.3"], "restartPolicy": "Never"}),
        ("onfailure-good", {"command": ["sh", "-c", "sleep 0.4; exit 0"], "restartPolicy": "OnFailure"}),
        ("onfailure-bad", {"command": ["sh", "-c", "sleep 0.2; exit 3"], "restartPolicy": "OnFailure"}),
        ("always", {"command": ["sh", "-c", "sleep 0.2; exit 1"]}),
    ]
    for name, spec in rows:
        await cluster.admin.create(pod(name, "busybox", **spec))
    for number in range(1000):
        delay = rng.randrange(1, 4)
        probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": delay, "periodSeconds": 1}
        await attempt(cluster.admin.create(pod(f"probed-{number}", probe=probe)))
        await asyncio.sleep(rng.uniform(0.5, 2.0))
        if number >= 3:
            await attempt(cluster.admin.delete("Pod", f"probed-{number - 3}", "default"))


async def puzzle(cluster: SimulatedCluster, rng: Random) -> None:
    """More pods than fit: large ones, some with a host port, some with a node selector for a zone."""

    async def work(client: Client, rng: Random) -> None:
        for number in range(1000):
            name = f"piece-{client.user}-{number}"
            made = await attempt(client.create(_random_pod(name, rng)))
            await asyncio.sleep(rng.uniform(0.0, 0.5))
            if made is not None and rng.random() < 0.5:
                old = f"piece-{client.user}-{rng.randrange(max(0, number - 4), number + 1)}"
                await attempt(client.delete("Pod", old, "default"))

    await run_clients(cluster, "puzzle", work)


def _random_pod(name: str, rng: Random) -> dict[str, object]:
    cpu = rng.choice(("500m", "1", "1500m", "2"))
    if rng.random() < 0.3:
        return pod(name, cpu=cpu, ports=[{"containerPort": 80, "hostPort": 8000 + rng.randrange(2)}])
    if rng.random() < 0.3:
        zone = rng.choice(("a", "b", "c"))
        return pod(name, cpu=cpu, nodeSelector={"topology.kubernetes.io/zone": zone}, terminationGracePeriodSeconds=1)
    return pod(name, cpu=cpu, terminationGracePeriodSeconds=1)


async def rolling(cluster: SimulatedCluster, rng: Random) -> None:
    """A Deployment behind a Service gets new images, and is scaled now and then."""
    await cluster.admin.create(service("web"))
    await cluster.admin.create(workload("Deployment", "web", replicas=4, pod=_slow_to_be_ready("nginx:1")))
    await asyncio.sleep(2.0)
    for number in range(2, 1000):
        if rng.random() < 0.7:
            spec = {"template": {"spec": _slow_to_be_ready(f"nginx:{number}")}}
            await attempt(cluster.admin.patch("Deployment", "web", {"spec": spec}, namespace="default"))
        else:
            await attempt(cluster.admin.scale("Deployment", "web", "default", rng.randrange(2, 7)))
        await asyncio.sleep(rng.uniform(0.5, 3.0))


def _slow_to_be_ready(image: str) -> dict[str, object]:
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 1, "periodSeconds": 1}
    spec: dict[str, object] = pod("x", image, probe=probe, terminationGracePeriodSeconds=1)["spec"]
    return spec


async def served(cluster: SimulatedCluster, rng: Random) -> None:
    """A Deployment behind a Service is scaled now and then."""
    await cluster.admin.create(service("web"))
    plain = pod("x", terminationGracePeriodSeconds=1)["spec"]
    await cluster.admin.create(workload("Deployment", "web", replicas=4, pod=plain))
    while True:
        await asyncio.sleep(rng.uniform(0.5, 3.0))
        await attempt(cluster.admin.scale("Deployment", "web", "default", rng.randrange(1, 7)))


async def steady(cluster: SimulatedCluster, rng: Random) -> None:
    """A Deployment behind a Service that is never changed."""
    await cluster.admin.create(service("web"))
    await cluster.admin.create(workload("Deployment", "web", replicas=5))
    await asyncio.sleep(1000.0)


async def standing(cluster: SimulatedCluster, rng: Random) -> None:
    """A Deployment that is never changed; its pods tolerate a lost node for 4 seconds."""
    tolerations = [
        {"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 4}
        for key in ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")
    ]
    spec = pod("x", terminationGracePeriodSeconds=1, tolerations=tolerations)["spec"]
    await cluster.admin.create(workload("Deployment", "web", replicas=5, pod=spec))
    await asyncio.sleep(1000.0)


async def daemons(cluster: SimulatedCluster, rng: Random) -> None:
    """DaemonSets are created, get new images, and are deleted."""
    spec = pod("x", terminationGracePeriodSeconds=0)["spec"]

    async def work(client: Client, rng: Random) -> None:
        name = f"agent-{client.user}"
        while True:
            await attempt(client.create(workload("DaemonSet", name, pod=spec)))
            await asyncio.sleep(rng.uniform(0.5, 2.0))
            if rng.random() < 0.5:
                fresh = pod("x", f"nginx:{rng.randrange(100)}", terminationGracePeriodSeconds=0)["spec"]
                patch = {"spec": {"template": {"spec": fresh}}}
                await attempt(client.patch("DaemonSet", name, patch, namespace="default"))
            elif rng.random() < 0.5:
                await attempt(client.delete("DaemonSet", name, "default"))
            await asyncio.sleep(rng.uniform(0.2, 1.0))

    await run_clients(cluster, "daemon", work)
