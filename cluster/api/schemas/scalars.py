"""The scalar types of the schema tables, and their checks in Kubernetes' words."""

import base64
import binascii
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from cluster.api import quantity
from cluster.api.meta import parse_time
from cluster.api.validation import formats
from cluster.api.validation.field_errors import Errors, MapKey, Path

Check = Callable[[Any, Path, Errors], None]
Format = Callable[[str], str | None]


@dataclass(frozen=True, slots=True)
class Scalar:
    """`name`: the type in error messages and OpenAPI. `fill`: returns a value in canonical form, None if there is only
    one."""

    name: str
    check: Check
    fill: Callable[[Any], Any] | None = None


def _string(value: Any, path: Path, errors: Errors) -> None:
    if type(value) is not str:
        errors.wrong_type(path, value, "string")


def integer_within(least: int | None, most: int | None, bits: int = 64) -> Check:
    """Returns the check for whole numbers of so many bits from `least` to `most`. None stands for no bound."""
    limit = 2 ** (bits - 1)
    low, high = -limit if least is None else least, limit - 1 if most is None else most

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is not int:
            errors.wrong_type(path, value, "integer")
        elif low <= value <= high:
            return
        elif not -limit <= value < limit:
            errors.undecodable(path, value, f"must fit in {bits} bits")
        elif most is None:
            errors.invalid(path, value, f"must be greater than or equal to {least}")
        else:
            errors.invalid(path, value, f"must be between {low} and {most}, inclusive")

    return check


_int32, _natural, _port = integer_within(None, None, 32), integer_within(0, None, 32), integer_within(1, 65535, 32)


def text_within(most: int) -> Check:
    """Returns the check for strings of at most so many bytes."""

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is not str:
            errors.wrong_type(path, value, "string")
        elif utf8_size(value) > most:
            errors.too_long(path, f"may not be more than {most} bytes")

    return check


def _boolean(value: Any, path: Path, errors: Errors) -> None:
    if type(value) is not bool:
        errors.wrong_type(path, value, "boolean")


def _number(value: Any, path: Path, errors: Errors) -> None:
    if type(value) is not int and type(value) is not float:
        errors.wrong_type(path, value, "number")


def _object(value: Any, path: Path, errors: Errors) -> None:
    if type(value) is not dict:
        errors.wrong_type(path, value, "object")


def _any(value: Any, path: Path, errors: Errors) -> None:
    """Free form: any JSON value."""


def _signed_quantity(value: Any, path: Path, errors: Errors) -> None:
    if type(value) not in (str, int, float):
        errors.wrong_type(path, value, "quantity")
        return
    try:
        quantity.parse(value)
    except ValueError as error:
        errors.undecodable(path, value, str(error))


def _quantity(value: Any, path: Path, errors: Errors) -> None:
    try:
        is_negative = quantity.parse(value).numerator < 0
    except ValueError, TypeError:  # TypeError: unhashable
        _signed_quantity(value, path, errors)
        return
    if is_negative:
        errors.invalid(path, value, "must be greater than or equal to 0")


def _canonical(value: Any) -> Any:
    try:
        return quantity.as_stored(value)
    except ValueError, TypeError:  # TypeError: unhashable; the check reports it
        return value


def _int_or(number: Check, form: Format | None) -> Check:
    """Returns the check for a value that is a number or a string."""

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is int:
            number(value, path, errors)
        elif type(value) is not str:
            errors.wrong_type(path, value, "integer or string")
        elif form is not None and (wrong := form(value)):
            errors.invalid(path, value, wrong)

    return check


def _time(value: Any, path: Path, errors: Errors) -> None:
    if type(value) is not str:
        errors.wrong_type(path, value, "string")
        return
    try:
        parse_time(value)
    except ValueError:
        errors.undecodable(path, value, "must be a time in RFC 3339 format (e.g. 2026-01-31T09:00:00Z)")


def _in_utc(value: Any, timespec: str) -> Any:
    if type(value) is not str:
        return value
    try:
        parse_time(value)
        return datetime.fromisoformat(value).astimezone(UTC).isoformat(timespec=timespec).replace("+00:00", "Z")
    except ValueError, OverflowError:  # the check reports it
        return value


def _in_seconds(value: Any) -> Any:
    """Returns a time in UTC and whole seconds. Microseconds in UTC stay: the node controller writes a taint's time so,
    for evictions that come on time."""
    is_final = type(value) is str and len(value) in (20, 27) and value[-1] == "Z"
    return value if is_final else _in_utc(value, "seconds")


def _in_microseconds(value: Any) -> Any:
    return value if type(value) is str and len(value) == 27 and value[-1] == "Z" else _in_utc(value, "microseconds")


def _base64(value: Any, path: Path, errors: Errors) -> None:
    if type(value) is not str:
        errors.wrong_type(path, value, "string")
        return
    try:
        base64.b64decode(value, validate=True)
    except binascii.Error, ValueError:
        errors.undecodable(path, "...", "illegal base64 data")


def _as_base64(value: Any) -> Any:
    """Returns bytes as base64 without line breaks. Go also reads them from a list of numbers."""
    if type(value) is list and all(type(each) is int and 0 <= each < 256 for each in value):
        return base64.b64encode(bytes(value)).decode()
    return value.replace("\n", "").replace("\r", "") if type(value) is str else value


def utf8_size(text: str) -> int:
    """Go counts a string in bytes."""
    return len(text) if text.isascii() else len(text.encode(errors="replace"))


def base64_size(text: str) -> int:
    """Bytes of the data."""
    return len(text.rstrip("=")) * 3 // 4


def formatted(form: Format) -> Check:
    """Returns the check for strings of a format. The field decides whether an empty string is checked."""

    def check(value: Any, path: Path, errors: Errors) -> None:
        if type(value) is not str:
            errors.wrong_type(path, value, "string")
        elif wrong := form(value):
            errors.invalid(path, value, wrong)

    return check


def _string_entry(key: Any, text: Any, path: Path, errors: Errors) -> None:
    if type(key) is not str or text is not None:
        errors.wrong_type((path, MapKey(key)), text, "string")


def _without_nulls(value: Any) -> Any:
    """Returns a copy of a map of strings in which null has become the empty string."""
    if type(value) is not dict:
        return value
    return {key: "" if text is None else text for key, text in value.items()} if None in value.values() else {**value}


def _labels(value: Any, path: Path, errors: Errors) -> None:
    if type(value) is not dict:
        errors.wrong_type(path, value, "object")
        return
    for key, text in value.items():
        if type(key) is not str or type(text) is not str:
            _string_entry(key, text, path, errors)
            continue
        if wrong := formats.qualified_name(key):
            errors.invalid(path, key, wrong)
        if wrong := formats.label_value(text):
            errors.invalid(path, text, wrong)


ANNOTATIONS_LIMIT = 256 * 1024
"""Bytes of all keys and values together."""


def _annotations(value: Any, path: Path, errors: Errors) -> None:
    if type(value) is not dict:
        errors.wrong_type(path, value, "object")
        return
    size = 0
    for key, text in value.items():
        if type(key) is not str or type(text) is not str:
            _string_entry(key, text, path, errors)
            continue
        size += len(key) + utf8_size(text)
        if wrong := formats.qualified_name(key.lower()):
            errors.invalid(path, key, wrong)
    if size > ANNOTATIONS_LIMIT:
        errors.too_long(path, f"may not be more than {ANNOTATIONS_LIMIT} bytes")


def _resource_list(value: Any, path: Path, errors: Errors) -> None:
    if type(value) is not dict:
        errors.wrong_type(path, value, "object")
        return
    for key, amount in value.items():
        below = (path, MapKey(key))
        if type(key) is not str:
            errors.wrong_type(below, key, "string")
        elif wrong := formats.qualified_name(key):
            errors.invalid(below, key, wrong)
        if amount is not None:
            _quantity(amount, below, errors)


def _canonical_values(value: Any) -> Any:
    if type(value) is not dict:
        return value
    return {key: _in_thousandths(amount) for key, amount in value.items()}


def _in_thousandths(amount: Any) -> Any:
    try:
        return "0" if amount is None else quantity.rounded_up(amount)
    except ValueError, TypeError:  # TypeError: unhashable; the check reports it
        return amount


_FORMATS: Mapping[str, Format] = {
    "dns-label": formats.dns_label,
    "dns-1035-label": formats.dns_1035,
    "dns-subdomain": formats.dns_subdomain,
    "path-segment": formats.path_segment,
    "qualified-name": formats.qualified_name,
    "label-value": formats.label_value,
    "config-key": formats.config_key,
    "env-name": formats.env_name,
    "port-name": formats.port_name,
    "http-header": formats.http_header,
    "ip": formats.ip,
    "cidr": formats.cidr,
}
SCALARS: Mapping[str, Scalar] = {
    "text": Scalar("string", _string),
    "ruled": Scalar("string", _string),
    "string": Scalar("string", _string),
    "int": Scalar("integer", integer_within(None, None)),
    "bool": Scalar("boolean", _boolean),
    "number": Scalar("number", _number),
    "any": Scalar("any", _any),
    "object": Scalar("object", _object),
    "quantity": Scalar("quantity", _quantity, _canonical),
    "signed-quantity": Scalar("quantity", _signed_quantity, _canonical),
    "resources": Scalar("map of quantity", _resource_list, _canonical_values),
    "int-or-string": Scalar("integer or string", _int_or(_int32, None)),
    "int-or-percent": Scalar("integer or string", _int_or(_natural, formats.percent)),
    "port": Scalar("integer", _port),
    "port-or-name": Scalar("integer or string", _int_or(_port, formats.port_name)),
    "time": Scalar("string", _time, _in_seconds),
    "micro-time": Scalar("string", _time, _in_microseconds),
    "base64": Scalar("string", _base64, _as_base64),
    "labels": Scalar("map of string", _labels, _without_nulls),
    "annotations": Scalar("map of string", _annotations, _without_nulls),
    **{name: Scalar("string", formatted(form)) for name, form in _FORMATS.items()},
}
