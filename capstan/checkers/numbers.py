"""Numbers in the sentences of findings."""

import math

MAX_DIGITS = 9


def duration(seconds: float) -> str:
    return f"{1000 * seconds:.0f} ms" if seconds < 0.1 else f"{seconds:.2f} s"


def end_time(until: float) -> str:
    return "the end" if until == math.inf else f"{until:.3f} s"


def apart(value: float, *others: float, digits: int = 1) -> str:
    """`value` with enough digits that it does not read like one of the others, unless it is the same."""
    while digits < MAX_DIGITS and any(
        other != value and round(other, digits) == round(value, digits) for other in others
    ):
        digits += 1
    return f"{value:.{digits}f}"


def percent(share: float, *limits: float | None) -> str:
    """A share that is not rounded to none, to all, or to one of the limits."""
    return apart(100 * share, 0, 100, *(100 * limit for limit in limits if limit is not None)) + "%"
