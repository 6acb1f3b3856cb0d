"""The parts from which the schemas of Capstan's own CustomResourceDefinitions are written."""

from __future__ import annotations

from typing import Any

from cluster._kubernetes.api.meta import Object


def _object(required: str = "", /, **fields: Object) -> Object:
    return {"type": "object", "properties": fields, **({"required": required.split()} if required else {})}


def _list(item: Object, most: int, *, by: str = "", **more: Any) -> Object:
    keys = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": [by]} if by else {}
    return {"type": "array", "items": item, "maxItems": most, **keys, **more}


def _set(item: Object, most: int) -> Object:
    return _list(item, most) | {"x-kubernetes-list-type": "set"}


def _text(most: int, pattern: str = "", least: int = 1) -> Object:
    return {"type": "string", "minLength": least, "maxLength": most, **({"pattern": f"^{pattern}$"} if pattern else {})}


def _texts(value: Object, most: int) -> Object:
    return {"type": "object", "additionalProperties": value, "maxProperties": most}


def _one_of(words: str) -> Object:
    return {"type": "string", "enum": words.split()}


def _choice(words: str) -> Object:
    """Returns the schema of one of these words, of which the first is the default."""
    return _default(_one_of(words), words.split()[0])


def _number(low: int, high: int = 2**31 - 1) -> Object:
    return {"type": "integer", "minimum": low, "maximum": high}


def _default(schema: Object, value: object) -> Object:
    return schema | {"default": value}


def _ruled(schema: Object, rules: dict[str, str]) -> Object:
    """Adds CEL rules, each under the message that it gives when it fails."""
    return schema | {"x-kubernetes-validations": [{"rule": rule, "message": text} for text, rule in rules.items()]}


_STRING, _PORT = {"type": "string"}, _number(1, 65535)
_REQUIREMENT = _object("key operator", key=_STRING, operator=_STRING, values={"type": "array", "items": _STRING})
_SELECTOR = _object(
    matchLabels={"type": "object", "additionalProperties": _STRING},
    matchExpressions={"type": "array", "items": _REQUIREMENT},
) | {"x-kubernetes-map-type": "atomic"}
_CONDITION = _object(
    "type status reason message lastTransitionTime",
    type=_text(316),
    status=_one_of("True False Unknown"),
    reason=_text(1024, "[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?"),
    message=_text(32_768, least=0),
    lastTransitionTime={"type": "string", "format": "date-time"},
    observedGeneration={"type": "integer", "minimum": 0},
)
_CONDITIONS = _list(_CONDITION, 8, by="type")
