"""Says why a run failed, from nothing but its record, so that a run's folder gives the same explanation again.

section     a part of the explanation, and its form for the terminal
scope       the Services, pods and faults of the subject, to which an explanation is limited
faults      the faults with which each part begins, and what they struck
reasons     the recorded causes of what the other parts name, as `capstan why` gives them
scenes      what was seen when a condition failed
outages     when an application did not answer, which clients got what, and what was behind it
own_clients why a client of the user could not work, and what happened around a violation that it saw
mistakes    the usual mistakes of a tester whose signs a violation shows
operators   the webhooks whose calls failed, and the Leases whose holders were struck
pod_network lines of logs that point to the pod network `loopback` as the cause
pods        the pods that were not well, Warning Events, and the ends of logs
services    the history of each Service's endpoints, and mistakes in a Service
"""

from collections.abc import Callable, Iterable
from dataclasses import replace

from capstan.checkers.checker import Verdict
from capstan.federation.report import clusters_of
from capstan.history.members import cluster_of_client
from capstan.history.run import Run
from capstan.report.diagrams.counterexample import valid_indexes
from capstan.report.explanation.mistakes import TITLE as MISTAKES
from capstan.report.explanation.mistakes import usual_mistakes
from capstan.report.explanation.operators import leaders, webhooks
from capstan.report.explanation.outages import outages
from capstan.report.explanation.own_clients import client_problems, violations
from capstan.report.explanation.pod_network import loopback_hints
from capstan.report.explanation.reasons import Reasons
from capstan.report.explanation.scenes import last_scene, scenes
from capstan.report.explanation.section import Section, as_lines, each_log_once
from capstan.report.explanation.section import section as new_section
from capstan.why.answer import Answer
from capstan.why.failed_conditions import as_sentence
from capstan.why.formats import as_text, most_telling
from capstan.why.main_chain import failure_chain
from capstan.why.states.shortages import before_faults
from cluster.config.cluster_names import HUB, MEMBERS

__all__ = ["Section", "explain", "explanation_lines", "violation_times"]


def explain(run: Run, verdict: Verdict) -> list[Section]:
    """Returns the parts of the explanation. A run that holds has only its expected violations, its outages, and what
    happened to operators."""
    holds = _has_held(verdict)
    parts = _parts(run, holds) if run.members else {HUB: run}

    def each(find: Callable[[Run], Iterable[Section]]) -> list[Section]:
        found = ((name, section) for name, part in parts.items() for section in find(part))
        return [
            section if name == HUB else replace(section, title=f"{section.title} in {name}") for name, section in found
        ]

    of_operators = [*each(webhooks), *each(leaders)]
    if holds:
        return each_log_once([*violations(run, verdict), *each(outages), *of_operators])
    first = min(violation_times(run, verdict), default=None)
    seen = [*each(scenes), *each(outages)] or each(lambda part: last_scene(part, verdict, first))
    seen += of_operators
    hints = [*each(loopback_hints), *usual_mistakes(run, verdict)]
    if verdict.could_not_start and (shortage := before_faults(run)):
        hints.append(new_section("What ran out", 0.0, run.meta.seconds, [shortage], ()))
    return each_log_once([*hints, *each(client_problems), *violations(run, verdict), *seen])


def _has_held(verdict: Verdict) -> bool:
    """A run that only its controls have made unknown has no failure to explain."""
    return verdict.outcome == "holds" or verdict.missing == "control"


def violation_times(run: Run, verdict: Verdict) -> list[float]:
    """Returns the time of the last operation and of the last record in the evidence of each violated check."""
    times = []
    for finding in (judged.finding for judged in verdict.results if judged.finding.outcome == "violated"):
        operations = valid_indexes(finding.evidence.get("operations"), run.operations)
        records = valid_indexes(finding.evidence.get("records"), run.records)
        times += [*(run.operations[n].start for n in operations[-1:]), *(run.records[n][0] for n in records[-1:])]
    return times


def _parts(run: Run, holds: bool) -> dict[str, Run]:
    """Returns the run of each cluster of a federation, with the conditions and the own clients that belong to it."""
    found = {}
    for name, part in clusters_of(run, journal=not holds or bool(run.operations)).items():
        moments = tuple(m for m in run.moments if m.cluster in (("", HUB) if name == HUB else (name, MEMBERS)))
        reports = {**run.finals.get("clients", {}), **part.finals.get("clients", {})}
        here = {w for w, own in reports.items() if cluster_of_client(run, next(iter(own.get("names", ())), "")) == name}
        meta = replace(part.meta, own_clients={w: type for w, type in run.meta.own_clients.items() if w in here})
        logs = (*part.logs, *(log for log in run.logs if not log.pod and name != HUB))
        found[name] = replace(part, meta=meta, moments=moments, finals={**part.finals, "clients": reports}, logs=logs)
    return found


def explanation_lines(run: Run, verdict: Verdict, *, with_mistakes: bool = True) -> list[str]:
    """Returns the explanation for the terminal. If the run holds and no violation was expected, it has only the
    webhooks that failed, since requests may have passed them unchecked."""
    if _has_held(verdict) and all(result.finding.outcome == "ok" for result in verdict.results):
        return as_lines(webhooks(run))
    sections = [part for part in explain(run, verdict) if with_mistakes or part.title != MISTAKES]
    reasons = Reasons(run)
    # Only one chain is shown in full, so one that reaches a root is preferred.
    chains = [chain for part in sections for chain in part.chains]
    chain = next((each for each in chains if each.roots), None)
    if chain is None and (run.strikes or run.meta.added) and not run.members:
        chain = failure_chain(reasons.explainer, run, verdict)
    chain = chain or next(iter(chains), None)
    if chain is None or not reasons.may_tell(chain):
        return as_lines(sections)
    return _with_chain(sections, chain)


def _with_chain(sections: Iterable[Section], chain: Answer) -> list[str]:
    """Returns the sections without the sentences that the chain has, and then the chain."""
    headline, *steps = as_text(chain).split("\n")
    shown = {headline, *map(as_sentence, most_telling(chain.steps))}
    rest = [replace(part, sentences=tuple(s for s in part.sentences if s not in shown)) for part in sections]
    rest = [part for part in rest if part.sentences or part.logs]
    if chain.as_of is not None:
        headline += f" That was the state at {chain.as_of:.1f} s."
    return [*as_lines(rest), f"Why: {headline} These times count from {chain.steps[0].time:.1f} s.", *steps]
