"""Which of the nodes that fit is best: every score rates all of them at once, 0 to 100 each, by a table of weights.

Nodes with equal scores are left equal; the cycle chooses one at random.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from operator import add

from cluster.api import views
from cluster.api.scheduling.profiles import DEFAULT, DEFAULT_WEIGHTS, LEAST, MOST, Profile, Strategy
from cluster.scheduler import allocation
from cluster.scheduler.affinity import preferred_affinity
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.snapshot import Snapshot
from cluster.scheduler.spreading import default_spread, preferred_spread

MAX = allocation.MAX
Score = Callable[[PodInfo, Sequence[NodeInfo], Snapshot], list[int] | None]
"""One whole number per node, in their order; None if it says nothing about this pod."""

IMAGE_MIN_BYTES = 23 * 1024 * 1024
IMAGE_MAX_BYTES = 1000 * 1024 * 1024
"""Bytes of images already there that score 0, and per container that score 100 (Kubernetes: ImageLocality)."""


def least_allocated(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int]:
    """The share of cpu and of memory that would stay free, on average."""
    return allocation.fit(pod, nodes, Strategy(LEAST))


def most_allocated(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int]:
    """The share that would be in use, on average: packs nodes full."""
    return allocation.fit(pod, nodes, Strategy(MOST))


def balanced_allocation(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int]:
    """The closer the shares of cpu and of memory are to each other, the better."""
    return allocation.balance(pod, nodes, DEFAULT.balanced) or [0] * len(nodes)


def image_locality(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int] | None:
    """Bytes of the pod's images that the node has, each weighed by how many nodes have it."""
    spread = {name: snapshot.image_nodes.get(name, 0) / len(snapshot.nodes) for name in pod.image_names}
    if not any(spread.values()):
        return None
    most = IMAGE_MAX_BYTES * len(pod.image_names)
    there = [0] * len(nodes)
    for name in pod.image_names:
        sizes = [node.images.get(name, 0) for node in nodes]
        weighed = {size: int(size * spread[name]) for size in set(sizes)}
        there = list(map(add, there, map(weighed.__getitem__, sizes), strict=False))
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

_SHORT_NAMES = {"least": DEFAULT, "most": Profile(strategy=Strategy(MOST))}

WEIGHTS: tuple[tuple[str, Score, int], ...] = tuple(
    (plugin, score, DEFAULT_WEIGHTS[plugin])
    for plugin, score in (
        ("TaintToleration", taint_toleration),
        ("NodeAffinity", node_affinity),
        ("PodTopologySpread", preferred_spread),
        ("PodTopologySpread", default_spread),
        ("InterPodAffinity", preferred_affinity),
        ("NodeResourcesBalancedAllocation", balanced_allocation),
        ("ImageLocality", image_locality),
        ("NodeResourcesFit", least_allocated),
    )
)
"""Maps the names of Kubernetes' plugins to their scores and their weights in the default profile."""


def as_profile(strategy: str | Profile) -> Profile:
    """Returns a profile as it is, and for a key of STRATEGIES the default profile with that strategy."""
    return _SHORT_NAMES[strategy] if isinstance(strategy, str) else strategy


@dataclass(frozen=True, slots=True)
class Rating:
    """What one score gave each node, 0 to 100, in their order."""

    plugin: str
    weight: int
    scores: list[int]


def ratings(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot, strategy: str | Profile) -> Iterator[Rating]:
    """Yields the profile's scores that say anything about this pod."""
    profile = as_profile(strategy)
    for plugin, score, _ in WEIGHTS:
        if plugin not in profile.weights or (score is default_spread and not profile.default_spread):
            continue
        if score is image_locality and profile.ties_together:
            continue  # which nodes have an image is a matter of chance too, and of other workloads
        rated: list[int] | None
        if plugin == "NodeResourcesFit":
            rated = allocation.fit(pod, nodes, profile.strategy)
        elif plugin == "NodeResourcesBalancedAllocation":
            rated = allocation.balance(pod, nodes, profile.balanced)
        else:
            rated = score(pod, nodes, snapshot)
        if rated is not None:
            yield Rating(plugin, profile.weights[plugin], rated)


def score_nodes(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot, strategy: str | Profile) -> list[int]:
    """The weighted sum for each node, in their order."""
    totals = [0] * len(nodes)
    for rating in ratings(pod, nodes, snapshot, strategy):
        totals = [total + rating.weight * one for total, one in zip(totals, rating.scores, strict=True)]
    return totals
