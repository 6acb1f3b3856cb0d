"""What is kept of one run: the requests, the lives of the pods, and the fault. A worker process sends it back."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from cluster._experiments.checkers.clients.requests import requests_of
from cluster._experiments.history.record import NEVER
from cluster._experiments.history.run import Contact, Eviction, InjectedFault, ObjectEvent, Run
from cluster._experiments.survival.application import Ref
from cluster._kubernetes.api import meta, views


class Request(NamedTuple):
    """One request that has ended. `failure` is empty if it was answered, and else a `FailureKind`. `status` is
    that of an HTTP answer that was not the expected one."""

    due: float
    end: float
    failure: str = ""
    error: str = ""
    status: int = 0


@dataclass(slots=True)
class PodLife:
    """One pod, as the run's observer saw it. `ended` is when a container ended after its deletion began.
    `killed` has the times at which its kubelet stopped a container of it. It had `finished` when it had succeeded,
    had failed or was gone."""

    name: str
    owner: Ref
    born: float
    node: str = ""
    ip: str = ""
    bound: float = math.inf
    deleted: float = math.inf
    ended: float = math.inf
    finished: float = math.inf
    readiness: list[tuple[float, bool]] = field(default_factory=list)
    restarts: list[float] = field(default_factory=list)
    killed: list[float] = field(default_factory=list)

    def is_serving(self, time: float) -> bool:
        return time < self.deleted and next((ready for at, ready in reversed(self.readiness) if at <= time), False)

    @property
    def ready_since(self) -> float:
        return next((at for at, ready in self.readiness if ready), math.inf)


@dataclass(frozen=True, slots=True)
class Observation:
    """Times are the run's own. The fault began at `since`, and was taken back at `until`.

    With a `problem` the run shows nothing, and `explanation` has the lines of its report. `missed` says that the
    fault found nothing to hit. `nodes` are the workers that it struck, and `noticed` is when one was first seen as
    not ready. `zones` has the zone of each node, and `fast` says that the cluster's own timeouts were divided."""

    problem: str = ""
    explanation: tuple[str, ...] = ()
    requests: Mapping[str, list[Request]] = field(default_factory=dict)
    pods: tuple[PodLife, ...] = ()
    since: float = 0.0
    until: float = math.inf
    missed: bool = False
    nodes: frozenset[str] = frozenset()
    noticed: float = math.inf
    zones: Mapping[str, str] = field(default_factory=dict)
    evictions: tuple[Eviction, ...] = ()
    contacts: tuple[Contact, ...] = ()
    fast: bool = False
    given_up: frozenset[str] = frozenset()
    """The workloads of clients for whose steady answers the run has once waited in vain."""
    left_broken: frozenset[str] = frozenset()
    """Those for which the last wait was in vain, when the fault was over."""

    def pods_by_owner(self) -> dict[Ref, list[PodLife]]:
        found: dict[Ref, list[PodLife]] = {}
        for pod in self.pods:
            found.setdefault(pod.owner, []).append(pod)
        return found


def observe(run: Run) -> Observation:
    faults = run.strikes
    since = min((each.since for each in faults), default=run.meta.seconds)
    zones, noticed = _nodes(run, since)
    waits = _waits_for_answers(run)
    return Observation(
        problem=_problem(run),
        requests=_requests(run),
        pods=_pods(run),
        since=since,
        until=max((each.until or run.meta.seconds for each in faults), default=math.inf),
        missed=not any(each.proof == "confirmed" for each in faults),
        nodes=frozenset(name for each in faults if each.action != "cordon" for name in each.targets if name in zones),
        noticed=noticed,
        zones=zones,
        evictions=tuple(eviction for each in faults for eviction in each.evictions),
        contacts=tuple(each for each in run.contacts if each.source),
        fast=run.meta.profile == "fast",
        given_up=frozenset(name for name, answered in waits if not answered),
        left_broken=frozenset(name for name, answered in dict(waits).items() if not answered),
    )


def _nodes(run: Run, since: float) -> tuple[dict[str, str], float]:
    """Returns the zone of each node, and the first time after `since` at which one was not ready."""
    events = [each for each in run.events if each.kind == "Node"]
    lost = (each.time for each in events if each.time > since and not views.node_ready(each.object))
    return {meta.name_of(each.object): views.node_zone(each.object) for each in events}, min(lost, default=math.inf)


def _waits_for_answers(run: Run) -> list[tuple[str, bool]]:
    asked = ((each.condition, each.outcome) for each in run.moments)
    return [(each.name, outcome == "ok") for each, outcome in asked if each and each.subject == "operations"]


def _pods(run: Run) -> tuple[PodLife, ...]:
    pods: dict[str, PodLife] = {}
    for event in run.events:
        if event.kind == "Pod":
            _follow(pods, event)
        elif event.kind == "Event" and event.object.get("reason") == "Killing":
            if pod := pods.get(event.object["involvedObject"].get("uid", "")):
                pod.killed.append(event.time)
    return tuple(pods.values())


def _problem(run: Run) -> str:
    """Returns why the run shows nothing. A condition that did not come true is no such reason, but a result."""
    if not run.meta.complete:
        return run.meta.problem or "it was interrupted"
    mishaps = (each.text for each in run.moments if each.outcome in ("unknown", "violated") and each.condition is None)
    return next(mishaps, "") or next(filter(None, map(_failure, run.strikes)), "")


def _failure(fault: InjectedFault) -> str:
    if fault.proof == "confirmed" or (fault.may_miss and not fault.error and fault.proof != "out of reach"):
        return ""
    return f"{fault.name}: {fault.error or f'{fault.proof}: {fault.effect}'}"


def _requests(run: Run) -> dict[str, list[Request]]:
    found: dict[str, list[Request]] = {}
    for request in requests_of(run.operations):
        operation = request.operation
        if request.outcome == "ok":
            ended = Request(request.due, operation.end)
        elif (failure := operation.failure) is not None:
            ended = Request(request.due, failure.time, failure.kind, request.error, failure.status)
        elif operation.end < NEVER:  # its client was busy until it was too late
            ended = Request(request.due, operation.end, "timeout", request.error)
        else:
            continue
        found.setdefault(operation.workload, []).append(ended)
    return {name: sorted(requests) for name, requests in found.items()}


def _follow(pods: dict[str, PodLife], event: ObjectEvent) -> None:
    obj, time = event.object, event.time
    pod = pods.get(meta.uid_of(obj))
    if pod is None:
        pod = pods[meta.uid_of(obj)] = PodLife(meta.key_of(obj), _owner(obj), time)
    pod.node, pod.ip = views.pod_node(obj) or pod.node, views.pod_ip(obj) or pod.ip
    pod.bound = min(pod.bound, time) if pod.node else math.inf
    if not pod.readiness or pod.readiness[-1][1] != views.pod_ready(obj):
        pod.readiness.append((time, views.pod_ready(obj)))
    pod.restarts += [time] * (views.pod_restarts(obj) - len(pod.restarts))
    if event.type == "DELETED" or views.pod_terminal(obj):
        pod.finished = min(pod.finished, time)
    if event.type == "DELETED" or meta.deleting(obj):
        pod.deleted = min(pod.deleted, time)
        statuses: Iterable[Mapping[str, Any]] = (obj.get("status") or {}).get("containerStatuses") or ()
        if event.type == "DELETED" or any("terminated" in each["state"] for each in statuses):
            pod.ended = min(pod.ended, time)


def _owner(pod: Mapping[str, Any]) -> Ref:
    namespace, owner = meta.namespace_of(pod), meta.controller_of(pod)
    if owner is None:
        return Ref("Pod", namespace, meta.name_of(pod))
    if owner["kind"] == "ReplicaSet" and (suffix := meta.labels_of(pod).get("pod-template-hash")):
        return Ref("Deployment", namespace, owner["name"].removesuffix(f"-{suffix}"))
    return Ref(owner["kind"], namespace, owner["name"])
