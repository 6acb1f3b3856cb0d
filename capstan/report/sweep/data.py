"""`SweepData` has the runs of a sweep and the summary of each measure, also as rows (docs/reference/sweeps.md).

The runs may lie in a file. So nothing here keeps them, or more than `_VALUES` of their numbers at a time.
"""

import math
from array import array
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cached_property
from typing import Literal

from capstan.checkers.checker import Measure
from capstan.report.sweep import estimates
from capstan.report.sweep.plot_spec import PlotSpec, percent_of
from cluster.base.files.spreadsheet import Row, Value

Outcome = Literal["holds", "violated", "unknown"]
Point = tuple[int, ...]
"""The index of one value of each field."""
TABLE_PERCENTILES = (5.0, 25.0, 50.0, 75.0, 95.0, 99.0)
_NEVER_NEGATIVE = ("share", "seconds", "count", "bytes")
"""The first words of the units whose values begin at 0."""
_VALUES = 100_000
"""More at a time would take memory, and fewer would need more passes over the runs."""


@dataclass(frozen=True, slots=True)
class Axis:
    """A field that was varied. `labels` are its values as they were written, and `numbers` is empty for words."""

    name: str
    labels: tuple[str, ...]
    numbers: tuple[float, ...] = ()
    unit: str = ""
    title: str = ""

    @property
    def heading(self) -> str:
        """What a plot calls the field. Tables keep the `name`, so that a new title breaks no program."""
        return self.title or self.name

    def value(self, index: int) -> Value:
        return self.numbers[index] if self.numbers else self.labels[index]


@dataclass(frozen=True, slots=True)
class SweepRun:
    """One run. `overload` says how the machine was busy meanwhile."""

    point: Point
    seed: int
    outcome: Outcome
    reason: str
    measures: Mapping[str, Measure]
    overload: str = ""
    ended_task: str = ""
    """The sentence about a task of an added host that has died, or ""."""


@dataclass(frozen=True, slots=True)
class Spread:
    """One measure at one point, which `measured` of the `runs` have. `predicted` covers all their predictions.

    `percentiles` and `steps` are of all runs. The other figures are of the measured ones, and None without any."""

    point: Point
    runs: int
    measured: int = 0
    median: float | None = None
    least: float | None = None
    greatest: float | None = None
    mean: float | None = None
    interval: tuple[float, float] | None = None
    is_share_of_runs: bool = False
    """Whether the measure is a share that was 0 or 1 in every run of the sweep, so that the `interval` is Wilson's."""
    percentiles: Mapping[float, float | None] = field(default_factory=dict)
    steps: tuple[tuple[float, float], ...] = ()
    predicted: tuple[float, float] | None = None

    @property
    def lacking(self) -> int:
        return self.runs - self.measured

    def has_too_few_runs(self, percent: float | None) -> bool:
        """Returns whether this percentile has a value, but no run beyond it. None stands for the mean."""
        if percent is None or self.percentiles.get(percent) is None:
            return False
        return self.runs < estimates.runs_needed(percent)


@dataclass(slots=True)
class Tally:
    """Counts runs of one sort, and keeps the first."""

    first: SweepRun
    count: int = 0


@dataclass(slots=True)
class Census:
    """What one pass over all runs has found. `places` are the indexes of each point's runs."""

    places: dict[Point, range] = field(default_factory=dict)
    outcomes: dict[tuple[Point, Outcome], Tally] = field(default_factory=dict)
    examples: dict[str, Measure] = field(default_factory=dict)
    """Each measure that any run has, for its meaning and its unit."""
    fractional: set[str] = field(default_factory=set)
    """The measures that were neither 0 nor 1 in some run."""
    unbounded: set[str] = field(default_factory=set)
    """The measures that have left the range of their unit in some run, as an own check's may."""
    overloaded: Tally | None = None
    with_ended_task: Tally | None = None

    def add(self, place: int, run: SweepRun) -> None:
        earlier = self.places.get(run.point)
        self.places[run.point] = range(earlier.start if earlier else place, place + 1)
        self.outcomes.setdefault((run.point, run.outcome), Tally(run)).count += 1
        for name, measure in run.measures.items():
            self.examples.setdefault(name, measure)
            if measure.value not in (0, 1):
                self.fractional.add(name)
                if measure.value < 0 or (measure.value > 1 and measure.unit == "share"):
                    self.unbounded.add(name)
        if run.overload:
            self.overloaded = self.overloaded or Tally(run)
            self.overloaded.count += 1
        if run.ended_task:
            self.with_ended_task = self.with_ended_task or Tally(run)
            self.with_ended_task.count += 1


@dataclass(frozen=True)
class SweepData:
    """All runs of a sweep, in the order of their points and seeds. `wanted` are patterns of the measures to show."""

    title: str
    world: str
    axes: tuple[Axis, ...]
    runs: Sequence[SweepRun]
    wanted: tuple[str, ...] = ()
    plots: tuple[PlotSpec, ...] = ()
    replay: Callable[[SweepRun], str] | None = None
    """Returns the command that repeats a run."""
    not_run: int = 0
    """So many of the runs were not made, because the sweep was stopped."""
    profile: str = ""
    """The profiles of the variants, in words, unless all have `kubernetes`."""

    @cached_property
    def census(self) -> Census:
        census = Census()
        for place, run in enumerate(self.runs):
            census.add(place, run)
        return census

    @cached_property
    def outcomes(self) -> Counter[str]:
        found = Counter[str]()
        for (_, outcome), tally in self.census.outcomes.items():
            found[outcome] += tally.count
        return found

    @property
    def outcome(self) -> Outcome:
        if self.outcomes["violated"]:
            return "violated"
        return "unknown" if self.outcomes["unknown"] or self.unmatched else "holds"

    @property
    def measures(self) -> Mapping[str, Measure]:
        """An example of each measure that any run has, by its name."""
        return self.census.examples

    @cached_property
    def _patterns(self) -> list[str]:
        named = [name for plot in self.plots for name in (plot.measure, plot.x_measure)]
        return list(dict.fromkeys((*self.wanted, *filter(None, named))))

    @cached_property
    def unmatched(self) -> list[str]:
        """The wanted measures that no run has."""
        return [pattern for pattern in self._patterns if not self.matching(pattern)]

    @cached_property
    def shown(self) -> list[str]:
        """The measures of the summary. A misspelt name shows them all, so that the runs were not in vain."""
        patterns = self._patterns if self._patterns and not self.unmatched else ["*"]
        return list(dict.fromkeys(name for pattern in patterns for name in self.matching(pattern)))

    def measures_of(self, plot: PlotSpec) -> list[str]:
        return self.matching(plot.measure) if plot.measure else self.shown

    def matching(self, pattern: str) -> list[str]:
        return [name for name in self.measures if name == pattern or fnmatchcase(name, pattern)]

    @cached_property
    def percents(self) -> list[float]:
        """The percentiles of the summary, which are the usual ones and then those of the plots."""
        published = (name for plot in self.plots for entry in plot.published for name in entry.statistics)
        asked = {percent_of(name) for name in published if name.startswith("p")}
        asked.update(percent for plot in self.plots for percent in plot.percentiles)
        return [*TABLE_PERCENTILES, *sorted(percent for percent in asked - {*TABLE_PERCENTILES} if percent is not None)]

    @cached_property
    def spreads(self) -> dict[str, list[Spread]]:
        """Each measure to show, at each point."""
        found: dict[str, list[Spread]] = {name: [] for name in self.shown}
        for point, places in self.census.places.items():
            at_once = max(1, _VALUES // len(places))
            for first in range(0, len(self.shown), at_once):
                for name, spread in self._spreads_at(point, self.shown[first : first + at_once]):
                    found[name].append(spread)
        return found

    def ordered(self, name: str, point: Point) -> Sequence[float]:
        """Returns all values of a measure at one point, from the least to the greatest. It reads the runs again."""
        of_runs = (self.runs[place].measures for place in self.census.places[point])
        return estimates.in_order(array("d", (measures[name].value for measures in of_runs if name in measures)))

    def _spreads_at(self, point: Point, names: Sequence[str]) -> Iterator[tuple[str, Spread]]:
        places, samples = self.census.places[point], {name: _Sample() for name in names}
        for place in places:
            measures = self.runs[place].measures
            for name, sample in samples.items():
                if name in measures:
                    sample.add(measures[name])
        for name, sample in samples.items():
            yield name, self._spread(name, point, len(places), sample)

    def _spread(self, name: str, point: Point, runs: int, sample: _Sample) -> Spread:
        if not sample.values:
            return Spread(point, runs)
        ordered = estimates.in_order(sample.values)
        count, mean = len(ordered), estimates.mean(ordered)
        # A share of requests that is 1 in all runs of one variant is still no yes or no, as its other variants show.
        is_share = self.measures[name].unit == "share" and name not in self.census.fractional
        if is_share:
            interval: tuple[float, float] | None = estimates.wilson_interval(mean, count)
        else:
            interval = estimates.student_interval(ordered, self._possible(name))
        has_steps = any(plot.is_distribution and name in self.measures_of(plot) for plot in self.plots)
        return Spread(
            point,
            runs,
            count,
            median=estimates.percentile(ordered, count, 50),
            least=ordered[0],
            greatest=ordered[-1],
            mean=mean,
            interval=interval,
            is_share_of_runs=is_share,
            percentiles={percent: estimates.percentile(ordered, runs, percent) for percent in (0, *self.percents, 100)},
            steps=estimates.steps(ordered, runs) if has_steps else (),
            predicted=sample.predicted,
        )

    def _possible(self, name: str) -> tuple[float, float]:
        """Returns the least and the greatest value that a measure can have."""
        unit = self.measures[name].unit
        if name in self.census.unbounded or unit.partition(" ")[0] not in _NEVER_NEGATIVE:
            return -math.inf, math.inf
        return 0.0, 1.0 if unit == "share" else math.inf

    def labels(self, point: Point) -> list[str]:
        return [axis.labels[index] for axis, index in zip(self.axes, point, strict=True)]

    def values(self, point: Point) -> Row:
        return {axis.name: axis.value(index) for axis, index in zip(self.axes, point, strict=True)}


class _Sample:
    """The values of one measure, and the range of their predictions."""

    def __init__(self) -> None:
        self.values = array("d")
        self.predicted: tuple[float, float] | None = None

    def add(self, measure: Measure) -> None:
        self.values.append(measure.value)
        for bound in (measure.earliest, measure.latest):
            if bound is not None:
                low, high = self.predicted or (bound, bound)
                self.predicted = min(low, bound), max(high, bound)


_OF_RUN = ("seed", "outcome", "reason")
_OF_SPREAD = (
    *("measure", "runs", "measured", "median", "min", "max", "earliest", "latest"),
    *("lacking", "mean", "meanLow", "meanHigh", "unit"),
)
_TOO_FEW = "tooFewRuns"
COLUMNS = frozenset((*_OF_RUN, *_OF_SPREAD, _TOO_FEW))
"""A field of named variants cannot have one of these names, or that of a percentile."""
_Table = tuple[list[str], Iterator[Row]]
"""The columns and the rows."""


def _runs(data: SweepData) -> _Table:
    def row(run: SweepRun) -> Row:
        measures: Row = dict.fromkeys(data.measures)
        measures.update((name, measure.value) for name, measure in run.measures.items())
        return {**data.values(run.point), "seed": run.seed, "outcome": run.outcome, "reason": run.reason, **measures}

    return [*(axis.name for axis in data.axes), *_OF_RUN, *data.measures], map(row, data.runs)


def _summary(data: SweepData) -> _Table:
    columns = [*_OF_SPREAD, *(f"p{percent:g}" for percent in data.percents), _TOO_FEW]

    def row(name: str, spread: Spread) -> Row:
        cells: list[Value] = [name, spread.runs, spread.measured, spread.median, spread.least, spread.greatest]
        cells += spread.predicted or (None, None)
        cells += spread.lacking, spread.mean, *(spread.interval or (None, None)), data.measures[name].unit
        cells += map(spread.percentiles.get, data.percents)
        cells.append(" ".join(f"p{percent:g}" for percent in data.percents if spread.has_too_few_runs(percent)))
        return data.values(spread.point) | dict(zip(columns, cells, strict=True))

    rows = (row(name, spread) for name, spreads in data.spreads.items() for spread in spreads)
    return [*(axis.name for axis in data.axes), *columns], rows


TABLES: Mapping[str, Callable[[SweepData], _Table]] = {"runs": _runs, "summary": _summary}
