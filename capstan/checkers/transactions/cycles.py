"""Cycles in a graph of transactions: strongly connected components, and the shortest cycle of each kind.

Nodes are numbers, edges are bits (ww, wr, rw, process, realtime). The kinds are those of Adya (1999) and Elle: they
differ in how many anti-dependencies (rw) the cycle has, whether two of them are adjacent, and whether it needs the
order of a process or real time.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

WW, WR, RW, PROCESS, REALTIME = 1, 2, 4, 8, 16
EDGE_NAMES = {WW: "ww", WR: "wr", RW: "rw", PROCESS: "process", REALTIME: "realtime"}
Graph = Sequence[dict[int, int]]
"""For each node its successors with the bits of the edges to them."""

MAX_STATES = 300_000
"""Limit on the search for one kind of cycle in one component, as trying all starts takes quadratic time."""
FEW_STATES = 2000
"""The limit on the search for each kind of cycle when the verdict does not depend on which kinds are found."""
FEW_COMPONENTS = 20
"""The components in which a short search looks for every kind. Each further one gives one cycle, in linear time."""


@dataclass(frozen=True, slots=True)
class Cycle:
    """`kind`: Elle's name ("G-single-realtime"). `edges`: (from, to, bit); the last one leads back to the first
    node."""

    kind: str
    edges: tuple[tuple[int, int, int], ...]


@dataclass(frozen=True, slots=True)
class _Kind:
    name: str
    start: int
    """The bit of an edge that the cycle must have."""
    allowed: int
    rws: int
    """Anti-dependencies besides the start: 0 none, 1 some but never two in a row, 2 any."""


_KINDS = (
    _Kind("G0", WW, WW, 0),
    _Kind("G1c", WR, WW | WR, 0),
    _Kind("G-single", RW, WW | WR, 0),
    _Kind("G-nonadjacent", RW, WW | WR | RW, 1),
    _Kind("G2-item", RW, WW | WR | RW, 2),
)
_VARIANTS = (("", 0), ("-process", PROCESS), ("-realtime", PROCESS | REALTIME))


def components(graph: Graph, allowed: int, nodes: Iterable[int] | None = None) -> list[list[int]]:
    """Strongly connected components of two or more nodes over edges with an allowed bit (Tarjan 1972, without
    recursion). `nodes`: the subgraph to search."""
    within = None if nodes is None else set(nodes)
    index: dict[int, int] = {}
    low: dict[int, int] = {}
    stack: list[int] = []
    on_stack: set[int] = set()
    found: list[list[int]] = []

    def successors(node: int) -> Iterator[int]:
        for other, bits in graph[node].items():
            if bits & allowed and (within is None or other in within):
                yield other

    for root in range(len(graph)) if within is None else sorted(within):
        if root in index:
            continue
        work = [(root, successors(root))]
        index[root] = low[root] = len(index)
        stack.append(root)
        on_stack.add(root)
        while work:
            node, following = work[-1]
            for other in following:
                if other not in index:
                    index[other] = low[other] = len(index)
                    stack.append(other)
                    on_stack.add(other)
                    work.append((other, successors(other)))
                    break
                if other in on_stack and index[other] < low[node]:
                    low[node] = index[other]
            else:
                work.pop()
                if work and low[node] < low[work[-1][0]]:
                    low[work[-1][0]] = low[node]
                if low[node] == index[node]:
                    _pop(stack, on_stack, node, found)
    return found


def _pop(stack: list[int], on_stack: set[int], node: int, found: list[list[int]]) -> None:
    component = []
    while True:
        other = stack.pop()
        on_stack.discard(other)
        component.append(other)
        if other == node:
            break
    if len(component) > 1:
        found.append(sorted(component))


def find_cycles(graph: Graph, allowed: int = WW | WR | RW | PROCESS | REALTIME, most: int = 0) -> list[Cycle]:
    """For each component at least one cycle, and at most one of each kind, the shortest found; most serious kinds
    first. A kind that a component has from data dependencies alone is not searched for with process order or real
    time.

    `most` is for a caller whose verdict does not depend on the kinds. It takes the place of `MAX_STATES`, and limits
    the search for kinds to `FEW_COMPONENTS`."""
    found: list[Cycle] = []
    for number, component in enumerate(components(graph, allowed)):
        kinds = [] if most and number >= FEW_COMPONENTS else _one_of_each_kind(graph, component, allowed, most)
        found += kinds or [_any_cycle(graph, component, allowed)]
    order = [kind.name + suffix for suffix, _ in _VARIANTS for kind in _KINDS]
    return sorted(found, key=lambda c: (order.index(c.kind), len(c.edges)))


def _one_of_each_kind(graph: Graph, component: Sequence[int], allowed: int, most: int) -> list[Cycle]:
    found: dict[str, Cycle] = {}
    # Correct snapshot isolation is full of write skew, and to search it for the other kinds in vain takes longest.
    kinds = _KINDS[-1:] if not most and _is_only_write_skew(graph, component, allowed) else _KINDS
    for suffix, order in _VARIANTS:
        extra = order & allowed
        if len(found) == len(kinds) or (suffix and not extra):
            continue
        # These orders can tie a whole history together, and a search of `most` states sees only its beginning.
        nodes: Sequence[int] = component[:most] if most and suffix else component
        parts: dict[int, list[list[int]]] = {}
        for bits in (WW | WR | RW, WW | WR, WW):  # the components of fewer edges lie within those of more
            parts[bits] = components(graph, bits | extra, nodes)
            nodes = [node for part in parts[bits] for node in part]
        for kind in (kind for kind in kinds if kind.name not in found):
            if cycle := _shortest(graph, parts[kind.allowed | kind.start], kind, suffix, extra, most):
                found[kind.name] = cycle
    return list(found.values())


def _is_only_write_skew(graph: Graph, component: Sequence[int], allowed: int) -> bool:
    """Returns whether every cycle has two anti-dependencies in a row.

    Each node gets a twin at which anti-dependencies arrive and from which none leaves, so only other cycles remain."""
    place = {node: 2 * number for number, node in enumerate(component)}
    doubled: list[dict[int, int]] = []
    for node in component:
        edges = [(place[other], bits) for other, bits in graph[node].items() if other in place]
        others = {to: bits & ~RW for to, bits in edges}
        doubled += [others | {to + 1: RW for to, bits in edges if bits & RW}, others]
    return not components(doubled, allowed | WW | WR | RW)


def _shortest(graph: Graph, parts: list[list[int]], kind: _Kind, suffix: str, extra: int, most: int) -> Cycle | None:
    best: list[tuple[int, int, int]] = []
    work = [most or MAX_STATES]
    for part in parts:
        members = set(part)
        wanted = extra if kind.name == "G0" and suffix else kind.start
        starts = ((u, v) for u in part for v, bits in graph[u].items() if v in members and bits & wanted)
        for start in starts:
            edges = _shortest_cycle_from_edge(graph, members, kind, (*start, wanted, extra if suffix else 0), work)
            if edges and (not best or len(edges) < len(best)):
                best = edges
            if len(best) == 2 or work[0] <= 0:
                return Cycle(kind.name + suffix, tuple(best)) if best else None
    return Cycle(kind.name + suffix, tuple(best)) if best else None


def _any_cycle(graph: Graph, component: Sequence[int], allowed: int) -> Cycle:
    """The shortest cycle through a component's first node, of whatever kind."""
    home, members = component[0], set(component)
    came: dict[int, tuple[int, int]] = {}
    queue = deque([home])
    while home not in came:
        node = queue.popleft()
        for other, bits in graph[node].items():
            if bits & allowed and other in members and other not in came:
                came[other] = (node, bits & allowed & -(bits & allowed))
                queue.append(other)
    edges: list[tuple[int, int, int]] = []
    at = home
    while not edges or at != home:
        before, bit = came[at]
        edges.append((before, at, bit))
        at = before
    return Cycle(_name([bit for _, _, bit in reversed(edges)]), tuple(edges[::-1]))


def _name(bits: Sequence[int]) -> str:
    suffix = "-realtime" if REALTIME in bits else "-process" if PROCESS in bits else ""
    count = bits.count(RW)
    if count == 0:
        return ("G1c" if WR in bits else "G0") + suffix
    if count == 1:
        return "G-single" + suffix
    adjacent = any(a == RW == b for a, b in zip(bits, (*bits[1:], bits[0]), strict=True))
    return ("G2-item" if adjacent else "G-nonadjacent") + suffix


_State = tuple[int, bool, bool, bool]
"""(node, whether an edge of process order or real time was used, whether the last edge was rw, whether an rw edge
besides the start was used)"""


def _shortest_cycle_from_edge(
    graph: Graph, members: set[int], kind: _Kind, start: tuple[int, int, int, int], work: list[int]
) -> list[tuple[int, int, int]]:
    """The shortest cycle of this kind that begins with the edge `start` (from, to, bits that it may count as, bits of
    the process or time order that the cycle needs), by breadth-first search. `work`: how many states it may still
    visit."""
    home, first, wanted, extra = start
    bit = graph[home][first] & wanted
    bit &= -bit
    begin: _State = (first, bool(bit & (PROCESS | REALTIME)), bit == RW, False)
    came: dict[_State, tuple[_State | None, tuple[int, int, int]]] = {begin: (None, (home, first, bit))}
    queue = deque([begin])
    while queue and work[0] > 0:
        state = queue.popleft()
        work[0] -= 1
        for other, bits in graph[state[0]].items():
            if other not in members:
                continue
            for used, following in _steps(state, other, bits, kind, extra):
                if following in came:
                    continue
                came[following] = (state, (state[0], other, used))
                if other != home:
                    queue.append(following)
                elif _is_complete(following, kind, extra):
                    return _trace_edges(came, following)
    return []


def _steps(state: _State, other: int, bits: int, kind: _Kind, extra: int) -> Iterator[tuple[int, _State]]:
    _, timed, last_rw, more = state
    dependency = bits & kind.allowed & (WW | WR)
    if dependency:
        yield dependency & -dependency, (other, timed, False, more)
    if bits & RW & kind.allowed and not (kind.rws == 1 and last_rw):
        yield RW, (other, timed, True, True)
    if bits & extra and not dependency:
        yield (bits & extra) & -(bits & extra), (other, True, False, more)


def _is_complete(state: _State, kind: _Kind, extra: int) -> bool:
    _, timed, last_rw, more = state
    if extra and not timed:
        return False
    if kind.rws == 1:
        return more and not last_rw
    return more if kind.rws == 2 else True


def _trace_edges(
    came: dict[_State, tuple[_State | None, tuple[int, int, int]]], state: _State
) -> list[tuple[int, int, int]]:
    edges: list[tuple[int, int, int]] = []
    at: _State | None = state
    while at is not None:
        at, edge = came[at]
        edges.append(edge)
    return edges[::-1]
