"""DaemonSets: one pod on each eligible node, and a second one only in a surge or by an old leader's late create."""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from operator import attrgetter, itemgetter

from capstan.checkers.checker import Check, Finding, Needs, Violation
from capstan.checkers.kubernetes.daemon_lacks import daemon_set_uid, lacks
from capstan.checkers.kubernetes.node_taints import is_evicted_by_taint, taint_periods, tolerated_seconds
from capstan.checkers.object_checks import (
    Object,
    RawWatchEvent,
    ViolationCollector,
    describe_object,
    journal_events,
    observer_events,
)
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.api import meta, views
from cluster.base.wording import counted
from cluster.config import timers

_LEASE = "kube-controller-manager"
_WITHIN = 15.0
"""A pod starts in a few seconds, and a readiness probe that comes too early is repeated after 10 s by default."""


def _duplicates(events: Iterable[RawWatchEvent]) -> Iterator[list[Object]]:
    """Yields a DaemonSet's pods on a node whenever a further one is created there. That one is the last.

    A pod counts until it has finished or is gone, for the node that it is bound to or that its affinity pins it to."""
    live: dict[tuple[str, str], dict[str, Object]] = {}
    places: dict[str, tuple[str, str]] = {}
    for event in events:
        if event["type"] == "BOOKMARK":
            continue
        pod = event["object"]
        uid, owner, node = meta.uid_of(pod), daemon_set_uid(pod), _target_node(pod)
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
        return daemon_set_uid(pods[-1]) in self._surging and len(versions) == len(set(versions)) <= 2

    def _may_be_delayed(self, pod: Object) -> bool:
        """An old leader's create may take effect late. No creator is recorded if its apiserver had given up by then."""
        if meta.key_of(pod) in self._in_time:
            return False
        since, until = self._created.get(daemon_set_uid(pod), 0.0), self._created[meta.uid_of(pod)]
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
    """Kubernetes, "DaemonSet": all eligible nodes run a copy of the pod."""
    violations, within = ViolationCollector("daemonset-coverage"), options["within"]
    sets = {meta.uid_of(event.object) for event in observer_events(run, "DaemonSet")}
    pods = [{"type": e.type, "object": e.object} for e in observer_events(run, "Pod") if daemon_set_uid(e.object)]
    found = sorted(lacks(run), key=attrgetter("seconds"), reverse=True)
    violations.looked_at = len(sets) + len(pods)
    for lack in found:
        is_open = lack.until == run.meta.seconds
        if lack.seconds > within:
            sentence = (
                f"{lack.node} was live and had no working pod of {describe_object(lack.daemon_set)} for "
                f"{lack.seconds:.3f} s, from {lack.since:.1f} s to {'the end' if is_open else f'{lack.until:.1f} s'} "
                f"(expected: at most {within:g} s)"
            )
            violations.add_violation(sentence, lack.daemon_set, hosts=[lack.node])
        elif is_open:
            violations.is_due(lack.since + within, run)
    allowed = _AllowedDuplicates(run, run.meta.seconds - within)
    for duplicate in _duplicates(pods):
        if allowed.allows(duplicate):
            continue
        violation = _violation(duplicate)
        violations.add_violation(violation.sentence, hosts=violation.hosts)
    for pod in _wrongly_evicted(run, pods):
        node = views.pod_node(pod)
        sentence = f"{describe_object(pod)} was evicted from {node}, though it tolerates that node's taints for ever"
        violations.add_violation(sentence, pod, hosts=[node])
    finding, longest = violations.finding("DaemonSets and their pods"), found[0].seconds if found else 0.0
    if finding.outcome == "ok":
        summary = f"no live node lacked its pod of {counted(len(sets), 'DaemonSet')} for more than {longest:.3f} s"
        finding = replace(finding, summary=summary)
    return replace(finding, figures={"longest": longest}) if sets else finding


def _wrongly_evicted(run: Run, events: Iterable[RawWatchEvent]) -> Iterator[Object]:
    """A DaemonSet's pod stays on a lost node. An eviction leaves no lack if the node is off meanwhile."""
    evicted = {meta.uid_of(e["object"]): e["object"] for e in events if is_evicted_by_taint(e["object"])}
    periods = taint_periods(run) if evicted else {}
    for pod in evicted.values():
        taints = [taint for period in periods.get(views.pod_node(pod), ()) for taint in period.taints]
        if taints and tolerated_seconds(taints, views.tolerations(pod)) == math.inf:
            yield pod


CHECKS: Mapping[str, Check] = {
    "daemonset-coverage": Check(
        "All through the run each live, eligible node has a working pod of each DaemonSet, and a second one only with "
        "maxSurge or by an old leader's late create.",
        _check_daemonset_coverage,
        ("events", "records", "strikes"),
        {
            "within": Option(
                "duration",
                "the longest time that a node may lack its pod, whatever the cause",
                _WITHIN,
                grows_with=timers.SETTLED,
            )
        },
        needs=Needs(kinds=("Pod", "Node", "DaemonSet"), quiet=True, remembers=True, daemonsets="always"),
    ),
}
