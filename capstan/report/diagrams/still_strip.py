"""Lays out a report's strip for places that run no script, such as the output of a notebook's cell.

The rows are those of `overview`, and the faults those of `fault_bands`. assets/overview.js paints the same rows on a
canvas that can be zoomed. Here they become boxes whose places are percentages, so that they fit any width.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from capstan.history.run import Run
from capstan.report import templates
from capstan.report.diagrams.fault_bands import Band, fault_bands
from capstan.report.diagrams.overview import OUTCOME_WORDS, Answers, Gauge, Overview, overview_of

MAX_LANES = 4
"""Rows for the names of faults. Further faults at the same time share the last one."""
_LOWEST = 8.0
"""The least height of a box in percent of its row, at which one failure among thousands of requests stays visible."""


@dataclass(frozen=True, slots=True)
class Box:
    """A rectangle in a row, in percent of the row. `colour` is a name in assets/theme.css, and `hint` the tooltip."""

    left: float
    width: float
    bottom: float
    height: float
    colour: str
    hint: str
    text: str = ""
    faint: bool = False


@dataclass(frozen=True, slots=True)
class Row:
    name: str
    note: str
    boxes: Sequence[Box]


@dataclass(frozen=True, slots=True)
class Strip:
    """`lanes` has the faults, each with the width that its name may take. `ticks` are the places and texts of times."""

    overview: Overview
    lanes: Sequence[Sequence[tuple[Box, float]]]
    workloads: Sequence[Row]
    gauges: Sequence[Row]
    ticks: Sequence[tuple[float, str]]


@dataclass(frozen=True, slots=True)
class _Axis:
    since: float
    until: float

    def place(self, time: float) -> float:
        return 100 * min(1.0, max(0.0, (time - self.since) / (self.until - self.since)))

    def span(self, since: float, until: float) -> tuple[float, float]:
        return self.place(since), self.place(until) - self.place(since)


def strip_of(run: Run) -> Strip | None:
    """Returns None for a run that has nothing to draw."""
    overview, bands, end = overview_of(run).condensed(), fault_bands(run), run.meta.seconds
    if end <= 0 or not (overview.rows or bands):
        return None
    # A long start, as with real images, would leave little room for what happened afterwards.
    began = min([run.meta.phases.get("timeline", (0.0,))[0], *overview.edges[:1], *(band.since for band in bands)])
    axis = _Axis(max(0.0, began - (end - began) / 20) if end / 4 < began < end else 0.0, end)
    step = templates.ticks(end - axis.since)[1]
    times = (n * step for n in range(int(axis.since / step), int(end / step) + 1))
    return Strip(
        overview,
        _lanes(bands, axis),
        [Row(each.name, each.note, list(_bars(each, overview.edges, axis))) for each in overview.workloads],
        [Row(each.name, each.what, list(_steps(each, axis))) for each in overview.gauges],
        [(axis.place(time), f"{time:g} s") for time in times if time >= axis.since and axis.place(time) < 95],
    )


def _lanes(bands: Sequence[Band], axis: _Axis) -> list[list[tuple[Box, float]]]:
    lanes: list[list[Box]] = []
    for band in bands:
        name, is_sure = band.strike.name or band.strike.action, band.data()["proof"] == "confirmed"
        hint = f"{name}, from {band.since:.1f} s to {band.until:.1f} s; {band.sentence}"
        text = name if is_sure else f"{name} ({band.data()['proof']})"
        box = Box(*axis.span(band.since, band.until), 0, 100, f"band-{band.family}", hint, text, not is_sure)
        # A short fault keeps room for its name.
        free = next((lane for lane in lanes if lane[-1].left + max(lane[-1].width, 20) <= box.left), None)
        if free is None and len(lanes) < MAX_LANES:
            lanes.append([])
        (free or lanes[-1]).append(box)
    return [
        [(box, end - box.left) for box, end in zip(lane, [*(each.left for each in lane[1:]), 100.0], strict=True)]
        for lane in lanes
    ]


def _bars(row: Answers, edges: Sequence[float], axis: _Axis) -> Iterator[Box]:
    spans = list(pairwise(edges))
    highest = max(sum(each[n] for each in row.counts.values()) / (b - a) for n, (a, b) in enumerate(spans))
    for n, (since, until) in enumerate(spans):
        counts = {outcome: row.counts[outcome][n] for outcome in OUTCOME_WORDS if row.counts[outcome][n]}
        bottom = 0.0
        for outcome, count in counts.items():
            height = max(_LOWEST, (100 - 2 * _LOWEST) * count / (until - since) / highest)
            hint = f"{OUTCOME_WORDS[outcome]}: {count} from {since:.1f} s to {until:.1f} s"
            yield Box(*axis.span(since, until), bottom, height, outcome, hint)
            bottom += height


def _steps(row: Gauge, axis: _Axis) -> Iterator[Box]:
    """A count of zero is a full red box, since that is what the reader looks for."""
    highest = max(count for _, count, _ in row.changes)
    ends = [*(change[0] for change in row.changes[1:]), axis.until]
    for (since, count, tone), until in zip(row.changes, ends, strict=True):
        left, width = axis.span(since, until)
        if width and (count or tone != "ok"):
            height = max(_LOWEST, 85 * count / highest) if count else 85
            text = str(count) if count else f"none for {until - since:.1f} s"
            hint = f"{row.what}: {count} from {since:.1f} s to {until:.1f} s"
            fits = width >= 1.2 * len(text) + 1
            yield Box(left, width, 0, height, "c1" if tone == "ok" else tone, hint, text * fits, bool(count))
