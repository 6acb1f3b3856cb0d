"""Validation of webhook configurations and admission policies (Kubernetes: pkg/apis/admissionregistration/validation).

The apiserver compiles the CEL expressions itself.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any
from urllib.parse import urlsplit

from cluster.api.meta import Object, name_of
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, Path, at
from cluster.api.validation.field_validation import unique_items, unique_names

Map = Mapping[str, Any]

OPERATIONS = ("*", "CREATE", "UPDATE", "DELETE", "CONNECT")
_URL = "desired format: https://host[:port]/path"
_IDENTIFIER = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
RESERVED = frozenset(
    """true false null in as break const continue else for function if import let loop package namespace return var
    void while""".split()
)
"""The words that CEL does not take as names."""
_SPEC = at(ROOT, "spec")
_BOTH = (
    "must not contain both Deny and Warn (repeating the same validation failure information in the API response and "
    "headers serves no purpose)"
)


def webhooks(obj: Object, errors: Errors) -> None:
    for index, hook in enumerate(obj.get("webhooks") or ()):
        place = at(ROOT, "webhooks", index)
        name = hook["name"]
        if name and (wrong := formats.dns_subdomain(name)):
            errors.invalid(at(place, "name"), name, wrong)
        elif name and name.count(".") < 2:
            errors.invalid(at(place, "name"), name, "should be a domain with at least three segments separated by dots")
        review_versions(hook.get("admissionReviewVersions") or (), at(place, "admissionReviewVersions"), errors)
        if not 1 <= hook.get("timeoutSeconds", 10) <= 30:
            text = "the timeout value must be between 1 and 30 seconds"
            errors.invalid(at(place, "timeoutSeconds"), hook["timeoutSeconds"], text)
        client_config(hook["clientConfig"], at(place, "clientConfig"), errors)


def review_versions(versions: Sequence[str], path: Path, errors: Errors) -> None:
    if not versions:
        errors.required(path, "must specify one of v1, v1beta1")
    elif not {"v1", "v1beta1"} & set(versions):
        errors.invalid(path, list(versions), "must include at least one of v1, v1beta1")
    for index, version in enumerate(versions):
        if wrong := formats.dns_1035(version):
            errors.invalid(at(path, index), version, wrong)
        elif version in versions[:index]:
            errors.invalid(at(path, index), version, "duplicate version")


def client_config(config: Map, path: Path, errors: Errors) -> None:
    url, service = config.get("url"), config.get("service")
    if (url is None) == (service is None):
        errors.required(path, "exactly one of url or service is required")
    elif url is not None:
        _url(url, at(path, "url"), errors)
    elif service is not None and (where := service.get("path") or "/") != "/":
        if not where.startswith("/"):
            errors.invalid(at(path, "service", "path"), where, "must start with a '/'")
        for index, segment in enumerate(where.removeprefix("/").removesuffix("/").split("/")):
            if wrong := formats.dns_subdomain(segment):
                errors.invalid(at(path, "service", "path"), where, f"segment[{index}]: {wrong}")


def _url(text: str, path: Path, errors: Errors) -> None:
    try:
        found = urlsplit(text)
    except ValueError as error:
        errors.required(path, f"url must be a valid URL: {error}; {_URL}")
        return
    if found.scheme != "https":
        errors.invalid(path, found.scheme, f"'https' is the only allowed URL scheme; {_URL}")
    if not found.netloc:
        errors.invalid(path, "", f"host must be specified; {_URL}")
    if "@" in found.netloc:
        errors.invalid(path, found.netloc.partition("@")[0], "user information is not permitted in the URL")
    if found.fragment:
        errors.invalid(path, found.fragment, "fragments are not permitted in the URL")
    if found.query:
        errors.invalid(path, found.query, "query parameters are not permitted in the URL")


def _rule(rule: Map, path: Path, errors: Errors) -> None:
    for name in ("operations", "apiGroups", "apiVersions", "resources"):
        words, place = rule.get(name) or (), at(path, name)
        # Kubernetes looks only at the last resource without a subresource, so it accepts ["pods", "*"].
        last = next((word for word in reversed(words) if word and "/" not in word), "*")
        if "*" in words and (last != "*" if name == "resources" else len(words) > 1):
            text = "if '*' is present, must not specify other " + _OTHERS[name]
            errors.invalid(place, list(words), text)
    for index, word in enumerate(rule.get("apiVersions") or ()):
        if not word:
            errors.required(at(path, "apiVersions", index))
    for index, word in enumerate(rule.get("resources") or ()):
        if not word:
            errors.required(at(path, "resources", index))
    _overlaps(rule.get("resources") or (), at(path, "resources"), errors)
    unique_items(rule.get("resourceNames") or (), at(path, "resourceNames"), errors)


_OTHERS = {
    "operations": "operations",
    "apiGroups": "API groups",
    "apiVersions": "API versions",
    "resources": "resources",
}


def _overlaps(resources: Sequence[str], path: Path, errors: Errors) -> None:
    """Refuse resources that "*/*", "pods/*" or "*/status" in the same list include already."""
    if "*/*" in resources and len(resources) > 1:
        errors.invalid(path, list(resources), "if '*/*' is present, must not specify other resources")
    for index, word in enumerate(resources):
        resource, slash, part = word.partition("/")
        if slash and f"{resource}/*" in resources[:index]:
            errors.invalid(at(path, index), word, f"if '{resource}/*' is present, must not specify {word}")
        if slash and f"*/{part}" in resources[:index]:
            errors.invalid(at(path, index), word, f"if '*/{part}' is present, must not specify {word}")


def _expression(holder: Map, path: Path, errors: Errors) -> None:
    if holder["expression"].isspace():
        errors.required(at(path, "expression"), "expression is not specified")


# ── policies ─────────────────────────────────────────────────────────────────────────────────────────────────


def _any_policy(spec: Map, errors: Errors) -> None:
    if spec.get("matchConstraints") is None:
        errors.required(at(_SPEC, "matchConstraints"))
    elif not spec["matchConstraints"].get("resourceRules"):
        errors.required(at(_SPEC, "matchConstraints", "resourceRules"))


def _variable(variable: Map, path: Path, errors: Errors) -> None:
    name = variable["name"]
    if name.isspace():
        errors.required(at(path, "name"), "name is not specified")
    elif name and (not _IDENTIFIER.fullmatch(name) or name in RESERVED):
        errors.invalid(at(path, "name"), name, "name is not a valid CEL identifier")
    _expression(variable, path, errors)


def mutating_policy(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    _any_policy(spec, errors)
    for index, rule in enumerate((spec.get("matchConstraints") or {}).get("resourceRules") or ()):
        if "DELETE" in (rule.get("operations") or ()):
            place = at(_SPEC, "matchConstraints", "resourceRules", index, "operations")
            errors.unsupported(place, "DELETE", set(OPERATIONS) - {"DELETE"})
    for index, mutation in enumerate(spec["mutations"]):
        type = mutation["patchType"]
        for name in ("applyConfiguration", "jsonPatch"):
            place, needed = at(_SPEC, "mutations", index, name), name.lower() == type.lower()
            if needed and name not in mutation:
                errors.required(place, f"must be specified when patchType is {type}")
            elif name in mutation and not needed:
                errors.forbidden(place, f"must not be specified when patchType is {type}")


def policy(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    _any_policy(spec, errors)
    if not spec.get("validations") and not spec.get("auditAnnotations"):
        text = "validations or auditAnnotations must contain at least one item"
        errors.required(at(_SPEC, "validations"), text)
        errors.required(at(_SPEC, "auditAnnotations"), text)
    notes, path = spec.get("auditAnnotations") or (), at(_SPEC, "auditAnnotations")
    if len(notes) > 20:
        errors.invalid(path, len(notes), "must not have more than 20 auditAnnotations")
    unique_names(notes, path, errors, "key")
    for index, note in enumerate(notes):
        key = f"{name_of(obj)}/{note.get('key', '')}"
        if wrong := formats.qualified_name(key):
            errors.invalid(at(path, index, "key"), key, wrong)
        if note["valueExpression"].isspace() or len(note["valueExpression"].strip()) > 5120:
            errors.required(at(path, index, "valueExpression"), "must have 1 to 5120 bytes")


def _param_kind(kind: Map, path: Path, errors: Errors) -> None:
    text, path = kind["apiVersion"], at(path, "apiVersion")
    group, _, version = text.rpartition("/")
    if "/" in group:
        errors.invalid(path, text, "unexpected GroupVersion string: too many slashes")
    elif text and (wrong := (group and formats.dns_subdomain(group)) or formats.dns_1035(version)):
        errors.invalid(path, text, wrong)


def _validation(validation: Map, path: Path, errors: Errors) -> None:
    _expression(validation, path, errors)
    for name in ("message", "messageExpression"):
        if validation.get(name, "").isspace():
            errors.invalid(at(path, name), validation[name], "must be non-empty if specified")
    if re.search(r"[\n\r]", validation.get("message", "").strip()):
        errors.invalid(at(path, "message"), validation["message"], "must not contain line breaks")


def any_binding(obj: Object, errors: Errors) -> None:
    reference, path = obj["spec"].get("paramRef"), at(_SPEC, "paramRef")
    if reference is None:
        return
    if reference.get("name") and "selector" in reference:
        for name in ("name", "selector"):
            errors.forbidden(at(path, name), "name and selector are mutually exclusive")
    elif not reference.get("name") and "selector" not in reference:
        errors.required(path, "one of name or selector must be specified")


def binding(obj: Object, errors: Errors) -> None:
    any_binding(obj, errors)
    actions, place = obj["spec"].get("validationActions") or (), at(_SPEC, "validationActions")
    if not actions:
        errors.required(place, "at least one validation action is required")
    elif {"Deny", "Warn"} <= set(actions):
        errors.invalid(place, list(actions), _BOTH)


RULES = {
    **dict.fromkeys(("RuleWithOperations", "NamedRuleWithOperations"), _rule),
    **dict.fromkeys(("MatchCondition", "MutationExpression"), _expression),
    "ParamKind": _param_kind,
    "Validation": _validation,
    "Variable": _variable,
}
