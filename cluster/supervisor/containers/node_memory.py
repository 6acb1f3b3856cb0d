"""Decides which container ends when a node has no memory left, as that node's kernel would.

Nodes may state more memory than this machine has, so the largest container also ends before they fill the machine.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

from cluster.base.oom import oom_victim

_FILLING = 2**30
"""Bytes that a program fills in a second. The next look is due when it could have filled what is free."""
_SOONEST, _LATEST = 0.05, 10.0


@dataclass(frozen=True, slots=True)
class MemoryUse:
    """The bytes that a container really has `taken`, and those that a `stress` counts as its own."""

    id: str
    node: str
    node_memory: int
    oom_score_adj: int
    taken: int
    stress: int = 0

    @property
    def total(self) -> int:
        return self.taken + self.stress


def victims(uses: Sequence[MemoryUse], available: int, installed: int) -> tuple[dict[str, str], float]:
    """Returns the ids of the containers to kill, each with that of the largest beside it, and the seconds until the
    next look. `available` and `installed` are the machine's bytes."""
    nodes: dict[str, list[MemoryUse]] = {}
    for use in uses:
        nodes.setdefault(use.node, []).append(use)
    found, free = {}, math.inf
    for own in nodes.values():
        room = own[-1].node_memory
        free = min(free, room - sum(use.total for use in own))
        if victim := oom_victim({use.id: (use.total, use.oom_score_adj) for use in own}, room):
            found[victim] = max(own, key=lambda use: use.total).id
    # If other programs have filled the machine, ending small containers would only spoil the run.
    spare = max(available - installed // 20, installed // 4 - sum(use.taken for use in uses))
    if spare < 0 and not found:
        largest = max(uses, key=lambda use: use.taken).id
        found[largest] = largest
    return found, min(max(min(free, spare) / _FILLING, _SOONEST), _LATEST)
