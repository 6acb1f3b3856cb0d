"""The hub of a federation refuses to delete what Karmada's label protects, as Karmada's webhook does.

Copies carry the label too. It has no effect in a member, since the hub must be able to move a copy.
"""

from collections.abc import Iterable

from cluster.api import meta
from cluster.api.kinds import key_for
from cluster.api.meta import Object
from cluster.apiserver.admission.review import DELETE, Review, Sources
from cluster.federation.api.names import BUILT_IN

LABEL, ALWAYS = "resourcetemplate.karmada.io/deletion-protected", "Always"
HOLDERS = ("Namespace", "CustomResourceDefinition")
"""Deleting one of these deletes other objects."""
_DEFINED_IN_A_HUB = "clusters.cluster.karmada.io"


def is_labelled(obj: Object) -> bool:
    return LABEL in meta.dict_or_empty(meta.dict_or_empty(obj.get("metadata")).get("labels"))


def _is_hub(sources: Sources) -> bool:
    return BUILT_IN in meta.annotations_of(sources.find("CustomResourceDefinition", _DEFINED_IN_A_HUB) or {})


def reads_other_objects(review: Review, sources: Sources) -> bool:
    return review.operation == DELETE and review.kind.key in HOLDERS and _is_hub(sources)


def validate(review: Review, sources: Sources, kinds: Iterable[str]) -> None:
    """Raises StatusError for the deletion of a protected object, or of the namespace or definition that it needs."""
    if not _is_hub(sources):
        return
    if review.operation != DELETE:
        if is_labelled(review.current) and not _is_protected(review.current) and not review.subresource:
            review.warn(f"the label {LABEL} protects an object only if its value is {ALWAYS}")
    elif _is_protected(review.current):
        raise review.forbidden(f"it is protected from deletion; remove its label {LABEL} first")
    elif held := next(filter(_is_protected, _deleted_with(review, sources, kinds)), None):
        what = f"{held['kind']} {meta.name_of(held)}"
        raise review.forbidden(f"{what} in it is protected from deletion; remove that object's label {LABEL} first")


def _deleted_with(review: Review, sources: Sources, kinds: Iterable[str]) -> Iterable[Object]:
    """Returns the objects in a namespace or of a definition. A protected one would outlast the deletion, but its
    binding would not, and its copies go with the binding."""
    if review.kind.key == "Namespace":
        return (obj for kind in kinds for obj in sources.in_namespace(kind, review.name))
    if review.kind.key == "CustomResourceDefinition":
        spec = review.current["spec"]
        return sources.all(key_for(spec["names"]["kind"], f"{spec['group']}/{spec['versions'][0]['name']}"))
    return ()


def _is_protected(obj: Object) -> bool:
    return meta.labels_of(obj).get(LABEL) == ALWAYS
