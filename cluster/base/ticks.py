"""Lets the periodic work of several processes fall together.

Most of what an idle process costs is waking up, and the store makes writes that arrive together durable at once. The
processes of a cluster share one monotonic clock, so it is enough that each works at the multiples of its period.
"""

_EARLY = 0.002
"""A timer may fire this many seconds before its tick, which must not come a second time then."""


def until_tick(now: float, period: float) -> float:
    """Returns the seconds until the next multiple of the period."""
    return period + _EARLY - (now + _EARLY) % period
