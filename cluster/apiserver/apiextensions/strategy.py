"""Custom resources: pruning, defaults and validation by their schema, and their scale subresource.

Source: Kubernetes, "Extend the Kubernetes API with CustomResourceDefinitions".
"""

from typing import Any

from cluster.api import jsonpath
from cluster.api.apiextensions.value_validation import NO_FIELD
from cluster.api.kind import Kind
from cluster.api.meta import Object, name_of
from cluster.api.schemas.custom_model import CustomResourceSchema, ScalePaths
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation import validate
from cluster.api.validation.field_errors import ROOT, UNKNOWN_FIELD, Errors
from cluster.apiserver import errors as apiserver_errors
from cluster.apiserver.apiextensions import cel_rules
from cluster.base.errors import StatusError

_BLOCKING = tuple(f"FieldValue{word}" for word in ("NotSupported", "Required", "TooLong", "TooMany", "TypeInvalid"))
"""These errors keep the CEL rules from running, since a value may then lack the type or the size that they rely on."""


def default_and_validate(kind: Kind, model: CustomResourceSchema, obj: Object, old: Object | None) -> Object:
    """The fields that the schema has, with defaults; or Invalid with all errors. CEL rules are evaluated only on an
    object that has the right shape."""
    full = model.apply_defaults(model.prune({**obj, "apiVersion": kind.api_version, "kind": kind.kind}))
    full["metadata"] = _metadata(obj["metadata"])
    errors = Errors()
    REGISTRY.struct("ObjectMeta").check(full["metadata"], (ROOT, "metadata"), errors)
    errors.found = [error for error in errors.found if error.reason != UNKNOWN_FIELD]
    if not errors.found:
        validate.validate_metadata(full, old, kind, errors)
    before = old and {**model.apply_defaults(old), "apiVersion": kind.api_version}
    model.validate(full, errors, before)
    if model.scale is not None:
        _check_scale(model.scale, full, before or {}, errors)
    if model.node.has_rules and any(error.reason in _BLOCKING for error in errors.found):
        errors.invalid(NO_FIELD, None, "some validation rules were not checked because the object was invalid")
    elif model.node.has_rules:
        cel_rules.check(model.node, full, before, errors)
    if errors.found:
        raise apiserver_errors.invalid(kind, name_of(obj), errors.found)
    return full


def _metadata(given: Object) -> Object:
    known = REGISTRY.struct("ObjectMeta").fields or {}
    return {name: value for name, value in given.items() if name in known and value is not None}


def terminating_error(kind: Kind) -> StatusError | None:
    """The error of a creation while the definition is being deleted."""
    if kind.model is None or not kind.model.terminating:
        return None
    return StatusError("MethodNotAllowed", "create not allowed while custom resource definition is terminating")


# ── scale ────────────────────────────────────────────────────────────────────────────────────────────────────


def _check_scale(paths: ScalePaths, obj: Object, old: Object, errors: Errors) -> None:
    for path in (paths.spec, paths.status):
        for count in jsonpath.find(path, obj):
            if (type(count) is not int or not 0 <= count < 2**31) and [count] != jsonpath.find(path, old):
                errors.invalid((ROOT, path), count, "should be a non-negative integer of 32 bits")


def replicas_of(obj: Object, path: str) -> int:
    found = jsonpath.find(path, obj)
    return found[0] if found and type(found[0]) is int else 0


def selector_of(obj: Object, path: str) -> str:
    found = jsonpath.find(path, obj) if path else []
    return found[0] if found and type(found[0]) is str else ""


def with_replicas(obj: Object, path: str, replicas: int) -> Object:
    """The object with `replicas` at a path of field names."""
    changed: Object = _put(obj, path.strip(".").split("."), replicas)
    return changed


def _put(at: Any, parts: list[str], value: Any) -> Any:
    if not parts:
        return value
    inner = at if isinstance(at, dict) else {}
    return {**inner, parts[0]: _put(inner.get(parts[0]), parts[1:], value)}
