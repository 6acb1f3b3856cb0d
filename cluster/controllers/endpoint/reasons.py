"""Says why an EndpointSlice is written, from the difference between its ready endpoints before and after."""

from cluster.api import meta, views
from cluster.controllers.plan import Action, Create, Delete, Object, Update
from cluster.controllers.reasons import decided, missed, seen
from cluster.controllers.view import View
from cluster.journal.decisions.values import Saw

_NAMED_PODS = 3


def with_reason(view: View, service: Object, write: Action) -> Action:
    """A write that changes no ready endpoint moves no traffic, and gets a reason only if the slice is new or gone."""
    assert isinstance(write, Create | Update | Delete)
    name = write.name if isinstance(write, Delete) else meta.name_of(write.obj)
    before = _ready_pods(view.get("EndpointSlice", meta.namespace_of(service), name) or {})
    after = set() if isinstance(write, Delete) else _ready_pods(write.obj)
    changed = sorted(before - after or after - before)
    if changed:
        pods, is_loss = changed[:_NAMED_PODS], bool(before - after)
        because = dict.fromkeys(_cause(view, service, pod, is_loss=is_loss) for pod in pods)
        rule = "endpoints-removed" if is_loss else "endpoints-added"
        return decided(write, rule, *because, service=meta.name_of(service), pods=pods, count=len(changed))
    if isinstance(write, Update):
        return write
    rule = "slice-created" if isinstance(write, Create) else "slice-deleted"
    return decided(write, rule, seen(service, "created", "spec"), service=meta.name_of(service))


def _ready_pods(endpoint_slice: Object) -> set[str]:
    ready = (each for each in endpoint_slice.get("endpoints") or () if (each.get("conditions") or {}).get("ready"))
    return {(each.get("targetRef") or {}).get("name", "") for each in ready}


def _cause(view: View, service: Object, name: str, *, is_loss: bool) -> Saw:
    pod = view.get("Pod", meta.namespace_of(service), name)
    if pod is None:
        return missed(view, "Pod", meta.namespace_of(service), name)
    if meta.deleting(pod):
        return seen(pod, "deleting")
    if is_loss and not views.pod_ready(pod):
        return seen(pod, "created", "ready", "ended")
    # The pod is selected anew or no longer. The slice was in step with both objects until the later one changed.
    if meta.revision_of(service) > meta.revision_of(pod):
        return seen(service, "created", "spec")
    return seen(pod, "created", "ready", "labels")
