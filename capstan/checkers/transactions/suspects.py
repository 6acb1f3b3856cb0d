"""Which transactions can lie on a cycle, found without a graph of real time and with eight bytes for an edge.

They are put into one order (Kahn 1962): the next is one whose predecessors are placed, and that began before all
unplaced ones ended. If there is none, the first to end is placed out of turn. Only edges to such a one lead backwards,
so every cycle lies within a stretch of the order in which one of them still waits for a predecessor.
"""

from array import array
from collections import deque
from collections.abc import Iterable, Sequence


def find_suspects(edges: Iterable[tuple[int, int, int]], starts: Sequence[float], ends: Sequence[float]) -> list[int]:
    """Sorted; empty if there is no cycle. Besides `edges` (from, to, bit) each node goes before those that start after
    its end."""
    count = len(starts)
    by_start = array("i", sorted(range(count), key=starts.__getitem__))
    by_end = array("i", sorted(range(count), key=ends.__getitem__))
    waits = [1] * count  # for its predecessors, and for its start
    last_edge, earlier_edge, target = array("i", [-1]) * count, array("i"), array("i")
    for edge, (u, v, _) in enumerate(edges):
        earlier_edge.append(last_edge[u])
        target.append(v)
        last_edge[u] = edge
        waits[v] += 1
    placed, ready, suspects = bytearray(count), deque[int](), []
    started = out_of_turn = 0
    for first in by_end:
        if placed[first]:
            continue
        end = ends[first]
        while started < count and starts[node := by_start[started]] <= end:
            started += 1
            waits[node] -= 1
            if not waits[node]:
                ready.append(node)
        while not placed[first]:
            if ready:
                node = ready.popleft()
            else:
                node = first
                out_of_turn += 1
            placed[node] = True
            if out_of_turn:
                suspects.append(node)
            edge = last_edge[node]
            while edge >= 0:
                other, edge = target[edge], earlier_edge[edge]
                waits[other] -= 1
                if waits[other]:
                    continue
                if placed[other]:
                    out_of_turn -= 1
                else:
                    ready.append(other)
    return sorted(suspects)
