"""Why a pod is on its node, or on none: what every filter and every score says about every node.

The filters, scores and decisions are the scheduler's own. The answer is about the cluster as it is now: for a pod that
has its node, as if it were scheduled again.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from random import Random

from cluster.api import meta, views
from cluster.api.scheduling.profiles import Profile
from cluster.api.views import Object
from cluster.scheduler import scores
from cluster.scheduler.cycle import SchedulingCycle
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.pod_filters import PodFilters
from cluster.scheduler.remedies import Refused
from cluster.scheduler.snapshot import Snapshot


@dataclass(frozen=True, slots=True)
class Refusal:
    """`remedy`: what would have to change, as far as it is known."""

    filter: str
    reason: str
    remedy: str = ""


@dataclass(frozen=True, slots=True)
class Score:
    """0 to 100, and how much it weighs."""

    plugin: str
    weight: int
    score: int


@dataclass(frozen=True, slots=True)
class NodeExplanation:
    """A node that fits has no refusals, and `total` is the weighted sum of its scores."""

    node: str
    refusals: tuple[Refusal, ...] = ()
    scores: tuple[Score, ...] = ()
    total: int = 0


@dataclass(frozen=True, slots=True)
class Explanation:
    """`best`: the nodes with the highest total; chance decides between them. `victims`: pods that would be preempted on
    `preempted_node`."""

    pod: str
    node: str
    nominated: str
    gates: tuple[str, ...]
    best: tuple[str, ...]
    message: str
    preempted_node: str
    victims: tuple[str, ...]
    nodes: tuple[NodeExplanation, ...]


def explain(pod: Object, snapshot: Snapshot, strategy: str | Profile = "least") -> Explanation:
    """The snapshot is as it was afterwards."""
    placed = snapshot.placed(meta.key_of(pod))
    if placed is not None:
        snapshot.take_out(placed)
    try:
        return _explain(pod, snapshot, scores.as_profile(strategy))
    finally:
        if placed is not None:
            snapshot.put_back(placed)


def _explain(pod: Object, snapshot: Snapshot, profile: Profile) -> Explanation:
    spec = pod.get("spec") or {}
    info = PodInfo.of({**pod, "spec": {key: value for key, value in spec.items() if key != "nodeName"}})
    check = PodFilters(info, snapshot, profile=profile)
    nodes = [NodeExplanation(name, _refusals(info, name, snapshot, check)) for name in snapshot.nodes]
    fitting = [snapshot.nodes[each.node] for each in nodes if not each.refusals]
    ratings = list(scores.ratings(info, fitting, snapshot, profile)) if fitting else []
    rated = {
        node.name: tuple(Score(each.plugin, each.weight, each.scores[index]) for each in ratings)
        for index, node in enumerate(fitting)
    }
    nodes = [_with_scores(each, rated.get(each.node, ())) for each in nodes]
    most = max((each.total for each in nodes if not each.refusals), default=0)
    decision = SchedulingCycle(snapshot, Random(0), profile).schedule(info)
    candidate = decision.preemption.candidate if decision.preemption is not None else None
    return Explanation(
        pod=info.key,
        node=views.pod_node(pod),
        nominated=str((pod.get("status") or {}).get("nominatedNodeName") or ""),
        gates=tuple(gate["name"] for gate in spec.get("schedulingGates") or ()),
        best=tuple(each.node for each in nodes if not each.refusals and each.total == most),
        message=decision.message,
        preempted_node=candidate.node if candidate is not None else "",
        victims=tuple(victim.key for victim in candidate.victims) if candidate is not None else (),
        nodes=tuple(nodes),
    )


def _refusals(pod: PodInfo, name: str, snapshot: Snapshot, check: PodFilters) -> tuple[Refusal, ...]:
    case = Refused(pod, snapshot.nodes[name], snapshot, check)
    found = ((plugin, reason) for plugin, reasons in check.each(case.node) for reason in reasons)
    return tuple(Refusal(plugin, reason, case.remedy(plugin, reason)) for plugin, reason in found)


def _with_scores(node: NodeExplanation, found: tuple[Score, ...]) -> NodeExplanation:
    return replace(node, scores=found, total=sum(each.weight * each.score for each in found))


def ahead(first: NodeExplanation, second: NodeExplanation) -> dict[str, int]:
    """By how much each score puts one node before another; those that do not are left out."""
    gains = {
        one.plugin: one.weight * one.score - other.weight * other.score
        for one, other in zip(first.scores, second.scores, strict=True)
    }
    return dict(sorted(((name, gain) for name, gain in gains.items() if gain), key=lambda item: -abs(item[1])))


class Listed:
    """Objects of the cluster by kind, as they were listed."""

    def __init__(self) -> None:
        self._kinds: dict[str, dict[str, Object]] = {}

    def add(self, kind: str, objects: Iterable[Object]) -> None:
        self._kinds[kind] = {meta.key_of(obj): obj for obj in objects}

    def get(self, kind: str, namespace: str, name: str) -> Object | None:
        return self._kinds.get(kind, {}).get(f"{namespace}/{name}" if namespace else name)

    def list(self, kind: str) -> Sequence[Object]:
        return tuple(self._kinds.get(kind, {}).values())


def snapshot_of(listed: Listed) -> Snapshot:
    """What a scheduler knows that has seen these nodes and pods."""
    snapshot = Snapshot(listed)
    for node in listed.list("Node"):
        snapshot.set_node(node)
    for pod in listed.list("Pod"):
        snapshot.set_pod(pod)
        nominated = str((pod.get("status") or {}).get("nominatedNodeName") or "")
        if nominated and not views.pod_node(pod):
            snapshot.nominate(PodInfo.of(pod), nominated)
    return snapshot
