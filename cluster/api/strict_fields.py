"""Unknown fields of an object: finding and dropping them. The request's fieldValidation decides what happens."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from cluster.api.apiextensions._keywords import unknown_keywords
from cluster.api.conversion import struct_of
from cluster.api.meta import Object
from cluster.api.schema import ListOf, MapOf, Struct, Type

_NESTED = (dict, list)


def unknown_fields(obj: Object) -> list[str]:
    """Their paths, such as spec.template.spec.containers[0].imagee. [] for an unknown kind."""
    struct = _struct(obj)
    found = [] if _all_known(struct, obj) else list(_unknown(struct, obj, ""))
    return [*found, *unknown_keywords(obj)] if obj.get("kind") == "CustomResourceDefinition" else found


def drop_unknown_fields(obj: Object) -> Object:
    """The object without them. Values may be shared with `obj`."""
    found: Object = _drop_unknown(_struct(obj), obj)
    return found


def _struct(obj: Object) -> Struct | None:
    return struct_of(str(obj.get("kind")), str(obj.get("apiVersion")))


def _all_known(type: Type | None, value: Any) -> bool:
    """The usual case, without the cost of paths."""
    if isinstance(type, Struct) and isinstance(value, dict):
        fields = type.fields or {}
        for name, item in value.items():
            if name not in fields or (item.__class__ in _NESTED and not _all_known(fields[name].type, item)):
                return False
    elif isinstance(type, ListOf) and isinstance(value, list):
        for item in value:
            if not _all_known(type.item, item):
                return False
    elif isinstance(type, MapOf) and isinstance(value, dict):
        return all(_all_known(type.value, item) for item in value.values() if item.__class__ in _NESTED)
    return True


def _unknown(type: Type | None, value: Any, path: str) -> Iterator[str]:
    if isinstance(type, Struct) and isinstance(value, dict):
        fields = type.fields or {}
        for name, item in value.items():
            here = f"{path}.{name}" if path else str(name)
            field = fields.get(name)
            if field is None:
                yield here
            elif isinstance(item, dict | list):
                yield from _unknown(field.type, item, here)
    elif isinstance(type, ListOf) and isinstance(value, list):
        for index, item in enumerate(value):
            yield from _unknown(type.item, item, f"{path}[{index}]")
    elif isinstance(type, MapOf) and isinstance(value, dict):
        for name, item in value.items():
            yield from _unknown(type.value, item, f"{path}.{name}")


def _drop_unknown(type: Type | None, value: Any) -> Any:
    if isinstance(type, Struct) and isinstance(value, dict):
        fields = type.fields or {}
        return {name: _drop_unknown(fields[name].type, item) for name, item in value.items() if name in fields}
    if isinstance(type, ListOf) and isinstance(value, list):
        return [_drop_unknown(type.item, item) for item in value]
    if isinstance(type, MapOf) and isinstance(value, dict):
        return {name: _drop_unknown(type.value, item) for name, item in value.items()}
    return value
