"""Deployments and ReplicaSets: how many pods there may be, and how many must stay available.

A controller works on a cache; the option `slack` is how stale that may be.
"""

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.object_checks import (
    SLACK,
    Object,
    ObjectCache,
    ViolationCollector,
    describe_object,
)
from capstan.checkers.options import Option, Options
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta, views
from cluster.api.selectors import from_workload_selector
from cluster.config import timers


@dataclass(slots=True)
class SlidingWindow:
    """The values that a number had within the last `slack` seconds."""

    slack: float
    values: deque[tuple[float, int]] = field(default_factory=deque)

    def add(self, now: float, value: int) -> None:
        if not self.values or self.values[-1][1] != value:
            self.values.append((now, value))

    def range(self, now: float) -> tuple[int, int]:
        """(least, most), including the value at the beginning of that time."""
        while len(self.values) > 1 and self.values[1][0] < now - self.slack:
            self.values.popleft()
        numbers = [value for _, value in self.values]
        return min(numbers), max(numbers)


def check_replicas_not_exceeded(run: Run, options: Options) -> Finding:
    """Kubernetes' ReplicaSet controller: its expectations keep it from creating pods twice."""
    violations, objects = ViolationCollector("replicas-not-exceeded"), ObjectCache()
    replicas: dict[str, SlidingWindow] = {}
    for event, _before in objects.follow(run, "ReplicaSet", "ReplicationController", "Pod"):
        if event.kind != "Pod":
            if event.type != "DELETED":
                recent = replicas.setdefault(meta.uid_of(event.object), SlidingWindow(options["slack"]))
                recent.add(event.time, _replicas(event.object))
            continue
        owner = meta.controller_of(event.object)
        if event.type != "ADDED" or owner is None or owner["uid"] not in replicas:
            continue
        violations.looked_at += 1
        most = replicas[owner["uid"]].range(event.time)[1]
        active = [pod for pod in _controlled(objects, owner["uid"]) if views.is_pod_active(pod)]
        if len(active) > most:
            violations.add_violation(
                f"{owner['kind']} {owner['name']} (replicas: {most}) had {len(active)} pods at {event.time:.3f} s, "
                f"when it created {meta.name_of(event.object)}",
                event.object,
            )
    return violations.finding("pods created for ReplicaSets")


def check_replicas_reached(run: Run, options: Options) -> Finding:
    """Kubernetes, "ReplicaSet", "ReplicationController" and "StatefulSet". A set with pods that could not be created
    says so in its condition ReplicaFailure; a StatefulSet waits for a pod that is not ready or has not ended."""
    violations, objects = ViolationCollector("replicas-reached"), ObjectCache()
    changed: dict[str, float] = {}
    for event, before in objects.follow(run, *_SETS, "Pod"):
        if event.kind == "Pod" and before is not None and _is_written_off(before):
            continue
        if before is None or event.type == "DELETED" or _wishes(before) != _wishes(event.object):
            reference = meta.controller_of(event.object) if event.kind == "Pod" else None
            changed[reference["uid"] if reference else meta.uid_of(event.object)] = event.time
    for owner in [obj for kind in _SETS for obj in objects.by_kind(kind).values()]:
        uid = meta.uid_of(owner)
        if meta.deleting(owner) or meta.condition(owner, "ReplicaFailure") is not None:
            continue
        if not violations.is_due(changed[uid] + options["within"], run):
            continue
        violations.looked_at += 1
        selected = from_workload_selector(owner["spec"].get("selector"))
        pods = [pod for pod in _controlled(objects, uid) if selected.matches(meta.labels_of(pod))]
        if owner["kind"] == "StatefulSet" and any(meta.deleting(pod) or not views.pod_ready(pod) for pod in pods):
            continue
        active = sum(views.is_pod_active(pod) for pod in pods)
        if active != _replicas(owner):
            violations.add_violation(
                f"{describe_object(owner)} has {active} pods at the end ({run.meta.seconds:.1f} s) instead of "
                f"{_replicas(owner)}, though nothing has changed since {changed[uid]:.1f} s",
                owner,
            )
    return violations.finding(f"sets of replicas that were left alone in the last {options['within']:g} s of the run")


_SETS = ("ReplicaSet", "ReplicationController", "StatefulSet")


def _is_written_off(pod: Object) -> bool:
    """Only a StatefulSet waits for the removal of a deleted pod. The other sets get no new time from it."""
    return meta.deleting(pod) and (meta.controller_of(pod) or {}).get("kind") != "StatefulSet"


def _wishes(obj: Object) -> tuple[object, ...]:
    """What a controller reacts to, without the status."""
    owner = meta.controller_of(obj) or {}
    return (obj["spec"], meta.labels_of(obj), meta.deleting(obj), views.pod_terminal(obj), owner.get("uid"))


def _replicas(obj: Object) -> int:
    replicas = obj["spec"].get("replicas")
    return 1 if replicas is None else int(replicas)


def _controlled(objects: ObjectCache, uid: str, kind: str = "Pod") -> list[Object]:
    return [obj for obj in objects.by_kind(kind).values() if (meta.controller_of(obj) or {}).get("uid") == uid]


def check_rollout_available(run: Run, options: Options) -> Finding:
    """Kubernetes, "Rolling Update Deployment". Checked from the moment when all pods are available, and again from
    there after scaling up, or down during a rollout: that removes pods of all ReplicaSets in proportion, available or
    not (Kubernetes, "Proportional scaling"). A pod that fails, or that someone else deletes, ends the checking in the
    same way, because the controller may act before it knows of that loss."""
    violations, objects = ViolationCollector("rollout-available"), ObjectCache()
    wanted: dict[str, SlidingWindow] = {}
    checking: dict[str, bool] = {}
    for event, before in objects.follow(run, "Deployment", "ReplicaSet", "Pod"):
        for uid, deployment in _deployments(objects).items():
            replicas = _replicas(deployment)
            recent = wanted.setdefault(uid, SlidingWindow(options["slack"]))
            recent.add(event.time, replicas)
            if event.kind == "Deployment" and before is not None and uid == meta.uid_of(before):
                smaller = replicas < _replicas(before) and not _is_rolling_out(objects, uid)
                checking[uid] = checking.get(uid, False) and (smaller or replicas == _replicas(before))
            pods = _pods(objects, uid)
            available = sum(map(_is_available, pods))
            if not checking.get(uid):
                checking[uid] = available >= replicas and sum(map(views.is_pod_active, pods)) <= _most_replicas(
                    deployment
                )
                continue
            violations.looked_at += event.kind == "Pod"
            if event.kind == "Pod" and before is not None and _is_lost(objects, uid, before, event):
                checking[uid] = False
                continue
            least = recent.range(event.time)[0]
            least -= min(_max_unavailable(deployment, least), least)
            if available < least:
                violations.add_violation(
                    f"{describe_object(deployment)} had {available} available pods at {event.time:.3f} s, when "
                    f"{describe_object(event.object)} changed; the rollout must keep {least}",
                    deployment,
                    event.object,
                )
                checking[uid] = False
    return violations.finding("changes of pods of Deployments")


def _is_lost(objects: ObjectCache, uid: str, before: Object, event: ObjectEvent) -> bool:
    """Whether a pod of the Deployment has ceased to be available, although its ReplicaSet had none too many."""
    owner = (meta.controller_of(before) or {}).get("uid")
    replica_set = next((rs for rs in _controlled(objects, uid, "ReplicaSet") if meta.uid_of(rs) == owner), None)
    is_gone = event.type == "DELETED" or bool(meta.deleting(event.object))
    if replica_set is None or not _is_available(before) or (_is_available(event.object) and not is_gone):
        return False
    left = sum(map(views.is_pod_active, _controlled(objects, meta.uid_of(replica_set))))
    return not is_gone or left < _replicas(replica_set)


def _deployments(objects: ObjectCache) -> dict[str, Object]:
    """Deployments with strategy RollingUpdate by uid, without those that are being deleted."""
    found = objects.by_kind("Deployment").values()
    rolling = [d for d in found if (d["spec"].get("strategy") or {}).get("type", "RollingUpdate") == "RollingUpdate"]
    return {meta.uid_of(d): d for d in rolling if not meta.deleting(d)}


def _is_rolling_out(objects: ObjectCache, uid: str) -> bool:
    """Whether more than one ReplicaSet of the Deployment has replicas."""
    return sum(_replicas(rs) > 0 for rs in _controlled(objects, uid, "ReplicaSet")) > 1


def _pods(objects: ObjectCache, uid: str) -> list[Object]:
    return [pod for rs in _controlled(objects, uid, "ReplicaSet") for pod in _controlled(objects, meta.uid_of(rs))]


def _is_available(pod: Object) -> bool:
    return views.is_pod_active(pod) and views.pod_ready(pod)


def _rolling_limit(deployment: Object, name: str, replicas: int) -> int:
    """Returns maxSurge or maxUnavailable in pods. Of a percentage, only the former is rounded up."""
    value = ((deployment["spec"].get("strategy") or {}).get("rollingUpdate") or {}).get(name)
    return views.int_or_percent("25%" if value is None else value, replicas, name == "maxSurge")


def _max_unavailable(deployment: Object, replicas: int) -> int:
    missing = _rolling_limit(deployment, "maxUnavailable", replicas)
    return missing or int(_rolling_limit(deployment, "maxSurge", replicas) == 0)


def _most_replicas(deployment: Object) -> int:
    """Replicas and maxSurge; a Recreate deployment has no surge."""
    replicas = _replicas(deployment)
    recreate = (deployment["spec"].get("strategy") or {}).get("type") == "Recreate"
    return replicas if recreate else replicas + _rolling_limit(deployment, "maxSurge", replicas)


def check_rollout_surge(run: Run, options: Options) -> Finding:
    """Kubernetes, "Rolling Update Deployment"."""
    violations, objects = ViolationCollector("rollout-surge"), ObjectCache()
    allowed: dict[str, list[tuple[float, int]]] = {}
    for event, _before in objects.follow(run, "Deployment", "ReplicaSet"):
        for deployment in objects.by_kind("Deployment").values():
            uid = meta.uid_of(deployment)
            allowed.setdefault(uid, []).append((event.time, _most_replicas(deployment)))
            owned = _controlled(objects, uid, "ReplicaSet")
            if event.kind != "ReplicaSet" or not any(meta.uid_of(rs) == meta.uid_of(event.object) for rs in owned):
                continue
            violations.looked_at += 1
            total = sum(map(_replicas, owned))
            most = max(n for time, n in allowed[uid] if time >= event.time - options["slack"])
            if total > most:
                violations.add_violation(
                    f"the {len(owned)} ReplicaSets of {describe_object(deployment)} ask for {total} pods at "
                    f"{event.time:.3f} s; it may have {most}",
                    deployment,
                    event.object,
                )
    return violations.finding("changes of ReplicaSets of Deployments")


EVENTS = ("events",)
CHECKS: Mapping[str, Check] = {
    "replicas-not-exceeded": Check(
        "A ReplicaSet or ReplicationController never creates more pods than its replicas.",
        check_replicas_not_exceeded,
        EVENTS,
        SLACK,
        needs=Needs(kinds=("Pod", "ReplicaSet", "ReplicationController")),
    ),
    "replicas-reached": Check(
        "At the end each ReplicaSet, ReplicationController and StatefulSet has its number of pods.",
        check_replicas_reached,
        EVENTS,
        {
            "within": Option(
                "duration", "time that the controller has after the last change", 4.0, grows_with=timers.RECONCILED
            )
        },
        needs=Needs(kinds=("Pod", "ReplicaSet", "ReplicationController", "StatefulSet"), time="end", quiet=True),
    ),
    "rollout-surge": Check(
        "During a rollout a Deployment's ReplicaSets ask for at most replicas and maxSurge.",
        check_rollout_surge,
        EVENTS,
        SLACK,
        needs=Needs(kinds=("ReplicaSet", "Deployment")),
    ),
    "rollout-available": Check(
        "A rollout leaves at most maxUnavailable pods missing, unless a fault has taken one away.",
        check_rollout_available,
        EVENTS,
        SLACK,
        needs=Needs(kinds=("Pod", "ReplicaSet", "Deployment")),
    ),
}
