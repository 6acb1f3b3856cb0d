"""Transactions that read and write registers, each value once: their anomalies, after Elle.

A register does not show its earlier versions, so their order is known only in part: nil is first, a write follows what
its transaction read, and models with sessions or real time order what a process, or all, saw in turn. What is found is
certain; an anomaly among blind writes (G0) is not found.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from itertools import permutations
from typing import Any

from cluster._experiments.checkers.checker import Finding, nothing_to_check
from cluster._experiments.checkers.transactions.anomalies import describe_anomaly
from cluster._experiments.checkers.transactions.check import MAX_ANOMALIES_PER_KIND, edges_of, explain_anomalies
from cluster._experiments.checkers.transactions.cycles import PROCESS, REALTIME, RW, WR, Cycle, find_cycles
from cluster._experiments.checkers.transactions.elle_models import FORBIDDEN
from cluster._experiments.checkers.transactions.explain import explain_cycle, format_cycle
from cluster._experiments.checkers.transactions.list_append import Anomaly, ListAppendAnalysis, dependency_graph
from cluster._experiments.history.record import Operation

NAME = "rw-register"


@dataclass(slots=True)
class _Register:
    writers: dict[Any, int] = field(default_factory=dict)
    readers: dict[Any, list[int]] = field(default_factory=lambda: defaultdict(list))
    """By value: the transactions that read it before any write of their own."""
    seen: list[tuple[Operation, Any]] = field(default_factory=list)
    """What answered transactions found and left, in the order of their calls."""
    order: dict[tuple[Any, Any], tuple[str, str]] = field(default_factory=dict)
    """(earlier, later) to the reason, and the suffix of the anomalies that rest on it."""
    updaters: dict[Any, int] = field(default_factory=dict)


def check_rw_register(history: Sequence[Operation], model: str) -> Finding:
    answered = [o for o in history if o.outcome == "ok"]
    if not any(step[0] == "r" for o in answered for step in o.value):
        return nothing_to_check(NAME, "answered transactions with a read")
    found = _Dependencies(history)
    cycles = [cycle for cycle in found.cycles(model) if cycle.kind in FORBIDDEN[model]]
    anomalies = [anomaly for anomaly in found.analysis.anomalies if anomaly.kind in FORBIDDEN[model]]
    if not cycles and not anomalies:
        return Finding(NAME, "ok", f"{len(answered)} transactions show no anomaly that {model} forbids", len(answered))
    because = explain_anomalies(found.analysis, model)
    for cycle in cycles[:MAX_ANOMALIES_PER_KIND]:
        because.append(f"{cycle.kind}: {describe_anomaly(cycle.kind)}. {format_cycle(cycle)}")
        because += explain_cycle(found.analysis, cycle, found.reason)
    kinds = ", ".join(dict.fromkeys([*(a.kind for a in anomalies), *(c.kind for c in cycles)]))
    numbers = list(anomalies[0].numbers) if anomalies else [edge[0] for edge in cycles[0].edges]
    return Finding(NAME, "violated", f"not {model}: {kinds}", len(answered), because, {"operations": numbers})


def _last_writes(o: Operation) -> dict[Any, Any]:
    return {key: value for name, key, value in o.value if name == "w"}


class _Dependencies:
    def __init__(self, history: Sequence[Operation]) -> None:
        self.analysis = ListAppendAnalysis([replace(o, kind="txn") for o in history])
        """Without lists: it gives the order of processes and of time."""
        self._history = history
        self._registers: dict[Any, _Register] = defaultdict(_Register)
        self._edges: dict[tuple[int, int, int], tuple[Any, Any, Any]] = {}
        """To the key, the value that was read, and the one that was written."""
        for number, o in enumerate(history):
            for name, key, value in o.value:
                if name == "w":
                    self._registers[key].writers[value] = number
        for number, o in enumerate(history):
            if o.outcome == "ok":
                self._add(number, o)

    def _anomaly(self, kind: str, sentence: str, *numbers: int) -> None:
        self.analysis.anomalies.append(Anomaly(kind, sentence, numbers))

    def _add(self, number: int, o: Operation) -> None:
        current: dict[Any, Any] = {}
        written = _last_writes(o)
        for name, key, value in o.result:
            if name == "r" and key in current and current[key] != value:
                text = f'after its own operations it must read "{key}" as {current[key]}, but read {value}'
                self._anomaly("internal", text, number)
                self._is_version(number, key, value)
            elif name == "r" and key not in current and self._is_version(number, key, value):
                register = self._registers[key]
                register.readers[value].append(number)
                register.seen.append((o, value))
                if key in written:
                    register.order[value, written[key]] = (f"it had read {value}", "")
                    if (first := register.updaters.setdefault(value, number)) != number:
                        self._anomaly("lost-update", f'both read "{key}" as {value}, and both wrote it', first, number)
            current[key] = value
        for key, value in written.items():
            self._registers[key].seen.append((o, value))

    def _is_version(self, number: int, key: Any, value: Any) -> bool:
        """Whether the value that was read is nil, or what another transaction left."""
        if value is None:
            return True
        writer, read = self._registers[key].writers.get(value), f'it read "{key}" as {value!r:.200}'
        if writer is None:
            self._anomaly("garbage", f"{read}, which was never written", number)
        elif writer == number:
            steps = self._history[number].result
            if steps.index(("r", key, value)) < steps.index(("w", key, value)):
                self._anomaly("future-read", f"{read} before it wrote that", number)
        elif self._history[writer].outcome == "fail":
            self._anomaly("G1a", f"{read}, which was written by a transaction that failed", number, writer)
        elif (last := _last_writes(self._history[writer])[key]) != value:
            self._anomaly("G1b", f"{read}, but the other then wrote {last}", number, writer)
        else:
            self.analysis.observed_unknown.add(writer)
            self._edges[writer, number, WR] = (key, value, value)
            return True
        return False

    def cycles(self, model: str) -> list[Cycle]:
        allowed = edges_of(model) if "G-single" in FORBIDDEN[model] else edges_of(model) & ~RW
        for key, register in self._registers.items():
            for value, writer in register.writers.items():
                if self.analysis.took_effect(writer):
                    register.order[None, value] = ("a register begins empty", "")
            if allowed & PROCESS:
                _order_by_process(register)
            if allowed & REALTIME:
                _order_by_time(register)
            for earlier, later in register.order:
                for reader in register.readers[earlier]:
                    if reader != register.writers[later]:
                        self._edges.setdefault((reader, register.writers[later], RW), (key, earlier, later))
        graph = dependency_graph(self.analysis)
        for u, v, bit in self._edges:
            graph[u][v] = graph[u].get(v, 0) | bit & allowed
        return [self._named(cycle) for cycle in find_cycles(graph, allowed)]

    def _named(self, cycle: Cycle) -> Cycle:
        """With the suffix of the strongest order that its versions rest on."""
        base = cycle.kind.removesuffix("-process").removesuffix("-realtime")
        missed = [self._edges[edge] for edge in cycle.edges if edge[2] == RW]
        suffixes = [self._registers[key].order[earlier, later][1] for key, earlier, later in missed]
        return replace(cycle, kind=base + max([cycle.kind.removeprefix(base), *suffixes]))

    def reason(self, u: int, v: int, bit: int, a: str, b: str) -> str:
        key, read, written = self._edges[u, v, bit]
        if bit == WR:
            return f'{a} wrote {read} to "{key}" and {b} read it'
        why = self._registers[key].order[read, written][0]
        return f'{a} read "{key}" as {"nil" if read is None else read}, and {b} wrote the later {written} ({why})'


def _order(register: _Register, earlier: Any, later: Any, why: str, suffix: str) -> None:
    if later is not None and earlier != later:
        register.order.setdefault((earlier, later), (why, suffix))


def _order_by_process(register: _Register) -> None:
    latest: dict[int, Any] = {}
    for o, value in register.seen:
        before = latest.get(o.process)
        _order(register, before, value, f"{o.client} had {before} before {value}", "-process")
        latest[o.process] = value


def _order_by_time(register: _Register) -> None:
    first_end: dict[Any, float] = {}
    last_start: dict[Any, float] = {}
    for o, value in register.seen:
        first_end[value], last_start[value] = min(o.end, first_end.get(value, o.end)), o.start
    for one, other in permutations(first_end, 2):
        if first_end[one] < last_start[other]:
            why = f"it held {one} by {first_end[one]:.3f} s, and {other} after {last_start[other]:.3f} s"
            _order(register, one, other, why, "-realtime")
