"""Arguments and results between grader and solution: msgpack, checked against the annotations of the called method."""

import reprlib
from collections.abc import Callable, Sequence
from dataclasses import fields
from functools import cache
from operator import attrgetter
from types import NoneType, UnionType
from typing import Any, get_args, get_origin, get_type_hints

import msgpack

Reader = Callable[[Any], Any]


class NonsenseError(Exception):
    """A value is not of the type that the interface names."""


@cache
def _field_names(kind: type) -> tuple[str, ...]:
    """A value is rebuilt from positional arguments, so the other fields are not sent."""
    return tuple(field.name for field in fields(kind) if not field.kw_only)


@cache
def _flattener(kind: type) -> Callable[[Any], Sequence[Any]]:
    if not hasattr(kind, "__dataclass_fields__"):
        raise NonsenseError(f"a value of type {kind.__name__} cannot be sent")
    names = _field_names(kind)
    return attrgetter("__class__.__name__", *names) if names else lambda _: [kind.__name__]


def _flatten(value: Any) -> Sequence[Any]:
    kind: type = type(value)
    return _flattener(kind)(value)


encode: Callable[[Any], bytes] = msgpack.Packer(default=_flatten, unicode_errors="replace").pack


def decode(data: bytes) -> Any:
    return msgpack.unpackb(data, strict_map_key=False)


@cache
def readers(method: Callable[..., Any]) -> tuple[list[Reader], Reader]:
    """For the arguments of a method, and for its result."""
    hints = get_type_hints(method)
    result = reader(hints.pop("return"), "the result")
    return [reader(hint, name) for name, hint in hints.items()], result


def reader(hint: Any, place: str) -> Reader:
    """A function that makes a value of type `hint` from decoded data, or raises NonsenseError."""
    options = get_args(hint) if isinstance(hint, UnionType) else (hint,)
    if Any in options:
        return lambda value: value
    plain = {get_origin(option) or option for option in options}
    classes = {kind.__name__: _class_reader(kind) for kind in plain if hasattr(kind, "__dataclass_fields__")}
    sequence = next((option for option in options if get_origin(option) in (list, tuple, Sequence)), None)
    item = reader(get_args(sequence)[0], f"an item of {place}") if sequence else None
    collect = tuple if tuple in plain else list
    wanted = " or ".join(sorted("None" if kind is NoneType else kind.__name__ for kind in plain))
    if float in plain:
        plain.add(int)

    def read(value: Any) -> Any:
        if type(value) is not list:
            if type(value) in plain and value == value:
                return value
        elif item is not None:
            return collect(map(item, value)) if value else collect()
        elif value and type(value[0]) is str and value[0] in classes:
            return classes[value[0]](value)
        raise NonsenseError(f"{place} is {reprlib.repr(value)}, not {wanted}")

    return read


@cache
def _class_reader(kind: Any) -> Reader:
    hints = get_type_hints(kind)
    parts = [reader(hints[name], f"{kind.__name__}.{name}") for name in _field_names(kind)]
    # Calls of the parts are much of a grade's time, so each row of types is checked once. Later values with that
    # row need only their lists and floats read.
    unsettled: dict[tuple[type, ...], list[int]] = {}

    def read(value: list[Any]) -> Any:
        items = value[1:]
        row = tuple(map(type, items))
        if (places := unsettled.get(row)) is not None:
            for place in places:
                items[place] = parts[place](items[place])
            return kind(*items)
        if len(items) != len(parts):
            raise NonsenseError(f"a {kind.__name__} has the fields {', '.join(_field_names(kind))}")
        items = [part(item) for part, item in zip(parts, items, strict=True)]
        unsettled[row] = [place for place, found in enumerate(row) if found in (list, float)]
        return kind(*items)

    return read
