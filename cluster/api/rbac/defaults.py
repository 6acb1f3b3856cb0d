"""Defaults of role bindings (Kubernetes: pkg/apis/rbac/v1/defaults.go)."""

from cluster.api.meta import Object

GROUP = "rbac.authorization.k8s.io"


def _subject(subject: Object) -> None:
    if subject.get("kind") in ("User", "Group") and not subject.get("apiGroup"):
        subject["apiGroup"] = GROUP


def _role_ref(found: Object) -> None:
    if not found.get("apiGroup"):
        found["apiGroup"] = GROUP


DEFAULTS = {"Subject": _subject, "RoleRef": _role_ref}
