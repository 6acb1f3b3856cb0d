"""Plays the kernel for simulated containers: it says which one is killed for its memory, and when to look again."""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from cluster.base.oom import oom_victim
from nodes.runtime.interface import ContainerKey

_MARGIN = 0.001
"""Seconds after a bound is reached, so that it is exceeded despite any rounding."""


class MemoryUse(NamedTuple):
    """A `limit` of 0 is none, and `growth` is in bytes a second."""

    used: int
    growth: int
    limit: int
    oom_score_adj: int


def next_kill(containers: Mapping[ContainerKey, MemoryUse], room: int) -> tuple[ContainerKey, str] | None:
    """Returns the container to kill now, with its `Container.node_oom`."""
    within_limits = {key: min(each.used, each.limit or each.used) for key, each in containers.items()}
    wishes = {key: (used, containers[key].oom_score_adj) for key, used in within_limits.items()}
    if room and (victim := oom_victim(wishes, room)):
        return victim, max(within_limits, key=within_limits.__getitem__).id
    return next(((key, "") for key, each in containers.items() if 0 < each.limit < each.used), None)


def until_full(containers: Collection[MemoryUse], room: int) -> float | None:
    """Returns the seconds until a limit or the node could be full. Growth only ever ends, so that is never too late."""
    node = MemoryUse(sum(each.used for each in containers), sum(each.growth for each in containers), room, 0)
    growing = (each for each in (*containers, node) if each.growth and each.limit)
    return min(((each.limit + 1 - each.used) / each.growth + _MARGIN for each in growing), default=None)
