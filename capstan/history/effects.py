"""What a fault did to its targets, and from when to when. Checks and reports read these values, never its name."""

import math
from dataclasses import asdict, dataclass
from typing import Any, Literal

EffectKind = Literal[
    # processes and machines
    "ended",
    "stopped",
    "started",
    "strained",
    "powered off",
    "shut down",
    "runtime failed",
    "cut at a call",
    "containers ended",
    "joined",
    "removed",
    # links
    "cut",
    "slowed",
    "lossy",
    "disturbed",
    # disks and volumes
    "unsynced lost",
    "wiped",
    "restored",
    "damaged",
    "disk failing",
    "disk lying",
    "disk slowed",
    "recorded",
    # clocks
    "clock moved",
    # objects
    "cordoned",
    "tainted",
    "evicted",
    "deleted",
    # the control plane
    "refusing",
    "stale",
    "events missed",
    "made leader",
    "ambushed",
]
"""The `kind` of an effect, as `run.json` stores it."""

Manner = Literal[
    # links
    "default sides",
    "around the leader",
    "ring",
    "bridge",
    "by kind of message",
    # pods
    "without grace",
    "by another image",
    # refusals
    "for lack of space",
]
"""How an effect came about. A partition has "default sides" if its entry has a shape, and names nothing to divide."""

HARMLESS: tuple[EffectKind, ...] = ("started", "recorded")
NOT_RUNNING: tuple[EffectKind, ...] = ("ended", "stopped", "removed")
ON_LINKS: tuple[EffectKind, ...] = ("cut", "slowed", "lossy", "disturbed")
ON_DISKS: tuple[EffectKind, ...] = ("unsynced lost", "wiped", "damaged", "disk failing", "disk lying", "disk slowed")
ON_CONTROL_PLANE: tuple[EffectKind, ...] = ("refusing", "stale", "events missed", "ambushed")

Names = tuple[str, ...]
Direction = tuple[Names, Names]
"""The senders and the receivers of messages. No names stand for all."""


@dataclass(frozen=True, slots=True)
class Effect:
    """One thing that a fault did to these `targets`, which are hosts, machines or pods.

    `until` is infinite if nothing has ended it. An effect on links concerns the messages from the `targets` to the
    `receivers`, where no names stand for all. One that `lingers` leaves it to the cluster to bring the pods back, so
    clients may notice it long after `until`."""

    kind: EffectKind
    targets: Names
    since: float
    until: float
    receivers: Names = ()
    lingers: bool = False
    manners: tuple[Manner, ...] = ()
    rate: float = 1.0
    """How fast a clock ran that was moved."""

    def to_data(self) -> dict[str, Any]:
        return asdict(self) | {"until": None if self.until == math.inf else self.until}


@dataclass(frozen=True, slots=True)
class Absence:
    """A time in which a host did not run, by the journal, or a pod, by the action that ended it.

    `until` is None if it never ran again."""

    host: str
    kind: Literal["ended", "stopped"]
    since: float
    until: float | None
