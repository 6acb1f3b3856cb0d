"""All checks by name, and `evaluate`: the verdict of a scenario's checks over a run."""

from __future__ import annotations

import difflib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Protocol

from cluster._base.errors import UsageError
from cluster._experiments.checkers import clusters, failover, inspection, own_clients, raft, run_validity
from cluster._experiments.checkers.checker import Check, CheckOutcome, CheckResult, Finding, Verdict
from cluster._experiments.checkers.clients import (
    availability,
    latency,
    locks,
    lost_writes,
    sessions,
    staleness,
    watches,
)
from cluster._experiments.checkers.clients.one_workload import for_one_workload
from cluster._experiments.checkers.clients.requests import workload_of
from cluster._experiments.checkers.federation import cluster_failover, convergence, hub_loss, once, replicas
from cluster._experiments.checkers.grounds import COULD_NOT_START, Grounds
from cluster._experiments.checkers.kubernetes import (
    api_watches,
    autoscaling,
    containers,
    cronjobs,
    daemonsets,
    endpoints,
    job_expiry,
    jobs,
    leader_leases,
    object_lifecycle,
    pod_identity,
    proxies,
    rollouts,
    scheduling,
    statefulsets,
    volumes,
)
from cluster._experiments.checkers.linearizability import check as linearizability_check
from cluster._experiments.checkers.options import Clock, Options, resolve
from cluster._experiments.checkers.transactions import check as transactions_check
from cluster._experiments.history.run import EVENT_SPOOLING, Run
from cluster._kubernetes.api.meta import revision_of


class CheckRequest(Protocol):
    """A check to run and the outcome expected of it, as in a scenario
    (`cluster._experiments.scenario.model.CheckSpec`)."""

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
    sessions,
    lost_writes,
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
    pod_identity,
    rollouts,
    autoscaling,
    statefulsets,
    volumes,
    jobs,
    cronjobs,
    job_expiry,
    containers,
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
)
_OF_DATA = (linearizability_check, transactions_check, sessions, lost_writes, staleness)
CHECKS: Mapping[str, Check] = {
    name: clusters.with_option(name, for_one_workload(check) if module in _OF_DATA else check)
    for module in _MODULES
    for name, check in module.CHECKS.items()
}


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


def _options_of(request: CheckRequest, clock: Clock | None = None) -> Options:
    return Options(resolve(find_check(request.check, request.place).options, request.options, request.place), clock)


def evaluate(run: Run, checks: Sequence[CheckRequest], clock: Clock | None = None) -> Verdict:
    """The verdict with every check's finding. `clock` (seconds) limits checks that could take long."""
    revisions = _newest_revisions(run)
    misses_expected = any(request.check == "faults-hit" and request.expect != "ok" for request in checks)
    grounds = Grounds(run, misses_expected, [_options_of(each) for each in checks if each.check == "availability"])
    results = []
    for request in checks:
        finding = _find(grounds, request.check, _options_of(request, clock), revisions)
        results.append(CheckResult(_with_workload(finding, request, checks), request.expect, request.because))
    return _verdict(grounds, tuple(results))


def verdict_of(run: Run, results: tuple[CheckResult, ...]) -> Verdict:
    """What the results of checks add up to."""
    return _verdict(grounds_of(run, results), results)


def grounds_of(run: Run, results: Sequence[CheckResult]) -> Grounds:
    """Returns the grounds for results, which do not keep their options. So a check counts as one of all workloads."""
    measured = [_options_of(ManualCheckRequest("availability")) for r in results if r.finding.check == "availability"]
    return Grounds(run, any(r.finding.check == "faults-hit" and r.expected != "ok" for r in results), measured)


def _verdict(grounds: Grounds, results: tuple[CheckResult, ...]) -> Verdict:
    run = grounds.run
    runtime = run.meta.runtime if run.meta.runtime and _pods_ran(run) else ""
    return replace(_add_up(grounds, results), runtime=runtime, caveats=grounds.caveats)


def _pods_ran(run: Run) -> bool:
    statuses = (event.object.get("status") or {} for event in EVENT_SPOOLING.select(run.events, ("Pod",)))
    return any(
        "running" in state or "terminated" in state
        for status in statuses
        for part in ("initContainerStatuses", "containerStatuses")
        for container in status.get(part) or ()
        for state in (container.get("state") or {}, container.get("lastState") or {})
    )


def _add_up(grounds: Grounds, results: tuple[CheckResult, ...]) -> Verdict:
    run, false_start = grounds.run, grounds.false_start
    wrong = [r for r in results if not r.as_expected and r.finding.outcome != "unknown"]
    if wrong:
        return Verdict("violated", _failure_reason(wrong), results)
    failed = [m for m in run.moments if m.outcome == "violated"]
    if failed:
        return Verdict("violated", f"{failed[0].place or 'timeline'}: {failed[0].text}", results)
    if false_start:
        return Verdict("unknown", f"{COULD_NOT_START}: {false_start}", results)
    if unanswered := [r.finding.summary for r in results if r.finding.summary.startswith(COULD_NOT_START)]:
        return Verdict("unknown", unanswered[0], results)
    if why := grounds.unjudged_clients:
        return Verdict("unknown", why, results)
    missed = run_validity.missed_entry(run)
    if missed and run.meta.complete and all(r.finding.check != "faults-hit" for r in results):
        return Verdict("unknown", missed, results)
    undecided = sorted((r for r in results if not r.as_expected), key=lambda r: r.finding.check != "faults-hit")
    if undecided:
        return Verdict("unknown", _failure_reason(undecided), results)
    if not run.meta.complete:
        return Verdict("unknown", f"the run did not finish: {run.meta.problem or 'it was interrupted'}", results)
    unknown = [m for m in run.moments if m.outcome == "unknown"]
    if unknown:
        return Verdict("unknown", f"{unknown[0].place or 'timeline'}: {unknown[0].text}", results)
    if not results:
        return Verdict("unknown", "nothing was checked", results)
    return Verdict("holds", _success_reason(results), results)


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
    finding = grounds.judge(name, check, options)
    if run.members:
        return finding  # each cluster counts its own revisions
    if own_clients.judged_by(name, options, run):
        only = options.values.get("workload")
        if not any(o.revision for o in run.operations if not only or workload_of(o) == only):
            return finding  # the store's revision says nothing about the system that an own client speaks to
    return replace(finding, revision=max((revisions.get(part, 0) for part in check.looks_at), default=0))


def _with_workload(finding: Finding, request: CheckRequest, checks: Sequence[CheckRequest]) -> Finding:
    """Returns the finding with its workload's name in front, if the same check is also made for other workloads."""
    name = request.options.get("workload")
    alone = all(other.options.get("workload") == name for other in checks if other.check == request.check)
    if not name or alone or request.check not in own_clients.READ_BY or finding.summary.startswith(COULD_NOT_START):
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
        return f"{results[0].finding.check}: {results[0].finding.summary}"
    violations = sum(r.expected == "violated" for r in results)
    text = f"all {len(results)} checks had the expected outcome"
    return f"{text}, {violations} of them: violated" if violations else text
