"""Validation: finds everything that is wrong with an object, with the path of each field, in Kubernetes' words."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

from cluster.api import formats
from cluster.api.field_errors import MAX_ERRORS, MAX_REPORTED, ROOT, UNDECODABLE, UNKNOWN_FIELD, Errors, FieldError, at
from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, deleting, finalizers_of, name_of, owners_of
from cluster.api.schema import _RULE_FAILURES, REGISTRY, _as_decoded
from cluster.errors import StatusError

__all__ = ["UNKNOWN_FIELD", "FieldError", "invalid_error", "validate"]

_INDEX = re.compile(r"\[\d+]")


def validate(obj: Object, old: Object | None = None, *, subresource: str = "") -> list[FieldError]:
    """Returns the errors of a defaulted object, [] if it is valid.

    `old` is the object that it replaces. Errors that `old` has too are left out, so that an object that was stored
    under more lenient rules can still be changed and deleted (Kubernetes: ratcheting). A write to a `subresource`
    cannot change spec, so the kind's rules for it are left out. A missing namespace is no error: it comes from the
    request. If an error has the reason UNDECODABLE, no rule has run.
    """
    errors = Errors()
    name = obj.get("kind")
    kind = KINDS.get(name) if isinstance(name, str) else None
    if kind is None:
        errors.required(at(ROOT, "kind")) if not name else errors.unsupported(at(ROOT, "kind"), name, KINDS)
        return errors.found
    if obj.get("apiVersion") != kind.api_version:
        errors.unsupported(at(ROOT, "apiVersion"), obj.get("apiVersion", ""), [kind.api_version])
    struct = REGISTRY.struct(kind.kind)
    struct.check(obj, ROOT, errors)
    if errors.found:
        if any(error.reason == UNDECODABLE for error in _new_errors(kind, errors.found, old)):
            return _new_errors(kind, errors.found, old)
        obj, old = _as_decoded(struct, obj), _as_decoded(struct, old)
    shape, errors.found = errors.found, []
    validate_metadata(obj, None, kind, errors)
    errors.found += shape
    changes = Errors()
    if not subresource:
        _run(kind.validate, (obj, errors), bool(shape))
    if old is None:
        _run(kind.validate_create, (obj, changes), bool(shape))
    else:
        _metadata_update(obj, old, changes)
        _run(kind.validate_status_update if subresource else kind.validate_update, (obj, old, changes), bool(shape))
    if not errors.found and not changes.found:
        return []
    return list(dict.fromkeys([*_new_errors(kind, errors.found, old), *changes.found]))[:MAX_ERRORS]


def _run(rule: Callable[..., None] | None, arguments: tuple[object, ...], tolerant: bool) -> None:
    """Runs a rule. After errors of the schema it may fail on a wrong value; what it found until then counts."""
    if rule is not None and not tolerant:
        rule(*arguments)
    elif rule is not None:
        with suppress(*_RULE_FAILURES):
            rule(*arguments)


def _standing_errors(kind: Kind, stored: Object) -> list[FieldError]:
    """Returns what today's rules find wrong with a stored object."""
    errors, struct = Errors(), REGISTRY.struct(kind.kind)
    assert struct.fill is not None  # structs always have one
    stored = struct.fill(stored)
    struct.check(stored, ROOT, errors)
    stored = _as_decoded(struct, stored)
    _run(validate_metadata, (stored, None, kind, errors), True)
    _run(kind.validate, (stored, errors), True)
    return errors.found


def _new_errors(kind: Kind, found: list[FieldError], old: Object | None) -> list[FieldError]:
    if old is None or not 0 < len(found) < MAX_ERRORS:
        return found
    return _without(found, _standing_errors(kind, old))


def _without(found: Iterable[FieldError], excused: Iterable[FieldError]) -> list[FieldError]:
    """Returns `found` without one error for each that is `excused`. An item may have moved within its list."""
    had = dict.fromkeys(excused)
    rest = [error for error in dict.fromkeys(found) if had.pop(error, True)]
    moved = Counter(_unindexed(error) for error in had)
    left = []
    for error in rest:
        moved[_unindexed(error)] -= 1
        if moved[_unindexed(error)] < 0:
            left.append(error)
    return left


def _unindexed(error: FieldError) -> tuple[str, str]:
    return _INDEX.sub("[]", error.path), error.message


def invalid_error(kind: Kind, name: str, errors: Sequence[FieldError]) -> StatusError:
    """The error response: the message that kubectl prints, and the causes in its details."""
    reported = errors[:MAX_REPORTED]
    texts = [str(error) for error in reported]
    if more := len(errors) - len(reported):
        texts.append(f"and {more}{' or more' if len(errors) >= MAX_ERRORS else ''} others")
    text = texts[0] if len(texts) == 1 else "[" + ", ".join(texts) + "]"
    qualified = f"{kind.kind}.{kind.group}" if kind.group else kind.kind
    causes = [{"field": error.path, "reason": error.reason, "message": error.message} for error in reported]
    details = {"name": name, "group": kind.group, "kind": kind.kind, "causes": causes}
    return StatusError("Invalid", f'{qualified} "{name}" is invalid: {text}', details)


def validate_metadata(obj: Object, old: Object | None, kind: Kind, errors: Errors) -> None:
    """Report what is wrong with the metadata of an object of any kind. The schema has checked its shape."""
    _metadata(obj, kind, errors)
    if old is not None:
        _metadata_update(obj, old, errors)


def _metadata(obj: Object, kind: Kind, errors: Errors) -> None:
    path = at(ROOT, "metadata")
    metadata = obj.get("metadata") or {}
    rule = kind.validate_name
    name, prefix = metadata.get("name"), metadata.get("generateName")
    if prefix and (wrong := rule(prefix.rstrip("-.") or prefix)):
        errors.invalid(at(path, "generateName"), prefix, wrong)
    if not name:
        if not prefix:
            errors.required(at(path, "name"), "name or generateName is required")
    elif wrong := rule(name):
        errors.invalid(at(path, "name"), name, wrong)
    namespace = metadata.get("namespace")
    if namespace and not kind.namespaced:
        errors.forbidden(at(path, "namespace"), "not allowed on this type")
    elif namespace and (wrong := formats.dns_label(namespace)):
        errors.invalid(at(path, "namespace"), namespace, wrong)
    controllers = [owner for owner in owners_of(obj) if owner.get("controller")]
    if len(controllers) > 1:
        errors.invalid(
            at(path, "ownerReferences"),
            [owner["name"] for owner in controllers],
            'Only one reference can have Controller set to true. Found "true" in references for '
            f"{controllers[0]['name']} and {controllers[1]['name']}",
        )


def _metadata_update(obj: Object, old: Object, errors: Errors) -> None:
    path = at(ROOT, "metadata")
    metadata, was = obj.get("metadata") or {}, old.get("metadata") or {}
    if name_of(obj) != name_of(old):
        errors.invalid(at(path, "name"), name_of(obj), "field is immutable")
    for field in ("namespace", "uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds"):
        # Where the request has no value, the server keeps the old one.
        if metadata.get(field) is not None and was.get(field) is not None and metadata[field] != was[field]:
            errors.invalid(at(path, field), metadata[field], "field is immutable")
    if deleting(old):
        added = [f for f in finalizers_of(obj) if f not in finalizers_of(old)]
        if added:
            errors.forbidden(
                at(path, "finalizers"),
                f"no new finalizers can be added if the object is being deleted, found new finalizers {added}",
            )
