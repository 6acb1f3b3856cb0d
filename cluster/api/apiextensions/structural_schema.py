"""Structural schemas of custom kinds: parsed once, then used to prune objects, add defaults and merge by field.

`schema_validation.py` has accepted a schema before it comes here; `value_validation.py` checks values (Kubernetes:
CustomResourceDefinition, "Specifying a structural schema").
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, Protocol

from cluster.api.meta import deep_copy
from cluster.api.patching.field_sets import ATOMIC_TYPE
from cluster.api.schemas.schema import Field, ListOf, MapOf, Struct, Type

MISSING = object()
"""No default. (null can be a default.)"""


@dataclass(frozen=True, slots=True, eq=False)
class Rule:
    """An entry of x-kubernetes-validations: a CEL expression over `self`, and `oldSelf` in updates."""

    rule: str
    message: str = ""
    message_expression: str = ""
    reason: str = "FieldValueInvalid"
    field_path: str = ""
    optional_old: bool = False

    @property
    def transition(self) -> bool:
        return "oldSelf" in self.rule


@dataclass(frozen=True, slots=True, eq=False)
class StructuralSchema:
    """One node of a schema. The nodes of `all_of`, `any_of`, `one_of` and `not_` only restrict values."""

    type: str
    properties: Mapping[str, StructuralSchema] = field(default_factory=dict)
    additional: StructuralSchema | None = None
    items: StructuralSchema | None = None
    required: tuple[str, ...] = ()
    nullable: bool = False
    default: Any = MISSING
    preserve_unknown_fields: bool = False
    embedded: bool = False
    int_or_string: bool = False
    list_type: str = ""
    keys: tuple[str, ...] = ()
    atomic: bool = False
    value_validation: Mapping[str, Any] = field(default_factory=dict)
    """Keywords that restrict values, such as minimum, as they are written."""
    pattern: Pattern | None = None
    all_of: tuple[StructuralSchema, ...] = ()
    any_of: tuple[StructuralSchema, ...] = ()
    one_of: tuple[StructuralSchema, ...] = ()
    not_: StructuralSchema | None = None
    rules: tuple[Rule, ...] = ()
    has_rules: bool = False
    """Rules in this node or below it."""
    has_defaults: bool = False
    """Defaults in this node or below it."""


JUDGES = ("format", "maximum", "exclusiveMaximum", "minimum", "exclusiveMinimum", "maxLength", "minLength", "maxItems",
          "minItems", "multipleOf", "enum", "maxProperties", "minProperties")  # fmt: skip


class Pattern(Protocol):
    """A regular expression, compiled."""

    pattern: str

    def search(self, text: str) -> Any: ...


@lru_cache(maxsize=256)
def pattern_of(text: str) -> Pattern:
    """With RE2, as in Kubernetes: matching takes linear time for every pattern. ValueError if it is malformed."""
    import re2  # slow to import, and rarely needed

    options = re2.Options()
    options.log_errors = False
    try:
        found: Pattern = re2.compile(text, options)
    except re2.error as error:
        why = error.args[0] if error.args else error
        raise ValueError(why.decode(errors="replace") if isinstance(why, bytes) else str(why)) from None
    return found


def parse_schema(schema: Mapping[str, Any]) -> StructuralSchema:
    """ValueError, KeyError or TypeError if the schema is malformed."""
    properties = {name: parse_schema(inner) for name, inner in (schema.get("properties") or {}).items()}
    given = schema.get("additionalProperties")
    additional = parse_schema(given) if isinstance(given, dict) else None
    items = parse_schema(schema["items"]) if isinstance(schema.get("items"), dict) else None
    pattern = schema.get("pattern")
    rules = tuple(_rule(entry) for entry in schema.get("x-kubernetes-validations") or ())
    below = [*properties.values(), *(node for node in (additional, items) if node is not None)]
    default = schema.get("default", MISSING)
    inner = schema.get("not")
    return StructuralSchema(
        type=schema.get("type") or "",
        properties=properties,
        additional=additional,
        items=items,
        required=tuple(schema.get("required") or ()),
        nullable=bool(schema.get("nullable")),
        default=default,
        preserve_unknown_fields=bool(schema.get("x-kubernetes-preserve-unknown-fields")) or given is True,
        embedded=bool(schema.get("x-kubernetes-embedded-resource")),
        int_or_string=bool(schema.get("x-kubernetes-int-or-string")),
        list_type=schema.get("x-kubernetes-list-type") or "",
        keys=tuple(schema.get("x-kubernetes-list-map-keys") or ()),
        atomic=schema.get("x-kubernetes-map-type") == "atomic",
        value_validation={name: schema[name] for name in JUDGES if schema.get(name) is not None},
        pattern=pattern_of(pattern) if pattern else None,
        all_of=tuple(parse_schema(each) for each in schema.get("allOf") or ()),
        any_of=tuple(parse_schema(each) for each in schema.get("anyOf") or ()),
        one_of=tuple(parse_schema(each) for each in schema.get("oneOf") or ()),
        not_=parse_schema(inner) if inner is not None else None,
        rules=rules,
        has_rules=bool(rules) or any(node.has_rules for node in below),
        has_defaults=default is not MISSING or any(node.has_defaults for node in below),
    )


def _rule(entry: Mapping[str, Any]) -> Rule:
    return Rule(
        entry["rule"],
        entry.get("message") or "",
        entry.get("messageExpression") or "",
        entry.get("reason") or "FieldValueInvalid",
        entry.get("fieldPath") or "",
        bool(entry.get("optionalOldSelf")),
    )


# ── defaults and pruning ──────────────────────────────────────────────────────────────────────────────


def apply_defaults(node: StructuralSchema, value: Any) -> Any:
    """A copy with defaults. Nulls in properties that are not nullable are dropped, or replaced by the default
    (Kubernetes: defaulting, PruneNonNullableNullsWithoutDefaults)."""
    if isinstance(value, dict):
        result = {}
        for name, item in value.items():
            inner = node.properties.get(name, node.additional)
            if inner is None:
                result[name] = deep_copy(item)
            elif item is not None or inner.nullable:
                result[name] = apply_defaults(inner, item)
            elif name not in node.properties:
                result[name] = None
        for name, inner in node.properties.items():
            if name not in result and inner.default is not MISSING:
                result[name] = apply_defaults(inner, deep_copy(inner.default))
        return result
    if isinstance(value, list):
        return [deep_copy(item) if node.items is None else apply_defaults(node.items, item) for item in value]
    return value


_OBJECT_FIELDS = ("apiVersion", "kind", "metadata")


def prune(node: StructuralSchema, value: Any, *, root: bool = False) -> Any:
    """A copy without unknown fields (Kubernetes: pruning). `root`: the value is a whole object."""
    if isinstance(value, dict):
        result = {}
        for name, item in value.items():
            if (root or node.embedded) and name in _OBJECT_FIELDS:
                result[name] = item
                continue
            inner = node.properties.get(name, node.additional)
            if inner is not None:
                result[name] = prune(inner, item)
            elif node.preserve_unknown_fields:
                result[name] = item
        return result
    if isinstance(value, list) and node.items is not None:
        return [prune(node.items, item) for item in value]
    return value


def is_normal(node: StructuralSchema, value: Any, *, root: bool = False) -> bool:
    """Whether `prune` and `apply_defaults` have nothing to do. Nearly every read ends here, without a copy."""
    if isinstance(value, list):
        return node.items is None or all(is_normal(node.items, item) for item in value)
    if not isinstance(value, dict):
        return value is not None or node.nullable
    for name, item in value.items():
        if (root or node.embedded) and name in _OBJECT_FIELDS:
            continue
        inner = node.properties.get(name, node.additional)
        if not (node.preserve_unknown_fields if inner is None else type(item) is str or is_normal(inner, item)):
            return False
    return not node.has_defaults or all(
        name in value or each.default is MISSING for name, each in node.properties.items()
    )


def unknown_fields(node: StructuralSchema, value: Any, path: str = "", *, root: bool = False) -> list[str]:
    """Paths of the fields that pruning drops: "spec.sise", "spec.parts[0].x"."""
    found: list[str] = []
    if isinstance(value, dict):
        for name, item in value.items():
            if (root or node.embedded) and name in _OBJECT_FIELDS:
                continue
            here = f"{path}.{name}" if path else name
            inner = node.properties.get(name, node.additional)
            if inner is not None:
                found += unknown_fields(inner, item, here)
            elif not node.preserve_unknown_fields:
                found.append(here)
    elif isinstance(value, list) and node.items is not None:
        for index, item in enumerate(value):
            found += unknown_fields(node.items, item, f"{path}[{index}]")
    return found


# ── types for server-side apply ───────────────────────────────────────────────────────


def field_type(node: StructuralSchema) -> Type | None:
    """The type by which server-side apply splits a value into fields; None if the schema does not describe its
    inside."""
    if node.atomic:
        return ATOMIC_TYPE
    if node.properties:
        return Struct("", _no_check, None, {name: _field(name, inner) for name, inner in node.properties.items()})
    if node.additional is not None:
        return MapOf("object", _no_check, None, field_type(node.additional))
    if node.items is not None:
        keys = node.keys if node.list_type == "map" else ()
        return ListOf("array", _no_check, None, field_type(node.items), keys, node.list_type == "set")
    return None


def _field(name: str, node: StructuralSchema) -> Field:
    inner = field_type(node) or Type("any", _no_check)
    return Field(name, inner, False, None if node.default is MISSING else node.default, "")


def _no_check(value: Any, path: Any, errors: Any) -> None:
    """`value_validation.py` checks values."""
