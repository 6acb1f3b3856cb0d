"""Hosts over time, from the journal: when each was up, down or paused, and the roles, terms and logs of store
members."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from capstan.history.own_hosts import added_hosts_in
from capstan.history.run import Run
from cluster.config.cluster_names import HUB, cluster_of, in_world, split
from cluster.journal.decisions import own_words
from cluster.journal.decisions.values import DECISION, decision_of
from cluster.journal.records import RAFT, Record
from cluster.journal.timer_notes import TIMER

UP, DOWN, PAUSED = "up", "down", "paused"
_CHANGES: Mapping[str, str] = {"boot": UP, "crash": DOWN, "exit": DOWN, "pause": PAUSED, "resume": UP}
_COMPONENTS = (
    *("store", "apiserver", "controller-manager", "scheduler"),
    *("federation-manager", "federation-agent", "kubelet", "proxy"),
)
_MESSAGES = ("send", "deliver", "drop")


@dataclass(slots=True)
class HostTimeline:
    """Changes of one host. `life`: (time, "up" | "down" | "paused"). `notes`: (time, event, data) of other records.

    Of a store member: `roles`: (time, term, role, leader that it knows), `logs`: (time, term, last, commit, applied,
    snapshot). Of a component that elects a leader with a Lease: `elections`: (time, lease, role, holder). Of an
    apiserver: `cached`: (time, revision up to which its watch cache is complete, Lamport time)."""

    name: str
    machine: str
    life: list[tuple[float, str]] = field(default_factory=list)
    roles: list[tuple[float, int, str, str]] = field(default_factory=list)
    logs: list[tuple[float, int, int, int, int, int]] = field(default_factory=list)
    elections: list[tuple[float, str, str, str]] = field(default_factory=list)
    cached: list[tuple[float, int, int]] = field(default_factory=list)
    notes: list[tuple[float, str, Mapping[str, Any]]] = field(default_factory=list)
    log_terms: list[tuple[float, list[tuple[int, int]]]] = field(default_factory=list)
    """Each change of the terms in a member's log, as (time, [(index of the term's first entry, term)])."""
    added: bool = False
    decisions: list[tuple[float, str, str]] = field(default_factory=list)
    """The time, the sentence and the rule of each decision of a host that the user has `added`."""

    @property
    def component(self) -> str:
        plain = split(self.name)[1]
        head, _, tail = plain.rpartition("-")
        return head if tail.isdigit() else plain

    @property
    def member(self) -> bool:
        """Whether it is a member of the store."""
        return bool(self.roles or self.logs) or self.component == "store"


def host_timelines(run: Run, *, _peers: Iterable[str] = ()) -> list[HostTimeline]:
    """All hosts of the run: store, apiservers, controller managers, schedulers, kubelets, proxies, then clients.

    In a federation they are in this order within each cluster, and the hub comes first. `_peers` are hosts whose
    messages have been taken out of the run."""
    hosts: dict[str, HostTimeline] = {}

    def host(name: str) -> HostTimeline:
        if name not in hosts:
            hosts[name] = HostTimeline(name, run.meta.machines.get(name, name))
        return hosts[name]

    for name in (*run.meta.machines, *_peers):
        host(name)
    for name in added_hosts_in(run.meta):
        host(name).added = True
    for record in sorted(run.records, key=lambda r: r[0]):
        if record[4] in _MESSAGES:
            host(record[2])
            host(record[6])
        elif _is_host(record, run):
            _add_record(host(record[2]), record)
    clusters = {name: number for number, name in enumerate((HUB, *run.members))}
    return sorted(hosts.values(), key=lambda each: (clusters.get(cluster_of(each.name), 0), _order(each)))


def _is_host(record: Record, run: Run) -> bool:
    """False for records of the supervisor, which is not a host."""
    return len(record) == 6 and (record[4] in _CHANGES or record[2] in run.meta.machines)


def _add_record(host: HostTimeline, record: Record) -> None:
    time, event = record[0], record[4]
    data: Mapping[str, Any] = record[5] if isinstance(record[5], Mapping) else {}
    if event in _CHANGES:
        if not host.life or host.life[-1][1] != _CHANGES[event] or event == "boot":
            host.life.append((time, _CHANGES[event]))
    elif event == "role" and type(data.get("term")) is int:
        leader = in_world(cluster_of(host.name), str(data.get("leader", "")))
        host.roles.append((time, data["term"], str(data.get("role", "")), leader))
    elif event == "role":
        host.elections.append((time, str(data.get("name", "")), str(data.get("role", "")), str(data.get("holder", ""))))
    elif event == "log":
        numbers = [data.get(name, 0) for name in ("term", "last", "commit", "applied", "snapshot")]
        if all(type(number) is int for number in numbers):
            host.logs.append((time, *numbers))
            _add_log_terms(host, time, data.get("terms"))
    elif event == "cached" and type(data.get("revision")) is int:
        host.cached.append((time, data["revision"], record[1]))
    elif event not in ("write", RAFT, TIMER):
        _add_note(host, time, event, data)


def _add_note(host: HostTimeline, time: float, event: str, data: Mapping[str, Any]) -> None:
    if event == DECISION and host.added and own_words.is_own(decision := decision_of(data)):
        host.decisions.append((time, own_words.sentence(decision), own_words.as_stated(decision)[0]))
    else:
        host.notes.append((time, event, data))


def _add_log_terms(host: HostTimeline, time: float, terms: Any) -> None:
    if terms is not None and (not host.log_terms or host.log_terms[-1][1] != terms):
        host.log_terms.append((time, terms))


def _order(host: HostTimeline) -> tuple[int, str, int, str]:
    component = host.component
    rank = _COMPONENTS.index(component) if component in _COMPONENTS else len(_COMPONENTS)
    tail = host.name.rpartition("-")[2]
    return (rank, component, int(tail) if tail.isdigit() else 0, host.name)


def leaders_by_term(hosts: Iterable[HostTimeline]) -> list[tuple[int, float, str]]:
    """(term, time of the first record of its leader, leader), in the order of terms. Each cluster of a federation has
    terms of its own."""
    clusters: dict[str, dict[int, tuple[float, str]]] = {}
    for host in hosts:
        for time, term, role, _ in host.roles:
            found = clusters.setdefault(cluster_of(host.name), {})
            if role == "leader" and (term not in found or time < found[term][0]):
                found[term] = (time, host.name)
    return [(term, *found[term]) for found in clusters.values() for term in sorted(found)]
