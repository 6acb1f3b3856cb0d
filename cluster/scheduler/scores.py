"""Which of the nodes that fit is best: every score rates all of them at once, 0 to 100 each, by a table of weights.

Nodes with equal scores are left equal; the cycle chooses one at random.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from cluster.api import views
from cluster.scheduler.affinity import preferred_affinity
from cluster.scheduler.snapshot import DEFAULT_CPU, DEFAULT_MEMORY, NodeInfo, PodInfo, Snapshot
from cluster.scheduler.spreading import default_spread, preferred_spread

MAX = 100
Score = Callable[[PodInfo, Sequence[NodeInfo], Snapshot], list[int] | None]
"""One whole number per node, in their order; None if it says nothing about this pod."""

IMAGE_MIN_BYTES = 23 * 1024 * 1024
IMAGE_MAX_BYTES = 1000 * 1024 * 1024
"""Bytes of images already there that score 0, and per container that score 100 (Kubernetes: ImageLocality)."""


def least_allocated(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int]:
    """The share of cpu and of memory that would stay free, on average."""
    cpu, memory = pod.cpu or DEFAULT_CPU, pod.memory or DEFAULT_MEMORY
    return [
        (_free(node.scored_cpu + cpu, node.cpu) + _free(node.scored_memory + memory, node.memory)) // 2
        for node in nodes
    ]


def most_allocated(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int]:
    """The share that would be in use, on average: packs nodes full. Over-full counts as nothing."""
    cpu, memory = pod.cpu or DEFAULT_CPU, pod.memory or DEFAULT_MEMORY
    return [
        (_used(node.scored_cpu + cpu, node.cpu) + _used(node.scored_memory + memory, node.memory)) // 2
        for node in nodes
    ]


def _free(used: int, capacity: int) -> int:
    return (capacity - used) * MAX // capacity if used <= capacity and capacity else 0


def _used(used: int, capacity: int) -> int:
    return used * MAX // capacity if used <= capacity and capacity else 0


def balanced_allocation(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int]:
    """The closer the shares of cpu and of memory are to each other, the better."""
    cpu, memory = pod.cpu or DEFAULT_CPU, pod.memory or DEFAULT_MEMORY
    result = []
    for node in nodes:
        if not node.cpu or not node.memory:
            result.append(0)
            continue
        first, second = (node.scored_cpu + cpu) / node.cpu, (node.scored_memory + memory) / node.memory
        if first > 1 or second > 1:
            first, second = min(1.0, first), min(1.0, second)
        result.append(int((1 - abs(first - second) / 2) * MAX))
    return result


def image_locality(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int] | None:
    """Bytes of the pod's images that the node has, each weighed by how many nodes have it."""
    spread = {name: snapshot.image_nodes.get(name, 0) / len(snapshot.nodes) for name in pod.image_names}
    if not any(spread.values()):
        return None
    most = IMAGE_MAX_BYTES * len(pod.image_names)
    there = [0] * len(nodes)
    for name in pod.image_names:
        there = [size + int(node.images.get(name, 0) * spread[name]) for size, node in zip(there, nodes, strict=True)]
    least = IMAGE_MIN_BYTES
    score = {size: MAX * (min(max(size, least), most) - least) // (most - least) for size in set(there)}
    return [score[size] for size in there]


def taint_toleration(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int] | None:
    """Few PreferNoSchedule taints that the pod does not tolerate."""
    if not any(node.soft_taints for node in nodes):
        return None
    tolerations = [t for t in views.tolerations(pod.obj) if t.get("effect") in (None, "", "PreferNoSchedule")]
    counts = [sum(not any(views.tolerates(t, taint) for t in tolerations) for taint in n.soft_taints) for n in nodes]
    most = max(counts)
    return [MAX - MAX * count // most if most else MAX for count in counts]


def node_affinity(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int] | None:
    """The weights of the preferred node affinity's terms that match."""
    affinity = ((pod.obj.get("spec") or {}).get("affinity") or {}).get("nodeAffinity") or {}
    if not affinity.get("preferredDuringSchedulingIgnoredDuringExecution"):
        return None
    sums = [views.preferred_node_affinity(pod.obj, node.obj) if node.obj else 0 for node in nodes]
    most = max(sums)
    return [MAX * total // most for total in sums] if most else None


STRATEGIES: Mapping[str, Score] = {"least": least_allocated, "most": most_allocated}

WEIGHTS: tuple[tuple[str, Score, int], ...] = (
    ("TaintToleration", taint_toleration, 3),
    ("NodeAffinity", node_affinity, 2),
    ("PodTopologySpread", preferred_spread, 2),
    ("PodTopologySpread", default_spread, 2),
    ("InterPodAffinity", preferred_affinity, 2),
    ("NodeResourcesBalancedAllocation", balanced_allocation, 1),
    ("ImageLocality", image_locality, 1),
)
"""Kubernetes' names and default weights. The strategy, NodeResourcesFit, weighs 1."""


@dataclass(frozen=True, slots=True)
class Rating:
    """What one score gave each node, 0 to 100, in their order."""

    plugin: str
    weight: int
    scores: list[int]


def ratings(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot, strategy: str) -> Iterator[Rating]:
    """Those that say anything about this pod."""
    for plugin, score, weight in (*WEIGHTS, ("NodeResourcesFit", STRATEGIES[strategy], 1)):
        rated = score(pod, nodes, snapshot)
        if rated is not None:
            yield Rating(plugin, weight, rated)


def score_nodes(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot, strategy: str) -> list[int]:
    """The weighted sum for each node, in their order."""
    totals = [0] * len(nodes)
    for rating in ratings(pod, nodes, snapshot, strategy):
        totals = [total + rating.weight * one for total, one in zip(totals, rating.scores, strict=True)]
    return totals
