"""Lets each seed draw the time of an entry from a range, as in `at: 1s..2s`."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Any, Self

from capstan.scenario.model import Scenario, Step
from cluster.base.errors import UsageError
from cluster.base.units import DURATION_PATTERN, format_duration, parse_duration

SEPARATOR = ".."
_END = DURATION_PATTERN.strip("^$")
PATTERN = rf"^{_END}\s*\.\.\s*{_END}$"
_DIGITS = 6
"""A drawn time has whole microseconds, so that a file can state it."""


class TimeRange(float):
    """A range of times. As a number it is its end, because the limits of a timeline have to hold for every seed."""

    start: float

    def __new__(cls, start: float, end: float) -> Self:
        made = super().__new__(cls, end)
        made.start = start
        return made

    def __reduce__(self) -> tuple[Any, ...]:
        return TimeRange, (self.start, float(self))


def parse_range(text: str) -> TimeRange:
    """Raises UsageError."""
    first, _, last = text.partition(SEPARATOR)
    try:
        start, end = parse_duration(first), parse_duration(last)
    except UsageError:
        raise UsageError(f"{text!r} is not a range of two durations", remedy="such as 1s..2s") from None
    if start > end:
        remedy = "write the earlier time first, and give each its unit, as in 100ms..200ms"
        raise UsageError(f"the range {text!r} ends before it starts", remedy=remedy)
    return TimeRange(start, end)


def format_time(seconds: float) -> str:
    if isinstance(seconds, TimeRange):
        return f"{format_duration(seconds.start)}{SEPARATOR}{format_duration(float(seconds))}"
    return format_duration(seconds)


def ranged_steps(steps: Sequence[Step]) -> Iterator[Step]:
    """Yields the entries that have a range, also those inside others."""
    for step in steps:
        if any(isinstance(each, TimeRange) for each in (step.at, step.after, step.lasting, step.args.get("for"))):
            yield step
        yield from ranged_steps(step.steps)


def with_times_drawn(scenario: Scenario, seed: int) -> Scenario:
    """Returns the scenario with the times that this seed draws. Its text still has the ranges."""
    if not any(ranged_steps(scenario.entries)):
        return scenario
    rng = Random(f"{seed}/times")
    return replace(scenario, warm_up=_drawn(scenario.warm_up, rng), timeline=_drawn(scenario.timeline, rng))


def _drawn(steps: Sequence[Step], rng: Random) -> tuple[Step, ...]:
    def draw(value: Any) -> Any:
        if not isinstance(value, TimeRange):
            return value
        # A fault whose `for` is 0 would last until the run ends.
        return max(round(rng.uniform(value.start, float(value)), _DIGITS), min(10.0**-_DIGITS, float(value)))

    return tuple(
        replace(
            step,
            at=draw(step.at),
            after=draw(step.after),
            lasting=draw(step.lasting),
            args={name: draw(value) for name, value in step.args.items()},
            steps=_drawn(step.steps, rng),
        )
        for step in steps
    )
