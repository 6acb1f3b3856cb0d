"""Validates the options of a request. Kubernetes treats them as an object, so a wrong one is Invalid with its field."""

from collections.abc import Mapping
from typing import Any

from cluster.api.kind import Kind
from cluster.api.validation.field_errors import ROOT, Errors, at
from cluster.api.validation.validate import invalid_error

Query = Mapping[str, str]

MAX_MANAGER_BYTES = 128
_MATCH = at(ROOT, "resourceVersionMatch")
_POLICIES = ("Foreground", "Background", "Orphan")
_OF_METHOD = {"POST": "CreateOptions", "PUT": "UpdateOptions", "PATCH": "PatchOptions"}


def check_list_options(query: Query, *, watches: bool) -> None:
    errors, match, version = Errors(), query.get("resourceVersionMatch"), query.get("resourceVersion")
    allowed = ("NotOlderThan",) if watches else ("Exact", "NotOlderThan")
    if "sendInitialEvents" in query and not watches:
        errors.forbidden(at(ROOT, "sendInitialEvents"), "sendInitialEvents is forbidden for list")
    elif "sendInitialEvents" in query and match != "NotOlderThan":
        errors.forbidden(_MATCH, "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan")
    if match:
        if watches and "sendInitialEvents" not in query:
            errors.forbidden(_MATCH, "a watch may have it only together with sendInitialEvents")
        if not watches and not version:
            errors.forbidden(_MATCH, "resourceVersionMatch is forbidden unless resourceVersion is provided")
        if not watches and match == "Exact" and version == "0":
            errors.forbidden(_MATCH, 'resourceVersionMatch "exact" is forbidden for resourceVersion "0"')
        if query.get("continue"):
            errors.forbidden(_MATCH, "may not be combined with continue")
        if match not in allowed:
            errors.unsupported(_MATCH, match, allowed)
    _raise("ListOptions", errors)


def check_write_options(method: str, query: Query, *, applies: bool = False) -> None:
    if not query and not applies:
        return
    errors, manager, validation = Errors(), query.get("fieldManager", ""), query.get("fieldValidation", "")
    if applies and not manager:
        errors.required(at(ROOT, "fieldManager"), "is required for apply patch")
    if method == "PATCH" and not applies and "force" in query:
        errors.forbidden(at(ROOT, "force"), "may not be specified for non-apply patch")
    if len(manager.encode(errors="replace")) > MAX_MANAGER_BYTES:
        errors.too_long(at(ROOT, "fieldManager"), f"may not be more than {MAX_MANAGER_BYTES} bytes")
    if not manager.isprintable():
        errors.invalid(at(ROOT, "fieldManager"), manager, "may have only printable characters")
    if validation not in ("", "Ignore", "Warn", "Strict"):
        errors.unsupported(at(ROOT, "fieldValidation"), validation, ("Ignore", "Warn", "Strict"))
    _check_dry_run([query["dryRun"]] if "dryRun" in query else [], errors)
    _raise(_OF_METHOD[method], errors)


def check_delete_options(options: Mapping[str, Any]) -> None:
    errors, policy = Errors(), options.get("propagationPolicy")
    if policy is not None and options.get("orphanDependents") is not None:
        errors.invalid(at(ROOT, "propagationPolicy"), policy, "may not be combined with orphanDependents")
    if policy is not None and policy not in _POLICIES:
        errors.unsupported(at(ROOT, "propagationPolicy"), policy, _POLICIES)
    _check_dry_run(options.get("dryRun") or [], errors)
    _raise("DeleteOptions", errors)


def _check_dry_run(words: list[str], errors: Errors) -> None:
    if any(word != "All" for word in words):
        errors.unsupported(at(ROOT, "dryRun"), words, ("All",))


def _raise(name: str, errors: Errors) -> None:
    if errors.found:
        raise invalid_error(Kind(name, "meta.k8s.io", "v1", "", ""), "", errors.found)
