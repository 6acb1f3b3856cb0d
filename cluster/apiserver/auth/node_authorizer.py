"""The Node authorizer: a kubelet may touch its node, the pods on it, and what those pods use.

What it may write into them is decided by `admission/noderestriction.py`. Source: Kubernetes, "Using Node
Authorization" (plugin/pkg/auth/authorizer/node).
"""

from collections.abc import Mapping, Sequence

from cluster.api.pod_references import objects_used_by
from cluster.api.selectors import FieldRequirement, FieldSelector
from cluster.apiserver.auth.attributes import NODE, NODES, Attributes, PolicyRule, UserInfo
from cluster.apiserver.auth.defaultroles import NODE_RULES
from cluster.apiserver.auth.rbac import ObjectSource, parse_rule
from cluster.apiserver.storage.watch_cache import Selection, WatchCache

RULES = tuple(map(parse_rule, NODE_RULES))
LEASES = "kube-node-lease"
NO_RELATION = "no relationship found between node '{node}' and this object"
_READ = ("get", "list", "watch")
_USED = ("secrets", "configmaps", "persistentvolumeclaims", "serviceaccounts")
Names = dict[str, set[str]]
"""By resource: "namespace/name" of the objects that the pods of a node use, and of the pods themselves."""


def node_of(user: UserInfo) -> str:
    """The node of a kubelet's user; "" for other users."""
    return user.name.removeprefix(NODE) if user.name.startswith(NODE) and NODES in user.groups else ""


class NodeAuthorizer:
    def __init__(self, source: ObjectSource) -> None:
        self._source = source
        self._versions: tuple[int, ...] = ()
        self._used: dict[str, Names] = {}

    def allows(self, user: UserInfo, attributes: Attributes) -> bool:
        node = node_of(user)
        if not node or not any(rule.allows(attributes) for rule in RULES):
            return False
        return not self._denied(node, attributes)

    def rules(self, user: UserInfo, namespace: str = "") -> Sequence[PolicyRule]:
        return RULES if node_of(user) else ()

    def explain(self, user: UserInfo, attributes: Attributes) -> str:
        node = node_of(user)
        return self._denied(node, attributes) if node else ""

    def _denied(self, node: str, attributes: Attributes) -> str:
        """Why a kubelet may not do something that its role allows; "" if it may."""
        if attributes.path:
            return ""
        place = f"{attributes.namespace}/{attributes.name}" if attributes.namespace else attributes.name
        match attributes.group, attributes.resource:
            case "", resource if resource in _USED:
                return self._use(node, attributes, place)
            case "", "nodes":
                allowed = attributes.name == node or (attributes.verb == "create" and not attributes.name)
                return "" if allowed else f"node '{node}' cannot read '{attributes.name}', only its own Node object"
            case "", "pods":
                return self._pods(node, attributes, place)
            case "coordination.k8s.io", "leases":
                if attributes.namespace != LEASES:
                    return f'can only access leases in the "{LEASES}" system namespace'
                allowed = attributes.name == node or (attributes.verb == "create" and not attributes.name)
                return "" if allowed else "can only access node lease with the same name as the requesting node"
            case "storage.k8s.io", "csinodes":
                allowed = attributes.name == node or (attributes.verb == "create" and not attributes.name)
                return "" if allowed else "can only access CSINode with the same name as the requesting node"
        return ""

    def _use(self, node: str, attributes: Attributes, place: str) -> str:
        token = attributes.resource == "serviceaccounts" and attributes.subresource == "token"
        if attributes.subresource and not token:
            return "cannot use subresource"
        if not attributes.name:
            return "No Object name found"
        if attributes.verb not in (("create",) if token else _READ):
            return "can only read resources of this type"
        found = self._names(node).get(attributes.resource, ())
        return "" if place in found else NO_RELATION.format(node=node)

    def _pods(self, node: str, attributes: Attributes, place: str) -> str:
        if attributes.verb in ("list", "watch") and not attributes.name:
            allowed = attributes.node == node
            return "" if allowed else "can only list/watch pods with spec.nodeName field selector"
        if attributes.verb == "get":
            return "" if place in self._names(node).get("pods", ()) else NO_RELATION.format(node=node)
        return ""

    def _names(self, node: str) -> Mapping[str, set[str]]:
        versions = (self._source.version("Pod"), self._source.version("PersistentVolumeClaim"))
        if versions != self._versions:
            self._versions, self._used = versions, {}
        found = self._used.get(node)
        if found is None:
            found = self._used[node] = self._collect(node)
        return found

    def _collect(self, node: str) -> Names:
        found: Names = {}
        source, own = self._source, Selection(fields=FieldSelector((FieldRequirement("spec.nodeName", True, node),)))
        for stored in source.list("Pod", own) if isinstance(source, WatchCache) else source.objects("Pod"):
            pod = stored.obj
            if (pod.get("spec") or {}).get("nodeName") == node:
                namespace = pod["metadata"]["namespace"]
                found.setdefault("pods", set()).add(f"{namespace}/{pod['metadata']['name']}")
                for resource, name in objects_used_by(pod):
                    found.setdefault(resource, set()).add(f"{namespace}/{name}")
        return found
