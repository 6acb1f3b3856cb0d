"""Says what a workload's own client must have done for the checks of its operations to hold."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from capstan.history.own_hosts import unasked_operations
from capstan.history.record import FINAL_MODE, Operation
from capstan.history.run import Run

GENERATORS = "generators"
"""The entry of `Run.finals` that has, for each workload with a generator, its "problem" or the time when it "ended"."""
_GRANTS = {"lock": "acquire", "unique-ids": "generate"}
"""The types of workload without reads, each with the operation that shows what the system has forgotten."""
_OF_SUMS = ("counter", "bank")
"""The types of workload whose reads show the sum of the writes, and not their values."""


def report_of(run: Run, workload: str) -> Mapping[str, Any]:
    found: Mapping[str, Any] = (run.finals.get("clients") or {}).get(workload) or {}
    return found


def generator_gap(run: Run, only: str, *, needs_requests: bool) -> str:
    """Returns a sentence if a generator has failed, or with `needs_requests` if it ended before the faults did."""
    healing = run.meta.phases.get("healing", (run.meta.seconds,))[0]
    for workload, report in (run.finals.get(GENERATORS) or {}).items():
        if only in ("", workload) and report.get("problem"):
            return str(report["problem"])
        if only in ("", workload) and needs_requests and report.get("ended", healing) < healing:
            return f"the generator of the workload {workload} ended at {report['ended']:.1f} s, before the timeline did"
    return ""


def unanswered_at_last(run: Run, workload: str) -> str:
    """Returns a sentence if a client has given up on its final operations."""
    last = {o.client: o for o in run.operations if o.workload == workload and o.mode == FINAL_MODE}
    silent = (o for o in last.values() if o.outcome != "ok")
    return next((f"the final {o.function} of {o.client} was not answered ({o.error})" for o in silent), "")


def never_done(run: Run, workload: str, *, each_kind: bool) -> str:
    """Returns a sentence if none of the workload's operations was answered, or with `each_kind` none of one kind.

    A history in which every write failed has a legal order and loses nothing, but shows nothing either."""
    tried: dict[str, list[Operation]] = {}
    for o in run.operations:
        if o.workload == workload and o.mode != FINAL_MODE and (o.outcome == "ok" or o.error):
            tried.setdefault(_kind(o) if each_kind else "operation", []).append(o)
    last = (o for o in run.operations if o.workload == workload and o.mode == FINAL_MODE)
    answered_at_last = {_kind(o) for o in last if o.outcome == "ok"}
    for kind, found in tried.items():
        if kind not in answered_at_last and all(o.outcome != "ok" for o in found):
            [(error, count)] = Counter(o.error for o in found).most_common(1)
            if workload in run.meta.called_hosts:
                text = f"your hosts answered no {kind} of the workload {workload} with ok ({count} x {error})"
                return text + unasked_kinds(run, workload)
            return f"the client of the workload {workload} answered no {kind} with ok ({count} x {error})"
    return "" if tried else f"the client of the workload {workload} ended no operation"


def unasked_kinds(run: Run, workload: str) -> str:
    """Returns a clause about the workload's operations that no host has answered, and that one never asked for."""
    if workload not in run.meta.called_hosts:
        return ""
    operations = [o for o in run.operations if o.workload == workload]
    answered = {_sent_as(o) for o in operations if o.outcome == "ok"}
    unanswered = {_sent_as(o) for o in operations} - answered
    kinds: dict[str, str] = {}
    for host, kind in unasked_operations(run):
        if kind in unanswered and host.rpartition("-")[0] == run.meta.called_hosts[workload]:
            kinds.setdefault(kind, host)
    if not kinds:
        return ""
    host, wanted = next(iter(kinds.values())), ", ".join(f'"{kind}"' for kind in sorted(kinds))
    remedy = ", or leave out cas with `options: {swaps: 0}`" if list(kinds) == ["cas"] else ""
    return f"; {host} did not ask for such messages, so call host.receive({wanted}){remedy}"


def _sent_as(o: Operation) -> str:
    return "txn" if o.kind == "rw-txn" else o.function


def never_read_back(run: Run, workload: str) -> str:
    """Returns a sentence if no read of the workload, final or not, returned a value that another operation wrote.

    A client that acknowledges everything and does nothing has such a history, and most models allow it. Locks and
    IDs have no reads, and need a grant after the start of the last fault instead."""
    answered = [o for o in run.operations if o.workload == workload and o.outcome == "ok"]
    type = run.meta.own_clients.get(workload)
    if type in _GRANTS:
        last = max((fault.since for fault in run.strikes), default=0.0)
        if any(o.kind == _GRANTS[type] and o.result is not False and o.start >= last for o in answered):
            return ""
        return f"no {_GRANTS[type]} of the workload {workload} succeeded after {last:.1f} s; try a longer `settle`"
    if type == "custom" or (_saw_a_change(answered) if type in _OF_SUMS else _saw_a_write(run, answered)):
        return ""
    text = f"no read of the workload {workload} returned a value that was written"
    if workload in run.meta.called_hosts:
        return f"{text}; check that your hosts perform the writes, and answer reads with what they found"
    return f"{text}; check that its client performs the writes, and answers reads with what it found"


def _saw_a_write(run: Run, answered: Sequence[Operation]) -> bool:
    possible = (o for o in run.operations if o.outcome != "fail" and o.result is not False)
    writers = {pair: o for o in possible for pair in values_written(o.kind, o.key, o.value)}
    return any(writers.get(pair, o) is not o for o in answered for pair in values_read(o.kind, o.key, o.result))


def _saw_a_change(answered: Sequence[Operation]) -> bool:
    first = {o.key: o.value for o in answered if o.kind == "init"}
    return any(o.kind == "read" and o.result != first.get(o.key, 0) for o in answered)


def values_written(kind: str, key: str, value: Any) -> Iterator[tuple[str, Any]]:
    """Yields each key to which an operation writes a value, with that value."""
    if kind in ("txn", "rw-txn"):
        yield from ((name, written) for step, name, written in value if step != "r")
    elif kind in ("write", "cas", "add", "init", "enqueue", "send"):
        yield key, value[1] if kind == "cas" else value


def values_read(kind: str, key: str, result: Any) -> Iterator[tuple[str, Any]]:
    """Yields each value or element that an answered operation has seen, after its key."""
    if kind in ("txn", "rw-txn"):
        yield from (pair for step, name, seen in result if step == "r" for pair in values_read("read", name, seen))
    elif kind == "poll":
        yield from ((name, message) for name, entries in result for _, message in entries)
    elif kind in ("read", "dequeue"):
        yield from ((key, each) for each in (result if isinstance(result, tuple) else (result,)))


def _kind(o: Operation) -> str:
    if o.kind not in ("txn", "rw-txn"):
        return o.function
    if all(step[0] == "r" for step in o.value):
        return "txn of reads"
    return "txn with an append" if o.kind == "txn" else "txn with a write"
