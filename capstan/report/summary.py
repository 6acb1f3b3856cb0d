"""A run and its verdict in detail, for the terminal."""

from collections import Counter
from collections.abc import Sequence

from capstan.checkers.checker import CheckResult, Verdict
from capstan.checkers.clients.requests import (
    Request,
    by_group,
    format_answers,
    interrupted,
    longest_silence,
    requests_of,
)
from capstan.checkers.failover.elections import spared_leader
from capstan.checkers.numbers import percent
from capstan.checkers.registry import grounds_of
from capstan.checkers.validity.late_changes import late_change
from capstan.federation import report as federation
from capstan.history.host_states import EVENTUALLY, INVARIANT, is_unfinished
from capstan.history.own_hosts import ended_tasks
from capstan.history.run import Run
from capstan.report import latency, templates
from capstan.report.diagrams.fault_bands import fault_bands
from capstan.report.explanation import explanation_lines
from capstan.report.explanation.mistakes import usual_mistakes
from capstan.report.measured import share_answered
from capstan.report.page import downgrade_incomplete
from capstan.report.stresses import shortfalls
from capstan.report.verdict import exposure, outcome_word, painted, profile_tag, reason, runtime_text, tag
from cluster.base.documents import remedies
from cluster.base.printable import printable
from cluster.base.wording import counted
from cluster.config.address_plan import LOOPBACK
from cluster.journal.records import JOURNAL_SPOOLING

SENTENCES = 4
"""Most sentences shown for one check; the report has all."""
_GROUPS = 8
"""Most lines for single workloads and sites. Those with the smallest share of answers are shown."""
_PERIODS = 8
_SHORT_ERROR = 80
"""Most characters of an error that is easier to read again than to look up."""


def summary(run: Run, verdict: Verdict, *, colour: bool = False) -> str:
    """The text, without a line break at its end. The verdict is first, the command that repeats the run last."""
    verdict = downgrade_incomplete(run, verdict)
    meta = run.meta
    word = painted(verdict.outcome, outcome_word(verdict).upper(), colour)
    # The engine is that of Capstan's store.
    engine = "" if verdict.about in ("application", "added") else f"engine {meta.engine}, "
    network = "" if meta.pod_network == LOOPBACK else f"pod network {meta.pod_network}, "
    head = [f"{meta.world}, seed {meta.seed}, {engine}{network}{meta.seconds:.1f} s, {len(run.records):,} records"]
    head[:0] = [*_hints(run, verdict), *ended_tasks(run), *_limits(verdict)]
    if meta.programs:
        lease = max(
            (record[5]["lease"] for record in JOURNAL_SPOOLING.select(run.records, ("program-starts",))), default=0
        )
        leases = f"; their Leases lasted up to {lease} s" if lease else ""
        head.append(f"Kubernetes' own programs: {', '.join(dict.fromkeys(meta.programs.values()))}{leases}")
    if verdict.runtime == "process":
        head.append(f"runtime {runtime_text(verdict)}")
    head += [f"not real: {sentence}" for sentence in verdict.caveats]
    if is_unfinished(run) and not verdict.could_not_start:
        head.append(f"the run did not finish: {meta.problem or 'it was interrupted'}")
    # That a check is unknown says nothing new about a run that could not start.
    results = [r for r in verdict.results if r.finding.outcome != "unknown" or not verdict.could_not_start]
    checks = _checks(results, colour)
    rest = [*_faults(run), *(f"  {text}" for text in dict.fromkeys(shortfalls(run)))]
    rest += [f"  {sentence}" for sentence in verdict.places.sentences] if verdict.places else []
    rest += _late_change(run)
    rest += [*_leader(run, verdict), *_members(run), *_operations(run, checks), *_failed_conditions(run, verdict)]
    rest += explanation_lines(run, verdict, with_mistakes=False)
    rest += _walkthrough(run, verdict)
    if meta.replay:
        rest.append(f"replay: {meta.replay}")
    first = f"{word}  " + printable(f"{meta.title or meta.scenario}: {reason(verdict)}{tag(verdict.subject)}")
    text = "\n".join([first + profile_tag(meta.other_profile), *map(printable, head), *checks, *map(printable, rest)])
    return _each_error_once(text, run)


def _walkthrough(run: Run, verdict: Verdict) -> list[str]:
    """A drawn plan or a timeline may have dozens of faults, which would bury its walkthrough."""
    has_only_choices = all("choice" in fault.args for fault in run.strikes)
    if verdict.outcome != "violated" or run.meta.world != "sim" or not run.meta.added or not has_only_choices:
        return []
    from capstan.report.walkthrough.words import walkthrough_of  # few runs need this import

    return walkthrough_of(run, verdict).lines()


def _hints(run: Run, verdict: Verdict) -> list[str]:
    hints = [f"check the experiment: {text}" for part in usual_mistakes(run, verdict) for text in part.sentences]
    if remedy := remedies.for_refusal(run.meta.problem):
        hints.append(f"check the manifest's value: {remedy}")
    return hints


def _each_error_once(text: str, run: Run) -> str:
    """Shortens the repetitions of a fault's long error, which is also the reason of each unknown check."""
    errors = {printable(fault.error) for fault in run.strikes if len(fault.error) > _SHORT_ERROR}
    for error in sorted(errors, key=lambda error: (-len(error), error)):
        before, first, after = text.partition(error)
        text = before + first + after.replace(error, "see above")
    return text


def _failed_conditions(run: Run, verdict: Verdict) -> list[str]:
    """Returns them as the verdict has judged them. The one that kept the run from starting is in the first line."""
    if verdict.could_not_start and not run.meta.complete:
        return []
    grounds = grounds_of(run, verdict.results)
    failed = [
        (m, grounds.subjects.of_event(m).name) for m in grounds.run.moments if m.outcome in ("violated", "unknown")
    ]
    return [f"  {m.time:.1f} s  {m.outcome}: {m.text}{tag(subject)}" for m, subject in failed]


def _limits(verdict: Verdict) -> list[str]:
    """Returns where the remedies of its gaps are explained, its setting, and what its faults have put at risk."""
    keys = ", ".join(dict.fromkeys(each.key for each in verdict.gaps)) if verdict.outcome == "unknown" else ""
    lines = [f"gaps: {keys} (docs/reference/verdicts.md)"] if keys else []
    exposed = exposure(verdict)
    return [*lines, exposed] if exposed else lines


def _checks(judged: Sequence[CheckResult], colour: bool) -> list[str]:
    width = max((len(j.finding.check) for j in judged), default=0)
    lines = []
    for j in judged:
        finding = j.finding
        expected = "" if j.as_expected and j.expected == "ok" else f" (expected: {j.expected})"
        word = painted(finding.outcome, f"{finding.outcome:<8}", colour)
        seen = f" (up to revision {finding.revision})" if finding.revision else ""
        lines.append(f"  {word}  " + printable(f"{finding.check:<{width}}  {finding.sentence}{seen}{expected}"))
        if finding.chances:
            lines.append(f"            It had {counted(finding.chances, 'chance')} to fail.")
        if not j.as_expected:
            # The sentences of a rule are the states of a few hosts, which are of use only side by side.
            most = len(finding.because) if finding.check in (INVARIANT, EVENTUALLY) else SENTENCES
            shown = (sentence for sentence in finding.because[:most] if sentence != finding.summary)
            lines += [printable(f"            {sentence}") for sentence in shown]
            if len(finding.because) > most:
                lines.append(f"            and {counted(len(finding.because) - most, 'more sentence')}")
    return lines


def _faults(run: Run) -> list[str]:
    lines = []
    for band in fault_bands(run):
        until = "the end" if band.open else f"{band.until:.1f} s"
        lines.append(f"  {band.since:.1f} s to {until}  {band.strike.name or band.strike.action}: {band.sentence}")
    return ["faults:", *lines] if lines else []


def _late_change(run: Run) -> list[str]:
    sentence = late_change(run)[0]
    return [f"  {sentence}"] if sentence else []


def _leader(run: Run, verdict: Verdict) -> list[str]:
    sentence = spared_leader(run) if verdict.about == "store" else ""
    return [f"  {sentence}"] if sentence else []


def _members(run: Run) -> list[str]:
    """Returns the times in which a member was not Ready for the hub, or did not run what the hub had placed."""
    periods = federation.history_of(run).periods() if run.members else []
    lines = []
    for each in periods[:_PERIODS]:
        until = "the end" if each.until is None else f"{each.until:.1f} s"
        lines.append(f"  {each.since:.1f} s to {until}  {each.cluster}: {each.text}")
    more = [f"  and {len(periods) - _PERIODS} more"] if len(periods) > _PERIODS else []
    return ["members:", *lines, *more] if lines else []


def _outcomes(requests: Sequence[Request]) -> str:
    """Counts the requests, in the words of the check `availability`."""
    counts = Counter(r.outcome for r in requests)
    if all(r.operation.asks_service for r in requests):
        return f"requests: {counts['ok']} answered, {len(requests) - counts['ok']} failed"
    return f"operations: {counts['ok']} answered, {counts['fail']} refused, {counts['unknown']} got no answer"


def _operations(run: Run, checks: Sequence[str]) -> list[str]:
    """Returns a line on all requests that were due, and one on each workload and site if that says more.

    It leaves out the answers that the lines of the `checks` have listed."""
    requests = list(requests_of(run.operations, interrupted(run)))
    if not requests:
        return []
    text = _outcomes(requests)
    percentiles = latency.overall(run.operations)
    if percentiles:
        text += "; " + ", ".join(f"{name} {templates.duration(value)}" for name, value in percentiles.items())
    lines = [text, f"  longest time without an answer: {longest_silence(run, requests)}"]
    groups = by_group(requests)
    if len(groups) == 1 and not requests[0].operation.asks_service:
        return lines
    shares = {group: share_answered(found) for group, found in groups.items()}
    for group in sorted(groups, key=shares.__getitem__)[:_GROUPS]:
        found = groups[group]
        took = latency.overall({r.number: r.operation for r in found}.values())
        parts = [f"{percent(shares[group])} of {len(found)} answered"]
        seen = format_answers(found)
        if not any(f"{group}: " in line and line.endswith(f"({seen})") for line in checks):
            parts.append(seen)
        parts += [f"p99 {templates.duration(took['p99'])}"] if took else []
        if shares[group] < 1:
            parts.append(f"no answer for {templates.duration(longest_silence(run, found).seconds)}")
        lines.append(f"  {group or 'clients'}: {'; '.join(filter(None, parts))}")
    return [*lines, f"  and {len(groups) - _GROUPS} more"] if len(groups) > _GROUPS else lines
