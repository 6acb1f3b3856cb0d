"""Decides whether the requests to applications could have met the cuts of a run.

A request could *meet* a cut if it was open while the cut lasted, and the cut lay between its client and a pod behind
the address that the client dials, or between a pod of the application and one that this pod connects to. Whether it
was really routed there does not matter: a Service that keeps requests on their side has passed the test.

A cut that separates no two workers or pods is a cut *of the control plane*. No place for a client would make a request
cross it, and that the application goes on serving is a claim worth testing. It needs only a request while it lasts.

So with nginx on worker-0 and worker-1 and the client on worker-2, `worker-0 | rest` is met, `worker-0 | worker-1` is
not, and `masters | workers` is a cut of the control plane. The clients of all workloads count together, because a
workload that is spared on purpose may be compared with one that is not. But a client whose site no check counts is left
out: its requests can fail without any verdict noticing.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from functools import cached_property
from typing import Literal, NamedTuple

from capstan.checkers.application import Application
from capstan.checkers.clients.final_readers import some_names
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.fault_windows import cuts_of, fault_end, hitting, is_on_side, overlaps, side_index
from capstan.checkers.inventory import SeenPod
from capstan.checkers.reach import is_among
from capstan.checkers.validity.chances import span_of
from capstan.checkers.validity.fairness import HEALED_AT_ONCE
from capstan.checkers.validity.gaps import Gap, GapKey, gap
from capstan.checkers.validity.partition_sides import asks_pods, is_isolation, side_of_client
from capstan.checkers.validity.subjects import Subjects
from capstan.history.members import cluster_of_client
from capstan.history.record import CLIENT_OFF, FINAL_MODE, Operation
from capstan.history.run import AT_ONCE, InjectedFault, Run
from cluster.config.cluster_names import HUB, cluster_of, in_world, is_worker
from cluster.faults.rules import OUTSIDE, POD

Meeting = Literal["met", "control plane", "too brief", "no request", "on no side", "on one side", "uncounted"]
"""How the requests stood to a cut. The last three say where their clients were when none could have met it. With
"uncounted", only those had to cross it whose sites no check counts."""
_REMEDIES: dict[Meeting, str] = {
    "too brief": HEALED_AT_ONCE,
    "no request": "no client asked while it lasted; let it last longer, or raise the workload's `rate`",
    "on no side": (
        "the clients were on none of its sides, and so reached all; put them on one with `at`, or leave `at` out, "
        "or write `rest` for a side"
    ),
    "on one side": (
        "it lay between no client and a pod of {application}, which ran on {nodes}; put clients across the cut "
        "with `at: every side`, or cut off a node of these pods"
    ),
    "uncounted": (
        "it lay between no client that a check counts and a pod of {application}, which ran on {nodes}; cut off a "
        "node of these pods, or add a check whose `site` is the other side"
    ),
}
_KEYS: dict[Meeting, GapKey] = {"too brief": "weak-fault", "no request": "few-requests"}


class _End(NamedTuple):
    """A client or a pod as the rules of a cut see it."""

    name: str
    machine: str


@dataclass(frozen=True, slots=True)
class _Cut:
    fault: InjectedFault
    meeting: Meeting

    @property
    def has_tested(self) -> bool:
        return self.meeting in ("met", "control plane")

    def remedy(self, application: Application) -> str:
        nodes = some_names(sorted(application.nodes)) if application.nodes else "no node"
        return _REMEDIES[self.meeting].format(application=application.title, nodes=nodes)


class Cuts:
    """The cuts of one run, each with whether a request could have met it.

    `sites` has that option of each of the scenario's checks of availability, where "" counts all clients."""

    def __init__(self, run: Run, subjects: Subjects, sites: Sequence[str] = ()) -> None:
        self._run = run
        self._subjects = subjects
        self._sites = sites

    def missing(self, application: Application, site: str) -> Gap | None:
        """Returns a gap if no request could have met any cut of one entry. A drawn one may miss beside others."""
        unmet = self._unmet(site)
        missed = {cut.fault.id for cut in unmet}
        met = {cut.fault.place for cut in self._cuts if cut.fault.id not in missed}
        has_others = any(fault.id not in missed for fault in hitting(self._run))
        for cut in unmet:
            if cut.fault.place not in met and not (cut.fault.may_miss and has_others):
                why = f"no request could have met `{cut.fault.name}`: {cut.remedy(application)}"
                return gap(_KEYS.get(cut.meeting, "cut-not-met"), why, fault=cut.fault.name)
        return None

    def remedy(self, fault: InjectedFault) -> str:
        """Returns why no request could have met this fault and what to do, or "" unless it is such a cut."""
        cuts = self._cuts if self._run.meta.asks_pods else []
        unmet = (cut for cut in cuts if cut.fault.id == fault.id and not cut.has_tested)
        return next((cut.remedy(self._application) for cut in unmet), "")

    @property
    def only_of_control_plane(self) -> bool:
        return bool(self._cuts) and all(cut.meeting == "control plane" for cut in self._cuts)

    def _unmet(self, site: str) -> list[_Cut]:
        """A check of the `minority` asks whether that side serves by itself, for which no request has to leave it."""
        counted = (self._as_counted(cut, {site, *self._sites}) for cut in self._cuts)
        unmet = [cut for cut in counted if not cut.has_tested]
        return [cut for cut in unmet if site != "minority" or cut.meeting not in ("on one side", "uncounted")]

    def _as_counted(self, cut: _Cut, sites: set[str]) -> _Cut:
        """Returns the cut as the clients at these sites have met it."""
        if cut.meeting != "met" or "" in sites:
            return cut
        counted = [o for o in self._clients(cut.fault) if self._is_at(o, cut.fault, sites)]
        if self._meeting(cut.fault, counted) in ("met", "control plane"):
            return cut
        return replace(cut, meeting="uncounted")

    def _is_at(self, client: Operation, cut: InjectedFault, sites: set[str]) -> bool:
        in_cut = replace(client, start=cut.since)
        return any(fnmatchcase(client.site, site) or is_on_side(self._run, in_cut, site) for site in sites)

    @cached_property
    def _cuts(self) -> list[_Cut]:
        return [_Cut(fault, self._meeting(fault, self._clients(fault))) for fault in cuts_of(self._run)]

    @cached_property
    def _application(self) -> Application:
        """The application that all workloads ask together."""
        application = self._subjects.application().application
        assert application is not None
        return application

    @cached_property
    def _operations(self) -> list[Operation]:
        sent = (o for o in self._run.operations if o.mode != FINAL_MODE and o.error != CLIENT_OFF)
        return [o for o in sent if asks_pods(self._run, o)]

    def _clients(self, cut: InjectedFault) -> list[Operation]:
        """Returns one operation during the cut for each workload, site and side."""
        window = [(cut.since, fault_end(cut, self._run))]
        during = (o for o in self._operations if overlaps(span_of(o), window))
        return list({(workload_of(o), o.site or side_index(self._run, cut, o)): o for o in during}.values())

    def _meeting(self, cut: InjectedFault, clients: Sequence[Operation]) -> Meeting:
        end = fault_end(cut, self._run)
        if cut.healed_at_once or end - cut.since < AT_ONCE:
            return "too brief"
        if not clients:
            return "no request"
        if cut.was("by kind of message") and not _stops_tcp(cut):
            return "control plane"
        pods = [pod for pod in self._application.members if pod.since < end and pod.until > cut.since]
        if any(_are_apart(cut, one, other) for one, other in self._ways(cut, clients, pods)):
            return "met"
        if not _divides_workers(cut, {pod.cluster for pod in self._application.members}):
            return "control plane"
        return "on one side" if any(side_of_client(self._run, cut, o) for o in clients) else "on no side"

    def _ways(
        self, cut: InjectedFault, clients: Sequence[Operation], pods: Sequence[SeenPod]
    ) -> Iterator[tuple[_End, _End]]:
        """Yields both ends of each connection that a request of these clients may need."""
        ends = {pod.name: _End(POD + pod.name, pod.node) for pod in pods}
        for client in clients:
            machine = in_world(cluster_of_client(self._run, client.client), client.site) or OUTSIDE
            place = cut.place_of(client.client)
            start = _End(place.beside, place.machine) if place and place.machine else _End(machine, machine)
            for pod in self._dialled.get(("", workload_of(client))) or ends:
                if pod in ends:
                    yield start, ends[pod]
        for name, source in ends.items():
            # If not all connections were seen, any pod may have had one to any other.
            for pod in ends if self._application.unseen else self._dialled.get((name, ""), ()):
                if pod in ends:
                    yield source, ends[pod]

    @cached_property
    def _dialled(self) -> dict[tuple[str, str], set[str]]:
        """The pods to which connections may lead, by the pod or else by the workload that has opened them."""
        behind: dict[str, set[str]] = {"": set()}
        found: dict[tuple[str, str], set[str]] = {}
        for contact in self._run.contacts:
            if contact.service not in behind:
                behind[contact.service] = {pod.name for pod in self._subjects.inventory.behind(contact.service)}
            found.setdefault((contact.source, contact.workload), set()).update(behind[contact.service], [contact.pod])
        return found


def _stops_tcp(cut: InjectedFault) -> bool:
    return any(link.hit and link.dst.startswith("tcp:") for link in cut.links)


def _are_apart(cut: InjectedFault, one: _End, other: _End) -> bool:
    """A connection needs both directions. A cut between machines spares what is within one."""
    if one == other:
        return False
    if one.name == OUTSIDE and cut.directions is None and is_isolation(cut):
        return not set(other).isdisjoint(cut.targets)  # earlier releases did not record that an isolation covers it
    for effect in cut.effects_of("cut"):
        for sender, receiver in ((one, other), (other, one)):
            is_named = sender.name in effect.targets or receiver.name in effect.receivers
            if sender.machine == receiver.machine and not is_named:
                continue
            if is_among(effect.targets, *sender) and is_among(effect.receivers, *receiver):
                return True
    return False


def _divides_workers(cut: InjectedFault, clusters: set[str]) -> bool:
    """Returns whether it separates two workers or pods. If it cuts a federation's hub off, which is a control plane
    too, only those count that are in the application's `clusters`."""
    names_hub = any(cluster_of(name) == HUB for group in cut.groups for name in group)

    def counts(name: str) -> bool:
        is_of_pods = name.startswith(POD) or is_worker(name)
        return is_of_pods and (not names_hub or cluster_of(name) in clusters)

    return any(any(map(counts, each.targets)) and any(map(counts, each.receivers)) for each in cut.effects_of("cut"))
