"""The operators and functions of the language itself, by their signatures."""

import math
import operator
import re
from collections.abc import Callable
from datetime import UTC, datetime, timedelta, timezone
from decimal import Decimal
from functools import lru_cache, partial
from typing import Any

from cluster.api.apiextensions.structural_schema import pattern_of
from cluster.apiserver.admission.cel_language.values import (
    NONE,
    SECOND,
    Duration,
    Failure,
    Opaque,
    Optional,
    Timestamp,
    equal,
    integer,
    type_of,
    unsigned,
)

ORDERED = "T=int|uint|double|bool|string|bytes|duration|timestamp"
_NUMBERS = ("int", "uint", "double")
_TRUTHS = {word: word[0] in "1tT" for word in "1 t T true TRUE True 0 f F false FALSE False".split()}


@lru_cache(maxsize=1024)
def regex(pattern: str) -> Any:
    """Returns the compiled pattern; raises ValueError."""
    return pattern_of(pattern)


def _quotient(one: int, other: int) -> int:
    """Rounds towards zero."""
    if not other:
        raise Failure("division by zero")
    return abs(one) // abs(other) * (1 if (one < 0) == (other < 0) else -1)


def _remainder(one: int, other: int) -> int:
    if not other:
        raise Failure("modulus by zero")
    return one - other * _quotient(one, other)


def _ratio(one: float, other: float) -> float:
    return one / other if other else one * math.copysign(math.inf, other)


def _checked(result: Callable[[int], Any], function: Callable[[int, int], int], one: int, other: int) -> Any:
    return result(function(one, other))


def _lookup(where: Any, key: Any) -> Optional:
    if isinstance(where, Optional):
        return _lookup(where.value, key) if where.present else NONE
    if isinstance(where, dict):
        return Optional(True, where[key]) if key in where else NONE
    if not isinstance(where, list) or type_of(key) not in _NUMBERS or key != int(key):
        raise Failure("no such overload")
    return Optional(True, where[int(key)]) if 0 <= key < len(where) else NONE


def _index(where: Any, key: Any) -> Any:
    found = _lookup(where, key)
    if not found.present:
        raise Failure(f"no such key: {key}" if isinstance(where, dict) else f"index out of bounds: {key}")
    return found.value


def _value(optional: Optional) -> Any:
    if not optional.present:
        raise Failure("optional.none() dereference")
    return optional.value


def _parsed(text: str, pattern: str, type: str) -> str:
    if not re.fullmatch(pattern, text, re.ASCII):
        raise Failure(f"type conversion error from 'string' to '{type}'")
    return text


def text_of(value: Any) -> str:
    """Returns `string(value)`."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float):
        if not math.isfinite(value):
            return "NaN" if math.isnan(value) else "+Inf" if value > 0 else "-Inf"
        digits = Decimal(repr(value)).normalize()
        if -4 <= digits.adjusted() < 6:
            return f"{digits:f}"
        return f"{digits.scaleb(-digits.adjusted()):f}e{digits.adjusted():+03}"
    return value.decode() if isinstance(value, bytes) else str(value)


def _local(instant: Timestamp, zone: str) -> datetime:
    if match := re.fullmatch(r"([+-]?)(\d\d?):(\d\d)", zone):
        offset = timedelta(hours=int(match[2]), minutes=int(match[3]))
        return instant.moment.astimezone(timezone(-offset if match[1] == "-" else offset))
    from zoneinfo import ZoneInfo  # slow to import, and rarely needed

    try:
        return instant.moment.astimezone(UTC if zone == "UTC" else ZoneInfo(zone))
    except KeyError, OSError:
        raise Failure(f"unknown time zone {zone}") from None


def _part(read: Callable[[datetime], int], instant: Timestamp, zone: str = "UTC") -> int:
    return read(_local(instant, zone))


_ARITHMETIC = {"+": operator.add, "-": operator.sub, "*": operator.mul, "/": _quotient, "%": _remainder}
_ORDERS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
_PARTS: dict[str, Callable[[datetime], int]] = {
    "FullYear": lambda moment: moment.year,
    "Month": lambda moment: moment.month - 1,
    "Date": lambda moment: moment.day,
    "DayOfMonth": lambda moment: moment.day - 1,
    "DayOfWeek": lambda moment: moment.isoweekday() % 7,
    "DayOfYear": lambda moment: moment.timetuple().tm_yday - 1,
    "Hours": lambda moment: moment.hour,
    "Minutes": lambda moment: moment.minute,
    "Seconds": lambda moment: moment.second,
    "Milliseconds": lambda moment: moment.microsecond // 1000,
}
_INDEX = "{0}(list<A>, int) {1}; {0}(map<K,A>, K) {1}"
_OPTIONAL_INDEX = "{0}(optional<list<A>>, int) optional<A>; {0}(optional<map<K,A>>, K) optional<A>"

TABLE: dict[str, Callable[..., Any]] = {
    **{f"_{sign}_(int, int) int": partial(_checked, integer, do) for sign, do in _ARITHMETIC.items()},
    **{f"_{sign}_(uint, uint) uint": partial(_checked, unsigned, do) for sign, do in _ARITHMETIC.items()},
    **{f"_{sign}_(double, double) double": _ARITHMETIC[sign] for sign in "+-*"},
    "_/_(double, double) double": _ratio,
    "T=string|bytes|list<A>: _+_(T, T) T": operator.add,
    "_+_(duration, duration) duration": lambda one, other: Duration(one.nanos + other.nanos),
    "_+_(timestamp, duration) timestamp; _+_(duration, timestamp) timestamp": lambda a, b: Timestamp(a.nanos + b.nanos),
    "T=duration|timestamp: _-_(T, T) duration": lambda one, other: Duration(one.nanos - other.nanos),
    "_-_(timestamp, duration) timestamp": lambda one, other: Timestamp(one.nanos - other.nanos),
    "-_(int) int": lambda number: integer(-number),
    "-_(double) double": operator.neg,
    "!_(bool) bool": operator.not_,
    "_==_(A, A) bool": equal,
    "_!=_(A, A) bool": lambda one, other: not equal(one, other),
    **{f"{ORDERED}: _{sign}_(T, T) bool": do for sign, do in _ORDERS.items()},
    **{f"T=int|uint|double: _{sign}_(T, {other}) bool": do for sign, do in _ORDERS.items() for other in _NUMBERS},
    "@in(A, list<A>) bool": lambda item, items: any(equal(item, each) for each in items),
    "@in(K, map<K,A>) bool": lambda key, entries: key in entries,
    _INDEX.format("_[_]", "A"): _index,
    _INDEX.format("_[?_]", "optional<A>"): _lookup,
    _OPTIONAL_INDEX.format("_[_]"): _lookup,
    _OPTIONAL_INDEX.format("_[?_]"): _lookup,
    "T=string|bytes|list<A>|map<K,A>: size(T) int; T=string|bytes|list<A>|map<K,A>: T.size() int": len,
    "string.contains(string) bool": operator.contains,
    "string.startsWith(string) bool": str.startswith,
    "string.endsWith(string) bool": str.endswith,
    "string.matches(string) bool; matches(string, string) bool": lambda text, by: regex(by).search(text) is not None,
    # Conversions.
    "T=int|uint|double: int(T) int": lambda number: integer(int(number)),
    "int(string) int": lambda text: integer(int(_parsed(text, r"[+-]?\d+", "int"))),
    "int(timestamp) int": lambda instant: instant.nanos // SECOND,
    "int(duration) int": lambda span: span.nanos,
    "T=int|uint|double: uint(T) uint": lambda number: unsigned(int(number)),
    "uint(string) uint": lambda text: unsigned(int(_parsed(text, r"\d+", "uint"))),
    "T=int|uint|double: double(T) double": float,
    "double(string) double": lambda text: float(_parsed(text, r"[-+.\w]+", "double")),
    f"{ORDERED}: string(T) string": text_of,
    "bytes(string) bytes": str.encode,
    "bool(string) bool": lambda text: _TRUTHS[_parsed(text, "|".join(_TRUTHS), "bool")],
    "duration(string) duration": Duration.parse,
    "timestamp(string) timestamp": Timestamp.parse,
    "timestamp(int) timestamp": lambda seconds: Timestamp(seconds * SECOND),
    "T=bytes|bool|duration|timestamp: T(T) T; dyn(A) dyn": lambda value: value,
    "type(A) type": lambda value: Opaque("type", type_of(value)),
    # Times.
    **{
        f"timestamp.get{name}() int; timestamp.get{name}(string) int": partial(_part, read)
        for name, read in _PARTS.items()
    },
    "duration.getHours() int": lambda span: _quotient(span.nanos, 3600 * SECOND),
    "duration.getMinutes() int": lambda span: _quotient(span.nanos, 60 * SECOND),
    "duration.getSeconds() int": lambda span: _quotient(span.nanos, SECOND),
    "duration.getMilliseconds() int": lambda span: _quotient(span.nanos, 10**6),
    # Optional values.
    "optional:of(A) optional<A>": lambda value: Optional(True, value),
    "optional:ofNonZeroValue(A) optional<A>": lambda value: Optional(True, value) if value else NONE,
    "optional:none() optional<A>": lambda: NONE,
    "optional:unwrap(list<optional<A>>) list<A>; list<optional<A>>.unwrapOpt() list<A>": (
        lambda items: [item.value for item in items if item.present]
    ),
    "optional<A>.hasValue() bool": lambda optional: optional.present,
    "optional<A>.value() A": _value,
    "optional<A>.or(optional<A>) optional<A>": lambda optional, other: optional if optional.present else other,
    "optional<A>.orValue(A) A": lambda optional, other: optional.value if optional.present else other,
    "list<A>.first() optional<A>": lambda items: _lookup(items, 0),
    "list<A>.last() optional<A>": lambda items: _lookup(items, len(items) - 1),
}
