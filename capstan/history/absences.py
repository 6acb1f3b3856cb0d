"""Reads from a run's journal when the hosts that a fault has ended or stopped did not run."""

import math
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import takewhile
from operator import attrgetter, itemgetter

from capstan.history.effects import Absence
from capstan.history.run import InjectedFault
from cluster.journal.records import JOURNAL_SPOOLING, Record

ENDS = ("crash", "exited", "poweroff")
"""Journal events that end a host. In the world proc the supervisor records them, and a host that kills itself does
too."""
_EVENTS = (*ENDS, "pause", "resume", "boot")


def with_absences(faults: Sequence[InjectedFault], records: Sequence[Record]) -> tuple[InjectedFault, ...]:
    """Returns the faults, each with the absences that began while it was in force. Those that have theirs stay."""
    if not any(map(_lacks_absences, faults)):
        return tuple(faults)
    by_host = absences_by_host(records)
    if not by_host:
        return tuple(faults)
    completed = []
    for fault in faults:
        own = (absence for host in fault.targets for absence in _begun_under(fault, by_host.get(host, ())))
        completed.append(replace(fault, absences=tuple(own)) if _lacks_absences(fault) else fault)
    return tuple(completed)


def absences_by_host(records: Sequence[Record]) -> dict[str, list[Absence]]:
    events: dict[str, list[Record]] = {}
    for record in sorted(JOURNAL_SPOOLING.select(records, _EVENTS), key=itemgetter(0)):
        events.setdefault(record[2], []).append(record)
    return {host: list(_absences(host, own)) for host, own in events.items()}


def _lacks_absences(fault: InjectedFault) -> bool:
    return fault.absences is None and fault.did("ended", "stopped")


def _begun_under(fault: InjectedFault, absences: Sequence[Absence]) -> Iterable[Absence]:
    end = math.inf if fault.until is None else fault.until
    first = bisect_left(absences, fault.since, key=attrgetter("since"))
    return takewhile(lambda absence: absence.since <= end, absences[first:])


def _absences(host: str, events: Iterable[Record]) -> Iterator[Absence]:
    current: Absence | None = None
    for time, _, _, _, event, *_ in events:
        if current is not None:
            ends_with = ("boot",) if current.kind == "ended" else ("boot", "resume", *ENDS)
            if event not in ends_with:  # the journal may have one end twice
                continue
            yield replace(current, until=time)
            current = None
        if event in ENDS:
            current = Absence(host, "ended", time, None)
        elif event == "pause":
            current = Absence(host, "stopped", time, None)
    if current is not None:
        yield current
