"""The objects that every add-on has in kube-system: its rights, its Service and its Deployment."""

from collections.abc import Mapping
from typing import Any

from cluster.config.spec import ClusterSpec

Object = dict[str, Any]
NAMESPACE = "kube-system"
RBAC = "rbac.authorization.k8s.io"


def _object(name: str, version: str, kind: str, **fields: Any) -> Object:
    place = {"name": f"capstan:{name}"} if kind.startswith("Cluster") else {"name": name, "namespace": NAMESPACE}
    return {"apiVersion": version, "kind": kind, "metadata": {**place, "labels": {"k8s-app": name}}, **fields}


def rules(verbs: str, resources: Mapping[str, str]) -> list[Object]:
    """`resources`: by group. Words are separated by spaces."""
    return [
        {"apiGroups": [group], "resources": some.split(), "verbs": verbs.split()} for group, some in resources.items()
    ]


def rights(name: str, allowed: list[Object]) -> list[Object]:
    role = {"apiGroup": RBAC, "kind": "ClusterRole", "name": f"capstan:{name}"}
    account = {"kind": "ServiceAccount", "name": name, "namespace": NAMESPACE}
    return [
        _object(name, "v1", "ServiceAccount"),
        _object(name, f"{RBAC}/v1", "ClusterRole", rules=allowed),
        _object(name, f"{RBAC}/v1", "ClusterRoleBinding", roleRef=role, subjects=[account]),
    ]


def local_rights(name: str, allowed: list[Object]) -> list[Object]:
    """Returns a Role and its binding, for what the add-on may do in kube-system only."""
    role = {"apiGroup": RBAC, "kind": "Role", "name": name}
    account = {"kind": "ServiceAccount", "name": name, "namespace": NAMESPACE}
    return [
        _object(name, f"{RBAC}/v1", "Role", rules=allowed),
        _object(name, f"{RBAC}/v1", "RoleBinding", roleRef=role, subjects=[account]),
    ]


def service(name: str, ports: list[Object], **fields: Any) -> Object:
    return _object(name, "v1", "Service", spec={"selector": {"k8s-app": name}, "ports": ports, **fields})


def deployment(name: str, spec: ClusterSpec, ports: list[Object], **fields: Any) -> Object:
    """`fields`: of its container."""
    container = {
        "name": name,
        "image": f"{name}:1",
        "ports": [{"name": p["name"], "protocol": p["protocol"], "containerPort": p["port"]} for p in ports],
        "resources": {"requests": {"cpu": "0", "memory": "0"}},  # so that other pods are placed as without it
        **fields,
    }
    pod = {"serviceAccountName": name, "dnsPolicy": "Default", "containers": [container]}
    pod["priorityClassName"] = "system-cluster-critical"
    template = {"metadata": {"labels": {"k8s-app": name}}, "spec": pod}
    selector, replicas = {"matchLabels": {"k8s-app": name}}, 2 if spec.workers > 1 else 1
    return _object(
        name, "apps/v1", "Deployment", spec={"replicas": replicas, "selector": selector, "template": template}
    )
