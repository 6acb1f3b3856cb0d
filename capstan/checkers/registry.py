"""All checks by name, and `evaluate`: the verdict of a scenario's checks over a run."""

import difflib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal, Protocol

from capstan.checkers import clusters, crash_states, crashes, inspection, message_counts, own_check, raft, state_rules
from capstan.checkers.checker import (
    COULD_NOT_START,
    STORE,
    Check,
    CheckOutcome,
    CheckResult,
    Finding,
    Risk,
    Verdict,
    nothing_to_check,
)
from capstan.checkers.clients import (
    availability,
    latency,
    locks,
    lost_writes,
    replicas_agree,
    sessions,
    staleness,
    watches,
)
from capstan.checkers.clients.one_workload import for_one_workload
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.crash_points import last_crash_point
from capstan.checkers.datatypes import check as datatypes_check
from capstan.checkers.failover import check as failover
from capstan.checkers.failover import election_counts
from capstan.checkers.fault_windows import hitting
from capstan.checkers.kubernetes import (
    api_watches,
    autoscaling,
    containers,
    cronjobs,
    daemonsets,
    drains,
    endpoints,
    evictions,
    forgotten_pods,
    job_expiry,
    jobs,
    leader_leases,
    node_health,
    object_lifecycle,
    pod_counts,
    pod_identity,
    proxies,
    rollouts,
    scheduling,
    statefulsets,
    volumes,
)
from capstan.checkers.linearizability import check as linearizability_check
from capstan.checkers.options import Clock, Options, Timed, resolve
from capstan.checkers.transactions import check as transactions_check
from capstan.checkers.transactions import rw_register
from capstan.checkers.validity import details, fairness, run_validity
from capstan.checkers.validity.client_places import places_of
from capstan.checkers.validity.gaps import Detail, Gap
from capstan.checkers.validity.grounds import OF_PODS, Grounds
from capstan.checkers.validity.subjects import Scope, Subject, scope_of
from capstan.federation.checkers import cluster_failover, convergence, hub_loss, once, replicas
from capstan.history.host_states import INVARIANT, is_unfinished
from capstan.history.run import EVENT_SPOOLING, Run, TimelineEvent
from cluster.api.meta import revision_of
from cluster.api.pod_health import container_statuses
from cluster.base.errors import UsageError


class CheckRequest(Protocol):
    """A check to run and the outcome expected of it, as in a scenario
    (`capstan.scenario.model.CheckSpec`)."""

    @property
    def place(self) -> str: ...

    @property
    def check(self) -> str: ...

    @property
    def options(self) -> Mapping[str, Any]: ...

    @property
    def expect(self) -> CheckOutcome: ...

    @property
    def because(self) -> str: ...


@dataclass(frozen=True, slots=True)
class ManualCheckRequest:
    """A check requested by a command or a program, without a scenario."""

    check: str
    options: Mapping[str, Any] = field(default_factory=dict)
    expect: CheckOutcome = "ok"
    because: str = ""
    place: str = "check"


_MODULES = (
    linearizability_check,
    transactions_check,
    rw_register,
    datatypes_check,
    sessions,
    lost_writes,
    replicas_agree,
    staleness,
    availability,
    latency,
    locks,
    watches,
    run_validity,
    raft,
    inspection,
    failover,
    daemonsets,
    drains,
    pod_identity,
    rollouts,
    pod_counts,
    node_health,
    evictions,
    autoscaling,
    statefulsets,
    volumes,
    jobs,
    cronjobs,
    job_expiry,
    containers,
    forgotten_pods,
    endpoints,
    leader_leases,
    object_lifecycle,
    scheduling,
    proxies,
    api_watches,
    replicas,
    once,
    convergence,
    hub_loss,
    cluster_failover,
    crash_states,
    own_check,
    state_rules,
    message_counts,
    election_counts,
)
CHECKS: Mapping[str, Check] = {
    name: clusters.with_option(for_one_workload(check) if check.needs.clients and not check.needs.requests else check)
    for module in _MODULES
    for name, check in module.CHECKS.items()
}
_ANY_CHECK = Check("", lambda run, options: nothing_to_check("", "checks of this name"), ())


def find_check(name: str, place: str = "check") -> Check:
    """The check of that name; UsageError suggests the nearest name."""
    if name not in CHECKS:
        near = difflib.get_close_matches(name, CHECKS, n=1)
        remedy = f"did you mean {near[0]!r}?" if near else f"one of {', '.join(CHECKS)}"
        raise UsageError(f"no check {name!r}", place=place, remedy=remedy)
    return CHECKS[name]


def validate_request(request: CheckRequest) -> None:
    """UsageError for an unknown check, an unknown option or an invalid value."""
    _options_of(request)


def _options_of(request: CheckRequest, clock: Clock | None = None, timed: Timed | None = None) -> Options:
    declared = find_check(request.check, request.place).options
    return Options(resolve(declared, request.options, request.place, timed), clock)


def check_named(name: str) -> Check:
    """Returns the check that a finding names. The course has findings of its own, which need what any check needs."""
    return CHECKS.get(name, _ANY_CHECK)


def evaluate(run: Run, checks: Sequence[CheckRequest], clock: Clock | None = None) -> Verdict:
    """The verdict with every check's finding. `clock` (seconds) limits checks that could take long."""
    revisions, grounds = _newest_revisions(run), _grounds(run, checks)
    results = []
    for request in checks:
        finding = _find(grounds, request.check, _options_of(request, clock, run.meta), revisions)
        results.append(CheckResult(_with_workload(finding, request, checks), request.expect, request.because))
    verdict = _verdict(grounds, tuple(results))
    return verdict if run.secrets is None else run.secrets.in_value(verdict)


def judge_history(run: Run, request: CheckRequest, clock: Clock | None = None) -> Finding:
    """Returns what a check finds in the operations alone, without asking for the grounds of a run."""
    options = _options_of(request, clock, run.meta)
    return CHECKS[request.check].with_options(options).judge(run, options)


def verdict_of(run: Run, results: tuple[CheckResult, ...]) -> Verdict:
    """What the results of checks add up to."""
    grounds = grounds_of(run, results)
    if any(result.finding.about == "application" for result in results):
        grounds.judged.append(grounds.subjects.application())
    return _verdict(grounds, results)


def grounds_of(run: Run, results: Sequence[CheckResult]) -> Grounds:
    """Returns the grounds for results, which do not keep their options. So a check counts as one of all workloads."""
    return _grounds(run, [ManualCheckRequest(r.finding.check, expect=r.expected) for r in results])


def _grounds(run: Run, checks: Sequence[CheckRequest]) -> Grounds:
    misses_expected = any(check_named(each.check).judges_hits and each.expect != "ok" for each in checks)
    counting = [_options_of(each) for each in checks if check_named(each.check).needs.requests == "all"]
    return Grounds(run, misses_expected, counting)


def _verdict(grounds: Grounds, results: tuple[CheckResult, ...]) -> Verdict:
    run = grounds.run
    verdict = _after_own_exception(run, results) or _add_up(grounds, results)
    runtime = run.meta.runtime if run.meta.runtime and _pods_ran(run) else ""
    if not verdict.about:
        subject = _subject_of_all(grounds, results)
        verdict = replace(verdict, subject=subject.name, about=subject.about)
    if verdict.outcome == "unknown":
        said = {each.why for each in verdict.gaps}
        others = (r.finding.gap for r in results if not r.as_expected and r.finding.summary not in said)
        verdict = replace(verdict, gaps=(*verdict.gaps, *others))
    if not verdict.could_not_start:
        verdict = replace(verdict, details=tuple(dict.fromkeys(_details(grounds, results))))
    losses = tuple((f.name, v) for f in run.strikes for v in f.losses or () if v.bytes or v.names or v.spared)
    spared = verdict.outcome == "holds" and run.meta.asks_pods and grounds.cuts.only_of_control_plane
    verdict = replace(verdict, places=places_of(run, only_control_plane=spared), profile=run.meta.other_profile)
    risk = _risk(grounds, results) if verdict.outcome == "holds" else None
    return replace(verdict, runtime=runtime, caveats=grounds.caveats, losses=losses, risk=risk)


def _details(grounds: Grounds, results: Sequence[CheckResult]) -> Iterator[Detail]:
    run = grounds.run
    yield from (clause for result in results for clause in result.finding.details)
    applications = list(dict.fromkeys(each.application for each in grounds.judged if each.application))
    yield from details.of_applications(run, applications)
    is_calm = not hitting(run) and not any(each.role == "change" for each in run.moments)
    if "store" in _subjects_of(results) and not is_calm and not fairness.touching_store(run, hitting(run)):
        yield Detail("store-untouched", f"no fault touched {STORE}")
    yield from details.of_answers(run, grounds.subjects.asking_pods, applications)
    judged = {name for application in applications for name in application.workloads}
    if failing := [name for name in grounds.with_uncounted_failures if name in judged]:
        yield Detail("failures-uncounted", f"no check counts the failed requests of {', '.join(failing)}")
    yield from details.of_data(run, [check_named(r.finding.check) for r in results])
    yield from grounds.mechanisms.details()
    yield from details.of_timeline(run)


def _risk(grounds: Grounds, results: Sequence[CheckResult]) -> Risk | None:
    """Returns what was at risk for the application, or for the store if no check has judged an application."""
    judged = _subjects_of(results)
    if "application" in judged:
        return grounds.exposure(_subject_of_all(grounds, results).application).risk()
    return grounds.exposure(None).risk() if "store" in judged else None


def _subjects_of(results: Sequence[CheckResult]) -> set[str]:
    return {each.finding.about for each in results if not check_named(each.finding.check).of_experiment}


def _subject_of_all(grounds: Grounds, results: Sequence[CheckResult]) -> Subject:
    """Returns the subject of a verdict that no single check has decided."""
    judged, subjects = _subjects_of(results), grounds.subjects
    workloads = {name: None for each in grounds.judged if each.application for name in each.application.workloads}
    if "application" in judged or (grounds.run.meta.asks_pods and not judged):
        return subjects.application(tuple(workloads))
    if "added" in judged:
        return subjects.added()
    return subjects.part("store" if judged == {"store"} else "cluster")


def _pods_ran(run: Run) -> bool:
    for event in EVENT_SPOOLING.select(run.events, ("Pod",)):
        for status in container_statuses(event.object):
            if {"running", "terminated"} & {*(status.get("state") or ()), *(status.get("lastState") or ())}:
                return True
    return False


def _after_own_exception(run: Run, results: tuple[CheckResult, ...]) -> Verdict | None:
    """What a check finds after an exception in one of the user's hosts is mostly a consequence of that."""
    for moment in run.moments:
        if moment.host.rpartition("-")[0] in run.meta.added:
            return Verdict("violated", moment.text, results, failed_event=moment)
    return None


def _add_up(grounds: Grounds, results: tuple[CheckResult, ...]) -> Verdict:
    if wrong := [r for r in results if not r.as_expected and r.finding.outcome != "unknown"]:
        if not grounds.run.meta.complete:  # a broken invariant has ended the run, so it is the first thing to know
            wrong.sort(key=lambda r: r.finding.check != INVARIANT)
        verdict = _decided_by(wrong, "violated", results)
        return replace(verdict, reason=_after_crash(grounds, _pods_of(grounds, wrong[0].finding), verdict.reason))
    if failed := [m for m in grounds.run.moments if m.outcome == "violated"]:
        return Verdict("violated", _reason_of_event(grounds, failed[0]), results, failed_event=failed[0])
    if missing := _missing_of_run(grounds, results):
        return _unknown(missing, results)
    if undecided := [r for r in results if not r.as_expected]:
        undecided.sort(key=lambda r: not check_named(r.finding.check).judges_hits)  # a miss explains all the others
        verdict = _decided_by(undecided, "unknown", results)
        lacking = next((missing for _, missing in grounds.conditions if missing), None)
        if lacking and not verdict.missing and "moments" in check_named(undecided[0].finding.check).looks_at:
            return replace(verdict, missing=lacking.key, stand_in=lacking.facts.get("image", ""), gaps=(lacking,))
        return verdict
    if missing := _missing_at_last(grounds, results):
        return _unknown(missing, results)
    return Verdict("holds", _success_reason(results), results)


def _reason_of_event(grounds: Grounds, event: TimelineEvent) -> str:
    pods = _pods_behind(grounds, event)
    text = f"did not hold: {event.text}" if event.role == "steady again" else event.text
    reason = f"{event.place or 'timeline'}: {text}"
    with_crash = _after_crash(grounds, pods, reason)
    return reason + last_crash_point(grounds.run, event.time, pods or None) if with_crash == reason else with_crash


def _pods_behind(grounds: Grounds, event: TimelineEvent) -> Scope:
    is_of_pods = event.about in OF_PODS or grounds.subjects.of_event(event).application is not None
    return grounds.subjects.scope_of_event(event) if is_of_pods else frozenset()


def _pods_of(grounds: Grounds, finding: Finding) -> Scope:
    """Returns the pods whose failure could have violated a check."""
    if "moments" in check_named(finding.check).looks_at:
        failed = (event for event in grounds.run.moments if event.outcome == "violated")
        return next((_pods_behind(grounds, event) for event in failed), frozenset())
    judged = (each.application for each in grounds.judged if each.name == finding.subject)
    return next(map(scope_of, filter(None, judged)), frozenset())


def _after_crash(grounds: Grounds, pods: Scope, reason: str) -> str:
    """Returns the reason after the thing that broke, if one of these pods has a program that fails by itself."""
    found = () if pods == frozenset() else crashes.crashes_in(grounds.run.events)
    first = next((crash for crash in found if pods is None or crash.pod in pods), None)
    return f"{crashes.describe(grounds.run, first)}; {reason}" if first else reason


def _missing_of_run(grounds: Grounds, results: Sequence[CheckResult]) -> Gap | None:
    """Returns a gap that says more than the checks that it has made unknown."""
    run = grounds.run
    if grounds.false_start:
        return Gap("start", f"{COULD_NOT_START}: {grounds.false_start}")
    unanswered = (Gap("start", r.finding.summary) for r in results if r.finding.missing == "start")
    if missing := next(unanswered, grounds.unjudged_clients):
        return missing
    if settings := ", ".join(each for each in run.meta.unapplied if each != details.SHORTER_TIMERS):
        why = f"the running cluster was not started with `{settings}`; run the scenario in a new cluster"
        return Gap("settings-unapplied", why, {"settings": settings})
    is_unchecked = not any(check_named(r.finding.check).judges_hits for r in results)
    return grounds.missed_entry if run.meta.complete and is_unchecked else None


def _missing_at_last(grounds: Grounds, results: Sequence[CheckResult]) -> Gap | None:
    """Returns why a run does not hold although each check has had its expected outcome."""
    run = grounds.run
    if is_unfinished(run):
        return Gap("end", f"the run did not finish: {run.meta.problem or 'it was interrupted'}")
    for moment, missing in grounds.conditions:
        if moment.outcome == "unknown":
            return replace(missing or Gap("undecided", ""), why=f"{moment.place or 'timeline'}: {moment.text}")
    if not results:
        return Gap("data", "nothing was checked; name a check under `checks`")
    weak = fairness.unused_load(run, grounds.subjects) or fairness.healed_at_once(run)
    if weak and all(each.expected == "ok" for each in results):
        return weak
    if _subjects_of(results) == {"store"} and (missing := fairness.unfair_to_store(run, grounds.subjects)):
        return missing
    return grounds.mechanisms.missing()


def _unknown(missing: Gap, results: tuple[CheckResult, ...]) -> Verdict:
    image = missing.facts.get("image", "")
    return Verdict("unknown", missing.why, results, missing=missing.key, stand_in=image, gaps=(missing,))


def _decided_by(
    deciding: Sequence[CheckResult], outcome: Literal["violated", "unknown"], results: tuple[CheckResult, ...]
) -> Verdict:
    first = deciding[0].finding
    verdict = Verdict(outcome, _failure_reason(deciding), results, missing=first.missing, stand_in=first.stand_in)
    verdict = replace(verdict, gaps=(first.gap,) if outcome == "unknown" else ())
    if check_named(first.check).of_experiment:
        return verdict
    return replace(verdict, subject=first.subject, about=first.about)


def _newest_revisions(run: Run) -> dict[str, int]:
    """The newest revision of the store in each part of the run that has revisions."""
    return {
        "operations": max((operation.revision for operation in run.operations), default=0),
        "events": max((revision_of(event.object) for event in run.events), default=0),
        "watches": max((event.revision for event in run.watches), default=0),
        "moments": max((moment.revision for moment in run.moments), default=0),
        "finals": max((row.get("revision", 0) for row in (run.finals.get("store") or {}).values()), default=0),
    }


def _find(grounds: Grounds, name: str, options: Options, revisions: Mapping[str, int]) -> Finding:
    run, check = grounds.run, CHECKS[name]
    if name == own_check.NAME:
        options = own_check.with_tables_read(run, options)
    finding = grounds.judge(name, check, options)
    if finding.outcome == "violated" and check.assumes_healing and run.meta.left_in_force:
        summary = f"{finding.summary}, but {run.meta.left_in_force}"
        finding = replace(finding, outcome="unknown", summary=summary)
    if run.members:
        return finding  # each cluster counts its own revisions
    if finding.about == "application":
        only = options.values.get("workload")
        if not any(o.revision for o in run.operations if not only or workload_of(o) == only):
            return finding  # the store's revision says nothing about the system that an own client speaks to
    return replace(finding, revision=max((revisions.get(part, 0) for part in check.looks_at), default=0))


def _with_workload(finding: Finding, request: CheckRequest, checks: Sequence[CheckRequest]) -> Finding:
    """Returns the finding with its workload's name in front, if the same check is also made for other workloads."""
    name = request.options.get("workload")
    alone = all(other.options.get("workload") == name for other in checks if other.check == request.check)
    if not name or alone or not CHECKS[request.check].needs.clients or finding.missing == "start":
        return finding
    summary = f"workload {name}: {finding.summary}"
    because = tuple(summary if sentence == finding.summary else sentence for sentence in finding.because)
    return replace(finding, summary=summary, because=because)


def _failure_reason(results: Sequence[CheckResult]) -> str:
    first = results[0]
    expected = "" if first.expected == "ok" else f" (expected: {first.expected})"
    more = f"; and {len(results) - 1} more" if len(results) > 1 else ""
    return f"{first.finding.check}: {first.finding.summary}{expected}{more}"


def _success_reason(results: Sequence[CheckResult]) -> str:
    if len(results) == 1:
        expected = "" if results[0].expected == "ok" else f" ({results[0].expected}, as expected)"
        return f"{results[0].finding.check}: {results[0].finding.summary}{expected}"
    violations = sum(r.expected == "violated" for r in results)
    text = f"all {len(results)} checks had the expected outcome"
    return f"{text}, which is a violation for {violations} of them" if violations else text
