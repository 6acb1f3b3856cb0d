"""Gives a check of operations the option `workload`, with which it sees only the keys of that workload."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from cluster._experiments.checkers.checker import Check, Finding
from cluster._experiments.checkers.clients.requests import workload_of
from cluster._experiments.checkers.options import Option, Options
from cluster._experiments.history.record import Operation
from cluster._experiments.history.run import Run

OPTION = Option("text", "check only the keys of this workload (its name, or its type if it has none)", "")


def for_one_workload(check: Check) -> Check:
    def judge(run: Run, options: Options) -> Finding:
        if not (name := options.values.get("workload")):
            return check.judge(run, options)
        keys = {key for o in run.operations if workload_of(o) == name for key in _keys(o)}
        numbers = [n for n, o in enumerate(run.operations) if not keys.isdisjoint(_keys(o))]
        operations = tuple(run.operations[n] for n in numbers)
        conflicts = [row for row in run.finals.get("conflicts") or () if row.get("key") in keys]
        present = {name, *map(workload_of, operations)}  # with `keysOf`, several workloads share keys
        part = replace(
            run,
            meta=replace(run.meta, own_clients={k: v for k, v in run.meta.own_clients.items() if k in present}),
            operations=operations,
            finals={**run.finals, "conflicts": conflicts},
        )
        finding = check.judge(part, options)
        return replace(finding, evidence=_renumbered(finding.evidence, numbers))

    return replace(check, judge=judge, options={**check.options, "workload": OPTION})


def _keys(operation: Operation) -> list[str]:
    return [step[1] for step in operation.value] if operation.kind == "txn" else [operation.key]


def _renumbered(evidence: Mapping[str, Any], numbers: Sequence[int]) -> dict[str, Any]:
    """Returns the evidence with the numbers that its operations have in the whole run."""
    found = {name: [numbers[n] for n in evidence[name]] for name in ("operations", "order") if name in evidence}
    cycle = [[numbers[a], numbers[b], edge] for a, b, edge in evidence.get("cycle", ())]
    return {**evidence, **found, **({"cycle": cycle} if cycle else {})}
