"""DefaultTolerationSeconds: a pod is evicted from a node that is not ready or not reachable, but not at once."""

from cluster.apiserver.admission.review import CREATE, UPDATE, Plugin, Review, Sources

NOT_READY, UNREACHABLE = "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"


def add(review: Review, sources: Sources) -> None:
    tolerations = review.spec().get("tolerations") or []
    if type(tolerations) is not list or not all(type(t) is dict for t in tolerations):
        return
    added = [
        {"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": sources.toleration_seconds}
        for key in (NOT_READY, UNREACHABLE)
        if not any(t.get("key") in (key, None, "") and t.get("effect") in ("NoExecute", None, "") for t in tolerations)
    ]
    if added:
        review.with_spec(tolerations=[*tolerations, *added])


PLUGIN = Plugin("DefaultTolerationSeconds", {CREATE: ("Pod",), UPDATE: ("Pod",)}, mutate=add)
