"""Says in one sentence what the controls have shown about a check."""

from __future__ import annotations

from collections.abc import Sequence

from cluster._experiments.checkers.controlled import ControlResult, ControlRun


def control_lines(results: Sequence[ControlResult], *, reasons: bool = True) -> list[str]:
    """Checks with the same sentence share a line. Without `reasons`, so do all checks that had no control."""
    groups: dict[str, list[str]] = {}
    for result in results:
        groups.setdefault(predicate(result, reasons=reasons), []).append(result.check)
    return [f"{', '.join(names)}: {'Each' if names[1:] else 'It'} {text}." for text, names in groups.items()]


def predicate(result: ControlResult, *, reasons: bool = True) -> str:
    """Returns the sentence without its subject and its full stop."""
    failed, held, unknown = ([r for r in result.runs if r.said == said] for said in ("violated", "ok", "unknown"))
    if not result.runs:
        return f"had no control, because {result.reason}" if reasons else "had no control"
    parts = []
    if failed:
        parts.append(f"fails {_conditions(failed)}, so this experiment tests {_tests(failed, 'and')}")
    if held:
        untested = [run for run in held if run.tests and all(run.tests != other.tests for other in failed)]
        conclusion = f", so this experiment does not test {_tests(untested, 'or')}" if untested else ""
        parts.append(f"{'still' if failed else 'also'} holds {_conditions(held)}{conclusion}")
    if unknown:
        why = f" ({unknown[0].summary})" if reasons or not failed else ""
        parts.append(f"could not be judged {_conditions(unknown)}, which proves nothing{why}")
    if result.outcome == "uncontrolled":
        parts.append("had no other control")
    return "; it ".join(parts)


def _conditions(runs: Sequence[ControlRun]) -> str:
    return " and ".join(dict.fromkeys(run.condition for run in runs))


def _tests(runs: Sequence[ControlRun], conjunction: str) -> str:
    return f" {conjunction} ".join(dict.fromkeys(run.tests for run in runs))
