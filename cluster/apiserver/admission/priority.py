"""Priority: a pod's priority comes from its PriorityClass, and at most one class is the default."""

from collections.abc import Mapping

from cluster.api.meta import Object, name_of
from cluster.api.scheduling.validation import SYSTEM_VALUES
from cluster.apiserver.admission.review import CREATE, DELETE, UPDATE, Plugin, Review, Sources

SYSTEM_PRIORITIES: Mapping[str, int] = SYSTEM_VALUES


def compute(review: Review, sources: Sources) -> None:
    if review.kind.kind != "Pod":
        return
    if review.operation == UPDATE:
        _keep_priority(review)
        return
    spec = review.spec()
    name = spec.get("priorityClassName")
    if not name:
        default = _default(sources)
        if default is None:
            _check_given(review, 0, "PreemptLowerPriority", tolerated="Never")
            review.with_spec(priority=0, preemptionPolicy=spec.get("preemptionPolicy") or "PreemptLowerPriority")
            return
        name = name_of(default)
    elif type(name) is not str:
        return
    found = sources.find("PriorityClass", name)
    value = found.get("value") if found is not None else SYSTEM_PRIORITIES.get(name)
    if value is None:
        text = f"no PriorityClass with name {name} was found"
        raise review.forbidden(text, field="spec.priorityClassName", absent=f"PriorityClass/{name}")
    policy = str((found or {}).get("preemptionPolicy") or "PreemptLowerPriority")
    _check_given(review, value, policy)
    review.with_spec(priorityClassName=name, priority=value, preemptionPolicy=policy)


def _check_given(review: Review, value: int, policy: str, tolerated: str | None = None) -> None:
    spec = review.spec()
    given = spec.get("priority")
    if given is not None and given != value:
        raise review.forbidden(
            f"the integer value of priority ({given}) must not be provided in pod spec; priority admission controller "
            f"computed {value} from the given PriorityClass name"
        )
    asked = spec.get("preemptionPolicy")
    if type(asked) is str and asked not in (policy, tolerated):
        raise review.forbidden(
            f"the string value of PreemptionPolicy ({asked}) must not be provided in pod spec; priority admission "
            f"controller computed {policy} from the given PriorityClass name"
        )


def _keep_priority(review: Review) -> None:
    """A pod can be replaced without its priority."""
    had = (review.old or {}).get("spec") or {}
    if review.spec().get("priority") is None and had.get("priority") is not None:
        review.with_spec(priority=had["priority"])


def _default(sources: Sources) -> Object | None:
    """The lowest, should there be several (Kubernetes: getDefaultPriorityClass)."""
    marked = [each for each in sources.all("PriorityClass") if each.get("globalDefault")]
    return min(marked, key=lambda each: (each.get("value", 0), name_of(each)), default=None)


def one_default(review: Review, sources: Sources) -> None:
    if review.kind.kind != "PriorityClass" or not review.current.get("globalDefault"):
        return
    for each in sources.all("PriorityClass"):
        if each.get("globalDefault") and name_of(each) != review.name:
            raise review.forbidden(
                f"PriorityClass {name_of(each)} is already marked as default. Only one default can exist"
            )


def _keep_system_classes(review: Review, sources: Sources) -> None:
    if review.name in SYSTEM_PRIORITIES:
        raise review.forbidden("this is a system priority class and cannot be deleted")


SYSTEM_CLASSES = Plugin("SystemPriorityClasses", {DELETE: ("PriorityClass",)}, validate=_keep_system_classes)
PLUGIN = Plugin(
    "Priority",
    {CREATE: ("Pod", "PriorityClass"), UPDATE: ("Pod", "PriorityClass")},
    mutate=compute,
    validate=one_default,
)
