"""Faults on containers, as rules: they have ids, expire, are healed and count their hits as all others do.

The fork server applies them to real containers (`supervisor/containers/faults.py`), and a simulated runtime to its
own (`nodes/runtime/simulated/faults.py`). A count is (container, what happened to it, hit, passed).
"""

import errno
import posixpath
from collections.abc import Mapping
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Any, ClassVar

from cluster.faults.protocol_rules import PROTOCOL_RULES
from cluster.faults.rules import POD, Link, Rule, from_data

OUT_OF_REACH = "is out of reach: "
"""Marks the effect of a count. Only `out_of_reach_effect` writes it, and only `why_out_of_reach` reads it."""
EVERY_MACHINE = "*"
"""As the `src` of a rule, it includes the machines that join later."""
THROTTLED = "under CPU pressure within its limit"
"""The effect of a stress on a real container whose CPU limit is enforced."""
KEPT_DOWN = "KeptDown"
"""The reason for which a container waits while a fault keeps it from starting."""


def out_of_reach_effect(why: str) -> str:
    """Returns the effect of a count that says why a fault cannot be applied. No hit confirms such a fault.

    The reason is a part of the effect, because counts are added up by their effect, and runs store that text."""
    return OUT_OF_REACH + why


def why_out_of_reach(effect: str) -> str:
    """Returns the reason that `out_of_reach_effect` was given, or "" for any other effect."""
    return effect.removeprefix(OUT_OF_REACH) if effect.startswith(OUT_OF_REACH) else ""


@dataclass(frozen=True)
class ContainerRule(Rule):
    """Acts on the containers whose names match `kinds`, or without `kinds` on all, of the pods or machines `src`."""

    def matches_link(self, link: Link) -> bool:
        return False

    def concerns(self, pod: str, container: str, machine: str = "") -> bool:
        """Returns whether the rule is for this container. `pod` is "namespace/name"."""
        is_named = POD + pod in self.src or machine in self.src or EVERY_MACHINE in self.src
        return is_named and self.matches_kind(container)


@dataclass(frozen=True)
class KillContainer(ContainerRule):
    """Kills the containers that run when it is installed. With `keep_down`, none starts while it lasts."""

    TYPE: ClassVar[str] = "container-kill"
    keep_down: bool = True


@dataclass(frozen=True)
class PauseContainer(ContainerRule):
    """Stops all processes of the containers that run when it is installed. A restart ends the pause."""

    TYPE: ClassVar[str] = "container-pause"


@dataclass(frozen=True)
class IdleContainer(ContainerRule):
    """While it lasts, the containers run a program that does nothing. Their kubelet applies it, in every world."""

    TYPE: ClassVar[str] = "container-idle"


@dataclass(frozen=True)
class StressContainer(ContainerRule):
    """Uses `cpu` cores and `memory` bytes in the containers that run when it is installed, until they end."""

    TYPE: ClassVar[str] = "container-stress"
    cpu: float = 0.0
    memory: int = 0
    disk: int = 0
    volume: str = ""
    """The name of the emptyDir that gets the bytes of `disk`. Without it they lie outside the container's volumes."""
    growth: int = 0
    """The bytes a second at which memory and disk reach their amounts. With 0 they do so at once."""


@dataclass(frozen=True)
class ContainerClock(ContainerRule):
    """The wall clock is off by `offset` seconds; with a `period`, only in the first half of each period.

    From the true time `since`, it also runs at `rate` times true time."""

    TYPE: ClassVar[str] = "container-clock"
    offset: float = 0.0
    period: float = 0.0
    rate: float = 1.0
    since: float = 0.0

    def offset_at(self, now: float) -> float:
        """Returns the seconds by which the wall clock is off at this true time."""
        is_on = not self.period or now / self.period % 1 < 0.5
        return (self.offset if is_on else 0.0) + (self.rate - 1) * (now - self.since)


@dataclass(frozen=True)
class VolumeFault(ContainerRule):
    """Each of these `calls` on a file of a volume takes `seconds` longer, or fails with `error`, with `probability`.

    `volume` is a mountPath, or "" for all volumes but the one at `spared`. `files` are fnmatch patterns of files or
    folders; those that are not absolute begin at the mountPath."""

    TYPE: ClassVar[str] = "container-volume"
    volume: str = ""
    files: tuple[str, ...] = ()
    calls: tuple[str, ...] = ("write",)
    error: int = errno.EIO
    seconds: float = 0.0
    probability: float = 1.0
    spared: str = ""
    way: str = ""
    """What the entry called it. `DAMAGES` and `SYNC_WAYS` act by this word alone. On a tracked volume, "full" with
    its usual calls and error, and for all files, takes the free space away instead."""
    mode: int | None = None
    """The permissions that `stat` reports instead of the true ones."""
    seed: int = 0
    """Decides which bytes a damage meets."""

    def covers(self, mount: str, inside: str) -> bool:
        """Returns whether the rule is for the file at the path `inside` of the volume whose mountPath is `mount`."""
        mount = mount.rstrip("/")
        if mount != self.volume.rstrip("/") if self.volume else mount == self.spared:
            return False
        return not self.files or any(
            fnmatchcase(f"{mount}/{inside}/" if pattern.startswith("/") else f"{inside}/", _with_contents(pattern))
            for pattern in self.files
        )


SYNC_WAYS = ("lie", "sync-drop")
"""Only a tracked volume has these ways. With "lie" a sync succeeds and makes nothing durable. With "sync-drop" the
first sync of a file with unsynced data fails, and that data is dropped, as Linux does."""
DAMAGES = ("flip", "truncate", "tear", "wipe")
"""These ways change the files once, when the rule is installed, whether the volume is tracked or not, and whether its
containers run or not. They flip one bit of each file, cut its end off, zero a part of its last page, or remove it."""


@dataclass(frozen=True)
class CrashPoint(VolumeFault):
    """Counts the `calls` ("write", "sync", "rename") on the files that it covers, in tracked volumes. The `n`-th is
    carried out and answered. From then on every change of that disk waits, until its power is cut or the rule ends.
    With n = 0 it only counts."""

    TYPE: ClassVar[str] = "container-crash-point"
    error: int = 0
    n: int = 0


def _with_contents(pattern: str) -> str:
    """Returns a pattern for what this one names and all that is below it, in paths that end with a slash."""
    pattern = posixpath.normpath(pattern)
    return "*" if pattern in (".", "/") else f"{pattern}/*"


CONTAINER_RULES: Mapping[str, type[ContainerRule]] = {
    kind.TYPE: kind
    for kind in (KillContainer, PauseContainer, IdleContainer, StressContainer, ContainerClock, VolumeFault, CrashPoint)
}


def any_rule_from_data(data: Mapping[str, Any]) -> Rule:
    """Reads what `to_data` has made of a rule of any type, those for containers, DNS and HTTP included."""
    name = data.get("type", "")
    kind: type[Rule] | None = CONTAINER_RULES.get(name) or PROTOCOL_RULES.get(name)
    if kind is None:
        return from_data(data)
    given: dict[str, Any] = {key: tuple(value) if isinstance(value, list) else value for key, value in data.items()}
    del given["type"]
    return kind(**given)


def container_label(pod: str, container: str) -> str:
    """Returns what the evidence calls a container."""
    return f"container {container} of {pod}"


def describe_stress(cpu: float, memory: int, disk: int = 0, growth: int = 0) -> str:
    """Returns the amounts of a stress in words, such as "0.5 CPU and 64 MiB"."""
    parts = {f"{cpu:g} CPU": cpu, f"{memory / 2**20:.0f} MiB": memory, f"{disk / 2**20:g} MiB of disk": disk}
    amounts = " and ".join(words for words, amount in parts.items() if amount)
    return f"{amounts}, at {growth / 2**20:g} MiB/s" if growth else amounts
