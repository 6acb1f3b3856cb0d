"""What this node's containers use: CPU as a rate between two samples, and memory.

A sample is taken for each request. It is compared with the newest one that is at least `LEAST` seconds old, or else
with the container's start.

    kubelet.usage  call  {} -> {node, at, window, cpu, memory,
                                pods: [{namespace, name, window, containers: [{name, cpu, memory}]}]}

cpu is in cores, memory in bytes, times in seconds.
"""

from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.pods import PodManager
from nodes.runtime.interface import ContainerKey, ResourceUsage, RuntimeFailure

if TYPE_CHECKING:
    from nodes.kubelet.podworker import PodWorker

LEAST = 1.0
"""Least time between two samples for a rate, in seconds."""
LONGEST = 60.0
"""Seconds for which a sample is kept."""


@dataclass(frozen=True, slots=True)
class _Sample:
    """`at`: monotonic."""

    at: float
    agent: ResourceUsage
    containers: Mapping[ContainerKey, ResourceUsage]


class StatsProvider:
    """`load`: what a pod uses instead of what was measured: cpu, memory, or neither."""

    def __init__(
        self, context: KubeletContext, pods: PodManager, load: Callable[[dict[str, Any]], dict[str, float]]
    ) -> None:
        self._context = context
        self._pods = pods
        self._load = load
        self._samples: deque[_Sample] = deque(maxlen=64)

    def register(self, rpc: Rpc) -> None:
        rpc.serve("kubelet.usage", self._usage)

    async def _usage(self, request: Request) -> dict[str, Any]:
        try:
            used = await self._context.runtime.usage()
        except RuntimeFailure as failure:
            raise StatusError("ServiceUnavailable", failure.message) from failure
        now = self._context.instant()
        sample = _Sample(now.mono, used.agent, used.containers)
        before = self._before(now.mono)
        self._samples.append(sample)
        cpu, window = _rate(used.agent, before.agent if before else None, now.mono - before.at if before else 0.0)
        pods = [self._pod(worker, sample, before, now.wall) for worker in self._pods.workers()]
        shown = [pod for pod in pods if pod["containers"]]
        own = [container for pod in shown for container in pod["containers"]]
        return {
            "node": self._context.config.node,
            "at": now.wall,
            "window": window,
            "cpu": cpu + sum(container["cpu"] for container in own),
            "memory": used.agent.memory + sum(container["memory"] for container in own),
            "pods": shown,
        }

    def _before(self, now: float) -> _Sample | None:
        """The newest sample that is old enough."""
        while self._samples and now - self._samples[0].at > LONGEST:
            self._samples.popleft()
        return next((sample for sample in reversed(self._samples) if now - sample.at >= LEAST), None)

    def _pod(self, worker: PodWorker, sample: _Sample, before: _Sample | None, wall: float) -> dict[str, Any]:
        containers, windows = [], []
        for name, facts in worker.facts.containers.items():
            key = ContainerKey(worker.uid, name, facts.attempt)
            used = sample.containers.get(key)
            if facts.phase != "running" or used is None:
                continue
            earlier = before.containers.get(key) if before else None
            since = sample.at - before.at if before and earlier else max(wall - facts.started_at, 0.0)
            cpu, window = _rate(used, earlier, since)
            containers.append({"name": name, "cpu": cpu, "memory": used.memory})
            windows.append(window)
        load = self._load(worker.pod)
        for container in containers:
            container.update({name: load[name] / len(containers) for name in ("cpu", "memory") if name in load})
        where = {"namespace": meta.namespace_of(worker.pod), "name": meta.name_of(worker.pod)}
        return {**where, "window": min(windows, default=0.0), "containers": containers}


def _rate(now: ResourceUsage, before: ResourceUsage | None, seconds: float) -> tuple[float, float]:
    """(cores, seconds over which they were measured)."""
    if seconds <= 0:
        return 0.0, 0.0
    return max(now.cpu - (before.cpu if before else 0.0), 0.0) / seconds, seconds
