"""EndpointSlices: a ready endpoint is a ready pod on a node that is not lost."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from capstan.checkers.checker import Check, Finding, Located, Needs
from capstan.checkers.fault_windows import Window, without_gaps
from capstan.checkers.kubernetes.manager_timers import manager_outages
from capstan.checkers.object_checks import Object, ObjectCache, ViolationCollector, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.api import meta, views
from cluster.config import timers

SERVICE = "kubernetes.io/service-name"

Endpoint = tuple[str, str]
"""(slice and Service, uid of the pod)"""


@dataclass(slots=True)
class _UnfitEndpoints:
    """Endpoints that are marked ready but should not be: since when, and why."""

    outages: list[Window]
    """The times without a working controller manager. After each it has the whole time limit again."""
    since: dict[Endpoint, tuple[float, Located]] = field(default_factory=dict)
    reported: set[Endpoint] = field(default_factory=set)
    revived: set[str] = field(default_factory=set)
    """The uids of pods that became ready while their node was not. A returning kubelet may report them first."""


def check_endpoints_ready(run: Run, options: Options) -> Finding:
    """Kubernetes, "EndpointSlices", condition ready; and the node lifecycle controller, which marks pods of a lost node
    as not ready."""
    violations, objects = ViolationCollector("no-dead-endpoints"), ObjectCache()
    unfit = _UnfitEndpoints(manager_outages(run))
    for event in observer_events(run, "EndpointSlice", "Pod", "Node"):
        _report_overdue(violations, unfit, event.time, options["within"])
        if event.kind == "Pod" and _turns_ready(event.object, objects):
            unfit.revived.add(meta.uid_of(event.object))
        objects.apply(event)
        violations.looked_at += event.kind == "EndpointSlice" and meta.key_of(event.object) != "default/kubernetes"
        if violations.looked_at or unfit.revived:
            _update_unfit(objects, unfit, event.time)
    _report_overdue(violations, unfit, run.meta.seconds, options["within"])
    return violations.finding("changes of EndpointSlices")


def _turns_ready(pod: Object, objects: ObjectCache) -> bool:
    before = objects.by_kind("Pod").get(meta.key_of(pod))
    return before is not None and not views.pod_ready(before) and views.pod_ready(pod)


def _is_on_lost_node(pod: Object, objects: ObjectCache) -> bool:
    """A node that calls itself not ready is not lost. Its kubelet still says which of its pods are ready."""
    node = objects.by_kind("Node").get(views.pod_node(pod))
    return node is None or (meta.condition(node, "Ready") or {}).get("status") not in ("True", "False")


def _update_unfit(objects: ObjectCache, unfit: _UnfitEndpoints, now: float) -> None:
    pods = {meta.uid_of(pod): pod for pod in objects.by_kind("Pod").values()}
    unfit.revived = {uid for uid in unfit.revived & pods.keys() if _is_on_lost_node(pods[uid], objects)}
    found = {}
    for endpoint, address in _ready_endpoints(objects):
        reason, nodes = _unfit_reason(pods.get(endpoint[1]), objects, unfit.revived)
        if reason:
            found[endpoint] = f"{address} ({reason})", nodes
    unfit.since = {endpoint: unfit.since.get(endpoint, (now, why)) for endpoint, why in found.items()}


def _ready_endpoints(objects: ObjectCache) -> Iterator[tuple[Endpoint, str]]:
    for key, slice in objects.by_kind("EndpointSlice").items():
        for entry in slice.get("endpoints") or ():
            uid = str((entry.get("targetRef") or {}).get("uid") or "")
            if uid and (entry.get("conditions") or {}).get("ready") is not False:
                yield (f"{key} of Service {meta.labels_of(slice).get(SERVICE, '')}", uid), str(entry["addresses"][0])


def _unfit_reason(pod: Object | None, objects: ObjectCache, revived: set[str]) -> Located:
    if pod is None:
        return "the pod does not exist", ()
    if meta.deleting(pod) or not views.pod_ready(pod):
        return f"pod {meta.key_of(pod)} is not ready", ()
    if _is_on_lost_node(pod, objects) and meta.uid_of(pod) not in revived:
        return f"pod {meta.key_of(pod)} is on {views.pod_node(pod)}, which is not Ready", [views.pod_node(pod)]
    return "", ()


def _report_overdue(violations: ViolationCollector, unfit: _UnfitEndpoints, now: float, within: float) -> None:
    for endpoint, (since, (text, nodes)) in unfit.since.items():
        is_overdue = any(end - begin > within for begin, end in without_gaps([(since, now)], unfit.outages))
        if is_overdue and endpoint not in unfit.reported:
            unfit.reported.add(endpoint)
            violations.add_violation(
                f"EndpointSlice {endpoint[0]} listed {text} as ready from {since:.3f} s to {now:.3f} s", hosts=nodes
            )


CHECKS: Mapping[str, Check] = {
    "no-dead-endpoints": Check(
        "No EndpointSlice lists a pod as ready that is not.",
        check_endpoints_ready,
        ("events", "strikes"),
        {
            "within": Option(
                "duration",
                "time that the endpoint may stay ready while a controller manager works",
                3.0,
                grows_with=timers.RECONCILED,
            )
        },
        needs=Needs(kinds=("Pod", "Node", "EndpointSlice", "Lease")),
    ),
}
