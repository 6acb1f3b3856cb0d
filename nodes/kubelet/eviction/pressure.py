"""Follows a node's thresholds from one measurement to the next, and derives its conditions."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from cluster.api.kubelet_settings import MEMORY, STORAGE, Threshold

CONDITIONS = {MEMORY: "MemoryPressure", STORAGE: "DiskPressure"}
_ROUNDING = 1e-6
"""Measurements come at whole periods, and a rounding error must not add one to a wait."""


@dataclass(frozen=True, slots=True)
class Pressure:
    met_since: Mapping[Threshold, float] = field(default_factory=dict)
    due: tuple[Threshold, ...] = ()
    """The thresholds whose grace period is over, with those of memory first."""
    conditions: Mapping[str, float] = field(default_factory=dict)
    """The conditions that are true, each with the last time at which one of its thresholds was met."""


def next_pressure(
    before: Pressure, thresholds: Sequence[Threshold], left: Mapping[str, int], transition: float, now: float
) -> Pressure:
    met_since = {}
    for each in thresholds:
        wanted = each.least + (each.minimum_reclaim if each in before.due else 0)
        if each.available(left) < wanted:
            met_since[each] = before.met_since.get(each, now)
    due = [each for each, since in met_since.items() if now - since + _ROUNDING >= each.grace]
    due.sort(key=lambda each: each.resource != MEMORY)
    conditions = {name: at for name, at in before.conditions.items() if now - at + _ROUNDING < transition}
    conditions |= {CONDITIONS[each.resource]: now for each in met_since}
    return Pressure(met_since, tuple(due), conditions)
