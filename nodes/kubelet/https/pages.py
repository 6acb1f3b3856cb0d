"""Answers the requests on a kubelet's port from what the kubelet itself knows."""

import asyncio
import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from cluster.api import meta, quantity
from cluster.base.errors import StatusError
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.https.access import Access, Credentials
from nodes.kubelet.https.usage import ContainerSample, CpuCounters
from nodes.kubelet.observed_state import Object
from nodes.kubelet.pods import PodManager
from nodes.kubelet.podworker import PodWorker
from nodes.runtime.interface import ContainerKey, NodeUsage, RuntimeFailure

PATHS = ("/healthz", "/pods", "/metrics", "/metrics/resource", "/metrics/cadvisor")


@dataclass(frozen=True, slots=True)
class Page:
    status: int
    body: bytes
    content_type: str = "text/plain; charset=utf-8"


class Pages:
    """The pages of one kubelet. `load` returns what a simulated pod is said to use, as for `kubectl top`."""

    def __init__(self, context: KubeletContext, pods: PodManager, load: Callable[[Object], dict[str, float]]) -> None:
        self._context, self._pods, self._load = context, pods, load
        self._access = Access(context.client, context.host.clock, context.config.node)
        self._cpu = CpuCounters(context.host.clock.now())
        self._sampling = asyncio.Lock()

    async def answer(self, method: str, path: str, credentials: Credentials) -> Page:
        try:
            await self._access.check(method, path, credentials)
        except StatusError as error:
            return Page(error.code, error.message.encode())
        path = path.removesuffix("/")
        if path not in PATHS:
            return Page(404, f"404 page not found; this kubelet serves {', '.join(PATHS)}".encode())
        if method not in ("GET", "HEAD"):
            return Page(405, b"405: Method Not Allowed")
        if path == "/healthz":
            return Page(200, b"ok")
        if path == "/pods":
            items = [worker.view() for worker in self._pods.workers() if not worker.facts.removed]
            listed = {"kind": "PodList", "apiVersion": "v1", "metadata": {}, "items": items}
            return Page(200, json.dumps(listed).encode(), "application/json")
        try:
            return Page(200, await self._metrics(path), "text/plain; version=0.0.4; charset=utf-8")
        except RuntimeFailure as failure:
            return Page(503, failure.message.encode())

    async def _metrics(self, path: str) -> bytes:
        from nodes.kubelet.https import metrics

        context = self._context
        if path == "/metrics":
            return metrics.kubelet_page(context.config, [worker.facts for worker in self._pods.workers()])
        async with self._sampling:  # if an older sample came second, the time between the two would count twice
            used = await context.runtime.usage()
        now, workers = context.host.clock.now(), self._pods.workers()
        samples = [sample for worker in workers for sample in self._samples(worker, used)]
        self._cpu.advance(samples, [worker.uid for worker in workers], now)
        if path == "/metrics/resource":
            return metrics.resource_page(samples, self._cpu, used.agent, now)
        return metrics.cadvisor_page(samples, self._cpu, context.config.capacity, now)

    def _samples(self, worker: PodWorker, used: NodeUsage) -> Iterator[ContainerSample]:
        containers, load = worker.facts.containers, self._load(worker.pod)
        keys = (ContainerKey(worker.uid, name, of.attempt) for name, of in containers.items() if of.phase == "running")
        running = [key for key in keys if key in used.containers]
        for key in running:
            stated = worker.container(key.name) or {}
            limits = (stated.get("resources") or {}).get("limits") or {}
            yield ContainerSample(
                key,
                meta.namespace_of(worker.pod),
                meta.name_of(worker.pod),
                stated.get("image", ""),
                containers[key.name].started_at,
                cpu=used.containers[key].cpu,
                memory=load["memory"] / len(running) if "memory" in load else used.containers[key].memory,
                memory_limit=float(quantity.parse(limits.get("memory", "0"))),
                cores=load["cpu"] / len(running) if "cpu" in load else None,
            )
