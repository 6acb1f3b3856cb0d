"""Says what the controls have shown, in one sentence for each."""

from __future__ import annotations

from collections.abc import Iterator

from cluster._experiments.checkers.checker import Verdict
from cluster._experiments.checkers.controlled import ControlResult

_MOST_UNUSED = 3


def control_lines(verdict: Verdict, *, details: bool = True) -> list[str]:
    """Begins with the mechanisms that had no work. Checks with the same sentence share a line."""
    unused = verdict.unused if details else verdict.unused[:_MOST_UNUSED]
    lines = [f"This experiment does not test {each.name} ({each.reason})." for each in unused]
    groups: dict[str, list[str]] = {}
    for result in sorted(verdict.controls, key=lambda result: not result.runs):
        for text in predicates(result, details=details):
            groups.setdefault(text, []).append(result.check)
    return lines + [f"{', '.join(names)}: {'Each' if names[1:] else 'It'} {text}." for text, names in groups.items()]


def predicates(result: ControlResult, *, details: bool = True) -> Iterator[str]:
    """Yields the sentences about a check, without their subjects and full stops."""
    if not result.runs:
        yield f"had no control, because {result.reason}"
    holds = "also holds" if result.outcome == "untested" else "still holds"
    for run in result.runs:
        if run.said == "violated":
            yield f"fails {run.condition}, so this experiment tests {run.tests}"
        elif run.said == "ok":
            yield f"{holds} {run.condition}" + (f", so this experiment does not test {run.tests}" if run.tests else "")
        else:
            why = run.summary if details or not run.folder else f"see {run.folder}"
            yield f"could not be judged {run.condition}, which proves nothing ({why})"
