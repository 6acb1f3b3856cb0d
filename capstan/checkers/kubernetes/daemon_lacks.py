"""The times in which a live, eligible node lacked a working pod of a DaemonSet.

A node is live while its machine is on, because its other pods then need the agent, whatever the API says of the node.
The API cannot know what runs on a node that is cut off, so the kubelets' journal says when a container ran."""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import reduce
from typing import NamedTuple

from capstan.checkers.fault_windows import Window, fault_end, in_any_window, machine_of, merge_windows, without_gaps
from capstan.checkers.kubernetes.containers import ContainerRun, container_runs
from capstan.checkers.object_checks import Object, journal_events, observer_events
from capstan.history.fault_table import may_have_removed
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta, views
from cluster.faults.rules import POD

_CONDITIONS = ("not-ready", "unreachable", "unschedulable", "disk-pressure", "memory-pressure", "pid-pressure")
_OF_CONDITIONS = {f"node.kubernetes.io/{name}" for name in _CONDITIONS}
"""These taints say how a node is doing, and not that it is to go without the pod."""


class Lack(NamedTuple):
    daemon_set: Object
    node: str
    since: float
    until: float

    @property
    def seconds(self) -> float:
        return self.until - self.since


def daemon_set_uid(pod: Object) -> str:
    owner = meta.controller_of(pod) or {}
    return str(owner["uid"]) if owner.get("kind") == "DaemonSet" else ""


def lacks(run: Run) -> Iterator[Lack]:
    """Yields each stretch without a pod. One that is not over ends with the run."""
    sets = {meta.uid_of(event.object): event.object for event in observer_events(run, "DaemonSet")}
    covered, off = _covered(run), _machines_off(run)
    machines = {*run.meta.machines.values(), *off}  # only the faults name a worker that has joined and left again
    for (uid, node), changes in _eligibility(run, machines).items():
        owed = _overlap(_while_true(changes), [(0.0, run.meta.seconds)])
        yield from (Lack(sets[uid], node, *each) for each in without_gaps(owed, covered[uid, node] + off[node]))


def _while_true(changes: Sequence[tuple[float, bool]]) -> list[Window]:
    ends = (*(time for time, _ in changes[1:]), math.inf)
    return merge_windows((time, end) for (time, holds), end in zip(changes, ends, strict=False) if holds)


def _overlap(one: Iterable[Window], other: Sequence[Window]) -> list[Window]:
    return [(max(a, c), min(b, d)) for a, b in one for c, d in other if max(a, c) < min(b, d)]


def _machines_off(run: Run) -> dict[str, list[Window]]:
    found: dict[str, list[Window]] = defaultdict(list)
    for fault in run.strikes:
        for effect in fault.effects_of("containers ended", "shut down", "removed"):
            for machine in {machine_of(run, name) for name in effect.targets}:
                found[machine].append((effect.since, effect.until))
    failed = [(fault.since, fault_end(fault, run)) for fault in run.strikes if may_have_removed(fault)]
    for time, host, _, _ in journal_events(run, "crash") if failed else ():
        if host.startswith("kubelet-") and in_any_window(time, failed):
            found[machine_of(run, host)].append((time, math.inf))
    return found


def _eligibility(run: Run, machines: set[str]) -> dict[tuple[str, str], list[tuple[float, bool]]]:
    """Returns for the uid of each DaemonSet and each machine's node when it became eligible, or ceased to be."""
    found: dict[tuple[str, str], list[tuple[float, bool]]] = defaultdict(list)
    templates: dict[str, Object | None] = {}
    nodes: dict[str, Object | None] = {}
    for event in observer_events(run, "Node", "DaemonSet"):
        uid, name, is_gone = meta.uid_of(event.object), meta.name_of(event.object), event.type == "DELETED"
        if event.kind == "Node":
            nodes[name] = event.object if name in machines and not is_gone else None
            pairs = [(each, name) for each in templates]
        else:
            template = None if is_gone or meta.deleting(event.object) else event.object["spec"]["template"]
            pairs = [(uid, each) for each in nodes] if template != templates.get(uid) else []
            templates[uid] = template
        for uid, name in pairs:
            found[uid, name].append((event.time, _is_eligible(templates[uid], nodes[name])))
    return found


def _is_eligible(template: Object | None, node: Object | None) -> bool:
    if template is None or node is None or views.pod_node(template) not in ("", meta.name_of(node)):
        return False
    taints = [taint for taint in views.taints(node) if taint.get("key") not in _OF_CONDITIONS]
    return views.node_matches(template, node) and views.untolerated_taint(taints, views.tolerations(template)) is None


def _covered(run: Run) -> dict[tuple[str, str], list[Window]]:
    """Returns for the uid of each DaemonSet and each node when all containers of one of its pods worked there."""
    histories: dict[str, list[ObjectEvent]] = defaultdict(list)
    for event in observer_events(run, "Pod"):
        if daemon_set_uid(event.object):
            histories[meta.uid_of(event.object)].append(event)
    runs: dict[tuple[str, str], dict[str, ContainerRun]] = defaultdict(dict)
    for each in container_runs(run):
        runs[each.uid, each.name][str(each.attempt)] = each
    pauses = [effect for fault in run.strikes for effect in fault.effects_of("stopped")]
    found: dict[tuple[str, str], list[Window]] = defaultdict(list)
    for uid, events in histories.items():
        pod = events[-1].object
        each_works = (_working(each, events, runs[uid, each["name"]]) for each in views.containers(pod))
        paused = [(each.since, each.until) for each in pauses if POD + meta.key_of(pod) in each.targets]
        found[daemon_set_uid(pod), views.pod_node(pod)] += without_gaps(reduce(_overlap, each_works), paused)
    return found


def _working(container: Object, events: Sequence[ObjectEvent], runs: dict[str, ContainerRun]) -> list[Window]:
    """Returns when a container ran and was ready. Only a probe makes these differ, and only the API has its results.

    Where the journal has no start, as for a container that is older than the run, the API's word counts."""
    attempts = [(event, _ready_attempt(event.object, container["name"])) for event in events]
    has_probe = "readinessProbe" in container or "startupProbe" in container
    found: list[Window] = []
    for attempt in {*runs, *(each for _, each in attempts if each)}:
        if (ran := runs.get(attempt)) is None:
            found += _while_true([(e.time, ready == attempt and e.type != "DELETED") for e, ready in attempts])
            continue
        # A pod that is being deleted is reported as not ready, although it works until its containers end.
        reports = [(e.time, ready == attempt) for e, ready in attempts if not meta.deleting(e.object)]
        found += _overlap(_while_true(reports), [(ran.since, ran.until)]) if has_probe else [(ran.since, ran.until)]
    return found


def _ready_attempt(pod: Object, container: str) -> str:
    """Returns the attempt that the kubelet has reported as ready. The controller of nodes changes only conditions."""
    statuses = (pod.get("status") or {}).get("containerStatuses") or ()
    ready = (each for each in statuses if each["name"] == container and each.get("ready"))
    return next((str(each.get("containerID", "")).rpartition("/")[2] for each in ready), "")
