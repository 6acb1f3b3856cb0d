"""The memory and disk that a simulated container uses as it gets older, by its variables and by stress."""

from collections.abc import Collection, Mapping
from math import inf
from typing import NamedTuple

from cluster.api import quantity
from cluster.base.errors import UsageError

MEMORY, DISK = "CAPSTAN_MEMORY", "CAPSTAN_DISK"
VOLUME = "CAPSTAN_DISK_VOLUME"
_LARGEST = "100Ti"


class Use(NamedTuple):
    """Bytes of `MEMORY` or `DISK`. From the container's age `since` they rise by `growth` a second up to `most`.

    Without a growth they are there at once. `volume` names an emptyDir, and `rule` is the id of a stress."""

    kind: str
    most: float
    growth: int = 0
    since: float = 0.0
    volume: str = ""
    rule: str = ""

    def at(self, age: float) -> int:
        return int(min(self.growth * max(age - self.since, 0.0), self.most) if self.growth else self.most)

    def growth_at(self, age: float) -> int:
        return self.growth if self.at(age) < self.most else 0


def stated_uses(env: Mapping[str, str], empty_dirs: Collection[str]) -> list[Use]:
    """Reads a container's variables. `empty_dirs` are those on disk that it mounts. Raises UsageError."""
    uses = []
    for kind, volume in ((MEMORY, ""), (DISK, env.get(VOLUME, ""))):
        most, growth = _bytes(env, kind), _bytes(env, f"{kind}_GROWTH")
        if volume and volume not in empty_dirs:
            raise UsageError(
                f"{VOLUME} cannot be {volume!r}", remedy="name an emptyDir on disk that the container mounts"
            )
        if kind in env or growth:
            uses.append(Use(kind, most if kind in env else inf, growth, volume=volume))
        elif volume:
            raise UsageError(f"nothing is written to the {VOLUME}", remedy=f"set {DISK} or {DISK}_GROWTH too")
    return uses


def _bytes(env: Mapping[str, str], name: str) -> int:
    if name not in env:
        return 0
    try:
        amount = quantity.whole_bytes(env[name].removesuffix("/s" if name.endswith("_GROWTH") else ""))
    except ValueError:
        amount = -1
    if not 0 <= amount <= quantity.bytes_of(_LARGEST):
        raise UsageError(f"{name} cannot be {env[name]!r}", remedy=f"give 0 to {_LARGEST} in whole bytes, such as 64Mi")
    return amount
