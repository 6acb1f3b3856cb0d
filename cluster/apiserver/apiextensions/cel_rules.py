"""Validation rules in CEL (x-kubernetes-validations): evaluated on a value, and on the value before an update.

Source: Kubernetes, "CRD validation rules".
"""

from typing import Any

from cluster.api import jsonpath
from cluster.api.apiextensions.schema_validation import check_schema, children, field_path
from cluster.api.apiextensions.structural_schema import Rule, StructuralSchema, parse_schema
from cluster.api.apiextensions.validation import distinct
from cluster.api.apiextensions.value_validation import NO_FIELD, old_items, type_name
from cluster.api.meta import Object
from cluster.api.validation.field_errors import ROOT, Errors, MapKey, Path, at
from cluster.apiserver.admission.cel import STEPS, BudgetExceeded, CelError, CostBudget, compile_program

_OBJECT_STEPS = 3 * STEPS
"""The steps of all rules on one object. A Gateway with its 64 listeners compares each with each, twice."""


def check(node: StructuralSchema, value: Any, old: Any, errors: Errors) -> None:
    """Checks a whole object; `old` is None when it is new."""
    _check_value(node, value, old, ROOT, errors)


def _check_value(node: StructuralSchema, value: Any, old: Any, path: Path, errors: Errors) -> None:
    from cluster.apiserver.apiextensions.cel_types import typed  # slow to import, and rarely needed

    try:
        _check(node, typed(node, value), typed(node, old), path, errors, CostBudget(_OBJECT_STEPS))
    except BudgetExceeded:
        text = "validation failed due to running out of cost budget, no further validation rules will be run"
        errors.invalid(path or NO_FIELD, "object", text)


def _check(node: StructuralSchema, value: Any, old: Any, path: Path, errors: Errors, budget: CostBudget) -> None:
    """A value that has not changed need not meet rules that came later, except those that compare it with `oldSelf`."""
    if not node.has_rules or value is None:
        return
    unchanged = value == old
    for rule in node.rules:
        if (old is not None or rule.optional_old) if _is_transition(rule) else not unchanged:
            _evaluate(node, rule, (value, old), path, errors, budget)
    if isinstance(value, dict):
        was = old if isinstance(old, dict) else {}
        for name, item in value.items():
            inner = node.properties.get(name)
            if inner is not None:
                _check(inner, item, was.get(name), (path, name), errors, budget)
            elif node.additional is not None:
                _check(node.additional, item, was.get(name), (path, MapKey(name)), errors, budget)
    elif isinstance(value, list) and node.items is not None and (node.list_type == "map" or not unchanged):
        for index, (item, before) in enumerate(zip(value, old_items(node, value, old), strict=True)):
            _check(node.items, item, before, (path, index), errors, budget)


def _is_transition(rule: Rule) -> bool:
    try:
        return rule.transition and compile_program(rule.rule).uses("oldSelf")
    except CelError:
        return False


def _evaluate(
    node: StructuralSchema, rule: Rule, change: tuple[Any, Any], path: Path, errors: Errors, budget: CostBudget
) -> None:
    from cluster.apiserver.admission.cel_language.values import Optional, plain

    value, old = change
    values = {"self": value, "oldSelf": Optional(old is not None, old) if rule.optional_old else old}
    try:
        if compile_program(rule.rule).evaluate(values, budget) is True:
            return
    except CelError as error:
        errors.invalid(path or NO_FIELD, node.type, f"{error} evaluating rule: {rule.message or rule.rule}".strip())
        return
    text = _message(rule, values, budget)
    messages = {
        "FieldValueForbidden": f"Forbidden: {text}",
        "FieldValueRequired": f"Required value: {text}",
        "FieldValueDuplicate": f'Duplicate value: "{node.type}"',
    }
    shown = type_name(value) if isinstance(value, dict | list) else jsonpath.format_value(plain(value))
    where = at(path, *field_path(node, rule.field_path)[0])
    errors.add(where or NO_FIELD, rule.reason, messages.get(rule.reason, f'Invalid value: "{shown}": {text}'))


def _message(rule: Rule, values: dict[str, Any], budget: CostBudget) -> str:
    """Returns the text of messageExpression; where that has none, the message, or else the rule."""
    try:
        text = compile_program(rule.message_expression).evaluate(values, budget) if rule.message_expression else None
    except CelError:
        text = None
    if isinstance(text, str) and text.strip() and "\n" not in text.strip():
        return text.strip()
    return rule.message.strip() or f"failed rule: {rule.rule.strip()}"


# ── definitions ─────────────────────────────────────────────────────────────────────────────────────────────


def check_definition(definition: Object, errors: Errors) -> None:
    """Compiles the rules of each schema that is valid otherwise, and holds its defaults against them."""
    for path, holder, _ in distinct(definition["spec"]["versions"], "schema"):
        schema, place, found = holder.get("openAPIV3Schema"), at(path, "openAPIV3Schema"), Errors()
        if "x-kubernetes-validations" not in repr(schema):
            continue
        from cluster.apiserver.apiextensions.cel_types import (
            RuleCompiler,  # slow to import, and rarely needed
        )

        check_schema(schema, place, found)
        if not found.found:
            RuleCompiler(found).check_schema(parse_schema(schema), place)
            if not found.found:
                _check_defaults(schema, place, found)
            errors.found += found.found


def _check_defaults(schema: Object, path: Path, errors: Errors) -> None:
    for parts, inner in children(schema):
        if inner.get("default") is not None:
            _check_value(parse_schema(inner), inner["default"], None, at(path, *parts, "default"), errors)
        _check_defaults(inner, at(path, *parts), errors)
