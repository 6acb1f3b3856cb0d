"""The nodes that are eligible for a DaemonSet's pods, and the pod for a node."""

from typing import Any, NamedTuple

from cluster.api import meta, views
from cluster.api.apps.strategy import TEMPLATE_GENERATION
from cluster.controllers.controller_revisions import HASH
from cluster.controllers.plan import Object
from cluster.controllers.replicaset import new_pod

_TAINT = "node.kubernetes.io/"
STANDARD_TOLERATIONS = (
    {"key": _TAINT + "not-ready", "operator": "Exists", "effect": "NoExecute"},
    {"key": _TAINT + "unreachable", "operator": "Exists", "effect": "NoExecute"},
    {"key": _TAINT + "disk-pressure", "operator": "Exists", "effect": "NoSchedule"},
    {"key": _TAINT + "memory-pressure", "operator": "Exists", "effect": "NoSchedule"},
    {"key": _TAINT + "pid-pressure", "operator": "Exists", "effect": "NoSchedule"},
    {"key": _TAINT + "unschedulable", "operator": "Exists", "effect": "NoSchedule"},
)
_HOST_NETWORK = {"key": _TAINT + "network-unavailable", "operator": "Exists", "effect": "NoSchedule"}


class NodeEligibility(NamedTuple):
    """`should_run`: the node gets a pod. `should_continue`: an existing pod may stay."""

    should_run: bool
    should_continue: bool


def node_eligibility(daemonset: Object, node: Object) -> NodeEligibility:
    """Node name, selector and affinity decide both. A taint that is not tolerated keeps new pods away, and removes
    existing ones if its effect is NoExecute."""
    spec = daemonset["spec"]["template"]["spec"]
    if spec.get("nodeName") and spec["nodeName"] != meta.name_of(node):
        return NodeEligibility(False, False)
    if not views.node_matches({"spec": spec}, node):
        return NodeEligibility(False, False)
    if not views.taints(node):
        return NodeEligibility(True, True)
    tolerations = with_standard_tolerations(spec)
    if views.untolerated_taint(views.taints(node), tolerations) is None:
        return NodeEligibility(True, True)
    return NodeEligibility(False, views.untolerated_taint(views.taints(node), tolerations, ("NoExecute",)) is None)


def with_standard_tolerations(spec: Object) -> list[dict[str, Any]]:
    """The template's tolerations and the standard ones, which replace those that differ only in their seconds."""
    standard = (*STANDARD_TOLERATIONS, _HOST_NETWORK) if spec.get("hostNetwork") else STANDARD_TOLERATIONS
    result = []
    for own in spec.get("tolerations") or ():
        for_ever = {name: value for name, value in own.items() if value and name != "tolerationSeconds"}
        result.append(for_ever if for_ever in standard else dict(own))
    result.extend(dict(t) for t in standard if t not in result)
    return result


def pinned_pod(daemonset: Object, node: str, revision: str, name: str) -> Object:
    """Returns the pod of a revision for one node, pinned there by node affinity. The scheduler binds it."""
    pod = new_pod(daemonset, name)
    pod["metadata"].setdefault("labels", {})[HASH] = revision
    if generation := meta.annotations_of(daemonset).get(TEMPLATE_GENERATION):
        pod["metadata"]["labels"]["pod-template-generation"] = generation
    spec = pod["spec"]
    spec["tolerations"] = with_standard_tolerations(spec)
    only = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}
    affinity = spec.setdefault("affinity", {})
    # The template's own terms were checked when the node was chosen.
    affinity.setdefault("nodeAffinity", {})["requiredDuringSchedulingIgnoredDuringExecution"] = {
        "nodeSelectorTerms": [only]
    }
    return pod


def target_node(pod: Object) -> str:
    """The node that a pod is bound to, or pinned to; "" if neither."""
    bound = views.pod_node(pod)
    if bound:
        return bound
    affinity = (pod["spec"].get("affinity") or {}).get("nodeAffinity") or {}
    required = affinity.get("requiredDuringSchedulingIgnoredDuringExecution") or {}
    for term in required.get("nodeSelectorTerms") or ():
        for entry in term.get("matchFields") or ():
            if entry.get("key") == "metadata.name" and entry.get("operator") == "In" and entry.get("values"):
                return str(entry["values"][0])
    return ""


def survivor_order(pod: Object) -> tuple[Any, ...]:
    """Of several pods on a node the first in this order stays, and counts in the status: bound, older, then by name."""
    return not views.pod_node(pod), pod["metadata"].get("creationTimestamp", ""), meta.name_of(pod)
