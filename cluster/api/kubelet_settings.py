"""Reads the fields of a KubeletConfiguration that Capstan has: reserves, thresholds, and those of shutdowns."""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from cluster.api import quantity
from cluster.api.shutdown_settings import SHUTDOWN_FIELDS, ShutdownPeriod, shutdown_periods
from cluster.base import units
from cluster.base.errors import UsageError

MEMORY, STORAGE = "memory", "ephemeral-storage"
SIGNALS = {"memory.available": MEMORY, "nodefs.available": STORAGE, "imagefs.available": STORAGE}
"""A node has one disk, so the last two signals have the same value."""
_NO_INODES, _NO_PIDS = "inodes never run out here", "process ids never run out here"
_NO_CONTAINER_FS = "a kubelet replaces it by that of nodefs"
_IDLE_SIGNALS = {
    "nodefs.inodesFree": _NO_INODES,
    "imagefs.inodesFree": _NO_INODES,
    "pid.available": _NO_PIDS,
    "containerfs.available": _NO_CONTAINER_FS,
    "containerfs.inodesFree": _NO_CONTAINER_FS,
}
"""The signals that a kubelet accepts and that never fire here, each with the reason."""
_PID = "pid"
_DEFAULT_HARD = {"memory.available": "100Mi", "nodefs.available": "10%", "imagefs.available": "15%"}
_RESERVES = ("systemReserved", "kubeReserved")
_BY_SIGNAL = ("evictionHard", "evictionSoft", "evictionSoftGracePeriod", "evictionMinimumReclaim")
_TRANSITION, _POD_GRACE = "evictionPressureTransitionPeriod", "evictionMaxPodGracePeriod"
_FIELDS = (*_BY_SIGNAL, _TRANSITION, _POD_GRACE, *_RESERVES, *SHUTDOWN_FIELDS)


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
    """None stands for the default, which follows the profile."""
    max_pod_grace: float
    shutdown: tuple[ShutdownPeriod, ...] = ()


def settings_of(stated: Mapping[str, Any], capacity: Mapping[str, str]) -> KubeletSettings:
    """Raises UsageError for what no kubelet, or none with this capacity, could honour."""
    for name in stated:
        if name not in _FIELDS:
            raise UsageError(f"the kubelet has no setting {name!r}", remedy=f"one of {', '.join(_FIELDS)}")
    shutdown = shutdown_periods(stated)
    stated = {field: value for field, value in _without_nulls(stated).items() if field not in SHUTDOWN_FIELDS}
    whole = Counter(quantity.resources(capacity))
    room = _room(stated, whole)
    thresholds = _thresholds(stated, whole, room)
    allocatable = room.copy()
    # Without any setting the whole node stays allocatable, since existing scenarios fill their nodes exactly.
    # A soft threshold takes nothing away, even if its grace period is 0s.
    only_hard = {field: stated[field] for field in stated if field == "evictionHard"}
    for each in _thresholds(only_hard, whole, whole) if stated else ():
        if each.signal != "imagefs.available":
            allocatable[each.resource] -= each.least
            if allocatable[each.resource] <= 0:
                raise UsageError(f"no {each.resource} is left allocatable", remedy="lower the reserves or evictionHard")
    return KubeletSettings(
        room,
        {name: amount for name, amount in allocatable.items() if amount != whole[name]},
        thresholds,
        _seconds(_TRANSITION, stated.get(_TRANSITION, 0)) or None,  # a kubelet cannot tell 0s from an absent field
        _seconds(_POD_GRACE, stated.get(_POD_GRACE, 0)),
        shutdown,
    )


def idle_settings(stated: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yields the path of each valid setting that has no effect, with the reason."""
    stated = _without_nulls(stated)
    hard, soft, graces, reclaims = _by_signal(stated)
    for field, signals in (("evictionHard", hard), ("evictionSoft", soft)):
        for signal in signals:
            if signal in _IDLE_SIGNALS:
                yield f"{field}.{signal}", _IDLE_SIGNALS[signal]
    for signal in sorted(graces.keys() - soft.keys()):
        yield f"evictionSoftGracePeriod.{signal}", "evictionSoft does not have that signal"
    for signal in sorted(reclaims.keys() - {*hard, *soft}):
        yield f"evictionMinimumReclaim.{signal}", "that signal has no threshold"
    for field in _RESERVES:
        if _PID in stated.get(field, {}):
            yield f"{field}.{_PID}", _NO_PIDS


def _without_nulls(stated: Mapping[str, Any]) -> dict[str, Any]:
    return {field: value for field, value in stated.items() if value is not None}


def _by_signal(stated: Mapping[str, Any]) -> list[dict[str, str]]:
    """Returns the entries of the fields in `_BY_SIGNAL`. Only an absent `evictionHard` stands for the defaults."""
    with_defaults = {"evictionHard": _DEFAULT_HARD, **stated}
    return [_entries(with_defaults, field, (*SIGNALS, *_IDLE_SIGNALS)) for field in _BY_SIGNAL]


def _room(stated: Mapping[str, Any], whole: Counter[str]) -> Counter[str]:
    room = whole.copy()
    for field in _RESERVES:
        for name, value in _entries(stated, field, ("cpu", MEMORY, STORAGE, _PID)).items():
            reserved = _amount(f"{field}.{name}", name, value, whole)
            if name == _PID:
                continue
            room[name] -= reserved
            if room[name] <= 0:
                raise UsageError(f"{field} leaves no {name} for pods", remedy="reserve less, or raise `capacity`")
    return room


def _thresholds(stated: Mapping[str, Any], whole: Counter[str], room: Counter[str]) -> tuple[Threshold, ...]:
    hard, soft, graces, reclaims = _by_signal(stated)
    waits = {signal: _seconds(f"evictionSoftGracePeriod.{signal}", value) for signal, value in graces.items()}
    for signal, value in reclaims.items():  # a kubelet also refuses a wrong value that it would not use
        _amount(f"evictionMinimumReclaim.{signal}", signal, value, whole)
    found = []
    for field, values in (("evictionHard", hard), ("evictionSoft", soft)):
        for signal, value in values.items():
            if value in ("0%", "100%"):  # Kubernetes reads both as "switched off"
                continue
            grace = waits.get(signal) if field == "evictionSoft" else 0.0
            if grace is None:
                text = f"{signal} is in only one of evictionSoft and evictionSoftGracePeriod"
                raise UsageError(text, remedy="give it a threshold and a grace period")
            if signal in _IDLE_SIGNALS:
                _amount(f"{field}.{signal}", signal, value, whole)
                continue
            resource = SIGNALS[signal]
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
    except UsageError, ValueError:
        amount = -1
    if amount < 0:
        raise UsageError(f"{path} cannot be {value!r}", remedy="an amount such as 500Mi, or a share such as 10%")
    return amount


def _seconds(path: str, value: object) -> float:
    try:
        return units.parse_duration(str(value))
    except UsageError:
        raise UsageError(f"{path} cannot be {value!r}", remedy="a time such as 30s") from None
