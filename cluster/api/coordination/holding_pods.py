"""Finds the Lease that a user names, and the pod that holds it."""

from collections.abc import Iterable, Mapping
from typing import Any

from cluster.api.coordination.holder import holder_of
from cluster.api.meta import key_of, name_of, namespace_of

Object = Mapping[str, Any]


def leases_named(name: str, leases: Iterable[Object]) -> list[Object]:
    """Returns the Leases that a name may mean. Without a namespace, the one in kube-system hides the others."""
    found = [each for each in leases if name in (key_of(each), name_of(each))]
    return [each for each in found if namespace_of(each) == "kube-system"] or found


def holding_pods(lease: Object, pods: Iterable[Object]) -> list[Object]:
    """Returns the pods that the holder's identity may stand for. Those in the Lease's namespace hide the others."""
    found = [pod for pod in pods if _goes_by(pod, holder_of(lease))]
    return [pod for pod in found if namespace_of(pod) == namespace_of(lease)] or found


def _goes_by(pod: Object, identity: str) -> bool:
    """Libraries use the host name, alone or as HOST_UUID. Some, such as cert-manager's, add words after a dash."""
    name, spec = name_of(pod), pod.get("spec") or {}
    if identity.partition("_")[0] in (name, spec.get("nodeName") if spec.get("hostNetwork") else spec.get("hostname")):
        return True
    # Only a generated name is sure not to be the beginning of another pod's.
    return bool(pod["metadata"].get("generateName")) and identity.startswith(f"{name}-")
