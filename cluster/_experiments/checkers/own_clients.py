"""Says what a workload's own client must have done for the checks of its operations to hold."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from cluster._experiments.checkers.clients.sessions import written_value
from cluster._experiments.history.record import FINAL_MODE, Operation
from cluster._experiments.history.run import Run


def report_of(run: Run, workload: str) -> Mapping[str, Any]:
    found: Mapping[str, Any] = (run.finals.get("clients") or {}).get(workload) or {}
    return found


def never_done(run: Run, workload: str, *, each_kind: bool) -> str:
    """Returns a sentence if none of the workload's operations was answered, or with `each_kind` none of one kind.

    A history in which every write failed has a legal order and loses nothing, but shows nothing either."""
    tried: dict[str, list[Operation]] = {}
    for o in run.operations:
        if o.workload == workload and o.mode != FINAL_MODE and (o.outcome == "ok" or o.error):
            tried.setdefault(_kind(o) if each_kind else "operation", []).append(o)
    for kind, found in tried.items():
        if all(o.outcome != "ok" for o in found):
            [(error, count)] = Counter(o.error for o in found).most_common(1)
            return f"the client of the workload {workload} answered no {kind} with ok ({count} x {error})"
    return "" if tried else f"the client of the workload {workload} ended no operation"


def never_read_back(run: Run, workload: str) -> str:
    """Returns a sentence if no read of the workload, final or not, returned a value that another operation wrote.

    A client that acknowledges everything and does nothing has such a history, and most models allow it."""
    writers = {pair: o for o in run.operations if o.outcome != "fail" for pair in _written(o)}
    answered = (o for o in run.operations if o.workload == workload and o.outcome == "ok")
    if any(writers.get(pair, o) is not o for o in answered for pair in _read(o)):
        return ""
    return (
        f"no read of the workload {workload} returned a value that was written; "
        "check that its client performs the writes, and answers reads with what it found"
    )


def _written(o: Operation) -> Iterator[tuple[str, Any]]:
    if o.kind == "txn":
        yield from ((key, value) for step, key, value in o.value if step == "append")
    elif o.kind in ("write", "cas") and o.result is not False:
        yield o.key, written_value(o)


def _read(o: Operation) -> Iterator[tuple[str, Any]]:
    if o.kind == "txn":
        yield from ((key, value) for step, key, values in o.result if step == "r" for value in values or ())
    elif o.kind == "read":
        yield o.key, o.result


def _kind(o: Operation) -> str:
    if o.kind != "txn":
        return o.kind
    return "txn with an append" if any(step[0] == "append" for step in o.value) else "txn of reads"
