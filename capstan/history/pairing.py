"""Jepsen's histories are events; `pair_events` makes operations of them, each call with its answer."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import Any, Literal

from capstan.history.jepsen.values import read_log_steps, read_rebalances, read_transfer
from capstan.history.record import (
    ALL_KINDS,
    NEVER,
    REWIND_MODE,
    DatatypeKind,
    Kind,
    Operation,
    OperationBuilder,
    freeze,
)
from cluster.base.errors import UsageError

EventType = Literal["invoke", "ok", "fail", "info"]
TYPES: tuple[EventType, ...] = ("invoke", "ok", "fail", "info")
FUNCTIONS: dict[str, Kind | DatatypeKind] = {
    **{kind: kind for kind in ALL_KINDS},
    "r": "read",
    "w": "write",
    "get": "read",
    "put": "write",
    "del": "delete",
    "lock": "acquire",
    "unlock": "release",
}
"""Jepsen's :f to the kinds of operations."""
MAX_DISORDER = 1.0
"""Seconds by which an event may be older than one of another process before it: Jepsen's threads read the clock, and
then wait for their turn to write."""
ANSWER_IN_VALUE = frozenset({"read", "txn", "rw-txn", "dequeue", "drain", "generate"})
"""The kinds whose result Jepsen puts into the value of the answer."""
_NO_RESULT = frozenset({"write", "delete", "append", "add", "init", "enqueue", "assign", "subscribe", "commit"})
_EMPTY = ("empty", "exhausted")
"""Jepsen's clients let the dequeue of an empty queue fail with one of these as its error or value."""
Inspector = Callable[[Operation, str, str], None]
"""A function that is shown each operation of a file, with the places of its call and of its answer."""


@dataclass(slots=True)
class HistoryEvent:
    """`time`: seconds. `extra`: may have the client, mode, site, revision and result of the `Operation`."""

    process: int
    type: EventType
    function: str
    key: str
    value: Any
    time: float
    place: str
    error: str = ""
    extra: dict[str, Any] = field(default_factory=dict)


class TimeGoesBack(UsageError):
    """An event is earlier than the one before it."""


def pair_events(events: Iterable[HistoryEvent], inspect: Inspector | None = None) -> tuple[Operation, ...]:
    """The operations in the order of their calls. `info` and a missing answer are an unknown outcome. UsageError names
    an event that does not fit."""
    open_: dict[int, tuple[int, HistoryEvent]] = {}
    history: list[Any] = []
    builder, latest, own = OperationBuilder(), -NEVER, dict[int, float]()
    for event in events:
        if event.time >= latest:
            latest = event.time
        elif event.time < max(latest - MAX_DISORDER, own.get(event.process, -NEVER)):
            text = f"time goes back, from {latest:.12g} s to {event.time:.12g} s"
            raise TimeGoesBack(text, place=event.place, remedy="sort events by time")
        own[event.process] = event.time
        called = open_.pop(event.process, None)
        if event.type == "invoke":
            if called is not None:
                raise UsageError(
                    f"process {event.process} calls while its {called[1].function} has no answer",
                    place=event.place,
                    remedy="one operation per process at a time; after :info the client continues as another process",
                )
            open_[event.process] = (len(history), event)
            history.append(None)
        elif called is None:
            raise UsageError(
                f"an answer without a call of process {event.process}",
                place=event.place,
                remedy=f"an :invoke of process {event.process} before it (is the start of the file missing?)",
            )
        else:
            history[called[0]] = _operation(builder, called[1], event, inspect)
    for number, call in open_.values():
        history[number] = _operation(builder, call, replace(call, type="info", error=""), inspect)
    history.sort(key=attrgetter("start"))
    return tuple(history)


def kind_of(function: str, place: str) -> Kind | DatatypeKind:
    if function not in FUNCTIONS:
        raise UsageError(f"unknown function {function!r}", place=place, remedy=f"one of {', '.join(FUNCTIONS)}")
    return FUNCTIONS[function]


def _operation(
    builder: OperationBuilder, call: HistoryEvent, answer: HistoryEvent, inspect: Inspector | None
) -> Operation:
    """An answer without a function has that of its call."""
    kind = kind_of(call.function, call.place)
    if answer.function != call.function and answer.function and kind_of(answer.function, answer.place) != kind:
        raise UsageError(
            f"process {call.process} called {kind}, but the answer is for {answer.function}",
            place=answer.place,
            remedy=f":f :{call.function} as in the call",
        )
    value, given = _value(kind, call), call.extra.get
    outcome, end, result, error, revision = "unknown", NEVER, None, answer.error, given("revision", 0)
    if answer.type == "ok":
        outcome, end, error, revision = "ok", answer.time, "", answer.extra.get("revision", revision)
        result = answer.extra["result"] if "result" in answer.extra else _result(kind, value, answer)
    elif answer.type == "fail":
        is_empty = kind == "dequeue" and _found_empty(call, answer)
        outcome, end, error = ("ok", answer.time, "") if is_empty else ("fail", answer.time, error)
    if outcome != "ok" and kind in ("log-txn", "drain") and _got_part(call, answer):
        result = _result(kind, value, answer)
    client, site = given("client") or f"process {call.process}", given("site", "")
    mode = REWIND_MODE if given("seek-to-beginning?") else given("mode", "")
    values = (client, call.process, kind, call.key, value, call.time, end, outcome, result, mode, site, error, revision)
    operation = builder.build(values, call.place, answer.place)
    if inspect:
        inspect(operation, call.place, answer.place)
    return operation


def _found_empty(call: HistoryEvent, answer: HistoryEvent) -> bool:
    if "mode" in call.extra or "result" in answer.extra:  # Capstan wrote it, and an own client's error may be any text
        return "result" in answer.extra
    return answer.error in _EMPTY or answer.value in _EMPTY


def _got_part(call: HistoryEvent, answer: HistoryEvent) -> bool:
    """Returns whether an operation that did not succeed has got something before that."""
    changed = freeze(answer.value) != freeze(call.value)  # a vector is a list in some lines and a tuple in others
    return isinstance(answer.value, tuple | list) and (changed or "rebalance-log" in answer.extra)


def _value(kind: str, call: HistoryEvent) -> Any:
    match kind:
        case "acquire" | "release" if call.value is None:
            return f"process {call.process}"
        case "transfer":
            return read_transfer(call.value)
        case "log-txn":
            return read_log_steps(call.value)
        case "poll":
            return call.extra.get("offsets")
        case "send":
            return _only_step(kind, read_log_steps(call.value), call)[3]
    return call.value


def _only_step(kind: str, steps: Any, event: HistoryEvent) -> Any:
    match steps:
        case [["send", _, _, _] | ["poll", _] as step] if step[0] == kind:
            return step
    remedy = "with :key, one micro-operation, such as [[:send key message]]"
    raise UsageError(f"not a single {kind}: {event.value!r:.200}", place=event.place, remedy=remedy)


def _result(kind: str, called: Any, answer: HistoryEvent) -> Any:
    value = answer.value
    if kind in ANSWER_IN_VALUE:
        return value
    if kind in _NO_RESULT:
        return None
    if kind in ("send", "poll"):
        return _only_step(kind, read_log_steps(value, []), answer)[2 if kind == "send" else 1]
    if kind == "log-txn":
        steps = read_log_steps(value, called)
        return steps + read_rebalances(answer.extra, answer.place) if type(steps) is list else steps
    if kind == "acquire":
        token = value.get("fence") if type(value) is dict else value
        if type(token) is int and value != called:
            return token
    return value is not False
