"""Gives the nodes of a definition's schema their types in CEL, and compiles their rules.

Source: Kubernetes, "CRD validation rules", sections on type checking and on resource use.
"""

import base64
import re
from dataclasses import dataclass, field, replace
from typing import Any

from cluster.api.apiextensions.structural_schema import MISSING, Rule, StructuralSchema
from cluster.api.validation.field_errors import Errors, MapKey, Path, at, format_path
from cluster.apiserver.admission.cel import CelError, compile_program
from cluster.apiserver.admission.cel_language.signatures import (
    BOOL,
    INT,
    STRING,
    Type,
    list_of,
    map_of,
    optional_of,
)
from cluster.apiserver.admission.cel_language.values import Duration, Failure, Timestamp, UnorderedList

_REQUEST_BYTES = 3 * 1024 * 1024 - 2
"""A list, map or string without a limit of its own is taken to fill a whole request."""
_MAX_RULE_COST, _MAX_SCHEMA_COST = 10_000_000, 100_000_000
_SCALARS = {"boolean": (BOOL, 4), "integer": (INT, 1), "number": (Type("double"), 1)}
_TIMES = {"duration": ("duration", 32, 3), "date": ("timestamp", 12, 12), "date-time": ("timestamp", 37, 21)}
"""Each format maps to its type, and to the most and the least characters that a value can have."""
_DAYS = re.compile(r"^([+-]?[0-9]{1,9})([dw])")
"""The format `duration` allows days and weeks, which CEL's own durations lack."""
_TEXT = StructuralSchema("string")
_METADATA = StructuralSchema("object", {"name": _TEXT, "generateName": _TEXT})


def typed(node: StructuralSchema, value: Any) -> Any:
    """Returns a value as rules see it: numbers as doubles, times and bytes decoded, sets without their order."""
    if isinstance(value, dict):
        nodes = ((name, item, node.properties.get(name, node.additional)) for name, item in value.items())
        return {name: item if inner is None else typed(inner, item) for name, item, inner in nodes}
    if isinstance(value, list) and node.items is not None:
        items = [typed(node.items, item) for item in value]
        return UnorderedList(items) if node.list_type in ("set", "map") else items
    if type(value) in (int, float):
        return float(value) if node.type == "number" else int(value) if node.type == "integer" else value
    try:
        match isinstance(value, str) and node.value_validation.get("format"):
            case "byte":
                return base64.b64decode(value)
            case "duration":
                return Duration.parse(_DAYS.sub(_as_hours, "".join(value.split())))
            case "date" | "date-time":
                return Timestamp.parse(value.upper() if len(value) > 10 else f"{value}T00:00:00Z")
    except Failure, ValueError:
        pass  # it stays a string, so only the rules that compute with it fail
    return value


def _as_hours(match: re.Match[str]) -> str:
    return f"{int(match[1]) * (24 if match[2] == 'd' else 168)}h"


def _type_of(node: StructuralSchema, name: str, whole: bool = False) -> tuple[Type | None, int]:
    """Returns the type, None if rules cannot see the node, and the least characters of a value in JSON."""
    limits = node.value_validation
    length = 4 * limits["maxLength"] if "maxLength" in limits else _REQUEST_BYTES
    if node.int_or_string:
        return Type("dyn", size=length), 1
    if node.type == "string":
        if limits.get("format") in _TIMES:
            type, most, least = _TIMES[limits["format"]]
            return Type(type, size=most), least
        if limits.get("format") == "byte":
            return Type("bytes", size=limits.get("maxLength", length)), 2
        if "maxLength" not in limits and limits.get("enum"):
            length = max(len(str(word)) for word in limits["enum"])
        return replace(STRING, size=length), 2
    if node.type == "array" and node.items is not None:
        item, least = _type_of(node.items, f"{name}.@idx")
        return item and list_of(item, limits.get("maxItems", _REQUEST_BYTES // (least + 1))), 2
    if node.type == "object" and node.additional is not None:
        item, least = _type_of(node.additional, f"{name}.@elem")
        return item and map_of(STRING, item, limits.get("maxProperties", _REQUEST_BYTES // (least + 6))), 2
    if node.type != "object":
        return _SCALARS.get(node.type, (None, 0))
    properties = dict(node.properties)
    if whole or node.embedded:
        metadata = properties.get("metadata", _METADATA)
        complete = metadata.properties.keys() >= _METADATA.properties.keys()
        properties |= {"apiVersion": _TEXT, "kind": _TEXT, "metadata": metadata if complete else _METADATA}
    fields, least = {}, 2
    for key, inner in properties.items():
        found, size = _type_of(inner, f"{name}.{key}")
        if found is not None:
            fields[key] = found
            least += len(key) + size + 4 if key in node.required and inner.default is MISSING else 0
    return Type(name, fields=fields, size=0), least


@dataclass(slots=True)
class RuleCompiler:
    """Compiles the rules of one schema, and adds up their estimated costs."""

    errors: Errors
    costs: list[tuple[int, Path]] = field(default_factory=list)

    def check_schema(self, node: StructuralSchema, path: Path) -> None:
        self._node(node, path, 1, None, whole=True)
        total = sum(cost for cost, _ in self.costs)
        if total > _MAX_SCHEMA_COST:
            for cost, place in sorted(self.costs, key=lambda each: -each[0])[:4]:
                if cost >= _MAX_SCHEMA_COST // 100:
                    text = "contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema"
                    self.errors.forbidden(place, text)
            what = "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema"
            self.errors.forbidden(path, _too_costly(what, total / _MAX_SCHEMA_COST))

    def _node(
        self, node: StructuralSchema, path: Path, count: int | None, unkeyed: Path | None, whole: bool = False
    ) -> None:
        """Checks the rules of a node and of those below it. `count` is how often the node can occur, None without a
        bound. `unkeyed` is a list above it whose items cannot be matched with their old values."""
        if not node.has_rules:
            return
        if node.rules:
            type, least = _type_of(node, "selfType", whole)
            place = at(path, "x-kubernetes-validations")
            if type is None:
                text = "Internal error: failed to construct type information for x-kubernetes-validations rules"
                self.errors.add(place, "InternalError", text)
            for index, rule in enumerate(node.rules if type else ()):
                times = (_REQUEST_BYTES + 2) // (least + 1) if count is None else count
                self._rule(rule, at(place, index), type or BOOL, times, unkeyed)
        for name, inner in node.properties.items():
            self._node(inner, at(path, "properties", MapKey(name)), count, unkeyed)
        most = node.value_validation.get("maxItems" if node.type == "array" else "maxProperties")
        count = None if count is None or most is None else count * most
        if node.additional is not None:
            self._node(node.additional, at(path, "additionalProperties"), count, unkeyed)
        if node.items is not None:
            self._node(node.items, at(path, "items"), count, unkeyed or (None if node.list_type == "map" else path))

    def _rule(self, rule: Rule, path: Path, type: Type, times: int, unkeyed: Path | None) -> None:
        scope = {"self": type, "oldSelf": optional_of(type) if rule.optional_old else type}
        if not self._expression(rule.rule, at(path, "rule"), scope, BOOL, times):
            return
        if rule.message_expression:
            self._expression(rule.message_expression, at(path, "messageExpression"), scope, STRING, 1)
        if not compile_program(rule.rule).uses("oldSelf"):
            if rule.optional_old:
                self.errors.invalid(at(path, "optionalOldSelf"), True, "may not be set if oldSelf is not used in rule")
        elif unkeyed is not None:
            text = f"oldSelf cannot be used on the uncorrelatable portion of the schema within {format_path(unkeyed)}"
            self.errors.invalid(at(path, "rule"), rule.rule, text)

    def _expression(self, text: str, path: Path, scope: dict[str, Type], result: Type, times: int) -> bool:
        """Returns whether the expression compiles."""
        try:
            found, cost = compile_program(text).check(scope)
        except CelError as error:
            self.errors.invalid(path, text, str(error))
            return False
        if found != result:
            self.errors.invalid(path, text, f"cel expression must evaluate to a {result}")
            return False
        self.costs.append((cost * times, path))
        if cost * times > _MAX_RULE_COST:
            self.errors.forbidden(
                path, _too_costly(f"estimated {path[1]} cost", min(cost * times / _MAX_RULE_COST, 101))
            )
        return True


def _too_costly(what: str, factor: float) -> str:
    shown = "more than 100x" if factor > 100 else f"{factor:f}x" if factor < 1.5 else f"{factor:.1f}x"
    remedy = "simplify the rule, or give its lists, maps and strings a maxItems, maxProperties or maxLength"
    return f"{what} exceeds budget by factor of {shown} ({remedy})"
