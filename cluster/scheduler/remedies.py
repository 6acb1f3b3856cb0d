"""What would have to change for a node that a filter refuses, with the names and numbers of this very case."""

from collections.abc import Callable, Iterable, Mapping

from cluster.api import meta, quantity, views
from cluster.api.core.volume_views import SELECTED_NODE, reachable_from
from cluster.base.wording import first_few
from cluster.scheduler import affinity, filters, volumes
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.pod_filters import PodFilters, coming_first
from cluster.scheduler.snapshot import Snapshot
from cluster.scheduler.terms import Term

SHOWN = 3
"""Pods that are named; of others only the number is given."""
Remedy = Callable[["Refused", str], str]


class Refused:
    """A pod and a node, with the filters that are against it."""

    def __init__(self, pod: PodInfo, node: NodeInfo, snapshot: Snapshot, check: PodFilters) -> None:
        self.pod = pod
        self.node = node
        self.snapshot = snapshot
        self.check = check

    def remedy(self, plugin: str, reason: str) -> str:
        """What would make this reason go away; "" if there is nothing to add to the reason."""
        kept = coming_first(self.pod, self.node, self.snapshot.nominated.get(self.node.name, {}))
        if kept and plugin in ("NodePorts", "NodeResourcesFit") and reason not in self._alone():
            return f"the room is kept for {_names(kept)}, for which pods were preempted"
        known = REMEDIES.get(plugin)
        return known(self, reason) if known is not None else ""

    def _alone(self) -> filters.Reasons:
        return tuple(reason for check in filters.DYNAMIC for reason in check(self.pod, self.node))


def _names(pods: Iterable[PodInfo]) -> str:
    return first_few(sorted(pod.key for pod in pods), SHOWN)


def _unschedulable(case: Refused, reason: str) -> str:
    return "uncordon the node"


def _taints(case: Refused, reason: str) -> str:
    tolerated = views.tolerations(case.pod.obj)
    taints = [t for t in case.node.hard_taints if not any(views.tolerates(each, t) for each in tolerated)]
    texts = [f"{t['key']}{'=' + t['value'] if t.get('value') else ''}:{t['effect']}" for t in taints]
    return f"tolerate {' and '.join(texts)}, or remove {'it' if len(texts) == 1 else 'them'} from the node"


def _node_affinity(case: Refused, reason: str) -> str:
    unmet = views.unmet_node_requirements(case.pod.obj, case.node.obj or {})
    if any(text.startswith("metadata.name") for text in unmet):
        return "the pod is meant for another node"
    return f"the node's labels would have to match {' and '.join(unmet)}"


def _ports(case: Refused, reason: str) -> str:
    def clashes(other: PodInfo) -> bool:
        return any(views.host_ports_clash(a, b) for a in case.pod.ports for b in other.ports)

    return f"another hostPort, or without {_names(filter(clashes, case.node.pods.values()))}"


def _resources(case: Refused, reason: str) -> str:
    pod, node = case.pod, case.node
    if reason in filters.TOO_MANY:
        return f"{len(node.pods)} of at most {node.max_pods} are there"
    name = reason.removeprefix("Insufficient ")
    amounts = {
        "cpu": (pod.cpu, node.cpu, node.used_cpu),
        "memory": (pod.memory, node.memory, node.used_memory),
    }
    wanted, whole, used = amounts.get(name) or (
        pod.other.get(name, 0),
        node.other.get(name, 0),
        node.used_other.get(name, 0),
    )

    def text(amount: int) -> str:
        return quantity.format_resource(name, amount)

    if wanted > whole:
        return f"the pod requests {text(wanted)}, more than the whole node has ({text(whole)})"
    free = max(0, whole - used)
    return f"{text(wanted)} requested, {text(free)} of {text(whole)} free: {text(wanted - whole + used)} too little"


def _restrictions(case: Refused, reason: str) -> str:
    pods = (other for node in case.snapshot.nodes.values() for other in node.pods.values())
    claims = set(case.pod.claims)
    users = [other for other in pods if other.namespace == case.pod.namespace and claims & set(other.claims)]
    return f"{_names(users)} would have to end"


def _volume_binding(case: Refused, reason: str) -> str:
    found = case.check.volumes
    if found is None or reason in volumes.VOLUME_GONE:
        return ""
    if reason in volumes.ELSEWHERE:
        away = [v for v in found.bound if v is not None and not reachable_from(v, case.node.obj or {})]
        return f"{', '.join(meta.name_of(v) for v in away)} cannot be reached from there"
    for claim in found.waiting:
        chosen = found.reserved_nodes.get(meta.key_of(claim)) or meta.annotations_of(claim).get(SELECTED_NODE, "")
        if chosen not in ("", case.node.name):
            return f"{chosen} was chosen for {meta.name_of(claim)}, whose volume is being made"
    classes = dict.fromkeys(views.storage_class_name(claim) for claim in found.waiting)
    claims = ", ".join(meta.name_of(claim) for claim in found.waiting)
    return f"{claims} needs a free volume of class {', '.join(classes)} that can be reached from there"


def _spread(case: Refused, reason: str) -> str:
    rules = case.check.rules
    spread = next((s for s in rules.spreads if s.check(case.node) == (reason,)), None) if rules is not None else None
    if spread is None:
        return ""
    if reason in affinity.SPREAD_LABEL:
        return f"the node would need the label {spread.key}"
    value = case.node.labels[spread.key]
    least = min(spread.counts.values(), default=0)
    fewest = [name for name, count in spread.counts.items() if count == least]
    domain = f"matching pods: {spread.counts.get(value, 0)} in {spread.key}={value}"
    if spread.min_match < least:
        return f"{domain}; with fewer domains than minDomains at most {spread.max_skew} may be in each"
    return f"{domain}, {least} in {', '.join(sorted(fewest)[:SHOWN])}; maxSkew {spread.max_skew} allows no more"


def _pod_affinity(case: Refused, reason: str) -> str:
    pod, node, snapshot = case.pod, case.node, case.snapshot
    own = pod.terms
    if reason in filters.EXISTING_ANTI_AFFINITY:
        owners = [
            other
            for other in snapshot.anti_affinity_pods.values()
            if other.terms is not None
            and any(_same_domain(t, snapshot.nodes.get(other.node), node) for t in other.terms.anti_affinity)
            and any(affinity.matches(t, pod, snapshot) for t in other.terms.anti_affinity)
        ]
        return f"{_names(owners)} keeps pods like this one away"
    if own is None:
        return ""
    if reason in filters.POD_ANTI_AFFINITY:
        near = [
            other
            for there in snapshot.nodes.values()
            for other in there.pods.values()
            if any(_same_domain(t, there, node) and affinity.matches(t, other, snapshot) for t in own.anti_affinity)
        ]
        return f"the pod keeps away from {_names(near)}"
    counts = case.check.rules.affinity_counts if case.check.rules is not None else []
    for term, (key, domains) in zip(own.affinity, counts, strict=True):
        value = node.labels.get(key)
        if value is None:
            return f"the node would need the label {key}"
        if not domains.get(value):
            return f"a pod with {term.selector} would have to run in {key}={value}"
    return ""


def _same_domain(term: Term, there: NodeInfo | None, node: NodeInfo) -> bool:
    return there is not None and term.key in node.labels and there.labels.get(term.key) == node.labels[term.key]


REMEDIES: Mapping[str, Remedy] = {
    "NodeUnschedulable": _unschedulable,
    "TaintToleration": _taints,
    "NodeAffinity": _node_affinity,
    "NodePorts": _ports,
    "NodeResourcesFit": _resources,
    "VolumeRestrictions": _restrictions,
    "VolumeBinding": _volume_binding,
    "PodTopologySpread": _spread,
    "InterPodAffinity": _pod_affinity,
}
