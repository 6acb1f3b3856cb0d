"""Reads the fields of a KubeletConfiguration that say how long pods get when their node shuts down."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from cluster.base import units
from cluster.base.errors import UsageError

WHOLE, CRITICAL, BY_PRIORITY = SHUTDOWN_FIELDS = (
    "shutdownGracePeriod",
    "shutdownGracePeriodCriticalPods",
    "shutdownGracePeriodByPodPriority",
)
_SYSTEM_CRITICAL = 2_000_000_000
_PRIORITY, _SECONDS = "priority", "shutdownGracePeriodSeconds"
_LONGEST = 24 * 3600


class ShutdownPeriod(NamedTuple):
    """The pods from this `priority` up to that of the next period get so many `seconds` to end."""

    priority: int
    seconds: int


def shutdown_periods(stated: Mapping[str, Any]) -> tuple[ShutdownPeriod, ...]:
    """Returns the periods in their order, or none if the kubelet does not delay a shutdown. Raises UsageError."""
    whole, critical = _seconds(stated, WHOLE), _seconds(stated, CRITICAL)
    if critical > whole:
        raise UsageError(f"{CRITICAL} is longer than {WHOLE}, of which it is a part", remedy=f"raise {WHOLE}")
    if stated.get(BY_PRIORITY) is not None:
        periods = _by_priority(stated[BY_PRIORITY])
        if periods and whole:
            raise UsageError(f"a kubelet refuses {WHOLE} beside {BY_PRIORITY}", remedy="leave one of them out")
        if periods:
            return periods
    if not whole:
        return ()
    return ShutdownPeriod(0, int(whole - critical)), ShutdownPeriod(_SYSTEM_CRITICAL, int(critical))


def _seconds(stated: Mapping[str, Any], field: str) -> float:
    value = stated.get(field) or 0
    try:
        seconds = units.parse_duration(str(value))
    except UsageError:
        seconds = -1.0
    if seconds and not 1 <= seconds <= _LONGEST:
        raise UsageError(f"{field} cannot be {value!r}", remedy="0s, or a time from 1s to 24h, such as 30s")
    return seconds


def _by_priority(entries: object) -> tuple[ShutdownPeriod, ...]:
    remedy = "a list such as [{priority: 0, shutdownGracePeriodSeconds: 20}]"
    if not isinstance(entries, list | tuple):
        raise UsageError(f"{BY_PRIORITY} is not a list", remedy=remedy)
    periods = []
    for entry in entries:
        if not _is_period(entry):
            raise UsageError(f"{BY_PRIORITY} cannot have {entry!r:.80}", remedy=remedy)
        periods.append(ShutdownPeriod(entry.get(_PRIORITY, 0), entry.get(_SECONDS, 0)))
    return tuple(sorted(periods))


def _is_period(entry: object) -> bool:
    if not isinstance(entry, Mapping) or not entry.keys() <= {_PRIORITY, _SECONDS}:
        return False
    return all(type(number) is int for number in entry.values()) and 0 <= entry.get(_SECONDS, 0) <= _LONGEST
