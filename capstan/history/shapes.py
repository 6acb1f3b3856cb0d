"""Says which values and results each kind of operation may have, so that no check meets one of another type."""

from collections.abc import Callable, Mapping
from operator import call
from typing import Any, NamedTuple

Test = Callable[[Any], bool]


class Shape(NamedTuple):
    """A type of frozen values, with the words for it in an error."""

    words: str
    fits: Test


class Pairs(tuple[Any, ...]):
    """The frozen form of a map that is a result in a file. A bank may answer with one, and a set may not."""

    __slots__ = ()


def _any(value: Any) -> bool:
    return True


def _whole(value: Any) -> bool:
    return type(value) is int


def _text(value: Any) -> bool:
    return isinstance(value, str)


def _name(value: Any) -> bool:
    return type(value) is int or isinstance(value, str)


def _or_none(fits: Test) -> Test:
    return lambda value: value is None or fits(value)


def _list_of(fits: Test) -> Test:
    return lambda value: isinstance(value, tuple) and all(map(fits, value))


def _row(*tests: Test) -> Test:
    def fits(value: Any) -> bool:
        if type(value) is not tuple or len(value) != len(tests):
            return False
        return all(map(call, tests, value, strict=False))

    return fits


_batches = _list_of(_row(_name, _list_of(_row(_whole, _any))))
_balances = _list_of(_or_none(_whole))
_accounts = _list_of(_row(_name, _or_none(_whole)))


def _log_step(step: Any) -> bool:
    match step:
        case ("send", key, offset, _):
            return _name(key) and (offset is None or _whole(offset))
        case ("poll", batches):
            return _batches(batches)
        case ("rebalance", keys):
            return _KEYS.fits(keys)
    return False


def _register_step(step: Any) -> bool:
    if type(step) is not tuple or len(step) != 3 or not _name(step[1]):
        return False
    return bool(step[0] == "r" or (step[0] == "w" and step[2] is not None))


def _claim(value: Any) -> bool:
    return not (isinstance(value, tuple) and len(value) == 2) or type(value[1]) in (int, float)


WHOLE = Shape("a whole number", _whole)
_SOMETHING = Shape("anything but null", lambda value: value is not None)
_FLAG = Shape("true or false", lambda value: value in (None, True, False))
_KEYS = Shape("a list of keys", _list_of(_name))
_OFFSETS = Shape("a list of [key, offset]", _list_of(_row(_name, _whole)))
_ELEMENTS = Shape("a list of elements", lambda value: type(value) is tuple)
_REGISTER_STEPS = Shape('a list of ["r", key, value or null] and ["w", key, value]', _list_of(_register_step))
_LOG_STEPS = Shape("a list of sends and polls, with whole numbers as offsets", _list_of(_log_step))

VALUES: Mapping[str, Shape] = {
    "acquire": Shape("an owner, or [owner, seconds]", _claim),
    "compact": WHOLE,
    "init": Shape("a list of whole numbers", _list_of(_whole)),
    "transfer": Shape("two accounts and a whole amount", _row(_name, _name, _whole)),
    "enqueue": _SOMETHING,
    "rw-txn": _REGISTER_STEPS,
    "poll": _OFFSETS,
    "commit": _OFFSETS,
    "committed": _KEYS,
    "log-txn": _LOG_STEPS,
    "assign": _KEYS,
    "subscribe": _KEYS,
    "own": Shape("[name, JSON text]", _row(_text, _text)),
}
"""A kind that is absent may have any value."""
RESULTS: Mapping[str, Shape] = {
    "cas": _FLAG,
    "delete": _FLAG,
    "release": _FLAG,
    "transfer": _FLAG,
    "acquire": Shape("true, false or a whole number", _or_none(lambda value: isinstance(value, int))),
    "drain": _ELEMENTS,
    "generate": _SOMETHING,
    "rw-txn": _REGISTER_STEPS,
    "send": WHOLE,
    "poll": Shape("a list of [key, list of [offset, message]]", _batches),
    "committed": _OFFSETS,
    "log-txn": _LOG_STEPS,
    "own": Shape("JSON text", _or_none(_text)),
}
READS: Mapping[str, Shape] = {
    "set": Shape(_ELEMENTS.words, _or_none(_ELEMENTS.fits)),
    "counter": Shape(WHOLE.words, _or_none(_whole)),
    "bank": Shape("a list or a map of whole numbers", lambda value: _balances(value) or _accounts(value)),
}
"""The results of reads, by the data type of their key. A set or a counter that was never written may be null."""
