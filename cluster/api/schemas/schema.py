"""The language of the schema tables in `*/schema.py`. One table serves validation, defaults, merging and `explain`.

    Struct      Description.
      name!       type = default    Description, which goes on
                                    in lines that are indented further.

Columns are two blanks or more apart; default and description are optional. Marks behind the name of a field:

    !       Required: a missing or empty value is reported as "Required value".
    !!      Required, and a missing value is also checked as Go's zero value, so that there are two errors.
    !0      Required, but a missing value is checked as Go's zero value ("", 0), so its type reports the error.
    ?       The empty value ("", 0, false, []) is dropped, so that the default applies.
    *       A pointer in Go: "" is a value, and must have the format. Without this mark "" passes every format.

Every string and integer says how it is checked:

    dns-label, ip, port, quantity, time ...   a scalar of `scalars.py`, or a format that was declared with a table
    text, text(..253)         any string, or one of at most so many bytes
    ruled                     a string that a rule checks, because what is valid depends on other fields
    int32, int64(0..), int32(1..100)          an integer of that size, within bounds
    A|B|C                     one of these words; `A|B|` also allows ""
    A|B invalid               the same, where Kubernetes calls another word an "Invalid value", not an unsupported one
    string, int, int(0..)     undeclared, which the built-in kinds may not be

Other types, and words that follow a type in this order:

    bool, number, any, object     the last two are free form
    {T}, {K: T}               a map with values of type T, and keys of type K
    [T], [T] set              a list that is replaced as a whole, a list without repeats that is merged
    [T] by key,key            a list that is merged by the first key and unique by all keys; with `repeats` behind the
                              keys or `set` it need not be unique
    [T] max 32                a list of at most so many items
    Struct                    a struct of any table
    T unchecked               the value only has to decode: formats, required fields and rules do not apply
    T cached                  equal values come again and again, so results are remembered (`value_cache.py`)
    T at ../name              errors are reported at this path, relative to the value's own, as Kubernetes does;
                              `[T at ..]` leaves out the index
    T atomic, T granular      one manager owns the value as a whole, or each of its fields has an owner of its own
    T retain                  a patch may list the keys that stay ($retainKeys)

`Struct atomic` and `Struct unchecked` in a struct's own line apply to all its uses.
As in Go, null in a list or map is the zero value of the item, and null for a field means that it is absent.
"""

import json
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial
from typing import Any

from cluster.api.meta import deep_copy
from cluster.api.schemas import walkers
from cluster.api.schemas.scalars import SCALARS, Check, Format, Scalar, formatted, integer_within, text_within
from cluster.api.schemas.value_cache import cached_check, cached_fill
from cluster.api.validation.field_errors import MAX_ERRORS, SHAPE, UNDECODABLE, Errors, MapKey, Path, ShapeErrors
from cluster.base.errors import StatusError, UsageError

Fill = Callable[[Any], Any]
Defaulter = Callable[[dict[str, Any]], None]
"""Completes a value in place. It must accept any shape: defaults come before validation."""
CONTINUATION = " " * 8
_ZEROS: Mapping[str, Any] = {
    **{"string": "", "integer": 0, "integer or string": 0, "number": 0, "boolean": False, "quantity": "0"},
    **{"array": [], "object": {}, "map of string": {}, "map of quantity": {}, "any": None},
}
RULE_FAILURES = (LookupError, TypeError, ValueError, AttributeError, ArithmeticError, StatusError, UsageError)
"""The exceptions that a rule may raise when it meets a value that the schema has reported already."""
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
    _: KW_ONLY
    atomic: bool = False
    steps: tuple[str, ...] = ()
    """The way from a value's own path to the one at which its errors are reported."""
    declared: str = ""
    """The word that declares a scalar in the table, without its bounds, such as "dns-label" or "int32"."""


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
    pointer: bool = False
    checks_zero: str = ""
    """Says whether a missing value is checked as Go's zero value: "only" for the mark !0, "too" for the mark !!."""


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
        self._rules: dict[str, Check] = {}
        self._scalars = dict(SCALARS)

    def declare(
        self,
        table: str,
        defaulters: Mapping[str, Defaulter] | None = None,
        *,
        formats: Mapping[str, Format] | None = None,
        rules: Mapping[str, Check] | None = None,
    ) -> None:
        """Adds a table. Raises ValueError if a struct or a format is declared twice.

        A struct's function in `defaulters` runs after the defaults of its own lines. Its function in `rules` checks
        what involves several fields, wherever the struct is used. `formats` are further types of strings.
        """
        for text in re.split(r"\n(?=\S)", table.strip("\n")):
            name = text.split(maxsplit=1)[0]
            if name in self._tables:
                raise ValueError(f"struct {name} is declared twice")
            self._tables[name] = text
        for name, form in (formats or {}).items():
            if name in self._scalars:
                raise ValueError(f"format {name} is declared twice")
            self._scalars[name] = Scalar("string", formatted(form))
        self._defaulters.update(defaulters or {})
        self._rules.update(rules or {})

    def __contains__(self, name: str) -> bool:
        return name in self._tables

    def names(self) -> list[str]:
        return list(self._tables)

    def struct(self, name: str) -> Struct:
        """KeyError if no table declares it."""
        found = self._structs.get(name)
        if found is None:
            (head, *docs), *rows = _rows(self._tables[name])
            doc = " ".join(docs)
            fields = [self._field(name, row, COMMON_FIELDS if doc else {}) for row in rows]
            found = _struct(name, {field.name: field for field in fields}, self._defaulters.get(name), doc)
            found = replace(found, atomic=head.endswith(" atomic"))
            if head.endswith(" unchecked"):
                found = replace(found, check=_decoded_only(found.check))
            if name in self._rules:
                found = replace(found, check=_with_rule(found, self._rules[name]))
            self._structs[name] = found
        return found

    def _field(self, struct: str, row: list[str], common: Mapping[str, str]) -> Field:
        if len(row) < 2:
            raise ValueError(f"{struct}: {row[0]!r} needs a name and a type")
        marked, text, *docs = row
        name = re.split(r"[!?*]", marked)[0]
        marks = marked[len(name) :]
        doc = " ".join(docs) or common.get(name, "")
        text, equals, literal = text.partition(" = ")
        retain = text.endswith(" retain")
        type = self._type(text.removesuffix(" retain").strip())
        default = _literal(literal) if equals else None
        zero = "only" if "0" in marks else "too" if "!!" in marks else ""
        if zero and default is None:  # so that rules find the field even if its zero value is valid
            default = _zero(type)
        return Field(name, type, "!" in marks, default, doc, retain, "?" in marks, "*" in marks, zero)

    def _type(self, text: str) -> Type:
        if text.endswith((" atomic", " granular")):
            return replace(self._type(text.rpartition(" ")[0]), atomic=text.endswith(" atomic"))
        if match := re.fullmatch(r"(.*) at ([\w./]+)", text):
            inner = self._type(match[1])
            steps = tuple(match[2].split("/"))
            return replace(inner, check=_reported_at(inner.check, steps), steps=steps)
        if text.endswith(" cached"):
            inner = self._type(text.removesuffix(" cached"))
            return replace(inner, check=cached_check(inner.check), fill=cached_fill(inner.fill or deep_copy))
        if text.endswith(" unchecked"):
            inner = self._type(text.removesuffix(" unchecked"))
            return replace(inner, check=_decoded_only(inner.check))
        if text.startswith("["):
            item, _, tail = text[1:].rpartition("]")
            words = tail.split()
            keys = tuple(words[1].split(",")) if words[:1] == ["by"] else ()
            is_set, most = words[:1] == ["set"], int(words[-1]) if "max" in words else None
            return _list(self._type(item), keys, is_set, (is_set or bool(keys)) and "repeats" not in words, most)
        if text.startswith("{"):
            key, value = match.groups() if (match := re.fullmatch(r"\{([^{]+?): (.*)}", text)) else ("text", text[1:-1])
            return _map(self._type(key), self._type(value))
        return self._scalar(text) or self.struct(text)

    def _scalar(self, text: str) -> Type | None:
        if "|" in text:
            return _enum(tuple(text.removesuffix(" invalid").split("|")), text.endswith(" invalid"))
        if match := re.fullmatch(r"(int(32|64)?)(?:\((-?\d+)?\.\.(-?\d+)?\))?", text):
            least, most = (None if bound is None else int(bound) for bound in (match[3], match[4]))
            return Type("integer", integer_within(least, most, int(match[2] or 64)), declared=match[1])
        if match := re.fullmatch(r"text\(\.\.(\d+)\)", text):
            return Type("string", text_within(int(match[1])), declared="text")
        scalar = self._scalars.get(text)
        return None if scalar is None else Type(scalar.name, scalar.check, scalar.fill, declared=text)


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


def _enum(values: tuple[str, ...], as_invalid: bool) -> Enum:
    known = frozenset(values)

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is not str:
            errors.wrong_type(path, value, "string")
        elif value not in known and as_invalid:
            errors.invalid(path, value, f"must be one of {', '.join(map(json.dumps, values))}")
        elif value not in known:
            errors.unsupported(path, value, values)

    return Enum("string", check, None, values)


def _zero(type: Type) -> Any:
    """Returns Go's zero value of a type."""
    return {} if isinstance(type, Struct) else deep_copy(_ZEROS[type.name])


def _moved(path: Path, steps: tuple[str, ...]) -> Path:
    for step in steps:
        path = (path[0] if path else path) if step == ".." else (path, step)
    return path


def _reported_at(inner: Check, steps: tuple[str, ...]) -> Check:
    def check(value: Any, path: Path, errors: Errors) -> None:
        before = len(errors.found)
        inner(value, _moved(path, steps) if errors.runs_rules else path, errors)
        if len(errors.found) > before and errors.runs_rules:  # what does not decode is reported where it stands
            errors.found[before:] = [error for error in errors.found[before:] if error.reason not in SHAPE]
            _decoded_only(inner)(value, path, errors)

    return check


def _decoded_only(inner: Check) -> Check:
    def check(value: Any, path: Path, errors: Errors) -> None:
        shape = ShapeErrors()
        inner(value, path, shape if errors.runs_rules else errors)
        if shape.found:
            errors.found += shape.found[: MAX_ERRORS - len(errors.found)]

    return check


def _map(keys: Type, inner: Type) -> MapOf:
    check_key, check_value, fill_value = keys.check, inner.check, inner.fill or deep_copy

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is not dict:
            errors.wrong_type(path, value, "object")
            return
        for key, item in value.items():
            below = (path, MapKey(key))
            check_key(key, below, errors)
            check_value(_zero(inner) if item is None else item, below, errors)

    def fill(value: Any) -> Any:
        if type(value) is not dict:
            return deep_copy(value)
        return {key: fill_value(_zero(inner) if item is None else item) for key, item in value.items()}

    return MapOf("object", check, fill, inner)


def _list(inner: Type, keys: tuple[str, ...], is_set: bool, unique: bool, most: int | None) -> ListOf:
    zero = partial(_zero, inner)
    check = walkers.list_check(inner.check, zero, partial(_unique, keys) if unique else None, most)
    return ListOf("array", check, walkers.list_fill(inner.fill or deep_copy, zero, deep_copy), inner, keys, is_set)


def _unique(keys: tuple[str, ...], items: list[Any], path: Path, errors: Errors) -> None:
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
    required = [field.name for field in fields.values() if field.required]
    unchecked = {field.name: _unchecked_strings(field) for field in fields.values()}

    def report_missing(key: str, item: Any, path: Path, errors: Errors) -> None:
        _report_missing(fields[key], item, path, errors)

    check = walkers.struct_check(checks, unchecked, required, report_missing)
    return Struct(name, check, _struct_fill(fields, defaulter), fields, doc)


def _unchecked_strings(field: Field) -> tuple[str, ...] | None:
    """Returns the strings that are valid in this field without a check, or None if all are."""
    if field.type.check is SCALARS["text"].check:
        return None
    words = field.type.values if isinstance(field.type, Enum) else ()
    return (*words, "") if _skips_empty(field) else words


def _skips_empty(field: Field) -> bool:
    """Returns whether "" in this field is exempt from the check of its type."""
    if field.type.name != "string" or field.type.declared.endswith("time") or field.checks_zero or field.pointer:
        return False
    return field.required or field.empty_is_absent or not isinstance(field.type, Enum)


def _report_missing(field: Field, item: Any, path: Path, errors: Errors) -> None:
    if field.checks_zero and item is None:
        field.type.check(_zero(field.type), path, errors)
    if field.checks_zero != "only" and (item is None or (item in ("", []) and not field.pointer)):
        errors.required(_moved(path, field.type.steps))


def _with_rule(struct: Struct, rule: Check) -> Check:
    check_fields = struct.check

    def check(value: Any, path: Path, errors: Errors) -> None:
        before = len(errors.found)
        check_fields(value, path, errors)
        if not errors.runs_rules:
            return
        if not errors.found:
            rule(value, path, errors)
        elif all(error.reason != UNDECODABLE for error in errors.found[before:]):
            with suppress(*RULE_FAILURES):
                rule(as_decoded(struct, value), path, errors)

    return check


def as_decoded(type: Type | None, value: Any) -> Any:
    """Returns a value as rules need it: without unknown fields, and with zero values for missing required ones."""
    if isinstance(type, Struct) and isinstance(value, dict):
        found = {}
        for name, field in (type.fields or {}).items():
            if value.get(name) is not None:
                found[name] = as_decoded(field.type, value[name])
            elif field.required:
                found[name] = None if field.pointer else as_decoded(field.type, _zero(field.type))
        return found
    if isinstance(type, ListOf) and isinstance(value, list):
        return [as_decoded(type.item, item) for item in value]
    if isinstance(type, MapOf) and isinstance(value, dict):
        return {key: as_decoded(type.value, item) for key, item in value.items()}
    return value


def _struct_fill(fields: dict[str, Field], defaulter: Defaulter | None) -> Fill:
    """Always a function: even without defaults, nulls are dropped (Kubernetes: null means absent)."""
    fills = {field.name: field.type.fill for field in fields.values() if field.type.fill is not None}
    absent_if_empty = {f.name: type(_zero(f.type)) for f in fields.values() if f.empty_is_absent}
    given = [field for field in fields.values() if field.default is not None]
    defaults: list[tuple[str, Any, Fill | None]] = [
        *((f.name, f.default, None) for f in given if not isinstance(f.default, dict | list)),
        *((f.name, f.default, f.type.fill or deep_copy) for f in given if isinstance(f.default, dict | list)),
    ]
    return walkers.struct_fill(fills, absent_if_empty, defaults, defaulter, deep_copy)
