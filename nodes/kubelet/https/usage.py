"""Turns samples of CPU time into counters that never fall.

A sample falls when a process of `exec` or a whole container ends. Prometheus would take that for a restart from zero,
and show all the remaining time as a burst.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from nodes.runtime.interface import ContainerKey


@dataclass(frozen=True, slots=True)
class ContainerSample:
    """A running container. `cpu` is in seconds, and `memory_limit` is 0 if there is none. `cores` is a simulated load,
    which counts instead of `cpu`."""

    key: ContainerKey
    namespace: str
    pod: str
    image: str
    started_at: float
    cpu: float
    memory: float
    memory_limit: float = 0
    cores: float | None = None


class CpuCounters:
    """The seconds of each container, of each pod by its uid, and of all pods. The last two count from `began`, the
    kubelet's start, because it cannot know what earlier containers have used."""

    def __init__(self, began: float) -> None:
        self.containers: dict[ContainerKey, float] = {}
        self.pods: dict[str, float] = {}
        self.total = 0.0
        self._began = self._sampled_at = began
        self._sampled: dict[ContainerKey, float] = {}

    def advance(self, samples: Sequence[ContainerSample], pods: Collection[str], now: float) -> None:
        """`pods` has the uids of all pods, since one keeps its counter while its container restarts."""
        before, self.containers = self.containers, {}
        self.pods = {uid: self.pods.get(uid, 0.0) for uid in pods}
        for each in samples:
            if each.cores is None:
                more = max(each.cpu - self._sampled.get(each.key, 0.0), 0.0)
            else:
                more = max(each.cores * (now - (self._sampled_at if each.key in before else each.started_at)), 0.0)
            self.containers[each.key] = before.get(each.key, 0.0) + more
            if each.key in before or each.started_at >= self._began:
                self.pods[each.key.pod] += more
                self.total += more
        self._sampled, self._sampled_at = {each.key: each.cpu for each in samples}, now
