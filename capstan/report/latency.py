"""Latency percentiles and rates over time, for plots and summaries.

A request counts in the interval in which it was due, and so does its latency. Only answered requests have one, and
computed ones only if a cost or a delay gave them one. The rates count all.
"""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from capstan.checkers.clients.requests import Request, requests_of
from capstan.history.record import Operation
from cluster.base.quantiles import quantile

BINS = 200
MIN_SAMPLES = 12
"""Least average number of operations in an interval: percentiles of fewer would say little."""
WIDTHS = (0.05, 0.1, 0.2, 0.25, 0.5, 1.0, 2.0, 5.0, 10.0, 15.0, 30.0, 60.0, 120.0, 300.0, 600.0, 1800.0, 3600.0)
QUANTILES = (("p50", 0.5), ("p95", 0.95), ("p99", 0.99), ("max", 1.0))
OUTCOMES = ("ok", "fail", "unknown")


@dataclass(frozen=True, slots=True)
class Series:
    """Values for each interval of `width` seconds. `times`: the middle of the interval. `latency`: seconds by
    percentile, None without an answered operation. `rates`: operations per second by outcome."""

    width: float
    times: Sequence[float]
    latency: dict[str, list[float | None]]
    rates: dict[str, list[float]]

    def data(self) -> dict[str, Any]:
        return {"width": self.width, "times": list(self.times), "latency": self.latency, "rates": self.rates}


def width_for(seconds: float, bins: int = BINS) -> float:
    """The shortest interval of `WIDTHS` that divides the run into at most `bins`."""
    return next((width for width in WIDTHS if seconds / width <= bins), max(WIDTHS[-1], seconds / bins))


def _has_latency(request: Request) -> bool:
    """A request to a Service that took no time at all was computed, and nothing about its latency is known."""
    return request.outcome == "ok" and (request.latency > 0 or not request.operation.asks_service)


def series(operations: Sequence[Operation], seconds: float, width: float = 0.0) -> Series:
    """`width`: seconds of an interval; 0 chooses it by the length of the run and the number of operations."""
    width = width or width_for(seconds, max(10, min(BINS, len(operations) // MIN_SAMPLES)))
    count = max(1, math.ceil(seconds / width - 1e-9))
    taken: list[list[float]] = [[] for _ in range(count)]
    tallies = {outcome: [0] * count for outcome in OUTCOMES}
    for request in requests_of(operations):
        place = min(count - 1, max(0, int(request.due / width)))
        tallies[request.outcome][place] += 1
        if _has_latency(request):
            taken[place].append(request.latency)
    for values in taken:
        values.sort()
    latency: dict[str, list[float | None]] = {
        name: [quantile(values, share) if values else None for values in taken] for name, share in QUANTILES
    }
    lengths = [min(width, max(seconds - place * width, 1e-6)) for place in range(count)]  # the last may be shorter
    rates = {outcome: [n / long for n, long in zip(tally, lengths, strict=True)] for outcome, tally in tallies.items()}
    return Series(width, [place * width + long / 2 for place, long in enumerate(lengths)], latency, rates)


def overall(operations: Iterable[Operation]) -> dict[str, float]:
    """p50, p95, p99 and max in seconds over all operations that have a latency; empty if there are none."""
    taken = sorted(r.latency for r in requests_of(operations) if _has_latency(r))
    return {name: quantile(taken, share) for name, share in QUANTILES} if taken else {}
