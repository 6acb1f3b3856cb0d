"""Finds what the operations of own clients have left out, so that a check of them says less than it seems to."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster._experiments.checkers.clients.acknowledged import is_acknowledged_write, is_write
from cluster._experiments.history.record import FINAL_MODE, Operation
from cluster._experiments.history.run import Run

_ENOUGH = 20
"""The least number of operations whose gaps cannot be explained by chance."""
_FEW_READS = 0.1


def narrowings(run: Run, operations: Sequence[Operation]) -> Iterator[str]:
    for workload, type in run.meta.own_clients.items():
        own = [o for o in operations if o.workload == workload and o.mode != FINAL_MODE]
        if len(own) < _ENOUGH:
            continue
        acknowledged = sum(map(is_acknowledged_write, own))
        if sum(o.outcome == "unknown" and is_write(o) for o in own) > max(acknowledged, _ENOUGH):
            yield f"most writes of {workload} had an unknown outcome, and the loss of those cannot be seen"
        if type in ("append", "rw-register") and all(len(o.value) == 1 for o in own):
            yield f"no transaction of {workload} had two steps, so none could be seen in part"
        if type == "register":
            yield from _of_registers(workload, own)


def _of_registers(workload: str, operations: Sequence[Operation]) -> Iterator[str]:
    if all(o.kind != "cas" for o in operations):
        yield f"{workload} made no compare-and-set"
    reads = [o for o in operations if o.kind == "read" and o.outcome == "ok"]
    found = sum(o.result is not None for o in reads)
    if len(reads) >= _ENOUGH and found < _FEW_READS * len(reads):
        yield f"only {found} of {len(reads)} reads of {workload} found a value, so few could be stale; use fewer `keys`"
