"""Defines the values at run time. JSON's values are Python's own; the other types of CEL are the classes here."""

import base64
import re
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any

SECOND = 10**9
_UNITS = {"ns": 1, "us": 10**3, "µs": 10**3, "μs": 10**3, "ms": 10**6, "s": SECOND, "m": 60 * SECOND}
_UNITS["h"] = 3600 * SECOND
_SPAN = r"(\d{1,30}(?:\.\d{0,30})?|\.\d{1,30})(ns|us|µs|μs|ms|s|m|h)"
_INSTANT = re.compile(r"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d+))?(Z|[+-]\d\d:\d\d)", re.ASCII)
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_ESCAPES = {"underscores": "__", "dot": ".", "dash": "-", "slash": "/"}


class Failure(Exception):
    """The expression has no value. `||`, `&&`, `all` and `exists` absorb it where another operand decides."""


class Uint(int):
    __slots__ = ()


class UnorderedList(list[Any]):
    """A list of the type `set` or `map` in a custom resource. Its order does not count in a comparison."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class Optional:
    present: bool = False
    value: Any = None


@dataclass(frozen=True, slots=True)
class Opaque:
    """A value of a library, such as a URL, or a type as a value. `type` is the name in signatures."""

    type: str
    value: Any


@dataclass(frozen=True, slots=True, order=True)
class Duration:
    nanos: int

    def __post_init__(self) -> None:
        integer(self.nanos)

    @staticmethod
    def parse(text: str) -> Duration:
        if not re.fullmatch(rf"[+-]?(0|({_SPAN})+)", text, re.ASCII):
            raise Failure("type conversion error from 'string' to 'google.protobuf.Duration'")
        nanos = sum(int(Decimal(number) * _UNITS[unit]) for number, unit in re.findall(_SPAN, text))
        return Duration(-nanos if text[0] == "-" else nanos)

    def __str__(self) -> str:
        return f"{(Decimal(self.nanos) / SECOND).normalize():f}s"


@dataclass(frozen=True, slots=True, order=True)
class Timestamp:
    nanos: int

    def __post_init__(self) -> None:
        if not -62135596800 <= self.nanos // SECOND <= 253402300799:
            raise Failure("timestamp overflow")

    @staticmethod
    def parse(text: str) -> Timestamp:
        match = _INSTANT.fullmatch(text)
        if match is None:
            raise Failure("type conversion error from 'string' to 'google.protobuf.Timestamp'")
        seconds = (datetime.fromisoformat(match[1] + match[3]) - _EPOCH) // timedelta(seconds=1)
        return Timestamp(seconds * SECOND + int((match[2] or "").ljust(9, "0")[:9]))

    @property
    def moment(self) -> datetime:
        return _EPOCH + timedelta(microseconds=self.nanos // 1000)

    def __str__(self) -> str:
        return self.moment.isoformat()[:19] + f".{self.nanos % SECOND:09}".rstrip("0").rstrip(".") + "Z"


NONE = Optional()
NAMES: dict[type, str] = {
    bool: "bool", int: "int", Uint: "uint", float: "double", str: "string", bytes: "bytes", list: "list",
    UnorderedList: "list", tuple: "list", dict: "map", type(None): "null_type", Optional: "optional_type",
    Duration: "duration", Timestamp: "timestamp",
}  # fmt: skip
TYPE_NAMES = {
    **{name: name for name in "bool int uint double string bytes list map null_type type optional_type".split()},
    **{"google.protobuf.Duration": "duration", "google.protobuf.Timestamp": "timestamp"},
    **{"net.IP": "IP", "net.CIDR": "CIDR"},
}
"""The types that an expression can name, with their names in signatures."""


def type_of(value: Any) -> str:
    found: str = NAMES.get(type(value)) or getattr(value, "type", "dyn")
    return found


def integer(number: int) -> int:
    if not -(2**63) <= number < 2**63:
        raise Failure("integer overflow")
    return int(number)


def unsigned(number: int) -> Uint:
    if not 0 <= number < 2**64:
        raise Failure("unsigned integer overflow")
    return Uint(number)


def equal(one: Any, other: Any) -> bool:
    """Compares as CEL does: numbers by their value, whatever their type, and `true` is not 1."""
    if isinstance(one, list) and isinstance(other, list):
        if len(one) != len(other):
            return False
        if type(one) is UnorderedList:
            one, other = sorted(one, key=_canonical), sorted(other, key=_canonical)
        return all(map(equal, one, other, strict=False))
    if isinstance(one, dict) and isinstance(other, dict):
        return one.keys() == other.keys() and all(equal(value, other[key]) for key, value in one.items())
    if isinstance(one, Optional) and isinstance(other, Optional):
        return one.present == other.present and equal(one.value, other.value)
    return (type(one) is bool) == (type(other) is bool) and bool(one == other)


def _canonical(value: Any) -> str:
    if isinstance(value, dict):
        return str(sorted((str(key), _canonical(item)) for key, item in value.items()))
    return str(sorted(map(_canonical, value))) if isinstance(value, list) else repr(value)


def weight(value: Any) -> int:
    """Returns the size of a value in characters. An item of a list or map counts as ten more."""
    if isinstance(value, str | bytes):
        return len(value)
    if isinstance(value, list | tuple):
        return 10 * len(value) + sum(map(weight, value))
    if isinstance(value, dict):
        return 10 * len(value) + sum(map(weight, value)) + sum(map(weight, value.values()))
    if isinstance(value, Opaque) and isinstance(value.value, tuple):  # the parts of a URL or a version
        return weight(value.value)
    return weight(value.value) if isinstance(value, Optional) else 0


def unescaped(name: str) -> str:
    """Returns the property that a field such as `max__dash__size` or `__namespace__` stands for."""
    return re.sub(
        r"__([a-z]+)__", lambda match: _ESCAPES.get(match[1], match[1] if match[0] == name else match[0]), name
    )


def plain(value: Any) -> Any:
    """Returns a value as JSON has it."""
    match value:
        case Uint():
            return int(value)
        case None | bool() | int() | float() | str():
            return value
        case dict():
            return {str(key): plain(item) for key, item in value.items()}
        case list():
            return [plain(item) for item in value]
        case bytes():
            return base64.b64encode(value).decode()
        case Optional() | Opaque():
            return plain(value.value)
    return str(value)
