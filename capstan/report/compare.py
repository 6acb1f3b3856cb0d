"""The comparison of two runs as one page: verdicts, differences, checks, latency, availability, failover and
messages."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from capstan.checkers.checker import CheckResult, Verdict
from capstan.checkers.clients.requests import requests_of
from capstan.history.run import Run
from capstan.report import availability, latency, templates, traffic
from capstan.report.diagrams import column_codec, failover_clocks, fault_bands
from capstan.report.diagrams.excerpt import excerpt_of
from capstan.report.page import downgrade_incomplete, run_facts

SCRIPTS = ("data.js", "compare.js")
Value = str | float | None


@dataclass(frozen=True, slots=True)
class Difference:
    """One difference. `change`: second minus first as a share of the first, if both are numbers."""

    what: str
    first: str
    second: str
    change: float | None = None


@dataclass(frozen=True, slots=True)
class ComparedRun:
    """One of the two runs with values derived from it. `name`: "first" or "second"."""

    name: str
    run: Run
    verdict: Verdict
    series: latency.Series
    overall: Mapping[str, float]
    rows: Sequence[availability.AvailabilityRow]
    clocks: Sequence[failover_clocks.NodeFailover]
    traffic: traffic.Traffic


def compare(run1: Run, verdict1: Verdict, run2: Run, verdict2: Verdict) -> str:
    """The page."""
    longest = max(run1.meta.seconds, run2.meta.seconds)
    width = latency.width_for(longest, 100)
    first, second = _side("first", run1, verdict1, width), _side("second", run2, verdict2, width)
    header = {"seconds": longest, "runs": [_plotted(first), _plotted(second)]}
    values: dict[str, Any] = {
        "first": first,
        "second": second,
        "pair": (first, second),
        "differences": differences(first, second),
        "facts": _pair_by_name(run_facts(run1), run_facts(run2)),
        "checks": _checks(verdict1, verdict2),
        "percentiles": _pair_by_name(first.overall.items(), second.overall.items()),
        "ledger": _ledger(first, second),
        "steps": _steps(first, second),
        "traffic": _traffic(first, second),
        "data": column_codec.pack(header, {}),
        "script": templates.script(*SCRIPTS),
        "css": templates.style(),
    }
    return templates.render("compare.html.j2", values)


def _side(name: str, run: Run, verdict: Verdict, width: float) -> ComparedRun:
    excerpt = excerpt_of(run)
    return ComparedRun(
        name,
        run,
        downgrade_incomplete(run, verdict),
        latency.series(run.operations, run.meta.seconds, width),
        latency.overall(run.operations),
        availability.availability_rows(run),
        failover_clocks.node_failovers(run, excerpt.renewals),
        excerpt.traffic,
    )


def _plotted(side: ComparedRun) -> dict[str, Any]:
    return {"series": side.series.data(), "bands": [band.data() for band in fault_bands.fault_bands(side.run)]}


def differences(first: ComparedRun, second: ComparedRun) -> list[Difference]:
    """Verdict, checks and settings that differ, then numbers, the largest change first."""
    found: list[Difference] = []

    def add(what: str, one: Value, other: Value) -> None:
        if one != other:
            found.append(_difference(what, one, other))

    add("Verdict", first.verdict.outcome, second.verdict.outcome)
    for _, name, one, other in _checks(first.verdict, second.verdict):
        outcomes = [None if judged is None else judged.finding.outcome for judged in (one, other)]
        add(f"Check {name}", outcomes[0], outcomes[1])
    for name, one_fact, other_fact in _pair_by_name(run_facts(first.run), run_facts(second.run)):
        if name not in ("Duration", "Operations", "Phases"):
            add(name, one_fact, other_fact)
    figures = _figures(first, second)
    figures.sort(key=lambda d: -abs(d.change) if d.change is not None else float("-inf"))
    return [*found, *figures]


def _figures(first: ComparedRun, second: ComparedRun) -> list[Difference]:
    """Numbers that differ by at least 5 %."""
    numbers = [_numbers(first), _numbers(second)]
    found = [_difference(name, numbers[0].get(name), numbers[1].get(name)) for name in {**numbers[0], **numbers[1]}]
    return [d for d in found if d.first != d.second and (d.change is None or abs(d.change) >= 0.05)]


def _numbers(side: ComparedRun) -> dict[str, float]:
    found: dict[str, float] = {f"Latency {name} (s)": value for name, value in side.overall.items()}
    outcomes: list[str] = [request.outcome for request in requests_of(side.run.operations)]
    if outcomes:
        for outcome, word in (("ok", "Answered"), ("fail", "Refused"), ("unknown", "Unanswered")):
            found[f"{word} (share)"] = outcomes.count(outcome) / len(outcomes)
        found["Stale reads"] = sum(row.stale for row in side.rows)
        found["Messages per answered operation"] = side.traffic.per_operation(side.traffic.total.sent) or 0.0
    found["Messages lost"] = side.traffic.total.dropped
    for clock in side.clocks:
        for step in clock.steps:
            if step.seconds is not None:
                found[f"{clock.node}, {clock.workload}: {step.name} (s)"] = step.seconds
    for judged in side.verdict.results:
        for name, value in judged.finding.figures.items():
            found[f"{judged.finding.check}: {templates.figure_name(name)}"] = value
    return found


def _difference(what: str, one: Value, other: Value) -> Difference:
    change = None
    if isinstance(one, float | int) and isinstance(other, float | int) and one:
        change = (other - one) / abs(one)
    return Difference(what, _format_value(one), _format_value(other), change)


def _format_value(value: Value) -> str:
    if value is None:
        return "none"
    return value if isinstance(value, str) else templates.figure(value)


def _pair_by_name(first: Iterable[tuple[str, Any]], second: Iterable[tuple[str, Any]]) -> list[tuple[str, Any, Any]]:
    """(name, first value, second value) for every name in either; None where a value is missing."""
    one, other = dict(first), dict(second)
    return [(name, one.get(name), other.get(name)) for name in {**one, **other}]


def _checks(first: Verdict, second: Verdict) -> list[tuple[int, str, CheckResult | None, CheckResult | None]]:
    """(number, name, first result, second result) for each check. If a check occurs several times in a run, its first
    result is compared with the first of the other run, and so on."""
    places: dict[tuple[str, int], list[CheckResult | None]] = {}
    for side, verdict in enumerate((first, second)):
        seen: dict[str, int] = {}
        for judged in verdict.results:
            name = judged.finding.check
            seen[name] = seen.get(name, 0) + 1
            places.setdefault((name, seen[name]), [None, None])[side] = judged
    return [(number, name, pair[0], pair[1]) for (name, number), pair in places.items()]


def _ledger(
    first: ComparedRun, second: ComparedRun
) -> list[tuple[str, availability.AvailabilityRow | None, availability.AvailabilityRow | None]]:
    """(name, first row, second row). Partitions are matched by their order, sides by "majority" or "minority"."""
    tables = []
    for side in (first, second):
        strikes: dict[str, int] = {}
        table: dict[str, availability.AvailabilityRow] = {}
        for row in side.rows:
            number = strikes.setdefault(row.strike, len(strikes) + 1) if row.strike else 0
            when = f"partition {number}" if number else row.period
            table.setdefault(f"{when}, {row.side.partition(':')[0]}: {row.what}", row)
        tables.append(table)
    return [(name, tables[0].get(name), tables[1].get(name)) for name in {**tables[0], **tables[1]}]


def _steps(first: ComparedRun, second: ComparedRun) -> list[tuple[str, str, Value, Value]]:
    """(workload, step, seconds in the first run, in the second); failovers are matched by their order."""
    found: list[tuple[str, str, Value, Value]] = []
    for number in range(max(len(first.clocks), len(second.clocks))):
        pair = [side.clocks[number] if number < len(side.clocks) else None for side in (first, second)]
        names = [f"{clock.node}, {clock.workload}" for clock in pair if clock is not None]
        steps = [{} if clock is None else {s.name: s.seconds for s in clock.steps} for clock in pair]
        for step in {**steps[0], **steps[1]}:
            found.append((" / ".join(dict.fromkeys(names)), step, steps[0].get(step), steps[1].get(step)))
    return found


def _traffic(first: ComparedRun, second: ComparedRun) -> list[tuple[str, traffic.Count | None, traffic.Count | None]]:
    names = [name for name, _ in traffic.ranked(first.traffic.families)]
    names += [name for name, _ in traffic.ranked(second.traffic.families) if name not in names]
    return [(name, first.traffic.families.get(name), second.traffic.families.get(name)) for name in names]
