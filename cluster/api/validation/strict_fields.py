"""Unknown fields of an object: finding and dropping them. The request's fieldValidation decides what happens."""

from collections.abc import Iterator
from functools import cache
from typing import Any

from cluster.api.apiextensions.keywords import unknown_keywords
from cluster.api.meta import Object
from cluster.api.schemas.conversion import struct_of
from cluster.api.schemas.schema import ListOf, MapOf, Struct, Type
from cluster.api.schemas.walkers import all_known


def unknown_fields(obj: Object) -> list[str]:
    """Their paths, such as spec.template.spec.containers[0].imagee. [] for an unknown kind."""
    struct = _struct(obj)
    found = [] if all_known(_plan(struct), obj) else list(unknown_paths(struct, obj, ""))
    return [*found, *unknown_keywords(obj)] if obj.get("kind") == "CustomResourceDefinition" else found


def drop_unknown_fields(obj: Object) -> Object:
    """The object without them. Values may be shared with `obj`."""
    found: Object = drop_unknown(_struct(obj), obj)
    return found


def _struct(obj: Object) -> Struct | None:
    return struct_of(str(obj.get("kind")), str(obj.get("apiVersion")))


@cache
def _plan(type: Type | None) -> Any:
    """Returns the plan for `all_known`, which settles the usual case without the cost of paths."""
    if isinstance(type, Struct):
        return {name: _plan(field.type) for name, field in (type.fields or {}).items()}
    inner = _plan(type.item) if isinstance(type, ListOf) else _plan(type.value) if isinstance(type, MapOf) else None
    return None if inner is None else (list if isinstance(type, ListOf) else dict, inner)


def unknown_paths(type: Type | None, value: Any, path: str) -> Iterator[str]:
    if isinstance(type, Struct) and isinstance(value, dict):
        fields = type.fields or {}
        for name, item in value.items():
            here = f"{path}.{name}" if path else str(name)
            field = fields.get(name)
            if field is None:
                yield here
            elif isinstance(item, dict | list):
                yield from unknown_paths(field.type, item, here)
    elif isinstance(type, ListOf) and isinstance(value, list):
        for index, item in enumerate(value):
            yield from unknown_paths(type.item, item, f"{path}[{index}]")
    elif isinstance(type, MapOf) and isinstance(value, dict):
        for name, item in value.items():
            yield from unknown_paths(type.value, item, f"{path}.{name}")


def drop_unknown(type: Type | None, value: Any) -> Any:
    if isinstance(type, Struct) and isinstance(value, dict):
        fields = type.fields or {}
        return {name: drop_unknown(fields[name].type, item) for name, item in value.items() if name in fields}
    if isinstance(type, ListOf) and isinstance(value, list):
        return [drop_unknown(type.item, item) for item in value]
    if isinstance(type, MapOf) and isinstance(value, dict):
        return {name: drop_unknown(type.value, item) for name, item in value.items()}
    return value
