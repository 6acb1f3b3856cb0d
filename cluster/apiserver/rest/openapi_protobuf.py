"""Encodes OpenAPI 2 in protobuf, with the field numbers of gnostic's OpenAPIv2.proto."""

import json
import struct
from collections.abc import Iterable, Mapping
from typing import Any

import orjson

from cluster.api.kind import Kind
from cluster.api.meta import Object
from cluster.api.version import RELEASE
from cluster.base.protobuf import message_field, varint

_TEXTS = {"$ref": 1, "format": 2, "title": 3, "description": 4, "pattern": 13}
_DOUBLES = {"multipleOf": 6, "maximum": 7, "minimum": 9}
_VARINTS = {"exclusiveMaximum": 8, "exclusiveMinimum": 10, "maxLength": 11, "minLength": 12, "maxItems": 14,
            "minItems": 15, "uniqueItems": 16, "maxProperties": 17, "minProperties": 18}  # fmt: skip


def head() -> bytes:
    """Returns Document {1 swagger, 2 info {1 title, 2 version}}."""
    return _encode_text(1, "2.0") + message_field(2, _encode_text(1, "Kubernetes") + _encode_text(2, RELEASE))


def part(kinds: Iterable[Kind], definitions: Mapping[str, Object]) -> bytes:
    """Returns Document {8 paths {2 path}, 9 definitions}. A reader merges the parts that follow each other."""
    paths = b"".join(message_field(2, _encode_path_item(kind)) for kind in kinds)
    return message_field(8, paths) + message_field(9, _named_schemas(definitions))


def _named_schemas(schemas: Mapping[str, Object]) -> bytes:
    return b"".join(message_field(1, _encode_text(1, name) + _schema(2, each)) for name, each in schemas.items())


def _schema(number: int, schema: Object) -> bytes:
    return message_field(number, b"".join(_keyword(word, value) for word, value in schema.items() if value is not None))


def _keyword(word: str, value: Any) -> bytes:
    if word in _TEXTS:
        return _encode_text(_TEXTS[word], value)
    if word in _DOUBLES:
        return varint(_DOUBLES[word] << 3 | 1) + struct.pack("<d", value)
    if word in _VARINTS:
        return varint(_VARINTS[word] << 3) + varint(int(value))
    match word:
        case "required":
            return b"".join(_encode_text(19, name) for name in value)
        case "enum":
            return b"".join(_any(20, each) for each in value)
        case "additionalProperties":
            return message_field(21, _schema(1, value) if isinstance(value, dict) else varint(2 << 3) + varint(value))
        case "type":
            return message_field(22, _encode_text(1, value))
        case "items":
            return message_field(23, _schema(1, value))
        case "properties":
            return message_field(25, _named_schemas(value))
    return message_field(31, _encode_text(1, word) + _any(2, value)) if word.startswith("x-") else b""


def _any(number: int, value: Any) -> bytes:
    """Returns Any {2 yaml}. JSON is YAML."""
    return message_field(number, message_field(2, orjson.dumps(value)))


def _encode_path_item(kind: Kind) -> bytes:
    """NamedPathItem {1 name, 2 value: PathItem {8 patch: Operation {8 parameters, 13 vendor_extension}}}."""
    prefix = f"/apis/{kind.group}/{kind.version}" if kind.group else f"/api/{kind.version}"
    within = "/namespaces/{namespace}" if kind.namespaced else ""
    gvk = json.dumps({"group": kind.group, "kind": kind.kind, "version": kind.version})
    extension = _encode_text(1, "x-kubernetes-group-version-kind") + message_field(2, _encode_text(2, gvk))
    operation = b"".join(
        message_field(8, _encode_query_parameter(name)) for name in ("dryRun", "fieldManager")
    ) + message_field(13, extension)
    return _encode_text(1, f"{prefix}{within}/{kind.plural}/{{name}}") + message_field(2, message_field(8, operation))


def _encode_query_parameter(name: str) -> bytes:
    """ParametersItem {1 Parameter {2 NonBodyParameter {3 QueryParameterSubSchema {2 in, 4 name, 6 type}}}}."""
    return message_field(
        1,
        message_field(
            2, message_field(3, _encode_text(2, "query") + _encode_text(4, name) + _encode_text(6, "string"))
        ),
    )


def _encode_text(number: int, text: str) -> bytes:
    return message_field(number, text.encode())
