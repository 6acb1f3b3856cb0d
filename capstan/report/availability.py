"""The ledger: availability and staleness on each side of a partition, for the page of a run and for that of `cap`.

A read is stale if its value had certainly been overwritten before the read began: the read returned the value of write
W1, write W2 began after W1 had returned, and W2 returned before the read began. Concurrent operations never make a read
stale. The staleness is the time since the first such W2 returned. Whether a history is linearizable is up to the
checkers.
"""

import bisect
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate
from operator import attrgetter
from typing import Any, Literal

from capstan.checkers.clients.requests import Request, interrupted, requests_of
from capstan.checkers.fault_windows import side_index
from capstan.federation.report import clusters_of
from capstan.history.record import Operation, freeze
from capstan.history.run import Run
from capstan.report.diagrams.fault_bands import Band, fault_bands
from capstan.report.templates import some_of
from cluster.base.quantiles import quantile

NO_PARTITION = "no partition"
ALL_CLIENTS = "all clients"
OperationFate = Literal["fresh", "stale", "written", "lost", "refused", "unanswered"]
"""The result of one operation. A read was "fresh" or "stale"; an acknowledged write was kept ("written") or "lost";
"refused": it had no effect; "unanswered": its outcome is unknown."""


@dataclass(frozen=True, slots=True)
class AvailabilityRow:
    """Counts of one kind of operation (`what`) on one side. `period`: the partition's name, or "no partition";
    `strike`: its id. `refused`: failed without effect; `unanswered`: of unknown outcome. `staleness`: seconds for each
    stale read, sorted. `lost`: acknowledged writes that were missing afterwards. `may_be_stale`: they are reads of
    registers, the only ones whose staleness is measured."""

    period: str
    strike: str
    side: str
    what: str
    tried: int
    answered: int
    refused: int
    unanswered: int
    staleness: tuple[float, ...] = ()
    lost: int = 0
    may_be_stale: bool = False

    @property
    def stale(self) -> int:
        return len(self.staleness)

    @property
    def quantiles(self) -> dict[str, float]:
        """p50, p95 and max of the staleness; empty if nothing was stale."""
        shares = (("p50", 0.5), ("p95", 0.95), ("max", 1.0))
        return {name: quantile(self.staleness, share) for name, share in shares} if self.staleness else {}


def operation_label(operation: Operation) -> str:
    """The kind of an operation with its consistency: "write", "cas", "linearizable read", ..."""
    if operation.asks_service:
        return f"HTTP {str(operation.value or 'GET').partition(' ')[0]}" if operation.is_http else "TCP"
    return f"{operation.mode} {operation.function}".strip()


class StalenessIndex:
    """Finds the staleness of reads from the acknowledged writes of a history."""

    def __init__(self, history: Iterable[Operation]) -> None:
        self._ends: dict[tuple[str, Any], float] = {}
        self._starts: dict[str, list[float]] = {}
        self._earliest: dict[str, list[Operation]] = {}
        """By key: for each start of a write, the one that ends first of this and all later writes."""
        written: dict[str, list[Operation]] = {}
        for operation in history:
            value = _value(operation)
            if value is None:
                continue
            end = operation.end if operation.outcome == "ok" else float("inf")
            place = (operation.key, value[0])
            self._ends[place] = max(self._ends.get(place, float("-inf")), end)
            if operation.outcome == "ok":
                written.setdefault(operation.key, []).append(operation)
        for key, writes in written.items():
            writes.sort(key=attrgetter("start"))
            self._starts[key] = [write.start for write in writes]
            self._earliest[key] = list(accumulate(reversed(writes), _ending_first))[::-1]

    def staleness(self, read: Operation) -> float:
        """Seconds for which the value had certainly been overwritten when the read began; 0 for a read that is not
        stale."""
        missed = self.first_missed(read)
        return read.start - missed.end if missed else 0.0

    def is_measured(self, operation: Operation) -> bool:
        """Returns whether it reads a register that was written, and not a set or a counter, for example."""
        return operation.kind == "read" and operation.key in self._starts

    def first_missed(self, read: Operation) -> Operation | None:
        """Returns the first write that had certainly overwritten the value before the read began, if there is one."""
        if read.outcome != "ok" or not self.is_measured(read):
            return None
        if read.result is None:
            known = self._ends.get((read.key, None), float("-inf"))
        else:
            found = self._ends.get((read.key, freeze(read.result)))
            if found is None:
                return None
            known = found
        place = bisect.bisect_right(self._starts[read.key], known)
        if place == len(self._starts[read.key]):
            return None
        write = self._earliest[read.key][place]
        return write if write.end < read.start else None


class Ledger(StalenessIndex):
    """What became of the operations of a history. `lost`: the values of lost writes."""

    def __init__(self, history: Iterable[Operation], lost: Collection[Any] = ()) -> None:
        super().__init__(history)
        self._lost = lost

    def fate(self, operation: Operation) -> OperationFate:
        if operation.outcome != "ok":
            return "refused" if operation.outcome == "fail" else "unanswered"
        if operation.kind != "read":
            return "lost" if operation.value in self._lost else "written"
        return "stale" if self.staleness(operation) else "fresh"

    def row(self, operations: Sequence[Operation], side: str, period: str = "", strike: str = "") -> AvailabilityRow:
        """Of operations of one kind."""
        return self.row_of_requests(list(requests_of(operations)), side, period, strike)

    def row_of_requests(self, requests: Sequence[Request], side: str, period: str, strike: str) -> AvailabilityRow:
        """Outcomes are counted for all requests that were due. Only one that was sent can be stale or lost."""
        outcomes, sent = Counter(r.outcome for r in requests), {r.number: r.operation for r in requests}.values()
        counts = (len(requests), outcomes["ok"], outcomes["fail"], outcomes["unknown"])
        ages = tuple(sorted(filter(None, map(self.staleness, sent))))
        lost = sum(self.fate(operation) == "lost" for operation in sent)
        label, may_be_stale = operation_label(requests[0].operation), any(map(self.is_measured, sent))
        return AvailabilityRow(period, strike, side, label, *counts, ages, lost, may_be_stale)


def _ending_first(one: Operation, other: Operation) -> Operation:
    return one if one.end < other.end else other


def _value(operation: Operation) -> tuple[Any] | None:
    """The value that it may have written, in a tuple; None if it wrote nothing."""
    if operation.outcome == "fail":
        return None
    if operation.kind == "delete" and operation.result is not False:
        return (None,)
    if operation.kind == "write":
        return (freeze(operation.value),)
    if operation.kind == "cas" and (operation.outcome == "unknown" or operation.result):
        return (freeze(operation.value[1]),)
    return None


def availability_rows(run: Run) -> list[AvailabilityRow]:
    """Rows for each partition, then for the time without one. A request counts in the period in which it was due.

    In a federation each cluster's clients have rows of their own, and the majority is that of their own store."""
    if run.members:
        parts = clusters_of(run, journal=False).items()
        return [replace(row, side=f"{name}, {row.side}") for name, part in parts for row in availability_rows(part)]
    cuts = [band for band in fault_bands(run) if band.divides]
    ledger = Ledger(run.operations)
    rows: dict[tuple[str, str, str, str], list[Request]] = {}
    layouts = [(band, layout(band, run)) for band in cuts]
    for request in requests_of(run.operations, interrupted(run)):
        operation, in_partition = request.operation, False
        for band, groups in layouts:
            if band.since <= request.due < band.until:
                in_partition = True
                index = None if operation.site else side_index(run, band.strike, operation)
                placed = () if index is None else band.strike.groups[index]
                side = _side(operation.site, groups, run.meta.machines, placed)
                if operation.workload in run.meta.own_clients:
                    side = _side_of_own_client(operation, groups.get(side))
                key = (band.strike.id, band.strike.name or band.strike.action, side, operation_label(operation))
                rows.setdefault(key, []).append(request)
        if not in_partition:
            rows.setdefault(("", NO_PARTITION, ALL_CLIENTS, operation_label(operation)), []).append(request)
    order = {band.strike.id: number for number, band in enumerate(cuts)}
    keys = sorted(rows, key=lambda key: (order.get(key[0], len(order)), key[2], "read" in key[3], key[3]))
    return [
        ledger.row_of_requests(rows[strike, period, side, what], side, period, strike)
        for strike, period, side, what in keys
    ]


def layout(band: Band, run: Run) -> dict[str, tuple[str, ...]]:
    """The sides of a partition by name, such as "majority: master-1, master-2". The majority is that of the store's
    members."""
    groups = [tuple(group) for group in band.strike.groups]
    if not groups and band.strike.targets:
        machines = sorted(set(run.meta.machines.values()))
        isolated = {run.meta.machines.get(target, target) for target in band.strike.targets}
        groups = [tuple(band.strike.targets), tuple(m for m in machines if m not in isolated)]
    members = [name for name in run.meta.machines if name.rpartition("-")[0] == "store"]
    counts = [sum(m in group or run.meta.machines[m] in group for m in members) for group in groups]
    named: dict[str, tuple[str, ...]] = {}
    for group, count in zip(groups, counts, strict=True):
        word = "majority" if 2 * count > len(members) > 0 else "minority" if count else "without the store"
        named[f"{word}: {some_of(group)}"] = group
    return named


def _side_of_own_client(operation: Operation, group: Sequence[str] | None) -> str:
    """The majority of Capstan's store says nothing about an application. A client on neither side has a row of its
    own, since it may speak to a pod on either."""
    return some_of(group) if group else " at ".join(filter(None, (operation.client, operation.site)))


def _side(site: str, groups: Mapping[str, Sequence[str]], machines: Mapping[str, str], placed: Sequence[str]) -> str:
    """Returns the name of a client's side. A client without a site is on the side that the partition has `placed`."""
    for name, group in groups.items():
        if placed and group == placed:
            return name
        if site in group or machines.get(site) in group or (site in ("majority", "minority") and name.startswith(site)):
            return name
    return f"{site}, on neither side" if site else "on neither side"
