"""The scheduler's decisions with their triggers, as `capstan why` reads them."""

from collections import Counter
from collections.abc import Mapping
from itertools import islice

from cluster.api import meta, views
from cluster.api.core.volume_views import claims_of
from cluster.journal.decisions.values import Awaited, Decision, Saw, Trigger, saw, subject_of
from cluster.scheduler import filters
from cluster.scheduler.cycle import ScheduleResult
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.pod_filters import PodFilters

NAMED_NODES = 3
"""A pod that fits nowhere names at most so many nodes whose taint or cordon is in its way."""
EXAMINED_NODES = 30
"""So many closed nodes pass the other filters in search of those. More would slow a large cluster down."""


def bound(pod: views.Object, result: ScheduleResult) -> Decision:
    return _about(pod, "pod-bound", {"node": result.node, "nodes": result.feasible_nodes})


def preempted(victim: views.Object, preemptor: views.Object, node: str) -> Decision:
    facts = {"by": meta.name_of(preemptor), "node": node}
    return Decision(subject_of("Pod", victim), "pod-preempted", facts, (saw("Pod", preemptor, "created"),))


def gated(pod: views.Object) -> Decision:
    return _wait(pod, "pod-gated", {"gates": [gate["name"] for gate in pod["spec"]["schedulingGates"]]})


def awaits_claims(pod: views.Object, node: str) -> Decision:
    return _wait(pod, "pod-awaits-claims", {"node": node, "claims": [use.claim for use in claims_of(pod)]})


def unschedulable(pod: PodInfo, result: ScheduleResult, nodes: Mapping[str, NodeInfo]) -> Decision:
    if result.preemption is not None and (candidate := result.preemption.candidate) is not None:
        victims = [Awaited(f"Pod/{victim.key}", "removed") for victim in candidate.victims[:NAMED_NODES]]
        return _wait(pod.obj, "pod-awaits-room", {"node": candidate.node}, *victims)
    if result.check is not None and result.check.blocked:
        return _wait(pod.obj, "pod-blocked", {"message": result.check.blocked})
    closed = _closed_nodes(pod, result, nodes)
    if not closed:
        counts = Counter(reason for reasons in result.rejected.values() for reason in reasons)
        return _wait(pod.obj, "pod-unschedulable", {"closed": {}, "reasons": dict(counts)})
    seen = [_saw_closed(nodes[name], taint) for name, taint in closed.items()]
    return _wait(pod.obj, "pod-unschedulable", {"closed": closed, "others": len(nodes) - len(closed)}, *seen)


def _closed_nodes(pod: PodInfo, result: ScheduleResult, nodes: Mapping[str, NodeInfo]) -> dict[str, str]:
    """Returns the nodes that would do if they were open, each with the key of its taint, or "" for a cordon."""
    found: dict[str, str] = {}
    closed = (nodes[name] for name in pod.only_nodes or result.rejected if name in result.rejected)
    for node in islice((node for node in closed if node.unschedulable or node.hard_taints), EXAMINED_NODES):
        if result.check is None or not _would_do(pod, node, result.check):
            continue
        if filters.node_unschedulable(pod, node):
            found[node.name] = ""
        elif taint := views.untolerated_taint(node.hard_taints, views.tolerations(pod.obj)):
            found[node.name] = taint["key"]
        if len(found) == NAMED_NODES:
            break
    return found


def _would_do(pod: PodInfo, node: NodeInfo, check: PodFilters) -> bool:
    """The pods of a lost node do not count against it: they stay only because their kubelet is silent."""
    others = [reasons for plugin, reasons in check.each(node) if plugin not in ("NodeUnschedulable", "TaintToleration")]
    return all(filters.removing_pods_may_help(pod, node, reasons) for reasons in others)


def _saw_closed(node: NodeInfo, taint: str) -> Saw:
    assert node.obj is not None  # the filters have looked at it
    return saw("Node", node.obj, "taints" if taint else "spec")


def _about(pod: views.Object, rule: str, facts: Mapping[str, object], *because: Trigger) -> Decision:
    created = saw("Pod", pod, "created")
    return Decision(created.subject, rule, facts, (*because, created))


def _wait(pod: views.Object, rule: str, facts: Mapping[str, object], *because: Trigger) -> Decision:
    return _about(pod, rule, facts, *because)._replace(waits=True)
