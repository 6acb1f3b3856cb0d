"""Which pods of lower priority make room for a pod that fits nowhere (Kubernetes: plugin DefaultPreemption).

On each node that fewer pods could open, all pods of lower priority are taken out; then as many as possible come back,
the most important first. The node whose victims matter least is chosen.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from cluster.api import meta
from cluster.api.policy import disruption
from cluster.api.selectors import from_label_selector
from cluster.api.views import Object
from cluster.scheduler.filters import Reasons, removing_pods_may_help
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.snapshot import Snapshot

NO_VICTIMS = "No preemption victims found for incoming pod"
NOT_HELPFUL = "Preemption is not helpful for scheduling"
BY_SCHEDULER = "PreemptionByScheduler"
"""The reason in the condition DisruptionTarget of a victim."""
MIN_CANDIDATES = 100
"""So many nodes are tried out, or a tenth of all if that is more (Kubernetes: minCandidateNodesAbsolute)."""

Check = Callable[[NodeInfo], Reasons]
"""What keeps the pod from a node, with the pods that the snapshot has at that moment."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """A node, and the pods that have to go, the most important first. `violations`: victims that a budget protects."""

    node: str
    victims: tuple[PodInfo, ...]
    violations: int = 0


@dataclass(frozen=True, slots=True)
class Preemption:
    """Either a candidate, or a message that says why there is none. `waiting`: earlier victims have yet to end."""

    candidate: Candidate | None = None
    message: str = ""
    waiting: bool = False


def outranks(pod: PodInfo, victim: PodInfo) -> bool:
    """Whether the pod may take the place of the other."""
    return victim.priority < pod.priority


def preempt(
    pod: PodInfo, snapshot: Snapshot, rejected: Mapping[str, Reasons], check: Check, budgets: Sequence[Object]
) -> Preemption:
    """`rejected`: the reasons against each node as it is."""
    if reason := _not_eligible(pod, snapshot, rejected):
        return Preemption(message=f"preemption: {reason}", waiting=True)
    why: dict[str, int] = {}
    candidates: list[Candidate] = []
    enough = max(MIN_CANDIDATES, len(snapshot.nodes) // 10)
    lower = snapshot.has_priority_below(pod.priority)
    for name, node in snapshot.nodes.items():
        if not removing_pods_may_help(pod, node, rejected.get(name, ())):
            against: Reasons = (NOT_HELPFUL,)
        elif not lower:
            against = (NO_VICTIMS,)
        else:
            found = _try_node(pod, node, snapshot, check, budgets)
            if isinstance(found, Candidate):
                candidates.append(found)
                if len(candidates) >= enough:
                    break
                continue
            against = found
        for reason in against:
            why[reason] = why.get(reason, 0) + 1
    if candidates:
        return Preemption(min(candidates, key=_harm))
    return Preemption(message=f"preemption: {fit_error(len(snapshot.nodes), why)}")


def fit_error(count: int, reasons: Mapping[str, int]) -> str:
    """'0/3 nodes are available: 1 Insufficient cpu, 2 node(s) were unschedulable.'"""
    counted = sorted(f"{times} {reason}" for reason, times in reasons.items())
    return f"0/{count} nodes are available: {', '.join(counted)}."


def ends_by_preemption(pod: Object) -> bool:
    """Whether it is a victim that has yet to end."""
    found = meta.condition(pod, disruption.TARGET)
    marked = found is not None and found.get("status") == "True" and found.get("reason") == BY_SCHEDULER
    return marked and meta.deleting(pod)


def _not_eligible(pod: PodInfo, snapshot: Snapshot, rejected: Mapping[str, Reasons]) -> str:
    if (pod.obj.get("spec") or {}).get("preemptionPolicy") == "Never":
        return "not eligible due to preemptionPolicy=Never."
    node = snapshot.nodes.get(snapshot.nominated_node(pod.key))
    if node is None or not removing_pods_may_help(pod, node, rejected.get(node.name, ())):
        return ""
    if any(outranks(pod, other) and ends_by_preemption(other.obj) for other in node.pods.values()):
        return "not eligible due to a terminating pod on the nominated node."
    return ""


def _try_node(
    pod: PodInfo, node: NodeInfo, snapshot: Snapshot, check: Check, budgets: Sequence[Object]
) -> Candidate | Reasons:
    """The fewest victims that make room on the node, or what is against it even without all of them."""
    possible = sorted((other for other in node.pods.values() if outranks(pod, other)), key=_importance)
    if not possible:
        return (NO_VICTIMS,)
    for other in possible:
        snapshot.take_out(other)
    out = dict.fromkeys(other.key for other in possible)
    try:
        if reasons := check(node):
            return reasons
        protected = _protected(possible, budgets)
        for other in sorted(possible, key=lambda each: each.key not in protected):
            snapshot.put_back(other)
            del out[other.key]
            if check(node):
                snapshot.take_out(other)
                out[other.key] = None
        victims = tuple(other for other in possible if other.key in out)
        return Candidate(node.name, victims, sum(1 for victim in victims if victim.key in protected))
    finally:
        for other in possible:
            if other.key in out:
                snapshot.put_back(other)


def _importance(pod: PodInfo) -> tuple[int, str]:
    """Higher priority first, then what has run for longer."""
    return -pod.priority, _started(pod)


def _started(pod: PodInfo) -> str:
    """When it started, as text that sorts by time; one that has not started is the latest."""
    return str((pod.obj.get("status") or {}).get("startTime") or "~")


def _protected(pods: Iterable[PodInfo], budgets: Sequence[Object]) -> dict[str, None]:
    """Keys of the pods whose end would exceed a budget, if they ended in this order."""
    allowed = [int((budget.get("status") or {}).get("disruptionsAllowed") or 0) for budget in budgets]
    found: dict[str, None] = {}
    for pod in pods:
        for index, budget in enumerate(budgets):
            if meta.namespace_of(budget) != pod.namespace or not pod.labels:
                continue
            selector = from_label_selector((budget.get("spec") or {}).get("selector"))
            if selector.everything or not selector.matches(pod.labels):
                continue
            if meta.name_of(pod.obj) in ((budget.get("status") or {}).get("disruptedPods") or {}):
                continue
            allowed[index] -= 1
            if allowed[index] < 0:
                found[pod.key] = None
    return found


def _harm(candidate: Candidate) -> tuple[int, int, int, int, tuple[int, ...]]:
    """The smallest is chosen: fewest victims that a budget protects, then the lowest highest priority, the lowest sum
    of priorities, the fewest victims, the latest start of the most important ones."""
    victims = candidate.victims
    highest = max((victim.priority for victim in victims), default=0)
    earliest = min((_started(victim) for victim in victims if victim.priority == highest), default="~")
    total = sum(victim.priority + 2**31 for victim in victims)
    return candidate.violations, highest, total, len(victims), tuple(-ord(letter) for letter in earliest)
