"""Says what each check and each condition rests on, and makes it unknown if one of these grounds is missing.

    subject       There was something to look at.
    start         The run did not fail before its first fault.
    fault         Every entry of the timeline hit something.
    history       The observer missed no change of the kinds that the check reads.
    application   No placeholder or guess ran in place of a container, and policies were enforced.
    client        A workload's own client kept to the protocol, and got answers.
    data          A read of a workload's own client returned a value that was written.

`Grounds.judge` is the only caller of a check's function, and gives it only the kinds of objects that READS names. So
a check cannot rest on more than is said here. In a federation, each cluster has its own observer and so its own
history. The other grounds are those of the whole run.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property

from cluster._base.cluster_names import HUB
from cluster._experiments.checkers import clusters as member_clusters
from cluster._experiments.checkers import own_clients, run_validity
from cluster._experiments.checkers.checker import Check, Finding
from cluster._experiments.checkers.clients.availability import of_these_clients
from cluster._experiments.checkers.clients.requests import requests_of, workload_of
from cluster._experiments.checkers.fault_windows import add_causes, fault_end
from cluster._experiments.checkers.observation import Observation, observation_of
from cluster._experiments.checkers.options import Options
from cluster._experiments.checkers.stand_ins import StandIn, stand_ins, unenforced
from cluster._experiments.history.members import of_cluster
from cluster._experiments.history.record import FINAL_MODE, Operation
from cluster._experiments.history.run import EVENT_SPOOLING, Gap, ObjectEvent, Run, TimelineEvent
from cluster._kubernetes.api.federation import names
from cluster._world.journal import JOURNAL_SPOOLING, notes

_BY_KINDS = {
    "": "created-once finalizers-held status-apart foreground-waits namespaces-emptied garbage-collected "
    "controllers-spare watch-tells-all caches-follow clusters-converge hub-loss-harmless cluster-failover",
    "Pod": "bound-once own-status ready-after-probe restart-policy replicas-over-clusters",
    f"Pod Job {names.BINDING}": "runs-once",
    "Pod Node": "one-running-pod-per-identity terminating-explained ended-with-their-pods deleted-pods-end ready-again "
    "deletion-announced taints-respected placed-as-asked bound-to-what-is no-overcommit ports-distinct "
    "nothing-new-on-not-ready-nodes",
    "Pod Node DaemonSet": "daemonset-coverage",
    "Pod Node EndpointSlice": "no-dead-endpoints proxies-follow",
    "Pod Node Event": "evicted-by-the-rules",
    "Pod Node EndpointSlice Lease Deployment StatefulSet ReplicaSet": "failover",
    "Pod Node PersistentVolumeClaim PersistentVolume": "volumes-settle scheduled-if-it-fits",
    "Pod PersistentVolumeClaim PersistentVolume": "claims-keep-volumes",
    "Pod ReplicaSet ReplicationController": "replicas-not-exceeded",
    "Pod ReplicaSet ReplicationController StatefulSet": "replicas-reached",
    "Pod ReplicaSet Deployment": "rollout-available",
    "Pod StatefulSet": "statefulset-in-order statefulset-partition",
    "Pod Job": "job-pods-counted-once",
    "ReplicaSet Deployment": "rollout-surge",
    "HorizontalPodAutoscaler": "autoscaler-in-bounds autoscaler-shrinks-late",
    "Job CronJob": "cronjob-runs-once",
    "Job": "finished-jobs-expire",
    "Lease": "one-holder-per-lease",
}
READS: Mapping[str, Sequence[str]] = {
    name: kinds.split() for kinds, checks in _BY_KINDS.items() for name in checks.split()
}
"""The kinds whose history each check rests on. An empty list, or no entry for a check of events, means all."""
WITHOUT_HISTORY = ("observer-never-goes-back", "one-writer-per-volume")
"""Checks of events that rest on no history: one judges the observer itself, the other only explains with events."""
AT_THE_END = (
    *("replicas-reached", "volumes-settle", "garbage-collected", "scheduled-if-it-fits", "ready-again"),
    "clusters-converge",
)
"""Checks of the state at the end. A gap that has closed does not matter to them, but the run has to have its end."""
_DURING_FAULTS = ("cluster-failover",)
"""These checks read nothing after the end of the last fault, so a gap that begins later does not matter."""
OF_PODS = ("Pod", "Deployment", "ReplicaSet", "DaemonSet", "StatefulSet", "Job", "EndpointSlice", "Event")
"""Kinds whose state depends on what containers do."""
_OF_CONTAINERS = ("replicas-over-clusters", "runs-once", "cluster-failover")
"""These checks judge how long containers run, which a stand-in may get wrong."""
IN_FLIGHT = 0.25
"""Seconds before a fault in which a request may have left and still fail because of it."""
COULD_NOT_START = "could not start"


class Grounds:
    """The grounds of one run.

    With `misses_expected`, the scenario means a fault to hit nothing. `availability` has the options of each of its
    checks of that name."""

    def __init__(self, run: Run, misses_expected: bool = False, availability: Sequence[Options] = ()) -> None:
        self._recorded = run
        self._availability = availability
        self._missed = None if misses_expected else run_validity.first_missed(run)

    @cached_property
    def run(self) -> Run:
        """The run, in which each condition whose ground is missing is unknown."""
        return replace(self._recorded, moments=tuple(map(self._condition, self._recorded.moments)))

    def judge(self, name: str, check: Check, options: Options) -> Finding:
        """Returns what the check finds, or unknown with the ground that is missing."""
        members = tuple(self._recorded.members)
        kinds = _history_read(name, check, options)
        if why := member_clusters.refusal(options.values.get("cluster", ""), members, kinds or ()):
            return Finding(name, "unknown", why)
        clusters = member_clusters.judged_by(name, options, members, kinds or ())
        if not clusters:
            gap = self._first_gap(name, kinds, self._parts)
            return self._judge(name, check, options, self._whole(kinds), gap)
        findings, idle = {}, []
        for cluster in clusters:
            part, gap = self._parts[cluster], self._first_gap(name, kinds, [cluster])
            seen = part if kinds is None else replace(part, events=self._events(cluster, kinds))
            finding = self._judge(name, check, options, seen, gap)
            if finding.outcome == "unknown" and not finding.looked_at:
                if gap is not None:
                    finding = replace(finding, summary=_describe(gap))
                elif not ("finals" in check.looks_at and part.finals.get("unanswered")):
                    idle.append(cluster)
            # The numbers in evidence count the operations and records of one cluster, and a report has those of all.
            findings[cluster] = replace(finding, evidence={})
        return member_clusters.joined(findings, idle)

    def _judge(self, name: str, check: Check, options: Options, run: Run, gap: Gap | None) -> Finding:
        finding = check.judge(run, options)
        if finding.outcome == "unknown":
            return self._explained(finding, own_clients.judged_by(name, options, run))
        if gap is not None and not (finding.outcome == "violated" and _found_before(gap, finding, check, run, options)):
            return _unknown(finding, _describe(gap))
        why = self._missing(name, options, finding)
        return _unknown(finding, why) if why else add_causes(run, finding)

    def _whole(self, kinds: Sequence[str] | None) -> Run:
        """Returns the run with each cluster's history of these kinds."""
        if kinds is None:
            return self.run
        members = {name: replace(each, events=self._events(name, kinds)) for name, each in self.run.members.items()}
        return replace(self.run, events=self._events(HUB, kinds), members=members)

    def _events(self, cluster: str, kinds: Sequence[str]) -> Sequence[ObjectEvent]:
        events = self._observations[cluster].events
        return EVENT_SPOOLING.select(events, kinds) if kinds else events

    def _first_gap(self, name: str, kinds: Sequence[str] | None, clusters: Iterable[str]) -> Gap | None:
        if kinds is None:
            return None
        gaps = [gap for each in clusters for gap in self._observations[each].gaps if not kinds or gap.kind in kinds]
        if name in _DURING_FAULTS:
            end = max((fault_end(fault, self._recorded) for fault in self._recorded.strikes), default=math.inf)
            gaps = [gap for gap in gaps if gap.since <= end]
        counting = (gap for gap in gaps if name not in AT_THE_END or gap.until == math.inf)
        return min(counting, key=lambda gap: gap.since, default=None)

    def _explained(self, finding: Finding, own: Sequence[str]) -> Finding:
        """Returns an unknown finding, which names the fault of an own client if that is why it had nothing to judge."""
        if not own or finding.looked_at:
            return finding
        why = self.false_start and f"the run {COULD_NOT_START}"
        why = why or self._broken_client(own) or next(filter(None, map(self._never_answered, own)), "")
        why = why or self._idle_client(own, each_kind=True)
        return replace(finding, summary=why or finding.summary)

    def _missing(self, name: str, options: Options, finding: Finding) -> str:
        """Returns the missing ground. A broken promise of the cluster needs no fault, and no application."""
        meta, ok = self._recorded.meta, finding.outcome == "ok"
        measures = name in own_clients.MEASURES and self._asks_pods(options["workload"])
        own = own_clients.judged_by(name, options, self._recorded)
        of_pods = measures or own or name in _OF_CONTAINERS or (name == "failover" and options["workload"])
        expects_effect = name.endswith("failover") or (name == "availability" and options["atMost"] is not None)
        if ok and not finding.looked_at:
            return "there was nothing to look at"
        if name == "term-never-back" and "etcd" in meta.programs.values():
            return "etcd logs a term before it has saved it, so its log does not show whether terms are durable"
        if self.false_start and name != "faults-hit" and (ok or of_pods or name in AT_THE_END):
            return f"the run {COULD_NOT_START}"
        if name in AT_THE_END and not meta.complete:
            return "the run did not reach its end"
        # Only a check that wants no answer at any time, as under a policy, needs no answer before the faults.
        needs_answers = measures and not (expects_effect and options["during"] == "all")
        no_client = self._broken_client(own) or (self._never_answered(options["workload"]) if needs_answers else "")
        if no_client:  # which may be why a fault had nothing to hit
            return self._not_the_application or no_client
        if self._missed is not None and name != "faults-hit" and (ok or expects_effect):
            return run_validity.missed_entry(self._recorded)
        if not of_pods:
            return self._unenforced if name == "policies-follow" else ""
        if self._not_the_application or not ok:
            return self._not_the_application
        return self._idle_client(own, each_kind=not measures) or ("" if measures else self._without_data(own))

    def _without_data(self, workloads: Iterable[str]) -> str:
        return next(filter(None, (own_clients.never_read_back(self._recorded, each) for each in workloads)), "")

    def _broken_client(self, workloads: Iterable[str]) -> str:
        problems = (own_clients.report_of(self._recorded, each).get("problem") for each in workloads)
        return next(filter(None, problems), "")

    def _idle_client(self, workloads: Iterable[str], *, each_kind: bool) -> str:
        sentences = (own_clients.never_done(self._recorded, each, each_kind=each_kind) for each in workloads)
        return next(filter(None, sentences), "")

    def _asks_pods(self, only: str) -> bool:
        """Returns whether pods answer one of the workloads, or the one that `only` names."""
        others = {workload_of(o) for o in self._recorded.operations if not self._of_pods(o)} if only else ()
        return self._recorded.meta.asks_pods and only not in others

    def _of_pods(self, operation: Operation) -> bool:
        return operation.asks_service or operation.workload in self._recorded.meta.own_clients

    def _never_answered(self, only: str) -> str:
        """Returns a sentence if a workload failed before the first fault and was never answered. `only` names one."""
        return next((why for name, why in self._unanswered.items() if only in ("", name)), "")

    @cached_property
    def _unanswered(self) -> dict[str, str]:
        found: dict[str, str] = {}
        run = self._recorded
        first = min((fault.since for fault in run.strikes), default=-math.inf)
        answered = {workload_of(o) for o in run.operations if o.outcome == "ok" and o.mode != FINAL_MODE}
        for operation in run.operations:
            name = workload_of(operation)
            early = self._of_pods(operation) and operation.error and operation.start < first - IN_FLIGHT
            if early and name not in answered:
                text = f"the workload {name} was never answered, not even before the first fault ({operation.error})"
                found.setdefault(name, f"{COULD_NOT_START}: {text}")
        return found

    def _condition(self, moment: TimelineEvent) -> TimelineEvent:
        if moment.outcome not in ("ok", "violated") or not (why := self._missing_of_condition(moment)):
            return moment
        return replace(moment, text=f"{moment.text}: {why}", outcome="unknown")

    def _missing_of_condition(self, moment: TimelineEvent) -> str:
        violated = moment.outcome == "violated"
        if violated and _is_condition(moment):
            if self.false_start:
                return f"the run {COULD_NOT_START}"
            if moment.about == "operations" and (why := self._never_answered(_workload_in(moment))):
                return why
            if self._missed is not None and self._missed.since <= moment.time:
                return run_validity.missed_entry(self._recorded)
        if moment.in_vain:
            # What was awaited in vain is settled by the state at the end, but "never" needs the whole time.
            since = moment.time - (0.0 if violated else moment.in_vain)
            judged = self._recorded.members if moment.cluster == "members" else [moment.cluster or HUB]
            seen = (each for cluster, each in self._observations.items() if cluster in judged)
            for gap in (gap for each in seen for gap in (*each.gaps, *each.delays)):
                if gap.kind == moment.about and gap.since < moment.time and since < gap.until:
                    return _describe(gap)
        if moment.about == "operations" and (why := self._broken_client(self._recorded.meta.own_clients)):
            return why
        of_pods = moment.about in OF_PODS or (moment.about == "operations" and self._recorded.meta.asks_pods)
        return self._not_the_application if of_pods else ""

    @cached_property
    def false_start(self) -> str:
        """What failed before the first fault, or "" if nothing did."""
        run = self._recorded
        if not run.meta.complete and run.meta.phases and "timeline" not in run.meta.phases:
            return run.meta.problem or "it was interrupted"
        if run.meta.problem in (f"{m.place}: {m.text}" for m in run.moments if m.outcome == "violated"):
            return run.meta.problem  # the timeline was stopped there, before its first fault
        first = min((fault.since for fault in run.strikes), default=-math.inf)
        failed = (m for m in run.moments if m.outcome == "violated" and m.time <= first and _is_condition(m))
        return next((f"{moment.place}: {moment.text}" for moment in failed), "")

    @cached_property
    def unjudged_clients(self) -> str:
        """A sentence if a workload was never answered, and no check or condition can say that this is meant."""
        return next((why for name, why in self._unanswered.items() if not self._is_judged(name)), "")

    def _is_judged(self, workload: str) -> bool:
        """Returns whether a check of availability or a condition on operations counts the workload's failures."""
        run = self._recorded
        for moment in run.moments:
            # The other workloads alone can fulfil a condition that only asks for answers.
            of_any_answers = re.search(r"operations (ok|answering) *>", moment.text)
            if moment.about == "operations" and _workload_in(moment) in ("", workload) and not of_any_answers:
                return True
        requests = requests_of(o for o in run.operations if workload_of(o) == workload)
        return any(of_these_clients(run, request, options) for request in requests for options in self._availability)

    @cached_property
    def caveats(self) -> tuple[str, ...]:
        """Sentences about all that was not real in the run, whether or not a check rests on it."""
        return (*(each.sentence for each in self._stand_ins), *filter(None, [self._unenforced]))

    @cached_property
    def _not_the_application(self) -> str:
        for each in self._stand_ins:
            if not each.accepted:
                return f"{each.sentence}; if that is good enough, write `standIns: [{each.image}]` in the scenario"
        return self._unenforced

    @cached_property
    def _recorded_parts(self) -> dict[str, Run]:
        if not self._recorded.members:
            return {HUB: self._recorded}
        # No check reads the records of messages, which are most of a journal and would all have to be renamed.
        run = replace(self._recorded, records=notes(self._recorded.records))
        return {name: of_cluster(run, name) for name in (HUB, *run.members)}

    @cached_property
    def _parts(self) -> dict[str, Run]:
        """The run of each cluster, with the conditions of `run`. A cluster that stands alone counts as a hub."""
        return {name: replace(part, moments=self.run.moments) for name, part in self._recorded_parts.items()}

    @cached_property
    def _observations(self) -> dict[str, Observation]:
        found = {name: observation_of(part) for name, part in self._recorded_parts.items()}
        return {name: each.in_cluster(name) for name, each in found.items()} if self._recorded.members else found

    @cached_property
    def _stand_ins(self) -> list[StandIn]:
        return [
            each if cluster == HUB else replace(each, sentence=f"in {cluster}, {each.sentence}")
            for cluster, part in self._recorded_parts.items()
            for each in stand_ins(part)
        ]

    @cached_property
    def _unenforced(self) -> str:
        return unenforced(self._recorded)


def _history_read(name: str, check: Check, options: Options) -> Sequence[str] | None:
    """Returns the kinds whose history a check rests on. They are empty for all kinds, and None for no history."""
    if "events" not in check.looks_at or name in WITHOUT_HISTORY or (name == "failover" and not options["workload"]):
        return None
    return READS.get(name, ())


def _workload_in(moment: TimelineEvent) -> str:
    """Returns the workload that a condition on operations names, or "" if it counts all."""
    named = re.search(r"operations of (\S+)", moment.text)
    return named[1] if named else ""


def _is_condition(moment: TimelineEvent) -> bool:
    """Returns whether the scenario asked for it. A host that ends by itself is a violation without any ground."""
    return bool(moment.place)


def _found_before(gap: Gap, finding: Finding, check: Check, run: Run, options: Options) -> bool:
    """Returns whether the check finds one of the same violations in the part of the run before the gap."""

    def until_gap(events: Sequence[ObjectEvent]) -> Sequence[ObjectEvent]:
        return EVENT_SPOOLING.derive(events, (event for event in events if event.time < gap.since))

    before = replace(
        run,
        meta=replace(run.meta, seconds=gap.since),
        events=until_gap(run.events),
        members={name: replace(each, events=until_gap(each.events)) for name, each in run.members.items()},
        records=JOURNAL_SPOOLING.derive(
            run.records, (record for record in notes(run.records) if record[0] < gap.since)
        ),
    )
    early = check.judge(before, options)
    return early.outcome == "violated" and (early.because or [early.summary])[0] in (*finding.because, finding.summary)


def _describe(gap: Gap) -> str:
    until = "the end" if gap.until == math.inf else f"{gap.until:.1f} s"
    return f"the observer had a gap in its view of {gap.kind} objects from {gap.since:.1f} s to {until} ({gap.why})"


def _unknown(finding: Finding, why: str) -> Finding:
    because = (f"without regard to that, it would be {finding.outcome}: {finding.summary}", *finding.because)
    return replace(finding, outcome="unknown", summary=why, because=because, evidence={})
