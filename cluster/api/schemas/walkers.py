"""The loops that visit every field of an object: they check it, fill in defaults, and drop or add empty values.

Their callers prepare the tables. The module is compiled with the cores, so it imports nothing of the API, whose edits
would outdate them. Whatever comes from a client is typed Any, keys too, because compiled code enforces annotations.
"""

from collections.abc import Callable
from typing import Any, Final

Check = Callable[[Any, Any, Any], None]
"""Takes a value, its path, and the `Errors` to report to."""
Fill = Callable[[Any], Any]

MAX_DEPTH: Final = 900
"""Compiled code has no recursion limit of its own. Only `prune` needs one, for the other tables have no cycles."""


def struct_check(
    checks: dict[Any, Check], unchecked: dict[Any, Any], required: list[str], report_missing: Callable[..., None]
) -> Check:
    """Returns the check of a struct. `unchecked` has the strings of a field that need no check, or None for all."""

    def check(value: Any, path: Any, errors: Any) -> None:
        if type(value) is not dict:
            errors.wrong_type(path, value, "object")
            return
        fields: dict[Any, Any] = value
        for key, item in fields.items():
            if type(item) is str:
                words = unchecked.get(key, ())
                if words is None or item in words:
                    continue
            found = checks.get(key)
            if found is None:
                errors.unknown(path, str(key), list(checks))
            elif item is not None:
                found(item, (path, key), errors)
        for name in required:
            if not fields.get(name):
                report_missing(name, fields.get(name), (path, name), errors)

    return check


def list_check(check_item: Check, zero: Callable[[], Any], check_unique: Check | None, most: int | None) -> Check:
    def check(value: Any, path: Any, errors: Any) -> None:
        if type(value) is not list:
            errors.wrong_type(path, value, "array")
            return
        items: list[Any] = value
        for index, item in enumerate(items):
            check_item(zero() if item is None else item, (path, index), errors)
        if check_unique is not None and len(items) > 1:
            check_unique(items, path, errors)
        if most is not None and len(items) > most:
            errors.too_many(path, len(items), most)

    return check


def struct_fill(
    fills: dict[Any, Fill],
    absent_if_empty: dict[Any, Any],
    defaults: list[tuple[str, Any, Fill | None]],
    defaulter: Callable[[Any], None] | None,
    copy: Fill,
) -> Fill:
    """Returns the function that copies a struct with its defaults. A default may have a function that copies it."""

    def fill(value: Any) -> Any:
        if type(value) is not dict:
            return copy(value)
        fields: dict[Any, Any] = value
        result: dict[Any, Any] = {}
        for key, item in fields.items():
            if not item and (item is None or type(item) is absent_if_empty.get(key)):
                continue
            found = fills.get(key)
            if found is not None:
                result[key] = found(item)
            elif type(item) is dict or type(item) is list:
                result[key] = copy(item)
            else:
                result[key] = item
        for name, default, make in defaults:
            if name not in result:
                result[name] = default if make is None else make(default)
        if defaulter is not None:
            defaulter(result)
        return result

    return fill


def list_fill(fill_item: Fill, zero: Callable[[], Any], copy: Fill) -> Fill:
    def fill(value: Any) -> Any:
        if type(value) is not list:
            return copy(value)
        items: list[Any] = value
        return [fill_item(zero() if item is None else item) for item in items]

    return fill


def prune(plans: Any, message: str, value: Any, depth: int) -> Any:
    """Returns a map without its empty values, and the map itself if it has none.

    `plans[message]` is a pair: the class of each field's empty value, and each field that holds messages, with their
    name and whether it is a map of them."""
    if depth > MAX_DEPTH:
        raise RecursionError("the object is nested too deeply")
    plan: tuple[dict[Any, Any], dict[Any, tuple[str, bool]]] = plans[message]
    empties, below = plan
    result = value
    for name, item in value.items():
        if not item:
            if type(item) is empties.get(name):
                result = {key: kept for key, kept in result.items() if key != name}
        elif name in below:
            inner, is_map = below[name]
            pruned: Any = item
            if type(item) is list:
                for index, each in enumerate(item):
                    if type(each) is dict and (left := prune(plans, inner, each, depth + 1)) is not each:
                        pruned = item.copy() if pruned is item else pruned
                        pruned[index] = left
            elif type(item) is dict and is_map:
                pruned = {k: prune(plans, inner, v, depth + 1) if type(v) is dict else v for k, v in item.items()}
            elif type(item) is dict:
                pruned = prune(plans, inner, item, depth + 1)
            if pruned is not item:
                result = {**result, name: pruned}
    return result


def add_zeros(plan: tuple[dict[Any, Any], dict[Any, Any]], value: Any) -> Any:
    """Returns a copy of a map with its missing zero values. `plan` has those, and the plans of the fields below."""
    zeros, below = plan
    result: dict[Any, Any] = dict(value)
    if below:
        for name in value:
            inner = below.get(name)
            if inner is None:
                continue
            item = result[name]
            if type(item) is dict:
                result[name] = add_zeros(inner, item)
            elif type(item) is list:
                result[name] = [add_zeros(inner, each) if type(each) is dict else each for each in item]
    for name, zero in zeros.items():
        if name not in result:
            result[name] = zero
    return result


def all_known(plan: Any, value: Any) -> bool:
    """Returns whether all fields are in the plan.

    A struct's plan is a dict with the plan of each field. That of a list or a map is a pair: its class, and the plan
    of its items. A value whose plan is None has no fields."""
    if type(plan) is dict:
        if isinstance(value, dict):
            fields: dict[Any, Any] = plan
            for name, item in value.items():
                inner = fields.get(name, False)
                if inner is False or (inner is not None and not all_known(inner, item)):
                    return False
    elif plan is not None and isinstance(value, plan[0]):
        for item in value.values() if plan[0] is dict else value:
            if not all_known(plan[1], item):
                return False
    return True
