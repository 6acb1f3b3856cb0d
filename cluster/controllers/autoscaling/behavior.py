"""How fast an autoscaler may change the number of pods: stabilization windows, policies, minimum and maximum
(Kubernetes: pkg/controller/podautoscaler/horizontal.go)."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from cluster.controllers.plan import Object

GROWTH_FACTOR, GROWTH_LEAST = 2, 4
"""Without `behavior`, one step leads to at most twice the pods, or to 4."""
IN_RANGE = ("DesiredWithinRange", "the desired count is within the acceptable range")
TOO_FAST_UP = ("ScaleUpLimit", "the desired replica count is increasing faster than the maximum scale rate")
TOO_FAST_DOWN = ("ScaleDownLimit", "the desired replica count is decreasing faster than the maximum scale rate")
TOO_MANY = ("TooManyReplicas", "the desired replica count is more than the maximum replica count")
TOO_FEW = ("TooFewReplicas", "the desired replica count is less than the minimum replica count")
READY = ("ReadyForNewScale", "recommended size matches current size")
HELD_UP = (
    "ScaleUpStabilized",
    "recent recommendations were lower than current one, applying the lowest recent recommendation",
)
HELD_DOWN = (
    "ScaleDownStabilized",
    "recent recommendations were higher than current one, applying the highest recent recommendation",
)


@dataclass(slots=True)
class History:
    """What was recommended and done for one autoscaler: (monotonic time, number) each. `changes`: pods added, or
    removed if negative."""

    recommended: list[tuple[float, int]] = field(default_factory=list)
    changes: list[tuple[float, int]] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Bounds:
    """`window`: seconds for which a recommendation to keep more pods counts, unless `behavior` names its own."""

    current: int
    least: int
    most: int
    window: float


@dataclass(frozen=True, slots=True)
class Decision:
    """`able` and `limited`: reason and message of the conditions AbleToScale and ScalingLimited."""

    replicas: int
    able: tuple[str, str]
    limited: tuple[str, str]
    is_limited: bool


def decide(history: History, behavior: Object | None, bounds: Bounds, wanted: int, now: float) -> Decision:
    """The number of pods for a recommendation, which is added to the history."""
    up = (behavior or {}).get("scaleUp") or {}
    down = (behavior or {}).get("scaleDown") or {}
    windows = (_seconds(up, 0.0), _seconds(down, bounds.window))
    steady, reason = _stabilize(history, None if behavior is None else bounds.current, wanted, windows, now)
    history.recommended = [entry for entry in history.recommended if entry[0] >= now - max(windows)]
    history.recommended.append((now, wanted))
    if behavior is None:
        replicas, limited = _limit_by_rules(bounds, steady)
    else:
        replicas, limited = _limit_by_policies(history, up, down, bounds, steady, now)
    return Decision(replicas, READY if steady == wanted else reason, limited, replicas != steady)


def record_change(history: History, behavior: Object | None, change: int, now: float) -> None:
    """Only policies need it."""
    periods = [
        policy["periodSeconds"]
        for rules in (behavior or {}).values()
        if isinstance(rules, Mapping)
        for policy in rules.get("policies") or ()
    ]
    history.changes = [entry for entry in history.changes if entry[0] >= now - max(periods, default=0)]
    if periods:
        history.changes.append((now, change))


def _seconds(rules: Mapping[str, Any], otherwise: float) -> float:
    given = rules.get("stabilizationWindowSeconds")
    return otherwise if given is None else float(given)


def _stabilize(
    history: History, current: int | None, wanted: int, windows: tuple[float, float], now: float
) -> tuple[int, tuple[str, str]]:
    """Grow no further than the lowest recommendation of the first window, shrink no further than the highest of the
    second. `current` None: there is no `behavior`, and the highest of the second window counts."""
    lowest = min([wanted, *(count for at, count in history.recommended if at > now - windows[0])])
    highest = max([wanted, *(count for at, count in history.recommended if at > now - windows[1])])
    if current is None:
        return highest, HELD_DOWN
    return min(max(current, lowest), highest), HELD_UP if wanted >= current else HELD_DOWN


def _limit_by_rules(bounds: Bounds, wanted: int) -> tuple[int, tuple[str, str]]:
    fastest = max(GROWTH_FACTOR * bounds.current, GROWTH_LEAST)
    most, reason = (fastest, TOO_FAST_UP) if bounds.most > fastest else (bounds.most, TOO_MANY)
    if wanted < bounds.least:
        return bounds.least, TOO_FEW
    return (most, reason) if wanted > most else (wanted, IN_RANGE)


def _limit_by_policies(
    history: History, up: Object, down: Object, bounds: Bounds, wanted: int, now: float
) -> tuple[int, tuple[str, str]]:
    current = bounds.current
    if wanted > current:
        fastest = max(_reachable(history, up, current, now, 1), current)
        most, reason = (fastest, TOO_FAST_UP) if bounds.most > fastest else (bounds.most, TOO_MANY)
        if wanted > most:
            return most, reason
    elif wanted < current:
        fastest = min(_reachable(history, down, current, now, -1), current)
        least, reason = (fastest, TOO_FAST_DOWN) if bounds.least < fastest else (bounds.least, TOO_FEW)
        if wanted < least:
            return least, reason
    return wanted, IN_RANGE


def _reachable(history: History, rules: Object, current: int, now: float, sign: int) -> int:
    """The number of pods that the policies allow now. Each counts from the number at the start of its period."""
    select, policies = rules.get("selectPolicy") or "Max", rules.get("policies") or ()
    if select == "Disabled" or not policies:
        return current
    allowed = [_allowed(policy, current - _changed(history.changes, policy, now), sign) for policy in policies]
    return max(allowed) if (select == "Max") == (sign > 0) else min(allowed)


def _changed(changes: Sequence[tuple[float, int]], policy: Object, now: float) -> int:
    return sum(change for at, change in changes if at > now - policy["periodSeconds"])


def _allowed(policy: Object, start: int, sign: int) -> int:
    value = int(policy["value"])
    if policy["type"] == "Pods":
        return start + sign * value
    return math.ceil(start * (1 + value / 100)) if sign > 0 else int(start * (1 - value / 100))
