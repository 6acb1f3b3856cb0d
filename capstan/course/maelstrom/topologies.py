"""The neighbours that the workload `broadcast` suggests to each node."""

import math
from collections.abc import Callable, Mapping, Sequence

Linked = Callable[[int, int, int], bool]
"""Of two places, the lower first, and the number of nodes."""


def _grid(low: int, high: int, count: int) -> bool:
    side = math.ceil(math.sqrt(count))
    return high - low == side or (high - low == 1 and high % side != 0)


def _tree(branches: int) -> Linked:
    return lambda low, high, count: (high - 1) // branches == low


TOPOLOGIES: Mapping[str, Linked] = {
    "grid": _grid,
    "line": _tree(1),
    "total": lambda low, high, count: True,
    "tree": _tree(2),
    **{f"tree{branches}": _tree(branches) for branches in (2, 3, 4)},
}


def neighbours(topology: str, nodes: Sequence[str]) -> dict[str, list[str]]:
    linked = TOPOLOGIES[topology]
    return {
        node: [other for j, other in enumerate(nodes) if i != j and linked(min(i, j), max(i, j), len(nodes))]
        for i, node in enumerate(nodes)
    }
