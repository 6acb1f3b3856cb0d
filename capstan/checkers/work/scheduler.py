"""Says whether the scheduler had to keep a pod from a node, for each of its filters."""

from collections.abc import Iterator

from capstan.checkers.kubernetes.scheduling import SchedulerView, shared_port
from capstan.checkers.object_checks import Object, observer_events
from capstan.checkers.work.aftermath import Aftermath
from cluster.api import meta, views


def _attempts(seen: Aftermath) -> Iterator[tuple[Object, SchedulerView]]:
    """Yields each pod that got the scheduler's first answer, with the cluster just before that."""
    view, waiting = SchedulerView(), set()
    for event in observer_events(seen.run, "Node", "Pod"):
        uid = meta.uid_of(event.object)
        if event.kind == "Pod" and event.type == "ADDED" and not views.pod_node(event.object):
            waiting.add(uid)
        elif uid in waiting and meta.condition(event.object, "PodScheduled"):
            waiting.remove(uid)
            if seen.has(event.time):
                yield event.object, view
        view.apply(event)


def _candidates(seen: Aftermath) -> Iterator[tuple[Object, Object, list[Object]]]:
    """Yields each such pod with each node and the pods on that."""
    for pod, view in _attempts(seen):
        for name, node in view.objects.by_kind("Node").items():
            yield pod, node, view.pods_on_node(name)


def avoided_taint(seen: Aftermath) -> bool:
    for pod, node, _ in _candidates(seen):
        if views.untolerated_taint(views.taints(node), views.tolerations(pod)):
            return True
    return False


def avoided_deleted_node(seen: Aftermath) -> bool:
    return any(view.deleted_at for _, view in _attempts(seen))


def avoided_unselected_node(seen: Aftermath) -> bool:
    return any(not views.node_matches(pod, node) for pod, node, _ in _candidates(seen))


def avoided_taken_port(seen: Aftermath) -> bool:
    return any(shared_port(pod, other) is not None for pod, _, others in _candidates(seen) for other in others)


def avoided_full_node(seen: Aftermath) -> bool:
    for pod, node, others in _candidates(seen):
        for resource in views.pod_requests(pod):
            requested = sum(views.pod_requests(each).get(resource, 0) for each in (pod, *others))
            if requested > views.node_allocatable(node).get(resource, 0):
                return True
    return False
