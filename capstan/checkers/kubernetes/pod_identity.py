"""Identity of pods: no two pods of one name run at the same time, and pods that stay Terminating have a reason.

Source: Kubernetes, "StatefulSets" and "Force Delete StatefulSet Pods" (at most one semantics). Which containers ran
comes from the kubelets' journals, not from the API.
"""

import math
from collections.abc import Iterator, Mapping
from dataclasses import replace

from capstan.checkers.checker import Check, Finding, Needs, nothing_to_check, summarize_proof
from capstan.checkers.fault_windows import explain_faults, fault_end, faults_affecting
from capstan.checkers.grouping import grouped
from capstan.checkers.kubernetes.containers import ContainerRun, container_runs, grace_period
from capstan.checkers.numbers import end_time
from capstan.checkers.object_checks import ObjectCache, describe_object, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta
from cluster.api.views import pod_node
from cluster.base.wording import and_more
from cluster.config import timers


def _check_one_running_pod(run: Run, _: Options) -> Finding:
    name = "one-running-pod-per-identity"
    history = grouped(observer_events(run, "Pod"), lambda event: meta.uid_of(event.object))
    runs: dict[str, list[ContainerRun]] = {}
    found = [container for container in container_runs(run) if container.uid in history]
    if not found:
        return nothing_to_check(name, "journal events about containers of known pods")
    sentences: list[str] = []
    objects: list[list[str]] = []
    hosts: list[str] = []
    explained: list[tuple[str, str]] = []
    for container in found:
        key = meta.key_of(history[container.uid][0].object)
        before = runs.setdefault(key, [])
        other = next((b for b in before if b.uid != container.uid and b.until > container.since), None)
        if other is not None:
            sentences += _explain_overlap(run, key, other, container, history)
            hosts += [other.node, container.node, *_unaware(run, container, history)]
            since = _deletion_time(history[other.uid], container.since)
            faults = faults_affecting(run, other.node, other.since if since is None else since, container.since)
            explained += [(other.node, fault.id) for fault in faults]
            objects += [
                ["Pod", key, str(history[s.uid][-1].object["metadata"]["resourceVersion"])] for s in (other, container)
            ]
        before.append(container)
    finding = summarize_proof(name, sentences, len(found), "containers", {"objects": objects}, hosts)
    return replace(finding, explained=explained)


def _explain_overlap(
    run: Run, key: str, old: ContainerRun, new: ContainerRun, history: Mapping[str, list[ObjectEvent]]
) -> Iterator[str]:
    yield f"pod {key} ran on {old.node} until {end_time(old.until)} and on {new.node} from {new.since:.3f} s"
    deleted = _deletion_time(history[old.uid], new.since)
    if deleted is not None:
        yield f"the pod on {old.node} was deleted at {deleted:.3f} s"
    since = old.since if deleted is None else deleted
    for sentence in explain_faults(run, old.node, since, new.since):
        missed = "" if deleted is None else f", so its kubelet did not see the deletion at {deleted:.1f} s"
        yield f"{sentence}{missed}"
    gone = _deletion_time(history[new.uid], new.since)
    if gone is not None:
        yield f"the pod on {new.node} had already been deleted at {gone:.3f} s, which its kubelet had not seen"
        for name in _unaware(run, new, history):
            yield from explain_faults(run, name, gone, new.since)


def _unaware(run: Run, new: ContainerRun, history: Mapping[str, list[ObjectEvent]]) -> list[str]:
    """Returns the hosts that may have missed the deletion of a pod, if its container was started after that."""
    if _deletion_time(history[new.uid], new.since) is None:
        return []
    return [*_stale_apiservers(run, new.since), *_kubelets(run, new.node)]


def _stale_apiservers(run: Run, at: float) -> list[str]:
    """Apiservers that served stale data or omitted events at that time because of a fault."""
    faults = [f for f in run.strikes if f.did("stale", "events missed")]
    return list(dict.fromkeys(name for f in faults if f.since <= at < fault_end(f, run) for name in f.targets))


def _kubelets(run: Run, node: str | None) -> list[str]:
    return [host for host, machine in run.meta.machines.items() if machine == node and host.startswith("kubelet")]


def _deletion_time(events: list[ObjectEvent], until: float) -> float | None:
    """When the pod was marked for deletion or removed; None if not by `until`."""
    for event in events:
        if event.time <= until and (event.type == "DELETED" or meta.deleting(event.object)):
            return event.time
    return None


def _check_terminating_pods(run: Run, options: Options) -> Finding:
    """A pod that is still Terminating after its grace period must have a known reason: a finalizer, or a node that is
    cut off, stopped or deleted. Pods that were removed late are listed with their reason, but are no violation."""
    name = "terminating-explained"
    objects = ObjectCache()
    marked: dict[str, float] = {}
    late: list[str] = []
    for event in observer_events(run, "Pod", "Node"):
        uid = meta.uid_of(event.object)
        if event.kind == "Pod" and event.type == "DELETED" and uid in marked:
            late += _explain_late_removal(run, objects, event, marked[uid], options["within"])
        objects.apply(event)
        if event.kind == "Pod" and meta.deleting(event.object) and uid not in marked:
            marked[uid] = event.time
    if not (looked_at := len(marked)):
        return nothing_to_check(name, "deleted pods")
    stuck: list[str] = []
    open_until: list[float] = []
    unexplained: list[str] = []
    evidence: list[list[str]] = []
    for pod in objects.by_kind("Pod").values():
        uid = meta.uid_of(pod)
        grace = grace_period(pod)
        since = marked.get(uid, math.inf)
        if run.meta.seconds - since <= grace + options["within"]:
            if uid in marked:
                open_until.append(since + grace + options["within"])
            continue
        head = f"{describe_object(pod)} has been Terminating for {run.meta.seconds - since:.1f} s"
        head += f" (deleted at {since:.1f} s, grace period {grace:g} s)"
        reasons = _termination_blockers(run, objects, pod, since, run.meta.seconds)
        stuck.append(f"{head}: {reasons[0]}" if reasons else f"{head} without a known reason")
        if not reasons:
            unexplained.append(stuck[-1])
            evidence.append(["Pod", meta.key_of(pod), str(pod["metadata"].get("resourceVersion"))])
    figures = {"terminating": float(len(stuck)), "unexplained": float(len(unexplained))}
    if unexplained:
        return Finding(name, "violated", unexplained[0], looked_at, stuck, {"objects": evidence}, figures)
    summary = "no pod is stuck in Terminating"
    if stuck:
        summary = f"{len(stuck)} of {looked_at} deleted pods are stuck in Terminating, each for a known reason"
    if late:
        summary += f"; {late[0]}{and_more(len(late))}"
    figures["stayed"] = float(len(late))
    return Finding(name, "ok", summary, looked_at, [*stuck, *late], {}, figures, open_until=open_until)


def _explain_late_removal(run: Run, objects: ObjectCache, event: ObjectEvent, since: float, within: float) -> list[str]:
    """How long the removal of this pod took, and why if that is known; [] if it was in time."""
    pod, grace = event.object, grace_period(event.object)
    if event.time - since <= grace + within:
        return []
    reasons = _termination_blockers(run, objects, pod, since, event.time)
    why = f": {reasons[0]}" if reasons else ""
    span = f"from {since:.1f} s to {event.time:.1f} s (grace period {grace:g} s)"
    return [f"{describe_object(pod)} was Terminating {span}{why}"]


def _termination_blockers(
    run: Run, objects: ObjectCache, pod: Mapping[str, object], since: float, until: float
) -> list[str]:
    """Why the pod was not removed in that time."""
    node, finalizers = pod_node(pod), meta.finalizers_of(pod)
    unconfirmed = "so no kubelet confirms that its containers have stopped"
    found = [f"it waits for its finalizers {', '.join(finalizers)}"] if finalizers else []
    if node and node not in objects.by_kind("Node"):
        found.append(f"its node {node} was deleted, {unconfirmed}")
    for name in filter(None, dict.fromkeys((node, *_kubelets(run, node)))):
        found += [f"{sentence}, {unconfirmed}" for sentence in explain_faults(run, name, since, until)]
    seen = objects.by_kind("Node").get(node)
    ready = None if seen is None else meta.condition(seen, "Ready")
    if ready is not None and ready.get("status") != "True":
        found.append(f"its node {node} is not Ready ({ready.get('status')}), {unconfirmed}")
    return found


CHECKS: Mapping[str, Check] = {
    "one-running-pod-per-identity": Check(
        "No two pods of the same name run at the same time, on whatever nodes.",
        _check_one_running_pod,
        ("records", "events", "strikes"),
        needs=Needs(kinds=("Pod", "Node"), after="eviction"),
    ),
    "terminating-explained": Check(
        "Every pod that is still Terminating at the end has a known reason, such as a finalizer or a lost node.",
        _check_terminating_pods,
        ("events", "strikes"),
        {"within": Option("duration", "time after the grace period", 2.0, grows_with=timers.SETTLED)},
        needs=Needs(kinds=("Pod", "Node"), time="end", quiet=True),
    ),
}
