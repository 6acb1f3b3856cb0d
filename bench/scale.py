"""How a cluster grows: boot, memory, rest, a rollout of ten pods a node, and a lost node, at 100, 300 and 1,000 nodes.

`--only` takes parts, and shapes as MASTERSxNODES: `--only 1x300,pods`. The largest cluster, `--only 1x5000`, takes
minutes and runs only when it is named. KWOK's figures are the floors that its own tests assert on other hardware,
without a scheduler (kubernetes-sigs/kwok, test/e2e/benchmark.go); they are not measured here.
"""

import asyncio
import json
import re
import subprocess
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial

from bench import sim
from bench._harness.client_limits import LIFT, LIFTED
from bench.boot import NAME, launch, memory
from bench.processes import cpu
from bench.rows import Options, Row, against, row
from capstan.checkers.failover.timeline import FailoverTimeline, last_renewal
from capstan.connection.running_cluster import RunningCluster
from capstan.report.diagrams.failover_clocks import compare_to_prediction
from cluster.api import meta, views
from cluster.api.meta import Object
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client
from cluster.client.informer import InformerSet
from cluster.client.reflector import PROMPT

SMALL, SMALL_PODS = "3x3", 300
"""The cluster of a plain `up`, but for its simulated containers; only its pods are measured."""
SHAPES = (SMALL, "1x100", "1x300", "1x1000", "3x1000")
PARTS = ("idle", "pods", "lost")
PACK, PROFILE = 250, "kubernetes"
PODS_PER_NODE, REPLICAS = 10, 200
WITNESS = "witness"
_PODS_READY = "pods ready"
TOLERATION = 5
"""Seconds that the pods stay on a lost node, in place of five minutes."""
WITHIN, EVERY = 1200.0, 0.5

Figures = dict[tuple[str, str], list[tuple[float, str]]]
"""By what and unit: the value of each round, with its details."""


def deployment(name: str, replicas: int) -> Object:
    leave = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}
    pod = {
        "containers": [{"name": "main", "image": "nginx"}],
        "tolerations": [{**leave, "tolerationSeconds": TOLERATION}],
    }
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "namespace": "default"},
        "spec": spec,
    }


class ScaleBench:
    """`components`: by pid."""

    def __init__(self, running: RunningCluster, client: Client, components: dict[int, str], figures: Figures) -> None:
        self._running = running
        self._spec = running.spec
        self._client = client
        self._components = components
        self._figures = figures

    def booted(self, seconds: float) -> None:
        self._add("up to all Ready", seconds, "s", f"{self._spec.workers / seconds:.0f} nodes/s; KWOK's own floor: 83")
        self._add_cpu("CPU of the boot", Counter(), 1.0, "s")
        self._add("memory", memory(list(self._components)), "MB")

    async def idle(self) -> None:
        period = self._spec.timing.node_lease_renew
        await asyncio.sleep(period)
        before = self._cpu()
        await asyncio.sleep(2 * period)
        self._add_cpu("idle", before, 2 * period, "cores")

    async def pods(self) -> None:
        count = PODS_PER_NODE * self._spec.workers if self._spec.pack else SMALL_PODS
        ready_since = await self._ready_since()
        before, began = self._cpu(), time.monotonic()
        for first in range(0, count, REPLICAS):
            await self._client.create(deployment(f"web-{first // REPLICAS}", min(REPLICAS, count - first)))

        async def ready() -> bool:
            found = (await self._client.list("Deployment", "default"))["items"]
            return bool(sum(each.get("status", {}).get("readyReplicas", 0) for each in found) == count)

        seconds = await _until(ready, f"{count} pods ready", min(EVERY, count / 5000)) - began
        self._add(
            _PODS_READY, count / seconds, "1/s", f"{count} pods, {LIFTED}; KWOK's own floor, without a scheduler: 167"
        )
        self._add_cpu("CPU for a pod", before, count / 1000, "ms")
        self._add("leases lost", self._terms() - 2, "", "by scheduler and controller manager, since the boot")
        used: Counter[str] = Counter()
        for pid, component in self._components.items():
            used[component] += round(memory([pid]))
        shares = ", ".join(f"{name} {part}" for name, part in used.most_common(5))
        self._add("memory with pods", used.total(), "MB", shares)
        steady = len(ready_since.items() & (await self._ready_since()).items())
        self._add("node leases lost", self._spec.workers - steady, "", "nodes that did not stay Ready meanwhile")

    async def _ready_since(self) -> dict[str, str]:
        """Returns the time at which each node that is Ready became so."""
        nodes = (await self._client.list("Node"))["items"]
        found = {meta.name_of(node): meta.condition(node, "Ready") or {} for node in nodes}
        return {name: each["lastTransitionTime"] for name, each in found.items() if each.get("status") == "True"}

    async def lost(self) -> None:
        pod = await self._start_witness()
        node, timing = views.pod_node(pod), replace(self._spec.timing, default_toleration=TOLERATION)
        timeline = FailoverTimeline(node, {"app": WITNESS}, WITNESS)
        timeline.start([pod])

        def feed(kind: str, old: Object | None, new: Object | None) -> None:
            timeline.feed(kind, "MODIFIED" if new else "DELETED", new or old or {}, time.time())

        async def over() -> bool:
            return timeline.done()

        informers = InformerSet(self._client, timing, policy=PROMPT)
        informers.add("Node", fields=f"metadata.name={node}").on_change(partial(feed, "Node"))
        informers.add("Pod", labels=f"app={WITNESS}").on_change(partial(feed, "Pod"))
        informers.add("EndpointSlice").on_change(partial(feed, "EndpointSlice"))
        watching = asyncio.create_task(informers.run())
        try:
            await self._running.world.poweroff(node)
            await _until(over, f"the pod of {node} replaced")
        finally:
            watching.cancel()
        steps = timeline.steps(last_renewal(await self._client.get("Lease", node, "kube-node-lease")), timing)
        seconds = {step.name: step.seconds or 0.0 for step in steps}
        self._add("a lost node is NotReady", seconds["detected"], "s", "after the last renewal of its Lease")
        self._add(
            "then its pod is replaced", seconds["running"] - seconds["detected"], "s", f"tolerates {TOLERATION} s"
        )
        off = [f"{step.name} {how}" for step in steps if (how := compare_to_prediction(step)) != "as predicted"]
        self._add("steps outside the prediction", len(off), "", "; ".join(off) or f"of {len(steps)}")

    async def _start_witness(self) -> Object:
        """A pod that is ready behind a Service."""
        spec = {"selector": {"app": WITNESS}, "ports": [{"port": 80}]}
        await self._client.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": WITNESS}, "spec": spec})
        await self._client.create(deployment(WITNESS, 1))

        async def serves() -> bool:
            slices = await self._client.list("EndpointSlice", labels=f"kubernetes.io/service-name={WITNESS}")
            return any(each["conditions"]["ready"] for item in slices["items"] for each in item.get("endpoints") or ())

        await _until(serves, "a pod ready")
        pod: Object = (await self._client.list("Pod", "default", labels=f"app={WITNESS}"))["items"][0]
        return pod

    def _terms(self) -> int:
        """By the logs: leaseTransitions does not count a Lease that its holder loses and takes again."""
        folder = self._running.folder / "log"
        logs = (*folder.glob("controller-manager-*"), *folder.glob("scheduler-*"))
        return sum(log.read_bytes().count(b"became leader of") for log in logs)

    def _cpu(self) -> Counter[str]:
        """Milliseconds by component."""
        used: Counter[str] = Counter()
        for pid, component in self._components.items():
            used[component] += round(1000 * cpu(pid))
        return used

    def _add_cpu(self, what: str, before: Counter[str], per: float, unit: str) -> None:
        used = self._cpu() - before
        shares = ", ".join(f"{name} {part / used.total():.0%}" for name, part in used.most_common(5))
        self._add(what, used.total() / 1000 / per, unit, shares)

    def _add(self, what: str, value: float, unit: str, detail: str = "") -> None:
        name = f"{what}, {self._spec.masters}x{self._spec.workers}"
        self._figures.setdefault((name, unit), []).append((value, detail))


async def _until(done: Callable[[], Awaitable[bool]], what: str, every: float = EVERY) -> float:
    end = time.monotonic() + WITHIN
    while time.monotonic() < end:
        with suppress(StatusError):
            if await done():
                return time.monotonic()
        await asyncio.sleep(every)
    raise UsageError(f"not within {WITHIN:g} s: {what}", place="bench scale", remedy="use an idle machine", status=1)


async def _measure(booted: float, parts: list[str], figures: Figures) -> None:
    async with RunningCluster.named(NAME) as running:
        status = await running.world.status()
        components = {h["pid"]: h.get("pack", name).rpartition("-")[0] for name, h in status["hosts"].items()}
        components |= {status["pid"]: "supervisor", status["fork_server"]: "supervisor"}
        bench = ScaleBench(running, (await running.client()).with_timeout(60.0), components, figures)
        bench.booted(booted)
        for part in parts:
            await getattr(bench, part)()


def _beside_one_master(figures: Figures) -> list[Row]:
    """Returns a row for each shape of several masters whose workers were also measured under one."""
    rates = {what: [rate for rate, _ in found] for (what, _), found in figures.items() if what.startswith(_PODS_READY)}
    alone = {what: re.sub(r"\dx", "1x", what) for what in rates}
    return [
        against("scale", f"{what}, beside one master", rates[what], rates[peer], "1/s")
        for what, peer in alone.items()
        if peer != what and peer in rates
    ]


def run(options: Options) -> list[Row]:
    shapes = [word for word in options.only if word not in PARTS]
    for word in shapes:
        if not re.fullmatch(r"[1-9]x([2-9]|[1-9]\d+)", word):
            raise UsageError(f"no part {word!r}", place="--only", remedy=f"of {', '.join((*PARTS, *SHAPES))}")
    parts = [part for part in PARTS if part in options.only] or list(PARTS)
    figures: Figures = {}
    for shape in (shapes or list(SHAPES)) * options.times(1):
        masters, workers = shape.split("x")
        try:
            how = ("--runtime", "simulated") if shape == SMALL else ("--pack", str(PACK), "--profile", PROFILE)
            report = json.loads(launch("up", "--masters", masters, "--workers", workers, *how, *LIFT, "-o", "json"))
            asyncio.run(_measure(report["ready_seconds"], ["pods"] if shape == SMALL else parts, figures))
        except subprocess.CalledProcessError as error:
            raise UsageError(error.stderr.strip(), place=f"bench scale, {shape}", status=1) from None
        finally:
            with suppress(subprocess.CalledProcessError):
                launch("down", "--wipe")
    rows = [row("scale", what, [v for v, _ in found], unit, found[-1][1]) for (what, unit), found in figures.items()]
    rows += _beside_one_master(figures)
    order = [each.what.rpartition(",")[0] for each in rows]
    rows.sort(key=lambda each: order.index(each.what.rpartition(",")[0]))
    return rows if options.only else [*rows, *sim.compiled_rows(options.times(3)), *sim.large_rows(options.times(3))]
