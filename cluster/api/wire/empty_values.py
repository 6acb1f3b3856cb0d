"""Treats empty and absent values as Go does.

A field that is no pointer cannot be absent in Go, so `hostNetwork: false` and `tolerations: []` mean the same as no
such field, while the pointer `replicas: 0` does not. Objects are stored as Go would write them (`without_empty`), and
are compared as Go would compare them (`same`). Every function accepts any shape, because validation comes later.
"""

from functools import cache
from typing import Any

from cluster.api import quantity
from cluster.api.meta import Object
from cluster.api.schemas import walkers
from cluster.api.wire import messages
from cluster.api.wire.messages import SCALAR_TYPES, MessageField

_CLASSES = {"string": str, "bytes": str, "int": int, "double": float, "bool": bool}
_SCHEMA = "apiextensions.JSONSchemaProps"


def without_empty(value: Object, message: str = "") -> Object:
    """Returns the value without the fields that Go leaves out of its JSON. The result shares parts with the value.

    `message` names the value's type, such as "core.PodStatus". A whole object of a built-in kind needs none.
    """
    found: Object = walkers.prune(_PLANS, message or _message_of(value), value, 0)
    return found


def same(one: Any, other: Any, message: str = "") -> bool:
    """Returns whether Go sees no difference between two values (Kubernetes: Semantic.DeepEqual)."""
    return bool(one == other or aligned(one, other, message) == other)


def aligned(value: Any, model: Any, message: str = "") -> Any:
    """Returns `value`, written as `model` is wherever Go sees no difference between them.

    After that, `==` between any part of the result and the same part of `model` compares as Go does.
    """
    return _align(message or _message_of(model), value, model)


def _message_of(obj: Object) -> str:
    return messages.known_message(str(obj.get("apiVersion", "")), str(obj.get("kind", "")))


@cache
def _known_fields(message: str) -> dict[str, MessageField]:
    # JSON has a schema itself where protobuf has a wrapper such as JSONSchemaPropsOrBool.
    return messages.json_fields(_SCHEMA if message.startswith(_SCHEMA) else message)


def _class_of(field: MessageField) -> type | None:
    """Returns the class of the field's empty value, or None if the field is a pointer or a struct."""
    if field.repeated or field.map:
        return list if field.repeated else dict
    return None if field.pointer else _CLASSES.get(field.type)


class _Plans(dict[str, tuple[dict[str, type | None], dict[str, tuple[str, bool]]]]):
    """Each message maps to the classes of the empty values that are left out, and to the fields that hold messages."""

    def __missing__(self, message: str) -> tuple[dict[str, type | None], dict[str, tuple[str, bool]]]:
        if message not in messages.rows():
            return {}, {}
        fields = _known_fields(message)
        empties = {name: _class_of(field) for name, field in fields.items() if field.omit_empty}
        below = {name: (f.type, bool(f.map)) for name, f in fields.items() if f.type not in SCALAR_TYPES}
        self[message] = empties, below
        return self[message]


_PLANS = _Plans()


def _align(message: str, value: Any, model: Any) -> Any:
    if value == model:
        return value
    if message == "Quantity":
        return model if _amount(value) == _amount(model) else value
    if type(value) is not dict or type(model) is not dict or message not in messages.rows():
        return value
    fields, result = _known_fields(message), dict(value)
    for name in {**value, **model}:
        field, ours, theirs = fields.get(name), value.get(name), model.get(name)
        if field is None:
            continue
        if ours is not None and theirs is not None:
            result[name] = _align_field(field, ours, theirs)
        elif _is_zero(field, ours) and _is_zero(field, theirs):
            if name in model:
                result[name] = theirs
            else:
                del result[name]
    return result


def _align_field(field: MessageField, value: Any, model: Any) -> Any:
    if value == model or not (field.repeated or field.map):
        return _align(field.type, value, model)
    if type(value) is list and type(model) is list:
        return [*(_align(field.type, *pair) for pair in zip(value, model, strict=False)), *value[len(model) :]]
    if type(value) is dict and type(model) is dict:
        return {key: _align(field.type, item, model[key]) if key in model else item for key, item in value.items()}
    return value


def _is_zero(field: MessageField, value: Any) -> bool:
    if value is None or field.pointer:
        return value is None
    if (empty := _class_of(field)) is not None:
        return type(value) is empty and not value
    if field.type in SCALAR_TYPES:
        return _amount(value) == 0 if field.type == "Quantity" else field.type == "IntOrString" and value == 0
    return type(value) is dict and not _align(field.type, value, {})


def _amount(value: Any) -> Any:
    try:
        return quantity.parse(value)
    except ValueError, TypeError:  # validation reports it
        return value
