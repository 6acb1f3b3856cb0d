"""When and where faults were in force: windows of time, sides of partitions, and faults as causes of violations."""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from capstan.checkers.checker import Finding
from capstan.checkers.options import Option
from capstan.history.members import cluster_of_client
from capstan.history.record import Operation
from capstan.history.run import AT_ONCE, InjectedFault, Run
from cluster.base.wording import first_few
from cluster.config.cluster_names import in_world

Window = tuple[float, float]

DURING_OPTION = Option(
    "word",
    "count only the time of partitions, of any fault, or all from the first fault on",
    "all",
    ("all", "partition", "fault", "aftermath"),
)
STORE_PREFIX = "store-"
"""The names of store members' hosts begin with it."""


def fault_end(fault: InjectedFault, run: Run) -> float:
    """Returns when the fault was undone, or when later faults had brought all its targets back."""
    if fault.returns and len(fault.returns) == len(fault.targets):
        return max(time for _, time in fault.returns)
    return run.meta.seconds if fault.until is None else fault.until


def hitting(run: Run) -> list[InjectedFault]:
    return [fault for fault in run.strikes if not fault.error and fault.proof != "nothing to hit"]


def lasting(run: Run) -> list[InjectedFault]:
    """Returns the faults that hit something and were in force for a while, unlike a deletion."""
    faults = (fault for fault in hitting(run) if not fault.did("started"))
    return [fault for fault in faults if fault_end(fault, run) - fault.since > AT_ONCE]


def partitions(run: Run) -> list[InjectedFault]:
    """Faults that divided machines into sides."""
    return [s for s in run.strikes if len(s.groups) > 1 and not s.error]


def cuts_of(run: Run) -> list[InjectedFault]:
    """Returns the partitions that let nothing through between their sides."""
    return [fault for fault in partitions(run) if fault.did("cut")]


def counted_windows(run: Run, during: str) -> list[Window]:
    """The time that counts, in order and without overlap. "all" has no ends, as a history alone has no duration."""
    if during == "all":
        return [(-math.inf, math.inf)]
    if during == "aftermath":
        return merge_windows((fault.since, math.inf) for fault in run.strikes if not fault.error)
    chosen = partitions(run) if during == "partition" else [s for s in run.strikes if not s.error]
    # A lying disk is undone by a power cut, which is as much a part of the fault as the lie.
    windows = ((s.since + s.installing, fault_end(s, run) - (0 if s.did("disk lying") else s.healing)) for s in chosen)
    return merge_windows((since, max(since, end)) for since, end in windows)


def without_gaps(windows: list[Window], gaps: list[Window]) -> list[Window]:
    for begins, ends in gaps:
        parts = (part for a, b in windows for part in ((a, min(b, begins)), (max(a, ends), b)))
        windows = [(since, until) for since, until in parts if since < until]
    return windows


def merge_windows(found: Iterable[Window]) -> list[Window]:
    result: list[Window] = []
    for since, end in sorted(found):
        if result and since <= result[-1][1]:
            result[-1] = (result[-1][0], max(end, result[-1][1]))
        else:
            result.append((since, end))
    return result


def in_any_window(time: float, chosen: Sequence[Window]) -> bool:
    return any(since <= time < end for since, end in chosen)


def overlaps(span: Window, chosen: Iterable[Window]) -> bool:
    return any(since < span[1] and span[0] < end for since, end in chosen)


def machine_of(run: Run, name: str) -> str:
    """The machine of a host. `name` may be a machine already."""
    return run.meta.machines.get(name, name)


def side_index(run: Run, cut: InjectedFault, operation: Operation) -> int | None:
    """Returns which of the cut's `groups` the operation's client was with, or None if it was on no side.

    A side that names only a host, such as store-0, does not have the clients on that host's machine."""
    if not operation.site:
        place = cut.place_of(operation.client)
        return place.side if place else None
    site = in_world(cluster_of_client(run, operation.client), operation.site)
    names = {operation.client, site, machine_of(run, site)}
    for index, group in enumerate(cut.groups):
        if not names.isdisjoint(group):
            return index
    return None


def _sides_at_start(run: Run, operation: Operation) -> Iterator[tuple[Sequence[str], int]]:
    """Yields its client's side in each partition during which it began, with the number of that side from 1."""
    for fault in partitions(run):
        if fault.since <= operation.start < fault_end(fault, run):
            if (index := side_index(run, fault, operation)) is not None:
                yield fault.groups[index], index + 1


def side_of(run: Run, operation: Operation) -> str:
    """The side of the partition during which the operation began: "majority" or "minority" of the store's members,
    "side 1" if no side has a majority, "" without a partition or if the client is on no side."""
    return next((side_name(run, group, number) for group, number in _sides_at_start(run, operation)), "")


def is_on_side(run: Run, operation: Operation, side: str) -> bool:
    """Returns whether it began on the side with this name. Each side can also be named by its number."""
    if side in ("majority", "minority"):
        return side_of(run, operation) == side
    return side.startswith("side ") and any(side == f"side {number}" for _, number in _sides_at_start(run, operation))


def side_name(run: Run, group: Sequence[str], number: int) -> str:
    if _has_majority(run, group):
        return "majority"
    is_minority = any(_has_majority(run, side) for fault in partitions(run) for side in fault.groups)
    return "minority" if is_minority else f"side {number}"


def _has_majority(run: Run, group: Sequence[str]) -> bool:
    """Returns whether this side has the machines of most members of the store."""
    members = [machine for host, machine in run.meta.machines.items() if host.startswith(STORE_PREFIX)]
    inside = {machine_of(run, name) for name in group}
    return 2 * sum(machine in inside for machine in members) > len(members)


def faults_affecting(run: Run, name: str, since: float, end: float) -> list[InjectedFault]:
    """Faults on this host or its machine that were in force at some time from `since` to `end`."""
    names = {name, machine_of(run, name)}
    in_force = (s for s in run.strikes if not s.error and s.since <= end and fault_end(s, run) >= since)
    return [fault for fault in in_force if not names.isdisjoint(struck_by([fault]))]


def struck_by(faults: Iterable[InjectedFault]) -> list[str]:
    """Returns the targets of these faults, and the sides of those that have none."""
    return [
        name for fault in faults for group in ([fault.targets] if fault.targets else fault.groups) for name in group
    ]


def explain_faults(run: Run, name: str, since: float, end: float) -> list[str]:
    """A sentence for each fault on this host or machine in that time: "worker-1 was cut off from 5.0 s to 15.0 s"."""
    return [_explain(run, fault, name) for fault in faults_affecting(run, name, since, end)]


def _explain(run: Run, fault: InjectedFault, name: str) -> str:
    words = fault.nature.words_for(fault) or _describe_cut(run, fault, name) or f"was affected by {fault.action}"
    until = "on" if fault.until is None else f"to {fault.until:.1f} s"
    return f"{name} {words} from {fault.since:.1f} s {until} ({fault.name})"


def _describe_cut(run: Run, fault: InjectedFault, name: str) -> str:
    """ "was cut off from master-0, master-2"."""
    if not fault.groups:
        return ""
    names = {name, machine_of(run, name)}
    groups = fault.groups
    if fault.was("ring") and not fault.is_one_way:
        return "received messages only from its neighbours in a ring"
    if fault.was("bridge") and not fault.is_one_way and len(groups) == 3:
        if names & set(groups[1]):
            return "was the only link between two sides"
        groups = (groups[0], groups[2])
    others = [other for group in groups if not names & set(group) for other in group]
    if not others:
        return ""
    return f"was cut off from {first_few(others, 4)}"


MAX_CAUSES = 6
"""Faults that are listed with a violation."""
_LEAST_CUT = 50
"""No check cuts its evidence to fewer operations."""


def _shown_by(run: Run, finding: Finding) -> float:
    """Returns when the last operation ended that shows a violation. It has no known end if only writes show it, which
    the final state lacks, or if its evidence may have been cut off."""
    shown = [run.operations[number] for number in finding.evidence.get("operations", ())]
    is_whole = len(shown) < _LEAST_CUT and any(o.kind != "write" for o in shown)
    return max(o.end for o in shown) if is_whole else math.inf


def add_causes(run: Run, finding: Finding) -> Finding:
    """Returns a violation with the faults on the hosts and machines that it concerns. A fault that began after
    the operations which show the violation cannot be a cause, and is left out."""
    if finding.outcome != "violated" or not run.strikes:
        return finding
    known = {*run.meta.machines, *run.meta.machines.values()} - {o.client for o in run.operations}
    until = _shown_by(run, finding)
    causes = dict.fromkeys(
        _explain(run, fault, name)
        for name in sorted(known.intersection(finding.hosts))
        for fault in faults_affecting(run, name, -math.inf, until)
        if (name, fault.id) not in finding.explained
    )
    new = [sentence for sentence in causes if sentence not in finding.because][:MAX_CAUSES]
    return replace(finding, because=(*(finding.because or (finding.summary,)), *new)) if new else finding
