"""The evidence of a cluster that stands by itself, whose faults are notes of its world (`World.note_fault`)."""

from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from math import inf
from operator import itemgetter
from typing import Any

from capstan.history.absences import with_absences
from capstan.history.fault_record import Eviction
from capstan.history.members import renamed_fault, renamed_record
from capstan.history.restores import Restores
from capstan.history.run import InjectedFault
from capstan.why.evidence import Evidence
from capstan.why.indexes.processes import component_of
from capstan.why.loading import faults_of, notes_of
from cluster.config.cluster_names import HUB, cluster_of, in_world, seen_from
from cluster.config.node_hosts import node_of_host
from cluster.journal.reasons import DOWN, OF_PROCESSES, STRUCK, STRUCK_AGAIN, UNDONE
from cluster.journal.records import Record
from cluster.world.starvation import STARVED

_ENDS = ("heal", "expire")
_REMOVABLE = ("store", "kubelet", "proxy")
_OF_ALL_CLUSTERS = (STARVED, DOWN)
"""The clusters of a federation share one machine and one supervisor."""


def evidence_of_world(
    records: Sequence[Record], machines: Mapping[str, str], now: float, cluster: str = HUB
) -> Evidence:
    """`records` are reasons and notes of faults, under the world's names. The evidence has those of `cluster`."""
    rename = partial(seen_from, cluster)
    faults = [renamed_fault(fault, (), rename) for fault in noted_faults(records)]
    hosts = {host for host in set(map(itemgetter(2), records)) if host and cluster_of(host) == cluster}
    own = [record for record in records if record[2] in hosts or record[4] in _OF_ALL_CLUSTERS]
    if cluster != HUB:
        own = [renamed_record(record, rename) for record in own]
    booted = {record[2] for record in own if record[4] == "boot" and component_of(record[2]) in _REMOVABLE}
    removed = {host: node_of_host(host) for host in sorted(booted - machines.keys())}
    return Evidence(notes_of(own), faults_of(faults), {**machines, **removed}, now, restores=Restores.among(faults))


class _Ends:
    """Knows when faults have ended: by their own program, by `heal`, by their time, or with the cluster."""

    def __init__(self, notes: Iterable[Record]) -> None:
        self._healed: dict[str | None, list[float]] = {}
        self._undone: dict[tuple[str, float], float] = {}
        self._later_rules: dict[tuple[str, float], list[str]] = {}
        for note in notes:
            if note[4] in _ENDS:
                self._healed.setdefault(note[5]["rule"], []).append(note[0])
            elif note[4] == UNDONE:
                self._undone[note[5]["name"], note[5]["since"]] = note[0]
            elif note[4] == STRUCK_AGAIN:
                self._later_rules.setdefault((note[5]["name"], note[5]["since"]), []).extend(note[5]["rules"])

    def installed(self, struck: Mapping[str, Any]) -> tuple[str, ...]:
        """Returns all rules of a fault, also those that it has installed while it lasted."""
        return (*struck["installed"], *self._later_rules.get((struck["name"], struck["since"]), ()))

    def of(self, struck: Mapping[str, Any]) -> float | None:
        since = struck["since"]
        undone = self._undone.get((struck["name"], since), inf)
        if struck.get("is_choice"):
            return None if undone == inf else undone
        ends = [undone, self._next(None, since), self._next(struck["id"], since)]
        # A held fault outlasts its rules, which another fault may have set aside.
        if not struck["repeats"] and not struck.get("is_held"):
            ends.append(max((self._next(rule, since) for rule in struck["rules"]), default=inf))
        return None if min(ends) == inf else min(ends)

    def _next(self, id: str | None, since: float) -> float:
        times = self._healed.get(id, [])
        at = bisect_left(times, since)
        return times[at] if at < len(times) else inf


def noted_faults(records: Sequence[Record]) -> list[InjectedFault]:
    """Returns one fault for each note of a beginning, in the order of their times."""
    events = {STRUCK, STRUCK_AGAIN, UNDONE, *_ENDS, *OF_PROCESSES}
    notes = sorted((record for record in records if record[4] in events), key=itemgetter(0))
    ends = _Ends(notes)
    struck = [note for note in notes if note[4] == STRUCK]
    ids = _ids(struck)
    faults = with_absences([_fault(id, note, ends) for id, note in zip(ids, struck, strict=True)], notes)
    return [_until_return(fault, note) for fault, note in zip(faults, struck, strict=True)]


def _ids(struck: Sequence[Record]) -> list[str]:
    """Returns the IDs that `heal` takes. A fault without one, or whose ID a later fault has got, is numbered."""
    places = {}
    for place, data in enumerate(note[5] for note in struck):
        id = data["id"] or next(iter(data["rules"]), "")
        places[id] = place
    ids = {place: id for id, place in places.items()}
    return [ids.get(place) or f"s{place + 1}" for place in range(len(struck))]


def _fault(id: str, note: Record, ends: _Ends) -> InjectedFault:
    time, data = note[0], note[5]
    fault = InjectedFault(
        id=id,
        action=data["action"],
        name=data["name"],
        text=data["text"],
        place="",
        since=data["since"],
        until=ends.of(data) if data["lasts"] else time,
        planned=data["planned"],
        targets=tuple(data["targets"]),
        args=data["args"],
        rules=tuple(data["rules"]),
        passing_rules=tuple(rule for rule in ends.installed(data) if rule not in data["rules"]),
        directions=data["directions"],
        evictions=tuple(Eviction(*row) for row in data["evictions"]),
        objects=tuple(map(tuple, data["objects"])),
        losses=() if data["ends_containers"] else None,
    )
    return renamed_fault(fault, (), partial(in_world, data.get("cluster", HUB)))


def _until_return(fault: InjectedFault, note: Record) -> InjectedFault:
    """A fault that has stopped its hosts once is over when they run again, and has no part in their later ends."""
    if not fault.absences or fault.rules or note[5]["repeats"]:
        return fault
    own = tuple(absence for absence in fault.absences if absence.since <= note[0])
    returns = [absence.until for absence in own if absence.until is not None]
    is_overruled = fault.until is None and own and len(returns) == len(own)
    return replace(fault, absences=own, until=max(returns) if is_overruled else fault.until)
