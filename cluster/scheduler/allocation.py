"""The scores that depend on how full a node would be: NodeResourcesFit and NodeResourcesBalancedAllocation.

The arithmetic rounds where Kubernetes rounds, because a single point can decide between two nodes.
"""

import math
from collections.abc import Callable, Hashable, Sequence
from functools import partial
from operator import attrgetter

from cluster.api.scheduling.profiles import LEAST, MOST, RATIO, Strategy
from cluster.scheduler.infos import NodeInfo, PodInfo

MAX = 100
_SCORED = attrgetter("scored_cpu", "scored_memory", "cpu", "memory")
_USED = attrgetter("used_cpu", "used_memory", "cpu", "memory")


def fit(pod: PodInfo, nodes: Sequence[NodeInfo], strategy: Strategy) -> list[int]:
    """Returns the weighted mean of the scores of the strategy's resources, without those that a node lacks."""
    if all(resource in ("cpu", "memory") for resource, _ in strategy.resources):
        return _once_each(lambda some: _fit(pod, some, strategy), nodes, _SCORED)
    return _fit(pod, nodes, strategy)


def _once_each(
    score: Callable[[Sequence[NodeInfo]], list[int]], nodes: Sequence[NodeInfo], facts: Callable[[NodeInfo], Hashable]
) -> list[int]:
    """Scores one of all nodes with equal facts. The nodes of a large cluster have few sizes, and fill evenly."""
    keys = list(map(facts, nodes))
    distinct = dict(zip(keys, nodes, strict=True))
    scores = dict(zip(distinct, score(list(distinct.values())), strict=True))
    return [scores[key] for key in keys]


def _fit(pod: PodInfo, nodes: Sequence[NodeInfo], strategy: Strategy) -> list[int]:
    scores: dict[str, Callable[[int, int], int]] = {LEAST: _free, MOST: _used, RATIO: partial(_shaped, strategy.shape)}
    score = scores[strategy.type]
    ratio = strategy.type == RATIO
    sums, weights = [0] * len(nodes), [0] * len(nodes)
    for resource, weight in strategy.resources:
        for index, (used, capacity) in enumerate(_usage(pod, nodes, resource, with_defaults=True)):
            if capacity and ((points := score(used, capacity)) or not ratio):
                sums[index] += points * weight
                weights[index] += weight
    if ratio:
        return [
            (2 * total + weight) // (2 * weight) if weight else 0 for total, weight in zip(sums, weights, strict=True)
        ]
    return [total // weight if weight else 0 for total, weight in zip(sums, weights, strict=True)]


def balance(pod: PodInfo, nodes: Sequence[NodeInfo], resources: Sequence[str]) -> list[int] | None:
    """Returns more points the closer the used shares of the resources are, or None if the pod requests none of them."""
    requests = {"cpu": pod.cpu, "memory": pod.memory, **pod.other}
    if not any(requests.get(resource) for resource in resources):
        return None
    if all(resource in ("cpu", "memory") for resource in resources):
        return _once_each(lambda some: _balance(pod, some, resources), nodes, _USED)
    return _balance(pod, nodes, resources)


def _balance(pod: PodInfo, nodes: Sequence[NodeInfo], resources: Sequence[str]) -> list[int]:
    shares: list[list[float]] = [[] for _ in nodes]
    for resource in resources:
        for index, (used, capacity) in enumerate(_usage(pod, nodes, resource, with_defaults=False)):
            if capacity:
                shares[index].append(used / capacity if used < capacity else 1.0)
    return [int((1 - _deviation(each)) * MAX) for each in shares]


def _usage(pod: PodInfo, nodes: Sequence[NodeInfo], resource: str, *, with_defaults: bool) -> list[tuple[int, int]]:
    """Returns what would be requested on each node, and what the node has. `with_defaults` counts a default request
    for containers that state none."""
    if resource == "cpu":
        wanted = pod.cpu + pod.default_cpu * with_defaults
        return [((node.scored_cpu if with_defaults else node.used_cpu) + wanted, node.cpu) for node in nodes]
    if resource == "memory":
        wanted = pod.memory + pod.default_memory * with_defaults
        return [((node.scored_memory if with_defaults else node.used_memory) + wanted, node.memory) for node in nodes]
    wanted = pod.other.get(resource, 0)
    if not wanted and resource != "ephemeral-storage":  # free GPUs must not attract a pod that needs none
        return []
    return [(node.used_other.get(resource, 0) + wanted, node.other.get(resource, 0)) for node in nodes]


def _free(used: int, capacity: int) -> int:
    return (capacity - used) * MAX // capacity if used < capacity else 0


def _used(used: int, capacity: int) -> int:
    return used * MAX // capacity if used < capacity else MAX


def _shaped(shape: Sequence[tuple[int, int]], used: int, capacity: int) -> int:
    """Returns the height of the line through the shape's points, which is level before the first and after the last."""
    utilization, (left, low) = _used(used, capacity), shape[0]
    for right, high in shape[1:] if utilization > left else ():
        if utilization <= right:
            return 10 * low + math.trunc(10 * (high - low) * (utilization - left) / (right - left))
        left, low = right, high
    return 10 * low


def _deviation(shares: Sequence[float]) -> float:
    if len(shares) <= 2:
        return abs(shares[0] - shares[1]) / 2 if len(shares) == 2 else 0.0
    mean = sum(shares) / len(shares)
    return math.sqrt(sum((share - mean) ** 2 for share in shares) / len(shares))
