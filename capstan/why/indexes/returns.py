"""Finds when a fault has ended for single targets, such as the one of three nodes that was powered on again.

A fault's own record has only the time at which it was healed as a whole. The rest is in what its targets have done."""

import math
from collections.abc import Iterator, Sequence

from capstan.history.fault_table import NATURES
from capstan.why.evidence import Fault
from capstan.why.indexes.changes import ChangeIndex, Write
from capstan.why.indexes.processes import Processes
from capstan.why.obstacles import BRIEF
from cluster.faults.rules import POD

CORDON = "node.kubernetes.io/unschedulable"


def with_returns(faults: Sequence[Fault], processes: Processes, changes: ChangeIndex) -> list[Fault]:
    found = []
    for fault in faults:
        returns = dict([*_of_hosts(fault, processes), *_of_pods(fault, faults), *_of_nodes(fault, changes)])
        healing = math.inf if fault.until is None else fault.until - BRIEF
        found.append(fault.ended_for({name: time for name, time in returns.items() if time < healing}))
    return found


def _of_hosts(fault: Fault, processes: Processes) -> Iterator[tuple[str, float]]:
    """A machine has its power back when the first of its hosts boots."""
    held = fault.held
    is_pause = any(hold.kind == "stopped" for hold in fault.holds)
    hosts = [host for host in processes.machines if host in held] if fault.holds else []
    back = {host: _next_run(processes, host, fault.since, is_pause=is_pause) for host in hosts}
    yield from back.items()
    for machine in held.intersection(processes.machines[host] for host in hosts):
        yield machine, min(time for host, time in back.items() if processes.machines[host] == machine)


def _next_run(processes: Processes, host: str, since: float, *, is_pause: bool) -> float:
    """A pause may outlast its process, and then stops the next one at its boot."""
    downtimes = [each for each in processes.downtimes(host, since, math.inf) if is_pause or not each.is_pause]
    end = downtimes.pop().until if downtimes else math.inf
    while is_pause and downtimes and downtimes[-1].since <= end:
        end = downtimes.pop().until
    return end


def _of_pods(fault: Fault, faults: Sequence[Fault]) -> Iterator[tuple[str, float]]:
    pods = [name for name in fault.held if name.startswith(POD)]
    for pod in pods:
        later = (each for each in faults if each.since > fault.since and each.action in NATURES[fault.action].ended_by)
        ends = (each for each in later if any(pod in effect.targets for effect in each.effects))
        yield pod, min((each.since for each in ends if each.containers in ((), fault.containers)), default=math.inf)


def _of_nodes(fault: Fault, changes: ChangeIndex) -> Iterator[tuple[str, float]]:
    for effect in fault.effects:
        reopening = {"cordoned": _uncordon, "tainted": _untaint}.get(effect.kind)
        for node in effect.targets if reopening else ():
            if reopening and (write := reopening(changes, f"Node/{node}", fault.since)):
                yield node, write.time


def _uncordon(changes: ChangeIndex, node: str, since: float) -> Write | None:
    """A write does not record the new value. The first one is the fault's own, unless the node was cordoned already."""
    writes = [write for write in _of_user(changes, node, since) if write.touches(("spec",))]
    if writes and CORDON not in _taints_before(changes, writes[0]):
        del writes[0]
    return next(iter(writes), None)


def _untaint(changes: ChangeIndex, node: str, since: float) -> Write | None:
    own = first_tainting(changes, node, since)
    if own is None:
        return None
    key = added_taints(changes, own)[0]
    count = own.change.aspects["taints"].count(key)
    later = (write for write in changes.by_subject[node] if write.change.revision > own.change.revision)
    return next(
        (each for each in later if each.touches(("taints",)) and each.change.aspects["taints"].count(key) < count), None
    )


def first_tainting(changes: ChangeIndex, node: str, since: float) -> Write | None:
    """Returns the write with which a fault of that time has added its taint."""
    return next((write for write in _of_user(changes, node, since) if added_taints(changes, write)), None)


def added_taints(changes: ChangeIndex, write: Write) -> list[str]:
    before, after = _taints_before(changes, write), write.change.aspects.get("taints", ())
    return [key for key in after if after.count(key) > before.count(key)]


def _taints_before(changes: ChangeIndex, write: Write) -> Sequence[str]:
    earlier = changes.last(write.change.subject, write.change.revision - 1, "taints")
    return earlier.change.aspects["taints"] if earlier else ()


def _of_user(changes: ChangeIndex, node: str, since: float) -> Iterator[Write]:
    writes = changes.by_subject.get(node, ())
    return (write for write in writes if write.time >= since and write.change.by in ("user", "unknown"))
