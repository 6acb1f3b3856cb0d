"""Finds the field that has sent a pod to a node which was known to be broken, although another one would have done."""

from collections.abc import Sequence

from capstan.why.chain import Link
from capstan.why.differences.inquiry import Inquiry
from capstan.why.differences.manifest import Place, place_of, root_at
from capstan.why.differences.placement import snapshot_of
from capstan.why.indexes.changes import Write
from capstan.why.indexes.objects import Object, subject
from cluster.api import meta, views
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.pod_filters import PodFilters

_PREFIX = "node.kubernetes.io/"
_LOST = (f"{_PREFIX}not-ready", f"{_PREFIX}unreachable")
_BROKEN = (
    *_LOST,
    *(f"{_PREFIX}{name}-pressure" for name in ("memory", "disk", "pid")),
    f"{_PREFIX}network-unavailable",
)
"""The taints by which the cluster keeps new pods off a node that does not work."""


def route_of(inquiry: Inquiry, pod: Object) -> tuple[Link, list[Link]] | None:
    """Returns the root in that field, and the steps that have put the pod there, as long as the node is in its way."""
    changes, place, node = inquiry.causes.indexes.changes, place_of(inquiry, pod), f"Node/{views.pod_node(pod)}"
    binding = changes.last(subject(pod), meta.revision_of(pod), "bound")
    if binding is None or place.owner["kind"] == "DaemonSet" or views.is_mirror_pod(pod):
        return None
    keys = _lasting_taints(inquiry, pod, node, binding)
    then = inquiry.earlier(binding.time) if keys else None
    was = None if then is None else then.objects.named(node)
    if then is None or was is None:
        return None
    taints = [taint for taint in views.taints(was) if taint["key"] in keys and taint["effect"] == "NoSchedule"]
    spec = {**pod["spec"], "nodeName": ""}
    if binding.touches(("created",)):
        found = (
            _pinned(inquiry, place, pod, binding) if views.untolerated_taint(taints, views.tolerations(pod)) else None
        )
    else:
        found = _tolerated(inquiry, place, pod, taints)
    if found is None or not _fits_elsewhere(then, {**pod, "spec": spec}):
        return None
    # The chain behind these steps says why the pod exists, which is not why it fails.
    return found, [Link(link.key, link.step) for link in inquiry.causes.written(binding)]


def _lasting_taints(inquiry: Inquiry, pod: Object, node: str, binding: Write) -> set[str]:
    """Returns the keys of those that the node had at the binding, and has kept until now or until the pod's end."""
    changes = inquiry.causes.indexes.changes
    first = changes.last(node, binding.change.revision, "taints")
    end = changes.last(subject(pod), meta.revision_of(pod), "ended")
    keys = set(first.change.aspects["taints"] if first else ()).intersection(_BROKEN)
    for write in changes.by_subject[node] if keys else ():
        if binding.time < write.time <= (end.time if end else inquiry.at) and write.touches(("taints", "ready")):
            # The two taints of a lost node take each other's place, and a new leader sets them anew.
            if write.change.aspects.get("ready"):
                keys.difference_update(_LOST)
            keys.intersection_update((*write.change.aspects.get("taints", keys), *_LOST))
    return keys


def _pinned(inquiry: Inquiry, place: Place, pod: Object, binding: Write) -> Link:
    node = views.pod_node(pod)
    text = f"{place} is pinned to {node} by its nodeName"
    siblings = inquiry.causes.indexes.changes.descendants(binding.change.owner, inquiry.at)
    failed = sum(each.value(inquiry.at, "ended") == "Failed" for each in siblings)
    if failed > 1:
        text += f", where {failed} of its pods have failed"
    return root_at(inquiry, place, "spec.nodeName", text, f"Node/{node}")


def _tolerated(inquiry: Inquiry, place: Place, pod: Object, taints: Sequence[Object]) -> Link | None:
    """Admission adds its own tolerations after those of the manifest, and none of them is for these taints."""
    for taint in taints:
        numbers = [number for number, each in enumerate(views.tolerations(pod)) if views.tolerates(each, taint)]
        if numbers:
            field = f"spec.tolerations[{numbers[0]}]" if len(numbers) == 1 else "spec.tolerations"
            key, node = taint["key"].removeprefix(_PREFIX), views.pod_node(pod)
            text = f"{place} tolerates the taint {key}:NoSchedule, so that the scheduler could choose {node}"
            return root_at(inquiry, place, field, text, f"Node/{node}")
    return None


def _fits_elsewhere(then: Inquiry, pod: Object) -> bool:
    snapshot = snapshot_of(then)
    check = PodFilters(PodInfo.of(pod), snapshot)
    sound = (node for node in snapshot.nodes.values() if not any(each["key"] in _BROKEN for each in node.hard_taints))
    return any(not check(node) for node in sound)
