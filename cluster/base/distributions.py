"""Draws times from distributions, such as a link's latency. All values are seconds, and no draw is negative."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from random import Random
from typing import Any

OF_DELAYS = ("constant", "uniform", "normal", "exponential", "lognormal", "pareto")
"""The distributions that the fault `delay` can have."""
_LONGEST = 30 * 24 * 3600.0
"""No draw is longer. A heavy tail could otherwise give a time that no clock can add."""
_SMALLEST_SHARE = 2.0**-53


@dataclass(frozen=True)
class Distribution:
    """A distribution by its `name`, with the parameters that this name takes.

    A draw below `least` or above `most` becomes that bound. An exponential or a lognormal one is instead added to
    `least`, so that `mean` remains the mean of the whole. A mixture takes one of its `parts` by their `share`."""

    name: str = "constant"
    mean: float = 0.0
    deviation: float = 0.0
    least: float = 0.0
    most: float = _LONGEST
    alpha: float = 0.0
    samples: tuple[float, ...] = ()
    parts: tuple[Distribution, ...] = ()
    share: float = 1.0

    def draw(self, rng: Random) -> float:
        return min(max(self._unbounded(rng), self.least), self.most)

    def _unbounded(self, rng: Random) -> float:
        if self.name == "uniform":
            return rng.uniform(self.least, self.most)
        if self.name == "normal":
            return rng.gauss(self.mean, self.deviation)
        if self.name == "exponential":
            return self.least + (self.mean - self.least) * rng.expovariate(1.0)
        if self.name == "lognormal":
            return self.least + draw_lognormal(self.mean - self.least, self.deviation, rng)
        if self.name == "pareto":
            return _pareto(self.least, self.alpha, rng)
        if self.name == "samples":
            return rng.choice(self.samples)
        if self.name == "mixture":
            return rng.choices(self.parts, [part.share for part in self.parts])[0].draw(rng)
        return self.mean


def constant(seconds: float) -> Distribution:
    return Distribution(mean=seconds)


def uniform(least: float, most: float) -> Distribution:
    return Distribution("uniform", least=least, most=most)


def draw_lognormal(mean: float, deviation: float, rng: Random) -> float:
    """The mean and the deviation are those of the time, and not of its logarithm."""
    if mean <= 0:
        return 0.0
    variance = math.log1p((deviation / mean) ** 2)
    return rng.lognormvariate(math.log(mean) - variance / 2, math.sqrt(variance))


def draw_pareto(mean: float, deviation: float, rng: Random) -> float:
    """Draws from the Pareto distribution that has this mean and this deviation, which is more than 0."""
    alpha = 1 + math.hypot(1, mean / deviation)
    return _pareto(mean * (alpha - 1) / alpha, alpha, rng)


def _pareto(least: float, alpha: float, rng: Random) -> float:
    return least * math.pow(max(rng.random(), _SMALLEST_SHARE), -1 / alpha)


def from_data(data: Mapping[str, Any]) -> Distribution:
    """Reads what `dataclasses.asdict` has made of a distribution."""
    found = Distribution(**{each.name: data[each.name] for each in fields(Distribution)})
    return replace(found, samples=tuple(found.samples), parts=tuple(from_data(part) for part in data["parts"]))
