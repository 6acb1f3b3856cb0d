"""Validation of objects of custom kinds by their schema, in Kubernetes' words (apiextensions: ValidateCustomResource).

Defaults have been added before. CEL rules (x-kubernetes-validations) are evaluated by the apiserver.
"""

import base64
import ipaddress
import json
import math
import re
from collections import Counter
from collections.abc import Callable
from datetime import date, datetime
from fractions import Fraction
from functools import cache
from typing import Any
from urllib.parse import urlsplit

from cluster.api.apiextensions.structural_schema import StructuralSchema
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, UNKNOWN_FIELD, Errors, Path, format_path

NO_FIELD: Path = (ROOT, "<nil>")
"""The path that Kubernetes reports for an error of the whole object."""
_TYPES: dict[str, tuple[type, ...]] = {
    "string": (str,),
    "integer": (int,),
    "number": (int, float),
    "boolean": (bool,),
    "object": (dict,),
    "array": (list,),
}


def type_name(value: Any) -> str:
    """The type of a value in JSON Schema."""
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "boolean"
    return next(name for name, types in _TYPES.items() if isinstance(value, types))


def check(node: StructuralSchema, value: Any, path: Path, errors: Errors, old: Any = None) -> None:
    """Reports everything that is wrong with a value, at any depth. A value that is the same as `old` passes, so that
    an object stays writable when its schema becomes stricter (Kubernetes: ratcheting)."""
    if value is None and node.nullable:
        return
    before = len(errors.found)
    if not _typed(node, value):
        _wrong_type(path, type_name(value), "integer,string" if node.int_or_string else node.type, errors)
    _values(node, value, path, errors)
    if isinstance(value, dict):
        _object(node, value, path, errors, old if isinstance(old, dict) else {})
    elif isinstance(value, list):
        _list(node, value, path, errors, old)
    if old is not None and len(errors.found) > before and _text(value) == _text(old):
        del errors.found[before:]


def _text(value: Any) -> str:
    """Returns a value in a form for comparing, in which true is not 1."""
    return json.dumps(value, sort_keys=True, default=str)


def old_items(node: StructuralSchema, items: list[Any], old: Any) -> list[Any]:
    """Returns the old value of each item. Only items with keys have one."""
    if node.list_type != "map" or not isinstance(old, list):
        return [None] * len(items)
    known = {_text(_identity(node, item)): item for item in old}
    return [known.get(_text(_identity(node, item))) for item in items]


def _identity(node: StructuralSchema, item: Any) -> Any:
    return {key: item.get(key) for key in node.keys} if node.list_type == "map" and isinstance(item, dict) else item


def _typed(node: StructuralSchema, value: Any) -> bool:
    if node.int_or_string:
        return type(value) in (int, str)
    if not node.type:
        return True
    if isinstance(value, bool):
        return node.type == "boolean"
    if node.type == "integer" and isinstance(value, float):
        return value.is_integer()
    return isinstance(value, _TYPES[node.type])


def _wrong_type(path: Path, given: str, right: str, errors: Errors) -> None:
    text = f'Invalid value: "{given}": {format_path(path)} in body must be of type {right}: "{given}"'
    errors.add(path, "FieldValueTypeInvalid", text)


def _object(node: StructuralSchema, value: dict[str, Any], path: Path, errors: Errors, old: dict[str, Any]) -> None:
    for name in node.required:
        if name not in value:
            errors.required((path, name))
    if node.embedded:
        _embedded(value, path, errors)
    for name, item in value.items():
        inner = node.properties.get(name, node.additional)
        if inner is not None:
            check(inner, item, (path, name), errors, old.get(name))


def _embedded(value: dict[str, Any], path: Path, errors: Errors) -> None:
    """Checks the fields that every object has, in an object inside another."""
    for name in ("apiVersion", "kind"):
        text = value.get(name)
        if text is None:
            errors.required((path, name), "must not be empty")
        elif not text or not isinstance(text, str):
            errors.invalid((path, name), text, "must be a string that is not empty")
        elif formats.dns_1035(text.lower()) if name == "kind" else text.count("/") > 1:
            errors.invalid((path, name), text, f"must be a valid {name}")
    if value.get("metadata") is not None:
        found = Errors()
        REGISTRY.struct("ObjectMeta").check(value["metadata"], (path, "metadata"), found)
        errors.found += [error for error in found.found if error.reason != UNKNOWN_FIELD]


def _list(node: StructuralSchema, value: list[Any], path: Path, errors: Errors, old: Any) -> None:
    if node.items is not None:
        for index, (item, before) in enumerate(zip(value, old_items(node, value, old), strict=True)):
            check(node.items, item, (path, index), errors, before)
    if node.list_type not in ("set", "map"):
        return
    seen: Counter[str] = Counter()
    for index, item in enumerate(value):
        mark = _text(_identity(node, item))
        seen[mark] += 1
        if seen[mark] == 2:
            errors.duplicate((path, index), _identity(node, item))


# ── keywords ─────────────────────────────────────────────────────────────────────────────────────────────────


def _values(node: StructuralSchema, value: Any, path: Path, errors: Errors) -> None:
    judged = node.value_validation
    if judged or node.pattern is not None:
        if "enum" in judged and value not in judged["enum"]:
            words = ", ".join(json.dumps(each) for each in judged["enum"])
            shown = json.dumps(value)
            errors.add(path, "FieldValueNotSupported", f"Unsupported value: {shown}: supported values: {words}")
        if isinstance(value, str):
            _string(node, value, path, errors)
        elif isinstance(value, int | float) and not isinstance(value, bool):
            _number(node, value, path, errors)
        elif isinstance(value, list | dict):
            _size(node, value, path, errors)
    if node.all_of or node.any_of or node.one_of or node.not_ is not None:
        _combined(node, value, path, errors)


def _in_body(path: Path, value: Any, text: str, errors: Errors) -> None:
    errors.invalid(path, value, f"{format_path(path)} in body {text}")


def _string(node: StructuralSchema, value: str, path: Path, errors: Errors) -> None:
    judged = node.value_validation
    if "maxLength" in judged and len(value) > judged["maxLength"]:
        errors.too_long(path, f"may not be more than {judged['maxLength']} bytes")
    elif "minLength" in judged and len(value) < judged["minLength"]:
        _in_body(path, value, f"should be at least {judged['minLength']} chars long", errors)
    elif node.pattern is not None and node.pattern.search(value) is None:
        _in_body(path, value, f"should match '{node.pattern.pattern}'", errors)
    right = FORMATS.get(judged.get("format", ""))
    if right is not None and not right(value):
        _wrong_type(path, value[:256], judged["format"], errors)


def _number(node: StructuralSchema, value: float, path: Path, errors: Errors) -> None:
    judged = node.value_validation
    if "maximum" in judged:
        most = judged["maximum"]
        if judged.get("exclusiveMaximum"):
            if value >= most:
                _in_body(path, value, f"should be less than {most}", errors)
        elif value > most:
            _in_body(path, value, f"should be less than or equal to {most}", errors)
    if "minimum" in judged:
        least = judged["minimum"]
        if judged.get("exclusiveMinimum"):
            if value <= least:
                _in_body(path, value, f"should be greater than {least}", errors)
        elif value < least:
            _in_body(path, value, f"should be greater than or equal to {least}", errors)
    if judged.get("multipleOf") and not _is_multiple(value, judged["multipleOf"]):
        _in_body(path, value, f"should be a multiple of {judged['multipleOf']}", errors)
    for bits in (32, 64):
        if judged.get("format") == f"int{bits}" and not -(2 ** (bits - 1)) <= value < 2 ** (bits - 1):
            _in_body(path, value, f"must be of type int{bits}: {json.dumps(value)}", errors)


def _size(node: StructuralSchema, value: list[Any] | dict[str, Any], path: Path, errors: Errors) -> None:
    what, most, least = ("items", "maxItems", "minItems")
    if isinstance(value, dict):
        what, most, least = ("properties", "maxProperties", "minProperties")
    if most in node.value_validation and len(value) > node.value_validation[most]:
        text = f"Too many: {len(value)}: must have at most {node.value_validation[most]} items"
        errors.add(path, "FieldValueTooMany", text)
    if least in node.value_validation and len(value) < node.value_validation[least]:
        _in_body(path, len(value), f"should have at least {node.value_validation[least]} {what}", errors)


def _combined(node: StructuralSchema, value: Any, path: Path, errors: Errors) -> None:
    def refuse(text: str) -> None:
        errors.invalid(NO_FIELD, "", f'"{format_path(path)}" {text}')

    def passing(schemas: tuple[StructuralSchema, ...]) -> int:
        """Returns how many of the schemas the value meets. If none, the errors of the first explain why."""
        count = sum(valid(each, value) for each in schemas)
        if not count:
            check(schemas[0], value, path, errors)
        return count

    for each in node.all_of:
        if not passing((each,)):
            refuse("must validate all the schemas (allOf)")
    if node.any_of and not passing(node.any_of):
        refuse("must validate at least one schema (anyOf)")
    if node.one_of and (count := passing(node.one_of)) != 1:
        found = f"{count} valid alternatives" if count else "none valid"
        refuse(f"must validate one and only one schema (oneOf). Found {found}")
    if node.not_ is not None and valid(node.not_, value):
        refuse("must not validate the schema (not)")


def valid(node: StructuralSchema, value: Any) -> bool:
    errors = Errors()
    check(node, value, (), errors)
    return not errors.found


# ── formats ──────────────────────────────────────────────────────────────────────────────────────────────────


def _reads(parse: Callable[[str], object]) -> Callable[[str], bool]:
    def right(text: str) -> bool:
        try:
            parse(text)
        except ValueError:
            return False
        return True

    return right


def _date_time(text: str) -> object:
    if not re.fullmatch(r"\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d:\d\d(\.\d+)?([Zz]|[+-]\d\d:?\d\d)?", text):
        raise ValueError(text)
    return datetime.fromisoformat(re.sub(r"\.\d+", "", text.upper()))


def _uri(text: str) -> object:
    if not urlsplit(text).scheme and not text.startswith("/"):
        raise ValueError(text)
    return text


def _matches(pattern: str) -> Callable[[str], bool]:
    compiled = cache(lambda: re.compile(pattern))  # few schemas name a format
    return lambda text: compiled().fullmatch(text) is not None


def _isbn(length: int, text: str) -> bool:
    text = re.sub(r"[\s-]", "", text)
    if not re.fullmatch(r"[0-9]{9}[0-9X]" if length == 10 else r"[0-9]{13}", text):
        return False
    weights, modulus = (range(1, 11), 11) if length == 10 else ([1, 3] * 7, 10)
    return not sum(weight * "0123456789X".index(digit) for weight, digit in zip(weights, text, strict=False)) % modulus


def _card_number(text: str) -> bool:
    """Checks the length and Luhn's digit."""
    digits = [int(digit) for digit in re.findall(r"[0-9]", text)][::-1]
    return 13 <= len(digits) <= 16 and not sum(sum(divmod(d * (1 + at % 2), 10)) for at, d in enumerate(digits)) % 10


_UUID_END = r"[0-9a-f]{3}-?[0-9a-f]{12}"
FORMATS: dict[str, Callable[[str], bool]] = {
    "date-time": _reads(_date_time),
    "date": _reads(date.fromisoformat),
    "duration": _matches(
        r"[+-]?(\d+(\.\d*)?|\.\d+)\s*(ns|us|µs|ms|s|m|h|d|w)((\d+(\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h))*"
    ),
    "byte": _reads(lambda text: base64.b64decode(text, validate=True)),
    "uri": _reads(_uri),
    "email": _matches(r"[^@\s]+@[^@\s]+"),
    "hostname": _matches(
        r"[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?)*"
    ),
    "ipv4": _reads(ipaddress.IPv4Address),
    "ipv6": _reads(ipaddress.IPv6Address),
    "cidr": _reads(lambda text: ipaddress.ip_network(text, strict=False)),
    "mac": _matches(r"([0-9A-Fa-f]{2}[:-]){5}[0-9A-Fa-f]{2}"),
    "datetime": _reads(_date_time),
    "k8s-short-name": lambda text: not formats.dns_label(text),
    "k8s-long-name": lambda text: not formats.dns_subdomain(text),
    "bsonobjectid": _matches(r"[0-9a-fA-F]{24}"),
    "hexcolor": _matches(r"#?([0-9a-fA-F]{3}){1,2}"),
    "rgbcolor": _matches(r"rgb\((\s*(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)\s*(,|\)$)){3}(?<=\))"),
    "ssn": _matches(r"\d{3}[- ]\d\d[- ]\d{4}"),
    "isbn": lambda text: _isbn(10, text) or _isbn(13, text),
    "isbn10": lambda text: _isbn(10, text),
    "isbn13": lambda text: _isbn(13, text),
    "creditcard": _card_number,
    "password": lambda text: True,
    **{
        f"uuid{version}": _matches(rf"(?i)[0-9a-f]{{8}}-?[0-9a-f]{{4}}-?{version}[0-9a-f]{{3}}-?{variant}{_UUID_END}")
        for version, variant in ((3, "[0-9a-f]"), (4, "[89ab]"), (5, "[89ab]"))
    },
    "uuid": _matches(r"(?i)[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}"),
}
"""Formats of strings. Other formats are not checked (Kubernetes: supportedVersionedFormats)."""


def _is_multiple(value: float, factor: float) -> bool:
    """By their decimal digits: in binary 0.3 is no multiple of 0.1."""
    return math.isfinite(value) and math.isfinite(factor) and not Fraction(str(value)) % Fraction(str(factor))
