"""What holds up the deletion of a namespace, as the conditions of Kubernetes' namespace controller."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from cluster.api.meta import Object, finalizers_of, set_condition

_CONDITIONS = (  # (type, reason and beginning of the message if it is true, reason and message if not)
    ("NamespaceDeletionContentFailure", "ContentDeletionFailed", "Failed to delete all resource types",
     "ContentDeleted", "All content successfully deleted, may be waiting on finalization"),
    ("NamespaceContentRemaining", "SomeResourcesRemain", "Some resources are remaining",
     "ContentRemoved", "All content successfully removed"),
    ("NamespaceFinalizersRemaining", "SomeFinalizersRemain", "Some content in the namespace has finalizers remaining",
     "ContentHasNoFinalizers", "All content-preserving finalizers finished"),
)  # fmt: skip


def remaining_finalizers(objects: Iterable[Object]) -> str:
    counts = Counter(name for obj in objects for name in finalizers_of(obj))
    return ", ".join(f"{name} in {count} resource instances" for name, count in sorted(counts.items()))


def with_conditions(namespace: Object, held: Mapping[str, Sequence[Object]], failure: str, now: str) -> Object:
    """`held`: objects that were deleted and are still there, by "PLURAL.GROUP". `failure`: why a deletion failed."""
    content = ", ".join(f"{name} has {len(held[name])} resource instances" for name in sorted(held))
    details = (failure, content, remaining_finalizers(obj for objects in held.values() for obj in objects))
    status = namespace.get("status") or {}
    conditions = status.get("conditions") or []
    for (type, reason, text, reason_if_not, text_if_not), detail in zip(_CONDITIONS, details, strict=True):
        state = ("True", reason, f"{text}: {detail}") if detail else ("False", reason_if_not, text_if_not)
        conditions = set_condition(conditions, type, *state, now)
    return {**namespace, "status": {**status, "conditions": conditions}}
