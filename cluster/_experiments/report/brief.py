"""Words a verdict that holds in at most eight lines and 80 words. `summary.py` has the details."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path

from cluster._base.printable import printable
from cluster._experiments.checkers.checker import Verdict
from cluster._experiments.checkers.clients.requests import interrupted, requests_of
from cluster._experiments.checkers.fairness import hitting
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.checkers.registry import check_named
from cluster._experiments.history.run import Run
from cluster._experiments.report.verdict import painted, power_cuts, tag

_MOST_WORDS = 80
_LINES = "{word}  {title}\n{faults} {checks}\n{measured} {syncs}\n{unreal}\n{first_gap}\n{second_gap}\n{more}\n{report}"


def brief(run: Run, verdict: Verdict, report: Path, *, colour: bool = False) -> str:
    gaps = [[f"Not tested: {gap}.", f"`--details` explains the gap {gap.key}."] for gap in verdict.gaps]
    first_gap, second_gap, *_ = *gaps, [""], [""]
    title, subject = run.meta.title or run.meta.scenario, tag(verdict.subject)
    parts = {
        "word": ["HOLDS"],
        "report": [f"report: {report}"],
        "more": [f"`--details` shows {counted(len(gaps) - 2, 'more gap')}." if len(gaps) > 2 else ""],
        "first_gap": first_gap,
        "second_gap": second_gap,
        "checks": _checks(verdict),
        "title": [title + subject, run.meta.scenario + subject, ""],
        "unreal": _unreal(verdict),
        "syncs": [power_cuts(verdict.risk) if verdict.risk else "", ""],
        "measured": _measured(run, verdict),
        "faults": _faults(run),
    }
    text = _LINES.format_map(_fitted(parts) | {"word": painted("holds", "HOLDS", colour)})
    return "\n".join(line.strip() for line in text.splitlines() if line.strip())


def _fitted(parts: Mapping[str, Sequence[str]]) -> dict[str, str]:
    """Gives each part in turn the first of its wordings that fits, so that no sentence is cut. The last wording of a
    part quotes nothing from the scenario, and room for it is set aside."""
    chosen = {name: wordings[-1] for name, wordings in parts.items()}
    for name, wordings in parts.items():
        room = _MOST_WORDS - sum(len(text.split()) for other, text in chosen.items() if other != name)
        chosen[name] = next((text for text in wordings if len(text.split()) <= room), wordings[-1])
    return {name: printable(" ".join(text.splitlines())) for name, text in chosen.items()}


def _faults(run: Run) -> list[str]:
    faults = hitting(run)
    if not faults:
        changes = sum(event.role == "change" for event in run.moments)
        return [f"The timeline made {counted(changes, 'change')}." if changes else "No fault struck."]
    first = faults[0].text or faults[0].name
    if len(faults) == 1:
        return [f"The fault was `{first}`.", "One fault struck."]
    return [f"The first of {len(faults)} faults was `{first}`.", f"{len(faults)} faults struck."]


def _checks(verdict: Verdict) -> list[str]:
    others = [result.finding for result in verdict.results if result.expected != "ok"]
    passed = f"{counted(len(verdict.results) - len(others), 'check')} passed"
    if not others:
        return [f"{passed}."]
    named = " and ".join(dict.fromkeys(f"`{finding.check}` was {finding.outcome}" for finding in others))
    return [f"{passed}. As expected, {named}.", f"{passed}. As expected, {len(others)} did not."]


def _measured(run: Run, verdict: Verdict) -> list[str]:
    """Quotes an expected violation, or else a measurement. The sentence of a check that is made twice is ambiguous."""
    times = Counter(result.finding.check for result in verdict.results)
    results = [result for result in verdict.results if times[result.finding.check] == 1]
    results.sort(key=lambda result: not result.finding.figures)
    results.sort(key=lambda result: (result.expected == "ok", check_named(result.finding.check).of_experiment))
    outcomes = [request.outcome for request in requests_of(run.operations, interrupted(run))]
    answered = f"{outcomes.count('ok')} of {counted(len(outcomes), 'request')} got an answer." if outcomes else ""
    return [*(f"{result.finding.check}: {result.finding.summary.rstrip('.')}." for result in results[:1]), answered]


def _unreal(verdict: Verdict) -> list[str]:
    found = [*verdict.caveats, *(["pods ran without containers"] if verdict.runtime == "process" else [])]
    if not found:
        return [""]
    return [f"Not real: {'; '.join(found)}.", f"Not real: `--details` names {counted(len(found), 'stand-in')}."]
