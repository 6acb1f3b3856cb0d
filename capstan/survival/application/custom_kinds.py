"""Says what is lost with an object of a kind that no run gets: nothing, an operator's pods, or the user's own."""

import re

from capstan.survival.application.model import field_at
from cluster.api.meta import Object, dict_or_empty

_MAKES_NO_PODS = re.compile(
    r"(Monitor|Rule|Certificate|Issuer|Secret|Store|Class|Policy|Route|Binding|Config|VirtualService|Definition|Ingress"
    r"|Entry|Middleware|Authentication|Autoscaler|Template|Profile)$"
)
_Kinds = dict[str, tuple[str, ...]]
_WORKLOADS: _Kinds = {
    "": ("DeploymentConfig",),
    "apps.openshift.io": ("DeploymentConfig",),
    "serving.knative.dev": ("Service", "Configuration"),
    "argoproj.io": ("Rollout",),
    "apps.kruise.io": ("CloneSet", "StatefulSet", "DaemonSet", "UnitedDeployment"),
}
_INSTALLERS: _Kinds = {
    "": ("Template",),
    "template.openshift.io": ("Template",),
    "helm.cattle.io": ("HelmChart",),
    "helm.crossplane.io": ("Release",),
    "helm.fluxcd.io": ("HelmRelease",),
    "kappctrl.k14s.io": ("App",),
    "packaging.carvel.dev": ("PackageInstall",),
    "core.oam.dev": ("Application",),
}
_SIZES = frozenset(("replicas", "instances", "numberOfInstances", "members", "nodeSets", "clusterSize", "podTemplate"))


def may_make_pods(obj: Object) -> bool:
    """Returns False for the kinds that only configure something. Any other's operator may make pods and Services."""
    return not _MAKES_NO_PODS.search(obj["kind"])


def is_own_workload(obj: Object) -> bool:
    """Returns whether it keeps the user's own containers running, as a Deployment would."""
    if _is_among(obj, _WORKLOADS):
        return True
    has_containers = "containers" in field_at(obj, "spec", "template", "spec")
    return has_containers and obj["kind"].endswith(("Deployment", "Set"))


def is_installer(obj: Object) -> bool:
    """Returns whether it stands for manifests that only its own tool renders."""
    return _is_among(obj, _INSTALLERS)


def is_operated(obj: Object) -> bool:
    """Returns whether it clearly asks an operator for pods, as the resource of a database does."""
    if is_own_workload(obj) or not may_make_pods(obj) or obj["kind"].endswith(("Topic", "Release")):
        return False
    spec = field_at(obj, "spec")
    has_size = any(not _SIZES.isdisjoint(dict_or_empty(part)) for part in (spec, *spec.values()))
    return has_size or obj["kind"].endswith("Cluster")


def _is_among(obj: Object, kinds: _Kinds) -> bool:
    return obj["kind"] in kinds.get(str(obj["apiVersion"]).rpartition("/")[0], ())
