"""Label selectors and field selectors, with Kubernetes' grammar and meaning. Parsed once, then matched many times."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

from cluster.base.errors import StatusError

_NAME = re.compile(r"(?:[a-z0-9](?:[-a-z0-9.]{0,251}[a-z0-9])?/)?[A-Za-z0-9](?:[-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?")
_VALUE = re.compile(r"(?:[A-Za-z0-9](?:[-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?")
_TOKEN = re.compile(r"\s*(==|!=|=|!|,|\(|\)|>|<|[^\s=!,()<>]+)")


@dataclass(frozen=True, slots=True)
class Requirement:
    """One condition on one label. `operator`: In, NotIn, Exists, DoesNotExist, Gt or Lt."""

    key: str
    operator: str
    values: tuple[str, ...] = ()
    _is_expression: bool = field(default=False, compare=False, repr=False)
    """Says whether the requirement comes from matchExpressions. It is then written as a set even if it has one
    value."""

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Without the label NotIn holds, and Gt and Lt do not (Kubernetes: labels.Requirement)."""
        value = labels.get(self.key)
        match self.operator:
            case "In":
                return value is not None and value in self.values
            case "NotIn":
                return value is None or value not in self.values
            case "Exists":
                return value is not None
            case "DoesNotExist":
                return value is None
            case "Gt" | "Lt":
                found, bound = _integer(value), _integer(self.values[0])
                if found is None or bound is None:
                    return False
                return found > bound if self.operator == "Gt" else found < bound
        raise AssertionError(f"operator {self.operator!r} passed the parser")

    def __str__(self) -> str:
        match self.operator:
            case "Exists":
                return self.key
            case "DoesNotExist":
                return f"!{self.key}"
            case "In" if len(self.values) == 1 and not self._is_expression:
                return f"{self.key}={self.values[0]}"
            case "Gt" | "Lt":
                return f"{self.key}{'>' if self.operator == 'Gt' else '<'}{self.values[0]}"
        return f"{self.key} {self.operator.lower()} ({','.join(sorted(self.values))})"


@dataclass(frozen=True, slots=True)
class Selector:
    """Matches if all requirements hold; without any it matches everything, or nothing if `nothing` is set."""

    requirements: tuple[Requirement, ...] = ()
    nothing: bool = False

    def matches(self, labels: Mapping[str, str]) -> bool:
        if self.nothing:
            return False
        for requirement in self.requirements:
            if not requirement.matches(labels):
                return False
        return True

    @property
    def everything(self) -> bool:
        return not self.requirements and not self.nothing

    def __str__(self) -> str:
        """The text that `parse_label_selector` accepts; <none> for a selector that matches nothing."""
        return "<none>" if self.nothing else ",".join(map(str, sorted(self.requirements, key=lambda each: each.key)))


EVERYTHING = Selector()
NOTHING = Selector(nothing=True)


@dataclass(frozen=True, slots=True)
class FieldRequirement:
    """One condition on one field: its text is equal to `value`, or not."""

    path: str
    equal: bool
    value: str


@dataclass(frozen=True, slots=True)
class FieldSelector:
    """Matches if all requirements hold."""

    requirements: tuple[FieldRequirement, ...] = ()

    def matches(self, obj: Mapping[str, Any]) -> bool:
        for requirement in self.requirements:
            if (field_text(obj, requirement.path) == requirement.value) is not requirement.equal:
                return False
        return True

    def exact(self, path: str) -> str | None:
        """The value that `path` must have, None if any value may match. For indexes."""
        return next((r.value for r in self.requirements if r.path == path and r.equal), None)

    @property
    def everything(self) -> bool:
        return not self.requirements

    def __str__(self) -> str:
        return ",".join(f"{r.path}{'=' if r.equal else '!='}{r.value}" for r in self.requirements)


_COMPUTED: dict[str, tuple[tuple[str, ...], str]] = {
    "spec.hostNetwork": (("spec.hostNetwork",), "false"),
    "spec.unschedulable": (("spec.unschedulable",), "false"),
    "status.replicas": (("status.replicas",), "0"),
    "status.successful": (("status.succeeded",), "0"),
    "source": (("source.component", "reportingComponent"), ""),
}
"""These selectable fields of built-in kinds are more than the text at their path. Each has the paths of which the first
that is set counts, and its text if none is set."""


def field_text(obj: Mapping[str, Any], path: str) -> str:
    """Returns the field at a dotted path as a field selector compares it. An absent field is "", unless it is a number
    or a boolean of a built-in kind."""
    if path not in _COMPUTED or not _is_built_in(obj):
        return _text_at(obj, path)
    paths, absent = _COMPUTED[path]
    return next(filter(None, (_text_at(obj, each) for each in paths)), absent)


def _is_built_in(obj: Mapping[str, Any]) -> bool:
    """The group of a custom kind has a dot, and those of the kinds with computed fields have none."""
    return "." not in str(obj.get("apiVersion", ""))


def _text_at(obj: Mapping[str, Any], path: str) -> str:
    value: Any = obj
    for part in path.split("."):
        if type(value) is not dict and not isinstance(value, Mapping):
            return ""
        value = value.get(part)
    if isinstance(value, bool):
        return "true" if value else "false"
    return "" if value is None else str(value)


@lru_cache(maxsize=1024)
def parse_label_selector(text: str) -> Selector:
    """Such as `a=b,c!=d,e in (f,g),h notin (i),j,!k,l>1`; "" matches everything. StatusError BadRequest if
    malformed."""
    tokens = _tokens(text)
    if not tokens:
        return EVERYTHING
    requirements: list[Requirement] = []
    at = 0
    while True:
        requirement, at = _requirement(text, tokens, at)
        requirements.append(requirement)
        if at == len(tokens):
            return Selector(tuple(requirements))
        if tokens[at] != ",":
            raise _unparsable(text, f"found '{tokens[at]}', expected: ',' or 'end of string'")
        at += 1


def from_label_selector(selector: Mapping[str, Any] | None) -> Selector:
    """A LabelSelector (matchLabels and matchExpressions); None matches nothing, {} everything.

    StatusError BadRequest for an unknown operator.
    """
    if selector is None:
        return NOTHING
    labels: Mapping[str, str] = selector.get("matchLabels") or {}
    requirements = [Requirement(key, "In", (value,)) for key, value in sorted(labels.items())]
    for expression in selector.get("matchExpressions") or ():
        operator = expression.get("operator")
        if operator not in ("In", "NotIn", "Exists", "DoesNotExist"):
            raise StatusError("BadRequest", f"{operator!r} is not a valid label selector operator")
        values = tuple(expression.get("values") or ())
        requirements.append(Requirement(expression.get("key", ""), operator, values, _is_expression=True))
    return Selector(tuple(requirements))


def from_workload_selector(selector: Mapping[str, Any] | None) -> Selector:
    """The selector of any workload: a LabelSelector, or a plain map in ReplicationControllers."""
    if selector and all(type(value) is str for value in selector.values()):
        return from_labels(selector)
    return from_label_selector(selector)


def from_labels(labels: Mapping[str, str] | None) -> Selector:
    """A plain map, such as a Service's spec.selector; None and {} match nothing (the Service has no endpoints)."""
    if not labels:
        return NOTHING
    return Selector(tuple(Requirement(key, "In", (value,)) for key, value in sorted(labels.items())))


@lru_cache(maxsize=1024)
def _parse_fields(text: str) -> FieldSelector:
    requirements = []
    for part in _split_fields(text):
        match = re.fullmatch(r"([^=!]+)(!=|==|=)(.*)", part, re.DOTALL)
        if match is None:
            raise StatusError("BadRequest", f"invalid selector: '{text}'; can't understand '{part}'")
        path, operator, value = match.groups()
        value = re.sub(r"\\([\\,=])", r"\1", value)
        requirements.append(FieldRequirement(path.strip(), operator != "!=", value))
    return FieldSelector(tuple(requirements))


_ALWAYS = ("metadata.name", "metadata.namespace")


def parse_field_selector(text: str, supported: Collection[str] | None = None) -> FieldSelector:
    """Such as `spec.nodeName=a,status.phase!=Running`; "" matches everything. `supported`: the `fields` of a Kind, None
    for any path. StatusError BadRequest if the text is malformed or a path is not supported."""
    selector = _parse_fields(text)
    for requirement in selector.requirements:
        if supported is not None and requirement.path not in supported and requirement.path not in _ALWAYS:
            raise StatusError("BadRequest", f"field label not supported: {requirement.path}")
    return selector


def _split_fields(text: str) -> list[str]:
    """Split at commas without a backslash before them; empty parts are dropped, as in Kubernetes."""
    return [part for part in re.findall(r"(?:\\.|[^,\\])+", text) if part.strip() not in ("", "=")]


def _tokens(text: str) -> list[str]:
    tokens: list[str] = []
    at = 0
    text = text.rstrip()
    while at < len(text):
        match = _TOKEN.match(text, at)
        if match is None:
            raise _unparsable(text, f"at {text[at:]!r}")
        tokens.append(match[1])
        at = match.end()
    return tokens


def _requirement(text: str, tokens: list[str], at: int) -> tuple[Requirement, int]:
    """The requirement that begins at token `at`, and the index after it."""
    if tokens[at : at + 1] == ["!"]:
        return Requirement(_key(text, tokens, at + 1), "DoesNotExist"), at + 2
    key = _key(text, tokens, at)
    at += 1
    operator = tokens[at] if at < len(tokens) else ","
    if operator == ",":
        return Requirement(key, "Exists"), at
    if operator in ("in", "notin"):
        values, at = _value_set(text, tokens, at + 1)
        return Requirement(key, "In" if operator == "in" else "NotIn", values), at
    if operator in ("=", "==", "!=", ">", "<"):
        empty = at + 1 == len(tokens) or tokens[at + 1] == ","
        value = "" if empty else _value(text, tokens[at + 1])
        at += 1 if empty else 2
        if operator in (">", "<"):
            if _integer(value) is None:
                raise _unparsable(text, f"'{value}': for 'Gt', 'Lt' operators, the value must be an integer")
            return Requirement(key, "Gt" if operator == ">" else "Lt", (value,)), at
        return Requirement(key, "NotIn" if operator == "!=" else "In", (value,)), at
    raise _unparsable(text, f"found '{operator}', expected: in, notin, =, ==, !=, gt, lt")


def _key(text: str, tokens: list[str], at: int) -> str:
    if at >= len(tokens):
        raise _unparsable(text, "found '', expected: identifier")
    if not _NAME.fullmatch(tokens[at]):
        raise _unparsable(text, f"found '{tokens[at]}', expected: a label's key")
    return tokens[at]


def _value(text: str, token: str) -> str:
    if not _VALUE.fullmatch(token):
        raise _unparsable(text, f"found '{token}', expected: a label's value")
    return token


def _value_set(text: str, tokens: list[str], at: int) -> tuple[tuple[str, ...], int]:
    """The values of `(a, b)`, sorted and without repeats. An empty place means "", as in Kubernetes."""
    if tokens[at : at + 1] != ["("]:
        raise _unparsable(text, f"found '{tokens[at] if at < len(tokens) else ''}', expected: '('")
    values = [""]
    for position in range(at + 1, len(tokens)):
        token = tokens[position]
        if token == ")":
            return tuple(sorted(dict.fromkeys(values))), position + 1
        if token == ",":
            values.append("")
        elif values[-1]:
            raise _unparsable(text, f"found '{token}', expected: ',', or ')'")
        else:
            values[-1] = _value(text, token)
    raise _unparsable(text, "found '', expected: ')'")


def _integer(text: str | None) -> int | None:
    return int(text) if text is not None and re.fullmatch(r"[+-]?\d{1,19}", text) else None


def _unparsable(text: str, why: str) -> StatusError:
    return StatusError("BadRequest", f"unable to parse requirement: {why} (in label selector {text!r})")
