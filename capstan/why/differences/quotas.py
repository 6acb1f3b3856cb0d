"""Says whether a quota has room, and finds the pods that fill it only because their kubelets are silent."""

from collections.abc import Sequence

from capstan.why.answer import Step
from capstan.why.causes import MAX_ALIKE
from capstan.why.chain import Link, derived
from capstan.why.differences.inquiry import Inquiry
from capstan.why.differences.manifest import place_of
from capstan.why.indexes.objects import Object, subject
from capstan.why.states.objects import object_state
from capstan.why.words import title
from cluster.api import meta, quota_usage
from cluster.api.kinds import KINDS


def stuck_in_quota(inquiry: Inquiry, owner: Object, quota: Object) -> list[Link]:
    """Returns why Terminating pods still count, if the quota would admit a further pod of the owner without them."""
    counted = _in_scope(inquiry, owner, quota)
    stuck = [pod for pod in counted if _awaits_kubelet(inquiry, pod)]
    if not stuck:
        return []
    if "spec" not in quota:  # a run has no quotas, but a pod that still counts has the room of its own successor
        stuck = [pod for pod in stuck if _is_of(inquiry, pod, owner) and _is_counted(inquiry, pod)]
    elif not _admits(quota, [*(pod for pod in counted if pod not in stuck), _next_pod(inquiry, owner)]):
        return []
    return [_still_counted(inquiry, pod, quota) for pod in stuck[:MAX_ALIKE]]


def has_room(inquiry: Inquiry, owner: Object, quota: Object) -> bool:
    """Returns whether the quota surely admits a further pod of the owner. A template lacks a LimitRange's defaults."""
    is_known = bool(inquiry.objects.controlled_by(owner, "Pod")) or not inquiry.objects.list("LimitRange")
    return is_known and _admits(quota, [*_in_scope(inquiry, owner, quota), _next_pod(inquiry, owner)])


def _in_scope(inquiry: Inquiry, owner: Object, quota: Object) -> list[Object]:
    pods = inquiry.objects.list("Pod", meta.namespace_of(owner))
    return [pod for pod in pods if quota_usage.matches_scopes(quota, KINDS["Pod"], pod)]


def _waits(inquiry: Inquiry, pod: Object) -> Sequence[Link]:
    return object_state(inquiry.causes, subject(pod), inquiry.at).waits


def _awaits_kubelet(inquiry: Inquiry, pod: Object) -> bool:
    return bool(meta.deleting(pod)) and any(link.step.rule == "awaits-kubelet" for link in _waits(inquiry, pod))


def _is_of(inquiry: Inquiry, pod: Object, owner: Object) -> bool:
    return subject(place_of(inquiry, pod).owner) == subject(place_of(inquiry, owner).owner)


def _is_counted(inquiry: Inquiry, pod: Object) -> bool:
    """A quota counts a Terminating pod for twice its grace period, as `quota_usage.overdue_time` says."""
    deletion = inquiry.causes.indexes.changes.last(subject(pod), meta.revision_of(pod), "deleting")
    grace: float = pod["metadata"].get("deletionGracePeriodSeconds") or 0
    return deletion is not None and inquiry.at < deletion.time + 2 * grace


def _next_pod(inquiry: Inquiry, owner: Object) -> Object:
    """Unlike the template, a pod that exists has the defaults of a LimitRange."""
    template = owner["spec"].get("template") or {"spec": {"containers": []}}
    return max(inquiry.objects.controlled_by(owner, "Pod"), key=meta.revision_of, default=template)


def _admits(quota: Object, pods: Sequence[Object]) -> bool:
    """Returns whether the quota has room for all these pods, in each resource that the last one needs."""
    limits = quota_usage.parse_amounts(quota["spec"].get("hard"))
    usages = [quota_usage.object_usage(KINDS["Pod"], pod) for pod in pods]
    needed = [name for name in limits if usages[-1].get(name)]
    return all(sum(usage.get(name, 0) for usage in usages) <= limits[name] for name in needed)


def _still_counted(inquiry: Inquiry, pod: Object, quota: Object) -> Link:
    text = f"has counted {meta.name_of(pod)}, which stays Terminating, against {title(subject(quota))}"
    step = Step(inquiry.at, "apiserver", text, "counted-in-quota", subject(pod), waits=True)
    return derived(step, _waits(inquiry, pod))
