"""Explains what went wrong with a workload's own clients, and what happened around a violation that they saw."""

import math
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace

from capstan.checkers.checker import Finding, Verdict
from capstan.checkers.object_checks import observer_events
from capstan.checkers.registry import check_named
from capstan.checkers.validity import own_clients
from capstan.history.record import FINAL_MODE, Operation
from capstan.history.run import ContainerLog, Run
from capstan.history.services import histories
from capstan.report.availability import StalenessIndex
from capstan.report.diagrams.counterexample import valid_indexes
from capstan.report.explanation import faults, pods, services
from capstan.report.explanation.pod_network import loopback_hints
from capstan.report.explanation.scope import SYSTEM, Scope, scope_of
from capstan.report.explanation.section import Excerpt, Section, section
from capstan.report.templates import some_of
from cluster.base.wording import capitalized

AROUND = 5.0
"""Seconds before a violation, and after the last write that was lost, in which faults are shown."""
ROUTINE = 3
"""A line of a log is routine if it came so many times before any fault that is shown."""
STEADY = 10
"""It is also routine if it came once before, and so many times in all. A fault may come soon after the first probe."""
MAX_MISTAKES = 4
_NUMBER = re.compile(r"\b(?:0x)?[0-9a-f]{4,}\b|\d+")
"""A number, or the hexadecimal ID of a session or a connection."""


def client_problems(run: Run) -> Iterator[Section]:
    """Yields a section for each workload whose clients could not do their work."""
    for workload in run.meta.own_clients:
        report = own_clients.report_of(run, workload)
        why = report and (report["problem"] or own_clients.never_done(run, workload, each_kind=True))
        why = why or _failed_final_reads(run, workload)
        if not why:
            continue
        sentences = [f"{why if report.get('problem') else capitalized(why)}."]
        if any(o.outcome == "ok" and o.workload == workload for o in run.operations):
            scope = scope_of(run, (), (o for o in run.operations if o.workload == workload))
            sentences[:0] = faults.listed(run, faults.in_force(run, scope, 0.0, run.meta.seconds))
        elif workload not in run.meta.called_hosts:
            sentences += _ways_to_the_system(run)
        end = run.meta.seconds
        yield section(f"The clients of the workload {workload}", end, end, sentences, error_logs(run, workload))


def _failed_final_reads(run: Run, workload: str) -> str:
    last = {o.client: o for o in run.operations if o.workload == workload and o.mode == FINAL_MODE}
    failed = [o for o in last.values() if o.outcome != "ok"]
    whose = f" of {some_of([o.client for o in failed])}" if len(failed) < len(last) else ""
    return f"the final reads{whose} failed ({failed[-1].error or 'no answer'})" if failed else ""


def _ways_to_the_system(run: Run) -> list[str]:
    """Returns the mistakes of all Services, since only the client's program knows which of them it asks."""
    events = list(observer_events(run))
    known, objects = histories(events), pods.objects_at(events, run.meta.seconds)
    own = [each for key, each in sorted(objects.by_kind("Service").items()) if not key.startswith("kube-system/")]
    mistakes = [sentence for service in own for sentence in services.mistakes(service, objects)]
    advice = f"Check the client's command, and the host, port and password that it uses. {services.listing(known)}"
    return mistakes[:MAX_MISTAKES] if any(loopback_hints(run)) else [advice, *mistakes[:MAX_MISTAKES]]


def error_logs(run: Run, workload: str, since: float = -math.inf, until: float = math.inf) -> list[Excerpt]:
    """Returns the last lines that the workload's clients wrote to standard error in that time, each text once."""
    found: dict[tuple[str, ...], Excerpt] = {}
    for log in run.logs:
        if not log.pod and log.container in own_clients.report_of(run, workload).get("names", ()):
            if texts := tuple(text for time, text in log.lines if since <= time <= until)[-pods.MAX_LINES :]:
                found.setdefault(texts, Excerpt(f"Standard error of {log.container}", texts))
    return list(found.values())[: pods.MAX_GROUPS]


def violations(run: Run, verdict: Verdict) -> Iterator[Section]:
    """Yields a section for each check of data that the operations of own clients have violated."""
    shown = set()
    for finding in (result.finding for result in verdict.results):
        found = _of_own_clients(run, finding.evidence.get("operations"))
        is_new = not check_named(finding.check).needs.requests and found not in shown
        if finding.outcome == "violated" and found and is_new:
            shown.add(found)
            yield _violation(run, finding, [run.operations[n] for n in found])


def _of_own_clients(run: Run, numbers: object) -> tuple[int, ...]:
    return tuple(
        n for n in valid_indexes(numbers, run.operations) if run.operations[n].workload in run.meta.own_clients
    )


def _dating(run: Run, finding: Finding, evidence: Sequence[Operation]) -> list[Operation]:
    """Returns the operations that tell when a violation happened. A read may show the damage long after it was done,
    so what it contradicts counts too, and a final read does not count."""
    witnesses = [run.operations[n] for n in _of_own_clients(run, finding.evidence.get("witnesses"))]
    return [o for o in (*evidence, *witnesses[-1:]) if o.mode != FINAL_MODE]


def _violation(run: Run, finding: Finding, evidence: Sequence[Operation]) -> Section:
    found = _dating(run, finding, evidence)
    if not found:
        return _violation_at_the_end(run, finding, evidence)
    since = finding.figures.get("lostFrom", min(o.start for o in found))
    until = finding.figures.get("lostUntil", max(o.start if o.end == math.inf else o.end for o in found))
    # A write is lost after it was acknowledged, and no operation tells when. Any other violation is over by `until`.
    is_loss = "lostUntil" in finding.figures or any(o.mode == FINAL_MODE for o in evidence)
    last = until + AROUND if is_loss else until
    scope = scope_of(run, (), found)
    near = faults.in_force(run, scope, since - AROUND, last)
    sentences = faults.listed(run, near) or [f"No fault was in force then, or in the {AROUND:g} s before."]
    if is_loss and not near:
        sentences += faults.listed(run, faults.in_force(run, scope, last, run.meta.seconds))
    if is_loss and "lostUntil" not in finding.figures:
        shown_at = min(o.start for o in evidence if o.mode == FINAL_MODE)
        sentences.append(f"A final read shows it only at {shown_at:.1f} s, so the cause may lie anywhere in between.")
    sentences += _stale_reads(run, found)
    if sites := sorted({o.site for o in found} - {""}):
        sentences.append(f"The operations that show it came from clients on {some_of(sites)}.")
    logs = _unusual_logs(run, scope, min(since, near[0].since), last) if near else []
    return section(_title(finding, since, until), since, until, sentences, logs)


def _violation_at_the_end(run: Run, finding: Finding, finals: Sequence[Operation]) -> Section:
    time = min(o.start for o in finals)
    before = faults.listed(run, faults.in_force(run, scope_of(run, (), finals), 0.0, time))
    sentences = ["The final reads show it, but not when it began.", *(before or ["The run had no fault."])]
    return section(_title(finding, time, time), time, time, sentences, ())


def _stale_reads(run: Run, found: Sequence[Operation]) -> list[str]:
    """Returns a sentence on the first of the operations that is a stale read, with the write that it missed."""
    index = StalenessIndex(run.operations)
    for read in found:
        if missed := index.first_missed(read):
            return [f"The {read.sentence()} is stale: it missed the {missed.sentence()}."]
    return []


def _unusual_logs(run: Run, scope: Scope, since: float, until: float) -> list[Excerpt]:
    """Returns what the busiest pods wrote in that time, without their routine, such as the lines about probes."""
    logs = without_routine([log for log in run.logs if log.pod and scope.has("Pod", log.pod)], since)
    written = Counter(log.pod for log in logs for time, _ in log.lines if since <= time <= until)
    known = pods.objects_at(observer_events(run), run.meta.seconds).by_kind("Pod")
    busiest = [known[key] for key, _ in written.most_common() if key in known and not key.startswith(f"{SYSTEM}/")]
    return pods.excerpts(replace(run, logs=logs), [pods.Replicas(pod, 1) for pod in busiest], since, until)


def without_routine(logs: Sequence[ContainerLog], since: float) -> tuple[ContainerLog, ...]:
    """Leaves out the lines that a container was in the habit of writing before `since`, apart from their numbers.

    What is routine for one counts for all of its name, since a container that was restarted has a new log."""
    routine = set()
    for log in (log for log in logs if log.pod):
        before = Counter(_NUMBER.sub("", text) for time, text in log.lines if time < since)
        in_all = Counter(_NUMBER.sub("", text) for _, text in log.lines)
        routine |= {
            (log.container, text) for text, count in before.items() if count >= ROUTINE or in_all[text] >= STEADY
        }
    return tuple(
        replace(
            log, lines=tuple(line for line in log.lines if (log.container, _NUMBER.sub("", line[1])) not in routine)
        )
        for log in logs
    )


def _title(finding: Finding, since: float, until: float) -> str:
    when = f"at {since:.1f} s" if round(since, 1) == round(until, 1) else faults.during(since, until)
    return f"Violation of {finding.check} {when}"
