"""Jobs and CronJobs whose pods succeed, fail, are deleted or suspended."""

import asyncio
from random import Random
from typing import Any

from cluster.api.meta import labels_of, name_of, uid_of
from cluster.client.client import Client
from tests.zoo.objects import Object, pod
from tests.zoo.simulated_cluster import SimulatedCluster, attempt
from tests.zoo.workloads.api import run_clients

SPECS: tuple[dict[str, Any], ...] = (
    {"completions": 4, "parallelism": 2},
    {"parallelism": 3},
    {"completions": 4, "parallelism": 4, "completionMode": "Indexed", "backoffLimitPerIndex": 1},
    {"completions": 5, "parallelism": 3, "completionMode": "Indexed"},
    {"completions": 3, "parallelism": 3, "podReplacementPolicy": "Failed"},
)


def job_spec(command: str = "true", **spec: Any) -> Object:
    body = pod("x", "busybox", command=["sh", "-c", command], restartPolicy="Never", terminationGracePeriodSeconds=1)
    return {"template": {"spec": body["spec"]}, **spec}


async def jobs(cluster: SimulatedCluster, rng: Random) -> None:
    """Jobs with few pods; some fail, some pods are deleted, and some Jobs are suspended for a moment."""

    async def work(client: Client, rng: Random) -> None:
        for number in range(1000):
            command = f"sleep {rng.uniform(0.0, 0.5):.2f}; exit {rng.choice((0, 0, 0, 1))}"
            made = await attempt(client.create(_job(f"{client.user}-{number}", job_spec(command, **rng.choice(SPECS)))))
            for _ in range(rng.randrange(1, 5)):
                await asyncio.sleep(rng.uniform(0.1, 0.6))
                await _disturb(cluster, client, made, rng)

    await run_clients(cluster, "job", work)


def _job(name: str, spec: Object) -> Object:
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name, "namespace": "default"}, "spec": spec}


async def _disturb(cluster: SimulatedCluster, client: Client, job: Object | None, rng: Random) -> None:
    if job is None or rng.random() < 0.5:
        return
    if rng.random() < 0.3:
        for suspend in (True, False):
            patch = {"spec": {"suspend": suspend}}
            await attempt(client.patch("Job", name_of(job), patch, namespace="default"))
            await asyncio.sleep(rng.uniform(0.0, 0.5))
        return
    mine = [
        each
        for _, each in sorted(cluster.observer.objects_of("Pod").items())
        if labels_of(each).get("controller-uid") == uid_of(job)
    ]
    if mine:
        await attempt(client.delete("Pod", name_of(rng.choice(mine)), "default"))


async def cronjobs(cluster: SimulatedCluster, rng: Random) -> None:
    """CronJobs that are due every minute, one for each policy. Their Jobs take longer than that."""
    for policy in ("Allow", "Forbid", "Replace"):
        spec = {"schedule": "* * * * *", "concurrencyPolicy": policy, "jobTemplate": {"spec": job_spec("sleep 600")}}
        metadata = {"name": policy.lower(), "namespace": "default"}
        await cluster.admin.create({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": metadata, "spec": spec})
    await asyncio.sleep(10000.0)


async def expiring_jobs(cluster: SimulatedCluster, rng: Random) -> None:
    """Jobs with a time to live that run for some seconds; one succeeds and one fails."""
    for code in (0, 1):
        spec = job_spec(f"sleep {rng.uniform(3, 4):.2f}; exit {code}", backoffLimit=0, ttlSecondsAfterFinished=3)
        await cluster.admin.create(_job(f"exits-{code}", spec))
    await asyncio.sleep(10000.0)
