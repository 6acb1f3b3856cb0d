"""The NoExecute taints that the nodes of a run had, and for how long a pod tolerates them."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from capstan.checkers.object_checks import Object, observer_events
from capstan.history.run import Run
from cluster.api import meta, views


@dataclass(slots=True)
class TaintPeriod:
    """A time in which a node had the same NoExecute taints, and at least one."""

    taints: Sequence[views.Taint]
    since: float
    until: float = math.inf
    ends_with_node: bool = False


def taint_periods(run: Run) -> dict[str, list[TaintPeriod]]:
    """Returns the periods of each node, in their order."""
    found: dict[str, list[TaintPeriod]] = {}
    current: dict[str, TaintPeriod] = {}
    for event in observer_events(run, "Node"):
        name, is_deleted = meta.name_of(event.object), event.type == "DELETED"
        taints = [taint for taint in views.taints(event.object) if taint.get("effect") == "NoExecute"]
        if name in current and (is_deleted or current[name].taints != taints):
            ended = current.pop(name)
            ended.until, ended.ends_with_node = event.time, is_deleted
        if taints and not is_deleted and name not in current:
            current[name] = TaintPeriod(taints, event.time)
            found.setdefault(name, []).append(current[name])
    return found


def tolerated_seconds(taints: Iterable[views.Taint], tolerations: Sequence[views.Toleration]) -> float:
    """Returns how long a pod may stay, which may be for ever. For each taint the first matching toleration counts.

    The controller's own function is not used, since a check could not find a mistake that it shares."""
    shortest = math.inf
    for taint in taints:
        first = next((toleration for toleration in tolerations if views.tolerates(toleration, taint)), None)
        if first is None:
            return 0.0
        if first.get("tolerationSeconds") is not None:
            shortest = min(shortest, max(0.0, first["tolerationSeconds"]))
    return shortest


def is_evicted_by_taint(pod: Object) -> bool:
    """The Event TaintManagerEviction would not tell, because a cancelled eviction has one too."""
    target = meta.condition(pod, "DisruptionTarget") or {}
    return target.get("status") == "True" and target.get("reason") == "DeletionByTaintManager"


def earliest_time(run: Run, seen: float) -> float:
    """Returns since when a state may have existed. What is there before the timeline may be older than the run."""
    phases = run.meta.phases
    if "timeline" in phases and seen <= phases["timeline"][0]:
        return -math.inf
    return seen
