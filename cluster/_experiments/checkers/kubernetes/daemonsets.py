"""DaemonSets: one pod on each eligible node, never two."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from cluster._experiments.checkers.checker import Check, Finding, Located, Needs, Violation
from cluster._experiments.checkers.kubernetes.scheduling import SchedulerView
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.checkers.object_checks import (
    Object,
    RawWatchEvent,
    ViolationCollector,
    describe_object,
    observer_events,
)
from cluster._experiments.checkers.options import Option, Options
from cluster._experiments.history.run import ObjectEvent, Run
from cluster._kubernetes.api import meta, views


def find_duplicate_daemon_pods(events: Iterable[RawWatchEvent]) -> list[Violation]:
    """Nodes with two pods of one DaemonSet that have not finished; a pod that is being deleted still counts.

    A pod counts for the node that it is bound to, or to which its required node affinity pins it."""
    live: dict[tuple[str, str], dict[str, str]] = {}
    places: dict[str, tuple[str, str]] = {}
    violations = []
    for event in events:
        if event["type"] == "BOOKMARK":
            continue
        pod = event["object"]
        uid, key, owner, node = meta.uid_of(pod), meta.key_of(pod), _daemon_set_uid(pod), _target_node(pod)
        place = places.pop(uid, None)
        if place is not None:
            live[place].pop(uid, None)
        if not owner or not node or views.pod_terminal(pod) or event["type"] == "DELETED":
            continue
        place = places[uid] = (owner, node)
        here = live.setdefault(place, {})
        here[uid] = key
        if len(here) > 1 and event["type"] == "ADDED":
            sentence = f"node {node} has {len(here)} pods of one DaemonSet: {', '.join(here.values())}"
            evidence = ((key, pod["metadata"]["resourceVersion"]),)
            violations.append(Violation("one DaemonSet pod per node", sentence, evidence, (node,)))
    return violations


def _daemon_set_uid(pod: Object) -> str:
    owner = meta.controller_of(pod) or {}
    return str(owner["uid"]) if owner.get("kind") == "DaemonSet" else ""


def _target_node(pod: Object) -> str:
    if views.pod_node(pod):
        return views.pod_node(pod)
    affinity = (pod.get("spec") or {}).get("affinity", {}).get("nodeAffinity", {})
    required = affinity.get("requiredDuringSchedulingIgnoredDuringExecution", {})
    for term in required.get("nodeSelectorTerms") or ():
        for field in term.get("matchFields") or ():
            if field["key"] == "metadata.name" and field["operator"] == "In" and len(field["values"]) == 1:
                return str(field["values"][0])
    return ""


def _check_daemonset_coverage(run: Run, options: Options) -> Finding:
    """Kubernetes, "DaemonSet": all eligible nodes run a copy of the pod. A missing pod counts at the end of the run, if
    neither the node nor the DaemonSet has changed for `within`."""
    violations, nodes = ViolationCollector("daemonset-coverage"), SchedulerView()
    sets: dict[str, Object] = {}
    changed: dict[str, float] = {}
    pods: list[RawWatchEvent] = []
    for event in observer_events(run, "Node", "Pod", "DaemonSet"):
        if event.kind == "DaemonSet":
            _track_daemon_set(sets, changed, event)
            continue
        before = nodes.apply(event)
        if event.kind == "Node" and (before is None or _eligibility(before) != _eligibility(event.object)):
            changed[meta.name_of(event.object)] = event.time
        elif event.kind == "Pod" and _daemon_set_uid(event.object):
            pods.append({"type": event.type, "object": event.object})
            violations.looked_at += 1
    for violation in find_duplicate_daemon_pods(pods):
        violations.add_violation(violation.sentence, hosts=violation.hosts)
    for daemon_set in sets.values():
        for sentence, hosts in _missing_pods(run, nodes, daemon_set, changed, run.meta.seconds - options["within"]):
            violations.add_violation(sentence, daemon_set, hosts=hosts)
        violations.looked_at += 1
    finding = violations.finding("DaemonSets and their pods")
    seen = {meta.uid_of(event.object) for event in observer_events(run, "DaemonSet")}
    summary = f"holds for {counted(len(seen), 'DaemonSet')} and {counted(len(pods), 'event')} of pods"
    return replace(finding, summary=summary) if finding.outcome == "ok" else finding


def _track_daemon_set(sets: dict[str, Object], changed: dict[str, float], event: ObjectEvent) -> None:
    uid = meta.uid_of(event.object)
    if event.type == "DELETED" or meta.deleting(event.object):
        sets.pop(uid, None)
        return
    known = sets.get(uid)
    if known is None or known.get("spec") != event.object.get("spec"):
        changed[uid] = event.time
    sets[uid] = event.object


def _eligibility(node: Object) -> tuple[object, ...]:
    return (node.get("spec"), meta.labels_of(node), views.node_ready(node))


def _missing_pods(
    run: Run, nodes: SchedulerView, daemon_set: Object, changed: Mapping[str, float], latest: float
) -> Iterator[Located]:
    uid = meta.uid_of(daemon_set)
    template: dict[str, Any] = daemon_set["spec"]["template"]
    for name, node in sorted(nodes.objects.by_kind("Node").items()):
        since = max(changed.get(uid, 0.0), changed.get(name, 0.0))
        if since > latest or not views.node_ready(node) or not views.node_matches(template, node):
            continue
        taints = [t for t in views.taints(node) if t.get("key") != "node.kubernetes.io/unschedulable"]
        if views.untolerated_taint(taints, views.tolerations(template)) is not None:
            continue
        if not any(_daemon_set_uid(pod) == uid and not meta.deleting(pod) for pod in nodes.pods_on_node(name)):
            sentence = (
                f"{name} has no pod of {describe_object(daemon_set)} at the end ({run.meta.seconds:.1f} s), though the "
                f"node is Ready and eligible, and neither has changed since {since:.1f} s"
            )
            yield sentence, [name]


CHECKS: Mapping[str, Check] = {
    "daemonset-coverage": Check(
        "Each eligible node runs one pod of a DaemonSet, never two.",
        _check_daemonset_coverage,
        ("events",),
        {"within": Option("duration", "time that a missing pod may take after the last change", 8.0)},
        needs=Needs(kinds=("Pod", "Node", "DaemonSet")),
    ),
}
