"""Says whether the timeline of a run gave a mechanism of the scheduler, a kubelet, a proxy or an apiserver any work.

People add these checks to experiments on other things. A control without an occasion would hold, and make such an
experiment unknown. Each function gets the run of one cluster.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from cluster._experiments.checkers.checker import Check
from cluster._experiments.checkers.kubernetes.containers import container_runs
from cluster._experiments.checkers.kubernetes.scheduling import SchedulerView
from cluster._experiments.checkers.lost_hosts import timing_of
from cluster._experiments.checkers.object_checks import Object, journal_events, observer_events
from cluster._experiments.checkers.options import Options
from cluster._experiments.history.run import ObjectEvent, Run
from cluster._kubernetes.api import meta, views
from cluster._world.journal import Record, notes


@dataclass(frozen=True, slots=True)
class Case:
    """A check that has held in a run."""

    run: Run
    check: Check
    options: Options

    @property
    def began(self) -> float:
        """The time from which a control's mechanism is off."""
        return self.run.meta.phases["timeline"][0]

    def events(self, *kinds: str) -> Iterator[ObjectEvent]:
        return (event for event in observer_events(self.run, *kinds) if event.time >= self.began)

    def fails_without_events(self, is_work: Callable[[ObjectEvent], object]) -> bool:
        """Returns whether the check rests on these events of pods in the timeline."""
        events = observer_events(self.run, *self.check.needs.kinds or ())
        kept = tuple(e for e in events if e.kind != "Pod" or e.time < self.began or not is_work(e))
        return self._fails_in(replace(self.run, events=kept))

    def fails_without_notes(self, is_work: Callable[[Record], bool]) -> bool:
        """Returns whether the check rests on these notes of the journal in the timeline."""
        kept = tuple(note for note in notes(self.run.records) if note[0] < self.began or not is_work(note))
        return self._fails_in(replace(self.run, records=kept))

    def _fails_in(self, run: Run) -> bool:
        return self.check.judge(run, self.options).outcome == "violated"


# ── the scheduler ────────────────────────────────────────────────────────────────────────────────────────────


def _attempts(case: Case) -> Iterator[tuple[ObjectEvent, SchedulerView]]:
    """Yields the scheduler's first answer to each pod of the timeline, with the cluster just before it."""
    view, waiting = SchedulerView(), set()
    for event in observer_events(case.run, "Node", "Pod"):
        uid = meta.uid_of(event.object)
        if event.kind == "Pod" and event.type == "ADDED" and not views.pod_node(event.object):
            waiting.add(uid)
        elif uid in waiting and meta.condition(event.object, "PodScheduled"):
            waiting.remove(uid)
            if event.time >= case.began:
                yield event, view
        view.apply(event)


def _candidates(case: Case) -> Iterator[tuple[Object, Object, list[Object]]]:
    """Yields each such pod with each node and the pods on that."""
    for event, view in _attempts(case):
        for name, node in view.objects.by_kind("Node").items():
            yield event.object, node, view.pods_on_node(name)


def _tainted_nodes(case: Case) -> Iterator[Object]:
    for event, view in _attempts(case):
        for name, node in view.objects.by_kind("Node").items():
            taints = view.old_taints(name, event.time - case.options["slack"])
            if views.untolerated_taint(taints, views.tolerations(event.object)):
                yield node


def avoided_taint(case: Case) -> bool:
    return any(_tainted_nodes(case))


def avoided_unready_node(case: Case) -> bool:
    return not all(map(views.node_ready, _tainted_nodes(case)))


def avoided_deleted_node(case: Case) -> bool:
    ages = (event.time - time for event, view in _attempts(case) for time in view.deleted_at.values())
    return any(age > case.options["slack"] for age in ages)


def avoided_unselected_node(case: Case) -> bool:
    return any(not views.node_matches(pod, node) for pod, node, _ in _candidates(case))


def avoided_taken_port(case: Case) -> bool:
    for pod, _, others in _candidates(case):
        taken = [port for other in others for port in views.host_ports(other)]
        if any(views.host_ports_clash(wanted, port) for wanted in views.host_ports(pod) for port in taken):
            return True
    return False


def avoided_full_node(case: Case) -> bool:
    for pod, node, others in _candidates(case):
        for resource in views.pod_requests(pod):
            requested = sum(views.pod_requests(each).get(resource, 0) for each in (pod, *others))
            if requested > views.node_allocatable(node).get(resource, 0):
                return True
    return False


def bound_a_pod(case: Case) -> bool:
    new = {meta.uid_of(event.object) for event, _ in _attempts(case)}
    return case.fails_without_events(lambda e: e.type == "MODIFIED" and meta.uid_of(e.object) in new)


# ── kubelets ─────────────────────────────────────────────────────────────────────────────────────────────────


def adopted_containers(case: Case) -> bool:
    """A container whose pod was deleted meanwhile would not be started again."""
    deleted = {meta.uid_of(e.object) for e in case.events("Pod") if e.type == "DELETED" or meta.deleting(e.object)}
    lists = (data["running"] for time, _, data, _ in journal_events(case.run, "containers") if time >= case.began)
    adopted = {id.partition("/")[0] for running in lists for id in running} - deleted
    pods = _pods(case)
    return any(pods[uid]["spec"].get("restartPolicy") != "Never" for uid in adopted.intersection(pods))


def gave_second_address(case: Case) -> bool:
    with_address = {uid for uid, pod in _pods(case).items() if not pod["spec"].get("hostNetwork")}
    runs = [each for each in container_runs(case.run) if each.uid in with_address]
    new = (each for each in runs if each.since >= case.began and each.attempt == 0)
    return any(a.node == b.node and a.uid != b.uid and b.since < a.since < b.until for a in new for b in runs)


def _removed_by_kubelets(case: Case) -> set[str]:
    """Returns the uids of the pods that were removed after their kubelets had reported the end of their containers."""
    removed = (event.object for event in case.events("Pod") if event.type == "DELETED")
    statuses = {meta.uid_of(pod): pod["status"].get("containerStatuses") or () for pod in removed}
    return {uid for uid, own in statuses.items() if own and not any("running" in each["state"] for each in own)}


def removed_a_pod(case: Case) -> bool:
    removed = _removed_by_kubelets(case)
    return case.fails_without_events(lambda e: e.type == "DELETED" and meta.uid_of(e.object) in removed)


def stopped_an_orphan(case: Case) -> bool:
    """A pod that waits for its kubelet would never be removed, so only the others count."""
    removed = _removed_by_kubelets(case)

    def is_stop(note: Record) -> bool:
        if note[4] == "container" and note[5]["state"] == "exited":
            return note[5]["id"].partition("/")[0] not in removed
        return bool(note[4] == "orphan-removed")

    return case.fails_without_notes(is_stop)


def reported_ready(case: Case) -> bool:
    return case.fails_without_events(lambda event: event.type == "MODIFIED" and views.pod_ready(event.object))


def awaited_a_probe(case: Case) -> bool:
    started = {(each.uid, each.name) for each in container_runs(case.run) if each.since >= case.began}
    containers = (c for uid, pod in _pods(case).items() for c in views.containers(pod) if (uid, c["name"]) in started)
    delays = ((container.get("readinessProbe") or {}).get("initialDelaySeconds", 0) for container in containers)
    return any(delay > timing_of(case.run).pleg_relist for delay in delays)


def let_a_pod_finish(case: Case) -> bool:
    exited = {each.uid for each in container_runs(case.run) if each.code is not None and each.until >= case.began}
    pods = (event.object for event in case.events("Pod") if meta.uid_of(event.object) in exited)
    return any(views.pod_terminal(pod) and not meta.deleting(pod) and "reason" not in pod["status"] for pod in pods)


def backed_off(case: Case) -> bool:
    return any(each.attempt >= 2 and each.since >= case.began for each in container_runs(case.run))


def _pods(case: Case) -> dict[str, Object]:
    return {meta.uid_of(event.object): event.object for event in observer_events(case.run, "Pod")}


# ── proxies and apiservers ───────────────────────────────────────────────────────────────────────────────────


def withdrew_an_endpoint(case: Case) -> bool:
    return case.fails_without_notes(lambda note: bool(note[4] == "endpoints"))


def followed_a_policy(case: Case) -> bool:
    return case.fails_without_notes(lambda note: (note[2], note[4]) == ("proxy-0", "policy"))


def announced_a_deletion(case: Case) -> bool:
    return any(event.object["metadata"].get("deletionGracePeriodSeconds") for event in case.events("Pod"))


def awaited_finalizers(case: Case) -> bool:
    """A finalizer that the deletion itself adds does not count."""
    held: set[str] = set()
    for event in observer_events(case.run):
        uid = meta.uid_of(event.object)
        if not meta.finalizers_of(event.object):
            held.discard(uid)
        elif not meta.deleting(event.object):
            held.add(uid)
        elif uid in held and event.time >= case.began:
            return True
    return False


def resumed_a_watch(case: Case) -> bool:
    watches = Counter(watcher for _, watcher, _, _ in journal_events(case.run, "watched"))
    return any(count > 1 for count in watches.values())
