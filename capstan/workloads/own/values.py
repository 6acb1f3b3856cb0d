"""Reads the values that a user's programs write: the results of a client, and the arguments of a generator."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from capstan.history.record import freeze

Test = Callable[[Any], bool]
ReadResult = Callable[[Any, Mapping[str, Any]], Any]
"""Turns the value of an answer to a request into the operation's result. It raises ProtocolError."""


class ProtocolError(Exception):
    """A program of the user has written something that the protocol does not allow."""


@dataclass(frozen=True, slots=True)
class Shape:
    """A form of JSON value, with the words for it. `absent` is what null stands for, where null fits."""

    words: str
    fits: Test
    absent: Any = None

    def __call__(self, value: Any, request: Mapping[str, Any]) -> Any:
        if not self.fits(value):
            article = "an" if request["f"][0] in "aeiou" else "a"
            quotes = ", without quotes" if isinstance(value, str) else ""
            raise ProtocolError(f'needs {self.words} as the "value" of {article} {request["f"]}{quotes}')
        return self.absent if value is None else freeze(value)


def is_number(value: Any) -> bool:
    return type(value) is int and -(2**63) <= value < 2**63


def is_text(value: Any) -> bool:
    return isinstance(value, str) and value != "" and value.isprintable()


def is_name(value: Any) -> bool:
    return is_number(value) or is_text(value)


def _from(least: int) -> Test:
    return lambda value: is_number(value) and value >= least


def _exactly(wanted: Any) -> Test:
    return lambda value: bool(value == wanted)


def _or_null(fits: Test) -> Test:
    return lambda value: value is None or fits(value)


def _list_of(*tests: Test, least: int = 0) -> Test:
    def item_fits(item: Any) -> bool:
        return any(fits(item) for fits in tests)

    return lambda value: isinstance(value, list) and len(value) >= least and all(map(item_fits, value))


def _row(*tests: Test) -> Test:
    return lambda value: (
        isinstance(value, list)
        and len(value) == len(tests)
        and all(fits(item) for fits, item in zip(tests, value, strict=True))
    )


def _steps(write: str) -> Shape:
    steps = _row(_exactly("r"), is_name, _exactly(None)), _row(_exactly(write), is_name, is_number)
    return Shape(f'a list of ["r", KEY, null] and ["{write}", KEY, NUMBER]', _list_of(*steps, least=1))


NOTHING = Shape("null", _exactly(None))
FLAG = Shape("true or false", lambda value: type(value) is bool)
NUMBER = Shape("a whole number", is_number)
NUMBER_OR_NULL = Shape("a whole number or null", _or_null(is_number))
COUNT = Shape(NUMBER_OR_NULL.words, NUMBER_OR_NULL.fits, 0)
ELEMENTS = Shape("a list of whole numbers or null", _or_null(_list_of(is_number)), ())
BALANCES = Shape("a list with a whole number or null for each account", _list_of(_or_null(is_number)))
TOKEN = Shape("false, true or a whole number", lambda value: FLAG.fits(value) or is_number(value))
NAME = Shape("a whole number of 64 bits or a printable text", is_name)
OFFSET = Shape("an offset, which is a whole number from 0,", _from(0))
SWAP = Shape("[EXPECTED, NEW]", _row(_or_null(is_number), is_number))
TRANSFER = Shape("[FROM, TO, AMOUNT]", _row(_from(0), _from(0), _from(1)))
CLAIM = Shape("[OWNER, SECONDS]", _row(is_name, _from(1)))
POSITIONS = Shape("a list of [KEY, OFFSET]", _list_of(_row(is_name, _from(0)), least=1))
LIST_STEPS, REGISTER_STEPS = _steps("append"), _steps("w")
_POLLED = Shape(
    "a list of [KEY, [[OFFSET, MESSAGE], ...]] with whole numbers",
    _list_of(_row(is_text, _list_of(_row(_from(0), is_number)))),
)


def polled(value: Any, request: Mapping[str, Any]) -> Any:
    logs = _POLLED(value, request)
    keys = {key for key, _ in logs}
    if len(keys) < len(logs) or not keys <= {key for key, _ in request["value"]}:
        raise ProtocolError('needs only the keys of its request, each at most once, in the "value" of a poll')
    return logs


def transaction(seen: Shape, placeholder: str, value: Any, request: Mapping[str, Any]) -> Any:
    """Returns the steps of a transaction whose reads have the shape `seen`."""
    asked, steps = request["value"], []
    if not isinstance(value, list) or len(value) != len(asked):
        raise ProtocolError(f'needs the {len(asked)} steps of its request as the "value" of a txn')
    for step, (name, key, element) in zip(value, asked, strict=True):
        if name != "r" and step != [name, key, element]:
            raise ProtocolError(f"needs the step {json.dumps([name, key, element])} unchanged and in its place")
        if name == "r" and not _row(_exactly(name), _exactly(key), seen.fits)(step):
            raise ProtocolError(f'needs the step ["r", "{key}", {placeholder}] in its place, with {seen.words}')
        steps.append((name, key, seen(step[2], request) if name == "r" else element))
    return tuple(steps)


def as_text(value: Any) -> str:
    """Returns any JSON value as a history keeps it, since a history has no mappings. Raises ProtocolError."""
    try:
        return json.dumps(value, sort_keys=True, allow_nan=False)
    except ValueError, RecursionError:
        raise ProtocolError('has a "value" with too large a number, or nested too deeply') from None
    except TypeError:
        raise ProtocolError('has a "value" that is no JSON, as with bytes or with keys of several types') from None
