"""The language of the schema tables in `*/schema.py`. One table serves validation, defaults, merging and `explain`.

    Struct      Description.
      name!       type = default    Description, which goes on
                                    in lines that are indented further.

Columns are two blanks or more apart; default and description are optional. `!` marks a required field. `?` marks one
whose empty value ("", 0, []) counts as absent, because Go cannot tell the two apart.

    string, int, bool, number, quantity, time, port ...    scalars, see `scalars.py`
    int(0..), int(1..100)     an integer within bounds
    any, object               free form
    A|B|C                     one of these words
    {T}                       a map with values of type T
    [T], [T] set              a list that is replaced as a whole, a list without repeats that is merged
    [T] by key,key            a list that is merged by the first key and unique by all keys; with `repeats` behind the
                              keys or `set` it need not be unique
    Struct                    a struct of any table
    T retain                  a patch may list the keys that stay ($retainKeys)
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from cluster.api.field_errors import Errors, MapKey, Path
from cluster.api.meta import deep_copy
from cluster.api.scalars import SCALARS, Check, integer_within

Fill = Callable[[Any], Any]
Defaulter = Callable[[dict[str, Any]], None]
"""Completes a value in place. It must accept any shape: defaults come before validation."""
CONTINUATION = " " * 8
_CLASSES = {"string": str, "integer": int, "array": list}
COMMON_FIELDS = {
    "apiVersion": "The API group and version of this object, such as apps/v1.",
    "kind": "The kind of this object.",
    "metadata": "Name, namespace, labels and other data that every object has.",
    "spec": "The desired state.",
    "status": "The observed state. Components of the cluster write it.",
}
"""Descriptions of fields in structs that have a description themselves (the kinds), unless their line has its own."""


@dataclass(frozen=True, slots=True, eq=False)
class Type:
    """`check` reports errors; `fill` copies a value and adds defaults, None where a plain copy is enough."""

    name: str
    check: Check
    fill: Fill | None = None


@dataclass(frozen=True, slots=True, eq=False)
class Enum(Type):
    values: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, eq=False)
class MapOf(Type):
    value: Type | None = None


@dataclass(frozen=True, slots=True, eq=False)
class ListOf(Type):
    """`keys`: () for lists that are replaced as a whole and for sets."""

    item: Type | None = None
    keys: tuple[str, ...] = ()
    set: bool = False


@dataclass(frozen=True, slots=True, eq=False)
class Field:
    name: str
    type: Type
    required: bool
    default: Any
    """None: no default (null means absent in this API)."""
    doc: str
    retain: bool = False
    empty_is_absent: bool = False


@dataclass(frozen=True, slots=True, eq=False)
class Struct(Type):
    fields: dict[str, Field] | None = None
    doc: str = ""

    def field(self, name: str) -> Field | None:
        return (self.fields or {}).get(name)


class Registry:
    """All structs by name. A struct is compiled at its first use: few programs need all of them."""

    def __init__(self) -> None:
        self._tables: dict[str, str] = {}
        self._structs: dict[str, Struct] = {}
        self._defaulters: dict[str, Defaulter] = {}

    def declare(self, table: str, defaulters: Mapping[str, Defaulter] | None = None) -> None:
        """Add a table. `defaulters`: by struct, a function that runs after the defaults of the struct's own lines."""
        for text in re.split(r"\n(?=\S)", table.strip("\n")):
            name = text.split(maxsplit=1)[0]
            if name in self._tables:
                raise ValueError(f"struct {name} is declared twice")
            self._tables[name] = text
        self._defaulters.update(defaulters or {})

    def __contains__(self, name: str) -> bool:
        return name in self._tables

    def names(self) -> list[str]:
        return list(self._tables)

    def struct(self, name: str) -> Struct:
        """KeyError if no table declares it."""
        found = self._structs.get(name)
        if found is None:
            (_, *docs), *rows = _rows(self._tables[name])
            doc = " ".join(docs)
            fields = [self._field(name, row, COMMON_FIELDS if doc else {}) for row in rows]
            found = _struct(name, {field.name: field for field in fields}, self._defaulters.get(name), doc)
            self._structs[name] = found
        return found

    def _field(self, struct: str, row: list[str], common: Mapping[str, str]) -> Field:
        if len(row) < 2:
            raise ValueError(f"{struct}: {row[0]!r} needs a name and a type")
        name, text, *docs = row
        doc = " ".join(docs) or common.get(name.rstrip("!?"), "")
        text, equals, literal = text.partition(" = ")
        retain = text.endswith(" retain")
        type = self._type(text.removesuffix(" retain").strip())
        default = _literal(literal) if equals else None
        return Field(name.rstrip("!?"), type, name.endswith("!"), default, doc, retain, "?" in name)

    def _type(self, text: str) -> Type:
        if text.startswith("["):
            inner, _, tail = text[1:].rpartition("]")
            words = tail.split()
            keys = tuple(words[1].split(",")) if words[:1] == ["by"] else ()
            is_set = words[:1] == ["set"]
            return _list(self._type(inner), keys, is_set, unique=bool(words) and "repeats" not in words)
        if text.startswith("{"):
            return _map(self._type(text[1:-1]))
        if "|" in text:
            return _enum(tuple(text.split("|")))
        if match := re.fullmatch(r"int\((-?\d+)\.\.(-?\d+)?\)", text):
            return Type("integer", integer_within(int(match[1]), int(match[2]) if match[2] else None))
        if text in SCALARS:
            scalar = SCALARS[text]
            return Type(scalar.name, scalar.check, scalar.fill)
        return self.struct(text)


def _rows(text: str) -> Iterator[list[str]]:
    """The columns of the struct's own line and of each field, continuation lines as further columns."""
    row: list[str] = []
    for line in text.splitlines():
        if line.startswith(CONTINUATION):
            row.append(line.strip())
        elif line.strip():
            if row:
                yield row
            row = re.split(r"\s{2,}", line.strip(), maxsplit=2 if line[0] == " " else 1)
    yield row


REGISTRY = Registry()


def _literal(text: str) -> Any:
    """The value of JSON text, or the text itself."""
    try:
        return json.loads(text)
    except ValueError:
        return text


def _enum(values: tuple[str, ...]) -> Enum:
    known = frozenset(values)

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is not str:
            errors.wrong_type(path, value, "string")
        elif value not in known:
            errors.unsupported(path, value, values)

    return Enum("string", check, None, values)


def _map(inner: Type) -> MapOf:
    check_value, fill_value = inner.check, inner.fill

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is not dict:
            errors.wrong_type(path, value, "object")
            return
        for key, item in value.items():
            if type(key) is not str:
                errors.wrong_type((path, MapKey(key)), key, "string")
            else:
                check_value(item, (path, MapKey(key)), errors)

    def fill(value: Any) -> Any:
        if type(value) is not dict or fill_value is None:
            return deep_copy(value)
        return {key: fill_value(item) for key, item in value.items() if item is not None}

    return MapOf("object", check, fill if fill_value else None, inner)


def _list(inner: Type, keys: tuple[str, ...], is_set: bool, unique: bool) -> ListOf:
    check_item, fill_item = inner.check, inner.fill

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is not list:
            errors.wrong_type(path, value, "array")
            return
        index = 0
        for item in value:
            check_item(item, (path, index), errors)
            index += 1
        if unique and len(value) > 1:
            _unique(value, keys, path, errors)

    def fill(value: Any) -> Any:
        if type(value) is not list or fill_item is None:
            return deep_copy(value)
        return [fill_item(item) for item in value]

    return ListOf("array", check, fill if fill_item else None, inner, keys, is_set)


def _unique(items: list[Any], keys: tuple[str, ...], path: Path, errors: Errors) -> None:
    """Report repeated items of a set, and repeated combinations of keys in a list with keys."""
    seen: dict[Any, None] = {}
    for index, item in enumerate(items):
        if keys and type(item) is not dict:
            continue  # the item's own check has reported it
        mark = repr([item.get(key) for key in keys]) if keys else repr(item)
        if mark in seen:
            if len(keys) == 1:
                errors.duplicate(((path, index), keys[0]), item.get(keys[0]))
            else:
                errors.duplicate((path, index), {key: item.get(key) for key in keys} if keys else item)
        seen[mark] = None


def _struct(name: str, fields: dict[str, Field], defaulter: Defaulter | None, doc: str) -> Struct:
    checks = {field.name: field.type.check for field in fields.values()}
    required = tuple(field.name for field in fields.values() if field.required)
    any_string = frozenset(name for name, check in checks.items() if check is SCALARS["string"].check)

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is not dict:
            errors.wrong_type(path, value, "object")
            return
        for key, item in value.items():
            if type(item) is str and key in any_string:
                continue
            found = checks.get(key)
            if found is None:
                errors.unknown(path, str(key), list(checks))
            elif item is not None:
                found(item, (path, key), errors)
        for key in required:
            item = value.get(key)
            if item is None or item == "" or item == []:
                errors.required((path, key))

    return Struct(name, check, _struct_fill(fields, defaulter), fields, doc)


def _struct_fill(fields: dict[str, Field], defaulter: Defaulter | None) -> Fill:
    """Always a function: even without defaults, nulls are dropped (Kubernetes: null means absent)."""
    fills = {field.name: field.type.fill for field in fields.values() if field.type.fill is not None}
    absent_if_empty = {f.name: _CLASSES[f.type.name] for f in fields.values() if f.empty_is_absent}
    constants = tuple((f.name, f.default) for f in fields.values() if f.default is not None)
    fresh = tuple(
        (name, fields[name].type.fill or deep_copy, default)
        for name, default in constants
        if isinstance(default, dict | list)
    )
    constants = tuple((name, default) for name, default in constants if not isinstance(default, dict | list))

    def fill(value: Any) -> Any:
        if type(value) is not dict:
            return deep_copy(value)
        result = {}
        for key, item in value.items():
            if not item and (item is None or type(item) is absent_if_empty.get(key)):
                continue
            found = fills.get(key)
            if found is not None:
                item = found(item)
            elif type(item) is dict or type(item) is list:
                item = deep_copy(item)
            result[key] = item
        for key, default in constants:
            if key not in result:
                result[key] = default
        for key, make, default in fresh:
            if key not in result:
                result[key] = make(default)
        if defaulter is not None:
            defaulter(result)
        return result

    return fill
