"""The runs of a sweep, the median and the spread of each measure, and both as rows (docs/reference/data.md)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import cached_property
from statistics import median
from typing import Literal

from cluster._base.spreadsheet import Row, Value
from cluster._experiments.checkers.checker import Measure

Outcome = Literal["holds", "violated", "unknown"]
Point = tuple[int, ...]
"""The index of one value of each field."""


@dataclass(frozen=True, slots=True)
class Axis:
    """A field that was varied. `labels` are its values as they were written, and `numbers` is empty for words."""

    name: str
    labels: tuple[str, ...]
    numbers: tuple[float, ...] = ()

    def value(self, index: int) -> Value:
        return self.numbers[index] if self.numbers else self.labels[index]


@dataclass(frozen=True, slots=True)
class SweepRun:
    """One run. `replay` is the command that repeats it, and `overload` says how the machine was busy meanwhile."""

    point: Point
    seed: int
    outcome: Outcome
    reason: str
    measures: Mapping[str, Measure]
    replay: str = ""
    overload: str = ""
    ended_task: str = ""
    """The sentence about a task of an added host that has died, or ""."""


@dataclass(frozen=True, slots=True)
class Spread:
    """One measure at one point. `values` are sorted, and there are fewer than `runs` if some runs lack the measure.

    `predicted` covers the predictions of all these runs."""

    point: Point
    runs: int
    values: tuple[float, ...]
    predicted: tuple[float, float] | None

    @property
    def median(self) -> float:
        return median(self.values)


@dataclass(frozen=True)
class SweepData:
    """All runs of a sweep, in the order of their points and seeds. `wanted` are patterns of the measures to show."""

    title: str
    world: str
    axes: tuple[Axis, ...]
    runs: tuple[SweepRun, ...]
    wanted: tuple[str, ...] = ()

    @cached_property
    def outcomes(self) -> Counter[str]:
        return Counter(run.outcome for run in self.runs)

    @property
    def outcome(self) -> Outcome:
        if self.outcomes["violated"]:
            return "violated"
        return "unknown" if self.outcomes["unknown"] or self.unmatched else "holds"

    @cached_property
    def by_point(self) -> dict[Point, list[SweepRun]]:
        found: dict[Point, list[SweepRun]] = {}
        for run in self.runs:
            found.setdefault(run.point, []).append(run)
        return found

    @cached_property
    def meanings(self) -> dict[str, str]:
        """The meaning of each measure that any run has, by its name."""
        return {name: measure.meaning for run in self.runs for name, measure in run.measures.items()}

    @cached_property
    def unmatched(self) -> list[str]:
        """The wanted measures that no run has."""
        return [pattern for pattern in self.wanted if not self._matching(pattern)]

    @cached_property
    def spreads(self) -> dict[str, list[Spread]]:
        """Each measure to show, at each point. A misspelt name shows them all, so that the runs were not in vain."""
        patterns = self.wanted if self.wanted and not self.unmatched else ("*",)
        names = [name for pattern in patterns for name in self._matching(pattern)]
        return {name: [_spread(name, point, runs) for point, runs in self.by_point.items()] for name in names}

    def _matching(self, pattern: str) -> list[str]:
        return [name for name in self.meanings if name == pattern or fnmatchcase(name, pattern)]

    def labels(self, point: Point) -> list[str]:
        return [axis.labels[index] for axis, index in zip(self.axes, point, strict=True)]

    def values(self, point: Point) -> Row:
        return {axis.name: axis.value(index) for axis, index in zip(self.axes, point, strict=True)}


def _spread(name: str, point: Point, runs: Sequence[SweepRun]) -> Spread:
    found = [run.measures[name] for run in runs if name in run.measures]
    bounds = [bound for measure in found for bound in (measure.earliest, measure.latest) if bound is not None]
    predicted = (min(bounds), max(bounds)) if bounds else None
    return Spread(point, len(runs), tuple(sorted(measure.value for measure in found)), predicted)


_OF_SPREAD = ("measure", "runs", "measured", "median", "min", "max", "earliest", "latest")
_Table = tuple[list[str], Iterator[Row]]
"""The columns and the rows."""


def _runs(data: SweepData) -> _Table:
    def row(run: SweepRun) -> Row:
        measures: Row = dict.fromkeys(data.meanings)
        measures.update((name, measure.value) for name, measure in run.measures.items())
        return {**data.values(run.point), "seed": run.seed, "outcome": run.outcome, "reason": run.reason, **measures}

    return [*(axis.name for axis in data.axes), "seed", "outcome", "reason", *data.meanings], map(row, data.runs)


def _summary(data: SweepData) -> _Table:
    def row(name: str, spread: Spread) -> Row:
        values = spread.values
        figures = (spread.median, values[0], values[-1]) if values else (None, None, None)
        cells: list[Value] = [name, spread.runs, len(values), *figures, *(spread.predicted or (None, None))]
        return data.values(spread.point) | dict(zip(_OF_SPREAD, cells, strict=True))

    rows = (row(name, spread) for name, spreads in data.spreads.items() for spread in spreads)
    return [*(axis.name for axis in data.axes), *_OF_SPREAD], rows


TABLES: Mapping[str, Callable[[SweepData], _Table]] = {"runs": _runs, "summary": _summary}
