"""OpenAPI documents, made from the table of kinds and its schemas (cluster/api).

Version 3, one document for each group version, has what kubectl reads: the schemas for `explain`, and for each resource
a `patch` operation with a `fieldValidation` parameter, without which kubectl requests version 2. Version 2, in
protobuf, is for kubectl before 1.27: the kinds that support a dry run on the server. Only custom kinds have schemas
there, which `custom_openapi.py` adds.
"""

import hashlib
import json
from collections.abc import Iterable
from functools import cache

from cluster.api.kinds import Kind
from cluster.api.meta import Object
from cluster.api.patching.strategic_merge import is_replaced, merge_keys
from cluster.api.schemas.conversion import served_versions
from cluster.api.schemas.schema import REGISTRY, Enum, ListOf, MapOf, Struct, Type
from cluster.api.version import RELEASE
from cluster.apiserver.rest import openapi_protobuf
from cluster.apiserver.rest.request_info import NOT_FOUND_MESSAGE
from cluster.apiserver.rest.serialization.responses import json_bytes
from cluster.base.errors import StatusError

_FORMATS: dict[str, Object] = {
    "int-or-string": {"x-kubernetes-int-or-string": True, "oneOf": [{"type": "integer"}, {"type": "string"}]},
    "quantity": {"type": "string", "format": "quantity"},
    "map of quantity": {"type": "object", "additionalProperties": {"type": "string", "format": "quantity"}},
    "map of string": {"type": "object", "additionalProperties": {"type": "string"}},
    "time": {"type": "string", "format": "date-time"},
    "microtime": {"type": "string", "format": "date-time"},
    "any": {"x-kubernetes-preserve-unknown-fields": True},
}


def path_of(group: str, version: str) -> str:
    return f"apis/{group}/{version}" if group else f"api/{version}"


def openapi_v3_index(kinds: Iterable[Kind] = served_versions()) -> Object:
    """The document at /openapi/v3: the URL of each group version's document, with a hash so that clients can cache it
    forever."""
    places = dict.fromkeys((kind.group, kind.version) for kind in kinds)
    paths = {
        path_of(*place): {"serverRelativeURL": f"/openapi/v3/{path_of(*place)}?hash={_digest(*place)}"}
        for place in sorted(places)
    }
    return {"paths": paths}


def _digest(group: str, version: str) -> str:
    return hashlib.sha256(openapi_v3_document(path_of(group, version))).hexdigest().upper()


@cache
def openapi_v3_document(path: str) -> bytes:
    """The document of "api/v1" or "apis/apps/v1" as JSON. NotFound for another path."""
    kinds = [kind for kind in served_versions() if path_of(kind.group, kind.version) == path]
    if not kinds:
        raise StatusError("NotFound", NOT_FOUND_MESSAGE)
    schemas: dict[str, Object] = {}
    paths: dict[str, Object] = {}
    for kind in kinds:
        add_struct_schema(REGISTRY.struct(schema_name_of(kind)), schemas)
        schemas[schema_name_of(kind)]["x-kubernetes-group-version-kind"] = [_gvk(kind)]
        for where, item in paths_of(kind, "/" + path):
            paths[where] = item
    return json_bytes(wrap_openapi_document(paths, schemas))


def wrap_openapi_document(paths: Object, schemas: Object) -> Object:
    info = {"title": "Kubernetes", "version": RELEASE}
    return {"openapi": "3.0.0", "info": info, "paths": paths, "components": {"schemas": schemas}}


def schema_name_of(kind: Kind) -> str:
    return kind.kind if kind.form is None else kind.form.struct


def _gvk(kind: Kind) -> Object:
    return {"group": kind.group, "version": kind.version, "kind": kind.kind}


# ── schemas ──────────────────────────────────────────────────────────────────────────────────────────────────


def add_struct_schema(struct: Struct, schemas: dict[str, Object]) -> None:
    """Adds the schema of a struct and of all structs that it refers to."""
    if struct.name in schemas:
        return
    schema: Object = {"type": "object", "properties": {}}
    if struct.doc:
        schema["description"] = struct.doc
    if struct.atomic:
        schema["x-kubernetes-map-type"] = "atomic"
    schemas[struct.name] = schema
    required = []
    for field in (struct.fields or {}).values():
        shape = _type_schema(field.type, schemas)
        notes: Object = {"description": field.doc} if field.doc else {}
        if field.default is not None:
            notes["default"] = field.default
        keys = merge_keys(struct, field.name)
        if keys:
            strategy = "merge,retainKeys" if field.retain else "merge"
            notes |= {"x-kubernetes-patch-strategy": strategy, "x-kubernetes-patch-merge-key": keys[0]}
        elif keys is not None or is_replaced(struct, field.name):
            notes["x-kubernetes-patch-strategy"] = "replace" if keys is None else "merge"
        if "$ref" in shape and notes:
            shape = {"allOf": [shape]}
        schema["properties"][field.name] = {**notes, **shape}
        if field.required:
            required.append(field.name)
    if required:
        schema["required"] = required


def _type_schema(type: Type, schemas: dict[str, Object]) -> Object:
    if isinstance(type, Struct):
        add_struct_schema(type, schemas)
        return {"$ref": f"#/components/schemas/{type.name}"}
    if isinstance(type, Enum):
        return {"type": "string", "enum": list(type.values)}
    if isinstance(type, MapOf):
        assert type.value is not None
        return {"type": "object", "additionalProperties": _type_schema(type.value, schemas)}
    if isinstance(type, ListOf):
        assert type.item is not None
        shape: Object = {"type": "array", "items": _type_schema(type.item, schemas)}
        if type.keys:
            return shape | {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": list(type.keys)}
        return shape | {"x-kubernetes-list-type": "set" if type.set else "atomic"}
    found = _FORMATS.get(type.name)
    if found is not None:
        return dict(found)
    known = ("string", "integer", "boolean", "number", "object", "array")
    return {"type": type.name if type.name in known else "string"}


# ── paths ────────────────────────────────────────────────────────────────────────────────────────────────────


def paths_of(kind: Kind, prefix: str) -> list[tuple[str, Object]]:
    base = f"{prefix}/namespaces/{{namespace}}/{kind.plural}" if kind.namespaced else f"{prefix}/{kind.plural}"
    one = f"{base}/{{name}}"
    if kind.read_only:
        return [(base, {"get": _operation(kind, "list")}), (one, {"get": _operation(kind, "get")})]
    found: list[tuple[str, Object]] = [
        (base, {"get": _operation(kind, "list"), "post": _operation(kind, "post")}),
        (
            one,
            {
                "get": _operation(kind, "get"),
                "put": _operation(kind, "put"),
                "patch": _operation(kind, "patch"),
                "delete": _operation(kind, "delete"),
            },
        ),
    ]
    for here in (kind.status and "status", kind.scale and "scale"):
        if here:
            found.append((f"{one}/{here}", {v: _operation(kind, v) for v in ("get", "put", "patch")}))
    return found


def _operation(kind: Kind, action: str) -> Object:
    content = {"application/json": {"schema": {"$ref": f"#/components/schemas/{schema_name_of(kind)}"}}}
    operation: Object = {
        "responses": {"200": {"description": "OK", "content": content}},
        "x-kubernetes-action": action,
        "x-kubernetes-group-version-kind": _gvk(kind),
    }
    if action in ("post", "put", "patch"):
        names = ("dryRun", "fieldManager", "fieldValidation", *(("force",) if action == "patch" else ()))
        operation["parameters"] = [{"name": n, "in": "query", "schema": {"type": "string"}} for n in names]
        operation["requestBody"] = {"content": content, "required": True}
    return operation


OPENAPI_V2_ACCEPT = "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"
OPENAPI_V2_MEDIA_TYPE = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
"""The "@" of the Accept header is not allowed in a Content-Type."""


@cache
def openapi_v2_json() -> bytes:
    """The built-in kinds of version 3 in one document, in the form of version 2."""
    paths: Object = {}
    schemas: Object = {}
    for place in openapi_v3_index()["paths"]:
        document = with_v2_references(openapi_v3_document(place))
        for name, schema in document["components"]["schemas"].items():
            schemas.setdefault(name, {}).update(schema)
        paths |= {path: v2_path_item(path, item) for path, item in document["paths"].items()}
    info = {"title": "Kubernetes", "version": RELEASE}
    return json_bytes({"swagger": "2.0", "info": info, "paths": paths, "definitions": schemas})


def with_v2_references(text: bytes) -> Object:
    found: Object = json.loads(text.replace(b"#/components/schemas/", b"#/definitions/"))
    return found


def v2_path_item(path: str, item: Object, reference: Object | None = None) -> Object:
    """Returns the operations of a path in the form of version 2. A `reference` replaces the schema of their bodies."""
    names = [part[1:-1] for part in path.split("/") if part.startswith("{")]
    parameters = [{"name": name, "in": "path", "required": True, "type": "string"} for name in names]
    return {**{method: _v2_operation(each, reference) for method, each in item.items()}, "parameters": parameters}


def _v2_operation(operation: Object, reference: Object | None) -> Object:
    schema = {"schema": reference} if reference else operation["responses"]["200"]["content"]["application/json"]
    parameters = [{"name": each["name"], "in": "query", "type": "string"} for each in operation.get("parameters", ())]
    if operation.pop("requestBody", None):
        parameters.append({"name": "body", "in": "body", "required": True, **schema})
    return {**operation, "parameters": parameters, "responses": {"200": {"description": "OK", **schema}}}


@cache
def openapi_v2_document() -> bytes:
    """Returns the built-in kinds in protobuf."""
    return openapi_protobuf.head() + openapi_protobuf.part(
        (kind for kind in served_versions() if "patch" in kind.verbs), {}
    )
