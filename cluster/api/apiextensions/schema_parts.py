"""The parts from which the schemas of Capstan's own CustomResourceDefinitions are written."""

from typing import Any

from cluster.api.meta import Object


def object_of(required: str = "", /, **fields: Object) -> Object:
    return {"type": "object", "properties": fields, **({"required": required.split()} if required else {})}


def list_of(item: Object, most: int, *, by: str = "", **more: Any) -> Object:
    keys = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": [by]} if by else {}
    return {"type": "array", "items": item, "maxItems": most, **keys, **more}


def set_of(item: Object, most: int) -> Object:
    return list_of(item, most) | {"x-kubernetes-list-type": "set"}


def string(most: int, pattern: str = "", least: int = 1) -> Object:
    return {"type": "string", "minLength": least, "maxLength": most, **({"pattern": f"^{pattern}$"} if pattern else {})}


def strings(value: Object, most: int) -> Object:
    return {"type": "object", "additionalProperties": value, "maxProperties": most}


def one_of(words: str) -> Object:
    return {"type": "string", "enum": words.split()}


def choice(words: str) -> Object:
    """Returns the schema of one of these words, of which the first is the default."""
    return default(one_of(words), words.split()[0])


def number(low: int, high: int = 2**31 - 1) -> Object:
    return {"type": "integer", "minimum": low, "maximum": high}


def default(schema: Object, value: object) -> Object:
    return schema | {"default": value}


def ruled(schema: Object, rules: dict[str, str]) -> Object:
    """Adds CEL rules, each under the message that it gives when it fails."""
    return schema | {"x-kubernetes-validations": [{"rule": rule, "message": text} for text, rule in rules.items()]}


STRING, PORT = {"type": "string"}, number(1, 65535)
_REQUIREMENT = object_of("key operator", key=STRING, operator=STRING, values={"type": "array", "items": STRING})
SELECTOR = object_of(
    matchLabels={"type": "object", "additionalProperties": STRING},
    matchExpressions={"type": "array", "items": _REQUIREMENT},
) | {"x-kubernetes-map-type": "atomic"}
_CONDITION = object_of(
    "type status reason message lastTransitionTime",
    type=string(316),
    status=one_of("True False Unknown"),
    reason=string(1024, "[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?"),
    message=string(32_768, least=0),
    lastTransitionTime={"type": "string", "format": "date-time"},
    observedGeneration={"type": "integer", "minimum": 0},
)
CONDITIONS = list_of(_CONDITION, 8, by="type")
