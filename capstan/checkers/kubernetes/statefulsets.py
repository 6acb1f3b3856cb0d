"""StatefulSets: the order in which their pods are created, and the revision that each new pod gets.

That no two pods of one name run at a time is the check one-running-pod-per-identity (`pod_identity`).
"""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.object_checks import SLACK, Object, ViolationCollector, describe_object, observer_events
from capstan.checkers.options import Options
from capstan.history.run import ObjectEvent, Run
from cluster.api import meta, views

_REVISION = "controller-revision-hash"


@dataclass(slots=True)
class _StatefulSet:
    """`versions`: (time, object). `ready_until`: when the pod with this number was last ready; inf if it is."""

    versions: list[tuple[float, Object]] = field(default_factory=list)
    ready_until: dict[int, float] = field(default_factory=dict)

    def recent(self, now: float, slack: float) -> Iterator[Object]:
        """The versions that a controller may know whose cache is up to `slack` seconds old, newest first."""
        for time, version in reversed(self.versions):
            yield version
            if time < now - slack:
                return


def _new_pods(run: Run) -> Iterator[tuple[ObjectEvent, int, _StatefulSet]]:
    """Each pod that a StatefulSet creates, with its number and the set as it was then."""
    sets: dict[str, _StatefulSet] = {}
    for event in observer_events(run, "StatefulSet", "Pod"):
        if event.kind == "StatefulSet":
            sets.setdefault(meta.uid_of(event.object), _StatefulSet()).versions.append((event.time, event.object))
            continue
        owner = meta.controller_of(event.object)
        number = meta.name_of(event.object).rpartition("-")[2]
        if owner is None or owner["uid"] not in sets or not number.isdigit():
            continue
        found = sets[owner["uid"]]
        if event.type == "ADDED":
            yield event, int(number), found
        alive = event.type != "DELETED" and not meta.deleting(event.object)
        if alive and views.pod_phase(event.object) == "Running" and views.pod_ready(event.object):
            found.ready_until[int(number)] = math.inf
        elif found.ready_until.get(int(number)) == math.inf:
            found.ready_until[int(number)] = event.time


def _first_ordinal(statefulset: Object) -> int:
    return int((statefulset["spec"].get("ordinals") or {}).get("start") or 0)


def _check_order(run: Run, options: Options) -> Finding:
    """Kubernetes, "StatefulSets", Deployment and Scaling Guarantees."""
    violations = ViolationCollector("statefulset-in-order")
    for event, number, found in _new_pods(run):
        statefulset = found.versions[-1][1]
        if statefulset["spec"].get("podManagementPolicy") == "Parallel":
            continue
        violations.looked_at += 1
        first = max(_first_ordinal(version) for version in found.recent(event.time, options["slack"]))
        for lower in range(first, number):
            ready_until = found.ready_until.get(lower, -math.inf)
            if ready_until < event.time - options["slack"]:
                state = "has never been ready" if ready_until < 0 else f"has not been ready since {ready_until:.3f} s"
                violations.add_violation(
                    f"{describe_object(event.object)} was created at {event.time:.3f} s, though "
                    f"{meta.name_of(statefulset)}-{lower} {state}",
                    event.object,
                )
                break
    return violations.finding("pods of StatefulSets that create them in order")


def _check_partition(run: Run, options: Options) -> Finding:
    """Kubernetes, "StatefulSets", Partitioned rolling updates."""
    violations = ViolationCollector("statefulset-partition")
    for event, number, found in _new_pods(run):
        wanted = [_wanted_revision(version, number) for version in found.recent(event.time, options["slack"])]
        if "" in wanted:
            continue
        violations.looked_at += 1
        revision = meta.labels_of(event.object).get(_REVISION, "")
        if revision not in wanted:
            partition = (found.versions[-1][1]["spec"]["updateStrategy"].get("rollingUpdate") or {}).get("partition")
            violations.add_violation(
                f"{describe_object(event.object)} was created at {event.time:.3f} s with revision {revision} instead "
                f"of {wanted[0]}: the partition is {partition}",
                event.object,
            )
    return violations.finding("pods of StatefulSets with a partition")


def _wanted_revision(statefulset: Object, number: int) -> str:
    """The revision of a new pod with this number; "" if the spec alone does not determine it."""
    strategy, status = statefulset["spec"].get("updateStrategy") or {}, statefulset.get("status") or {}
    partition = (strategy.get("rollingUpdate") or {}).get("partition")
    if strategy.get("type") == "OnDelete" or partition is None:
        return ""
    old = number < _first_ordinal(statefulset) + int(partition)
    return str(status.get("currentRevision" if old else "updateRevision") or "")


CHECKS: Mapping[str, Check] = {
    "statefulset-in-order": Check(
        "A StatefulSet creates a pod only when all pods with lower numbers are ready (unless it is Parallel).",
        _check_order,
        ("events",),
        SLACK,
        needs=Needs(kinds=("Pod", "StatefulSet")),
    ),
    "statefulset-partition": Check(
        "During a rollout new pods below the partition have the old revision, all others the new one.",
        _check_partition,
        ("events",),
        SLACK,
        needs=Needs(kinds=("Pod", "StatefulSet")),
    ),
}
