"""Validation of the schemas in CustomResourceDefinitions: they must be structural.

The messages are those of Kubernetes' ValidateStructural and ValidateCustomResourceDefinitionOpenAPISchema.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from cluster.api.apiextensions.keywords import RULE_TYPES
from cluster.api.apiextensions.keywords import TYPES as _KEYWORDS
from cluster.api.apiextensions.structural_schema import (
    StructuralSchema,
    parse_schema,
    pattern_of,
    unknown_fields,
)
from cluster.api.apiextensions.value_validation import check
from cluster.api.validation.field_errors import Errors, MapKey, Path, at, format_path

TYPES = ("array", "boolean", "integer", "number", "object", "string")
_NOT_SUPPORTED = ("$ref", "id", "definitions", "dependencies", "patternProperties", "additionalItems")
_STRUCTURE = ("type", "description", "title", "default", "nullable", "additionalProperties",
              "x-kubernetes-preserve-unknown-fields", "x-kubernetes-embedded-resource", "x-kubernetes-list-type",
              "x-kubernetes-list-map-keys", "x-kubernetes-map-type", "x-kubernetes-int-or-string",
              "x-kubernetes-validations")  # fmt: skip
"""Keywords that are forbidden inside allOf, anyOf, oneOf and not."""
_INT_OR_STRING = [{"type": "integer"}, {"type": "string"}]
_OWN_FIELDS = {"apiVersion": "string", "kind": "string", "metadata": "object"}
_REASONS = ("FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired")
_PATH_PART = re.compile(r"\.([^.\[\]]+)|\['((?:\\.|[^'\\])*)'\]")
MAX_DEPTH = 64
"""Levels of a schema."""

Schema = Mapping[str, Any]


def check_schema(schema: Any, path: Path, errors: Errors) -> None:
    """Validate a whole openAPIV3Schema."""
    if not isinstance(schema, dict):
        errors.wrong_type(path, schema, "object")
        return
    found = len(errors.found)
    _shape(schema, path, errors, 0)
    if len(errors.found) > found:
        return
    if schema.get("type") and schema["type"] != "object":
        errors.invalid((path, "type"), schema["type"], "must be object at the root")
    if schema.get("nullable"):
        errors.forbidden((path, "nullable"), "nullable cannot be true at the root")
    if schema.get("additionalProperties") is not None:
        errors.forbidden((path, "additionalProperties"), "must not be used at the root")
    _structural(schema, path, errors, "at the root")
    for parts, inner in alternatives(schema):
        _covered(inner, schema, path, at(path, *parts), errors)
    _keywords(schema, path, errors)
    if len(errors.found) == found:
        _rule_paths(parse_schema(schema), path, errors)
        _defaults(schema, path, errors)
        if schema.get("default") is not None:
            check(replace(parse_schema(schema), embedded=True), schema["default"], (path, "default"), errors)


def field_path(node: StructuralSchema, text: str) -> tuple[list[str], StructuralSchema | None]:
    """Returns the parts of a path such as .spec.labels['a.b'], and the node that it leads to, None if there is none."""
    parts: list[str] = []
    found: StructuralSchema | None = node
    for dotted, quoted in _PATH_PART.findall(text):
        name = dotted or re.sub(r"\\(.)", r"\1", quoted)
        parts.append(MapKey(name) if found and found.additional else name)
        found = found and found.properties.get(name, found.additional)
    return parts, None if _PATH_PART.sub("", text) else found


# ── shapes ───────────────────────────────────────────────────────────────────────────────────────────────────


def children(schema: Schema) -> Iterator[tuple[tuple[Any, ...], Any]]:
    """(parts of the path, schema) of the schemas directly inside a schema: structure first."""
    for name, inner in (schema.get("properties") or {}).items():
        yield ("properties", MapKey(name)), inner
    if isinstance(schema.get("additionalProperties"), dict):
        yield ("additionalProperties",), schema["additionalProperties"]
    if schema.get("items") is not None:
        yield ("items",), schema["items"]
    yield from alternatives(schema)


def alternatives(schema: Schema) -> Iterator[tuple[tuple[Any, ...], Any]]:
    for word in ("allOf", "anyOf", "oneOf"):
        for index, inner in enumerate(schema.get(word) or ()):
            yield (word, index), inner
    if schema.get("not") is not None:
        yield ("not",), schema["not"]


_SHOWN = {str: "string", bool: "boolean", dict: "object", list: "array", int: "integer", (int, float): "number"}


def _shape(schema: Any, path: Path, errors: Errors, depth: int) -> None:
    """Check the types of all keywords, on which the other rules rely."""
    if not isinstance(schema, dict):
        if isinstance(schema, list) and path[1] == "items":
            errors.forbidden(path, "items must be a schema object and not an array")
        else:
            errors.wrong_type(path, schema, "object")
        return
    if depth > MAX_DEPTH:
        errors.forbidden(path, f"a schema has at most {MAX_DEPTH} levels")
        return
    for word, right in _KEYWORDS.items():
        value = schema.get(word)
        no_number = right in (int, (int, float)) and (
            type(value) is bool or (type(value) is int and abs(value) >= 2**63)
        )
        if value is not None and (no_number or not isinstance(value, right)):
            shown = _SHOWN.get(right, "object or boolean")
            errors.wrong_type((path, word), value, shown)
            return
    for word in ("required", "x-kubernetes-list-map-keys"):
        if any(not isinstance(name, str) for name in schema.get(word) or ()):
            errors.wrong_type((path, word), schema[word], "array of strings")
            return
    for word in ("definitions", "patternProperties"):
        for name, inner in (schema.get(word) or {}).items():
            if not isinstance(inner, dict | None):
                errors.wrong_type(at(path, word, MapKey(name)), inner, "object")
    for index, rule in enumerate(schema.get("x-kubernetes-validations") or ()):
        for word, right in RULE_TYPES.items():
            if not isinstance(rule, dict) or not isinstance(rule.get(word), right | None):
                errors.wrong_type(at(path, "x-kubernetes-validations", index, word), rule, _SHOWN[right])
    for parts, inner in children(schema):
        _shape(inner, at(path, *parts), errors, depth + 1)


# ── structure ────────────────────────────────────────────────────────────────────────────────────────────────


def _structural(schema: Schema, path: Path, errors: Errors, where: str) -> None:
    """Checks that every node says what its values are, outside of allOf, anyOf, oneOf and not."""
    embedded, free = schema.get("x-kubernetes-embedded-resource"), schema.get("x-kubernetes-preserve-unknown-fields")
    if embedded:
        _must_be(schema, "object", "x-kubernetes-embedded-resource is true", path, errors)
        if schema.get("additionalProperties") is not None:
            errors.forbidden(
                (path, "additionalProperties"), "must not be used if x-kubernetes-embedded-resource is set"
            )
        if not free and not schema.get("properties"):
            text = "must not be empty if x-kubernetes-embedded-resource is true without "
            errors.required((path, "properties"), text + "x-kubernetes-preserve-unknown-fields")
    elif not (schema.get("type") or free or schema.get("x-kubernetes-int-or-string")):
        errors.required((path, "type"), f"must not be empty {where}")
    for word in ("x-kubernetes-preserve-unknown-fields", "x-kubernetes-embedded-resource"):
        if schema.get(word) and schema.get("x-kubernetes-int-or-string"):
            errors.invalid((path, word), True, "must be false if x-kubernetes-int-or-string is true")
    if schema.get("type") == "array" and schema.get("items") is None:
        errors.required((path, "items"), "must be specified")
    if embedded or where == "at the root":
        _own_fields(schema.get("properties") or {}, (path, "properties"), errors, root=where == "at the root")
    for parts, inner in children(schema):
        if parts[0] in ("properties", "additionalProperties", "items"):
            what = "array items" if parts[0] == "items" else "object fields"
            _structural(inner, at(path, *parts), errors, f"for specified {what}")
        elif parts[0] != "anyOf" or schema["anyOf"] != _INT_OR_STRING:
            _alternative(inner, at(path, *parts), errors, first=parts == ("allOf", 0))


def _must_be(schema: Schema, type: str, reason: str, path: Path, errors: Errors) -> None:
    if not schema.get("type"):
        errors.required((path, "type"), f"must be {type} if {reason}")
    elif schema["type"] != type:
        errors.invalid((path, "type"), schema["type"], f"must be {type} if {reason}")


def _own_fields(properties: Schema, path: Path, errors: Errors, root: bool) -> None:
    """The server defines apiVersion, kind and metadata. Of the root's metadata a schema may only restrict the name."""
    for name, type in _OWN_FIELDS.items():
        inner, place = properties.get(name), (path, MapKey(name))
        if inner is not None and inner.get("type") != type:
            errors.invalid((place, "type"), inner.get("type") or "", f"must be {type}")
        if inner is not None and root and inner.get("default") is not None:
            errors.forbidden((place, "default"), f"must not be set in top-level {name}")
    metadata = properties.get("metadata") or {}
    rest = [word for word in metadata if metadata[word] and word not in ("type", "properties", "default")]
    if root and (rest or set(metadata.get("properties") or ()) - {"name", "generateName"}):
        text = "must not specify anything other than name and generateName, but metadata is implicitly specified"
        errors.forbidden((path, MapKey("metadata")), text)


def _alternative(schema: Schema, path: Path, errors: Errors, first: bool = False) -> None:
    """Checks that schemas inside allOf, anyOf, oneOf and not add no structure, except to say "integer or string"."""
    for word in _STRUCTURE:
        if schema.get(word) or (word in ("default", "additionalProperties") and schema.get(word) is not None):
            errors.forbidden((path, word), "must be empty to be structural")
    if "metadata" in (schema.get("properties") or {}):
        errors.forbidden(at(path, "properties", MapKey("metadata")), "must not be specified in a nested context")
    for parts, inner in children(schema):
        if not (first and parts[0] == "anyOf" and schema["anyOf"] == _INT_OR_STRING):
            _alternative(inner, at(path, *parts), errors)


def _covered(schema: Schema, outer: Schema | None, outer_path: Path, path: Path, errors: Errors) -> None:
    """The alternatives of the root may only mention fields that its structure has."""
    if outer is None:
        errors.required(outer_path, f"because it is defined in {format_path(path)}")
        return
    for parts, inner in children(schema):
        if parts[0] in ("properties", "items"):
            known = outer.get("items") if parts[0] == "items" else (outer.get("properties") or {}).get(parts[1])
            _covered(inner, known, at(outer_path, *parts), at(path, *parts), errors)
        else:
            _covered(inner, outer, outer_path, at(path, *parts), errors)


# ── keywords ─────────────────────────────────────────────────────────────────────────────────────────────────


def _keywords(schema: Schema, path: Path, errors: Errors) -> None:
    for word in _NOT_SUPPORTED:
        if schema.get(word) is not None:
            errors.forbidden((path, word), f"{word} is not supported")
    if schema.get("type") and schema["type"] not in TYPES:
        errors.unsupported((path, "type"), schema["type"], TYPES)
    if schema.get("$schema"):
        errors.invalid(path, "$schema", "this keyword is not supported")
    if schema.get("type") == "null":
        errors.forbidden((path, "type"), "type cannot be set to null, use nullable as an alternative")
    if schema.get("uniqueItems"):
        text = "uniqueItems cannot be set to true since the runtime complexity becomes quadratic"
        errors.forbidden((path, "uniqueItems"), text)
    if schema.get("properties") and schema.get("additionalProperties") not in (None, True):
        errors.forbidden((path, "additionalProperties"), "additionalProperties and properties are mutual exclusive")
    if schema.get("x-kubernetes-preserve-unknown-fields") is False:
        errors.invalid((path, "x-kubernetes-preserve-unknown-fields"), False, "must be true or undefined")
    if pattern := schema.get("pattern"):
        try:
            pattern_of(pattern)
        except ValueError as error:
            errors.invalid((path, "pattern"), pattern, f"must be a valid regular expression, but isn't: {error}")
    _merging(schema, path, errors)
    for index, rule in enumerate(schema.get("x-kubernetes-validations") or ()):
        _rule(rule, at(path, "x-kubernetes-validations", index), errors)
    for parts, inner in children(schema):
        _keywords(inner, at(path, *parts), errors)


def _merging(schema: Schema, path: Path, errors: Errors) -> None:
    """Checks the keywords that say how maps and lists are merged."""
    for word, type, words in (
        ("x-kubernetes-map-type", "object", ("atomic", "granular")),
        ("x-kubernetes-list-type", "array", ("atomic", "set", "map")),
    ):
        if schema.get(word) is not None:
            _must_be(schema, type, f"{word} is specified", path, errors)
            if schema[word] not in words:
                errors.unsupported((path, word), schema[word], words)
    kind, items, place = schema.get("x-kubernetes-list-type"), schema.get("items") or {}, (path, "items")
    if schema.get("x-kubernetes-list-map-keys") and kind != "map":
        text, where = "must be map if x-kubernetes-list-map-keys is non-empty", (path, "x-kubernetes-list-type")
        errors.required(where, text) if kind is None else errors.invalid(where, kind, text)
    if kind in ("set", "map") and items.get("nullable"):
        errors.forbidden((place, "nullable"), f"cannot be nullable when x-kubernetes-list-type is {kind}")
    if kind == "set" and items.get("type") in ("object", "array"):
        word = "x-kubernetes-map-type" if items["type"] == "object" else "x-kubernetes-list-type"
        if items.get(word, "atomic" if items["type"] == "array" else None) != "atomic":
            errors.invalid((place, word), items.get(word), "must be atomic as item of a list of the type set")
    if kind == "map":
        _list_keys(schema, path, errors)


def _list_keys(schema: Schema, path: Path, errors: Errors) -> None:
    keys, where = schema.get("x-kubernetes-list-map-keys") or [], (path, "x-kubernetes-list-map-keys")
    items, why = schema.get("items"), "if parent array's x-kubernetes-list-type is map"
    if not keys:
        errors.required(where, "must not be empty if x-kubernetes-list-type is map")
    if items is None:
        errors.required((path, "items"), "must have a schema if x-kubernetes-list-type is map")
        return
    if items.get("type") != "object":
        errors.invalid(at(path, "items", "type"), items.get("type") or "", f"must be object {why}")
        return
    if len(set(keys)) < len(keys):
        errors.invalid(where, keys, "must not contain duplicate entries")
    for key in keys:
        inner, place = (items.get("properties") or {}).get(key), at(path, "items", "properties", MapKey(key))
        text = "this property is in x-kubernetes-list-map-keys, so it"
        if inner is None:
            errors.invalid(where, keys, "entries must all be names of item properties")
            continue
        if inner.get("type") in ("array", "object"):
            errors.invalid((place, "type"), inner["type"], f"must be a scalar type {why}")
        if key not in (items.get("required") or ()) and inner.get("default") is None:
            errors.required((place, "default"), f"{text} must have a default or be a required property")
        if inner.get("nullable"):
            errors.forbidden((place, "nullable"), f"{text} cannot be nullable")


def _rule(rule: Schema, path: Path, errors: Errors) -> None:
    text, message = (rule.get("rule") or "").strip(), rule.get("message") or ""
    if not text:
        errors.required((path, "rule"), "rule is not specified")
    elif message and not message.strip():
        errors.invalid((path, "message"), message, "must be non-empty if specified")
    elif re.search(r"[\n\r]", message.strip()):
        errors.invalid((path, "message"), message, "must not contain line breaks")
    elif re.search(r"[\n\r]", text) and not message:
        errors.required((path, "message"), "message must be specified if rule contains line breaks")
    if (rule.get("messageExpression") or "").isspace():
        errors.required((path, "messageExpression"), "messageExpression must be non-empty if specified")
    if rule.get("reason") not in (None, *_REASONS):
        errors.unsupported((path, "reason"), rule["reason"], _REASONS)
    if rule.get("optionalOldSelf") is False and "oldSelf" not in text:
        errors.invalid((path, "optionalOldSelf"), False, "may not be set if oldSelf is not used in rule")


def _rule_paths(node: StructuralSchema, path: Path, errors: Errors) -> None:
    for index, rule in enumerate(node.rules):
        if field_path(node, rule.field_path)[1] is None:
            place = at(path, "x-kubernetes-validations", index, "fieldPath")
            errors.invalid(place, rule.field_path, "must be a valid path")
    below = [(("properties", MapKey(name)), inner) for name, inner in node.properties.items()]
    for parts, child in (*below, (("additionalProperties",), node.additional), (("items",), node.items)):
        if child is not None and child.has_rules:
            _rule_paths(child, at(path, *parts), errors)


# ── defaults ─────────────────────────────────────────────────────────────────────────────────────────────────


def _defaults(schema: Schema, path: Path, errors: Errors) -> None:
    """A default must be valid for its schema."""
    for parts, inner in children(schema):
        here = at(path, *parts)
        if inner.get("default") is not None:
            node = parse_schema(inner)
            if parts[-1] != "metadata" and unknown_fields(node, inner["default"]):
                errors.invalid((here, "default"), inner["default"], "must not have unknown fields")
            found = Errors()
            check(node, inner["default"], (here, "default"), found)
            whole = format_path((here, "default"))
            errors.found += [replace(each, path=whole) if each.path == "<nil>" else each for each in found.found]
        _defaults(inner, here, errors)
