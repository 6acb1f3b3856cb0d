"""Validation: finds everything that is wrong with an object, with the path of each field, in Kubernetes' words."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

from cluster.api.core.pod_formats import as_prefix
from cluster.api.core.pod_validation import ephemeral_update, pod_resize
from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, deleting, finalizers_of, name_of, owners_of
from cluster.api.schemas.defaults import default
from cluster.api.schemas.schema import REGISTRY, RULE_FAILURES, as_decoded
from cluster.api.validation import formats
from cluster.api.validation.field_errors import (
    MAX_ERRORS,
    MAX_REPORTED,
    ROOT,
    UNDECODABLE,
    Errors,
    FieldError,
    Path,
    at,
)
from cluster.base.errors import StatusError

__all__ = ["invalid_error", "validate"]

_STANDARD_FINALIZERS = ("kubernetes", "orphan", "foregroundDeletion")
_FREE_FINALIZERS = ("admissionregistration", "apiextensions", "apiregistration", "coordination", "node")
"""The built-in groups in which a finalizer needs no domain."""
_SPEC_SUBRESOURCES = {"resize": pod_resize, "ephemeralcontainers": ephemeral_update}
"""The subresources that change a pod's spec, each with its rule for the change."""
_INDEX = re.compile(r"\[\d+]")


def validate(obj: Object, old: Object | None = None, *, subresource: str = "") -> list[FieldError]:
    """Returns the errors of a defaulted object, [] if it is valid.

    `old` is the object that it replaces. Errors that `old` has too are left out, so that an object that was stored
    under more lenient rules can still be changed and deleted (Kubernetes: ratcheting). For a `subresource` that
    cannot change spec, the kind's rules for it are left out. A missing namespace is no error: it comes from the
    request. If an error has the reason UNDECODABLE, no rule has run.
    """
    return validate_with_excuses(
        obj, old, subresource, lambda: [] if old is None else standing_errors(KINDS[obj["kind"]], old)
    )


def validate_with_excuses(
    obj: Object, old: Object | None, subresource: str, excused: Callable[[], list[FieldError]]
) -> list[FieldError]:
    """Returns the errors of an object. `excused` is called only if there are any, and gives those that do not count."""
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
        if _is_undecodable(errors.found) and _is_undecodable(left := without(errors.found, excused())):
            return errors.found if len(errors.found) >= MAX_ERRORS else left
        obj, old = as_decoded(struct, obj), as_decoded(struct, old)
    shape, errors.found = errors.found, []
    _run(validate_metadata, (obj, None, kind, errors), bool(shape))
    errors.found += shape
    changes = Errors()
    if not subresource or subresource in _SPEC_SUBRESOURCES:
        _run(kind.validate, (obj, errors), bool(shape))
    if old is None:
        _run(kind.validate_create, (obj, errors), bool(shape))
    else:
        _run(_metadata_update, (obj, old, changes), bool(shape))
        rule = _SPEC_SUBRESOURCES.get(subresource, kind.validate_status_update) if subresource else kind.validate_update
        _run(rule, (obj, old, changes), bool(shape))
    if not errors.found and not changes.found:
        return []
    if len(errors.found) >= MAX_ERRORS:  # errors that were not collected cannot be excused
        return errors.found[:MAX_ERRORS]
    left = without(errors.found, excused()) if errors.found else []
    return list(dict.fromkeys([*left, *changes.found]))[:MAX_ERRORS]


def _is_undecodable(found: Iterable[FieldError]) -> bool:
    return any(error.reason == UNDECODABLE for error in found)


def _run(rule: Callable[..., None] | None, arguments: tuple[object, ...], tolerant: bool) -> None:
    """Runs a rule. After errors of the schema it may fail on a wrong value; what it found until then counts."""
    if rule is not None and not tolerant:
        rule(*arguments)
    elif rule is not None:
        with suppress(*RULE_FAILURES):
            rule(*arguments)


def standing_errors(kind: Kind, stored: Object, *rules: Callable[[Object, Errors], None] | None) -> list[FieldError]:
    """Returns what today's rules, and these further ones, find wrong with a stored object."""
    errors, struct = Errors(), REGISTRY.struct(kind.kind)
    stored = default(stored)
    struct.check(stored, ROOT, errors)
    stored = as_decoded(struct, stored)
    _run(validate_metadata, (stored, None, kind, errors), True)
    for rule in (kind.validate, *rules):
        _run(rule, (stored, errors), True)
    return errors.found


def without(found: Sequence[FieldError], excused: Iterable[FieldError]) -> list[FieldError]:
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
    if prefix and (wrong := rule(as_prefix(prefix))):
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
    if (generation := metadata.get("generation") or 0) < 0:
        errors.invalid(at(path, "generation"), generation, "must be greater than or equal to 0")
    if "ownerReferences" in metadata:
        _owners(owners_of(obj), at(path, "ownerReferences"), errors)
    if "finalizers" in metadata:
        _finalizers(finalizers_of(obj), kind, at(path, "finalizers"), errors)


def _owners(owners: Sequence[Object], path: Path, errors: Errors) -> None:
    for owner in owners:
        version = owner.get("apiVersion", "")
        if not version or version.endswith("/") or version.count("/") > 1:
            errors.invalid((path, "apiVersion"), version, "version must not be empty")
        for name in ("kind", "name", "uid"):
            if not owner.get(name):
                errors.invalid((path, name), "", "must not be empty")
        if owner.get("kind") == "Event" and version in ("v1", "/v1"):
            errors.invalid(path, owner, "/v1, Kind=Event is disallowed from being an owner")
    if len(owners) > 1 and len(names := [owner.get("name") for owner in owners if owner.get("controller")]) > 1:
        why = 'Only one reference can have Controller set to true. Found "true" in references for'
        errors.invalid(path, names, f"{why} {names[0]} and {names[1]}")


def _finalizers(names: Sequence[str], kind: Kind, path: Path, errors: Errors) -> None:
    needs_domain = not kind.custom and kind.group.partition(".")[0] not in _FREE_FINALIZERS
    for index, name in enumerate(names):
        if wrong := formats.qualified_name(name or ""):
            errors.invalid(path, name, wrong)
        if needs_domain and "/" not in name and name not in _STANDARD_FINALIZERS:
            why = "name is neither a standard finalizer name nor is it fully qualified (e.g. 'example.com/cleanup')"
            errors.invalid((path, index), name, why)
    if "orphan" in names and "foregroundDeletion" in names:
        errors.invalid(path, names, "finalizer orphan and foregroundDeletion cannot be both set")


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
