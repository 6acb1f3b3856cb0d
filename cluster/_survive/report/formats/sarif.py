"""Renders the findings as SARIF 2.1.0, from which a code host shows them at their lines in a pull request."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from cluster._survive.causes.kinds import CAUSES
from cluster._survive.report.model import Entry, Report
from cluster._survive.report.result import Finding, Standing, Survival

Locate = Callable[[str], tuple[str, int] | None]
"""Turns a finding's place into the URI of a file, relative to its repository, and a line."""
_STATES = {"new": "new", "uncovered": "new", "worse": "updated", "known": "unchanged", "accepted": "unchanged"}


def to_sarif(report: Report, locate: Locate) -> dict[str, Any]:
    """Leaves out the harm that no manifest prevents, since it has no line."""
    survival = report.answer
    entries = [entry for entry in report.entries if entry.finding.category != "inherent"]
    causes = list(dict.fromkeys(entry.finding.cause for entry in entries))
    results = [_result(survival, entry, locate) | {"ruleIndex": causes.index(entry.finding.cause)} for entry in entries]
    driver = {"name": "capstan survive", "rules": list(map(_rule, causes))}
    invocation = {"executionSuccessful": survival.status != 2, "exitCode": survival.status}
    return {"version": "2.1.0", "runs": [{"tool": {"driver": driver}, "invocations": [invocation], "results": results}]}


def _rule(cause: str) -> dict[str, Any]:
    text = f"The application has {CAUSES[cause].trait}." if cause in CAUSES else "Your judge fails under a fault."
    return {"id": cause, "shortDescription": {"text": text}}


def _result(survival: Survival, entry: Entry, locate: Locate) -> dict[str, Any]:
    finding, standing = entry.finding, entry.standing
    text = " ".join(filter(None, (finding.sentence, entry.worst_harm, finding.advice, entry.details["Ground"])))
    result: dict[str, Any] = {
        "ruleId": finding.cause,
        "level": _level(survival, finding, standing),
        "message": {"text": _literal(text)},
        "partialFingerprints": {"capstanFinding/v1": finding.full_id},
    }
    if located := locate(finding.place):
        place = {"artifactLocation": {"uri": located[0]}, "region": {"startLine": located[1]}}
        result["locations"] = [{"physicalLocation": place}]
    if standing is not None and survival.gate is not None and survival.gate.baseline:
        result["baselineState"] = _STATES[standing.word]
    if standing is not None and standing.word == "accepted" and standing.accepted is not None:
        result["suppressions"] = [{"kind": "external", "status": "accepted", "justification": standing.accepted.reason}]
    return result


def _level(survival: Survival, finding: Finding, standing: Standing | None) -> str:
    """A finding is an error exactly if it fails the job."""
    if standing is not None and standing.fails:
        return "error"
    if standing is not None:
        return "warning" if standing.word in ("new", "worse") else "note"
    is_down = any(incident.harm.outcome == "down" and not incident.behind for incident in finding.incidents)
    return "error" if is_down or survival.strict else "warning"


def _literal(text: str) -> str:
    """Escapes square brackets, which would make a link in a message."""
    return text.replace("\\", "\\\\").replace("[", "\\[").replace("]", "\\]")
