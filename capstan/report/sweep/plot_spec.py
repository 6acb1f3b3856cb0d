"""A `PlotSpec` describes a plot that a sweep was asked for. It gives fields and their values by their indexes."""

from collections.abc import Mapping
from dataclasses import dataclass, field

CDF, CCDF, PERCENTILES, MEAN = KINDS = ("cdf", "ccdf", "percentiles", "mean")
DISTRIBUTIONS = (CDF, CCDF)
"""These kinds have the measure on the x axis, and a share of the runs on the y axis."""
USUAL_PERCENTILES = (50.0, 95.0, 99.0)
VARIANT = "variant"
"""The name of the field that `variants` makes. A plot leaves it out, since it says nothing."""
SUFFIXES = ("svg", "pdf")


@dataclass(frozen=True, slots=True)
class Scale:
    """One axis of a plot. An empty `title` or `unit` leaves the choice to the measure or the field.

    `least` and `greatest` are its limits, in its unit. If it `is_shared`, all panels of a measure have the same."""

    title: str = ""
    unit: str = ""
    is_logarithmic: bool = False
    least: float | None = None
    greatest: float | None = None
    is_shared: bool = True


@dataclass(frozen=True, slots=True)
class Published:
    """Figures of a publication, in the units of the plot's axes.

    `at` has a value for each field, except that a curve over a field has none for that one. The keys of `statistics`
    are "mean", "median", "min", "max" and percentiles such as "p99"."""

    source: str
    at: Mapping[int, int]
    statistics: Mapping[str, float] = field(default_factory=dict)
    curve: tuple[tuple[float, float], ...] = ()


@dataclass(frozen=True, slots=True)
class PlotSpec:
    """One plot, of which `shown` has the values that are drawn of each field.

    `across` is the field whose values are the points of a line, and `panels` the one with a panel for each value.
    Every combination of the other fields has a line."""

    name: str
    kind: str
    shown: tuple[tuple[int, ...], ...]
    across: int | None = None
    panels: int | None = None
    measure: str = ""
    """A name or a pattern. If it is empty, the plot has the measures of the summary."""
    title: str = ""
    x: Scale = Scale()
    y: Scale = Scale()
    percentiles: tuple[float, ...] = ()
    published: tuple[Published, ...] = ()
    x_measure: str = ""
    """The name of a measure that stands on the x axis in place of the field `across`."""

    @property
    def is_distribution(self) -> bool:
        return self.kind in DISTRIBUTIONS

    @property
    def line_fields(self) -> list[int]:
        return [index for index in range(len(self.shown)) if index not in (self.across, self.panels)]

    @property
    def of_measure(self) -> Scale:
        """The axis along which the measure is drawn."""
        return self.x if self.is_distribution else self.y

    @property
    def files(self) -> list[str]:
        return [f"{self.name}.{suffix}" for suffix in SUFFIXES]


def percent_of(statistic: str) -> float | None:
    """Returns the percentile that a statistic such as "median" or "p99" is, and None for the mean."""
    if statistic == MEAN:
        return None
    named = {"min": 0.0, "median": 50.0, "max": 100.0}
    return named[statistic] if statistic in named else float(statistic[1:])
