"""Options of checks: their declaration, and `resolve`, which reads the values that a scenario gives.

Values come from YAML: a duration is a number of seconds or "500ms", a share a number from 0 to 1 or "90%".
"""

import difflib
import math
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from cluster.base.errors import UsageError
from cluster.base.units import format_number, parse_duration, parse_share, parse_size
from cluster.config.timers import Delay, Timers, excess

OptionType = Literal["duration", "share", "bytes", "number", "integer", "flag", "word", "words", "text", "program"]
Clock = Callable[[], float]


@dataclass(frozen=True, slots=True)
class Option:
    """One option of a check. Types: a duration is in seconds, a share from 0 to 1, words are a list or one text with
    commas. `choices`: the words that are allowed. `above`, `most`: a number must be greater than the one, and at most
    the other."""

    type: OptionType
    doc: str
    default: Any = None
    choices: tuple[str, ...] = ()
    above: float | None = None
    most: float | None = None
    grows_with: Delay = field(default_factory=dict, hash=False)
    """The default suits the profile, and grows by as much as the timers of a run lengthen this delay."""
    timer: str = ""
    """A timer whose value is the default in a run that has set it."""

    def default_for(self, timed: Timed | None) -> Any:
        if timed is None:
            return self.default
        if self.timer in timed.timers:
            return timed.timers[self.timer]
        more = excess(timed.profile, timed.timers, self.grows_with)
        return self.default + more if more else self.default

    def bounds(self) -> str:
        """The limits in words; "" without any."""
        above = "" if self.above is None else f"more than {self.above:g}"
        most = "" if self.most is None else f"at most {self.most:g}"
        return " and ".join(filter(None, (above, most)))

    def allows(self, number: float) -> bool:
        return (self.above is None or number > self.above) and (self.most is None or number <= self.most)


@dataclass(frozen=True, slots=True)
class Options:
    """The values of all options of a check, defaults included. `clock` (seconds) enforces limits on time; None: there
    are none."""

    values: Mapping[str, Any] = field(default_factory=dict)
    clock: Clock | None = None

    def __getitem__(self, name: str) -> Any:
        return self.values[name]


class Timed(Protocol):
    """The record of a run, or the shape of a scenario's cluster."""

    @property
    def profile(self) -> str: ...

    @property
    def timers(self) -> Timers: ...


def resolve(
    declared: Mapping[str, Option], given: Mapping[str, Any], place: str, timed: Timed | None = None
) -> dict[str, Any]:
    """Returns the values of all options, with defaults that follow the timers of `timed`. Raises UsageError for an
    unknown option or an invalid value."""
    for name in given:
        if name not in declared:
            near = difflib.get_close_matches(name, declared, n=1)
            known = f"known: {', '.join(declared)}" if declared else "this check has none"
            raise UsageError(f"no option {name!r}", place=place, remedy=f"did you mean {near[0]!r}?" if near else known)
    return {
        name: _value(option, given[name], f"{place}: {name}") if name in given else option.default_for(timed)
        for name, option in declared.items()
    }


def _value(option: Option, value: Any, place: str) -> Any:
    if option.type in _UNITS:
        return _UNITS[option.type](value, place=place)
    try:
        return _READERS[option.type](option, value)
    except ValueError as error:
        raise UsageError(f"{value!r} is not {error}", place=place, remedy=option.doc) from None


def _number(option: Option, value: Any) -> float:
    return _bounded(option, _plain(value, "a number"))


def _bytes(option: Option, value: Any) -> float:
    with suppress(UsageError):
        return parse_size(format_number(value) if type(value) in (int, float) and 0 <= value < math.inf else str(value))
    raise ValueError("a size")


def _integer(option: Option, value: Any) -> int:
    number = _plain(value, "a whole number")
    if not math.isfinite(number) or number != int(number):
        raise ValueError("a whole number")
    return int(_bounded(option, number))


def _bounded(option: Option, number: float) -> float:
    if math.isnan(number) or not option.allows(number):
        raise ValueError(f"a number {option.bounds()}".rstrip())
    return number


def _flag(_: Option, value: Any) -> bool:
    if not isinstance(value, bool):
        raise ValueError("true or false")
    return value


def _word(option: Option, value: Any) -> str:
    if not isinstance(value, str) or (option.choices and value not in option.choices):
        raise ValueError(f"one of {', '.join(option.choices)}" if option.choices else "a word")
    return value


def _words(option: Option, value: Any) -> tuple[str, ...]:
    parts = [part.strip() for part in value.split(",")] if isinstance(value, str) else value
    if not isinstance(parts, list | tuple):
        raise ValueError("a list of words")
    return tuple(_word(option, part) for part in parts if part != "")


def _text(_: Option, value: Any) -> str:
    if isinstance(value, dict | list) or value is None:
        raise ValueError("a text")
    return str(value)


def _program(option: Option, value: Any) -> str | tuple[str, ...]:
    return tuple(_text(option, word) for word in value) if isinstance(value, list | tuple) else _text(option, value)


def _plain(value: Any, what: str) -> float:
    if isinstance(value, bool):
        raise ValueError(what)
    try:
        return float(value)
    except TypeError, ValueError:
        raise ValueError(what) from None


_UNITS: Mapping[str, Callable[..., float]] = {"duration": parse_duration, "share": parse_share}
_READERS: Mapping[str, Callable[[Option, Any], Any]] = {
    "bytes": _bytes,
    "number": _number,
    "integer": _integer,
    "flag": _flag,
    "word": _word,
    "words": _words,
    "text": _text,
    "program": _program,
}
