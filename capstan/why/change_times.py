"""The times at which the answer about a subject may change, for a page that has to ask in advance. Pure."""

from bisect import bisect
from collections import defaultdict
from collections.abc import Collection, Iterator

from capstan.why.evidence import Evidence
from cluster.journal.decisions.values import CHANGE, DECISION
from cluster.journal.reasons import OF_PROCESSES


def host_change_times(evidence: Evidence, hosts: Collection[str]) -> Iterator[tuple[str, list[float]]]:
    """Yields each of these hosts with the times, in order, at which it has decided, started or stopped."""
    times: dict[str, set[float]] = defaultdict(set)
    for time, _, host, _, event, _ in evidence.notes:
        if host in hosts and (event == DECISION or event in OF_PROCESSES):
            times[host].add(time)
    for host, own in times.items():
        yield host, sorted(own)


def change_times(evidence: Evidence, prefixes: tuple[str, ...]) -> Iterator[tuple[str, list[float]]]:
    """Yields each subject that has one of the prefixes, with its times in order.

    Faults count too: a node that has lost power is silent before anything is recorded about it."""
    times: dict[str, list[float]] = defaultdict(list)
    is_gone: dict[str, bool] = {}
    for time, _, _, _, event, data in evidence.notes:
        if event in (DECISION, CHANGE) and data["subject"].startswith(prefixes):
            times[data["subject"]].append(time)
        if event == CHANGE:
            is_gone[data["subject"]] = "removed" in data["aspects"]
    edges = sorted(time for fault in evidence.faults for time in (fault.since, fault.until) if time is not None)
    for subject, own in times.items():
        end = own[-1] if is_gone.get(subject) else evidence.now
        yield subject, sorted(own + edges[bisect(edges, own[0]) : bisect(edges, end)])
