"""A `Ruler` is an axis of a plot, with its title, its unit and the range that it has to cover."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from capstan.report.sweep.plot_spec import Scale

_UNITS: tuple[dict[str, float], ...] = (
    {"seconds": 1, "s": 1, "ms": 1e-3, "milliseconds": 1e-3, "µs": 1e-6, "us": 1e-6, "min": 60, "h": 3600},
    {"share": 1, "%": 0.01},
    {"bytes": 1, "B": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9, "KiB": 2**10, "MiB": 2**20, "GiB": 2**30},
)
"""The units that can be converted into each other, with their sizes."""
_WRITTEN = {"seconds": "s", "count": "", "count per second": "per second", "count per operation": "per operation"}


@dataclass(frozen=True, slots=True)
class Ruler:
    """An axis. With `labels` it has those at 0, 1 and so on, and no numbers.

    `least` and `greatest` are the limits that were asked for. Without one, the axis ends a little beyond `span`."""

    title: str
    is_logarithmic: bool = False
    least: float | None = None
    greatest: float | None = None
    labels: Sequence[str] = ()
    span: tuple[float, float] = (0.0, 1.0)
    linear_below: float = 0.0
    """If it is not 0, the logarithmic axis is linear between zero and this, because zero has to be shown."""
    has_whole_numbers: bool = False

    def shows(self, value: float) -> bool:
        """Returns whether a value lies within the limits."""
        if self.least is not None and exceeds(self.least, value):
            return False
        return self.greatest is None or not exceeds(value, self.greatest)

    def cuts(self, end: float) -> bool:
        """Returns whether the axis stops before this end of a confidence interval."""
        if self.is_logarithmic and end <= 0:
            return end < self.span[0] or not self.shows(end)
        return not self.shows(end)

    def covering(self, values: Iterable[float], ends: Iterable[float] = ()) -> Ruler:
        """Returns the axis for these values and these `ends` of confidence intervals.

        An end that is not above 0 gives a logarithmic axis no negative part, unless a value needs one too."""
        covered = list(filter(self.shows, values))
        if self.is_logarithmic and min(covered, default=0) >= 0:
            ends = [end for end in ends if end > 0]
        covered += filter(self.shows, ends)
        covered += [limit for limit in (self.least, self.greatest) if limit is not None]
        least, greatest = min(covered, default=0.0), max(covered, default=1.0)
        linear_below = 0.0
        if self.is_logarithmic and least <= 0:
            linear_below = min((abs(value) for value in covered if value), default=1.0)
        is_whole = all(float(value).is_integer() for value in covered)
        return replace(self, span=(least, greatest), linear_below=linear_below, has_whole_numbers=is_whole)


def exceeds(value: float, limit: float) -> bool:
    """Returns whether a value is greater, and not only by rounding, as 0.009 s is when it has become 9 ms."""
    return value > limit and not math.isclose(value, limit, rel_tol=1e-12)


def ruler_of(scale: Scale, name: str, own_unit: str) -> Ruler:
    """Returns the axis that was asked for, of the measure or field with this name and unit."""
    title, (_, unit) = scale.title or name, conversion(own_unit, scale.unit)
    return Ruler(f"{title} ({unit})" if unit else title, scale.is_logarithmic, scale.least, scale.greatest)


def conversion(own: str, wanted: str) -> tuple[float, str]:
    """Returns the factor that turns values in their `own` unit into the `wanted` one, and the unit to write.

    A count, or a number without a unit, takes any word. Other values keep their unit if it cannot be converted."""
    for sizes in _UNITS:
        if own in sizes and wanted in sizes:
            return sizes[own] / sizes[wanted], wanted
    if wanted and own in ("", "count", wanted):
        return 1.0, wanted
    return 1.0, _WRITTEN.get(own, own)
