"""Jepsen's histories are events; `pair_events` makes operations of them, each call with its answer."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import Any, Literal

from cluster._base.errors import UsageError
from cluster._experiments.history.record import KINDS, NEVER, Kind, Operation, OperationBuilder

EventType = Literal["invoke", "ok", "fail", "info"]
TYPES: tuple[EventType, ...] = ("invoke", "ok", "fail", "info")
FUNCTIONS: dict[str, Kind] = {
    **{kind: kind for kind in KINDS},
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


def pair_events(events: Iterable[HistoryEvent]) -> tuple[Operation, ...]:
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
            history[called[0]] = _operation(builder, called[1], event)
    for number, call in open_.values():
        history[number] = _operation(builder, call, replace(call, type="info", error=""))
    history.sort(key=attrgetter("start"))
    return tuple(history)


def kind_of(function: str, place: str) -> Kind:
    if function not in FUNCTIONS:
        raise UsageError(f"unknown function {function!r}", place=place, remedy=f"one of {', '.join(FUNCTIONS)}")
    return FUNCTIONS[function]


def _operation(builder: OperationBuilder, call: HistoryEvent, answer: HistoryEvent) -> Operation:
    """An answer without a function has that of its call."""
    kind = kind_of(call.function, call.place)
    if answer.function != call.function and answer.function and kind_of(answer.function, answer.place) != kind:
        raise UsageError(
            f"process {call.process} called {kind}, but the answer is for {answer.function}",
            place=answer.place,
            remedy=f":f :{call.function} as in the call",
        )
    value, given = call.value, call.extra.get
    if value is None and kind in ("acquire", "release"):
        value = f"process {call.process}"
    outcome, end, result, error, revision = "unknown", NEVER, None, answer.error, given("revision", 0)
    if answer.type == "ok":
        outcome, end, error, revision = "ok", answer.time, "", answer.extra.get("revision", revision)
        result = answer.extra["result"] if "result" in answer.extra else _result(kind, answer.value)
    elif answer.type == "fail":
        outcome, end = "fail", answer.time
    client, mode, site = given("client") or f"process {call.process}", given("mode", ""), given("site", "")
    values = (client, call.process, kind, call.key, value, call.time, end, outcome, result, mode, site, error, revision)
    return builder.build(values, call.place, answer.place)


def _result(kind: Kind, value: Any) -> Any:
    if kind in ("read", "txn"):
        return value
    if kind in ("write", "delete", "append"):
        return None
    return False if value is False else True
