"""These functions word the tables and notes of a sweep, which the terminal and the page share."""

import difflib
import math
from collections.abc import Iterator, Mapping
from itertools import product
from typing import NamedTuple

from capstan.report.sweep.chart import TOO_FEW, statistic, too_few_runs, without_width
from capstan.report.sweep.data import Spread, SweepData
from capstan.report.sweep.plot_spec import MEAN, PlotSpec, Published, percent_of
from capstan.report.sweep.ruler import conversion
from capstan.report.templates import figure
from capstan.report.verdict import profile_tag
from cluster.base.wording import counted

_LISTED = 5
"""A note names so many of the measures that some runs lack."""


class Trouble(NamedTuple):
    """The runs of one point that have one outcome besides "holds", with the reason and the command of the first."""

    sentence: str
    replay: str


def headline(data: SweepData) -> str:
    counts = ", ".join(f"{data.outcomes[name]} {name}" for name in ("holds", "violated", "unknown"))
    return f"{counted(len(data.runs), 'run')}: {counts}{profile_tag(data.profile)}"


def table(data: SweepData) -> tuple[list[str], list[list[str]]]:
    """Returns the header, and a line for each measure and point. Only the first line of a measure has its name.

    Means and percentiles have columns if a plot shows them."""
    has_means, percents = _has_means(data), _percents(data)
    header = ["measure", *(axis.name for axis in data.axes), "runs", "median", "min", "max"]
    header += [
        *(("mean", "95% interval") if has_means else ()),
        *(f"p{percent:g}" for percent in percents),
        "predicted",
    ]
    lines = []
    for name, spreads in data.spreads.items():
        for place, spread in enumerate(spreads):
            line = ["" if place else name, *data.labels(spread.point), *_figures(spread)]
            if has_means:
                line += [figure(spread.mean), _range(spread.interval) or "-"]
            line += [figure(spread.percentiles.get(percent)) + _mark(spread, percent) for percent in percents]
            lines.append([*line, _range(spread.predicted)])
    if any(line[-1] for line in lines):
        return header, lines
    return header[:-1], [line[:-1] for line in lines]


def _has_means(data: SweepData) -> bool:
    return any(plot.kind == MEAN for plot in data.plots)


def _percents(data: SweepData) -> list[float]:
    return sorted({percent for plot in data.plots for percent in plot.percentiles})


def _mark(spread: Spread, percent: float | None) -> str:
    return TOO_FEW if spread.has_too_few_runs(percent) else ""


def _figures(spread: Spread) -> list[str]:
    runs = f"{spread.measured} of {spread.runs}" if spread.lacking else str(spread.runs)
    return [runs, figure(spread.median), figure(spread.least), figure(spread.greatest)]


def _range(ends: tuple[float, float] | None) -> str:
    return " to ".join(map(figure, ends or ()))


def comparison(data: SweepData) -> tuple[list[str], list[list[str]]]:
    """Returns the header, and a line for each published figure with ours beside it, in the unit of its plot."""
    lines = []
    for plot, spread, name, published in _compared(data):
        factor, unit = conversion(data.measures[plot.measure].unit, plot.of_measure.unit)
        ours = statistic(spread, name)
        ours = None if ours is None else ours * factor
        difference = f"{ours / published - 1:+z.0%}" if ours is not None and published else "-"
        difference = difference.replace("+0%", "0%")  # it may have been rounded from below
        what = f"{name} ({unit})" if unit else name
        stated = f"{published:,.12g}"  # with all its digits, since 99.999 is not 100
        here = figure(ours) + _mark(spread, percent_of(name))
        lines.append([plot.name, *data.labels(spread.point), what, stated, here, difference])
    return ["plot", *(axis.name for axis in data.axes), "figure", "published", "here", "difference"], lines


def _compared(data: SweepData) -> Iterator[tuple[PlotSpec, Spread, str, float]]:
    """Yields the name and the number of each published figure, after its plot and our runs for it."""
    for plot in data.plots:
        if not plot.published or plot.measure not in data.spreads:
            continue
        spreads = {spread.point: spread for spread in data.spreads[plot.measure]}
        for entry in plot.published:
            for at, name, published in _comparable(data, plot, entry):
                yield plot, spreads[tuple(at[index] for index in range(len(data.axes)))], name, published


def _comparable(data: SweepData, plot: PlotSpec, entry: Published) -> Iterator[tuple[Mapping[int, int], str, float]]:
    """Yields the values of the fields, the name and the number of each figure for which we have one too."""
    for name, published in entry.statistics.items():
        yield entry.at, name, published
    if plot.kind != MEAN or plot.across is None:
        return  # any other curve does not say of which statistic it is
    if plot.x_measure:
        return  # the curve does not say to which value of the field a point belongs
    axis = data.axes[plot.across]
    factor, _ = conversion(axis.unit, plot.x.unit)
    for (x, published), value in product(entry.curve, plot.shown[plot.across]):
        if math.isclose(axis.numbers[value] * factor, x):
            yield {**entry.at, plot.across: value}, MEAN, published


def troubles(data: SweepData) -> Iterator[Trouble]:
    for point, places in data.census.places.items():
        setting = " ".join(f"{axis.name}={label}" for axis, label in zip(data.axes, data.labels(point), strict=True))
        for outcome in ("violated", "unknown"):
            if tally := data.census.outcomes.get((point, outcome)):
                first = tally.first
                sentence = f"{tally.count} of {len(places)} {outcome}; seed {first.seed}: {first.reason}"
                if setting:
                    sentence = f"{setting}: {sentence}"
                replay = data.replay(first) if data.replay else ""
                yield Trouble(sentence, replay)


def notes(data: SweepData) -> Iterator[str]:
    for pattern in data.unmatched if data.measures else ():
        near = difflib.get_close_matches(pattern, data.measures, n=1)
        yield f"No run has the measure {pattern!r}" + (f"; did you mean {near[0]!r}?" if near else ".")
    if not data.measures:
        yield "No run has a measure. Checks such as failover, availability, staleness and latency have some."
    yield from _lacking(data)
    spreads = [spread for of_measure in data.spreads.values() for spread in of_measure]
    compared = [(spread, percent_of(name)) for _, spread, name, _ in _compared(data)]
    yield from too_few_runs([*product(spreads, _percents(data)), *compared])
    yield from without_width(spreads if _has_means(data) else ())
    yield from _units(data)
    if overloaded := data.census.overloaded:
        yield f"The times of {counted(overloaded.count, 'run')} may be too long, because {overloaded.first.overload}."
    if ended := data.census.with_ended_task:
        first = ended.first
        yield f"A task died in {counted(ended.count, 'run')}, first with seed {first.seed}. {first.ended_task}"


def _lacking(data: SweepData) -> Iterator[str]:
    counts = {name: sum(spread.lacking for spread in spreads) for name, spreads in data.spreads.items()}
    found = [f"{name} in {counted(count, 'run')}" for name, count in counts.items() if count]
    if found:
        listed = ", ".join(found[:_LISTED]) + (", and more that summary.csv lists" if found[_LISTED:] else "")
        yield f"Some runs lack a measure: {listed}. The median, min, max and mean leave those runs out."


def _units(data: SweepData) -> Iterator[str]:
    """The unit of a measure is only known after a run, so one that does not fit cannot be refused earlier."""
    for plot in data.plots:
        units = [(name, plot.of_measure.unit) for name in data.measures_of(plot)]
        if plot.x_measure in data.measures:
            units.append((plot.x_measure, plot.x.unit))
        for name, wanted in units:
            own = data.measures[name].unit
            if wanted and conversion(own, wanted)[1] != wanted:
                yield f"The plot {plot.name} shows {name} in its own unit, {own}, which cannot be turned into {wanted}."
