"""DaemonSets: one pod on each eligible node, and a second one only in a surge or by an old leader's late create."""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from operator import itemgetter
from typing import Any

from capstan.checkers.checker import Check, Finding, Needs, Violation
from capstan.checkers.kubernetes.node_taints import is_evicted_by_taint, taint_periods, tolerated_seconds
from capstan.checkers.kubernetes.scheduling import SchedulerView
from capstan.checkers.object_checks import (
    Object,
    RawWatchEvent,
    ViolationCollector,
    describe_object,
    journal_events,
    observer_events,
)
from capstan.checkers.options import Option, Options
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta, views
from cluster.base.wording import counted
from cluster.config import timers

_LEASE = "kube-controller-manager"
_NOT_READY = "node.kubernetes.io/not-ready"


def _duplicates(events: Iterable[RawWatchEvent]) -> Iterator[list[Object]]:
    """Yields a DaemonSet's pods on a node whenever a further one is created there. That one is the last.

    A pod counts until it has finished or is gone, for the node that it is bound to or that its affinity pins it to."""
    live: dict[tuple[str, str], dict[str, Object]] = {}
    places: dict[str, tuple[str, str]] = {}
    for event in events:
        if event["type"] == "BOOKMARK":
            continue
        pod = event["object"]
        uid, owner, node = meta.uid_of(pod), _daemon_set_uid(pod), _target_node(pod)
        place = places.pop(uid, None)
        if place is not None:
            live[place].pop(uid, None)
        if not owner or not node or views.pod_terminal(pod) or event["type"] == "DELETED":
            continue
        place = places[uid] = (owner, node)
        here = live.setdefault(place, {})
        here[uid] = pod
        if len(here) > 1 and event["type"] == "ADDED":
            yield list(here.values())


def _violation(pods: Sequence[Object]) -> Violation:
    newest, node = pods[-1], _target_node(pods[-1])
    sentence = f"node {node} has {len(pods)} pods of one DaemonSet: {', '.join(map(meta.key_of, pods))}"
    evidence = ((meta.key_of(newest), newest["metadata"]["resourceVersion"]),)
    return Violation("one DaemonSet pod per node", sentence, evidence, (node,))


class _AllowedDuplicates:
    """Says which duplicates of a run Kubernetes could have too. One that is created after `latest` may be left."""

    def __init__(self, run: Run, latest: float) -> None:
        self._latest = latest
        self._surging = {meta.uid_of(e.object) for e in observer_events(run, "DaemonSet") if _has_surge(e.object)}
        self._elections = [
            time
            for time, _, data, _ in journal_events(run, "role")
            if data.get("name") == _LEASE and data.get("role") == "leader"
        ]
        self._in_time = _created_by_lease_holder(run)
        self._created: dict[str, float] = {}
        self._ended: set[str] = set()
        for event in observer_events(run, "Pod", "DaemonSet"):
            self._created.setdefault(meta.uid_of(event.object), event.time)
            if event.type == "DELETED" or meta.deleting(event.object):
                self._ended.add(meta.uid_of(event.object))

    def allows(self, pods: Sequence[Object]) -> bool:
        return self._is_surge(pods) or (any(map(self._may_be_delayed, pods)) and self._is_mended(pods))

    def _is_surge(self, pods: Sequence[Object]) -> bool:
        """An old and a new pod run side by side, and neither waits for one that is being deleted."""
        versions = [meta.labels_of(pod).get("controller-revision-hash") for pod in pods if not meta.deleting(pod)]
        return _daemon_set_uid(pods[-1]) in self._surging and len(versions) == len(set(versions)) <= 2

    def _may_be_delayed(self, pod: Object) -> bool:
        """An old leader's create may take effect late. No creator is recorded if its apiserver had given up by then."""
        if meta.key_of(pod) in self._in_time:
            return False
        since, until = self._created.get(_daemon_set_uid(pod), 0.0), self._created[meta.uid_of(pod)]
        return any(since < time <= until for time in self._elections)

    def _is_mended(self, pods: Sequence[Object]) -> bool:
        left = [pod for pod in pods if meta.uid_of(pod) not in self._ended]
        return len(left) <= 1 or self._created[meta.uid_of(pods[-1])] > self._latest


def _created_by_lease_holder(run: Run) -> set[str]:
    """Returns the keys of the pods whose create took effect while the process that had sent it held the Lease."""
    writes = (data for _, _, data, _ in journal_events(run, "write") if data.get("message"))
    holder: Sequence[object] = ()
    found: set[str] = set()
    for write in sorted(writes, key=itemgetter("revision")):
        process = write["message"][:2]
        if (write["kind"], write["key"]) == ("Lease", f"kube-system/{_LEASE}"):
            holder = process
        elif (write["kind"], write["verb"]) == ("Pod", "create") and process == holder:
            found.add(write["key"])
    return found


def _has_surge(daemon_set: Object) -> bool:
    strategy = daemon_set["spec"].get("updateStrategy") or {}
    surge = (strategy.get("rollingUpdate") or {}).get("maxSurge") or 0
    return strategy.get("type") != "OnDelete" and views.int_or_percent(surge, 1, True) > 0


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
    allowed = _AllowedDuplicates(run, run.meta.seconds - options["within"])
    for duplicate in _duplicates(pods):
        if allowed.allows(duplicate):
            continue
        violation = _violation(duplicate)
        violations.add_violation(violation.sentence, hosts=violation.hosts)
    for pod in _wrongly_evicted(run, pods):
        node = views.pod_node(pod)
        sentence = f"{describe_object(pod)} was evicted from {node}, though it tolerates that node's taints for ever"
        violations.add_violation(sentence, pod, hosts=[node])
    for daemon_set in sets.values():
        for name in _uncovered_nodes(nodes, daemon_set):
            since = max(changed.get(meta.uid_of(daemon_set), 0.0), changed.get(name, 0.0))
            # A node that is still coming up is owed no pod yet, but a longer run might have seen it go without.
            if violations.is_due(since + options["within"], run) and _is_up(nodes, name, daemon_set):
                sentence = (
                    f"{name} has no pod of {describe_object(daemon_set)} at the end ({run.meta.seconds:.1f} s), though "
                    f"the node is Ready and eligible, and neither has changed since {since:.1f} s"
                )
                violations.add_violation(sentence, daemon_set, hosts=[name])
        violations.looked_at += 1
    finding = violations.finding("DaemonSets and their pods")
    seen = {meta.uid_of(event.object) for event in observer_events(run, "DaemonSet")}
    summary = f"holds for {counted(len(seen), 'DaemonSet')} and {counted(len(pods), 'event')} of pods"
    return replace(finding, summary=summary) if finding.outcome == "ok" else finding


def _wrongly_evicted(run: Run, events: Iterable[RawWatchEvent]) -> Iterator[Object]:
    """A DaemonSet's pod stays on a lost node. Its successor would hide an eviction by the end of the run."""
    evicted = {meta.uid_of(e["object"]): e["object"] for e in events if is_evicted_by_taint(e["object"])}
    periods = taint_periods(run) if evicted else {}
    for pod in evicted.values():
        taints = [taint for period in periods.get(views.pod_node(pod), ()) for taint in period.taints]
        if taints and tolerated_seconds(taints, views.tolerations(pod)) == math.inf:
            yield pod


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


def _is_up(nodes: SchedulerView, name: str, daemon_set: Object) -> bool:
    """Returns whether a node is Ready, and no longer keeps the pod off by the taint of a node that is not."""
    node = nodes.objects.by_kind("Node")[name]
    taints = [taint for taint in views.taints(node) if taint.get("key") == _NOT_READY]
    tolerations = views.tolerations(daemon_set["spec"]["template"])
    return views.node_ready(node) and views.untolerated_taint(taints, tolerations) is None


def _uncovered_nodes(nodes: SchedulerView, daemon_set: Object) -> Iterator[str]:
    """Yields the nodes without a pod that are eligible, or will be once they are up."""
    uid = meta.uid_of(daemon_set)
    template: dict[str, Any] = daemon_set["spec"]["template"]
    for name, node in sorted(nodes.objects.by_kind("Node").items()):
        if not views.node_matches(template, node):
            continue
        taints = [t for t in views.taints(node) if t.get("key") not in ("node.kubernetes.io/unschedulable", _NOT_READY)]
        if views.untolerated_taint(taints, views.tolerations(template)) is not None:
            continue
        if not any(_daemon_set_uid(pod) == uid and not meta.deleting(pod) for pod in nodes.pods_on_node(name)):
            yield name


CHECKS: Mapping[str, Check] = {
    "daemonset-coverage": Check(
        "Each eligible node runs one pod of a DaemonSet, and two only with maxSurge or by an old leader's late create.",
        _check_daemonset_coverage,
        ("events", "records"),
        {
            "within": Option(
                "duration", "time that a missing pod may take after the last change", 8.0, grows_with=timers.SETTLED
            )
        },
        needs=Needs(kinds=("Pod", "Node", "DaemonSet"), quiet=True, daemonsets="always", after="lost node"),
    ),
}
