"""How fast histories are checked and read: generated ones of correct systems, which must pass, and Jepsen's against
etcd where they are."""

import gc
import os
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from random import Random
from statistics import median
from typing import Any

from bench._harness.model_systems import SYSTEMS, history_of
from bench.rows import Options, Row, missing, row
from capstan.checkers.linearizability.check import Budget, check_history
from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.history.formats import WRITABLE, dump, load
from capstan.history.jepsen.histories import from_log
from capstan.history.record import Kind, Operation
from capstan.history.run import Meta, Run
from cluster.base.errors import UsageError

RECORDED = "CAPSTAN_ETCD_HISTORIES"
"""Environment: the folder with Jepsen's logs against etcd and their verdicts.txt; they are not part of this project."""
UNKNOWN = 0.01
"""Share of operations whose outcome is not known."""
MANY, FEW, READ = 100_000, 5_000, 20_000
"""Operations of histories: most of them, one that is hard to check, one that is read from files."""
_PARTS = ("recorded", "registers", "lists", "sessions", "datatypes", "files")


def instants(rng: Random, count: int, clients: int) -> list[tuple[int, float, float]]:
    """(client, start, end) of so many operations, in the order in which they take effect."""
    free = [0.0] * clients
    plans = []
    for _ in range(count):
        client = min(range(clients), key=lambda c: free[c])
        start = free[client] + rng.random() * 0.01
        end = free[client] = start + rng.random() * 0.05
        plans.append((rng.uniform(start, end), client, start, end))
    return [plan[1:] for plan in sorted(plans)]


def registers(seed: int, count: int, clients: int, keys: int) -> list[Operation]:
    """Reads, writes and compare-and-sets of registers; revisions rise; a few outcomes are not known."""
    rng = Random(seed)
    values: dict[str, int] = {}
    history = []
    for revision, (client, start, end) in enumerate(instants(rng, count, clients), start=1):
        key = f"k{rng.randrange(keys)}"
        before = values.get(key)
        kind: Kind = rng.choice(("read", "read", "write", "cas"))
        value: Any = {"read": None, "write": revision, "cas": (before if rng.random() < 0.7 else -1, revision)}[kind]
        result: Any = before if kind == "read" else None
        if kind == "cas":
            result = value[0] == before
        if kind == "write" or result is True:
            values[key] = revision
        known = rng.random() >= UNKNOWN or kind == "read"
        finish, outcome = (end, "ok") if known else (float("inf"), "unknown")
        history.append(
            _operation(client, kind, key, value, (start, finish), outcome, result if known else None, revision)
        )
    return sorted(history, key=lambda o: o.start)


def _operation(client: int, kind: Kind, key: str, value: Any, times: tuple[float, float], *rest: Any) -> Operation:
    outcome, result, revision = rest
    at = revision if outcome == "ok" and result is not False else 0
    return Operation(f"c{client}", client, kind, key, value, *times, outcome, result, revision=at)


def transactions(seed: int, count: int, clients: int) -> list[Operation]:
    """Transactions of one to four micro-operations on five lists at a time, about 20 appends to each."""
    rng = Random(seed)
    lists: dict[int, tuple[int, ...]] = {}
    history = []
    for number, (client, start, end) in enumerate(instants(rng, count, clients)):
        steps: list[Any] = []
        for _ in range(rng.randint(1, 4)):
            key = number // 40 * 5 + rng.randrange(5)
            if rng.random() < 0.5:
                steps.append(("r", key, lists.get(key, ())))
            else:
                lists[key] = (*lists.get(key, ()), number * 4 + len(steps))
                steps.append(("append", key, lists[key][-1]))
        requested = tuple((name, key, None if name == "r" else value) for name, key, value in steps)
        history.append(Operation(f"c{client}", client, "txn", "", requested, start, end, "ok", tuple(steps)))
    return sorted(history, key=lambda o: o.start)


def took(work: Callable[[], Any]) -> float:
    """Seconds of CPU: one thread works, so what others on the machine take does not count."""
    began = time.process_time()
    work()
    return time.process_time() - began


def judged(history: Sequence[Operation], name: str, **options: Any) -> Callable[[], None]:
    """The check, as for a run's verdict; AssertionError unless the history passes."""
    run = Run(Meta("bench", "bench", "", 0, "", 0.0, "", ""), "", tuple(history))

    def work() -> None:
        verdict = evaluate(run, [ManualCheckRequest(name, options)])
        assert verdict.outcome == "holds", verdict.reason

    return work


def recorded(rounds: int) -> list[Row]:
    """The search over Jepsen's ten histories, each judged right, without reading them."""
    what = "Jepsen's histories against etcd, all, search alone"
    if not os.environ.get(RECORDED):
        return [missing(what, f"{RECORDED} names no folder", "ms")]
    folder = Path(os.environ[RECORDED])
    known = dict(line.split() for line in (folder / "verdicts.txt").read_text().splitlines())
    histories = {name: from_log((folder / name).read_text()) for name in known}

    def search() -> None:
        for name, history in histories.items():
            assert (check_history(history, budget=Budget()).outcome == "ok") == (known[name] == "linearizable"), name

    return [row("check", what, [1000 * took(search) for _ in range(rounds)], "ms", f"{len(known)} histories")]


def files(history: Sequence[Operation], rounds: int) -> list[Row]:
    rows = []
    for format in WRITABLE:
        data = dump(history, format)
        rates = [len(history) / took(lambda data=data: load(data, "bench")) for _ in range(rounds)]  # type: ignore[misc]
        rows.append(row("check", f"reading {format}", rates, "operations per s", f"{len(data) / 1e6:.1f} MB"))
    return rows


def _datatype(name: str, rounds: int) -> list[Row]:
    """Times the check of a data type as `capstan check` runs it, which is without the garbage collector."""

    def seconds(count: int, times: int) -> list[float]:
        work = judged(history_of(name, 5, count), name)
        return [took(work) for _ in range(times)]

    gc.disable()
    try:
        few, many = seconds(MANY, max(rounds, 3)), seconds(10 * MANY, min(rounds, 2))
    finally:
        gc.enable()
    return [
        row("check", f"{name}, {MANY:,} operations", few, "s"),
        row("check", f"{name}, ten times as many", [each / median(few) for each in many], "times as long"),
    ]


def run(options: Options) -> list[Row]:
    parts, rounds = options.only or _PARTS, options.times(5)
    if unknown := set(parts) - set(_PARTS):
        raise UsageError(f"no part {min(unknown)!r}", place="--only", remedy=f"some of {', '.join(_PARTS)}")
    many = registers(1, MANY, 10, 500)
    jobs: dict[str, Callable[[], None]] = {}
    if "registers" in parts:
        few = registers(2, FEW, 20, 1)
        jobs[f"linearizable, {MANY:,} operations, 500 registers, 10 clients"] = judged(many, "linearizable")
        jobs[f"linearizable, {FEW:,} operations, one register, 20 clients"] = judged(few, "linearizable")
        jobs[f"linearizable by revisions, {MANY:,} operations"] = judged(many, "linearizable", model="keyspace")
    if "lists" in parts:
        jobs[f"list-append, {MANY:,} transactions"] = judged(transactions(3, MANY, 10), "list-append")
    if "sessions" in parts:
        jobs[f"session guarantees, {MANY:,} operations"] = judged(many, "serializable-sessions")
        jobs[f"staleness, {MANY:,} operations"] = judged(many, "staleness", atMost=1)
        jobs[f"lost writes, {MANY:,} operations"] = judged(many, "lost-writes")
    rows = recorded(rounds) if "recorded" in parts else []
    rows += [row("check", what, [took(work) for _ in range(rounds)], "s") for what, work in jobs.items()]
    if "datatypes" in parts:
        rows += [each for name in SYSTEMS for each in _datatype(name, rounds)]
    if "files" in parts:
        rows += files(registers(4, READ, 10, 1), rounds)  # the format log has one register
    return rows
