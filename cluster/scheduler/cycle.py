"""One decision: filter, score, choose, or say in Kubernetes' words why a pod fits nowhere."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from random import Random

from cluster.api.scheduling.profiles import Profile
from cluster.scheduler import scores, volumes
from cluster.scheduler.filters import Reasons, StaticVerdicts
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.pod_filters import PodFilters
from cluster.scheduler.preemption import NOT_HELPFUL, Preemption, fit_error, preempt
from cluster.scheduler.reservations import VolumePlan
from cluster.scheduler.snapshot import Snapshot
from cluster.scheduler.spreading import nearest
from cluster.world.host import NodeChoice

_ORDINAL_LABEL, _HASH_LABEL = "statefulset.kubernetes.io/pod-name", "pod-template-hash"

MIN_FEASIBLE_NODES = 100
"""From so many nodes on, a share of those that fit is enough (Kubernetes: percentageOfNodesToScore)."""


@dataclass(frozen=True, slots=True)
class ScheduleResult:
    """`node`: "" if it fits nowhere, and then `message` says why. `feasible_nodes`: nodes that were rated.
    `preemption`: what was found about making room, None if that was not the question. `volumes`: what has to be bound
    before the pod is."""

    node: str
    message: str = ""
    feasible_nodes: int = 0
    preemption: Preemption | None = None
    volumes: VolumePlan | None = None
    rejected: Mapping[str, Reasons] = field(default_factory=dict, compare=False)
    """If the pod fits nowhere, this has the reasons against each node, and `check` the filters that gave them."""
    check: PodFilters | None = field(default=None, compare=False)


def _choice(pod: PodInfo, fitting: list[NodeInfo], best: list[NodeInfo], drawn: NodeInfo) -> NodeChoice:
    """The pods of a StatefulSet have a prefix too, but each is its own."""
    metadata = pod.obj["metadata"]
    is_generated = "generateName" in metadata and _ORDINAL_LABEL not in (metadata.get("labels") or {})
    prefix = metadata.get("generateName", "").removesuffix(f"{(metadata.get('labels') or {}).get(_HASH_LABEL)}-")
    family = f"{metadata.get('namespace')}/{prefix}" if is_generated else pod.key
    return NodeChoice(pod.key, family, [node.name for node in fitting], [node.name for node in best], drawn.name)


class SchedulingCycle:
    """Decides for one pod at a time; remembers static verdicts and where in the list of nodes it last stopped."""

    def __init__(self, snapshot: Snapshot, rng: Random, strategy: str | Profile = "least", percentage: int = 0) -> None:
        self._profile = profile = scores.as_profile(strategy)
        self._percentage = percentage if profile.percentage is None else profile.percentage
        self._snapshot = snapshot
        self._rng = rng
        self._static = StaticVerdicts(profile)
        self._start = 0
        self.choose_node: Callable[[NodeChoice], str] | None = None

    def schedule(self, pod: PodInfo) -> ScheduleResult:
        snapshot = self._snapshot
        if not snapshot.nodes:
            return ScheduleResult("", "no nodes available to schedule pods")
        check = self.filters(pod)
        if check.blocked:
            count = len(snapshot.nodes)
            message = f"0/{count} nodes are available: {check.blocked}."
            if self._profile.preemption:
                message += f" preemption: {fit_error(count, {NOT_HELPFUL: count})}"
            return ScheduleResult("", message, check=check)
        nominated = snapshot.nodes.get(snapshot.nominated_node(pod.key))
        if nominated is not None and not check(nominated):
            return self._chosen(nominated, 1, check)
        rejected: dict[str, Reasons] = {}
        only = pod.only_nodes if self._profile.named_nodes_only else None
        named = [snapshot.nodes[name] for name in only or () if name in snapshot.nodes]
        fitting = [node for node in named if not check(node)] or self._find_feasible_nodes(pod, check, rejected)
        if not fitting:
            return replace(self._make_room(pod, rejected), rejected=rejected, check=check)
        if len(fitting) == 1:
            return self._chosen(fitting[0], 1, check)
        totals = scores.score_nodes(pod, fitting, snapshot, self._profile)
        best = max(totals)
        ties = [node for node, total in zip(fitting, totals, strict=True) if total == best]
        node = self._break_tie(pod, ties)
        if self.choose_node is not None:
            node = snapshot.nodes[self.choose_node(_choice(pod, fitting, ties, node))]
        return self._chosen(node, len(fitting), check)

    def _break_tie(self, pod: PodInfo, ties: list[NodeInfo]) -> NodeInfo:
        if not self._profile.ties_together:
            return self._rng.choice(ties)
        return nearest(pod, ties, self._snapshot)

    @staticmethod
    def _chosen(node: NodeInfo, feasible: int, check: PodFilters) -> ScheduleResult:
        return ScheduleResult(node.name, feasible_nodes=feasible, volumes=check.volume_plan(node))

    def filters(self, pod: PodInfo) -> PodFilters:
        return PodFilters(pod, self._snapshot, self._static.of(pod), self._profile)

    def _make_room(self, pod: PodInfo, rejected: dict[str, Reasons]) -> ScheduleResult:
        counts: dict[str, int] = {}
        for reasons in rejected.values():
            for reason in reasons:
                counts[reason] = counts.get(reason, 0) + 1
        message = fit_error(len(self._snapshot.nodes), counts)
        if not self._profile.preemption:
            return ScheduleResult("", message)
        budgets = self._snapshot.objects.list("PodDisruptionBudget")
        found = preempt(pod, self._snapshot, rejected, lambda node: self.filters(pod)(node), budgets)
        return ScheduleResult("", f"{message} {found.message}".rstrip(), preemption=found)

    def _find_feasible_nodes(self, pod: PodInfo, check: PodFilters, rejected: dict[str, Reasons]) -> list[NodeInfo]:
        nodes, names = self._snapshot.nodes, self._snapshot.names
        enough = feasible_nodes_to_find(len(nodes), self._percentage)
        start = self._start % len(nodes) if enough < len(nodes) else 0
        found: list[NodeInfo] = []
        seen, is_simple, cpu, memory = 0, check.needs_only_room(), pod.cpu, pod.memory
        for place in range(start - len(names), start):
            node = nodes[names[place]]
            seen += 1
            # The calls of the filters would be a third of a common pod's decision.
            surely_fits = (
                is_simple
                and not (node.hard_taints or node.unschedulable)
                and len(node.pods) < node.max_pods
                and cpu <= node.cpu - node.used_cpu
                and memory <= node.memory - node.used_memory
            )
            if not surely_fits and (against := check(node)):
                rejected[node.name] = against
                continue
            found.append(node)
            if len(found) >= enough:
                break
        self._start = start + seen
        return found


def kinds_needed(pod: PodInfo, snapshot: Snapshot) -> Iterator[str]:
    """Kinds of objects besides pods and nodes that the decision about this pod depends on."""
    if snapshot.has_priority_below(pod.priority):
        yield "PodDisruptionBudget"
    if snapshot.by_namespace_labels or (pod.terms is not None and pod.terms.by_namespace_labels):
        yield "Namespace"
    if pod.claims:
        yield from volumes.KINDS


def feasible_nodes_to_find(count: int, percentage: int = 0) -> int:
    """How many fitting nodes are worth rating: all of up to 100; else 50 % less 1 % per 125 nodes, at least 5 % and at
    least 100 (Kubernetes: numFeasibleNodesToFind). `percentage`: a fixed share instead."""
    if count <= MIN_FEASIBLE_NODES:
        return count
    percent = percentage or max(5, 50 - count // 125)
    return max(MIN_FEASIBLE_NODES, count * percent // 100)
