"""NamespaceLifecycle: no new objects in a namespace that does not exist or is terminating; some are never deleted."""

from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, deleting, name_of, namespace_of
from cluster.apiserver import errors
from cluster.apiserver.admission.review import DELETE, Plugin, Review, Sources

PROTECTED_NAMESPACES = ("default", "kube-system", "kube-public")


def check(kind: Kind, obj: Object, namespace: Object | None) -> None:
    """NotFound in a namespace that does not exist, Forbidden in one that is terminating."""
    if namespace is None:
        raise errors.not_found(KINDS["Namespace"], namespace_of(obj))
    if deleting(namespace) or (namespace.get("status") or {}).get("phase") == "Terminating":
        name = namespace_of(obj)
        why = f"unable to create new content in namespace {name} because it is being terminated"
        causes = [{"field": "metadata.namespace", "reason": "NamespaceTerminating", "message": why}]
        raise errors.forbidden(kind, name_of(obj), why, causes=causes)


def protect(review: Review, sources: Sources) -> None:
    if review.name in PROTECTED_NAMESPACES:
        raise review.forbidden("this namespace may not be deleted")


PLUGIN = Plugin("NamespaceLifecycle", {DELETE: ("Namespace",)}, mutate=protect)
