"""Finds the work of a federation's hub."""

from collections.abc import Iterator

from capstan.checkers.object_checks import Object, ObjectCache
from capstan.checkers.work.aftermath import Aftermath
from capstan.federation.checkers.losses import separates, stops
from capstan.federation.checkers.state import targets_of
from cluster.api import meta
from cluster.config.cluster_names import HUB
from cluster.federation.api import names


def _updates(seen: Aftermath, kind: str) -> Iterator[tuple[Object, Object]]:
    """Yields each object of this kind that has changed, before and after."""
    for event, before in ObjectCache().follow(seen.run, kind):
        if before is not None and seen.has(event.time):
            yield before, event.object


def judged_a_member(seen: Aftermath) -> bool:
    return any(_readiness(before) != _readiness(after) for before, after in _updates(seen, names.CLUSTER))


def _readiness(cluster: Object) -> object:
    return (meta.condition(cluster, "Ready") or {}).get("status")


def evicted(seen: Aftermath) -> bool:
    for before, after in _updates(seen, names.BINDING):
        tasks = after["spec"].get("gracefulEvictionTasks") or ()
        if any(task["fromCluster"] in targets_of(before) for task in tasks):
            return True
    return False


def changed_a_work(seen: Aftermath) -> bool:
    if any(event.type != "MODIFIED" for event in seen.events(names.WORK)):
        return True
    return any(before["spec"] != after["spec"] for before, after in _updates(seen, names.WORK))


def lost_all_members(seen: Aftermath) -> bool:
    run = seen.run
    for fault in run.strikes if run.members else ():
        if stops(run, fault, HUB) or all(separates(run, fault, name) for name in run.members):
            return True
    return False
