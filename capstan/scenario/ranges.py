"""Lets each seed draw a value of an entry from a range, as in `at: 1s..2s`, and the entry of a `pickOne`."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Any, Self

from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Scenario, Step
from cluster.base.errors import UsageError
from cluster.base.units import DURATION_PATTERN, parse_duration

SEPARATOR = ".."
_END = DURATION_PATTERN.strip("^$")
PATTERN = rf"^{_END}\s*\.\.\s*{_END}$"
PATTERN_OF_NUMBERS = r"^\d.*\.\.\s*\d.*$"
_DIGITS = 6
"""A drawn value has so many decimals, so that a file can state it."""


class Range(float):
    """A range of times or of other numbers.

    As a number it is its end, because the limits of a timeline have to hold for every seed."""

    start: float

    def __new__(cls, start: float, end: float) -> Self:
        made = super().__new__(cls, end)
        made.start = start
        return made

    def __reduce__(self) -> tuple[Any, ...]:
        return Range, (self.start, float(self))


def parse_range(text: str) -> Range:
    """Raises UsageError."""
    first, _, last = text.partition(SEPARATOR)
    try:
        start, end = parse_duration(first), parse_duration(last)
    except UsageError:
        raise UsageError(f"{text!r} is not a range of two durations", remedy="such as 1s..2s") from None
    if start > end:
        remedy = "write the earlier time first, and give each its unit, as in 100ms..200ms"
        raise UsageError(f"the range {text!r} ends before it starts", remedy=remedy)
    return Range(start, end)


def format_range(value: Range, write: Callable[[float], object]) -> str:
    return f"{write(value.start)}{SEPARATOR}{write(float(value))}"


def ranged_steps(steps: Sequence[Step]) -> Iterator[Step]:
    """Yields the entries that have a range of times, also those inside others."""
    for step in steps:
        if any(isinstance(each, Range) for each in (step.at, step.after, step.lasting, step.args.get("for"))):
            yield step
        yield from ranged_steps(step.steps)


def drawing_steps(steps: Sequence[Step]) -> Iterator[Step]:
    """Yields the entries that `with_draws` changes, also those inside others."""
    for step in steps:
        values = (step.at, step.after, step.lasting, *step.args.values())
        if step.pick_one or any(isinstance(each, Range) for each in values):
            yield step
        yield from drawing_steps(step.steps)


def with_draws(scenario: Scenario, seed: int) -> Scenario:
    """Returns the scenario with the values and entries that this seed draws. Its text still has the choice."""
    if not any(drawing_steps(scenario.entries)):
        return scenario
    rng = Random(f"{seed}/times")
    return replace(scenario, warm_up=_drawn(scenario.warm_up, rng), timeline=_drawn(scenario.timeline, rng))


def _drawn(steps: Sequence[Step], rng: Random) -> tuple[Step, ...]:
    def draw(value: Any) -> Any:
        if not isinstance(value, Range):
            return value
        # A fault whose `for` is 0 would last until the run ends.
        return max(round(rng.uniform(value.start, float(value)), _DIGITS), min(10.0**-_DIGITS, float(value)))

    def draw_field(action: str, name: str, value: Any) -> Any:
        if isinstance(value, Range) and ACTIONS[action].fields[name].type in ("integer", "bytes"):
            return rng.randint(int(value.start), int(value))
        return draw(value)

    return tuple(
        replace(
            step,
            at=draw(step.at),
            after=draw(step.after),
            lasting=draw(step.lasting),
            args={name: draw_field(step.action, name, value) for name, value in step.args.items()},
            steps=_drawn([rng.choice(step.steps)] if step.pick_one else step.steps, rng),
            pick_one=False,
        )
        for step in steps
    )
