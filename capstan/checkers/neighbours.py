"""Finds, by the observed objects, the pods that a stress in another pod of their node has harmed."""

from collections.abc import Iterable, Iterator, Sequence

from capstan.checkers.fault_windows import fault_end
from capstan.checkers.inventory import Inventory, Object, SeenPod
from capstan.history.run import EVENT_SPOOLING, InjectedFault, ObjectEvent, Run
from cluster.api import meta, quantity
from cluster.config.cluster_names import HUB, split
from cluster.faults.rules import POD

_REPORTED_WITHIN = 5.0
"""Seconds after a stress in which a pod's status may still show its harm."""


def harmed_by_stress(run: Run, pods: Iterable[SeenPod], fault: InjectedFault) -> Iterator[SeenPod]:
    """Yields those that were left without a free core, or were OOM-killed or evicted while it lasted."""
    if not fault.did("strained"):
        return
    hogs, until = [pod for pod in Inventory(run).pods if POD + pod.name in fault.targets], fault_end(fault, run)
    takes_bytes = fault.args.get("memory") or fault.args.get("disk")
    for pod in pods:
        beside = [hog for hog in hogs if pod.was_on((hog.node,), fault.since, until)]
        if not beside:
            continue
        was_ended = takes_bytes and _was_ended(run, pod, fault.since, until + _REPORTED_WITHIN)
        if was_ended or _leave_no_core(run, beside, fault.args.get("cpu", 0)):
            yield pod


def _leave_no_core(run: Run, hogs: Sequence[SeenPod], cores: float) -> bool:
    if not cores or run.meta.runtime:  # real containers share all cores of this machine
        return False
    taken = 0.0
    for hog in hogs:
        limits = (each.get("resources", {}).get("limits", {}).get("cpu") for each in hog.object["spec"]["containers"])
        taken += min(cores, max(float(quantity.parse(limit)) if limit else cores for limit in limits))
    name = split(hogs[0].node)[1]
    nodes = (event.object for event in _events(run, hogs[0].cluster, "Node") if meta.name_of(event.object) == name)
    sizes = (node.get("status", {}).get("capacity", {}).get("cpu") for node in nodes)
    return any(float(quantity.parse(size)) - taken < 1 for size in sizes if size)


def _was_ended(run: Run, pod: SeenPod, since: float, until: float) -> bool:
    first_seen: dict[str, float] = {}
    for event in _events(run, pod.cluster, "Pod"):
        if meta.uid_of(event.object) == meta.uid_of(pod.object):
            for end in _ends(event.object.get("status") or {}):
                first_seen.setdefault(end, event.time)
    return any(since <= time <= until for time in first_seen.values())


def _ends(status: Object) -> Iterator[str]:
    """Yields a key for the eviction and for each OOM kill that a pod's status shows."""
    reasons = {each.get("reason") for each in (status, *(status.get("conditions") or ()))}
    if reasons & {"Evicted", "TerminationByKubelet"}:
        yield "Evicted"
    for container in status.get("containerStatuses") or ():
        for state in ("state", "lastState"):
            ended = (container.get(state) or {}).get("terminated") or {}
            if ended.get("reason") == "OOMKilled":
                yield f"{container['name']} {ended.get('finishedAt')}"


def _events(run: Run, cluster: str, kind: str) -> Iterable[ObjectEvent]:
    return EVENT_SPOOLING.select(run.events if cluster == HUB else run.members[cluster].events, (kind,))
