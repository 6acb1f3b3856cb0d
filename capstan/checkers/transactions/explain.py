"""Explanation of a cycle of transactions as a proof: "Let T1 = ... Then T1 < T2, because ...", as Elle does."""

from collections.abc import Callable, Sequence
from typing import Any

from capstan.checkers.transactions.anomalies import describe_anomaly
from capstan.checkers.transactions.cycles import EDGE_NAMES, PROCESS, REALTIME, RW, WR, WW, Cycle
from capstan.checkers.transactions.list_append import ListAppendAnalysis, micro_operations
from capstan.history.record import NEVER, Operation, format_micro_operations


def explain_cycle(
    analysis: ListAppendAnalysis, cycle: Cycle, dependency: Callable[[int, int, int, str, str], str] | None = None
) -> list[str]:
    """The transactions by name, then each dependency with its reason; the last one contradicts the others.
    `dependency`(from, to, bit, their names) gives the reasons for data other than lists."""
    nodes = [u for u, _, _ in cycle.edges]
    names = {node: f"T{i}" for i, node in enumerate(nodes, start=1)}
    sentences = [f"Let {names[node]} = {describe_transaction(analysis.history[node])}." for node in nodes]
    last = len(cycle.edges) - 1
    for i, (u, v, bit) in enumerate(cycle.edges):
        word = "However, " if i == last else "Then " if i == 0 else "And "
        end = ": a contradiction!" if i == last else "."
        if dependency and bit & (WW | WR | RW):
            reason = dependency(u, v, bit, names[u], names[v])
        else:
            reason = _reason(analysis, (u, v), bit, names)
        sentences.append(f"{word}{names[u]} < {names[v]}, because {reason}{end}")
    return sentences


def cycle_heading(cycle: Cycle) -> str:
    """Returns its kind, what that means, and its edges as in "T1 -rw-> T2 -wr-> T1"."""
    parts = [f"T{i} -{EDGE_NAMES[bit]}->" for i, (_, _, bit) in enumerate(cycle.edges, start=1)]
    return f"{cycle.kind}: {describe_anomaly(cycle.kind)}. {' '.join(parts)} T1"


def describe_transaction(o: Operation) -> str:
    until = f"to {o.end:.3f} s" if o.end < NEVER else "on, outcome unknown"
    return f"{format_micro_operations(micro_operations(o))} by {o.client} ({o.start:.3f} {until})"


def _reason(analysis: ListAppendAnalysis, edge: tuple[int, int], bit: int, names: dict[int, str]) -> str:
    u, v = edge
    a, b = names[u], names[v]
    first, second = analysis.history[u], analysis.history[v]
    if bit == REALTIME:
        return f"{a} was answered at {first.end:.3f} s, before {b} began at {second.start:.3f} s"
    if bit == PROCESS:
        return f"process {first.process} ran {a} before {b}"
    if bit == WR:
        key, element, version = _observed_append(analysis, u, v)
        return f'{a} appended {element!r} to "{key}" and {b} read {list(version)}'
    if bit == WW:
        key, one, other = _next_append(analysis, u, v)
        return f'{a} appended {one!r} to "{key}", and {b} appended {other!r} after it'
    assert bit == RW
    key, version, other = _unread_append(analysis, u, v)
    return f'{a} read "{key}" as {list(version)}, without {other!r}, which {b} appended'


def _appended(o: Operation) -> list[tuple[Any, Any]]:
    return [(key, element) for name, key, element in o.value if name == "append"]


def _observed_append(analysis: ListAppendAnalysis, u: int, v: int) -> tuple[Any, Any, Sequence[Any]]:
    own = set(_appended(analysis.history[u]))
    for key, version in analysis.first_reads(v).items():
        if version and key in analysis.orders and (key, version[-1]) in own:
            return key, version[-1], version
    raise AssertionError(f"{v} read nothing of {u}")


def _next_append(analysis: ListAppendAnalysis, u: int, v: int) -> tuple[Any, Any, Any]:
    """(key, element of `u`, next element, of `v`). If no read shows the append of `v`, it comes after the last read
    one."""
    unread: tuple[Any, Any, Any] | None = None
    own = set(_appended(analysis.history[u]))
    for key, element in _appended(analysis.history[v]):
        order = analysis.orders.get(key)
        if not order:
            continue
        if element in order:
            place = order.index(element)
            if place and (key, order[place - 1]) in own:
                return key, order[place - 1], element
        elif (key, order[-1]) in own:
            unread = (key, order[-1], element)
    assert unread is not None, f"{v} wrote nothing after {u}"
    return unread


def _unread_append(analysis: ListAppendAnalysis, u: int, v: int) -> tuple[Any, Sequence[Any], Any]:
    for key, element in _appended(analysis.history[v]):
        version, order = analysis.first_reads(u).get(key), analysis.orders.get(key)
        if version is None or order is None:
            continue
        is_next = len(version) < len(order) and order[len(version)] == element
        if is_next or (len(version) == len(order) and element not in order):
            return key, version, element
    raise AssertionError(f"{u} missed nothing of {v}")
