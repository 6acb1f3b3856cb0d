"""Decodes Kubernetes' protobuf bodies, which kubectl >= 1.32 sends for typed creates, to the objects that JSON gives.

The envelope (apimachinery, runtime/serializer/protobuf); the messages are in `cluster.api.wire`:

    "k8s\\0"  Unknown {1: TypeMeta {1: apiVersion, 2: kind}, 2: raw, 3: contentEncoding, 4: contentType}

Go writes a field that is not a pointer even if it is zero; it is omitted here if it has omitempty. A pointer's zero is
a value that the client has set.
"""

import base64
import math
import struct
from collections.abc import Callable, Iterator
from typing import Any

import orjson

from cluster.api.meta import EARLIEST, LATEST, timestamp
from cluster.api.wire import messages
from cluster.api.wire.messages import Message, MessageField, message_of
from cluster.apiserver.errors import bad_request
from cluster.base.errors import StatusError

MAGIC = b"k8s\0"
MEDIA = "application/vnd.kubernetes.protobuf"
VARINT, FIXED64, BYTES, FIXED32 = 0, 1, 2, 5
MAX_DEPTH = 100
"""Levels of nested messages; only the schema of a CustomResourceDefinition has more than about fifteen."""
_UNIONS: dict[str, Any] = {
    "apiextensions.JSONSchemaPropsOrArray": None,
    "apiextensions.JSONSchemaPropsOrBool": False,
    "apiextensions.JSONSchemaPropsOrStringArray": None,
}
"""Messages of which JSON has only the last field that is set, and their value if none is."""


def decode(data: bytes) -> dict[str, Any]:
    """The object of a body. BadRequest; UnsupportedMediaType for a kind without a message."""
    if data[:4] != MAGIC:
        raise bad_request("provided data does not appear to be a protobuf message, expected prefix 6b 38 73 00")
    envelope: dict[int, bytes] = {}
    for number, wire, value in _fields(data[4:]):
        if wire == BYTES:
            envelope[number] = value
    if envelope.get(3):
        raise bad_request("the protobuf body has a content encoding, which is not supported")
    meta = {number: _text(value) for number, wire, value in _fields(envelope.get(1, b"")) if wire == BYTES}
    version, kind = meta.get(1, ""), meta.get(2, "")
    name = message_of(version, kind)
    if name not in messages.rows():
        text = f"protobuf is not supported for {kind or '(no kind)'} in {version or '(no version)'}; send JSON"
        raise StatusError("UnsupportedMediaType", text)
    return {"apiVersion": version, "kind": kind, **_message(messages.message(name), envelope.get(2, b""), 0)}


def _fields(data: bytes) -> Iterator[tuple[int, int, Any]]:
    """(number, wire type, value) of each field; the value is an int or bytes. BadRequest for truncated or invalid
    data."""
    at, end = 0, len(data)
    while at < end:
        key, at = (data[at], at + 1) if data[at] < 128 else _varint(data, at)
        number, wire = key >> 3, key & 7
        if wire in (VARINT, BYTES):
            size, at = (data[at], at + 1) if at < end and data[at] < 128 else _varint(data, at)
            if wire == VARINT:
                yield number, wire, size
                continue
        elif wire in (FIXED64, FIXED32):
            size = 8 if wire == FIXED64 else 4
        else:
            raise bad_request(f"the protobuf body has a field of wire type {wire} at byte {at}")
        if at + size > end:
            raise bad_request(f"the protobuf body ends within field {number}")
        yield number, wire, data[at : at + size]
        at += size


def _varint(data: bytes, at: int) -> tuple[int, int]:
    value = shift = 0
    while True:
        if at >= len(data) or shift > 63:
            raise bad_request("the protobuf body ends within a number")
        byte = data[at]
        at += 1
        value |= (byte & 127) << shift
        if byte < 128:
            return value, at
        shift += 7


def _message(message: Message, data: bytes, depth: int) -> dict[str, Any]:
    if depth > MAX_DEPTH:
        raise bad_request("the protobuf body is too deep")
    result: dict[str, Any] = {}
    for number, wire, raw in _fields(data):
        field = message.get(number)
        if field is None:
            continue  # of a later version of Kubernetes
        if (wire == VARINT) != (field.type in VARINTS and not field.map):
            if not (field.type in VARINTS and wire == BYTES and field.repeated):
                raise bad_request(f"the protobuf field {field.name} has wire type {wire}")
        if raw or not field.is_dropped_if_zero:  # Go writes those too, and they are most fields of a body
            _set_field(result, field, raw, depth)
    return result


def _set_field(result: dict[str, Any], field: MessageField, raw: Any, depth: int) -> None:
    if field.map:
        entry = {number: value for number, _, value in _fields(raw)}
        if any(type(part) is not bytes for part in entry.values()):
            raise bad_request(f"the protobuf field {field.name} has an entry of wire type {VARINT}")
        result.setdefault(field.name, {})[_text(entry.get(1, b""))] = _value(field.type, entry.get(2, b""), depth)
    elif field.repeated:
        values = [raw]
        if field.type in VARINTS and type(raw) is bytes:  # packed
            values = _unpacked(raw)
        result.setdefault(field.name, []).extend(_value(field.type, value, depth) for value in values)
    else:
        value = _value(field.type, raw, depth)
        if field.inline:
            result.update(value)
        elif value is not None and (field.pointer or not field.omit_empty or not _is_zero(value)):
            result[field.name] = value


def _is_zero(value: Any) -> bool:
    return value == "" or value == {} or value == [] or value is False or value == 0


def _unpacked(data: bytes) -> list[int]:
    values, at = [], 0
    while at < len(data):
        value, at = _varint(data, at)
        values.append(value)
    return values


def _value(type: str, raw: Any, depth: int) -> Any:
    scalar = SCALARS.get(type)
    if scalar is not None:
        return scalar(raw)
    value = _message(messages.message(type), raw, depth + 1)
    return next(reversed(value.values()), _UNIONS[type]) if type in _UNIONS else value


def _text(raw: Any) -> str:
    try:
        return bytes(raw).decode()
    except UnicodeDecodeError:
        raise bad_request("the protobuf body has a string that is not UTF-8") from None


def _integer(raw: Any) -> int:
    value = int(raw) & (1 << 64) - 1  # ten bytes have room for more, which counts for nothing
    return value - (1 << 64) if value >> 63 else value


def _double(raw: Any) -> float:
    value: float = struct.unpack("<d", raw)[0] if len(raw) == 8 else math.nan
    if not math.isfinite(value):
        raise bad_request("the protobuf body has a number that JSON does not have")
    return int(value) if value.is_integer() and abs(value) < 2**53 else value


def _time(raw: Any) -> str | None:
    parts = {number: value for number, wire, value in _fields(raw) if wire == VARINT}
    return _stamp(parts[1]) if parts.get(1) else None


def _micro_time(raw: Any) -> str | None:
    parts = {number: value for number, wire, value in _fields(raw) if wire == VARINT}
    if not parts.get(1):
        return None
    nanos = _integer(parts.get(2, 0))
    if not 0 <= nanos < 1_000_000_000:
        raise bad_request(f"the protobuf body has a time with {nanos} nanoseconds")
    return f"{_stamp(parts[1])[:-1]}.{nanos // 1000:06d}Z"


def _stamp(seconds: int) -> str:
    if not EARLIEST <= _integer(seconds) <= LATEST:
        raise bad_request("the protobuf body has a time outside of the years 1 to 9999")
    return timestamp(_integer(seconds))


def _quantity(raw: Any) -> str:
    return _text(next((value for number, wire, value in _fields(raw) if number == 1 and wire == BYTES), b""))


def _int_or_string(raw: Any) -> int | str:
    parts = {number: value for number, wire, value in _fields(raw) if wire == (BYTES if number == 3 else VARINT)}
    return _text(parts.get(3, b"")) if parts.get(1) else _integer(parts.get(2, 0))


def _embedded(raw: Any) -> Any:
    """RawExtension and FieldsV1: JSON in a field."""
    inner = next((value for number, wire, value in _fields(raw) if number == 1 and wire == BYTES), b"")
    if not inner:
        return None
    try:
        return orjson.loads(inner)
    except orjson.JSONDecodeError:
        raise bad_request("the protobuf body has an embedded object that is not JSON") from None


def _strings(raw: Any) -> list[str]:
    """A list of strings in a message of its own (ExtraValue)."""
    return [_text(value) for number, wire, value in _fields(raw) if number == 1 and wire == BYTES]


SCALARS: dict[str, Callable[[Any], Any]] = {
    "string": _text,
    "int": _integer,
    "bool": bool,
    "double": _double,
    "bytes": lambda raw: base64.b64encode(raw).decode(),
    "Time": _time,
    "MicroTime": _micro_time,
    "Quantity": _quantity,
    "IntOrString": _int_or_string,
    "Raw": _embedded,
    "Strings": _strings,
}
VARINTS = ("int", "bool")
