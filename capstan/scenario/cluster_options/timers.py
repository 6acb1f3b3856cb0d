"""Says whether a scenario's cluster can have its timers, and which of them a running cluster lacks."""

from capstan.scenario.model import ClusterShape
from cluster.base.errors import UsageError
from cluster.config import timer_support, timers
from cluster.config.spec import ClusterSpec


def check_timers(shape: ClusterShape, place: str = "") -> None:
    """Raises UsageError if the shape's timers contradict each other, or if its cluster would ignore one."""
    for name in shape.timers:
        if shape.only == "store" and name not in timer_support.STORE_OPTIONS:
            remedy = f"one of {', '.join(timer_support.STORE_OPTIONS)}"
            raise UsageError(f"a cluster of the store alone has no timer {name}", place=place, remedy=remedy)
    timing = timers.timing_for(shape.profile, shape.timers)
    try:
        timer_support.check_timers(
            shape.timers,
            timing,
            shape.profile,
            engine=shape.engine,
            options=shape.options,
            replaced=shape.replace,
        )
    except UsageError as error:
        raise UsageError(error.args[0], place=place, remedy=error.remedy) from None


def missing_timers(shape: ClusterShape, spec: ClusterSpec) -> list[str]:
    """Returns the options of `up` that a running cluster would have needed for the shape's timers.

    The profile's equal value is not enough, because a cluster adapts the timers that were not set."""
    other = {name: seconds for name, seconds in shape.timers.items() if spec.timers.get(name) != seconds}
    return [f"`up --timer {word}`" for word in timers.as_words(other)]
