"""Whether a pod fits on this node beside the pods that were admitted before. The scheduler may not know all of them
yet.

Kubernetes: kubelet admission. A pod that does not fit is rejected for good: Failed, reason OutOfcpu, OutOfpods, ...
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from cluster.api import meta, quantity, views
from cluster.api.core import sysctls
from nodes.kubelet.observed_state import Object, PodFailure
from nodes.kubelet.podstate import is_sidecar


def requests(pod: Mapping[str, Any]) -> dict[str, int]:
    """The pod's resource requests: cpu in milli-cores, others in whole units, and one of `pods`.

    Kubernetes: the sum of its containers and sidecars, or what an init container needs beside the sidecars that were
    started before it, whichever is more, unless spec.resources says it; plus spec.overhead."""
    spec = pod.get("spec") or {}
    running: dict[str, int] = {}
    peak: dict[str, int] = {}
    for container in spec.get("initContainers") or ():
        own = _container_requests(container)
        peak = _maximum(peak, _sum(running, own))
        if is_sidecar(container):
            running = _sum(running, own)
    for container in spec.get("containers") or ():
        running = _sum(running, _container_requests(container))
    whole = quantity.resources((spec.get("resources") or {}).get("requests"))
    total = _sum(_maximum(peak, running) | whole, quantity.resources(spec.get("overhead")))
    return {**total, "pods": 1}


def admit(
    pod: Object, admitted: Iterable[Mapping[str, int]], allocatable: Mapping[str, int], node: Mapping[str, Any]
) -> PodFailure | None:
    """None if it fits. `admitted`: the requests of the pods on the node; `node`: its Node object."""
    used: dict[str, int] = {}
    for other in admitted:
        used = _sum(used, other)
    for name, amount in requests(pod).items():
        if "/" in name and name not in allocatable:  # an extended resource may be the cluster's, and no node's
            continue
        capacity = allocatable.get(name, 0)
        if amount > 0 and used.get(name, 0) + amount > capacity:
            return PodFailure(
                f"OutOf{name}",
                f"Node didn't have enough resource: {name}, requested: {amount}, "
                f"used: {used.get(name, 0)}, capacity: {capacity}",
            )
    if not _matches_node(pod, node):
        return PodFailure(
            "NodeAffinity", "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector"
        )
    return None


def admit_ports(pod: Object, taken: Iterable[tuple[str, str, int]]) -> PodFailure | None:
    """Returns why not if one of the pod's host ports is `taken`. Those are as `views.host_ports` has them."""
    wanted = views.host_ports(pod)
    if wanted and any(views.host_ports_clash(other, own) for other in taken for own in wanted):
        why = "node(s) didn't have free ports for the requested pod ports"
        return PodFailure("NodePorts", f"Predicate NodePorts failed: {why}")
    return None


def admit_taints(pod: Object, node: Mapping[str, Any]) -> PodFailure | None:
    """Returns why not if the pod does not tolerate a NoExecute taint. The other effects concern only the scheduler."""
    if views.untolerated_taint(views.taints(node), views.tolerations(pod), ("NoExecute",)) is None:
        return None
    why = "node(s) had taints that the pod didn't tolerate"
    return PodFailure("TaintToleration", f"Predicate TaintToleration failed: {why}")


def admit_sysctls(pod: Object, unsafe: str) -> PodFailure | None:
    """Returns why not if the pod sets a kernel parameter that is neither safe nor among the allowed `unsafe` ones."""
    for name in (each["name"] for each in (pod["spec"].get("securityContext") or {}).get("sysctls") or ()):
        if not sysctls.is_allowed(name, unsafe):
            can_be_allowed = sysctls.is_namespaced(name)
            remedy = "add it to `up --allowed-unsafe-sysctls`" if can_be_allowed else "no pod has its own, so remove it"
            return PodFailure("SysctlForbidden", f'forbidden sysctl: "{name}" not allowlisted; {remedy}')
    return None


def admit_resize(pod: Object, others: Sequence[Mapping[str, int]], allocatable: Mapping[str, int]) -> PodFailure | None:
    """None if the resized pod fits beside the others; Infeasible if it would not even fit alone; else Deferred."""
    wanted, deferred = requests(pod), None
    for name in ("cpu", "memory"):
        amount, capacity = wanted.get(name, 0), allocatable.get(name, 0)
        used, what = sum(other.get(name, 0) for other in others), f"{name}, requested: {amount}"
        if amount > capacity:
            return PodFailure("Infeasible", f"Node didn't have enough capacity: {what}, capacity: {capacity}")
        if amount and used + amount > capacity:
            text = f"Node didn't have enough resource: {what}, used: {used}, capacity: {capacity}"
            deferred = PodFailure("Deferred", text)
    return deferred


def _matches_node(pod: Object, node: Mapping[str, Any]) -> bool:
    spec = pod.get("spec") or {}
    labels = meta.labels_of(node)
    if any(labels.get(key) != value for key, value in (spec.get("nodeSelector") or {}).items()):
        return False
    affinity = (spec.get("affinity") or {}).get("nodeAffinity") or {}
    required = affinity.get("requiredDuringSchedulingIgnoredDuringExecution")
    if not required:
        return True
    fields = {"metadata.name": meta.name_of(node)}
    return any(_matches_term(term, labels, fields) for term in required.get("nodeSelectorTerms") or ())


def _matches_term(term: Mapping[str, Any], labels: Mapping[str, str], fields: Mapping[str, str]) -> bool:
    """Kubernetes: all requirements of a term hold; a term without any matches nothing."""
    expressions, by_field = term.get("matchExpressions") or (), term.get("matchFields") or ()
    if not expressions and not by_field:
        return False
    return all(_holds(e, labels) for e in expressions) and all(_holds(e, fields) for e in by_field)


def _holds(expression: Mapping[str, Any], values: Mapping[str, str]) -> bool:
    key, operator = expression["key"], expression["operator"]
    wanted = tuple(expression.get("values") or ())
    if operator in ("Gt", "Lt"):
        try:
            mine, limit = int(values[key]), int(wanted[0])
        except KeyError, ValueError, IndexError:
            return False
        return mine > limit if operator == "Gt" else mine < limit
    present = key in values
    if operator == "In":
        return present and values[key] in wanted
    if operator == "NotIn":
        return not present or values[key] not in wanted
    return present if operator == "Exists" else not present if operator == "DoesNotExist" else False


def _container_requests(container: Mapping[str, Any]) -> dict[str, int]:
    resources = container.get("resources") or {}
    return quantity.resources({**(resources.get("limits") or {}), **(resources.get("requests") or {})})


def _sum(left: Mapping[str, int], right: Mapping[str, int]) -> dict[str, int]:
    return {name: left.get(name, 0) + right.get(name, 0) for name in (*left, *(n for n in right if n not in left))}


def _maximum(left: Mapping[str, int], right: Mapping[str, int]) -> dict[str, int]:
    names = (*left, *(n for n in right if n not in left))
    return {name: max(left.get(name, 0), right.get(name, 0)) for name in names}
