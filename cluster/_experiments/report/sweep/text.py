"""The words about a sweep that the terminal and the page share."""

from __future__ import annotations

import difflib
from collections.abc import Iterator
from typing import NamedTuple

from cluster._experiments.checkers.numbers import counted
from cluster._experiments.report.sweep.data import Spread, SweepData
from cluster._experiments.report.templates import figure


class Trouble(NamedTuple):
    """The runs of one point that have one outcome besides "holds", with the reason and the command of the first."""

    sentence: str
    replay: str


def headline(data: SweepData) -> str:
    counts = ", ".join(f"{data.outcomes[name]} {name}" for name in ("holds", "violated", "unknown"))
    return f"{counted(len(data.runs), 'run')}: {counts}"


def table(data: SweepData) -> tuple[list[str], list[list[str]]]:
    """Returns the header, and a line for each measure and point. Only the first line of a measure has its name."""
    header = ["measure", *(axis.name for axis in data.axes), "runs", "median", "min", "max", "predicted"]
    lines = []
    for name, spreads in data.spreads.items():
        for place, spread in enumerate(spreads):
            lines.append(["" if place else name, *data.labels(spread.point), *_figures(spread)])
    if any(line[-1] for line in lines):
        return header, lines
    return header[:-1], [line[:-1] for line in lines]


def _figures(spread: Spread) -> list[str]:
    values = spread.values
    runs = str(spread.runs) if len(values) == spread.runs else f"{len(values)} of {spread.runs}"
    if not values:
        return [runs, "-", "-", "-", ""]
    predicted = " to ".join(map(figure, spread.predicted or ()))
    return [runs, figure(spread.median), figure(values[0]), figure(values[-1]), predicted]


def troubles(data: SweepData) -> Iterator[Trouble]:
    for point, runs in data.by_point.items():
        setting = " ".join(f"{axis.name}={label}" for axis, label in zip(data.axes, data.labels(point), strict=True))
        for outcome in ("violated", "unknown"):
            if found := [run for run in runs if run.outcome == outcome]:
                first, share = found[0], f"{len(found)} of {len(runs)}"
                yield Trouble(f"{setting}: {share} {outcome}; seed {first.seed}: {first.reason}", first.replay)


def notes(data: SweepData) -> Iterator[str]:
    for pattern in data.unmatched if data.meanings else ():
        near = difflib.get_close_matches(pattern, data.meanings, n=1)
        yield f"No run has the measure {pattern!r}" + (f"; did you mean {near[0]!r}?" if near else ".")
    if not data.meanings:
        yield "No run has a measure. Checks such as failover, availability, staleness and latency have some."
    if overloaded := [run.overload for run in data.runs if run.overload]:
        yield f"The times of {counted(len(overloaded), 'run')} may be too long, because {overloaded[0]}."
    if ended := [run for run in data.runs if run.ended_task]:
        yield f"A task died in {counted(len(ended), 'run')}, first with seed {ended[0].seed}. {ended[0].ended_task}"
