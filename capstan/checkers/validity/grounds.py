"""Makes a check or a condition unknown if one of the grounds that it rests on is missing, which is its gap.

A check declares its grounds in `Check.needs`. `fairness.py` and `daemonset_nodes.py` decide whether the faults were
aimed at its subject, and `risk.py`, `chances.py`, `unmet_cuts.py`, `limits.py` and `successors.py` whether it had a
chance to fail.

`Grounds.judge` is the only caller of a check's function, and gives it only the kinds of objects that it declares. So a
check cannot rest on more than it says. In a federation, each cluster has its own observer and so its own history. The
other grounds are those of the whole run.
"""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from capstan.checkers import clusters as member_clusters
from capstan.checkers.application import Application
from capstan.checkers.checker import COULD_NOT_START, Chances, Check, Finding, PodChoice
from capstan.checkers.clients.availability import of_these_clients
from capstan.checkers.clients.one_workload import operations_read
from capstan.checkers.clients.requests import requests_of, workload_of
from capstan.checkers.crash_points import with_crash_point
from capstan.checkers.fault_windows import add_causes, fault_end
from capstan.checkers.options import Options
from capstan.checkers.validity import chances, fairness, limits, own_clients, run_validity, successors
from capstan.checkers.validity.awaits import passed_too_soon
from capstan.checkers.validity.daemonset_nodes import DaemonSetNodes
from capstan.checkers.validity.gaps import Detail, Gap, gap
from capstan.checkers.validity.observation import Observation, observation_of, restore_gaps
from capstan.checkers.validity.partition_sides import Sides, sides_of, why_side_is_empty
from capstan.checkers.validity.risk import Exposure
from capstan.checkers.validity.stand_ins import StandIn, among, stand_ins, unenforced
from capstan.checkers.validity.subjects import Scope, Subject, Subjects, own_clients_read, scope_of
from capstan.checkers.validity.unmet_cuts import Cuts
from capstan.checkers.work.mechanisms import Mechanisms
from capstan.history.members import of_cluster
from capstan.history.record import FINAL_MODE
from capstan.history.run import EVENT_SPOOLING, AskedCondition, InjectedFault, ObjectEvent, Run, TimelineEvent
from capstan.history.run import Gap as Blindness
from cluster.config.cluster_names import HUB, in_world
from cluster.journal.records import JOURNAL_SPOOLING, notes

OF_PODS = ("Pod", "Deployment", "ReplicaSet", "DaemonSet", "StatefulSet", "Job", "EndpointSlice", "Event")
"""Kinds whose state depends on what containers do."""
IN_FLIGHT = 0.25
"""Seconds before a fault in which a request may have left and still fail because of it."""
_NO_START = Gap("start", f"the run {COULD_NOT_START}")


@dataclass(frozen=True, slots=True)
class _Case:
    """A check as it is asked for in one run. `own` are the workloads with an own client that it reads."""

    check: Check
    options: Options
    subject: Subject
    own: Sequence[str]

    @property
    def kinds(self) -> Sequence[str] | None:
        """The kinds whose history it rests on. They are empty for all kinds, and None for no history."""
        return self.check.needs.kinds if "events" in self.check.looks_at else None

    @property
    def is_of_pods(self) -> bool:
        return self.subject.application is not None or self.check.needs.pods is not None

    @property
    def is_of_data(self) -> bool:
        """Whether it judges the data of own clients, or that of the clients of Capstan's store."""
        needs = self.check.needs
        if needs.requests:
            return False
        return bool(self.own) or (bool(needs.clients) and self.subject.about == "store")


class Grounds:
    """The grounds of one run.

    With `misses_expected`, the scenario means a fault to hit nothing. `availability` has the options of each of its
    checks that count failed requests."""

    def __init__(self, run: Run, misses_expected: bool = False, availability: Sequence[Options] = ()) -> None:
        self.subjects = Subjects(run)
        self.cuts = Cuts(run, self.subjects, [options["site"] for options in availability])
        self.judged: list[Subject] = []
        """The subject of each check that `judge` has been called for."""
        self._exposures: dict[tuple[Application | None, bool], Exposure] = {}
        self._sides: dict[tuple[Application | None, bool], Sides | None] = {}
        self._recorded = run
        self._availability = availability
        self._missed = None if misses_expected else run_validity.first_missed(run)
        self._consulted: dict[str, None] = {}
        """The sentences of the stand-ins in the pods that a check or a condition has depended on."""

    @cached_property
    def conditions(self) -> list[tuple[TimelineEvent, Gap | None]]:
        """The events of the timeline, each with the ground that it lacks. A condition that lacks one is unknown."""
        found = []
        for moment in self._recorded.moments:
            missing = self._missing_of_condition(moment) if moment.outcome in ("ok", "violated") else None
            shown = replace(moment, text=f"{moment.text}: {missing.why}", outcome="unknown") if missing else moment
            found.append((shown, missing))
        return found

    @cached_property
    def run(self) -> Run:
        """The run, in which each condition whose ground is missing is unknown."""
        return replace(self._recorded, moments=tuple(moment for moment, _ in self.conditions))

    def judge(self, name: str, check: Check, options: Options) -> Finding:
        """Returns what the check finds about its subject, or unknown with its gap."""
        check = check.with_options(options)
        subject = self.subjects.of_check(check, options)
        self.judged.append(subject)
        case = _Case(check, options, subject, own_clients_read(self._recorded, check, options))
        finding = self._with_sides(self._in_clusters(name, case), case)
        finding = self._with_daemonsets(finding, check)
        if finding.outcome == "ok" and (remark := self._unseen(finding, case)):
            finding = _with_remark(finding, remark)
        return replace(finding, subject=subject.name, about=subject.about)

    def _unseen(self, finding: Finding, case: _Case) -> Gap | Detail | None:
        """Returns a gap if the run was too short or too thin for an ok."""
        needs = case.check.needs
        if finding.open_until and "settle" in self._recorded.meta.phases:
            return _needed_settle(finding, self._recorded, "the run ended before the check could judge everything")
        if needs.after:
            return successors.doubt_or_detail(self._recorded, needs.after)
        if not needs.requests:
            return finding.doubt
        cluster = case.options.values.get("cluster")
        return limits.doubt_or_detail(self._parts[cluster] if cluster else self.run, case.options, finding)

    def _with_daemonsets(self, finding: Finding, check: Check) -> Finding:
        if finding.outcome != "ok" or not check.needs.daemonsets:
            return finding
        nodes = self._daemonset_nodes
        if check.needs.daemonsets == "if alone" and not nodes.are_alone:
            return finding
        missing = nodes.missing()
        return _unknown(finding, missing) if missing else nodes.stated_in(finding)

    @cached_property
    def _daemonset_nodes(self) -> DaemonSetNodes:
        return DaemonSetNodes(self._recorded, self.subjects.inventory)

    def _with_sides(self, finding: Finding, case: _Case) -> Finding:
        """Returns an ok of operations with the sides of a partition on which the subject had clients."""
        needs, application = case.check.needs, case.subject.application
        if finding.outcome != "ok" or case.subject.about in ("", "added") or not (needs.clients or needs.of_all_types):
            return finding
        key = application, case.is_of_data
        if key not in self._sides:
            self._sides[key] = sides_of(self._recorded, application, judges_data=case.is_of_data)
        if (sides := self._sides[key]) is None:
            return finding
        finding = replace(finding, because=(*finding.because, sides.sentence))
        remark = sides.gap or Detail("side-without-clients", sides.sentence)
        return _with_remark(finding, remark) if sides.unserved else finding

    def exposure(self, application: Application | None, *, of_hosts: bool = False) -> Exposure:
        """Returns what the faults could do to an application, or without one to the store or the user's hosts."""
        if (application, of_hosts) not in self._exposures:
            self._exposures[application, of_hosts] = Exposure(self._recorded, application, of_hosts=of_hosts)
        return self._exposures[application, of_hosts]

    def _in_clusters(self, name: str, case: _Case) -> Finding:
        members, kinds = tuple(self._recorded.members), case.kinds
        if why := member_clusters.refusal(case.options.values.get("cluster", ""), members, kinds or ()):
            return Finding(name, "unknown", why)
        clusters = member_clusters.judged_by(case.check, case.options, members, kinds or ())
        if not clusters:
            return self._judge(case, self._whole(kinds), self._first_gap(case, self._parts))
        findings, idle = {}, []
        for cluster in clusters:
            part, blind = self._parts[cluster], self._first_gap(case, [cluster])
            seen = part if kinds is None else replace(part, events=self._events(cluster, kinds))
            finding = self._judge(case, seen, blind)
            if finding.outcome == "unknown" and not finding.looked_at:
                if blind is not None:
                    finding = replace(finding, summary=_describe(blind), missing="history")
                elif not ("finals" in case.check.looks_at and part.finals.get("unanswered")):
                    idle.append(cluster)
            # The numbers in evidence count the operations and records of one cluster, and a report has those of all.
            findings[cluster] = replace(finding, evidence={})
        return member_clusters.joined(findings, idle)

    def _judge(self, case: _Case, run: Run, blind: Blindness | None) -> Finding:
        check, options = case.check, case.options
        finding = check.judge(run, options)
        if finding.outcome == "unknown" and finding.open_until and "settle" in run.meta.phases:
            why = finding.summary if finding.looked_at else "the run ended before the cluster had had its time to react"
            return finding.lacking(_needed_settle(finding, run, why))
        if finding.outcome == "unknown" and check.judges_hits and (fault := run_validity.first_missed(run)):
            return replace(finding, summary=f"{finding.summary}; {self._remedy_of_miss(fault)}", missing="fault")
        if finding.outcome == "unknown":
            if finding.missing == "data" and (why := why_side_is_empty(run, options.values.get("site") or "")):
                return replace(finding, summary=f"nothing to check: {why}")
            return self._explained(finding, case.own)
        if blind and not (finding.outcome == "violated" and _found_before(blind, finding, check, run, options)):
            return _unknown(finding, Gap("history", _describe(blind)))
        lacking = self._missing_of_ok(case, finding) if finding.outcome == "ok" else self._missing(case, ok=False)
        if lacking:
            return _unknown(finding, lacking)
        if finding.outcome == "ok":
            return self._with_chances(case, finding)
        application = case.subject.application
        return with_crash_point(run, add_causes(run, finding), scope_of(application) if application else None)

    def _whole(self, kinds: Sequence[str] | None) -> Run:
        """Returns the run with each cluster's history of these kinds."""
        if kinds is None:
            return self.run
        members = {name: replace(each, events=self._events(name, kinds)) for name, each in self.run.members.items()}
        return replace(self.run, events=self._events(HUB, kinds), members=members)

    def _events(self, cluster: str, kinds: Sequence[str]) -> Sequence[ObjectEvent]:
        events = self._observations[cluster].events
        return EVENT_SPOOLING.select(events, kinds) if kinds else events

    def _first_gap(self, case: _Case, clusters: Iterable[str]) -> Blindness | None:
        kinds, time = case.kinds, case.check.needs.time
        if kinds is None:
            return None
        gaps = [gap for each in clusters for gap in self._observations[each].gaps if not kinds or gap.kind in kinds]
        kind = kinds[0] if kinds else "API"
        gaps += [gap for each in clusters for gap in restore_gaps(self._parts[each], kind)]
        if time == "faults":
            end = max((fault_end(fault, self._recorded) for fault in self._recorded.strikes), default=math.inf)
            gaps = [gap for gap in gaps if gap.since <= end]
        counting = (gap for gap in gaps if time != "end" or gap.until == math.inf)
        return min(counting, key=lambda gap: gap.since, default=None)

    def _explained(self, finding: Finding, own: Sequence[str]) -> Finding:
        """Returns an unknown finding, which names the fault of an own client or generator if that is the reason."""
        if not self.false_start and (why := own_clients.generator_gap(self._recorded, "", needs_requests=False)):
            return replace(finding, summary=why, missing="client")
        if not own or finding.looked_at:
            broken = self._broken_client(own)
            return finding.lacking(broken) if broken else finding
        missing = _NO_START if self.false_start else self._broken_client(own)
        missing = missing or next(filter(None, map(self._never_answered, own)), None)
        missing = missing or self._idle_client(own, each_kind=True)
        return finding.lacking(missing) if missing else finding

    # ── the grounds of checks ────────────────────────────────────────────────────────────────────────────────

    def _missing(self, case: _Case, *, ok: bool) -> Gap | None:
        """Returns a ground that a violation may lack too. A broken promise of the cluster needs no fault or pod."""
        needs, application = case.check.needs, case.subject.application
        if self.false_start and needs.faults and (ok or case.is_of_pods or needs.time == "end"):
            return _NO_START
        if needs.time == "end" and not self._recorded.meta.complete:
            return Gap("end", "the run did not reach its end")
        no_client = self._broken_client(case.own) or self._gap_in_operations(case, ok=ok)
        if application and needs.requests and needs.answers:
            no_client = no_client or self._never_answered(case.options["workload"])
        if no_client:  # which may be why a fault had nothing to hit
            return self._unreal(case) or no_client
        if needs.faults and (ok or needs.effect) and self._missed is not None:
            return self.missed_entry
        return self._unreal(case)

    def _missing_of_ok(self, case: _Case, finding: Finding) -> Gap | None:
        if not finding.looked_at:
            return Gap("data", "there was nothing to look at")
        needs, application = case.check.needs, case.subject.application
        if missing := self._missing(case, ok=True):
            return missing
        if needs.faults and self._missed is None and (missing := fairness.healed_at_once(self._recorded)):
            return missing
        judges_data = not needs.requests
        if idle := self._idle_client(case.own, each_kind=judges_data):
            return idle
        without_data = self._without_data(case.own) if judges_data else None
        if application is None:
            return without_data
        unfair = fairness.unfair_to(self._recorded, application, judges_data=judges_data, wants_answers=needs.answers)
        if unfair and unfair.key == "touch" and needs.requests:  # the same mistake, with a better remedy
            unfair = self.cuts.missing(application, case.options["site"]) or unfair
        return unfair or without_data

    def _with_chances(self, case: _Case, finding: Finding) -> Finding:
        """Returns an ok with the number of its chances to fail, or unknown if it had none."""
        found = None
        if case.is_of_data:
            found = self._chances_of_data(case, finding)
        elif case.check.needs.requests and case.check.needs.answers:
            found = self._chances_of_requests(case)
        if found is None:
            return finding
        return _unknown(finding, found.gap) if found.gap else replace(finding, chances=found.number)

    def _chances_of_requests(self, case: _Case) -> Chances | None:
        application, site = case.subject.application, case.options["site"]
        found = chances.of_requests(self._recorded, application, case.options)
        if application is None or (found is not None and found.gap):
            return found
        missing = self.cuts.missing(application, site)
        return Chances(0, missing) if missing else found

    def _chances_of_data(self, case: _Case, finding: Finding) -> Chances | None:
        exposure = self.exposure(case.subject.application, of_hosts=case.subject.about == "added")
        needs = case.check.needs
        operations = finding.judged
        if operations is None:
            operations = operations_read(self._recorded, case.check, case.options)
        if missing := exposure.missing_pods(needs.pods_read):
            return Chances(0, missing)
        found = exposure.chances(operations, needs)
        missing = (found and found.gap) or next(exposure.gaps(operations), None)
        return Chances(0, missing) if missing else found

    def _unreal(self, case: _Case) -> Gap | None:
        needs, application = case.check.needs, case.subject.application
        if case.is_of_pods and self._stand_ins:
            scope = scope_of(application) if application else self.subjects.scope(needs.pods or PodChoice())
            if missing := self._stand_in(scope):
                return missing
        return self._unenforced if case.is_of_pods or needs.policies else None

    def _stand_in(self, scope: Scope) -> Gap | None:
        """Returns the first stand-in in these pods that the scenario has not accepted."""
        found = among(self._stand_ins, scope)
        self._consulted.update(dict.fromkeys(each.sentence for each in found))
        for each in (each for each in found if not each.accepted):
            remedy = f"if that is good enough, write `standIns: [{each.images[0]}]` in the scenario"
            return gap("real", f"{each.sentence}; {remedy}", image=each.images[0])
        return None

    def _without_data(self, workloads: Iterable[str]) -> Gap | None:
        sentences = (own_clients.never_read_back(self._recorded, each) for each in workloads)
        return next((Gap("data", why) for why in sentences if why), None)

    def _broken_client(self, workloads: Iterable[str]) -> Gap | None:
        problems = (own_clients.report_of(self._recorded, each).get("problem") for each in workloads)
        return next((Gap("client", why) for why in problems if why), None)

    def _gap_in_operations(self, case: _Case, *, ok: bool) -> Gap | None:
        run, needs, why = self._recorded, case.check.needs, ""
        if ok and "operations" in case.check.looks_at:
            only = case.options.values.get("workload") or ""
            why = own_clients.generator_gap(run, only, needs_requests=bool(needs.requests))
        # A user's check may take a part of the final state for the whole, and then see a loss or miss one.
        for each in case.own if needs.any_workload else ():
            why = why or own_clients.unanswered_at_last(run, each)
        return Gap("client", why) if why else None

    def _idle_client(self, workloads: Iterable[str], *, each_kind: bool) -> Gap | None:
        sentences = (own_clients.never_done(self._recorded, each, each_kind=each_kind) for each in workloads)
        return next((Gap("client", why) for why in sentences if why), None)

    def _never_answered(self, only: str) -> Gap | None:
        """Returns a ground if a workload failed before the first fault and was never answered. `only` names one."""
        return next((missing for name, missing in self._unanswered.items() if only in ("", name)), None)

    @cached_property
    def _unanswered(self) -> dict[str, Gap]:
        found: dict[str, Gap] = {}
        run = self._recorded
        first = min((fault.since for fault in run.strikes), default=-math.inf)
        answered = {workload_of(o) for o in run.operations if o.outcome == "ok" and o.mode != FINAL_MODE}
        for o in run.operations:
            name, of_pods = workload_of(o), o.asks_service or o.workload in run.meta.own_clients
            if of_pods and o.error and o.start < first - IN_FLIGHT and name not in answered and name not in found:
                text = f"the workload {name} was never answered, not even before the first fault ({o.error})"
                found[name] = Gap("start", f"{COULD_NOT_START}: {text}{own_clients.unasked_kinds(run, name)}")
        return found

    # ── the grounds of conditions ────────────────────────────────────────────────────────────────────────────

    def _missing_of_condition(self, moment: TimelineEvent) -> Gap | None:
        of_operations = moment.about == "operations"
        if moment.outcome == "violated" and _is_condition(moment):
            if self.false_start:
                return _NO_START
            if of_operations and (missing := self._never_answered(moment.condition.name if moment.condition else "")):
                return missing
            if self._missed is not None and self._missed.since <= moment.time:
                return Gap("fault", run_validity.missed_entry(self._recorded))
        if blind := self._gap_during(moment):
            return Gap("history", _describe(blind))
        if missing := passed_too_soon(self._recorded, moment):
            return missing
        if of_operations and (missing := self._broken_client(self._recorded.meta.own_clients)):
            return missing
        if not (moment.about in OF_PODS or (of_operations and self.subjects.of_event(moment).application)):
            return None
        return (self._stand_in(self.subjects.scope_of_event(moment)) if self._stand_ins else None) or self._unenforced

    def _gap_during(self, moment: TimelineEvent) -> Blindness | None:
        if not moment.in_vain:
            return None
        # What was awaited in vain is settled by the state at the end, but "never" needs the whole time.
        since = moment.time - (0.0 if moment.outcome == "violated" else moment.in_vain)
        judged = self._recorded.members if moment.cluster == "members" else [moment.cluster or HUB]
        seen = (each for cluster, each in self._observations.items() if cluster in judged)
        gaps = (gap for each in seen for gap in (*each.gaps, *each.delays) if gap.kind == moment.about)
        return next((gap for gap in gaps if gap.since < moment.time and since < gap.until), None)

    # ── the grounds of the whole run ─────────────────────────────────────────────────────────────────────────

    @cached_property
    def false_start(self) -> str:
        """What failed before the first fault, or "" if nothing did."""
        run = self._recorded
        if not run.meta.complete and run.meta.phases and "timeline" not in run.meta.phases:
            return run.meta.problem or "it was interrupted"
        first = min((fault.since for fault in run.strikes), default=-math.inf)
        early = (m for m in run.moments if m.ended_run or (m.time <= first and _is_condition(m)))
        return next((f"{moment.place}: {moment.text}" for moment in early if moment.outcome == "violated"), "")

    @cached_property
    def missed_entry(self) -> Gap | None:
        """The first entry of the timeline that hit nothing. For a cut, it says where the clients belong."""
        if (fault := run_validity.first_missed(self._recorded)) is None:
            return None
        return Gap("fault", f"{run_validity.missed_entry(self._recorded)}; {self._remedy_of_miss(fault)}")

    def _remedy_of_miss(self, fault: InjectedFault) -> str:
        if remedy := self.cuts.remedy(fault):
            return remedy
        if fault.healed_at_once:
            return fairness.HEALED_AT_ONCE
        if fault.error:
            return "correct this entry"
        if fault.links and not fault.effect:
            return "aim it at what is in use, or let it last longer"
        return "correct its target"

    @cached_property
    def mechanisms(self) -> Mechanisms:
        return Mechanisms(self._recorded)

    @cached_property
    def unjudged_clients(self) -> Gap | None:
        """The missing start of a workload that was never answered, if no check or condition says that this is meant."""
        return next((missing for name, missing in self._unanswered.items() if not self._is_judged(name)), None)

    @property
    def with_uncounted_failures(self) -> list[str]:
        """The workloads whose requests to Services failed, although no check or condition counts that."""
        failed = (workload_of(o) for o in self._recorded.operations if o.asks_service and o.outcome == "fail")
        return [name for name in dict.fromkeys(failed) if not self._is_judged(name)]

    def _is_judged(self, workload: str) -> bool:
        """Returns whether a check counts the workload's failures, or a condition on operations asks for them."""
        run = self._recorded
        asked = (each.condition for each in run.moments if each.condition and each.about == "operations")
        if any(each.name in ("", workload) and _asks_for_failures(each) for each in asked):
            return True
        requests = requests_of(o for o in run.operations if workload_of(o) == workload)
        return any(of_these_clients(run, request, options) for request in requests for options in self._availability)

    @property
    def caveats(self) -> tuple[str, ...]:
        """Sentences about what was not real in the run, accepted or not. If its clients ask pods, the stand-ins in pods
        that neither they nor a check or a condition depend on are left out."""
        application = self.subjects.application().application if self._recorded.meta.asks_pods else None
        found = among(self._stand_ins, scope_of(application) if application else None)
        sentences = (*(each.sentence for each in found), *(self._consulted if application else ()))
        of_policies = [self._unenforced.why] if self._unenforced else []
        return tuple(dict.fromkeys((*sentences, *of_policies, *self._recorded.meta.unrepeatable)))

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
            each
            if cluster == HUB
            else replace(each, sentence=f"in {cluster}, {each.sentence}", pod=in_world(cluster, each.pod))
            for cluster, part in self._recorded_parts.items()
            for each in stand_ins(part)
        ]

    @cached_property
    def _unenforced(self) -> Gap | None:
        return Gap("real", why) if (why := unenforced(self._recorded)) else None


def _needed_settle(finding: Finding, run: Run, why: str) -> Gap:
    healed, _ = run.meta.phases["settle"]
    seconds = math.floor(max(finding.open_until) - healed) + 1
    return gap("run-too-short", f"{why}; set `settle: {seconds}s`", seconds=seconds)


def _asks_for_failures(condition: AskedCondition) -> bool:
    """Returns whether a condition on operations needs failed operations, or no answered ones.

    It looks at the meaning only, so that every spelling of a condition gets the same answer."""
    dead, sound = (0.0, math.inf) if condition.predicate in ("ok", "answering") else (math.inf, 0.0)
    if condition.predicate == "count" or condition.is_met_by(sound):
        return False
    return dead > 0 or condition.is_met_by(dead)


def _is_condition(moment: TimelineEvent) -> bool:
    """Returns whether the scenario asked for it. A host that ends by itself is a violation without any ground."""
    return bool(moment.place)


def _found_before(gap: Blindness, finding: Finding, check: Check, run: Run, options: Options) -> bool:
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


def _describe(gap: Blindness) -> str:
    until = "the end" if gap.until == math.inf else f"{gap.until:.1f} s"
    return f"the observer had a gap in its view of {gap.kind} objects from {gap.since:.1f} s to {until} ({gap.why})"


def _with_remark(finding: Finding, remark: Gap | Detail) -> Finding:
    if isinstance(remark, Gap):
        return _unknown(finding, remark)
    return replace(finding, details=(remark, *finding.details))


def _unknown(finding: Finding, missing: Gap) -> Finding:
    because = (f"without regard to that, it would be {finding.outcome}: {finding.summary}", *finding.because)
    return replace(finding.lacking(missing), because=because, evidence={}, stand_in=missing.facts.get("image", ""))
