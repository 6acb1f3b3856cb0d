"""These functions estimate percentiles, a mean with its confidence interval, and the steps of a distribution.

Some runs lack a measure, often because what it waits for never came. Percentiles and distributions count those runs
as greater than every value, so that leaving them out cannot flatter a result. A mean cannot do that.
"""

import heapq
import math
from array import array
from collections.abc import Sequence
from functools import cache
from statistics import NormalDist

CONFIDENCE = 0.95
STEPS = 500
"""A distribution keeps about so many steps, which are finer than a printer's dots."""
_Z = NormalDist().inv_cdf((1 + CONFIDENCE) / 2)
_PIECE = 4096
_EXACT_UP_TO = 200
"""With more degrees of freedom, the expansion of Student's t is right to six digits."""


def in_order(values: array[float]) -> array[float]:
    """Sorts piece by piece, because `sorted` needs five times the memory of an array."""
    pieces = [array("d", sorted(values[at : at + _PIECE])) for at in range(0, len(values), _PIECE)]
    return array("d", heapq.merge(*pieces))


def percentile(ordered: Sequence[float], runs: int, percent: float) -> float | None:
    """Interpolates between two ranks, as numpy does. Returns None if that needs one of the `runs` without a value."""
    rank = round((runs - 1) * percent / 100, 9)
    below, above = math.floor(rank), math.ceil(rank)
    if above >= len(ordered):
        return None
    if ordered[below] == ordered[above]:
        return ordered[below]
    return ordered[below] * (above - rank) + ordered[above] * (rank - below)


def runs_needed(percent: float) -> int:
    """Returns the fewest runs of which one lies beyond a percentile. Of fewer, it is little more than their extreme.

    The median, the least and the greatest value claim nothing about a tail."""
    if percent in (0, 50, 100):
        return 1
    return math.ceil(round(100 / min(percent, 100 - percent), 6))


def mean(ordered: Sequence[float]) -> float:
    if ordered[0] == ordered[-1]:
        return ordered[0]
    try:
        return math.fsum(ordered) / len(ordered)
    except OverflowError:
        return math.fsum(value / len(ordered) for value in ordered)


def student_interval(ordered: Sequence[float], possible: tuple[float, float]) -> tuple[float, float] | None:
    """Returns the confidence interval of the mean, within the `possible` values. A single value has none."""
    count = len(ordered)
    if count < 2:
        return None
    centre = mean(ordered)
    variance = sum((value - centre) * (value - centre) for value in ordered) / (count - 1)
    half = student_t(count - 1) * math.sqrt(variance / count)
    return (max(centre - half, possible[0]), min(centre + half, possible[1])) if math.isfinite(half) else None


def wilson_interval(share: float, count: int) -> tuple[float, float]:
    """Returns the confidence interval of a share of runs. Unlike Student's, it has a width if all runs agree."""
    weight = _Z * _Z / count
    centre = (share + weight / 2) / (1 + weight)
    half = math.sqrt(weight * share * (1 - share) + weight * weight / 4) / (1 + weight)
    # At either end, rounding would leave the share itself just outside the interval.
    low = 0.0 if share == 0 else centre - half
    high = 1.0 if share == 1 else centre + half
    return low, high


@cache
def student_t(freedom: int) -> float:
    """Returns the t for which Student's distribution has the share `CONFIDENCE` between -t and t."""
    if freedom > _EXACT_UP_TO:
        return _Z + (_Z**3 + _Z) / (4 * freedom) + (5 * _Z**5 + 16 * _Z**3 + 3 * _Z) / (96 * freedom**2)
    low, high = 0.0, math.pi / 2
    for _ in range(50):
        angle = (low + high) / 2
        if _share_within(angle, freedom) < CONFIDENCE:
            low = angle
        else:
            high = angle
    return math.sqrt(freedom) * math.tan(low)


def _share_within(angle: float, freedom: int) -> float:
    """Returns the share between -t and t for t = sqrt(freedom) * tan(angle), which is a finite sum of cosines."""
    is_odd = freedom % 2 == 1
    term, total = math.cos(angle) if is_odd else 1.0, 0.0
    for power in range(freedom % 2, freedom - 1, 2):
        total += term
        term *= math.cos(angle) ** 2 * (power + 1) / (power + 2)
    total *= math.sin(angle)
    return (angle + total) * 2 / math.pi if is_odd else total


def steps(ordered: Sequence[float], runs: int) -> tuple[tuple[float, float], ...]:
    """Returns values, each with the share of the `runs` that lie at or below it. Both tails keep all their steps."""
    found: list[tuple[float, float]] = []
    count, last = len(ordered), 0
    for rank, value in enumerate(ordered, 1):
        if rank < count and ordered[rank] == value:
            continue
        # The steps grow with the distance from the nearer end, so a logarithmic axis finds them fine too.
        height = min(count / STEPS, min(rank, count - rank) / 20)
        if rank - last >= height:
            found.append((value, rank / runs))
            last = rank
    return tuple(found)
