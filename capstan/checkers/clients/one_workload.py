"""Chooses the operations that a check of data sees, and gives it the option `workload` for the keys of one workload.

No such check sees the own clients of a type of workload that it does not judge, or a final read that was made again.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from capstan.checkers.checker import Check, Finding
from capstan.checkers.clients.final_readers import READ_BY_ALL, FinalReaders
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.options import Option, Options
from capstan.history.record import Operation
from capstan.history.run import Run

OPTION = Option("text", "check only the keys of this workload (its name, or its type if it has none)", "")


def for_one_workload(check: Check) -> Check:
    def judge(run: Run, options: Options) -> Finding:
        name = options.values.get("workload") or ""
        left_out = _left_out(run, name, check.with_options(options).needs.clients)
        if not name and not left_out:
            return check.judge(run, options)
        numbers = [n for n in range(len(run.operations)) if n not in left_out]
        part = replace(run, operations=tuple(run.operations[n] for n in numbers))
        finding = check.judge(_without_others(part, name) if name else part, options)
        return replace(finding, evidence=_renumbered(finding.evidence, numbers))

    return replace(check, judge=judge, options={**check.options, "workload": OPTION})


def operations_read(run: Run, check: Check, options: Options) -> Sequence[Operation]:
    """Returns the operations that a check of data sees with these options."""
    types = check.needs.clients or tuple(run.meta.own_clients.values())
    left_out = _left_out(run, options.values.get("workload") or "", types)
    return [o for number, o in enumerate(run.operations) if number not in left_out] if left_out else run.operations


def _left_out(run: Run, name: str, types: Sequence[str]) -> set[int]:
    """Returns the numbers of the operations that a check of these `types` of workload does not see."""
    history, own = run.operations, run.meta.own_clients
    if not name and not own:
        return set()
    repeated = FinalReaders(history).superseded
    found = {n for n in repeated if own.get(history[n].workload) in READ_BY_ALL}
    # To a check of registers, the read of a set or a counter would return a value that was never written.
    foreign = {workload for workload, type in own.items() if type not in types}
    keys = {key for o in history if workload_of(o) == name for key in _keys(o)} if name else set()
    for number, o in enumerate(history):
        if o.workload in foreign or (name and workload_of(o) != name and keys.isdisjoint(_keys(o))):
            found.add(number)
    return found


def _without_others(run: Run, name: str) -> Run:
    """Returns the run without the conflicts and the own clients that none of its operations belongs to."""
    keys = {key for o in run.operations for key in _keys(o)}
    conflicts = [row for row in run.finals.get("conflicts") or () if row.get("key") in keys]
    present = {name, *map(workload_of, run.operations)}  # with `keysOf`, several workloads share keys
    meta = replace(run.meta, own_clients={k: v for k, v in run.meta.own_clients.items() if k in present})
    return replace(run, meta=meta, finals={**run.finals, "conflicts": conflicts})


def _keys(operation: Operation) -> list[str]:
    if operation.kind in ("txn", "rw-txn"):
        return [step[1] for step in operation.value]
    if operation.kind == "poll":
        return list(dict(operation.value or ()))
    # That an operation has no key must not tie it to those of another workload.
    return [operation.key] if operation.key else []


def _renumbered(evidence: Mapping[str, Any], numbers: Sequence[int]) -> dict[str, Any]:
    """Returns the evidence with the numbers that its operations have in the whole run."""
    lists = (name for name in ("operations", "order", "witnesses") if name in evidence)
    found = {name: [numbers[n] for n in evidence[name]] for name in lists}
    cycle = [[numbers[a], numbers[b], edge] for a, b, edge in evidence.get("cycle", ())]
    return {**evidence, **found, **({"cycle": cycle} if cycle else {})}
