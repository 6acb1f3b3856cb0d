"""A `Chart` is a plot as lines, points and words, in the units of its axes. `drawing` only puts it on paper."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import product

from capstan.report.sweep.data import Axis, Point, Spread, SweepData
from capstan.report.sweep.estimates import runs_needed
from capstan.report.sweep.plot_spec import CCDF, CDF, MEAN, VARIANT, PlotSpec, Published, percent_of
from capstan.report.sweep.ruler import Ruler, conversion, exceeds, ruler_of
from cluster.base.wording import counted

MAX_PANELS = 24
TOO_FEW = "*"
"""Marks a percentile that has no run beyond it."""
_LISTED = 12
"""A caption names so many variants that lack the measure."""
_SHARES = {CDF: "Cumulative share of runs", CCDF: "Share of runs above the value"}
Interval = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Dot:
    """A point of a line. `y` is None if it has no value.

    `note` is written above it, if some runs lack a measure or all are too few. `label` is written beside it."""

    x: float
    y: float | None
    y_interval: Interval | None = None
    x_interval: Interval | None = None
    note: str = ""
    label: str = ""


@dataclass(frozen=True, slots=True)
class Line:
    """Dots that belong together. `style` is their place in the legend."""

    style: int
    dots: Sequence[Dot]
    is_published: bool = False
    is_curve: bool = True
    """If not, the dots are single statistics of a publication."""


@dataclass(frozen=True, slots=True)
class MeanPair:
    """A published mean of a distribution, and ours if any run has the measure. Each pair has a row of its own."""

    style: int
    label: str
    published: float
    ours: float | None


@dataclass(frozen=True, slots=True)
class Panel:
    title: str
    x: Ruler
    y: Ruler
    lines: list[Line]
    means: list[MeanPair]

    def dots(self, *, published: bool) -> Iterator[Dot]:
        for line in self.lines:
            if line.is_published == published:
                yield from line.dots

    def shows(self, dot: Dot) -> bool:
        return self.x.shows(dot.x) and (dot.y is None or self.y.shows(dot.y))


@dataclass(frozen=True, slots=True)
class Chart:
    """A whole plot. `legend` has the name of each style, and `whole` is the height that stands for all runs."""

    kind: str
    title: str
    panels: list[Panel]
    columns: int
    legend: list[str]
    legend_title: str
    caption: list[str]
    whole: float = 1.0
    sources: list[str] = field(default_factory=list)


def statistic(spread: Spread, name: str) -> float | None:
    """Returns our figure for a published one."""
    percent = percent_of(name)
    return spread.mean if percent is None else spread.percentiles.get(percent)


def too_few_runs(figures: Iterable[tuple[Spread, float | None]]) -> Iterator[str]:
    """Explains the mark `TOO_FEW`, if one of these percentiles has it."""
    if marked := sorted({percent for spread, percent in figures if percent and spread.has_too_few_runs(percent)}):
        needs = ", ".join(f"p{percent:g} needs {runs_needed(percent):,} runs" for percent in marked)
        yield f"A percentile with {TOO_FEW} has no run beyond it, so the true one is probably further out: {needs}."


def without_width(spreads: Iterable[Spread]) -> Iterator[str]:
    """Student's interval takes runs that agree for proof that all runs would."""
    if counts := [spread.measured for spread in spreads if len({*(spread.interval or ())}) == 1]:
        yield f"An interval has no width where its runs agree, but {min(counts)} runs rule out no rare value."


def chart_of(data: SweepData, plot: PlotSpec) -> Chart | None:
    """Returns None if no run has a measure that the plot needs."""
    if plot.x_measure and plot.x_measure not in data.measures:
        return None
    return _Charter(data, plot).chart() if data.measures_of(plot) else None


class _Charter:
    def __init__(self, data: SweepData, plot: PlotSpec) -> None:
        self._data, self._plot = data, plot
        self._series = list(product(*(plot.shown[index] for index in plot.line_fields)))
        self._percents: Sequence[float | None] = plot.percentiles or (None,)
        self._panel_values = (0,) if plot.panels is None else plot.shown[plot.panels]
        self._measures = data.measures_of(plot)[: MAX_PANELS // len(self._panel_values)]
        self._used = list(dict.fromkeys(filter(None, (*self._measures, plot.x_measure))))
        self._spreads = {(name, spread.point): spread for name in self._used for spread in data.spreads[name]}
        self._sources = list(dict.fromkeys(entry.source for entry in plot.published))
        self._whole = conversion("share", plot.y.unit)[0] if plot.is_distribution else 1.0
        self._across = Axis("", ("",)) if plot.across is None else data.axes[plot.across]
        self._places = self._horizontal_places()

    def chart(self) -> Chart:
        plot = self._plot
        panels = [panel for name in self._measures for panel in self._panels(name)]
        columns = min(2, len(panels)) if plot.panels is None else len(self._panel_values)
        if columns > 3:
            columns = 2 if columns == 4 else 3
        fields = ", ".join(self._data.axes[index].heading for index in self._varying_fields())
        title, caption = plot.title or self._data.title, list(self._caption(panels))
        return Chart(plot.kind, title, panels, columns, self._legend(), fields, caption, self._whole, self._sources)

    def _varying_fields(self) -> list[int]:
        """Returns the fields by which the lines differ, or all fields of the only line."""
        fields = self._plot.line_fields
        return [index for index in fields if len(self._plot.shown[index]) > 1] or fields

    def _legend(self) -> list[str]:
        found = []
        for series, percent in product(self._series, self._percents):
            values = dict(zip(self._plot.line_fields, series, strict=True))
            words = [self._data.axes[index].labels[values[index]] for index in self._varying_fields()]
            if len(self._percents) > 1:  # the caption names a single one
                words.append(f"p{percent:g}")
            found.append(", ".join(words))
        return found

    def _horizontal_places(self) -> dict[int, float]:
        """Returns the values that are the points of a line, in their order, each with its place on a field's axis."""
        shown = (0,) if self._plot.across is None else self._plot.shown[self._plot.across]
        numbers = self._across.numbers
        if not numbers:
            return {value: place for place, value in enumerate(shown)}
        factor, _ = conversion(self._across.unit, self._plot.x.unit)
        return {value: numbers[value] * factor for value in sorted(shown, key=numbers.__getitem__)}

    def _point(self, series: Point, panel: int, across: int) -> Point:
        plot = self._plot
        values: dict[int | None, int] = {plot.panels: panel, plot.across: across}
        values.update(zip(plot.line_fields, series, strict=True))
        return tuple(values[index] for index in range(len(plot.shown)))

    def _factor(self, name: str) -> float:
        return conversion(self._data.measures[name].unit, self._plot.of_measure.unit)[0]

    def _height(self, share: float) -> float:
        """Returns the height of a distribution where this share of the runs lies at or below the value."""
        if self._plot.kind == CCDF:
            share = 1 - share
        return share * self._whole

    # ── panels and their axes ────────────────────────────────────────────────────────────────────────────────

    def _panels(self, name: str) -> Iterator[Panel]:
        """The panels of one measure have the same x axis, and the same y axis unless the plot says otherwise."""
        x, y = self._rulers(name)
        panels = []
        for value in self._panel_values:
            lines = [*self._ours(name, value), *self._published(value)]
            panels.append(Panel(self._title(name, value), x, y, lines, list(self._mean_pairs(name, value))))
        x, shared_y = _fitted_x(x, panels), self._fitted_y(y, panels)
        for panel in panels:
            yield replace(panel, x=x, y=shared_y if self._plot.y.is_shared else self._fitted_y(y, [panel]))

    def _title(self, name: str, panel: int) -> str:
        plot = self._plot
        titles = [name] if plot.of_measure.title and len(self._measures) > 1 else []
        if plot.panels is not None:
            axis = self._data.axes[plot.panels]
            label = axis.labels[panel]
            titles.append(label if axis.heading == VARIANT else f"{axis.heading}: {label}")
        return ", ".join(titles)

    def _rulers(self, name: str) -> tuple[Ruler, Ruler]:
        plot, measures, across = self._plot, self._data.measures, self._across
        of_measure = ruler_of(plot.of_measure, name, measures[name].unit)
        if plot.is_distribution:
            return of_measure, ruler_of(plot.y, _SHARES[plot.kind], "")
        if plot.x_measure:
            return ruler_of(plot.x, plot.x_measure, measures[plot.x_measure].unit), of_measure
        labels = [] if across.numbers else [across.labels[value] for value in self._places]
        return replace(ruler_of(plot.x, across.heading, across.unit), labels=labels), of_measure

    def _fitted_y(self, ruler: Ruler, panels: Sequence[Panel]) -> Ruler:
        ours = [dot for panel in panels for dot in panel.dots(published=False)]
        published = [dot for panel in panels for dot in panel.dots(published=True)]
        heights = _heights(ours)
        if self._plot.is_distribution:
            # Our curve may leave a logarithmic axis at the bottom, because its fall still shows the last value.
            heights = [height for height in heights if height > 0]
            heights.append(self._whole)
        if not ruler.is_logarithmic:
            heights.append(0.0)  # so that heights can be compared
        ends = [end for dot in ours for end in dot.y_interval or ()]
        return ruler.covering([*heights, *_heights(published)], ends)

    # ── our lines ────────────────────────────────────────────────────────────────────────────────────────────

    def _ours(self, name: str, panel: int) -> Iterator[Line]:
        factor = self._factor(name)
        for style, (series, percent) in enumerate(product(self._series, self._percents)):
            if self._plot.is_distribution:
                steps = self._spreads[name, self._point(series, panel, 0)].steps
                yield Line(style, [Dot(value * factor, self._height(share)) for value, share in steps])
                continue
            dots: list[Dot] = []
            for value in self._places:
                if dot := self._dot_at(name, self._point(series, panel, value), value, percent):
                    dots.append(dot)
                else:  # no line crosses a point that has no place
                    yield Line(style, dots)
                    dots = []
            yield Line(style, dots)

    def _dot_at(self, name: str, point: Point, value: int, percent: float | None) -> Dot | None:
        """Returns None if the x axis has a measure, and that has no figure at this point."""
        plot = self._plot
        y, y_interval, note = _figure(self._spreads[name, point], percent, self._factor(name))
        if not plot.x_measure:
            return Dot(self._places[value], y, y_interval, note=note)
        factor, _ = conversion(self._data.measures[plot.x_measure].unit, plot.x.unit)
        x, x_interval, x_note = _figure(self._spreads[plot.x_measure, point], percent, factor)
        if x is None:
            return None
        if x_note:
            note = f"y: {note}, x: {x_note}" if note else f"x: {x_note}"
        return Dot(x, y, y_interval, x_interval, note, self._across.labels[value])

    # ── published values ─────────────────────────────────────────────────────────────────────────────────────

    def _entries(self, panel: int) -> Iterator[tuple[Published, Point, str]]:
        """Yields the published entries of a panel, each with its series and the mark of its source."""
        plot = self._plot
        for entry in plot.published:
            if plot.panels is None or entry.at[plot.panels] == panel:
                mark = f"[{self._sources.index(entry.source) + 1}]" if len(self._sources) > 1 else ""
                yield entry, tuple(entry.at[index] for index in plot.line_fields), mark

    def _published(self, panel: int) -> Iterator[Line]:
        for entry, series, mark in self._entries(panel):
            first = self._series.index(series) * len(self._percents)
            if entry.curve:
                *before, last = entry.curve
                yield Line(first, [*(Dot(x, y) for x, y in before), Dot(*last, label=mark)], is_published=True)
            for name, value in entry.statistics.items():
                style, percent = first, percent_of(name)
                if self._plot.is_distribution:
                    if percent is None:
                        continue  # a mean has no height there
                    dot = Dot(value, self._height(percent / 100), label=mark)
                elif percent in self._percents:
                    style += self._percents.index(percent)
                    dot = Dot(self._place_of(entry), value, label=mark)
                else:
                    dot = Dot(self._place_of(entry), value, label=f"{name} {mark}".strip())
                yield Line(style, [dot], is_published=True, is_curve=False)

    def _place_of(self, entry: Published) -> float:
        return self._places[0 if self._plot.across is None else entry.at[self._plot.across]]

    def _mean_pairs(self, name: str, panel: int) -> Iterator[MeanPair]:
        if not self._plot.is_distribution:
            return
        for entry, series, mark in self._entries(panel):
            if MEAN in entry.statistics:
                ours, _, note = _figure(self._spreads[name, self._point(series, panel, 0)], None, self._factor(name))
                label = " ".join(filter(None, (MEAN, note and f"({note})", mark)))
                yield MeanPair(self._series.index(series), label, entry.statistics[MEAN], ours)

    # ── the caption ──────────────────────────────────────────────────────────────────────────────────────────

    def _caption(self, panels: Sequence[Panel]) -> Iterator[str]:
        plot, data = self._plot, self._data
        spreads = [(name, self._spreads[name, point]) for name in self._used for point in product(*plot.shown)]
        world = "simulated" if data.world == "sim" else "on real processes"
        yield f"Each {'curve' if plot.is_distribution else 'point'} has {counted(spreads[0][1].runs, 'run')}, {world}."
        if plot.kind == MEAN:
            yield _method([spread for _, spread in spreads])
            yield from without_width(spread for _, spread in spreads)
        yield from too_few_runs(product((spread for _, spread in spreads), plot.percentiles))
        if len(plot.percentiles) == 1:
            yield f"A point is the percentile p{plot.percentiles[0]:g} of its runs."
        if plot.x_measure and plot.across is not None:
            yield f"The points are labelled with the values of {self._across.heading}."
        yield from self._lacking(spreads)
        if any(panel.means for panel in panels):
            yield "The rows above the curves have each published mean beside ours."
        yield from self._without_place(panels)
        yield from self._outside(panels)
        yield from _cut_bars(panels)
        yield from self._scales(panels)
        if left_out := len(data.measures_of(plot)) - len(self._measures):
            yield f"There was no room for {counted(left_out, 'further measure')}."

    def _scales(self, panels: Sequence[Panel]) -> Iterator[str]:
        if not self._plot.y.is_shared:
            yield "Each panel has its own scale on the y axis."
        for letter, rulers in (("x", [panel.x for panel in panels]), ("y", [panel.y for panel in panels])):
            if any(ruler.linear_below for ruler in rulers):
                yield f"The {letter} axis is linear next to 0, because it has values that are not above 0."

    def _lacking(self, spreads: Sequence[tuple[str, Spread]]) -> Iterator[str]:
        found = []
        for name, spread in spreads:
            if spread.lacking:
                words = [name] if len(self._used) > 1 else []
                whose = ", ".join((*words, *self._data.labels(spread.point)))
                found.append(f"{spread.lacking} of {spread.runs}" + (f" ({whose})" if whose else ""))
        if not found:
            yield "No run lacks the measure."
            return
        more = ", and more that summary.csv lists" if found[_LISTED:] else ""
        yield f"Runs that lack the measure: {', '.join(found[:_LISTED])}{more}."
        if self._data.not_run:
            yield f"The sweep was stopped before {counted(self._data.not_run, 'run')}."
        if self._plot.kind == CDF:
            yield "They count as runs, so their curve ends below the top."
        elif self._plot.kind == CCDF:
            yield "They count as above every value, so their curve ends above 0."
        elif self._plot.kind == MEAN:
            yield "A mean leaves them out, and the number above it says how many runs it has."
            if any(not spread.measured for name, spread in spreads if name in self._measures):
                yield "A cross at the top stands where no run has the measure."
        else:
            yield "They count as greater than every value. A cross at the top is a percentile that falls among them."

    def _without_place(self, panels: Sequence[Panel]) -> Iterator[str]:
        if not self._plot.x_measure:
            return
        wanted = len(panels) * len(self._series) * len(self._percents) * len(self._places)
        placed = sum(1 for panel in panels for _ in panel.dots(published=False))
        if placed < wanted:
            yield f"The plot leaves out {counted(wanted - placed, 'point')} without a value on the x axis."

    def _outside(self, panels: Sequence[Panel]) -> Iterator[str]:
        """Counts all that the limits of the axes hide."""
        hidden = {"run": 0, "point": 0, "mean": 0}
        published = 0
        for panel, (name, value) in zip(panels, product(self._measures, self._panel_values), strict=True):
            if self._plot.is_distribution:
                hidden["run"] += self._runs_outside(panel, name, value)
            else:
                hidden["point"] += sum(not panel.shows(dot) for dot in panel.dots(published=False))
            ours = {pair.style: pair.ours for pair in panel.means if pair.ours is not None}
            hidden["mean"] += sum(not panel.x.shows(mean) for mean in ours.values())
            published += sum(not panel.shows(dot) for dot in panel.dots(published=True))
            published += sum(not panel.x.shows(pair.published) for pair in panel.means)
        parts = [f"{count} of our {what}s" for what, count in hidden.items() if count]
        if published:
            parts.append(counted(published, "published point"))
        if parts:
            yield f"The limits of the axes leave out {' and '.join(parts)}."

    def _runs_outside(self, panel: Panel, name: str, panel_value: int) -> int:
        """Each run is one step of a curve. The curve may have fewer, so this counts the runs themselves."""
        x, y, factor = panel.x, panel.y, self._factor(name)
        if {x.least, x.greatest, y.least, y.greatest} == {None}:
            return 0
        count = 0
        for series in self._series:
            point = self._point(series, panel_value, 0)
            runs = self._spreads[name, point].runs
            for rank, value in enumerate(self._data.ordered(name, point)):
                bottom, top = sorted((self._height(rank / runs), self._height((rank + 1) / runs)))
                is_below = y.least is not None and not exceeds(top, y.least)
                is_above = y.greatest is not None and not exceeds(y.greatest, bottom)
                if is_below or is_above or not x.shows(value * factor):
                    count += 1
        return count


def _figure(spread: Spread, percent: float | None, factor: float) -> tuple[float | None, Interval | None, str]:
    """Returns a percentile, or else the mean with its interval, and a note on the runs that it has."""
    if percent is not None:
        value = spread.percentiles.get(percent)
        note = TOO_FEW if spread.has_too_few_runs(percent) else ""
        if value is None:
            return None, None, note
        return value * factor, None, note
    if spread.mean is None:
        return None, None, ""
    interval = None if spread.interval is None else (spread.interval[0] * factor, spread.interval[1] * factor)
    note = f"{spread.measured} of {spread.runs}" if spread.lacking else ""
    return spread.mean * factor, interval, note


def _heights(dots: Sequence[Dot]) -> list[float]:
    return [dot.y for dot in dots if dot.y is not None]


def _fitted_x(ruler: Ruler, panels: Sequence[Panel]) -> Ruler:
    places: list[float] = []
    ends: list[float] = []
    for panel in panels:
        for dot in (*panel.dots(published=False), *panel.dots(published=True)):
            places.append(dot.x)
            ends += dot.x_interval or ()
        for pair in panel.means:
            places += [mean for mean in (pair.published, pair.ours) if mean is not None]
    return ruler.covering(places, ends)


def _method(spreads: Sequence[Spread]) -> str:
    methods = {"Wilson" if spread.is_share_of_runs else "Student's t" for spread in spreads if spread.interval}
    if not methods:
        return "A point is a mean, which needs two runs for a confidence interval."
    return f"A point is a mean, and its bar the 95 % confidence interval ({' or '.join(sorted(methods))})."


def _cut_bars(panels: Sequence[Panel]) -> Iterator[str]:
    count = 0
    for panel in panels:
        for dot in filter(panel.shows, panel.dots(published=False)):
            if dot.y is None:
                continue  # a cross has no bars
            for ruler, interval in ((panel.x, dot.x_interval), (panel.y, dot.y_interval)):
                if any(map(ruler.cuts, interval or ())):
                    count += 1
    if count:
        yield f"The end of an axis cuts off {counted(count, 'bar')}; summary.csv has the whole intervals."
