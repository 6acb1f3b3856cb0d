"""Reports in sentences what a search has covered and found."""

from collections.abc import Mapping

from capstan.course.labs.search.world import Coverage, Outcome


def outcome_lines(outcome: Outcome) -> list[str]:
    states = f"{sum(coverage.states for coverage in outcome.covered):,} states"
    if outcome.doubt:
        return [f"search: unknown, since {outcome.doubt}"]
    if outcome.runs is not None:
        runs = " and ".join(f"{made:,} runs of {trial}" for trial, made in outcome.runs.items())
        return [f"search: {'a' if outcome.found else 'no'} rule is broken within {runs}."]
    if outcome.cases is not None:
        return _sweep_lines(outcome.cases, broken=outcome.found is not None)
    if outcome.found is None:
        return [f"search: no rule is broken within {states}. It tried orders of", *map(_scope_line, outcome.covered)]
    lines = [f"search: a rule is broken, found after {states}."]
    if outcome.covered:
        scope = outcome.covered[-1].scope.words
        lines.append(f"This is the shortest order that it found among those of {scope}:")
    return lines


def _sweep_lines(cases: Mapping[str, int], *, broken: bool) -> list[str]:
    total = sum(cases.values())
    if broken:
        return [f"search: a rule is broken in its case number {total:,}:"]
    return [f"search: no rule is broken in {total:,} cases.", *(f"  {topic} ({n:,})" for topic, n in cases.items())]


def _scope_line(coverage: Coverage) -> str:
    depth = "of any length" if coverage.complete else f"up to {coverage.depth} steps, and some longer ones"
    return f"  {coverage.scope.words}: {depth} ({coverage.states:,} states)"
