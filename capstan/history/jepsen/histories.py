"""Jepsen's histories, read and written: EDN (`edn.py`) and the log lines of `jepsen.util`.

Source: jepsen.history.Op. Events of the nemesis are skipped.
"""

import math
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from capstan.history.datatypes import balances_of, datatypes_in, operations_on
from capstan.history.jepsen import edn
from capstan.history.jepsen.edn import Keyword
from capstan.history.jepsen.values import write_log_fields, write_transfer
from capstan.history.pairing import (
    ANSWER_IN_VALUE,
    FUNCTIONS,
    TYPES,
    EventType,
    HistoryEvent,
    Inspector,
    TimeGoesBack,
    pair_events,
)
from capstan.history.record import KINDS, NEVER, REWIND_MODE, Operation, freeze
from capstan.history.text_blocks import whole_lines
from cluster.base.errors import UsageError

REGISTER = "register"
"""The key of a history without keys."""
_LINE = re.compile(r"jepsen\.util\s+-\s+(\d+)\s+:(invoke|ok|fail|info)\s+:(\S+)\s+(.+?)\s*$")
_TYPE: Mapping[str, EventType] = {"ok": "ok", "fail": "fail", "unknown": "info"}
_LISTS = (tuple, list)
_TRANSACTIONS = {"append": "txn", "w": "rw-txn", "send": "log-txn", "poll": "log-txn"}
"""Jepsen calls them all txn, and these micro-operations tell them apart."""
_WITHOUT_KEY = frozenset({*_TRANSACTIONS.values(), "assign", "subscribe"})
_ON_LOGS = ("send", "poll", "log-txn")
_WITHOUT_DATA = ("crash", "debug-topic-partitions")
"""With these, Jepsen's workload `kafka` replaces a client and logs the state of the brokers."""
Elements = Iterator[tuple[Any, int]]
"""Those of a file, each with its line."""


# ── log lines ────────────────────────────────────────────────────────────────────────────────────────────────


def from_log(text: str, key: str = REGISTER, place: str = "log") -> tuple[Operation, ...]:
    """The operations in the order of their calls. A line's number is its time, and lines of other loggers are skipped.

    A compare-and-set that failed may have had any reason, so nothing is concluded about the value."""
    return read_log([text], key, place)


def read_log(blocks: Iterable[str], key: str, place: str) -> tuple[Operation, ...]:
    """The same of a text that comes in blocks."""
    return pair_events(_logged(blocks, key, place))


def _logged(blocks: Iterable[str], key: str, place: str) -> Iterator[HistoryEvent]:
    for number, line in enumerate((line for text, _ in whole_lines(blocks) for line in text.split("\n")), start=1):
        match = _LINE.search(line)
        if match is None:
            if "jepsen.util" in line and ":nemesis" not in line and re.search(r":(invoke|ok|fail|info)\b", line):
                raise UsageError("incomplete line", place=f"{place}:{number}", remedy="PROCESS :type :function value")
            continue
        here = f"{place}:{number}"
        type: EventType = next(t for t in TYPES if t == match[2])
        if FUNCTIONS.get(match[3]) not in KINDS:
            remedy = "a log holds a register or a lock; for other data, name Jepsen's history.edn"
            raise UsageError(f"unknown function {match[3]!r}", place=here, remedy=remedy)
        value = _value(match[4], here) if type in ("invoke", "ok") else None
        yield HistoryEvent(int(match[1]), type, match[3], key, value, float(number), here)


def _value(text: str, place: str) -> Any:
    if text in ("nil", ":timed-out"):
        return None
    if text.startswith("[") and text.endswith("]"):
        return tuple(_value(part, place) for part in text[1:-1].split())
    try:
        return int(text)
    except ValueError:
        raise UsageError(f"{text!r} is not a value of a register", place=place, remedy="a number or nil") from None


def to_log(history: Iterable[Operation]) -> str:
    """Events in the order of time, one per line. UsageError for what the format cannot hold: a second key, operations
    other than read, write and cas, and values that are not whole numbers. Times, modes and revisions are lost."""
    operations = list(history)
    keys = sorted({o.key for o in operations})
    if len(keys) > 1:
        text = f"a log of jepsen.util has one register, but the history has {len(keys)} keys: {', '.join(keys[:3])}"
        raise UsageError(text, place="--to-format log", remedy="--to-format edn")
    lines = []
    for o, type in _in_order(operations):
        if o.kind not in ("read", "write", "cas"):
            raise UsageError(
                f"a log of jepsen.util cannot have a {o.kind}", place="--to-format log", remedy="--to-format edn"
            )
        value = o.result if type == "ok" and o.kind == "read" else o.value
        if type == "ok" and o.kind == "cas" and o.result is False:
            type = "fail"
        text = _format_log_value(value)
        if o.kind == "read" and type in ("fail", "info"):
            type, text = "fail", ":timed-out"  # as in Porcupine's test data: both say nothing about the value
        lines.append(f"INFO  jepsen.util - {o.process}\t:{type}\t:{o.kind}\t{text}\n")
    return "".join(lines)


def _format_log_value(value: Any) -> str:
    if value is None:
        return "nil"
    if isinstance(value, tuple):
        return f"[{' '.join(_format_log_value(part) for part in value)}]"
    if isinstance(value, int) and not isinstance(value, bool):
        return str(value)
    raise UsageError(
        f"a log of jepsen.util cannot have the value {value!r}", place="--to-format log", remedy="--to-format edn"
    )


# ── EDN ──────────────────────────────────────────────────────────────────────────────────────────────────────


@dataclass(slots=True)
class _Layout:
    """What all events so far agree with: values are [key value]; there are times. `gets`: a read is called get.
    `txn` is the kind of its transactions, once that is known."""

    keyed: bool = True
    timed: bool = True
    gets: bool = False
    txn: str = ""


class _OtherLayout(Exception):
    """The events before this one were misread."""


class _FirstTransaction(Exception):
    """The kind of the file's transactions is needed."""


def _kind_of_transactions(elements: Elements, datatype: str) -> str:
    """The first write decides. Without any, a read of a number is one of a register."""
    kind = "rw-txn" if datatype == "rw-register" else "txn"
    for m, _ in elements:
        steps = m.get("value") if type(m) is dict and m.get("f", "txn") in ("txn", None) else ()
        for step in steps if isinstance(steps, _LISTS) else ():
            match step:
                case [str(name), *_] if name in _TRANSACTIONS:
                    return _TRANSACTIONS[name]
                case ["r", _, int()]:
                    kind = "rw-txn"
    return kind


def from_elements(
    read: Callable[[], Elements], place: str, datatype: str = "", inspect: Inspector | None = None
) -> tuple[Operation, ...]:
    """Of events in EDN or JSON. They are too many to be kept, so `read` begins anew if one of them, mostly the first,
    shows that the file has no keys or no times."""
    layout = _Layout()
    while True:
        elements = read()
        try:
            history = pair_events(_client_events(elements, layout, place), inspect)
            break
        except TimeGoesBack:
            if all("time" in m for m, _ in elements if type(m) is dict and type(m.get("process")) is int):
                raise
            layout.timed = False
        except _FirstTransaction:
            layout.txn = _kind_of_transactions(read(), datatype)
        except _OtherLayout:
            pass
    if not history:
        remedy = "maps such as {:type :invoke, :f :read, ...}"
        raise UsageError("the file has no operations", place=place, remedy=remedy)
    return _empty_as_missing(history) if layout.gets else history


def _empty_as_missing(history: tuple[Operation, ...]) -> tuple[Operation, ...]:
    """A store with get and put answers "" for a key that it does not have: to it the two are one value."""
    if not any(o.result == "" for o in history):
        return history

    def plain(value: Any) -> Any:
        return tuple(map(plain, value)) if isinstance(value, tuple) else None if value == "" else value

    def changed(o: Operation) -> Operation:
        value, result = plain(o.value), plain(o.result)
        return o if (value, result) == (o.value, o.result) else replace(o, value=value, result=result)

    return tuple(changed(o) if o.kind in ("read", "write", "cas") else o for o in history)


def _client_events(elements: Elements, layout: _Layout, place: str) -> Iterator[HistoryEvent]:
    count = 0.0
    for m, line in elements:
        here = f"{place}:{line}"
        if type(m) is not dict or "process" not in m or "type" not in m:
            remedy = "a map with :process, :type, :f and :value"
            raise UsageError(f"not an operation: {edn.write(m)[:60]}", place=here, remedy=remedy)
        process, phase, function, value = m["process"], m["type"], m.get("f"), m.get("value")
        if type(process) is not int:
            if type(process) is Keyword or process in ("nemesis", ":nemesis", None):
                continue
            raise UsageError(f"process {process!r} is not a whole number", place=here, remedy="such as 3, or nemesis")
        if phase not in TYPES:
            raise UsageError(f"unknown type of event {phase!r}", place=here, remedy=f"one of {', '.join(TYPES)}")
        if type(function) is not str:
            function = str(function) if function is not None else _implied_function(phase, value, here)
        if function in _WITHOUT_DATA:
            continue
        function, key, value = _function_key_and_value(m, function, layout)
        time = count
        if layout.timed:
            time = given / 1e9 if type(given := m.get("time")) is int else _seconds(m, layout, here)
        count += 1
        error = m.get("error") or ""
        yield HistoryEvent(process, phase, function, key, value, time, here, error and _error_text(error), m)


def _implied_function(phase: str, value: Any, here: str) -> str:
    """Elle's histories leave :f out, as all are transactions."""
    if type(value) in _LISTS and all(type(step) in _LISTS and len(step) == 3 for step in value):
        return "txn"
    if phase == "invoke":
        raise UsageError("a call without :f", place=here, remedy="such as :f :read; only a transaction needs none")
    return ""


def _function_key_and_value(m: dict[str, Any], function: str, layout: _Layout) -> tuple[str, str, Any]:
    if function == "txn":
        if not layout.txn:
            raise _FirstTransaction
        # A run with several workloads may have transactions of two kinds, so `to_edn` states the kind.
        return str(m.get("txn-kind", layout.txn)), "", m.get("value")
    if function in _ON_LOGS:
        return function if "key" in m else "log-txn", str(m.get("key", "")), m.get("value")
    if function in _WITHOUT_KEY:
        return function, "", m.get("value")
    return function, *_key_and_value(m, function, layout)


def _key_and_value(m: dict[str, Any], function: str, layout: _Layout) -> tuple[str, Any]:
    """With keys every call has [key value], with nil for a read and a pair for a cas."""
    value: Any = m.get("value")
    key = m.get("key", REGISTER)
    if function == "get":
        layout.gets = True
    if layout.keyed:
        pair = type(value) in _LISTS and len(value) == 2
        if m["type"] == "invoke" and (
            not pair
            or "key" in m
            or (value[1] is not None and function in ("read", "r", "get"))
            or (function == "cas" and type(value[1]) not in _LISTS)
        ):
            layout.keyed = False
            raise _OtherLayout
        if pair:
            key, value = value
    return key if type(key) is str else str(freeze(key)), value


def _seconds(m: dict[str, Any], layout: _Layout, here: str) -> float:
    if "time" not in m:
        layout.timed = False
        raise _OtherLayout
    time = m["time"]
    if type(time) is not float or not math.isfinite(time):
        raise UsageError(f"time {time!r} is not a number", place=here, remedy="nanoseconds since the start")
    return time / 1e9


def _error_text(error: Any) -> str:
    return error if isinstance(error, str) else edn.write(error)


def to_edn(history: Iterable[Operation]) -> str:
    """Events in the order of time, one per line, for Jepsen, Knossos and Elle. Values are [key value] if there are
    several keys. Fields that Jepsen does not have (client, mode, site, revision, the result of an answer) get their own
    keys, so that nothing is lost."""
    operations = list(history)
    keyed = len({o.key for o in operations if o.kind not in _WITHOUT_KEY and o.kind not in _ON_LOGS}) > 1
    mixed = len({o.kind for o in operations}.intersection(_TRANSACTIONS.values())) > 1
    banks = {o.key for o in operations_on("bank", operations)} if "bank" in datatypes_in(operations) else ()
    rows = []
    for index, (time, number, type) in enumerate(_events(operations)):
        o = operations[number]
        function = "txn" if o.kind in _TRANSACTIONS.values() else o.kind
        fields: dict[str, Any] = {"index": index, "time": round(time * 1e9), "process": o.process}
        fields |= {"type": Keyword(type), "f": Keyword(function)}
        fields |= _call(o, keyed) if type == "invoke" else _answer(o, keyed, o.key in banks)
        if mixed and function == "txn":
            fields["txn-kind"] = Keyword(o.kind)
        rows.append(edn.write({Keyword(name): value for name, value in fields.items()}))
    return "\n".join(rows) + "\n"


def _in_order(operations: Sequence[Operation]) -> Iterator[tuple[Operation, EventType]]:
    for _, number, type in _events(operations):
        yield operations[number], type


def _events(operations: Sequence[Operation]) -> list[tuple[float, int, EventType]]:
    """(time, number of the operation, type) of all calls and answers in the order of time. At the same time answers
    come before calls, except the call of the answered operation itself."""
    ends = _ends(operations)
    events: list[tuple[float, int, int, EventType]] = []
    for number, o in enumerate(operations):
        events.append((o.start, 1, number, "invoke"))
        events.append((ends[number], 0 if ends[number] > o.start else 2, number, _TYPE[o.outcome]))
    events.sort(key=lambda entry: entry[:3])
    return [(time, number, type) for time, _, number, type in events]


def _ends(operations: Sequence[Operation]) -> list[float]:
    """When each operation ended; one of unknown outcome when its client continued, or at the end of the history."""
    following = max([0.0, *(o.start for o in operations), *(o.end for o in operations if o.end < NEVER)])
    later: dict[int, float] = {}
    ends = [0.0] * len(operations)
    for number in sorted(range(len(operations)), key=lambda n: (operations[n].start, n), reverse=True):
        o = operations[number]
        ends[number] = later.get(o.process, following) if o.end == NEVER else o.end
        later[o.process] = o.start
    return ends


def _call(o: Operation, keyed: bool) -> dict[str, Any]:
    fields = write_log_fields(o, answer=False) if o.kind in _ON_LOGS else _value_fields(o, o.value, keyed)
    named = {"client": o.client, "mode": o.mode, "site": o.site, "seek-to-beginning?": o.mode == REWIND_MODE}
    return {"value": fields["value"]} | {name: value for name, value in named.items() if value} | fields


def _answer(o: Operation, keyed: bool, of_bank: bool) -> dict[str, Any]:
    if o.kind in _ON_LOGS:
        fields = write_log_fields(o, answer=True)
    elif o.outcome != "ok":
        fields = _value_fields(o, o.result if o.kind == "drain" else o.value, keyed)
    elif o.kind == "dequeue" and o.result is None:  # Jepsen would take an ok for the delivery of the element nil
        fields = _value_fields(o, None, keyed) | {"type": Keyword("fail"), "error": Keyword("empty"), "result": None}
    elif o.kind in ANSWER_IN_VALUE:
        fields = _value_fields(o, balances_of(o) if of_bank and o.kind == "read" else o.result, keyed)
    else:
        fields = _value_fields(o, o.value, keyed) | {"result": o.result}
    return fields | {name: value for name, value in (("revision", o.revision), ("error", o.error)) if value}


def _value_fields(o: Operation, value: Any, keyed: bool) -> dict[str, Any]:
    if o.kind in ("txn", "rw-txn"):
        value = tuple((Keyword(step[0]), *step[1:]) for step in value)
    elif o.kind == "transfer":
        value = write_transfer(value)
    if o.kind in _WITHOUT_KEY:
        return {"value": value}
    return {"value": (o.key, value)} if keyed else {"value": value, "key": o.key}
