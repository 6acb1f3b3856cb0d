"""The keys of the federation's kinds, and the names that several of its controllers share."""

from collections.abc import Mapping
from typing import Any

from cluster.api import meta

CLUSTER = "Cluster.cluster.karmada.io"
PROPAGATION_POLICY = "PropagationPolicy.policy.karmada.io"
CLUSTER_PROPAGATION_POLICY = "ClusterPropagationPolicy.policy.karmada.io"
OVERRIDE_POLICY = "OverridePolicy.policy.karmada.io"
CLUSTER_OVERRIDE_POLICY = "ClusterOverridePolicy.policy.karmada.io"
TAINT_POLICY = "ClusterTaintPolicy.policy.karmada.io"
BINDING = "ResourceBinding.work.karmada.io"
CLUSTER_BINDING = "ClusterResourceBinding.work.karmada.io"
WORK = "Work.work.karmada.io"
SERVICE_EXPORT = "ServiceExport.multicluster.x-k8s.io"
SERVICE_IMPORT = "ServiceImport.multicluster.x-k8s.io"

API_VERSIONS = {
    CLUSTER: "cluster.karmada.io/v1alpha1",
    PROPAGATION_POLICY: "policy.karmada.io/v1alpha1",
    CLUSTER_PROPAGATION_POLICY: "policy.karmada.io/v1alpha1",
    OVERRIDE_POLICY: "policy.karmada.io/v1alpha1",
    CLUSTER_OVERRIDE_POLICY: "policy.karmada.io/v1alpha1",
    TAINT_POLICY: "policy.karmada.io/v1alpha1",
    BINDING: "work.karmada.io/v1alpha2",
    CLUSTER_BINDING: "work.karmada.io/v1alpha2",
    WORK: "work.karmada.io/v1alpha1",
    SERVICE_EXPORT: "multicluster.x-k8s.io/v1beta1",
    SERVICE_IMPORT: "multicluster.x-k8s.io/v1beta1",
}

MANAGER_LEASE = "karmada-controller-manager"
"""The hub's managers elect their leader by this Lease in kube-system."""

BUILT_IN = "federation.capstan.io/built-in"
"""The definitions of the federation's own kinds have this annotation."""

APISERVERS = "federation.capstan.io/apiservers"
"""This annotation of a Cluster says how many apiservers the member has on the bus. Without it there is one."""

IMPORTED_SERVICE = "multicluster.kubernetes.io/service-name"
SOURCE_CLUSTER = "multicluster.kubernetes.io/source-cluster"
"""These two labels say for which Service, and from which member, a Service or an EndpointSlice was imported."""

CLUSTERSET_DOMAIN = "clusterset.local"

NOT_READY, UNREACHABLE = "cluster.karmada.io/not-ready", "cluster.karmada.io/unreachable"
"""These are the keys of the NoSchedule taints that the hub gives a Cluster that is not Ready."""

_EXECUTION_SPACE = "karmada-es-"


def execution_space(cluster: str) -> str:
    """Returns the hub's namespace for the Works of a member."""
    return _EXECUTION_SPACE + cluster


def cluster_of_space(namespace: str) -> str:
    """Returns the member whose Works are in this namespace of the hub, or ""."""
    return namespace.removeprefix(_EXECUTION_SPACE) if namespace.startswith(_EXECUTION_SPACE) else ""


def readiness(cluster: Mapping[str, Any] | None) -> str:
    """Returns the status of a Cluster's condition Ready: "True", "False", "Unknown", or "" if it has none."""
    return str((meta.condition(cluster or {}, "Ready") or {}).get("status", ""))


def is_available(cluster: meta.Object) -> bool:
    """Returns whether a Cluster is Ready and has lost the hub's taints, which happens a moment later."""
    taints = (taint["key"] for taint in cluster["spec"].get("taints", ()) if taint["effect"] == "NoSchedule")
    return readiness(cluster) == "True" and {NOT_READY, UNREACHABLE}.isdisjoint(taints)


def pulls(cluster: meta.Object) -> bool:
    """Returns whether an agent fetches the Works of a Cluster's member."""
    return bool(cluster["spec"]["syncMode"] == "Pull")


def imported_service(host: str, namespace: str) -> tuple[str, str] | None:
    """Returns the namespace and the name in NAME[.NAMESPACE].svc.clusterset.local, or None for another host name."""
    front, suffix, rest = host.removesuffix(".").partition(f".svc.{CLUSTERSET_DOMAIN}")
    name, _, stated = front.partition(".")
    return (stated or namespace, name) if name and suffix and not rest and "." not in stated else None
