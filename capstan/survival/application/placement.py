"""Reads from a pod's spec where it may run, and what keeps it apart from others."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from capstan.survival.application.model import Workload, selects
from cluster.api import views
from cluster.api.meta import Object

HOSTNAME, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
ZONE_KEYS = (ZONE, "failure-domain.beta.kubernetes.io/zone")
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
REVISION = "pod-template-hash"


class Demand(NamedTuple):
    """A pod's `field` asks for a node whose label `key` has one of the `values`."""

    key: str
    values: Sequence[str]
    field: str


def affinity(pod: Object, which: str) -> Object:
    return (pod.get("affinity") or {}).get(which) or {}


def node_expressions(pod: Object, kind: str = "matchExpressions") -> Iterator[Object]:
    """Yields the expressions of its node affinity, the required ones first."""
    given = affinity(pod, "nodeAffinity")
    required = (given.get(REQUIRED) or {}).get("nodeSelectorTerms") or ()
    for term in (*required, *(weighted["preference"] for weighted in given.get(PREFERRED) or ())):
        yield from term.get(kind) or ()


def demands(pod: Object) -> Iterator[Demand]:
    for key, value in (pod.get("nodeSelector") or {}).items():
        yield Demand(key, [value], "nodeSelector")
    for expression in node_expressions(pod):
        if expression.get("operator") == "In":
            yield Demand(expression["key"], expression["values"], "affinity.nodeAffinity")


def pod_terms(pod: Object, which: str) -> list[Object]:
    """Returns the terms of "podAffinity" or "podAntiAffinity", the required ones first."""
    given = affinity(pod, which)
    return [*(given.get(REQUIRED) or ()), *(weighted["podAffinityTerm"] for weighted in given.get(PREFERRED) or ())]


def topology_rules(pod: Object) -> list[Object]:
    """Returns everything in its spec that has a topologyKey."""
    spread = pod.get("topologySpreadConstraints") or ()
    return [*pod_terms(pod, "podAffinity"), *pod_terms(pod, "podAntiAffinity"), *spread]


def is_free_to_move(workload: Workload) -> bool:
    """Returns whether its manifest lets a pod start on any node."""
    pod = workload.pod
    is_hard = any(rule["whenUnsatisfiable"] == "DoNotSchedule" for rule in pod.get("topologySpreadConstraints") or ())
    is_tied = any(pod.get(field) for field in ("nodeName", "nodeSelector", "affinity"))
    return not (is_hard or is_tied or workload.has_claims or exclusive_keys(workload))


def counting_old_pods(workload: Workload) -> list[Object]:
    """Returns the spread constraints of a Deployment that also count the pods which a rollout is about to end."""
    if workload.ref.kind != "Deployment":
        return []
    rules = workload.pod.get("topologySpreadConstraints") or ()
    own = (rule for rule in rules if selects(rule.get("labelSelector"), workload))
    return [rule for rule in own if REVISION not in (rule.get("matchLabelKeys") or ())]


def drifts_in_rollouts(workload: Workload) -> bool:
    """Returns whether a rollout can leave its pods closer together than their first start does.

    Without constraints of its own it has the scheduler's defaults, which count only the pods of one revision."""
    surges = workload.surges and not workload.spec.get("paused")
    return surges and workload.replicas > 1 and bool(counting_old_pods(workload))


def exclusive_keys(workload: Workload) -> set[str]:
    """Returns the labels of nodes of which no two of its pods may share a value."""
    required = affinity(workload.pod, "podAntiAffinity").get(REQUIRED) or ()
    keys = {term["topologyKey"] for term in required if selects(term.get("labelSelector"), workload)}
    if views.host_ports({"spec": workload.pod}):
        keys.add(HOSTNAME)
    return keys
