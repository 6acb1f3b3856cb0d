"""Faults on containers, as rules: they have ids, expire, are healed and count their hits as all others do.

The fork server applies them to real containers (`proc/supervisor/container_faults.py`), and a simulated runtime to its
own (`nodes/_runtime/simulated_faults.py`). A count is (container, what happened to it, hit, passed).
"""

from __future__ import annotations

import errno
import posixpath
from collections.abc import Mapping
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Any, ClassVar

from cluster._world.faults import POD, Link, Rule, from_data
from cluster._world.protocol_rules import PROTOCOL_RULES

OUT_OF_REACH = "is out of reach: "
"""Marks the effect of a count. Only `out_of_reach_effect` writes it, and only `why_out_of_reach` reads it."""
KEPT_DOWN = "KeptDown"
"""The reason for which a container waits while a fault keeps it from starting."""


def out_of_reach_effect(why: str) -> str:
    """Returns the effect of a count that says why a fault cannot be applied. No hit confirms such a fault.

    It is no field of its own, because routes answer with counts of four fields, and earlier programs read those."""
    return OUT_OF_REACH + why


def why_out_of_reach(effect: str) -> str:
    """Returns the reason that `out_of_reach_effect` was given, or "" for any other effect."""
    return effect.removeprefix(OUT_OF_REACH) if effect.startswith(OUT_OF_REACH) else ""


@dataclass(frozen=True)
class ContainerRule(Rule):
    """Acts on the containers of the pods `src` whose names match `kinds`; without `kinds`, on all of them."""

    def matches_link(self, link: Link) -> bool:
        return False

    def concerns(self, pod: str, container: str) -> bool:
        """Returns whether the rule is for this container. `pod` is "namespace/name"."""
        return POD + pod in self.src and self.matches_kind(container)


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


@dataclass(frozen=True)
class ContainerClock(ContainerRule):
    """The wall clock is off by `offset` seconds; with a `period`, only in the first half of each period."""

    TYPE: ClassVar[str] = "container-clock"
    offset: float = 0.0
    period: float = 0.0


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
    """What the entry called it; only for people to read."""
    mode: int | None = None
    """The permissions that `stat` reports instead of the true ones."""

    def covers(self, mount: str, inside: str) -> bool:
        """Returns whether the rule is for the file at the path `inside` of the volume whose mountPath is `mount`."""
        mount = mount.rstrip("/")
        if mount != self.volume.rstrip("/") if self.volume else mount == self.spared:
            return False
        return not self.files or any(
            fnmatchcase(f"{mount}/{inside}/" if pattern.startswith("/") else f"{inside}/", _with_contents(pattern))
            for pattern in self.files
        )


def _with_contents(pattern: str) -> str:
    """Returns a pattern for what this one names and all that is below it, in paths that end with a slash."""
    pattern = posixpath.normpath(pattern)
    return "*" if pattern in (".", "/") else f"{pattern}/*"


CONTAINER_RULES: Mapping[str, type[ContainerRule]] = {
    kind.TYPE: kind
    for kind in (KillContainer, PauseContainer, IdleContainer, StressContainer, ContainerClock, VolumeFault)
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


def describe_stress(cpu: float, memory: int) -> str:
    """Returns the amounts of a stress in words, such as "0.5 CPU and 64 MiB"."""
    return " and ".join([*([f"{cpu:g} CPU"] if cpu else []), *([f"{memory / 2**20:.0f} MiB"] if memory else [])])
