"""Quantiles by nearest rank: always one of the values that were measured."""

import math
from collections.abc import Sequence


def quantile(ordered: Sequence[float], share: float) -> float:
    """The smallest of the sorted values that at least this share of them (0 to 1) does not exceed. ValueError if there
    is none."""
    if not ordered:
        raise ValueError("no values")
    return ordered[max(0, math.ceil(share * len(ordered)) - 1)]


def percentile(ordered: Sequence[float], percent: float) -> float:
    """`quantile`, with the share in percent."""
    return quantile(ordered, percent / 100)
