"""What many pods at once cost the control plane: a StatefulSet, a Job, and CronJobs that are all due in one minute.

The containers are simulated, so the figures are those of the apiservers, the store, the controllers and the kubelets.
"""

import asyncio
import json
import time
from collections.abc import Awaitable, Callable, Mapping

from bench._harness.client_limits import LIFT, LIFTED
from bench.boot import NAME, launch, memory
from bench.processes import cpu
from bench.rows import Options, Row, missing, row
from capstan.connection.running_cluster import RunningCluster
from cluster.api.meta import Object
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client

SET_PODS = 100
JOB_PODS = 500
JOB_PARALLELISM = 50
CRON_JOBS = 100
WITHIN = 300.0
"""Seconds for each part."""
EVERY = 0.1
LABEL = "bench"

Done = Callable[[], Awaitable[bool]]


def _template(labels: Mapping[str, str], restart: str, *command: str) -> Object:
    container: Object = {"name": "main", "image": "busybox", "command": list(command)}
    spec = {"terminationGracePeriodSeconds": 1, "restartPolicy": restart, "containers": [container]}
    return {"metadata": {"labels": dict(labels)}, "spec": spec}


def statefulset() -> Object:
    """All its pods are created at once."""
    labels = {LABEL: "set"}
    spec = {
        "replicas": SET_PODS,
        "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": labels},
        "template": _template(labels, "Always", "sleep", "100000"),
    }
    return _object("apps/v1", "StatefulSet", "set", spec)


def job() -> Object:
    spec = {
        "completions": JOB_PODS,
        "parallelism": JOB_PARALLELISM,
        "template": _template({LABEL: "job"}, "Never", "true"),
    }
    return _object("batch/v1", "Job", "job", spec)


def cron_job(number: int) -> Object:
    """Due at each full minute."""
    template = {"metadata": {"labels": {LABEL: "cron"}}, "spec": {"template": _template({}, "Never", "true")}}
    return _object("batch/v1", "CronJob", f"cron-{number}", {"schedule": "* * * * *", "jobTemplate": template})


def _object(version: str, kind: str, name: str, spec: Object) -> Object:
    meta = {"name": name, "namespace": "default", "labels": {LABEL: name.partition("-")[0]}}
    return {"apiVersion": version, "kind": kind, "metadata": meta, "spec": spec}


class WorkloadBench:
    """`found`: what was measured, by name: the values of all rounds and their unit."""

    def __init__(self, client: Client, pids: list[int]) -> None:
        self.found: dict[str, tuple[list[float], str]] = {}
        self._client = client
        self._pids = pids

    async def statefulset(self) -> None:
        async def ready() -> bool:
            found = await self._client.get("StatefulSet", "set", "default")
            return bool((found.get("status") or {}).get("readyReplicas", 0) == SET_PODS)

        what = f"StatefulSet of {SET_PODS}, parallel"
        used = self._cpu()
        began = time.monotonic()
        await self._client.create(statefulset())
        await self._until(ready, f"{what}: all ready", began, used)
        used, began = self._cpu(), time.monotonic()
        await self._client.delete("StatefulSet", "set", "default")
        await self._until(lambda: self._gone("Pod"), f"{what}: all gone", began, used)

    async def job(self) -> None:
        async def complete() -> bool:
            found = await self._client.get("Job", "job", "default")
            return bool((found.get("status") or {}).get("succeeded", 0) == JOB_PODS)

        used, began = self._cpu(), time.monotonic()
        await self._client.create(job())
        try:
            await self._until(complete, f"Job of {JOB_PODS}, {JOB_PARALLELISM} at a time", began, used)
        finally:
            await self._client.delete("Job", "job", "default", propagation="Background")
        await self._wait(lambda: self._gone("Pod"))

    async def cronjobs(self) -> None:
        async def complete() -> bool:
            jobs = (await self._client.list("Job", "default", labels=f"{LABEL}=cron"))["items"]
            return sum((found.get("status") or {}).get("succeeded", 0) for found in jobs) >= CRON_JOBS

        if time.time() % 60 > 50:
            await asyncio.sleep(60 - time.time() % 60)  # all are created within one minute
        await asyncio.gather(*(self._client.create(cron_job(number)) for number in range(CRON_JOBS)))
        await asyncio.sleep(60 - time.time() % 60)
        used, began = self._cpu(), time.monotonic()
        try:
            await self._until(complete, f"{CRON_JOBS} CronJobs, from the full minute to the last end", began, used)
        finally:
            await self._client.delete_collection("CronJob", "default", labels=f"{LABEL}=cron")
        await self._wait(lambda: self._gone("Job", "Pod"))

    # ── measuring ────────────────────────────────────────────────────────────────────────────────────────────────

    async def _until(self, done: Done, what: str, began: float, used: float) -> None:
        """Wait, and keep the time and the CPU of all processes of the cluster since then."""
        if not await self._wait(done):
            raise UsageError(f"{what}: not within {WITHIN:g} s", place="bench workloads", status=1)
        self.add(what, time.monotonic() - began, "s")
        self.add(f"{what}, CPU", self._cpu() - used, "s")

    async def _wait(self, done: Done) -> bool:
        end = time.monotonic() + WITHIN
        while time.monotonic() < end:
            try:
                if await done():
                    return True
            except StatusError as error:
                if error.definite:
                    raise
            await asyncio.sleep(EVERY)
        return False

    async def _gone(self, *kinds: str) -> bool:
        return not any([(await self._client.list(kind, "default", limit=1))["items"] for kind in kinds])

    def _cpu(self) -> float:
        return sum(map(cpu, self._pids))

    def memory(self) -> float:
        return memory(self._pids)

    def add(self, what: str, value: float, unit: str) -> None:
        self.found.setdefault(what, ([], unit))[0].append(value)


PARTS = {
    "statefulset": WorkloadBench.statefulset,
    "job": WorkloadBench.job,
    "cronjobs": WorkloadBench.cronjobs,
}


async def _measure(options: Options) -> list[Row]:
    pids = [host["pid"] for host in json.loads(launch("status", "-o", "json"))["hosts"]]
    failures: list[Row] = []
    async with RunningCluster.named(NAME) as running:
        bench = WorkloadBench(await running.client(), pids)
        before = bench.memory()
        for _ in range(options.times(3)):
            for name in options.only or PARTS:
                try:
                    await PARTS[name](bench)
                except UsageError as error:
                    failures.append(missing(name, str(error.args[0])))
            bench.add("memory of all processes after all are gone", bench.memory(), "MB")
    rows = [row("workloads", what, values, unit, LIFTED) for what, (values, unit) in bench.found.items()]
    return [row("workloads", "memory of all processes before", [before], "MB"), *rows, *failures]


def run(options: Options) -> list[Row]:
    unknown = [name for name in options.only if name not in PARTS]
    if unknown:
        raise UsageError(f"no part {unknown[0]!r}", place="--only", remedy=f"of {', '.join(PARTS)}")
    launch("up", "--runtime", "simulated", *LIFT)
    try:
        return asyncio.run(_measure(options))
    finally:
        launch("down", "--wipe")
