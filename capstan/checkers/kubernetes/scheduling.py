"""The scheduler: each binding is checked against the nodes and pods at that moment.

A scheduler works on a cache; the option `slack` is how stale that may be. Source: the filters of Kubernetes' scheduler
framework. A binding is not held to a filter that the pod's profile disables.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from capstan.checkers.checker import Check, CheckFunction, Finding, Needs, Violation, summarize_located
from capstan.checkers.object_checks import (
    Object,
    ObjectCache,
    RawWatchEvent,
    ViolationCollector,
    describe_object,
    observer_events,
)
from capstan.checkers.options import Option, Options
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta, views
from cluster.api.core.volume_views import claims_of, is_bound, reachable_from
from cluster.api.scheduling.configuration import profiles_of
from cluster.api.scheduling.profiles import Profile, scheduler_name
from cluster.api.selectors import from_label_selector
from cluster.config import timers


@dataclass(slots=True)
class SchedulerView:
    """Nodes and pods, and since when each node has had each of its taints, or has not been Ready."""

    objects: ObjectCache = field(default_factory=ObjectCache)
    taints_since: dict[str, dict[tuple[str, str, str], float]] = field(default_factory=dict)
    deleted_at: dict[str, float] = field(default_factory=dict)
    unready_since: dict[str, float] = field(default_factory=dict)

    def apply(self, event: ObjectEvent) -> Object | None:
        """The object before this event; None if it is new."""
        before = self.objects.apply(event)
        if event.kind == "Node":
            name = meta.name_of(event.object)
            if event.type == "DELETED" or views.node_ready(event.object):
                self.unready_since.pop(name, None)
            else:
                self.unready_since.setdefault(name, event.time)
            if event.type == "DELETED":
                self.taints_since.pop(name, None)
                self.deleted_at[name] = event.time
                return before
            self.deleted_at.pop(name, None)
            held = self.taints_since.get(name, {})
            now = [(str(t.get("key")), str(t.get("value") or ""), str(t["effect"])) for t in views.taints(event.object)]
            self.taints_since[name] = {taint: held.get(taint, event.time) for taint in now}
        return before

    def old_taints(self, node: str, before: float) -> list[dict[str, str]]:
        """Taints that the node has had since before that time."""
        held = self.taints_since.get(node, {}).items()
        return [{"key": k, "value": v, "effect": e} for (k, v, e), since in held if since < before]

    def pods_on_node(self, node: str) -> list[Object]:
        """Pods that are bound to the node and have not terminated."""
        pods = self.objects.by_kind("Pod").values()
        return [pod for pod in pods if views.pod_node(pod) == node and not views.pod_terminal(pod)]


def _bindings(run: Run, nodes: SchedulerView, plugin: str = "") -> Iterator[tuple[float, Object, str]]:
    """Yields the time, the pod and the node of each binding, with `nodes` as they were just after it.

    It passes over pods that were created with their nodeName, and those whose profile disables the filter `plugin`."""
    profiles = profiles_of(run.meta.scheduler_config) if plugin else {}
    exempt = {name for name, profile in profiles.items() if not profile.filters_by(plugin)}
    for event in observer_events(run, "Node", "Pod"):
        before, pod = nodes.apply(event), event.object
        if event.kind != "Pod" or event.type == "DELETED" or before is None or scheduler_name(pod) in exempt:
            continue
        if meta.uid_of(before) == meta.uid_of(pod) and not views.pod_node(before) and views.pod_node(pod):
            yield event.time, pod, views.pod_node(pod)


def _report(violations: ViolationCollector, time: float, pod: Object, flaw: str, *shown: Object) -> None:
    node = views.pod_node(pod)
    sentence = f"{describe_object(pod)} was bound to {node} at {time:.3f} s, {flaw}"
    violations.add_violation(sentence, pod, *shown, hosts=[node])


def check_taints(run: Run, options: Options) -> Finding:
    """Kubernetes, "Taints and Tolerations": NoSchedule and NoExecute."""
    violations, nodes = ViolationCollector("taints-respected"), SchedulerView()
    for time, pod, node in _bindings(run, nodes, "TaintToleration"):
        violations.looked_at += 1
        taint = views.untolerated_taint(nodes.old_taints(node, time - options["slack"]), views.tolerations(pod))
        if taint is not None:
            since = nodes.taints_since[node][taint["key"], str(taint.get("value") or ""), taint["effect"]]
            flaw = f"but does not tolerate the node's taint {taint['key']}:{taint['effect']}, set at {since:.3f} s"
            _report(violations, time, pod, flaw)
    return violations.finding("bindings")


def check_node_affinity(run: Run, options: Options) -> Finding:
    """Kubernetes, "Assigning Pods to Nodes": nodeSelector and required node affinity."""
    violations, nodes = ViolationCollector("placed-as-asked"), SchedulerView()
    for time, pod, name in _bindings(run, nodes, "NodeAffinity"):
        node = nodes.objects.by_kind("Node").get(name)
        if node is None:
            continue
        violations.looked_at += 1
        if not views.node_matches(pod, node):
            selector = pod["spec"].get("nodeSelector")
            required = f"nodeSelector {selector}" if selector else "required node affinity"
            flaw = f"whose labels {meta.labels_of(node)} do not match the pod's {required}"
            _report(violations, time, pod, flaw, node)
    return violations.finding("bindings")


def check_node_exists(run: Run, options: Options) -> Finding:
    """Kubernetes' scheduler cache: deleted nodes leave it."""
    violations, nodes = ViolationCollector("bound-to-what-is"), SchedulerView()
    for time, pod, node in _bindings(run, nodes):
        violations.looked_at += 1
        gone = nodes.deleted_at.get(node)
        if node not in nodes.objects.by_kind("Node") and (gone is None or gone < time - options["slack"]):
            why = "did not exist" if gone is None else f"was deleted at {gone:.3f} s"
            _report(violations, time, pod, f"but that node {why}")
    return violations.finding("bindings")


def shared_port(pod: Object, other: Object) -> int | None:
    """Returns the first of a pod's host ports that clashes with one of the other pod."""
    clashes = (a for a in views.host_ports(pod) for b in views.host_ports(other) if views.host_ports_clash(a, b))
    return next((port for _, _, port in clashes), None)


def check_host_ports(run: Run, _: Options) -> Finding:
    """Kubernetes, filter NodePorts."""
    violations, nodes = ViolationCollector("ports-distinct"), SchedulerView()
    for time, pod, node in _bindings(run, nodes, "NodePorts"):
        if not views.host_ports(pod):
            continue
        violations.looked_at += 1
        for other in nodes.pods_on_node(node):
            if (port := shared_port(pod, other)) is not None and meta.uid_of(other) != meta.uid_of(pod):
                _report(violations, time, pod, f"where host port {port} is in use by {describe_object(other)}", other)
    return violations.finding("bindings of pods with host ports")


def check_resources_fit(run: Run, _: Options) -> Finding:
    """Kubernetes, filter NodeResourcesFit: the requests of a node's pods are within its allocatable resources."""
    violations, nodes = ViolationCollector("no-overcommit"), SchedulerView()
    for time, pod, name in _bindings(run, nodes, "NodeResourcesFit"):
        node = nodes.objects.by_kind("Node").get(name)
        if node is None:
            continue
        violations.looked_at += 1
        here, allocatable = nodes.pods_on_node(name), views.node_allocatable(node)
        for resource in views.pod_requests(pod):
            requested = sum(views.pod_requests(other).get(resource, 0) for other in here)
            if requested > (most := allocatable.get(resource, 0)):
                unit = "m" if resource == "cpu" else ""
                amounts = f"{requested}{unit} of {resource}, of which {most}{unit} are allocatable"
                _report(violations, time, pod, f"whose {len(here)} pods then request {amounts}", node)
    return violations.finding("bindings")


_NOT_READY = (
    {"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"},
    {"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"},
)


def check_node_ready(run: Run, options: Options) -> Finding:
    """Kubernetes, "Taint Nodes by Condition"."""
    violations, nodes = ViolationCollector("nothing-new-on-not-ready-nodes"), SchedulerView()
    for time, pod, node in _bindings(run, nodes, "TaintToleration"):
        violations.looked_at += 1
        since = nodes.unready_since.get(node, time)
        if since < time - options["slack"] and views.untolerated_taint(_NOT_READY, views.tolerations(pod)):
            _report(violations, time, pod, f"but that node has not been Ready since {since:.3f} s")
    return violations.finding("bindings")


def check_pending_pods(run: Run, options: Options) -> Finding:
    """Finds pods that are unscheduled at the end of the run, though a node has had room for them for some time."""
    violations, nodes = ViolationCollector("scheduled-if-it-fits"), SchedulerView()
    changed: dict[str, float] = {}
    for event in observer_events(run, "Node", "Pod", "PersistentVolumeClaim", "PersistentVolume"):
        before = nodes.apply(event)
        if event.kind not in ("Node", "Pod"):
            changed[meta.uid_of(event.object)] = event.time
            continue
        for obj in (before, event.object):
            name = meta.name_of(event.object) if event.kind == "Node" else views.pod_node(obj or {})
            if name and (event.kind == "Pod" or _scheduling_state(before) != _scheduling_state(event.object)):
                changed[name] = event.time
        if event.kind == "Pod" and event.type == "ADDED":
            changed[meta.uid_of(event.object)] = event.time
    undecided, profiles = [], profiles_of(run.meta.scheduler_config)
    for pod in nodes.objects.by_kind("Pod").values():
        violations.looked_at += 1
        profile = profiles.get(scheduler_name(pod))
        if profile is None or not _is_pending(pod):
            continue
        claims = _claims(pod, nodes.objects)
        if claims is None:
            continue
        volumes = [volume for claim in claims if (volume := _volume(claim, nodes.objects))]
        room = [
            n
            for n in nodes.objects.by_kind("Node").values()
            if _fits(pod, n, nodes, profile) and all(reachable_from(v, n) for v in volumes)
        ]
        if not room:
            continue
        room.sort(key=lambda node: changed[meta.name_of(node)])
        since = max(changed[meta.name_of(room[0])], *(changed[meta.uid_of(each)] for each in (pod, *claims, *volumes)))
        if not violations.is_due(since + options["within"], run):
            continue
        sentence = (
            f"{describe_object(pod)} has been unscheduled since {changed[meta.uid_of(pod)]:.3f} s, though "
            f"{meta.name_of(room[0])} has had room for it since {changed[meta.name_of(room[0])]:.3f} s"
        )
        if rule := _rule_not_computed(pod, claims, nodes.objects, profile):
            undecided.append(f"{sentence}; this check does not work out whether {rule} keeps it from there")
        else:
            violations.add_violation(sentence, pod, room[0], hosts=[meta.name_of(room[0])])
    if undecided and not violations.violations:
        return Finding(violations.check, "unknown", undecided[0], violations.looked_at, tuple(undecided[1:]))
    return violations.finding("pods at the end")


def _scheduling_state(node: Object | None) -> tuple[object, ...]:
    return () if node is None else (node.get("spec"), meta.labels_of(node), views.node_ready(node))


def _is_pending(pod: Object) -> bool:
    return not views.pod_node(pod) and views.is_pod_active(pod) and not pod["spec"].get("schedulingGates")


def _claims(pod: Object, objects: ObjectCache) -> list[Object] | None:
    """Returns the pod's claims, or None if one is missing or being deleted, so that the pod has to wait."""
    known = objects.by_kind("PersistentVolumeClaim")
    found = [known.get(f"{meta.namespace_of(pod)}/{use.claim}") for use in claims_of(pod)]
    usable = [claim for claim in found if claim is not None and not meta.deleting(claim)]
    return usable if len(usable) == len(found) else None


def _volume(claim: Object, objects: ObjectCache) -> Object | None:
    return objects.by_kind("PersistentVolume").get(claim["spec"]["volumeName"]) if is_bound(claim) else None


def _required_terms(pod: Object, kind: str) -> list[Object]:
    affinity = (pod["spec"].get("affinity") or {}).get(kind) or {}
    return list(affinity.get("requiredDuringSchedulingIgnoredDuringExecution") or ())


def _rule_not_computed(pod: Object, claims: Iterable[Object], objects: ObjectCache, profile: Profile) -> str:
    """Returns the name of a rule that `_fits` leaves out and that may keep this pod waiting, or "" if none applies."""
    affinity = profile.filters_by("InterPodAffinity")
    if affinity and (_required_terms(pod, "podAffinity") or _required_terms(pod, "podAntiAffinity")):
        return "its required pod affinity or anti-affinity"
    spread = pod["spec"].get("topologySpreadConstraints") or ()
    if profile.filters_by("PodTopologySpread") and any(
        each.get("whenUnsatisfiable") != "ScheduleAnyway" for each in spread
    ):
        return "its topology spread constraint"
    placed = [each for each in objects.by_kind("Pod").values() if views.pod_node(each) and not views.pod_terminal(each)]
    for other in placed if affinity else ():
        terms = _required_terms(other, "podAntiAffinity")
        if any(from_label_selector(term.get("labelSelector")).matches(meta.labels_of(pod)) for term in terms):
            return f"the anti-affinity of {describe_object(other)}"
    in_use = {f"{meta.namespace_of(other)}/{use.claim}" for other in placed for use in claims_of(other)}
    for claim in claims:
        if _volume(claim, objects) is None:
            return f"its unbound claim {meta.name_of(claim)}"
        if "ReadWriteOncePod" in (claim["spec"].get("accessModes") or ()) and meta.key_of(claim) in in_use:
            return f"the other user of its claim {meta.name_of(claim)}"
    return ""


def _names_nodes(pod: Object) -> bool:
    affinity = (pod["spec"].get("affinity") or {}).get("nodeAffinity") or {}
    terms = (affinity.get("requiredDuringSchedulingIgnoredDuringExecution") or {}).get("nodeSelectorTerms") or ()
    return any(term.get("matchFields") for term in terms)


def _fits(pod: Object, node: Object, nodes: SchedulerView, profile: Profile) -> bool:
    on = profile.filters_by
    if not views.node_ready(node) or (on("NodeUnschedulable") and views.node_unschedulable(node)):
        return False
    if (on("NodeAffinity") or (profile.named_nodes_only and _names_nodes(pod))) and not views.node_matches(pod, node):
        return False
    if on("TaintToleration") and views.untolerated_taint(views.taints(node), views.tolerations(pod)) is not None:
        return False
    here = nodes.pods_on_node(meta.name_of(node))
    if on("NodePorts") and any(shared_port(pod, other) is not None for other in here):
        return False
    if not on("NodeResourcesFit"):
        return True
    room = {**views.node_allocatable(node)}
    for other in (*here, pod):
        for name, amount in {**views.pod_requests(other), "pods": 1}.items():
            room[name] = room.get(name, 0) - amount
    return all(room.get(name, 0) >= 0 for name in {**views.pod_requests(pod), "pods": 1})


def find_rebound_pods(events: Iterable[RawWatchEvent]) -> list[Violation]:
    """Pods whose `spec.nodeName` changed after it was set: it is fixed for the life of a uid."""
    nodes: dict[str, tuple[str, str]] = {}
    violations = []
    for event in events:
        pod = event["object"]
        if event["type"] == "BOOKMARK":
            continue
        node, uid, key = views.pod_node(pod), meta.uid_of(pod), meta.key_of(pod)
        before, revision = nodes.get(uid, ("", ""))
        if before and node != before:
            sentence = f"pod {key} was bound to {before} and then to {node or 'none'}"
            evidence = ((key, revision), (key, pod["metadata"]["resourceVersion"]))
            violations.append(Violation("a pod is bound once", sentence, evidence, (before, node)))
        if node != before:
            nodes[uid] = (node, pod["metadata"]["resourceVersion"])
        if event["type"] == "DELETED":
            nodes.pop(uid, None)
    return violations


def check_bound_once(run: Run, _: Options) -> Finding:
    events = [{"type": event.type, "object": event.object} for event in observer_events(run, "Pod")]
    violations = find_rebound_pods(events)
    evidence = {"objects": [["Pod", *pair] for v in violations for pair in v.evidence]}
    return summarize_located(
        "bound-once", [(v.sentence, v.hosts) for v in violations], len(events), "events of pods", evidence
    )


def _of_bindings(doc: str, judge: CheckFunction, **options: Option) -> Check:
    return Check(doc, judge, EVENTS, options, needs=Needs(kinds=("Pod", "Node")))


_SLACK = Option("duration", "how stale the scheduler's cache may be", 2.0)
EVENTS = ("events",)
CHECKS: Mapping[str, Check] = {
    "bound-once": Check(
        "A pod is bound to a node at most once.", check_bound_once, EVENTS, needs=Needs(kinds=("Pod",))
    ),
    "taints-respected": _of_bindings(
        "Pods are bound only to nodes whose taints they tolerate.", check_taints, slack=_SLACK
    ),
    "placed-as-asked": _of_bindings(
        "Pods are bound only to nodes that match their nodeSelector and required node affinity.",
        check_node_affinity,
        slack=_SLACK,
    ),
    "bound-to-what-is": _of_bindings("Pods are bound only to nodes that exist.", check_node_exists, slack=_SLACK),
    "no-overcommit": _of_bindings(
        "The pods bound to a node request no more than its allocatable resources.", check_resources_fit
    ),
    "nothing-new-on-not-ready-nodes": _of_bindings(
        "No pod is bound to a node that is not Ready, unless it tolerates that.", check_node_ready, slack=_SLACK
    ),
    "ports-distinct": _of_bindings("No two pods on a node use the same host port.", check_host_ports),
    "scheduled-if-it-fits": Check(
        "At the end of the run no pod is unscheduled while a node has room for it.",
        check_pending_pods,
        EVENTS,
        {"within": Option("duration", "time that the scheduler has for it", 8.0, grows_with=timers.SCHEDULED)},
        needs=Needs(kinds=("Pod", "Node", "PersistentVolumeClaim", "PersistentVolume"), time="end", quiet=True),
    ),
}
