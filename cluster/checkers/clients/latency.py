"""Latency of answered operations: percentiles over a run and over windows of it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cluster.checkers.checker import Check, Finding, nothing_to_check
from cluster.checkers.fault_windows import DURING_OPTION, counted_windows, in_any_window
from cluster.checkers.numbers import apart
from cluster.checkers.options import Option, Options
from cluster.history.record import Operation
from cluster.history.run import Run
from cluster.quantiles import percentile

PERCENTS = (50.0, 95.0, 99.0, 100.0)


@dataclass(frozen=True, slots=True)
class Window:
    """Operations that began in a window of time. `percentiles`: those of PERCENTS, in seconds."""

    since: float
    until: float
    count: int
    percentiles: tuple[float, ...]


def over_time(history: Sequence[Operation], width: float) -> list[Window]:
    """Windows of `width` seconds from the first call on, without those that have no answered operation."""
    answered = [o for o in history if o.outcome == "ok"]
    if not answered:
        return []
    began = min(o.start for o in answered)
    windows: dict[int, list[float]] = {}
    for o in answered:
        windows.setdefault(int((o.start - began) // width), []).append(o.end - o.start)
    return [
        Window(began + at * width, began + (at + 1) * width, len(found), _percentiles(sorted(found)))
        for at, found in sorted(windows.items())
    ]


def _percentiles(ordered: Sequence[float]) -> tuple[float, ...]:
    return tuple(percentile(ordered, p) for p in PERCENTS)


def _check_latency(run: Run, options: Options) -> Finding:
    chosen = counted_windows(run, options["during"])
    numbers = [
        n
        for n, o in enumerate(run.operations)
        if o.outcome == "ok"
        and in_any_window(o.start, chosen)
        and (not options["kind"] or o.kind == options["kind"])
        and (not options["mode"] or o.mode == options["mode"])
    ]
    if not numbers:
        return nothing_to_check("latency", "answered operations that match kind, mode and time")
    took = sorted(run.operations[n].end - run.operations[n].start for n in numbers)
    value, percent = percentile(took, options["percentile"]), options["percentile"]
    names = ("p50", "p95", "p99", "max")
    figures = {**dict(zip(names, _percentiles(took), strict=True)), f"p{percent:g}": value}
    limit = 1000 * (value if options["atMost"] is None else options["atMost"])
    summary = f"p{percent:g} of {len(took)} operations is {apart(1000 * value, limit)} ms"
    if options["atMost"] is None:
        return Finding("latency", "unknown", f"{summary}; no limit is set", len(took), figures=figures)
    if value <= options["atMost"]:
        return Finding("latency", "ok", summary, len(took), figures=figures)
    slowest = sorted(numbers, key=lambda n: run.operations[n].start - run.operations[n].end)[:5]
    because = [
        f"{1000 * (run.operations[n].end - run.operations[n].start):.1f} ms: the {run.operations[n].sentence()}"
        for n in slowest
    ]
    summary = f"{summary}, more than {apart(limit, 1000 * value)} ms"
    return Finding("latency", "violated", summary, len(took), because, {"operations": slowest}, figures)


CHECKS: Mapping[str, Check] = {
    "latency": Check(
        "A percentile of the latency is within its limit.",
        _check_latency,
        ("operations",),
        {
            "percentile": Option("number", "the percentile to check", 99.0, above=0, most=100),
            "atMost": Option("duration", "the most that the percentile may be"),
            "during": DURING_OPTION,
            "kind": Option("word", "count only operations of this kind", ""),
            "mode": Option("word", "count only reads of this mode", ""),
        },
    )
}
