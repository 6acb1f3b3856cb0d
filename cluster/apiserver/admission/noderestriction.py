"""NodeRestriction: a kubelet writes its own node and the status of its own pods, and nothing that attracts pods to it.

What it may read is decided by `auth/node_authorizer.py`. Source: Kubernetes, "NodeRestriction"
(plugin/pkg/admission/noderestriction).
"""

from typing import Any

from cluster.api.pod_references import objects_used_by
from cluster.apiserver.admission.review import CREATE, DELETE, UPDATE, Plugin, Review, Sources
from cluster.apiserver.auth.node_authorizer import node_of
from cluster.config.node_hosts import CONTROL_PLANE_ROLE

Object = dict[str, Any]
MIRROR = "kubernetes.io/config.mirror"
KUBELET_LABELS = (
    "kubernetes.io/hostname",
    "kubernetes.io/os",
    "kubernetes.io/arch",
    "beta.kubernetes.io/os",
    "beta.kubernetes.io/arch",
    "beta.kubernetes.io/instance-type",
    "node.kubernetes.io/instance-type",
    "topology.kubernetes.io/region",
    "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone",
)
KUBELET_LABEL_DOMAINS = ("kubelet.kubernetes.io", "node.kubernetes.io")


def restrict(review: Review, sources: Sources) -> None:
    """Forbidden for what a kubelet may not; others pass."""
    node = node_of(review.user)
    if not node:
        return
    if review.kind.kind == "Pod":
        _pod(node, review, sources)
    elif review.kind.kind == "Node":
        _node(node, review)
    elif review.name and review.name != node:  # a Lease or CSINode
        what = "lease" if review.kind.kind == "Lease" else "CSINode"
        raise review.forbidden(f"can only access {what} with the same name as the requesting node")


def _pod(node: str, review: Review, sources: Sources) -> None:
    if review.subresource == "eviction" or review.operation == DELETE:
        pod = review.old or sources.find("Pod", f"{review.namespace}/{review.name}") or {}
        if (pod.get("spec") or {}).get("nodeName") != node:
            verb = "evict" if review.subresource == "eviction" else "delete"
            raise review.forbidden(f'node "{node}" can only {verb} pods with spec.nodeName set to itself')
    elif review.operation == CREATE:
        _mirror(node, review)
    elif review.subresource == "status":
        if ((review.old or {}).get("spec") or {}).get("nodeName") != node:
            raise review.forbidden(
                f'node "{node}" can only update pod status for pods with spec.nodeName set to itself'
            )
        if _labels(review.old) != _labels(review.obj):
            raise review.forbidden(f'node "{node}" cannot update labels through pod status')
    else:
        raise review.forbidden(
            f'unexpected operation {review.operation!r}, node "{node}" can only create and delete mirror pods'
        )


def _mirror(node: str, review: Review) -> None:
    pod = review.current
    if MIRROR not in (pod["metadata"].get("annotations") or {}):
        text = f'pod does not have "{MIRROR}" annotation, node "{node}" can only create mirror pods'
        raise review.forbidden(text)
    if (pod.get("spec") or {}).get("nodeName") != node:
        raise review.forbidden(f'node "{node}" can only create pods with spec.nodeName set to itself')
    for resource, _ in objects_used_by(pod):
        if resource != "serviceaccounts":
            raise review.forbidden(f'node "{node}" can not create pods that reference {resource}')


def _node(node: str, review: Review) -> None:
    if review.operation == DELETE:
        raise review.forbidden(f'node "{node}" is not allowed to delete node "{review.name}"')
    if review.name != node:
        raise review.forbidden(f'node "{node}" is not allowed to modify node "{review.name}"')
    old, new = review.old, review.current
    if old is not None and _taints(old) != _taints(new):
        raise review.forbidden(f'node "{node}" is not allowed to modify taints')
    before = _labels(old)
    changed = {key for key, value in _labels(new).items() if before.get(key) != value} | (
        set(before) - set(_labels(new))
    )
    if old is None and node.startswith("master-"):  # kubeadm would add it with the administrator's certificate
        changed.discard(CONTROL_PLANE_ROLE)
    wrong = sorted(key for key in changed if not _allowed_label(key))
    if wrong:
        verb = "set" if old is None else "modify"
        raise review.forbidden(f"is not allowed to {verb} the following labels: {', '.join(wrong)}")


def _allowed_label(key: str) -> bool:
    """May a kubelet give its node this label? Of the labels in Kubernetes' domains only those made for kubelets."""
    domain, slash, _ = key.partition("/")
    if not slash or not any(domain == own or domain.endswith("." + own) for own in ("kubernetes.io", "k8s.io")):
        return True
    if domain == "node-restriction.kubernetes.io" or domain.endswith(".node-restriction.kubernetes.io"):
        return False
    return key in KUBELET_LABELS or any(domain == own or domain.endswith("." + own) for own in KUBELET_LABEL_DOMAINS)


def _labels(obj: Object | None) -> dict[str, str]:
    return dict(((obj or {}).get("metadata") or {}).get("labels") or {})


def _taints(node: Object) -> Any:
    return (node.get("spec") or {}).get("taints") or []


_KINDS = ("Pod", "Node", "Lease", "CSINode")
PLUGIN = Plugin(
    "NodeRestriction",
    {CREATE: _KINDS, UPDATE: _KINDS, DELETE: _KINDS},
    validate=restrict,
    subresources=("", "status", "eviction"),
)
