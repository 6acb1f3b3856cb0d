"""Draws a sweep as one SVG picture, with a panel for each measure.

The first field runs along the horizontal axis, and each value of the second has a line of its own. With a
third field, a measure has a panel for each of its values.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from capstan.report import templates
from capstan.report.sweep.data import Axis, Spread, SweepData
from capstan.report.sweep.text import headline
from cluster.base.printable import printable

WIDTH, HEIGHT = 440, 290
"""The size of one panel."""
LEFT, RIGHT, TOP, BOTTOM = 62, 422, 50, 236
"""The edges of the drawing area in a panel."""
_INSET, _CHARACTER, _LEGEND_LINE = 34, 7.2, 20
_LOGARITHMIC_FROM = 100
"""If the largest value of a field is so many times the smallest, a linear axis would heap the others up."""
_COLOURS = 8


class Mark(NamedTuple):
    """One point of a line. `low` and `high` are the least and the greatest value, and `band` the prediction."""

    x: float
    median: float
    low: float
    high: float
    band: tuple[float, float] | None


class Line(NamedTuple):
    """One line of the plot.

    `stretches` are the runs of neighbouring marks. No line crosses a point at which nothing was measured."""

    colour: str
    stretches: list[list[Mark]]


class Label(NamedTuple):
    x: float
    y: float
    text: str
    colour: str = ""


@dataclass(frozen=True, slots=True)
class Panel:
    name: str
    meaning: str
    ticks: list[tuple[float, str]]
    lines: list[Line]
    counts: list[Label]
    """Says at each point where some runs lack the measure how many have it."""


def render_svg(data: SweepData, *, has_heading: bool = True) -> str:
    """Returns a picture that needs no other file, font or script."""
    across = data.axes[0] if data.axes else Axis("", ("",))
    positions, is_logarithmic = _positions(across)
    panels = list(_panels(data, positions))
    columns = 2 if len(panels) == 4 else min(3, max(1, len(panels)))
    legend = list(_legend(data, columns * WIDTH, 60.0 if has_heading else 20.0))
    top = max(label.y for label in legend) + 12
    values = {
        "title": data.title,
        "has_heading": has_heading,
        "subtitle": f"{headline(data)} ({data.world})",
        "panels": panels,
        "columns": columns,
        "legend": legend,
        "top": top,
        "width": columns * WIDTH,
        "height": top + math.ceil(len(panels) / columns) * HEIGHT,
        "x_name": across.heading + (" (logarithmic)" if is_logarithmic else ""),
        "x_ticks": list(_x_ticks(across, positions)),
        "is_joined": bool(across.numbers),
        "size": {"width": WIDTH, "height": HEIGHT, "left": LEFT, "right": RIGHT, "top": TOP, "bottom": BOTTOM},
    }
    return printable(templates.render("sweep.svg.j2", values))


def _positions(axis: Axis) -> tuple[list[float], bool]:
    """Returns where each value lies, and whether the scale is logarithmic. Words are evenly spaced."""
    values: Sequence[float] = axis.numbers or range(len(axis.labels))
    is_logarithmic = min(values) > 0 and max(values) >= _LOGARITHMIC_FROM * min(values)
    if is_logarithmic:
        values = [math.log(value) for value in values]
    least, span = min(values), max(values) - min(values)
    shares = [(value - least) / span if span else 0.5 for value in values]
    return [round(LEFT + _INSET + share * (RIGHT - LEFT - 2 * _INSET), 1) for share in shares], is_logarithmic


def _x_ticks(axis: Axis, positions: Sequence[float]) -> Iterator[tuple[float, str]]:
    """Yields each position with its label, which is empty if it would overlap the one before."""
    room = max(8, int((RIGHT - LEFT) / len(positions) / _CHARACTER))
    free_from = -math.inf
    for x, whole in sorted(zip(positions, axis.labels, strict=True)):
        label = templates.shorten(whole, room)
        half = len(label) * _CHARACTER / 2
        fits = x - half >= free_from
        if fits:
            free_from = x + half + 2
        yield x, label if fits else ""


def _colour(series: int) -> str:
    return templates.colour(f"c{series % _COLOURS + 1}")


def _legend(data: SweepData, width: int, top: float) -> Iterator[Label]:
    is_predicted = any(spread.predicted for spreads in data.spreads.values() for spread in spreads)
    key = "Dot: median. Bar: min to max." + (" Shaded: predicted." if is_predicted else "")
    x, y = 16.0, top
    yield Label(x, y, key if data.spreads else "No run has a measure.")
    for axis in data.axes[1:2]:
        y += _LEGEND_LINE
        for series, whole in enumerate((f"{axis.heading}:", *axis.labels), -1):
            label = templates.shorten(whole, 56)
            length = (len(label) + 4) * _CHARACTER
            if x > 16 and x + length > width:
                x, y = 16.0, y + _LEGEND_LINE
            yield Label(round(x), y, label, _colour(series) if series >= 0 else "")
            x += length


def _panels(data: SweepData, positions: Sequence[float]) -> Iterator[Panel]:
    for name, spreads in data.spreads.items():
        ends = [value for spread in spreads for value in (spread.least, spread.greatest, *(spread.predicted or ()))]
        ticks = _y_ticks([value for value in ends if value is not None])
        if not data.axes[2:]:
            yield _panel(data, name, data.measures[name].meaning, spreads, positions, ticks)
        for axis in data.axes[2:]:
            for index, label in enumerate(axis.labels):
                some = [spread for spread in spreads if spread.point[2] == index]
                yield _panel(data, name, f"{axis.heading}: {label}", some, positions, ticks)


def _panel(
    data: SweepData,
    name: str,
    subtitle: str,
    spreads: Sequence[Spread],
    positions: Sequence[float],
    ticks: Sequence[float],
) -> Panel:
    def position(spread: Spread) -> float:
        return positions[spread.point[0] if spread.point else 0]

    def y_of(value: float) -> float:
        return round(BOTTOM - (value - ticks[0]) / (ticks[-1] - ticks[0]) * (BOTTOM - TOP), 1)

    count = len(data.axes[1].labels) if data.axes[1:] else 1
    lines = [Line(_colour(series), [[]]) for series in range(count)]
    counts = []
    for spread in sorted(spreads, key=position):
        series = spread.point[1] if spread.point[1:] else 0
        line = lines[series]
        # The lines stand a little apart, so that equal values do not hide each other.
        x = round(position(spread) + (series - (count - 1) / 2) * min(6, 30 / count), 1)
        if spread.lacking:
            y = BOTTOM - 9 - 12 * (series % _COLOURS)  # each line has a row of its own for these
            counts.append(Label(x, y, f"{spread.measured} of {spread.runs} runs", line.colour))
        if spread.median is None or spread.least is None or spread.greatest is None:
            line.stretches.append([])
            continue
        band = None if spread.predicted is None else (y_of(spread.predicted[0]), y_of(spread.predicted[1]))
        line.stretches[-1].append(Mark(x, y_of(spread.median), y_of(spread.least), y_of(spread.greatest), band))
    labelled = [(y_of(tick), f"{tick:.6g}") for tick in ticks]
    return Panel(name, subtitle, labelled, lines, counts)


def _y_ticks(values: Sequence[float]) -> list[float]:
    """Returns round numbers that cover the values and zero, so that heights can be compared."""
    low, high = min(0.0, *values), max(0.0, *values)
    step = templates.ticks(high - low or 1.0)[1]
    first = math.floor(low / step + 1e-9)
    last = max(math.ceil(high / step - 1e-9), first + 1) if high > low else round(1 / step)
    return [step * number for number in range(first, last + 1)]
