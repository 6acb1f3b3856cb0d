"""The profiles of a scheduler: which filters and scores decide about the pods of one `spec.schedulerName`."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

DEFAULT_NAME = "default-scheduler"
LEAST, MOST, RATIO = STRATEGIES = ("LeastAllocated", "MostAllocated", "RequestedToCapacityRatio")
DEFAULT_WEIGHTS: Mapping[str, int] = {
    "TaintToleration": 3,
    "NodeAffinity": 2,
    "PodTopologySpread": 2,
    "InterPodAffinity": 2,
    "NodeResourcesBalancedAllocation": 1,
    "ImageLocality": 1,
    "NodeResourcesFit": 1,
}


@dataclass(frozen=True, slots=True)
class Strategy:
    """The way in which NodeResourcesFit scores a node.

    `resources` holds pairs of name and weight. `shape` holds the pairs of utilization (0 to 100) and score (0 to 10)
    of RequestedToCapacityRatio."""

    type: str = LEAST
    resources: tuple[tuple[str, int], ...] = (("cpu", 1), ("memory", 1))
    shape: tuple[tuple[int, int], ...] = ()


@dataclass(frozen=True, slots=True)
class Profile:
    """The plugins of one scheduler name. The defaults are those of Kubernetes."""

    weights: Mapping[str, int] = field(default_factory=lambda: DEFAULT_WEIGHTS)
    """The weight of each score that is enabled."""
    strategy: Strategy = Strategy()
    balanced: tuple[str, ...] = ("cpu", "memory")
    """The resources that NodeResourcesBalancedAllocation compares."""
    default_spread: bool = True
    """Says whether the pods of one controller are spread although they have no constraints of their own."""
    disabled_filters: frozenset[str] = frozenset()
    named_nodes_only: bool = True
    """Says whether a pod whose affinity names its nodes is kept to them, which NodeAffinity does before its filter."""
    preemption: bool = True
    percentage: int | None = None
    """The value of percentageOfNodesToScore, or None if the configuration leaves it open."""
    ties_together: bool = False
    """Of equally rated nodes, Kubernetes takes any. With this, it is the one nearest to the controller's other pods."""

    def filters_by(self, plugin: str) -> bool:
        return plugin not in self.disabled_filters


DEFAULT = Profile()


def scheduler_name(pod: Mapping[str, Any]) -> str:
    return str(pod["spec"].get("schedulerName") or DEFAULT_NAME)
