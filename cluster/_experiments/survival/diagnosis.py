"""Finds the causes of a harm. Each rule needs something that the run has shown, and not only a line of a manifest."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from cluster._experiments.survival.application import Ref, Workload, allows_eviction
from cluster._experiments.survival.faults import FAULTS
from cluster._experiments.survival.harm import Harm, since_the_fault
from cluster._experiments.survival.observation import Observation, PodLife, Request
from cluster._experiments.survival.setup import LAG, Setup
from cluster._experiments.survival.staging import HOSTNAME, ZONE_KEYS, node_requirements
from cluster._experiments.survival.trials import Trial, struck

_SLACK = 0.5
"""Seconds by which the observer may see a change later than it happened."""
_STAYING_BEHIND = ("address-resolved-once", "no-reconnect")


class Cause(NamedTuple):
    """`kind` is a key of `mends.CAUSES`. `other` is the dependency, if the cause lies in how `workload` calls it."""

    kind: str
    workload: Ref
    other: Ref | None = None


@dataclass(frozen=True, slots=True)
class _Case:
    """One struck workload in one trial. `failures` are the failed requests that may be its doing."""

    setup: Setup
    seen: Observation
    workload: Workload
    pods: Sequence[PodLife]
    failures: Sequence[Request]

    def serving(self, time: float) -> list[PodLife]:
        return [pod for pod in self.pods if pod.is_serving(time)]

    def fails_in(self, since: float, until: float) -> list[Request]:
        return [each for each in self.failures if each.end >= since and each.due <= until]

    @property
    def leaving(self) -> list[PodLife]:
        return [pod for pod in self.pods if self.seen.since <= pod.deleted <= self.seen.until]

    @property
    def is_emptied(self) -> bool:
        """Whether its last ready pod was deleted before another was ready."""
        return any(not self.serving(pod.deleted) for pod in self.leaving)

    @property
    def is_stuck(self) -> bool:
        """Whether a replacement could not start for as long as the fault lasted."""
        new = (pod for pod in self.pods if self.seen.since < pod.born < self.seen.until - 5.0)
        waiting = [pod for pod in new if pod.ready_since > self.seen.until]
        return any(self.workload.has_claims or pod.bound > self.seen.until for pod in waiting)

    @property
    def has_exclusive_disk(self) -> bool:
        return bool(self.setup.exclusive_claims(self.workload))

    @property
    def volume_flaw(self) -> str:
        return "attached-volume" if self.has_exclusive_disk else "pinned-volume"

    @property
    def readiness(self) -> Mapping[str, object] | None:
        index, _ = self.setup.application.serving_container(self.workload)
        return self.workload.containers[index].get("readinessProbe")

    def asks_for(self, keys: Sequence[str]) -> bool:
        """Returns whether its pods may only run where one of these labels has one value."""
        return any(key in keys and len(values) == 1 for key, values, _ in node_requirements(self.workload.pod))


def _alone(case: _Case) -> list[str]:
    if case.workload.ref.kind == "Pod":
        return ["no-controller"]
    return ["one-replica"] if case.workload.replicas == 1 else []


def _killed(case: _Case) -> list[str]:
    restarted = min((time for pod in case.pods for time in pod.restarts if time >= case.seen.since), default=math.inf)
    too_early = case.readiness is None and case.fails_in(restarted + 1.0, math.inf)
    return _alone(case) or ["no-readiness-probe" if too_early else "crash"]


def _hung(case: _Case) -> list[str]:
    if case.workload.replicas == 1 or case.readiness is None:
        return _alone(case) or ["no-readiness-probe"]
    return ["shallow-probe" if "tcpSocket" in case.readiness else "probe-period"]


def _handed_over(case: _Case) -> Iterator[str]:
    """Yields what went wrong when one pod took over from another, while the proxies were late."""
    early = [pod for pod in case.leaving if pod.ended <= pod.deleted + LAG + _SLACK]
    windows = [(pod.deleted - 0.1, pod.deleted + LAG - 0.1) for pod in early if case.serving(pod.deleted + LAG)]
    if any(case.fails_in(*window) for window in windows):
        yield "no-graceful-shutdown"
    explained = {each for pod in early for each in case.fails_in(pod.deleted - 0.1, pod.deleted + LAG + _SLACK)}
    joined = (pod.ready_since + LAG for pod in case.pods if pod.born >= case.seen.since)
    if case.readiness is None and any(set(case.fails_in(time + 0.2, time + 2.0)) - explained for time in joined):
        yield "no-readiness-probe"


def _deleted(case: _Case) -> list[str]:
    return _alone(case) or list(_handed_over(case))


def _rolled_out(case: _Case) -> list[str]:
    if not case.is_emptied:
        return list(_handed_over(case))
    if case.workload.ref.kind != "Deployment" or case.has_exclusive_disk:  # neither can run a second pod beside it
        return _alone(case)
    return ["recreate" if case.workload.spec["strategy"]["type"] == "Recreate" else "max-unavailable"]


def _placed(case: _Case) -> list[str]:
    """Returns why all its pods were on the nodes that were lost, or nothing if they were not."""
    workload, nodes = case.workload, {pod.node for pod in case.serving(case.seen.since)}
    if not nodes or not nodes <= case.seen.nodes:
        return []
    if workload.replicas > 1:
        if len(nodes) > 1:
            return ["one-zone"]
        return [case.volume_flaw if workload.claim_names and case.is_stuck else "one-node"]
    pins = (
        (case.volume_flaw, workload.has_claims and case.is_stuck),
        ("one-node", bool(workload.pod.get("nodeName")) or case.asks_for((HOSTNAME,))),
        ("one-zone", len(case.seen.nodes) > 1 and case.asks_for(ZONE_KEYS)),
    )
    return [*_alone(case), *(kind for kind, holds in pins if holds)]


def _drained(case: _Case) -> list[str]:
    return _placed(case) or list(_handed_over(case))


def _upgraded(case: _Case) -> list[str]:
    return ["no-disruption-budget"] if case.is_emptied else list(_handed_over(case))


def _lost(case: _Case) -> list[str]:
    return _placed(case) or ["node-timeout"]


_RULES: Mapping[str, Callable[[_Case], list[str]]] = {
    "kill": _killed,
    "hang": _hung,
    "delete": _deleted,
    "rollout": _rolled_out,
    "drain": _drained,
    "upgrade": _upgraded,
    "power": _lost,
    "zone": _lost,
}


class Diagnosis:
    """The causes of the harms of one trial."""

    def __init__(self, setup: Setup, trial: Trial, seen: Observation) -> None:
        self._setup, self._trial, self._seen = setup, trial, seen
        self._application = setup.application
        self._pods = seen.pods_by_owner()
        self._owners = {pod.name: pod.owner for pod in seen.pods}
        self.struck = struck(trial, seen)
        self.blockers = {ref: kinds for ref in self._kept() if (kinds := self._blocking(ref))}
        """The workloads that kept a drain or a rollout from ending, each with the causes of that."""
        self.unfinished = [ref for ref in trial.workloads if trial.fault == "rollout" and self._has_old_pods(ref)]
        """The workloads whose rollout has left old pods, so that their answers show nothing."""
        stuck = (self._case(ref) for ref in self.unfinished)
        self.blockers |= {each.workload.ref: ["attached-volume"] for each in stuck if each.has_exclusive_disk}

    def causes(self, service: Ref, harm: Harm) -> list[Cause]:
        """Returns the causes of a Service's harm, in its own workloads and in those that they call."""
        own = self._application.services[service].workloads
        found = [Cause(kind, ref) for ref in own for kind in self.blockers.get(ref, ())]
        if harm.outcome == "unharmed":
            return found
        for ref in self._setup.needs[service]:
            found += self._of_caller(ref)
            # A caller that stays behind is harmed by that, and not by the short absence of what it calls.
            if self._clients(ref) and any(each.other == ref and each.kind in _STAYING_BEHIND for each in found):
                continue
            if ref in self.struck and self._trial.fault in _RULES and (failures := self._failures(ref, service)):
                found += [Cause(kind, ref) for kind in _RULES[self._trial.fault](self._case(ref, failures))]
        otherwise = {"dns": "needs-dns", "control-plane": "needs-control-plane"}.get(self._trial.fault, "unexplained")
        return list(dict.fromkeys(found)) or [Cause(otherwise, own[0])]

    def _case(self, ref: Ref, failures: Sequence[Request] = ()) -> _Case:
        return _Case(self._setup, self._seen, self._application.workloads[ref], self._pods.get(ref, ()), failures)

    def _has_old_pods(self, ref: Ref) -> bool:
        return any(pod.deleted > self._seen.until + LAG for pod in self._case(ref).serving(self._seen.since))

    def _clients(self, ref: Ref) -> list[str]:
        return [each.name for each in self._application.services_of(ref) if each.ref in self._setup.questions]

    def _failures(self, ref: Ref, otherwise: Ref) -> list[Request]:
        """Returns the failures of a workload's own clients. If they cannot show its harm, those of a caller do."""
        questions = (self._setup.questions.get(each.ref) for each in self._application.services_of(ref))
        can_tell = any(each and (each.sees_hangs or self._trial.fault != "hang") for each in questions)
        names = self._clients(ref) if can_tell else [self._application.services[otherwise].name]
        return [each for name in names for each in since_the_fault(self._seen, name) if each.failure]

    def _kept(self) -> list[Ref]:
        refused = (each.pod for each in self._seen.evictions if not each.evicted and self._trial.fault == "drain")
        return [ref for ref in dict.fromkeys(map(self._owners.get, refused)) if ref in self._application.workloads]

    def _blocking(self, ref: Ref) -> list[str]:
        """A budget that only waits for a replacement that is starting does its job, and blocks nothing."""
        application, case = self._application, self._case(ref)
        budgets = application.budgets(case.workload)
        covered = (
            each for each in application.workloads.values() if budgets and budgets[0] in application.budgets(each)
        )
        if len(budgets) > 1 or (budgets and allows_eviction(budgets[0], sum(each.replicas for each in covered)) < 1):
            return ["blocking-budget"]
        return (_placed(case) or [case.volume_flaw if case.workload.has_claims else "one-node"]) * case.is_stuck

    def _of_caller(self, ref: Ref) -> Iterator[Cause]:
        """Yields what a workload did wrong when something happened to one that it calls."""
        called = sorted(self._setup.calls.get(ref, frozenset()) & self.struck)
        names = self._clients(ref)
        requests = [each for name in names for each in since_the_fault(self._seen, name)]
        if not called or self._trial.fault in ("dns", "control-plane") or not any(each.failure for each in requests):
            return
        if FAULTS[self._trial.fault].withholds:
            yield from (Cause(kind, ref, called[0]) for kind in self._without_dependency(ref, requests))
            return
        for other in called:
            has_recovered = not self._seen.given_up.intersection(self._clients(other))
            if has_recovered and self._seen.given_up.intersection(names):
                yield Cause(self._why_behind(ref, other, is_broken=bool(self._seen.left_broken & {*names})), ref, other)

    def _without_dependency(self, ref: Ref, requests: Sequence[Request]) -> list[str]:
        seen, case, found = self._seen, self._case(ref), []
        pods = [pod for pod in case.pods if pod.deleted > seen.until]
        if case.workload.probes("livenessProbe") and any(time > seen.since for pod in pods for time in pod.killed):
            found.append("liveness-asks-dependency")
        elif any(time > seen.since for pod in pods for time in pod.restarts):
            found.append("ends-without-dependency")
        # Later requests may queue behind these, or end when the dependency is back.
        first = [each.failure == "timeout" for each in requests if 0.2 < each.due - seen.since < 1.5]
        if self._trial.fault == "away" and 2 * sum(first) > len(first):
            found.append("call-without-timeout")
        return found or ["needs-dependency"]

    def _why_behind(self, ref: Ref, other: Ref, *, is_broken: bool) -> str:
        """Returns why a caller went on failing when its dependency answered again."""
        gone = {pod.ip: pod.ended for pod in self._pods.get(other, ()) if pod.ended < math.inf}
        for contact in (each for each in self._seen.contacts if self._owners.get(each.source) == ref):
            if not contact.pod and contact.until > gone.get(contact.address.rpartition(":")[0], math.inf) + 5.0:
                return "address-resolved-once"
        return "no-reconnect" if is_broken else "needs-one-pod"
