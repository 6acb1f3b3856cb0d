"""Encodes the benchmark's objects as client-go does, which also writes each field that is zero and no pointer."""

from collections.abc import Mapping
from typing import Any

from cluster.api.wire import messages
from cluster.api.wire.messages import MessageField
from cluster.base.protobuf import message_field, varint


def encode(obj: Mapping[str, Any]) -> bytes:
    """Returns the body of a request. The object may have only text, numbers, flags, lists, maps and messages."""
    version, kind = obj["apiVersion"], obj["kind"]
    head = message_field(1, message_field(1, version.encode()) + message_field(2, kind.encode()))
    return b"k8s\0" + head + message_field(2, _message(messages.message_of(version, kind), obj))


def _message(name: str, obj: Mapping[str, Any]) -> bytes:
    parts = []
    for number, field in sorted(messages.message(name).items()):
        value = obj if field.inline else obj.get(field.name)
        if field.map:
            entries = (message_field(1, key.encode()) + _field(2, field, each) for key, each in (value or {}).items())
            parts += [message_field(number, entry) for entry in entries]
        elif field.repeated:
            parts += [_field(number, field, each) for each in value or ()]
        elif value is not None or not field.pointer or field.name == "creationTimestamp":  # only JSON omits that one
            parts.append(_field(number, field, value))
    return b"".join(parts)


def _field(number: int, field: MessageField, value: Any) -> bytes:
    if field.type in ("int", "bool"):
        return varint(number << 3) + varint(int(value or 0))
    if field.type not in messages.SCALAR_TYPES:
        return message_field(number, _message(field.type, value or {}))
    if value is not None and field.type != "string":
        raise ValueError(f"{field.name} is of the type {field.type}, which is not written here")
    return message_field(number, (value or "").encode())
