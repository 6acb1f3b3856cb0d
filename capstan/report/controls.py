"""Says what the controls have shown, in one sentence for each."""

from capstan.checkers.checker import Verdict
from capstan.checkers.validity.controlled import ControlRun


def control_lines(verdict: Verdict, *, details: bool = True) -> list[str]:
    """Checks with the same sentence share a line, and so do those without a control."""
    groups: dict[str, list[str]] = {}
    for result in verdict.controls:
        for run in result.runs:
            if run.tests:
                groups.setdefault(predicate(run, details=details), []).append(result.check)
    lines = [f"{', '.join(names)}: {'Each' if names[1:] else 'It'} {text}." for text, names in groups.items()]
    if rest := [result.check for result in verdict.controls if result.reason]:
        these = "them" if rest[1:] else "it"
        lines.append(f"{', '.join(rest)}: No control has made {these} fail, which leaves the verdict as it is.")
    return lines


def predicate(run: ControlRun, *, details: bool = True) -> str:
    """Returns the sentence about a check, without its subject and full stop."""
    if run.said == "violated":
        return f"fails {run.condition}, so this experiment tests {run.tests}"
    if run.said == "ok":
        return f"also holds {run.condition}, so this experiment does not test {run.tests}"
    why = run.summary if details or not run.folder else f"see {run.folder}"
    return f"could not be judged {run.condition}, so that control proves nothing ({why})"
