"""Kinds that are never stored: reviews of authentication and authorization, and metrics of nodes and pods."""

from dataclasses import dataclass, replace


@dataclass(frozen=True, slots=True)
class ReviewKind:
    """The fields of `cluster.api.kinds.Kind` that discovery needs."""

    kind: str
    group: str
    plural: str
    namespaced: bool = False
    version: str = "v1"
    short_names: tuple[str, ...] = ()
    status: bool = False
    scale: bool = False
    categories: tuple[str, ...] = ()
    verbs: tuple[str, ...] = ("create",)

    @property
    def singular(self) -> str:
        return self.kind.lower()

    @property
    def api_version(self) -> str:
        return f"{self.group}/{self.version}".removeprefix("/")


AUTHENTICATION, AUTHORIZATION = "authentication.k8s.io", "authorization.k8s.io"
REVIEW_KINDS: tuple[ReviewKind, ...] = (
    ReviewKind("SelfSubjectReview", AUTHENTICATION, "selfsubjectreviews"),
    ReviewKind("TokenReview", AUTHENTICATION, "tokenreviews"),
    ReviewKind("SelfSubjectAccessReview", AUTHORIZATION, "selfsubjectaccessreviews"),
    ReviewKind("SelfSubjectRulesReview", AUTHORIZATION, "selfsubjectrulesreviews"),
    ReviewKind("SubjectAccessReview", AUTHORIZATION, "subjectaccessreviews"),
    ReviewKind("LocalSubjectAccessReview", AUTHORIZATION, "localsubjectaccessreviews", namespaced=True),
)
BINDING = ReviewKind("Binding", "", "bindings", namespaced=True)
"""The same as pods/NAME/binding, with the name in the body."""
METRICS = "metrics.k8s.io"
METRIC_KINDS: tuple[ReviewKind, ...] = (
    ReviewKind("NodeMetrics", METRICS, "nodes", version="v1beta1", verbs=("get", "list")),
    ReviewKind("PodMetrics", METRICS, "pods", namespaced=True, version="v1beta1", verbs=("get", "list")),
)
METRIC_VERSIONS = (*METRIC_KINDS, *(replace(kind, version="v1") for kind in METRIC_KINDS))
SELF_REVIEWS = tuple(kind.plural for kind in REVIEW_KINDS if kind.kind.startswith("Self"))
"""Every authenticated user may create these."""
