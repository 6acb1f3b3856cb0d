"""Diagrams and tables for a violation, made from the evidence of its check. Evidence that is not in the run is
ignored."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from capstan.checkers.checker import Finding
from capstan.history.run import Run
from capstan.report.diagrams.graph import Graph, layout_cycle
from capstan.report.diagrams.lanes import Lanes, interval_lanes, object_lanes, operation_lanes
from capstan.report.diagrams.page_data import text_of


@dataclass(frozen=True, slots=True)
class Limits:
    """The largest number of operations, of nodes in a cycle, of rows (`lanes`) for objects, and of table rows.

    The page of a long simulated run draws at most so many `messages`, and any page has at most so many `chains` of
    causes besides the main one."""

    operations: int = 40
    nodes: int = 16
    lanes: int = 12
    rows: int = 40
    messages: int = 200_000
    chains: int = 400


@dataclass(slots=True)
class Table:
    """Records of the journal, or events of a watch: (time, host or watcher, event)."""

    rows: list[tuple[float, str, str]]
    caption: str = ""
    skipped: int = 0
    shape: str = "table"


Drawing = Lanes | Graph | Table


def drawings(finding: Finding, run: Run, limits: Limits) -> list[Drawing]:
    """The diagrams and tables for the evidence; empty if it has nothing to show."""
    evidence = finding.evidence
    found: list[Drawing] = []
    if evidence.get("cycle"):
        cycle = layout_cycle(evidence["cycle"], run, limits.nodes)
        if cycle.nodes:
            found.append(cycle)
    numbers = valid_indexes(evidence.get("operations"), run.operations)
    witnesses = valid_indexes(evidence.get("witnesses"), run.operations)
    # Where a few operations prove the violation, the order of all the others would only hide them.
    order = [] if numbers and evidence.get("anomaly") else valid_indexes(evidence.get("order"), run.operations)
    # Requests to a Service have no order to show, and the page's strip has drawn them already.
    if order or not all(run.operations[n].asks_service for n in numbers):
        found.append(operation_lanes(numbers, order, run, limits.operations, witnesses))
    if evidence.get("intervals"):
        found.append(interval_lanes(evidence["intervals"], run))
    elif evidence.get("objects"):
        objects = object_lanes(evidence["objects"], run, limits.lanes)
        if objects.lanes:
            found.append(objects)
    found.extend(_tables(finding, run, limits.rows))
    return found


def valid_indexes(named: Any, things: Sequence[Any]) -> list[int]:
    """The entries of `named` that are indexes of `things`."""
    listed = named if isinstance(named, list | tuple) else ()
    return [n for n in listed if type(n) is int and 0 <= n < len(things)]


def _tables(finding: Finding, run: Run, most: int) -> list[Table]:
    found = []
    records = [run.records[n] for n in valid_indexes(finding.evidence.get("records"), run.records)]
    if records:
        rows = [(r[0], f"{r[2]} (boot {r[3]})", f"{r[4]} {_rest(r)}".strip()) for r in records[:most]]
        found.append(Table(rows, "Journal records", max(0, len(records) - most)))
    watches = [run.watches[n] for n in valid_indexes(finding.evidence.get("watches"), run.watches)]
    if watches:
        rows = [(w.time, w.watcher, f"{w.mode or w.type} {w.key}, revision {w.revision}") for w in watches[:most]]
        found.append(Table(rows, "Watch events", max(0, len(watches) - most)))
    return found


def _rest(record: tuple[Any, ...]) -> str:
    return text_of(record[5]) if len(record) == 6 else " ".join(str(part) for part in record[5:])
