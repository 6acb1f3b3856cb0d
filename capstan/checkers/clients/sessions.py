"""Session guarantees (Terry and others 1994), for each client on its own.

Versions are compared by the revisions in answers. Without revisions values must be unique: a version is older than
another if its write was answered before the other's write began.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from capstan.checkers.checker import Check, Finding, Needs, nothing_to_check
from capstan.checkers.options import Option, Options
from capstan.history.record import Operation
from capstan.history.run import Run

MEANINGS = {
    "monotonic-reads": "a client never reads an older version than it has read before",
    "read-your-writes": "a client reads its own writes or newer ones",
    "monotonic-writes": "a client's writes take effect in the order in which it made them",
    "writes-follow-reads": "a client's write takes effect after the versions that it had read",
}
GUARANTEES = tuple(MEANINGS)
_NEED_REVISIONS = ("monotonic-writes", "writes-follow-reads")
KINDS = ("read", "write", "cas", "delete")
SessionViolation = tuple[str, tuple[int, int]]


@dataclass(slots=True)
class _Versions:
    """The writes of a history by the key and value that they wrote; None for a value that was written twice."""

    history: Sequence[Operation]
    writers: dict[tuple[str, Any], int | None] = field(default_factory=dict)

    def __post_init__(self) -> None:
        for number, o in enumerate(self.history):
            if _writes(o) and o.outcome != "fail":
                key = (o.key, written_value(o))
                self.writers[key] = None if key in self.writers else number

    def write_read_by(self, read: Operation) -> int | None:
        """The write whose value the read returned, if that is known."""
        return self.writers.get((read.key, read.result)) if read.result is not None else None


def _writes(o: Operation) -> bool:
    return o.kind in ("write", "cas") and not (o.outcome == "ok" and o.result is False)


def written_value(o: Operation) -> Any:
    """Returns the value that a write, cas or delete gives its key. A deleted key has None."""
    if o.kind == "delete":
        return None
    return o.value[1] if o.kind == "cas" else o.value


def came_before(a: Operation, b: Operation) -> bool:
    """Returns whether write `a` certainly came before write `b`: by revision, else by time."""
    if a.revision and b.revision:
        return a.revision < b.revision
    return a.end < b.start


def _sessions(history: Sequence[Operation], mode: str) -> Iterator[list[int]]:
    by_client: dict[str, list[int]] = {}
    for number, o in enumerate(history):
        if o.kind in KINDS and o.outcome == "ok" and (not mode or o.kind != "read" or o.mode == mode):
            by_client.setdefault(o.client, []).append(number)
    for numbers in by_client.values():
        yield sorted(numbers, key=lambda n: history[n].start)


def _violation(history: Sequence[Operation], before: int, after: int, text: str) -> SessionViolation:
    return f"{history[before].client}: after the {history[before].sentence()}, {text}", (before, after)


def _monotonic_reads(v: _Versions, session: Sequence[int]) -> Iterator[SessionViolation]:
    state: int | None = None
    """The read with the highest revision, which covers all keys."""
    newest: dict[str, int] = {}
    for number in session:
        o = v.history[number]
        if o.kind != "read":
            continue
        if state is not None and o.revision and o.revision < v.history[state].revision:
            text = f"at revision {v.history[state].revision}, the {o.sentence()} was at revision {o.revision}"
            yield _violation(v.history, state, number, text)
        elif o.key in newest and (older := _is_older(v, o, v.history[newest[o.key]])):
            yield _violation(v.history, newest[o.key], number, f"the {o.sentence()}: {older}")
        else:
            newest[o.key] = number
        if o.revision and (state is None or o.revision > v.history[state].revision):
            state = number


def _is_older(v: _Versions, read: Operation, before: Operation) -> str:
    """Why `read` returned an older version than `before`; "" if it is not known to."""
    if read.revision and before.revision:
        return ""
    known = v.write_read_by(before)
    if known is None:
        return ""
    if read.result is None:
        return "" if _may_be_deleted(v, read) else "the key no longer exists, though it was not deleted"
    mine = v.write_read_by(read)
    if mine is None or not came_before(v.history[mine], v.history[known]):
        return ""
    return f"{read.result!r} was written before {before.result!r}"


def _may_be_deleted(v: _Versions, read: Operation) -> bool:
    """Whether a delete of the key may have taken effect before the read returned."""
    return any(
        o.kind == "delete" and o.key == read.key and o.outcome != "fail" and o.start <= read.end for o in v.history
    )


def _read_your_writes(v: _Versions, session: Sequence[int]) -> Iterator[SessionViolation]:
    own: dict[str, int] = {}
    """The client's last write to each key."""
    newest: int | None = None
    for number in session:
        o = v.history[number]
        if o.kind != "read":
            if _writes(o) or o.kind == "delete":
                own[o.key] = number
                newest = number if o.revision else newest
            continue
        if newest is not None and o.revision and o.revision < v.history[newest].revision:
            text = f"at revision {v.history[newest].revision}, the {o.sentence()} was at revision {o.revision}"
            yield _violation(v.history, newest, number, text)
        elif o.key in own and not o.revision and v.history[own[o.key]].kind != "delete":
            mine = own[o.key]
            read = v.write_read_by(o)
            gone = o.result is None and not _may_be_deleted(v, o)
            if gone or (read is not None and read != mine and came_before(v.history[read], v.history[mine])):
                yield _violation(v.history, mine, number, f"the {o.sentence()}")


def _monotonic_writes(v: _Versions, session: Sequence[int]) -> Iterator[SessionViolation]:
    before: int | None = None
    for number in session:
        o = v.history[number]
        if o.kind == "read" or not o.revision or not (_writes(o) or o.result is True):
            continue
        if before is not None and o.revision <= v.history[before].revision:
            text = f"at revision {v.history[before].revision}, the {o.sentence()} got revision {o.revision}"
            yield _violation(v.history, before, number, text)
        before = number


def _writes_follow_reads(v: _Versions, session: Sequence[int]) -> Iterator[SessionViolation]:
    read: int | None = None
    for number in session:
        o = v.history[number]
        if not o.revision:
            continue
        if o.kind == "read":
            read = number if read is None or o.revision > v.history[read].revision else read
        elif read is not None and _writes(o) and o.revision <= v.history[read].revision:
            text = f"at revision {v.history[read].revision}, the {o.sentence()} got revision {o.revision}"
            yield _violation(v.history, read, number, text)


_RULES: Mapping[str, Callable[[_Versions, Sequence[int]], Iterator[SessionViolation]]] = {
    "monotonic-reads": _monotonic_reads,
    "read-your-writes": _read_your_writes,
    "monotonic-writes": _monotonic_writes,
    "writes-follow-reads": _writes_follow_reads,
}


def _looked_at(history: Sequence[Operation], guarantee: str, mode: str) -> int:
    """How many pairs of operations in the sessions the guarantee applies to."""
    first_reads = guarantee in ("monotonic-reads", "writes-follow-reads")
    second_reads = guarantee in ("monotonic-reads", "read-your-writes")
    count = 0
    for session in _sessions(history, mode):
        before = False
        for number in session:
            reads = history[number].kind == "read"
            if guarantee in _NEED_REVISIONS and not history[number].revision:
                continue
            count += before and reads == second_reads
            before = before or reads == first_reads
    return count


def violations(history: Sequence[Operation], guarantee: str, mode: str = "") -> list[SessionViolation]:
    """A sentence and the numbers of the two operations for each violation. `mode`: count only reads of this mode."""
    versions = _Versions(history)
    return [wrong for session in _sessions(history, mode) for wrong in _RULES[guarantee](versions, session)]


def _check_guarantees(name: str, guarantees: Sequence[str], run: Run, options: Options) -> Finding:
    mode = options["mode"]
    looked = {g: _looked_at(run.operations, g, mode) for g in guarantees}
    wrong = {g: found for g in guarantees if (found := violations(run.operations, g, mode))}
    blind = [g for g in guarantees if g in _NEED_REVISIONS and "register" in run.meta.own_clients.values()]
    if blind and not wrong:
        others = " and ".join(g for g in GUARANTEES if g not in _NEED_REVISIONS)
        text = f"{' and '.join(blind)} cannot be checked without revisions, which own clients do not report"
        return Finding(name, "unknown", f"{text}; use the checks {others}")
    if not any(looked.values()):
        return nothing_to_check(name, f"pairs of operations of one client to which {' or '.join(guarantees)} applies")
    figures = {g: float(len(wrong.get(g, ()))) for g in guarantees}
    total = sum(looked.values())
    if not wrong:
        unseen = [g for g in guarantees if not looked[g]]
        more = f" (none for {', '.join(unseen)})" if unseen else ""
        return Finding(name, "ok", f"holds for {total} pairs of operations{more}", total, figures=figures)
    first = next(iter(wrong))
    because = [f"{g}: {sentence}" for g, found in wrong.items() for sentence, _ in found[:5]]
    evidence = {"operations": list(wrong[first][0][1])}
    return Finding(
        name, "violated", f"{first} ({MEANINGS[first]}): {wrong[first][0][0]}", total, because, evidence, figures
    )


def _check(guarantee: str) -> Check:
    def judge(run: Run, options: Options) -> Finding:
        return _check_guarantees(guarantee, (guarantee,), run, options)

    doc = f"Session guarantee: {MEANINGS[guarantee]}."
    return Check(doc, judge, OPERATIONS, {"mode": MODE}, about="store", needs=Needs(clients=("register",)))


def _check_all(run: Run, options: Options) -> Finding:
    return _check_guarantees("serializable-sessions", options["guarantees"], run, options)


OPERATIONS = ("operations",)
MODE = Option("word", "count only reads of this mode; empty: all", "")
CHECKS: Mapping[str, Check] = {
    "serializable-sessions": Check(
        "All session guarantees hold for every client, serializable reads included.",
        _check_all,
        OPERATIONS,
        {"guarantees": Option("words", "the guarantees to check", GUARANTEES, GUARANTEES), "mode": MODE},
        about="store",
        needs=Needs(clients=("register",)),
    ),
    **{guarantee: _check(guarantee) for guarantee in GUARANTEES},
}
