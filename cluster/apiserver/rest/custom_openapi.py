"""Publishes the schemas of custom kinds: unchanged in OpenAPI 3, and in OpenAPI 2 as far as that can express them.

Source: Kubernetes, "Extend the Kubernetes API with CustomResourceDefinitions", "Compatibility with OpenAPI V2".
"""

from collections.abc import Mapping, Sequence
from typing import Any

import orjson

from cluster.api.kind import Kind
from cluster.api.meta import Object
from cluster.api.schemas.custom_model import CustomResourceSchema
from cluster.api.schemas.schema import REGISTRY
from cluster.apiserver.rest import openapi, openapi_protobuf

_PRESERVES = "x-kubernetes-preserve-unknown-fields"
_NOT_IN_V2 = ("allOf", "anyOf", "oneOf", "not", "nullable", "default", "example", "externalDocs")
# The conformance tests look for the first words of these descriptions in `kubectl explain`.
_TYPE_FIELDS = {
    "apiVersion": {"type": "string", "description": "APIVersion defines the group and version of this object."},
    "kind": {"type": "string", "description": "The kind of this object."},
}
_METADATA = {"description": "Standard object's metadata, such as its name and labels."}
_LIST_META = {
    "type": "object",
    "properties": {
        **{name: {"type": "string"} for name in ("continue", "resourceVersion", "selfLink")},
        "remainingItemCount": {"type": "integer"},
    },
}


def v3_document(path: str, kinds: Sequence[Kind]) -> bytes:
    """Returns the document of the custom kinds of one group version."""
    schemas, paths = _metadata_schemas(), dict[str, Object]()
    metadata = {"allOf": [{"$ref": "#/components/schemas/ObjectMeta"}], **_METADATA}
    for kind in kinds:
        assert kind.model is not None
        properties = {**kind.model.schema.get("properties", {}), **_TYPE_FIELDS, "metadata": metadata}
        schemas[kind.kind] = {**kind.model.schema, "properties": properties, **_marks(kind, kind.kind)}
        paths.update(openapi.paths_of(kind, "/" + path))
    return orjson.dumps(openapi.wrap_openapi_document(paths, schemas))


def v2_json(kinds: Sequence[Kind]) -> bytes:
    """Returns the document of the built-in kinds and these custom ones."""
    document = orjson.loads(openapi.openapi_v2_json())
    document["definitions"].setdefault("ListMeta", _LIST_META)
    for kind in kinds:
        document["definitions"].update(_v2_definitions(kind))
        for path, item in openapi.paths_of(kind, f"/apis/{kind.api_version}"):
            document["paths"][path] = openapi.v2_path_item(path, item, _reference(kind, kind.kind))
    return orjson.dumps(document)


class V2Protobuf:
    """Encodes the document in protobuf. Large schemas take long, so each kind's part is kept until it changes."""

    def __init__(self) -> None:
        self._parts: dict[CustomResourceSchema | None, bytes] = {}

    def document(self, kinds: Sequence[Kind]) -> bytes:
        self._parts = {
            kind.model: self._parts.get(kind.model) or openapi_protobuf.part([kind], _v2_definitions(kind))
            for kind in kinds
        }
        shared = {**openapi.with_v2_references(orjson.dumps(_metadata_schemas())), "ListMeta": _LIST_META}
        return b"".join((openapi.openapi_v2_document(), openapi_protobuf.part((), shared), *self._parts.values()))


def _metadata_schemas() -> dict[str, Object]:
    schemas: dict[str, Object] = {}
    openapi.add_struct_schema(REGISTRY.struct("ObjectMeta"), schemas)
    return schemas


def _marks(kind: Kind, name: str) -> Object:
    marks = {"x-kubernetes-group-version-kind": [{"group": kind.group, "version": kind.version, "kind": name}]}
    if kind.fields:
        marks["x-kubernetes-selectable-fields"] = [{"fieldPath": path} for path in kind.fields]
    return marks


def _v2_name(kind: Kind, name: str) -> str:
    return ".".join((*reversed(kind.group.split(".")), kind.version, name))


def _reference(kind: Kind, name: str) -> Object:
    return {"$ref": f"#/definitions/{_v2_name(kind, name)}"}


def _v2_definitions(kind: Kind) -> dict[str, Object]:
    assert kind.model is not None
    one = {"type": "object"} if kind.model.schema.get(_PRESERVES) else _as_object(_v2_schema(kind.model.schema))
    items = {"type": "array", "items": _reference(kind, kind.kind)}
    properties = {**_TYPE_FIELDS, "metadata": {"$ref": "#/definitions/ListMeta"}, "items": items}
    many = {"type": "object", "required": ["items"], "properties": properties}
    both = {kind.kind: one, kind.list_kind: many}
    return {_v2_name(kind, name): {**schema, **_marks(kind, name)} for name, schema in both.items()}


def _as_object(schema: Object) -> Object:
    metadata = {"$ref": "#/definitions/ObjectMeta", **_METADATA}
    return {**schema, "properties": {**schema.get("properties", {}), **_TYPE_FIELDS, "metadata": metadata}}


def _v2_schema(schema: Mapping[str, Any]) -> Object:
    """Leaves out whatever would make kubectl refuse a valid object: it knows neither null nor unknown fields."""
    found = {word: value for word, value in schema.items() if word not in (*_NOT_IN_V2, "required")}
    if schema.get("nullable") or schema.get(_PRESERVES):
        found = {word: value for word, value in found.items() if word not in ("items", "properties")}
        if schema.get("nullable") or schema.get("type") in ("object", "array"):
            found.pop("type", None)
    properties, others = found.get("properties") or {}, found.get("additionalProperties")
    required = [name for name in schema.get("required") or () if not _is_nullable(properties.get(name, others))]
    if properties:
        found["properties"] = {name: _v2_schema(inner) for name, inner in properties.items()}
    for word in ("items", "additionalProperties"):
        if isinstance(found.get(word), dict):
            found[word] = _v2_schema(found[word])
    if schema.get("x-kubernetes-embedded-resource") and not schema.get(_PRESERVES):
        found, required = _as_object(found), list(dict.fromkeys([*required, "kind", "apiVersion"]))
    return {**found, "required": required} if required else found


def _is_nullable(schema: object) -> bool:
    return isinstance(schema, dict) and bool(schema.get("nullable"))
