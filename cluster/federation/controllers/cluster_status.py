"""Probes a member, and writes its Cluster's status: the condition Ready, its version, its kinds and its resources."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from cluster.api import meta, quantity, views
from cluster.api.kinds import KINDS
from cluster.api.version import RELEASE
from cluster.base.errors import StatusError
from cluster.config.spec import FederationSettings
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import DONE, Action, Ask, Emit, Object, Plan, Update
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers.probe import READY, UNHEALTHY, UNREACHABLE, probe
from cluster.federation.controllers.reconciler import Reconciler, in_member, to_member

_MESSAGES = {
    READY: "the member's apiserver answers, and its store has a quorum",
    UNHEALTHY: "the member's apiserver answers, but cannot read its store",
    UNREACHABLE: "no apiserver of the member answers",
}
_NEVER_REACHED = "no running member of this name has answered yet; `capstan federation status` lists the members"
_SUMMED_UP = _NODES, _PODS, _DEFINITIONS = tuple(map(in_member, ("Node", "Pod", "CustomResourceDefinition")))


@dataclass(slots=True)
class Probes:
    """The last probe of a member. `since` is when the first of the probes began that all passed or all failed."""

    result: str = ""
    began: float = 0.0
    since: float = 0.0
    reported: bool = True
    on_pass: Callable[[float], None] | None = None

    def record(self, began: float, result: str) -> None:
        if not self.result or (result == READY) != (self.result == READY):
            self.since = began
        self.result, self.began, self.reported = result, began, False
        if result == READY and self.on_pass is not None:
            self.on_pass(began)


def reconciler(settings: FederationSettings, cluster: str, on_pass: Callable[[float], None] | None) -> Reconciler:
    """Returns the controller. It calls `on_pass` with the time at which each probe that passes has begun."""
    keys, work, memory = partial(_keys, cluster), partial(reconcile, settings), partial(Probes, on_pass=on_pass)
    controller = Controller("cluster-status-controller", (names.CLUSTER,), keys, work, memory=memory)
    return Reconciler(controller, lambda kind, obj: _SUMMED_UP)


def reconcile(settings: FederationSettings, view: View, key: str, ctx: Context) -> Plan:
    probes: Probes = ctx.memory
    cluster = view.get(names.CLUSTER, "", key)
    if cluster is None:
        return DONE
    wait = probes.began + settings.status_update - ctx.monotonic if probes.result else 0.0
    if wait <= 0 and probes.reported:

        def record(answers: Sequence[Object | StatusError]) -> Sequence[Action]:
            probes.record(ctx.monotonic, UNREACHABLE if isinstance(answers[0], StatusError) else answers[0]["result"])
            return ()

        return Plan((to_member(Ask((probe,), record)),), requeue_after=0.0)
    probes.reported = True
    return Plan(tuple(_report(settings, view, cluster, probes, ctx.now)), requeue_after=max(wait, 0.0))


def is_settled(settings: FederationSettings, cluster: Object, probes: Probes) -> bool:
    """Returns whether the last probe decides Ready. Only a change between True and False waits for a threshold, and not
    that of a member that has never been Ready."""
    status, lasted = names.readiness(cluster), probes.began - probes.since
    if probes.result != READY:
        return status != "True" or lasted >= settings.failure_threshold
    return status != "False" or not _was_ready(cluster) or lasted >= settings.success_threshold


def _was_ready(cluster: Object) -> bool:
    return "kubernetesVersion" in (cluster.get("status") or {})


def _report(settings: FederationSettings, view: View, cluster: Object, probes: Probes, now: float) -> Iterator[Action]:
    if not is_settled(settings, cluster, probes):
        return
    old, passed = cluster.get("status") or {}, probes.result == READY
    summary: Object = {}
    if passed and all(map(view.last_sync_revision, _SUMMED_UP)):
        summary = summarize(view.list(_NODES), view.list(_PODS), view.list(_DEFINITIONS))
    elif passed and not _was_ready(cluster):
        return  # the scheduler needs the summary of a Ready member, and the lists bring this key back
    message = _NEVER_REACHED if probes.result == UNREACHABLE and not _was_ready(cluster) else _MESSAGES[probes.result]
    ready = "Ready", str(passed), probes.result, message, meta.timestamp(now)
    status = {**old, **summary, "conditions": meta.set_condition(old.get("conditions") or (), *ready)}
    if status != old:
        yield Update({**cluster, "status": status}, "status")
    if names.readiness(cluster) != str(passed):
        yield Emit(cluster, "Normal" if passed else "Warning", probes.result, message)


def summarize(nodes: Sequence[Object], pods: Sequence[Object], definitions: Sequence[Object]) -> Object:
    """Returns the fields of a Cluster's status that describe what its member has."""
    active = [pod for pod in pods if not views.pod_terminal(pod)]
    resources = {
        "allocatable": _total(map(views.node_allocatable, nodes)),
        "allocated": _total({**views.pod_requests(pod), "pods": 1} for pod in active if views.pod_node(pod)),
        "allocating": _total({**views.pod_requests(pod), "pods": 1} for pod in active if not views.pod_node(pod)),
    }
    return {
        "kubernetesVersion": RELEASE,
        "apiEnablements": _enablements(definitions),
        "nodeSummary": {"totalNum": len(nodes), "readyNum": sum(map(views.node_ready, nodes))},
        "resourceSummary": {part: amounts for part, amounts in resources.items() if amounts},
    }


def _total(amounts: Iterable[dict[str, int]]) -> dict[str, str]:
    total: Counter[str] = Counter()
    for each in amounts:
        total.update(each)
    return {name: quantity.format_resource(name, number) for name, number in sorted(total.items()) if number}


def _enablements(definitions: Sequence[Object]) -> list[Object]:
    """Returns the kinds that a member serves. Its built-in kinds are the hub's, since one program runs both."""
    served = [(kind.api_version, kind.plural, kind.kind) for kind in KINDS.values()]
    for definition in definitions:
        spec = definition["spec"]
        if (meta.condition(definition, "Established") or {}).get("status") == "True":
            versions = (f"{spec['group']}/{each['name']}" for each in spec["versions"] if each.get("served"))
            served += [(version, spec["names"]["plural"], spec["names"]["kind"]) for version in versions]
    groups: dict[str, list[Object]] = {}
    for version, plural, kind in sorted(served):
        groups.setdefault(version, []).append({"name": plural, "kind": kind})
    return [{"groupVersion": version, "resources": resources} for version, resources in groups.items()]


def _keys(cluster: str, view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    """Changes of pods and nodes wait for the next probe, so that a rollout does not write the Cluster for each pod."""
    if kind == _DEFINITIONS or (
        kind == names.CLUSTER and meta.name_of(new or {}) == cluster and fields_changed(old, new, "status.conditions")
    ):
        yield cluster
