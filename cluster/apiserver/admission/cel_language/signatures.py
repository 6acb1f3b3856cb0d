"""Defines the static types, and the signatures with which functions are declared."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple


@dataclass(frozen=True, slots=True)
class Type:
    """A type such as `int` or `list(string)`. One capital letter is a variable of a signature; `_` is the item of an
    empty list. Only objects have `fields`. `size` is the most characters or items of a value, None if unknown."""

    name: str
    params: tuple[Type, ...] = ()
    fields: Mapping[str, Type] | None = field(default=None, compare=False)
    size: int | None = field(default=None, compare=False)

    def __str__(self) -> str:
        name = {"_": "dyn", "null_type": "null"}.get(self.name, self.name)
        return f"{name}({', '.join(map(str, self.params))})" if self.params else name


DYN, BOOL, INT, STRING, NULL, UNSET = (Type(name) for name in ("dyn", "bool", "int", "string", "null_type", "_"))
_NEVER_NULL = ("bool", "int", "uint", "double", "string", "bytes", "list", "map", "type")


def list_of(item: Type, size: int | None = None) -> Type:
    return Type("list", (item,), size=size)


def map_of(key: Type, value: Type, size: int | None = None) -> Type:
    return Type("map", (key, value), size=size)


def optional_of(value: Type) -> Type:
    return Type("optional_type", (value,))


def object_of(name: str, /, **fields: Type) -> Type:
    return Type(name, fields=fields, size=0)


def common(one: Type, other: Type) -> Type | None:
    """Returns the type of which both are, None if there is none."""
    if UNSET in (one, other):
        return other if one == UNSET else one
    if DYN in (one, other):
        return DYN
    if one.name != other.name:
        rest = other if one == NULL else one
        return rest if NULL in (one, other) and rest.name not in _NEVER_NULL else None
    if one.name == "type":
        return one
    params = [common(mine, theirs) for mine, theirs in zip(one.params, other.params, strict=True)]
    size = None if one.size is None or other.size is None else max(one.size, other.size)
    return None if None in params else Type(one.name, tuple(p for p in params if p), one.fields, size)


def accepts(declared: Type, given: Type, bound: dict[str, Type]) -> bool:
    """Returns whether an argument fits its declaration, and notes the types of variables in `bound`."""
    if len(declared.name) == 1:
        found = common(bound.get(declared.name, UNSET), given)
        bound[declared.name] = found or DYN
        return found is not None
    if given in (DYN, UNSET):
        return all(accepts(param, given, bound) for param in declared.params)
    if declared.name != given.name or not declared.params:
        return common(declared, given) is not None
    return all(accepts(mine, theirs, bound) for mine, theirs in zip(declared.params, given.params, strict=True))


def resolved(declared: Type, bound: Mapping[str, Type]) -> Type:
    """Returns a declared type with its variables replaced."""
    if len(declared.name) == 1:
        return bound.get(declared.name, UNSET)
    return Type(declared.name, tuple(resolved(param, bound) for param in declared.params))


class Overload(NamedTuple):
    """An Overload is one signature of a function. The first of the `params` of a method is its target."""

    method: bool
    params: tuple[Type, ...]
    result: Type
    function: Callable[..., Any]


def overloads(table: Mapping[str, Callable[..., Any]]) -> dict[str, list[Overload]]:
    """Reads signatures such as "size(list<A>) int" and "string.charAt(int) string" into overloads by name.

    Several signatures of one function are separated by ";". "T=int|uint: ..." repeats one for each of these types.
    A colon stands for the dot in a name such as sets.contains."""
    found: dict[str, list[Overload]] = {}
    for signatures, function in table.items():
        for signature in signatures.split("; "):
            choices, _, text = signature.partition(": ") if signature.startswith("T=") else ("T=T", "", signature)
            for choice in choices[2:].split("|"):
                head, _, tail = re.sub(r"\bT\b", choice, text).partition("(")
                params, _, result = tail.partition(") ")
                target, _, name = head.rpartition(".")
                types = tuple(_read(each) for each in (target, *params.split(", ")) if each)
                overload = Overload(bool(target), types, _read(result), function)
                found.setdefault(name.replace(":", "."), []).append(overload)
    return found


def _read(text: str) -> Type:
    name, _, inner = text.partition("<")
    params = inner[:-1].split(",") if name == "map" else [inner[:-1]] if inner else []
    return Type("optional_type" if name == "optional" else name, tuple(map(_read, params)))
