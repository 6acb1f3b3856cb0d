"""Finds the sides of a partition on which a subject had clients, and those on which it had none.

A client is on the side of its machine, and without `at` where the cut has put it (`ClientPlace`). A user's own client
that is on no side counts for the side of each pod that it asked, if its data is judged.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from capstan.checkers.application import Application, without_addons
from capstan.checkers.clients.final_readers import some_names
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.fault_windows import (
    STORE_PREFIX,
    cuts_of,
    fault_end,
    machine_of,
    partitions,
    side_index,
    side_name,
)
from capstan.checkers.validity.gaps import Gap, gap
from capstan.history.effects import Names
from capstan.history.members import cluster_of_client
from capstan.history.record import Operation
from capstan.history.run import InjectedFault, Run
from cluster.config.cluster_names import cluster_of, in_world, split
from cluster.faults.rules import POD

WITHOUT_MACHINE = "which names no machine; write `machine of ...` to cut off the clients there too"


@dataclass(frozen=True, slots=True)
class Sides:
    """The sides of one partition that had clients, and those that lacked them. It has a `gap` unless that is meant."""

    served: tuple[Names, ...]
    unserved: tuple[Names, ...]
    gap: Gap | None = None

    @property
    def sentence(self) -> str:
        if not self.unserved:
            return f"the partition had clients at {listed_sides(self.served)}"
        where = f"on the side of {listed_sides(self.unserved)}" if self.served else "on any of its sides"
        return f"the partition had no clients {where}"


def sides_of(run: Run, application: Application | None, *, judges_data: bool) -> Sides | None:
    """Returns the sides of the partition that the clients covered best, or None if none divides the subject. Without
    an `application`, that is the control plane."""
    cuts = cuts_of(run)
    if not cuts:
        return None
    operations = [o for o in run.operations if asks_pods(run, o) == (application is not None)]
    first = None
    for cut in cuts:
        end = fault_end(cut, run)
        during = [o for o in operations if o.start < end and (o.failure.time if o.failure else o.end) > cut.since]
        if application is None:
            sides = _of_control_plane(run, cut, during)
        else:
            sides = _of_application(run, cut, during, without_addons(application), judges_data)
        if sides is not None and not sides.unserved:
            return sides
        if sides is not None and first is None:
            first = replace(sides, gap=_gap(sides, cut, during, of_pods=application is not None))
    return first


def _gap(sides: Sides, cut: InjectedFault, operations: Sequence[Operation], *, of_pods: bool) -> Gap | None:
    """Returns None if the scenario has placed every client with `at`, or has isolated pods from all clients."""
    unplaced = [o for o in _one_of_each_site(operations) if not o.site]
    isolates = of_pods and is_isolation(cut)  # it deals out none of these clients, and `at` can put none beside a pod
    if not unplaced or (isolates and all(name.startswith(POD) for name in cut.targets)):
        return None
    dealt, needed = Counter(workload_of(o) for o in unplaced if cut.place_of(o.client)), len(cut.groups)
    if not isolates and dealt and max(dealt.values()) < needed:
        return gap("cut-not-met", f"{sides.sentence}; write `clients: {needed}` in the workload", clients=needed)
    return Gap("cut-not-met", f"{sides.sentence}; write `at: every side`")


def place_of_clients(run: Run, operations: Iterable[Operation]) -> str:
    """Returns on which sides of the run's partitions the clients of these operations were, as in "on both sides"."""
    cuts = {fault.groups: fault for fault in partitions(run)}
    if len(cuts) != 1:
        return "during the partitions"
    (cut,) = cuts.values()
    found = {side_of_client(run, cut, o) for o in _one_of_each_site(operations)}
    served = [side for side in cut.groups if side in found]
    if not served:
        return "on neither side"
    if None in found:
        return f"at {listed_sides(served)} and on neither side"
    if len(served) < len(cut.groups):
        return f"on the side of {listed_sides(served)}"
    return "on both sides" if len(served) == 2 else "on all sides"


def why_side_is_empty(run: Run, site: str) -> str:
    """Returns why no client was on the side that this `site` names, if that side has only hosts, or else ""."""
    for cut in cuts_of(run):
        for number, side in enumerate(cut.groups, start=1):
            if site in (side_name(run, side, number), f"side {number}") and has_only_hosts(run, side):
                return f"no client was on the side of {listed_sides([side])}, {WITHOUT_MACHINE}"
    return ""


def is_isolation(cut: InjectedFault) -> bool:
    """It has only its small side as its targets."""
    return cut.targets == cut.groups[0]


def has_only_hosts(run: Run, side: Names) -> bool:
    return bool(side) and all(machine_of(run, name) != name for name in side)


def _of_control_plane(run: Run, cut: InjectedFault, operations: Sequence[Operation]) -> Sides | None:
    clients = _one_of_each_site(operations)
    clusters = {cluster_of_client(run, o.client) for o in clients}
    servers: set[str] = set()
    for host, machine in run.meta.machines.items():
        if cluster_of(host) in clusters and split(host)[1].startswith((STORE_PREFIX, "apiserver-")):
            servers.update((host, machine))
    wanted = [side for side in cut.groups if not servers.isdisjoint(side)]
    if len(wanted) < 2:
        return None
    served = _with_clients(run, cut, clients)
    return Sides(tuple(served), tuple(side for side in wanted if side not in served))


def _with_clients(run: Run, cut: InjectedFault, clients: Sequence[Operation]) -> list[Names]:
    """Returns the sides that have one of these clients, or a watcher."""
    sites = {_site(run, o) for o in clients}
    watchers = {event.watcher for event in run.watches}  # a watcher may make no operation
    sites.update(machine_of(run, watcher) for watcher in watchers)
    places = map(cut.place_of, (*watchers, *(o.client for o in clients)))
    dealt = {cut.groups[place.side] for place in places if place and place.side is not None}
    return [side for side in cut.groups if side in dealt or not sites.isdisjoint(side)]


def _of_application(
    run: Run, cut: InjectedFault, operations: Sequence[Operation], application: Application, judges_data: bool
) -> Sides | None:
    end = fault_end(cut, run)
    of_pod = _sides_of_pods(cut, end, application)
    if len(set(of_pod.values())) < 2:
        return None
    clients = _one_of_each_site(operations)
    found = {side_of_client(run, cut, o) for o in clients}
    on_neither = {workload_of(o) for o in clients if side_of_client(run, cut, o) is None}
    for contact in run.contacts:
        side = of_pod.get(contact.pod)
        if side is None or not contact.workload or contact.since >= end:
            continue
        if not contact.address:  # the client runs in that pod
            found.add(side)
        elif contact.workload in on_neither and judges_data:
            found.add(side)
    unserved = [side for side in cut.groups if side in of_pod.values() and side not in found]
    served = tuple(side for side in cut.groups if side in found)
    return Sides(served, tuple(unserved)) if judges_data else _for_requests(served, unserved, clients)


def _for_requests(served: tuple[Names, ...], unserved: Sequence[Names], clients: Sequence[Operation]) -> Sides | None:
    """A cut has dealt out the clients without `at` as far as they go, and `at` can put none on a side of pods."""
    has_at = any(o.site for o in clients)
    lacking = tuple(side for side in unserved if has_at and not side[0].startswith(POD))
    return Sides(served, lacking) if served or lacking else None


def _sides_of_pods(cut: InjectedFault, end: float, application: Application) -> dict[str, Names]:
    found = {}
    for pod in application.members:
        side = _side_with(cut, POD + pod.name) or _side_with(cut, pod.node)
        if side and pod.since < end and pod.until > cut.since:
            found[pod.name] = side
    return found


def side_of_client(run: Run, cut: InjectedFault, operation: Operation) -> Names | None:
    if (index := side_index(run, cut, operation)) is not None:
        return cut.groups[index]
    # Earlier releases recorded no places. What they isolated lost the connections from outside of the cluster too.
    return cut.groups[1] if is_isolation(cut) and not operation.site and asks_pods(run, operation) else None


def _side_with(cut: InjectedFault, name: str) -> Names | None:
    """A pod that is a side by itself may be listed in another one too."""
    return min((side for side in cut.groups if name in side), key=len, default=None)


def _site(run: Run, operation: Operation) -> str:
    return in_world(cluster_of_client(run, operation.client), operation.site) if operation.site else ""


def _one_of_each_site(operations: Iterable[Operation]) -> list[Operation]:
    """Clients without a site may each be on another side."""
    return list({(workload_of(o), o.site or o.client): o for o in operations}.values())


def asks_pods(run: Run, operation: Operation) -> bool:
    name = operation.workload
    return operation.asks_service or (name in run.meta.own_clients and name not in run.meta.called_hosts)


def listed_sides(sides: Iterable[Names]) -> str:
    return " | ".join(some_names([name.removeprefix(POD).removeprefix("default/") for name in side]) for side in sides)
