"""Explains what went wrong with a workload's own clients, and what happened around a violation that they saw."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Sequence

from cluster._experiments.checkers import own_clients
from cluster._experiments.checkers.checker import Finding, Verdict
from cluster._experiments.checkers.fault_windows import fault_end
from cluster._experiments.checkers.object_checks import observer_events
from cluster._experiments.history.record import FINAL_MODE, Operation
from cluster._experiments.history.run import Run
from cluster._experiments.report.explanation import pods, services
from cluster._experiments.report.explanation.section import Excerpt, Section, section
from cluster._experiments.report.templates import some_of

AROUND = 5.0
"""Seconds before and after the operations of a violation in which faults and logs are shown."""
MAX_FAULTS = 4
MAX_MISTAKES = 4


def client_problems(run: Run) -> Iterator[Section]:
    """Yields a section for each workload whose clients could not do their work."""
    for workload in run.meta.own_clients:
        report = own_clients.report_of(run, workload)
        finals = [o for o in run.operations if o.workload == workload and o.mode == FINAL_MODE]
        why = report and (report["problem"] or own_clients.never_done(run, workload, each_kind=True))
        if not why and finals and finals[-1].outcome != "ok":
            why = f"the final reads failed ({finals[-1].error or 'no answer'})"
        if not why:
            continue
        sentences = [f"{why if report['problem'] else why[0].upper() + why[1:]}."]
        if not any(o.outcome == "ok" and o.workload == workload for o in run.operations):
            sentences += _ways_to_the_system(run)
        end = run.meta.seconds
        yield section(f"The clients of the workload {workload}", end, end, sentences, error_logs(run, workload))


def _ways_to_the_system(run: Run) -> list[str]:
    """Returns the mistakes of all Services, since only the client's program knows which of them it asks."""
    events = list(observer_events(run))
    known, objects = services.histories(events), pods.objects_at(events, run.meta.seconds)
    own = [each for key, each in sorted(objects.by_kind("Service").items()) if not key.startswith("kube-system/")]
    mistakes = [sentence for service in own for sentence in services.mistakes(service, objects)]
    advice = f"Check the client's command, and the host, port and password that it uses. {services.listing(known)}"
    return [advice, *mistakes[:MAX_MISTAKES]]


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
        numbers = [n for n in finding.evidence.get("operations", ()) if 0 <= n < len(run.operations)]
        found = [
            o for n in numbers if (o := run.operations[n]).workload in run.meta.own_clients and o.mode != FINAL_MODE
        ]
        is_new = finding.check not in own_clients.MEASURES and tuple(numbers) not in shown
        if finding.outcome == "violated" and found and is_new:
            shown.add(tuple(numbers))
            yield _violation(run, finding, found)


def _violation(run: Run, finding: Finding, found: Sequence[Operation]) -> Section:
    since = finding.figures.get("lostFrom", min(o.start for o in found))
    until = finding.figures.get("lostUntil", max(o.start if o.end == math.inf else o.end for o in found))
    sites = sorted({o.site for o in found} - {""})
    sentences = [f"The operations that show it came from clients on {some_of(sites)}."] if sites else []
    near = (f for f in run.strikes if f.since <= until + AROUND and since - AROUND <= fault_end(f, run))
    faults = [fault for fault in near if not fault.error]
    for fault in faults[:MAX_FAULTS]:
        end = fault_end(fault, run)
        when = f"was in force from {fault.since:.1f} s to" if end - fault.since >= 0.1 else "struck at"
        sentences.append(f"The fault `{fault.name}` {when} {end:.1f} s.")
    if not faults:
        return section(_title(finding, since, until), since, until, [*sentences, "No fault was near that time."], ())
    first, last = min(since, faults[0].since), until + AROUND
    written = Counter(log.pod for log in run.logs if log.pod for time, _ in log.lines if first <= time <= last)
    known = pods.objects_at(observer_events(run), run.meta.seconds).by_kind("Pod")
    busiest = [known[key] for key, _ in written.most_common() if key in known and not key.startswith("kube-system/")]
    logs = pods.excerpts(run, [pods.Replicas(pod, 1) for pod in busiest], first, last)
    return section(_title(finding, since, until), since, until, sentences, logs)


def _title(finding: Finding, since: float, until: float) -> str:
    return f"Violation of {finding.check} from {since:.1f} s to {until:.1f} s"
