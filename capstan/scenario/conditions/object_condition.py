"""Reads and judges the conditions that look into any object, as `kubectl wait` does.

object KIND/NAME has [no] condition TYPE[=STATUS]
object KIND/NAME has [no] JSONPATH [OPERATOR VALUE]
"""

import json
import operator
import re
from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import TYPE_CHECKING, Any, NamedTuple

from capstan.scenario.model import Condition
from cluster.api import jsonpath
from cluster.api.meta import dict_or_empty, generation_of, list_or_empty
from cluster.api.wire import messages
from cluster.base.errors import UsageError

if TYPE_CHECKING:
    from cluster.api.apiextensions.structural_schema import StructuralSchema
    from cluster.api.kinds import Kind

BY_CONDITION, BY_PATH = "has condition", "has"
MAX_LENGTH = 1000
_SENTENCE = re.compile(r"(?P<not>not )?object (?P<name>\S+) has (?P<no>no )?(?P<rest>.+)", re.DOTALL)
_CONDITION = re.compile(r"condition ([-\w./]+)(?: ?= ?(true|false|unknown))?", re.IGNORECASE)
_COMPARISON = re.compile(
    r"""(?P<path>\{?\.(?:\[[^\]]*+\]|[^\s\[=!<>])++)"""
    r"""(?: ?(?P<operator>[=!<>]=|[=<>]) ?(?P<value>"[^"]*"|'[^']*'|[^\s"'=<>]\S*))?"""
)
_NUMBER = re.compile(r"-?\d+(\.\d+)?", re.ASCII)
_ORDERS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
_FORMS = "such as `has condition Ready`, `has condition Ready=False` or `has .status.phase = Running`"


class Reading(NamedTuple):
    """Says whether an object has what a condition asks for, before any negation, and what was `seen` in it.

    What the condition names `is_absent` if the object lacks it. The reading then `is_vacuous` too if that field was to
    be compared, as it would be with a misspelt path."""

    has: bool | None
    seen: str
    is_vacuous: bool = False
    is_absent: bool = False


def looks_into_object(condition: Condition) -> bool:
    return condition.subject == "object" and condition.predicate in (BY_CONDITION, BY_PATH)


def parse(said: str, written: str) -> Condition | None:
    """Returns the condition, with the type or the path as its `where`, or None if the words are another sentence."""
    if not (match := _SENTENCE.fullmatch(said)):
        return None
    if len(said) > MAX_LENGTH:
        raise UsageError(f"a condition of more than {MAX_LENGTH} characters", remedy="compare a shorter field")
    name, negated = match["name"], bool(match["not"]) != bool(match["no"])
    if asked := _CONDITION.fullmatch(match["rest"]):
        return Condition(written, "object", name, BY_CONDITION, "=", asked[2] or "True", negated, asked[1])
    if not (asked := _COMPARISON.fullmatch(match["rest"])):
        raise UsageError(f"{match['rest']!r} is neither a condition nor a JSONPath in {written!r}", remedy=_FORMS)
    try:
        jsonpath.parse(asked["path"])
    except ValueError as error:
        raise UsageError(f"the JSONPath {error}", remedy="such as .status.phase or .status.members[0].role") from None
    sign, value = (asked["operator"] or "").replace("==", "="), asked["value"]
    if sign in _ORDERS and not _NUMBER.fullmatch(value):
        raise UsageError(f"{value!r} is not a number in {written!r}", remedy="compare texts with = or !=")
    value = value[1:-1] if value and value[0] in "\"'" else value
    return Condition(written, "object", name, BY_PATH, sign, value, negated, asked["path"])


def read(condition: Condition, obj: Mapping[str, Any]) -> Reading:
    return _by_condition(condition, obj) if condition.predicate == BY_CONDITION else _by_path(condition, obj)


def _by_condition(condition: Condition, obj: Mapping[str, Any]) -> Reading:
    status = dict_or_empty(obj.get("status"))
    listed = list(map(dict_or_empty, list_or_empty(status.get("conditions"))))
    found = next((each for each in listed if str(each.get("type")).lower() == condition.where.lower()), None)
    if found is None:
        types = ", ".join(str(each.get("type")) for each in listed[:10])
        return Reading(
            False, f"it has only the conditions {types}" if types else "it has no conditions", is_absent=True
        )
    observed = found.get("observedGeneration", status.get("observedGeneration"))
    if isinstance(observed, int) and observed < generation_of(obj):
        text = f"its condition {found['type']} describes generation {observed}, and its spec has {generation_of(obj)}"
        return Reading(False, text)
    why = ": ".join(str(found[name])[:200] for name in ("reason", "message") if found.get(name))
    seen = f"its condition {found['type']} is {found.get('status')}" + (f" ({why})" if why else "")
    return Reading(str(found.get("status")).lower() == condition.value.lower(), seen)


def _by_path(condition: Condition, obj: Mapping[str, Any]) -> Reading:
    path, sign = condition.where, condition.operator
    if not (values := [each for each in jsonpath.find(path, obj) if each is not None]):
        return Reading(False, f"it has no {path}", is_vacuous=bool(sign), is_absent=True)
    seen = f"{path} is {json.dumps(values[0] if len(values) == 1 else values, ensure_ascii=False)[:200]}"
    if not sign:
        return Reading(True, seen)
    if len(values) > 1 or isinstance(values[0], dict | list):
        return Reading(None, f"{seen}, and only a single text, number or flag can be compared")
    return _compared(values[0], sign, condition.value, seen)


def _compared(value: Any, sign: str, wanted: str, seen: str) -> Reading:
    """The reading is unknown if the field could never have the wanted value, or if that is most likely misspelt."""
    text = jsonpath.format_value(value).strip()
    if sign in _ORDERS:
        if not _NUMBER.fullmatch(text):
            return Reading(None, f"{seen}, which is no number")
        return Reading(_ORDERS[sign](float(text), float(wanted)), seen)
    if isinstance(value, bool):
        if (wanted := wanted.lower()) not in ("true", "false"):
            return Reading(None, f"{seen}, and a flag is true or false")
    elif isinstance(value, int | float):
        if not _NUMBER.fullmatch(wanted):
            return Reading(None, f"{seen}, and {wanted!r} is no number")
        return Reading((Decimal(text) == Decimal(wanted)) == (sign == "="), seen)
    elif text != wanted and text.lower() == wanted.lower():
        return Reading(None, f"{seen}, which differs from {wanted!r} only in its capitals")
    return Reading((text == wanted) == (sign == "="), seen)


def impossible_field(condition: Condition, kind: Kind) -> str:
    """Returns a sentence if the condition's path begins with a field that no object of the kind can have, or ""."""
    names = jsonpath.leading_names(condition.where) if condition.predicate == BY_PATH else []
    if names[:1] in ([], ["apiVersion"], ["kind"]):
        return ""
    if names[0] == "metadata":
        missing = _missing_in_message("meta.ObjectMeta", names, 1)
    elif kind.model is not None:
        missing = _missing_in_schema(kind.model.node, names)
    else:
        missing = _missing_in_message(messages.known_message(kind.api_version, kind.kind), names, 0)
    return f"a {kind.kind} has no field .{'.'.join(names[:missing])}" if missing else ""


def _missing_in_schema(node: StructuralSchema, names: Sequence[str]) -> int:
    """Returns how many of the names lead to the first one that is unknown, or 0 if none is."""
    for count, name in enumerate(names, 1):
        if (inner := node.properties.get(name) or node.additional) is None:
            return 0 if node.preserve_unknown_fields or node.embedded else count
        node = inner
    return 0


def _missing_in_message(message: str, names: Sequence[str], start: int) -> int:
    for count, name in enumerate(names[start:], start + 1):
        if message not in messages.rows():
            return 0
        if (field := messages.json_fields(message).get(name)) is None:
            return count
        message = "" if field.map else field.type
    return 0
