"""Collects the connections of a run from the data path, real or simulated, and says which were those of clients."""

import math
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster.api import meta, views
from cluster.config.cluster_names import HUB, in_world
from cluster.faults.rules import OUTSIDE

if TYPE_CHECKING:
    from capstan.history.run import Contact, ObjectEvent
    from capstan.scenario.model import Workload
    from cluster.topology import ClusterPaths

Book = Mapping[str, Any]
"""What a data path has noted, as nodes/network/datapath/contacts.py writes it."""


class ContactRecorder:
    """Gathers the contacts of one run. `contacts`, `traced` and `untraced` are those of the `Run` after `collect`."""

    def __init__(self) -> None:
        self.simulated: list[Callable[[], Book]] = []
        """Each simulated data path adds the function that returns its book."""
        self.contacts: tuple[Contact, ...] = ()
        self.traced = False
        self.untraced = ""
        self._dialled: dict[tuple[str, str, str], None] = {}
        self._in_pods: dict[tuple[str, str], Contact] = {}

    def dials(self, workload: Workload, site: str, ip: str, port: int) -> None:
        """Notes an address to which a client in the run's own process connects from the machine `site`, if any."""
        machine = in_world(workload.cluster or HUB, site) if site else OUTSIDE
        self._dialled[workload.name or workload.type, machine, f"{ip}:{port}"] = None

    def runs_in(self, workload: Workload, pod: str, now: float) -> None:
        """Notes that a client runs in a pod. Its connections are then those of that pod."""
        from capstan.history.run import Contact

        label, pod = workload.name or workload.type, in_world(workload.cluster or HUB, pod)
        known = self._in_pods.get((label, pod)) or Contact("", label, "", pod, "", now, now)
        self._in_pods[label, pod] = replace(known, until=now)

    async def begin(self, folders: ClusterPaths | None) -> None:
        """Has the data path of a cluster that is up forget all but the connections that are open."""
        await _ask(folders, "forget-contacts")

    async def collect(
        self, folders: ClusterPaths | None, now: Callable[[], float], pods: Mapping[str, Iterable[ObjectEvent]]
    ) -> None:
        """Reads the books of the data paths. `now` returns the run's time, and `pods` has each cluster's events."""
        books = [book() for book in self.simulated]
        if (real := await _ask(folders, "contacts")) is not None:
            self.untraced = _why_incomplete(real)
            books += [real] if real else []
        found = [each for book in books for each in contacts_in(book, self._dialled, now())]
        self.contacts = (*self._in_pods.values(), *_merged(without_vanished_pods(found, pods if found else {})))
        self.traced = True


async def contacts_so_far(folders: ClusterPaths | None, workload: str) -> list[Contact]:
    """Returns the ways that the programs of a workload have taken until now. Their times mean nothing."""
    book = await _ask(folders, "contacts")
    return [each for each in contacts_in(book, (), 0.0) if each.workload == workload] if book else []


async def _ask(folders: ClusterPaths | None, op: str) -> Book | None:
    """Returns the answer of the real data path, which is empty if it gave none, or None if the cluster has none."""
    if folders is None:
        return None
    from cluster.proc.layout import NETWORK_SOCKET  # slow imports that a simulated run does not need
    from cluster.proc.network.client import ask, has_started

    path = Path(folders.container_socket).with_name(NETWORK_SOCKET)
    return await ask(path, op) if has_started(path) else None


def _why_incomplete(book: Book) -> str:
    if not book:
        return "the data path did not list its connections"
    return "there were more connections than the data path can remember" if book["ranOver"] else str(book["unreached"])


def contacts_in(book: Book, dialled: Iterable[tuple[str, str, str]], now: float) -> Iterator[Contact]:
    """Yields the ways of pods and of the run's clients. Those of kubelets and of the user's shell are left out."""
    from capstan.history.run import Contact

    workloads: dict[tuple[str, str], dict[str, None]] = {}
    for workload, machine, address in (*dialled, *book["clients"]):
        workloads.setdefault((machine, address), {})[workload] = None
    for machine, source, address, service, pod, first, last in book["ways"]:
        for workload in [""] if source else workloads.get((machine, address), ()):
            yield Contact(source, workload, service, pod, address, max(0.0, now - first), max(0.0, now - last))


def without_vanished_pods(
    contacts: Iterable[Contact], events: Mapping[str, Iterable[ObjectEvent]]
) -> Iterator[Contact]:
    """Yields the contacts, with no pod from the time at which the pod had lost the address that was dialled.

    A data path knows the last pod that had an address, but not that it has gone. `events` has those of each cluster."""
    ends = _ends_of_addresses(events)
    for each in contacts:
        end = ends.get((each.pod, each.address.rpartition(":")[0]), math.inf)
        if each.service or each.until <= end:
            yield each
            continue
        if each.since <= end:
            yield replace(each, until=end)
        yield replace(each, pod="", since=max(each.since, end))


def _ends_of_addresses(events: Mapping[str, Iterable[ObjectEvent]]) -> dict[tuple[str, str], float]:
    """Returns the time from which a pod no longer had an address, by the pod's name and the address."""
    ends: dict[tuple[str, str], float] = {}
    current: dict[str, str] = {}
    for cluster, event in ((cluster, e) for cluster, own in events.items() for e in own if e.observer == "observer"):
        pod = in_world(cluster, meta.key_of(event.object))
        ip = "" if event.type == "DELETED" else views.pod_ip(event.object)
        if (before := current.get(pod, "")) and before != ip:
            ends[pod, before] = event.time
        ends.pop((pod, ip), None)
        current[pod] = ip
    return ends


def _merged(contacts: Iterable[Contact]) -> Iterable[Contact]:
    """Returns one contact for each way. The clients of a workload may have taken it from several machines."""
    found: dict[Contact, Contact] = {}
    for each in contacts:
        way = replace(each, since=0.0, until=0.0)
        known = found.get(way, each)
        found[way] = replace(each, since=min(known.since, each.since), until=max(known.until, each.until))
    return found.values()
