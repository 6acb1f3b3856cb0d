"""Reads the fields of a KubeletConfiguration that reserve resources and set the thresholds of evictions."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from cluster._base import units
from cluster._base.errors import UsageError
from cluster._kubernetes.api import quantity

MEMORY, STORAGE = "memory", "ephemeral-storage"
SIGNALS = {"memory.available": MEMORY, "nodefs.available": STORAGE, "imagefs.available": STORAGE}
"""A node has one disk, so the last two signals have the same value."""
_DEFAULT_HARD = {"memory.available": "100Mi", "nodefs.available": "10%", "imagefs.available": "15%"}
_RESERVES = ("systemReserved", "kubeReserved")
_BY_SIGNAL = ("evictionHard", "evictionSoft", "evictionSoftGracePeriod", "evictionMinimumReclaim")
_TRANSITION, _POD_GRACE = "evictionPressureTransitionPeriod", "evictionMaxPodGracePeriod"
_FIELDS = (*_BY_SIGNAL, _TRANSITION, _POD_GRACE, *_RESERVES)


@dataclass(frozen=True, slots=True)
class Threshold:
    """A threshold at which the kubelet evicts pods.

    It is met while fewer than `least` bytes are available. A hard one has no `grace`."""

    signal: str
    least: int
    grace: float = 0.0
    minimum_reclaim: int = 0
    reserve: int = 0
    """The reserved bytes that count as available, since nothing uses them."""

    def available(self, left: Mapping[str, int]) -> int:
        """Returns the available bytes that the threshold is compared with.

        `left` is what the pods have left of their room. It is negative if they have taken of the reserve."""
        return max(left[self.resource] + self.reserve, 0)

    @property
    def resource(self) -> str:
        return SIGNALS[self.signal]


@dataclass(frozen=True, slots=True)
class KubeletSettings:
    """The settings of one node, in bytes, milli-cores and seconds."""

    room: Mapping[str, int]
    """The capacity without the reserves, which for memory is the most that all pods together can use."""
    allocatable: Mapping[str, int]
    """It has only the resources of which less than the capacity is allocatable."""
    thresholds: tuple[Threshold, ...]
    transition_period: float | None
    max_pod_grace: float


def settings_of(stated: Mapping[str, Any], capacity: Mapping[str, str]) -> KubeletSettings:
    """Raises UsageError for what no kubelet, or none with this capacity, could honour."""
    for name in stated:
        if name not in _FIELDS:
            raise UsageError(f"the kubelet has no setting {name!r}", remedy=f"one of {', '.join(_FIELDS)}")
    whole = Counter(quantity.resources(capacity))
    room = _room(stated, whole)
    thresholds = _thresholds(stated, whole, room)
    allocatable = room.copy()
    # Without any setting the whole node stays allocatable, since existing scenarios fill their nodes exactly.
    for each in _thresholds(stated, whole, whole) if stated else ():
        if not each.grace and each.signal != "imagefs.available":
            allocatable[each.resource] -= each.least
            if allocatable[each.resource] <= 0:
                raise UsageError(f"no {each.resource} is left allocatable", remedy="lower the reserves or evictionHard")
    return KubeletSettings(
        room,
        {name: amount for name, amount in allocatable.items() if amount != whole[name]},
        thresholds,
        _seconds(_TRANSITION, stated[_TRANSITION]) if _TRANSITION in stated else None,
        _seconds(_POD_GRACE, stated.get(_POD_GRACE, 0)),
    )


def _room(stated: Mapping[str, Any], whole: Counter[str]) -> Counter[str]:
    room = whole.copy()
    for field in _RESERVES:
        for name, value in _entries(stated, field, ("cpu", MEMORY, STORAGE)).items():
            room[name] -= _amount(f"{field}.{name}", name, value, whole)
            if room[name] <= 0:
                raise UsageError(f"{field} leaves no {name} for pods", remedy="reserve less, or raise `capacity`")
    return room


def _thresholds(stated: Mapping[str, Any], whole: Counter[str], room: Counter[str]) -> tuple[Threshold, ...]:
    hard, soft, graces, reclaims = (_entries(stated, field, tuple(SIGNALS)) for field in _BY_SIGNAL)
    hard = hard if "evictionHard" in stated else _DEFAULT_HARD
    for signal in sorted(soft.keys() ^ graces.keys()):
        text = f"{signal} is in only one of evictionSoft and evictionSoftGracePeriod"
        raise UsageError(text, remedy="give it a threshold and a grace period")
    for signal in sorted(reclaims.keys() - {*hard, *soft}):
        raise UsageError(f"{signal} has a minimum reclaim and no threshold", remedy="add it to evictionHard")
    found = []
    for field, values, waits in (("evictionHard", hard, {}), ("evictionSoft", soft, graces)):
        for signal, value in values.items():
            if value in ("0%", "100%"):  # Kubernetes reads both as "switched off"
                continue
            resource = SIGNALS[signal]
            grace = _seconds(f"evictionSoftGracePeriod.{signal}", waits.get(signal, 0))
            # Thresholds are about the whole machine. Only a hard one for memory also applies to the pods' cgroup.
            total = room if resource == MEMORY and not grace else whole
            least = _amount(f"{field}.{signal}", resource, value, total)
            reclaim = _amount(f"evictionMinimumReclaim.{signal}", resource, reclaims.get(signal, "0"), total)
            most = total[resource] if grace else room[resource]
            if least + reclaim < most:
                found.append(Threshold(signal, least, grace, reclaim, total[resource] - room[resource]))
            elif stated:
                needed, had = map(quantity.format_bytes, (least + reclaim, most))
                text = f"{field}.{signal} would keep {needed} free, and the node has {had} for pods"
                raise UsageError(text, remedy="lower the threshold or its minimum reclaim, or raise `capacity`")
    return tuple(found)


def _entries(stated: Mapping[str, Any], field: str, known: tuple[str, ...]) -> dict[str, str]:
    given = stated.get(field, {})
    if not isinstance(given, Mapping):
        raise UsageError(f"{field} is not a mapping", remedy=f"its keys are {', '.join(known)}")
    for name in given:
        if name not in known:
            raise UsageError(f"{field} cannot have {name!r}", remedy=f"one of {', '.join(known)}")
    return {name: str(value) for name, value in given.items()}


def _amount(path: str, resource: str, value: str, whole: Counter[str]) -> int:
    try:
        if value.endswith("%"):
            return int(units.parse_share(value) * whole[resource])
        amount = quantity.cpu_millis(value) if resource == "cpu" else quantity.whole_bytes(value)
    except (UsageError, ValueError):
        amount = -1
    if amount < 0:
        raise UsageError(f"{path} cannot be {value!r}", remedy="an amount such as 500Mi, or a share such as 10%")
    return amount


def _seconds(path: str, value: object) -> float:
    try:
        return units.parse_duration(str(value))
    except UsageError:
        raise UsageError(f"{path} cannot be {value!r}", remedy="a time such as 30s") from None
