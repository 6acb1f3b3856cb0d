"""Validation of FlowSchemas and PriorityLevelConfigurations (Kubernetes: pkg/apis/flowcontrol/validation)."""

import math
from collections.abc import Mapping
from typing import Any

from cluster.api.meta import Object, name_of
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, Path, at

Map = Mapping[str, Any]

_SPEC = at(ROOT, "spec")
MAX_QUEUES = 10_000_000
_VERBS = ("get", "list", "watch", "create", "update", "patch", "delete", "deletecollection", "proxy")
_OF_KIND = {"User": "user", "Group": "group", "ServiceAccount": "serviceAccount"}


def flow_schema(obj: Object, errors: Errors) -> None:
    spec = obj.get("spec") or {}
    precedence = spec.get("matchingPrecedence", 1000)
    if not 1 <= precedence <= 10000:
        text = "must be a value between 1 and 10000, inclusive"
        errors.invalid(at(_SPEC, "matchingPrecedence"), precedence, text)
    elif precedence == 1 and name_of(obj) != "exempt":
        text = "only the schema named 'exempt' may have matchingPrecedence 1"
        errors.invalid(at(_SPEC, "matchingPrecedence"), precedence, text)
    for index, rule in enumerate(spec.get("rules") or ()):
        _rule(rule, at(_SPEC, "rules", index), errors)


def _rule(rule: Map, path: Path, errors: Errors) -> None:
    if not rule.get("subjects"):
        errors.required(at(path, "subjects"), "subjects must contain at least one value")
    for index, subject in enumerate(rule.get("subjects") or ()):
        _subject(subject, at(path, "subjects", index), errors)
    if not rule.get("resourceRules") and not rule.get("nonResourceRules"):
        errors.required(path, "at least one of resourceRules and nonResourceRules has to be non-empty")
    for index, found in enumerate(rule.get("resourceRules") or ()):
        place = at(path, "resourceRules", index)
        for name in ("verbs", "apiGroups", "resources"):
            _words(found, name, place, errors)
        if found.get("namespaces") or not found.get("clusterScope"):
            _words(found, "namespaces", place, errors)
    for index, found in enumerate(rule.get("nonResourceRules") or ()):
        for name in ("verbs", "nonResourceURLs"):
            _words(found, name, at(path, "nonResourceRules", index), errors)


def _subject(subject: Map, path: Path, errors: Errors) -> None:
    own = _OF_KIND.get(subject["kind"])
    if own is None:
        return
    for kind, name in _OF_KIND.items():
        if name != own and name in subject:
            errors.forbidden(at(path, name), f"{name} is forbidden when subject kind is not '{kind}'")
    if own not in subject:
        errors.required(at(path, own), f"{own} is required when subject kind is '{subject['kind']}'")
        return
    for field in ("name", "namespace") if own == "serviceAccount" else ("name",):
        text, form = subject[own].get(field), formats.dns_subdomain if field == "name" else formats.dns_label
        if not text:
            errors.required(at(path, own, field))
        elif own == "serviceAccount" and (field, text) != ("name", "*") and (wrong := form(text)):
            errors.invalid(at(path, own, field), text, wrong)


def _words(rule: Map, name: str, path: Path, errors: Errors) -> None:
    words, path = rule.get(name), at(path, name)
    if not words:
        errors.required(path)
    elif "*" in words:
        if len(words) > 1:
            errors.invalid(path, words, "if '*' is present, must not specify other values")
    elif name == "verbs" and not set(words) <= set(_VERBS):
        errors.unsupported(path, words, _VERBS)
    elif name in ("namespaces", "nonResourceURLs"):
        for index, word in enumerate(words):
            if wrong := formats.dns_label(word) if name == "namespaces" else _url_path(word):
                errors.invalid(at(path, index), word, wrong)


def _url_path(text: str) -> str | None:
    if not text.startswith("/") or " " in text or "//" in text:
        return "must start with a slash, and contain neither a blank nor a double slash"
    return "wildcard can only do suffix matching" if "*" in text.removesuffix("/*") else None


def status(status: Map, path: Path, errors: Errors) -> None:
    for index, condition in enumerate(status.get("conditions") or ()):
        if not condition.get("type"):
            errors.required(at(path, "conditions", index, "type"))


def priority_level(obj: Object, errors: Errors) -> None:
    spec = obj.get("spec") or {}
    type, limited, exempt = spec.get("type"), spec.get("limited"), spec.get("exempt")
    if (name_of(obj) == "exempt") != (type == "Exempt"):
        errors.invalid(at(_SPEC, "type"), type, "type must be 'Exempt' if and only if name is 'exempt'")
    if type == "Exempt" and limited is not None:
        errors.forbidden(at(_SPEC, "limited"), "must be nil if the type is not Limited")
    if type == "Limited" and exempt is not None:
        errors.forbidden(at(_SPEC, "exempt"), "must be nil if the type is Limited")
    if type == "Limited" and limited is None:
        errors.required(at(_SPEC, "limited"), "must not be empty when type is Limited")
    elif type == "Limited" and limited is not None:
        _limit_response(limited["limitResponse"], at(_SPEC, "limited", "limitResponse"), errors)


def _limit_response(response: Map, path: Path, errors: Errors) -> None:
    queuing, place = response.get("queuing"), at(path, "queuing")
    if response["type"] != "Queue":
        if queuing is not None and response["type"] == "Reject":
            errors.forbidden(place, "must be nil if limited.limitResponse.type is not Limited")
        return
    if queuing is None:
        errors.required(place, "must not be empty if limited.limitResponse.type is Limited")
        return
    queues, hand, length = (queuing[name] for name in ("queues", "handSize", "queueLengthLimit"))
    if length <= 0:
        errors.invalid(at(place, "queueLengthLimit"), length, "must be positive")
    if not 0 < queues <= MAX_QUEUES:
        text = "must be positive" if queues <= 0 else f"must not be greater than {MAX_QUEUES}"
        errors.invalid(at(place, "queues"), queues, text)
    if hand <= 0:
        errors.invalid(at(place, "handSize"), hand, "must be positive")
    elif hand > queues:
        errors.invalid(at(place, "handSize"), hand, f"should not be greater than queues ({queues})")
    elif (bits := math.ceil(math.log2(queues) * hand)) > 60:
        errors.invalid(at(place, "handSize"), hand, f"required entropy bits of a hand is {bits}, and may be at most 60")
