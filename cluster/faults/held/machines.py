"""What the record of faults needs of a world. Nothing in it asks which faults are in force."""

from collections.abc import Awaitable, Callable, Collection, Coroutine, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.faults.power import PowerCut
from cluster.faults.rules import Rule
from cluster.world.host import LogPart
from cluster.world.interface import HostStatus

Work = Coroutine[Any, Any, object]


@dataclass(frozen=True, slots=True)
class Machines:
    """The hosts, clocks and rules of one world."""

    time: Callable[[], float]
    note: Callable[[str, Mapping[str, Any]], object]
    """Records that a fault has begun or ended."""
    spawn: Callable[[Work], object]
    together: Callable[[Iterable[Work]], Awaitable[object]]
    """Does several things: on processes at the same time, and in the simulator in their order, without yielding."""

    names: Callable[[], Collection[str]]
    hosts_on: Callable[[str], Sequence[str]]
    """Raises UsageError for a machine that has none."""
    status: Callable[[str], HostStatus]
    """Raises UsageError for an unknown host."""
    settled: Callable[[Collection[str]], Awaitable[None]]
    """Returns when none of these hosts is being stopped or booted, so that their states can be relied on."""

    log: Callable[[str, int, int], LogPart]
    """Returns what a boot of a host has logged after a position."""

    crash: Callable[[str, str], Awaitable[None]]
    """Kills a host. The second argument is the `unsynced` of a `PowerCut`, for a disk that can follow it."""
    restart: Callable[[str, bool], Awaitable[None]]
    """Kills a host if it runs, and boots it. The second argument says whether with an empty disk."""
    wipe: Callable[[str], Awaitable[None]]
    pause: Callable[[str], Awaitable[None]]
    resume: Callable[[str], Awaitable[None]]
    poweroff: Callable[[str, PowerCut], Awaitable[Sequence[Any]]]
    """Returns what the volumes have lost."""
    poweron: Callable[[str, Sequence[str]], Awaitable[None]]
    """Gives a machine power, and boots these of its hosts."""

    skew: Callable[[str, float, float], Awaitable[None]]
    drift: Callable[[str, float], Awaitable[None]]

    rules: Callable[[], Sequence[Rule]]
    add_rules: Callable[[Sequence[Rule]], None]
    """Puts rules in force that have their IDs."""
    remove_rules: Callable[[Collection[str]], list[str]]
    """Returns the IDs of those that were in force."""
    announce: Callable[[], Awaitable[list[str]]]
    """Returns when all hosts know the rules, with the names of those that have not acknowledged them."""
