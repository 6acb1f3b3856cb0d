"""The kinds and schemas that Kubernetes publishes as OpenAPI v3."""

import re
from dataclasses import dataclass

KIND = "x-kubernetes-group-version-kind"


@dataclass(frozen=True)
class Resource:
    collection: str
    """The URL of the collection, which may contain `{namespace}`."""
    schema: str
    has_status: bool
    is_stored: bool


def condense(document):
    """Returns what `Schemas` needs of one group's document, which is a twentieth of it."""
    resources = []
    for url, operations in document["paths"].items():
        post = operations.get("post", {})
        if KIND in post and "{name}" not in url:
            named = post[KIND]
            (content, *_) = post["requestBody"]["content"].values()
            has = [f"{url}/{{name}}{tail}" in document["paths"] for tail in ("/status", "")]
            api_version = f"{named['group']}/{named['version']}".lstrip("/")
            resources.append([api_version, named["kind"], url, _name(content["schema"]), *has])
    schemas = {name: _condensed(schema) for name, schema in document["components"].get("schemas", {}).items()}
    return {"resources": resources, "schemas": schemas}


def _name(schema):
    return schema.get("allOf", [schema])[0].get("$ref", "").rpartition("/")[2]


def _condensed(schema):
    kept = {key: schema[key] for key in ("type", "format", "enum", "required") if key in schema}
    if name := _name(schema):
        kept["ref"] = name
    if "x-kubernetes-patch-merge-key" in schema:
        kept["merge_key"] = schema["x-kubernetes-patch-merge-key"]
    if "properties" in schema:
        kept["properties"] = {key: _condensed(each) for key, each in schema["properties"].items()}
    for key in ("items", "additionalProperties"):
        if isinstance(schema.get(key), dict):
            kept[key] = _condensed(schema[key])
    return kept


class Schemas:
    def __init__(self, groups):
        self.resources = {(row[0], row[1]): Resource(*row[2:]) for group in groups for row in group["resources"]}
        self._schemas = {name: schema for group in groups for name, schema in group["schemas"].items()}

    def resource(self, obj):
        return self.resources[obj["apiVersion"], obj["kind"]]

    def of(self, obj):
        return self.resolve({"ref": self.resource(obj).schema})

    def resolve(self, schema):
        """Follows a reference. The result has a `shape`: a type or format of JSON, "struct", "map" or "any"."""
        if "shape" not in schema:
            schema.update(self._schemas.get(schema.get("ref"), {}))
            schema["shape"] = _shape(schema)
        return schema


def _shape(schema):
    name = schema.get("ref", "").rpartition(".")[2]
    if re.fullmatch("Quantity|IntOrString|Time|MicroTime", name):
        return name
    if schema.get("type", "object") == "object":
        return "struct" if "properties" in schema else "map" if "additionalProperties" in schema else "any"
    return "bytes" if schema.get("format") == "byte" else schema["type"]
