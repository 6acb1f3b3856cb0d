"""Histories of transactions that read lists and append to them: order of versions, dependency graph, and anomalies that
need no cycle.

After Kingsbury and Alvaro (2020), "Elle: Inferring Isolation Anomalies from Experimental Observations": a read of a
list shows all its earlier versions, so the longest read gives the order of versions.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Any

from capstan.checkers.transactions.cycles import PROCESS, REALTIME, RW, WR, WW, Cycle, find_cycles
from capstan.checkers.transactions.suspects import find_suspects
from capstan.history.record import NEVER, Operation

Version = tuple[Any, ...]


@dataclass(frozen=True, slots=True)
class Anomaly:
    """`numbers`: the transactions in the history, in the order in which the sentence mentions them."""

    kind: str
    sentence: str
    numbers: tuple[int, ...]


@dataclass(slots=True)
class _List:
    writers: dict[Any, int] = field(default_factory=dict)
    """Element to the transaction that appends it."""
    readers: list[int] = field(default_factory=list)
    """A transaction that read it before any append of its own, the length that it read, the next transaction, ..."""
    longest: Version = ()
    longest_reader: int = -1
    contradictory: bool = False


@dataclass(slots=True)
class ListAppendAnalysis:
    """What follows from a history of transactions, which are numbered by their places in it."""

    history: Sequence[Operation]
    orders: dict[Any, Version] = field(default_factory=dict)
    """Key to its longest version that was read, without keys whose reads contradict each other."""
    anomalies: list[Anomaly] = field(default_factory=list)
    observed_unknown: set[int] = field(default_factory=set)
    """Transactions of unknown outcome that took effect, as one of their appends was read."""
    duplicate_appends: list[tuple[Any, Any, int, int]] = field(default_factory=list)
    """(key, element, first, second) for elements that two transactions append: such a key cannot be checked."""
    lists: dict[Any, _List] = field(default_factory=dict)
    """What is known about each key."""

    def first_reads(self, number: int) -> dict[Any, Version]:
        """Returns the version of each key that an answered transaction read before appending to it.

        A table of these would take more memory than the history."""
        first: dict[Any, Any] = {}
        for step in self.history[number].result:
            first.setdefault(step[1], step)
        return {key: tuple(value or ()) for name, key, value in first.values() if name == "r"}

    def took_effect(self, number: int) -> bool:
        return self.history[number].outcome == "ok" or number in self.observed_unknown


def micro_operations(operation: Operation) -> Version:
    """Its micro-operations, with the results of reads if it was answered."""
    found: Version = operation.result if operation.outcome == "ok" else operation.value
    return found


def analyze_history(history: Sequence[Operation]) -> ListAppendAnalysis:
    """All but the dependency graph; linear in the size of the reads."""
    lists: dict[Any, _List] = {}
    analysis = ListAppendAnalysis(history, lists=lists)
    for number, o in enumerate(history):
        for name, key, element in o.value if o.kind == "txn" else ():
            if name == "append":
                known = lists.get(key) or lists.setdefault(key, _List())
                if element in known.writers:
                    analysis.duplicate_appends.append((key, element, known.writers[element], number))
                    known.contradictory = True
                else:
                    known.writers[element] = number
    updates: list[tuple[int, Any, Version]] = []
    for number, o in enumerate(history):
        if o.kind == "txn" and o.outcome == "ok":
            _add_reads(analysis, number, o.result, updates)
    analysis.orders = {key: k.longest for key, k in lists.items() if k.longest_reader >= 0 and not k.contradictory}
    _check_read_elements(analysis)
    _check_lost_updates(analysis, updates)
    return analysis


def _add_reads(
    analysis: ListAppendAnalysis, number: int, steps: Version, updates: list[tuple[int, Any, Version]]
) -> None:
    lists, touched = analysis.lists, set()
    for name, key, value in steps:
        if name == "r":
            version = tuple(value) if value else ()
            known = lists.get(key) or lists.setdefault(key, _List())
            if known.longest[: len(version)] != version or known.longest_reader < 0:
                _add_version(analysis, known, key, version, number)
            if key not in touched:
                known.readers += number, len(version)
                if version and (writer := known.writers.get(version[-1], number)) != number:
                    _check_intermediate_read(analysis, number, writer, key, version)
        touched.add(key)
    if len(touched) < len(steps):
        _check_within(analysis, number, steps, updates)


def _check_within(
    analysis: ListAppendAnalysis, number: int, steps: Version, updates: list[tuple[int, Any, Version]]
) -> None:
    """Anomalies within a transaction that uses a key twice. `updates` gets what it read and then appended to."""
    first: dict[Any, Version] = {}
    expected: dict[Any, tuple[bool, Version]] = {}
    """Key to (whether the whole list is known, the elements with which it must end)."""
    for name, key, value in steps:
        whole, tail = expected.get(key, (False, ()))
        if name == "append":
            expected[key] = (whole, (*tail, value))
            if key in first:
                updates.append((number, key, first[key]))
                if value in first[key]:
                    del first[key]
                    text = f'it read {value!r} in "{key}" before it appended it'
                    analysis.anomalies.append(Anomaly("future-read", text, (number,)))
            continue
        version = tuple(value or ())
        if key not in expected:
            first[key] = version
        elif version != tail if whole else version[len(version) - len(tail) :] != tail:
            wanted = f"{list(tail)}" if whole else f"a list that ends in {list(tail)}"
            text = f'after its own operations it must read "{key}" as {wanted}, but read {list(version)}'
            analysis.anomalies.append(Anomaly("internal", text, (number,)))
        expected[key] = (True, version)


def _add_version(analysis: ListAppendAnalysis, known: _List, key: Any, version: Version, number: int) -> None:
    """The first version that is read, or one that is not a prefix of the longest."""
    if len(set(version)) < len(version):
        again = next(e for i, e in enumerate(version) if e in version[:i])
        text = f'it read "{key}" as {list(version)}, with {again!r} twice, which was appended once'
        analysis.anomalies.append(Anomaly("duplicate-elements", text, (number,)))
        known.contradictory = True
        return
    before = known.longest
    if version[: len(before)] != before and not known.contradictory:
        text = f'one read "{key}" as {list(before)}, the other as {list(version)}, and neither is a prefix'
        analysis.anomalies.append(Anomaly("incompatible-order", text, (known.longest_reader, number)))
        known.contradictory = True
    if len(version) > len(before) or known.longest_reader < 0:
        known.longest, known.longest_reader = version, number


def _check_read_elements(analysis: ListAppendAnalysis) -> None:
    for key, known in analysis.lists.items():
        number = known.longest_reader
        aborted: tuple[Any, int] | None = None
        for element in known.longest:
            writer = known.writers.get(element)
            if writer is None:
                text = f'it read {element!r} in "{key}", which was never appended'
                analysis.anomalies.append(Anomaly("garbage", text, (number,)))
                continue
            outcome = analysis.history[writer].outcome
            if outcome == "unknown":
                analysis.observed_unknown.add(writer)
            if outcome == "fail":
                text = f'it read {element!r} in "{key}", which was appended by a transaction that failed'
                analysis.anomalies.append(Anomaly("G1a", text, (number, writer)))
                aborted = (element, writer)
            elif aborted is not None:
                text = f'it appended {element!r} to "{key}" after {aborted[0]!r}, which was rolled back'
                analysis.anomalies.append(Anomaly("dirty-update", text, (writer, aborted[1])))
                aborted = None


def _check_intermediate_read(
    analysis: ListAppendAnalysis, number: int, writer: int, key: Any, version: Version
) -> None:
    last = version[-1]
    for name, other, element in analysis.history[writer].value:
        if other == key and name == "append":
            last = element
    if last != version[-1]:
        text = (
            f'it read "{key}" as {list(version)}, which ends in {version[-1]!r}, but the other then appended '
            f"{last!r} to it"
        )
        analysis.anomalies.append(Anomaly("G1b", text, (number, writer)))


def _check_lost_updates(analysis: ListAppendAnalysis, updates: Iterable[tuple[int, Any, Version]]) -> None:
    changed: dict[tuple[Any, Version], int] = {}
    for number, key, version in dict.fromkeys(updates):
        if key in analysis.orders and (first := changed.setdefault((key, version), number)) != number:
            text = f'both read "{key}" as {list(version)}, and both appended to it'
            analysis.anomalies.append(Anomaly("lost-update", text, (first, number)))


# ── the graph ────────────────────────────────────────────────────────────────────────────────────────────────

_TRANSACTIONS = ("txn", "rw-txn")
MAX_UNREAD_APPENDS = 50
"""Limit for each key on unread appends, and on reads of the last version, that get edges: all pairs would be too
many."""


def dependency_cycles(
    analysis: ListAppendAnalysis, allowed: int, more: Sequence[tuple[int, int, int]] = (), most: int = 0
) -> list[Cycle]:
    """`find_cycles` in the dependency graph, which is built only of the transactions that can lie on one.

    `more` are the dependencies through data other than lists, each (from, to, bit)."""
    history = analysis.history
    edges = chain(_data_edges(analysis, analysis.orders), more, _process_edges(analysis) if allowed & PROCESS else ())
    starts = [o.start for o in history] if allowed & REALTIME else [-NEVER] * len(history)
    nodes = find_suspects(edges, starts, [o.end if o.outcome == "ok" else NEVER for o in history])
    found = find_cycles(_subgraph(analysis, nodes, more), allowed, most) if nodes else []
    return [Cycle(cycle.kind, tuple((nodes[u], nodes[v], bit) for u, v, bit in cycle.edges)) for cycle in found]


def _subgraph(
    analysis: ListAppendAnalysis, nodes: Sequence[int], more: Sequence[tuple[int, int, int]] = ()
) -> list[dict[int, int]]:
    """Of these transactions, numbered by their places among them."""
    index = {number: place for place, number in enumerate(nodes)}
    graph: list[dict[int, int]] = [{} for _ in nodes]
    used = {step[1] for n in nodes if analysis.history[n].kind == "txn" for step in analysis.history[n].value}
    keys = (key for key in analysis.orders if key in used)
    for u, v, bit in chain(_data_edges(analysis, keys), _process_edges(analysis), _time_edges(analysis, nodes), more):
        if u in index and v in index:
            successors = graph[index[u]]
            successors[index[v]] = successors.get(index[v], 0) | bit
    return graph


def _data_edges(analysis: ListAppendAnalysis, keys: Iterable[Any]) -> Iterator[tuple[int, int, int]]:
    history = analysis.history
    for key in keys:
        known = analysis.lists[key]
        unread, writers, before = known.writers.copy(), [-1], -1
        for element in known.longest:
            writer = unread.pop(element, -1)
            if writer >= 0 and history[writer].outcome == "fail":
                writer = -1
            if before >= 0 and before != writer >= 0:
                yield before, writer, WW
            writers.append(before := writer)
        latest, readers = [], iter(known.readers)
        for reader, length in zip(readers, readers, strict=True):
            if reader != writers[length] >= 0:
                yield writers[length], reader, WR
            if length + 1 == len(writers):
                latest.append(reader)
            elif reader != writers[length + 1] >= 0:
                yield reader, writers[length + 1], RW
        # Acknowledged appends that no read shows come after all that were read.
        for writer in [n for n in unread.values() if history[n].outcome == "ok"][:MAX_UNREAD_APPENDS]:
            if writer != before >= 0:
                yield before, writer, WW
            for reader in latest[:MAX_UNREAD_APPENDS]:
                if reader != writer:
                    yield reader, writer, RW


def _process_edges(analysis: ListAppendAnalysis) -> Iterator[tuple[int, int, int]]:
    history, last = analysis.history, dict[int, int]()
    for number in sorted(range(len(history)), key=[o.start for o in history].__getitem__):
        o = history[number]
        if o.kind in _TRANSACTIONS and (o.outcome == "ok" or analysis.took_effect(number)):
            if o.process in last:
                yield last[o.process], number, PROCESS
            last[o.process] = number


def _time_edges(analysis: ListAppendAnalysis, nodes: Iterable[int]) -> Iterator[tuple[int, int, int]]:
    """An edge from each answered transaction to those that began after it, unless another one lies between them."""
    events: list[tuple[float, int, int]] = []
    for number in nodes:
        o = analysis.history[number]
        if o.kind in _TRANSACTIONS and analysis.took_effect(number):
            events.append((o.start, 0, number))
            if o.outcome == "ok":
                events.append((o.end, 1, number))
    events.sort()
    frontier: dict[int, None] = {}
    before: dict[int, tuple[int, ...]] = {}
    for _, ended, number in events:
        if not ended:
            before[number] = tuple(frontier)
            for other in frontier:
                yield other, number, REALTIME
        else:
            for other in before.pop(number, ()):
                frontier.pop(other, None)
            frontier[number] = None
