"""Validates what `cluster.api.validation.validate` cannot, because it takes the compiling of CEL or the version that a
request uses."""

from contextlib import suppress

from cluster.api.kind import Kind
from cluster.api.meta import Object
from cluster.api.schemas.schema import RULE_FAILURES
from cluster.api.validation.field_errors import UNDECODABLE, Errors, FieldError
from cluster.api.validation.validate import without
from cluster.apiserver.apiextensions import cel_rules

KINDS = frozenset(
    """CustomResourceDefinition ValidatingAdmissionPolicy MutatingAdmissionPolicy ValidatingWebhookConfiguration
    MutatingWebhookConfiguration DeviceClass ResourceClaim ResourceClaimTemplate""".split()
)
"""The kinds whose objects can have expressions."""


def with_errors(kind: Kind, obj: Object, old: Object | None, found: list[FieldError]) -> list[FieldError]:
    """Returns the errors that were `found` so far, and the further ones. An expression that `old` has too passes."""
    if any(error.reason == UNDECODABLE for error in found):
        return found
    if kind.form is not None:
        errors = Errors()
        errors.found += found
        if old is None and kind.validate_create is not None:
            kind.validate_create(obj, errors)
        elif old is not None and kind.validate_update is not None:
            kind.validate_update(obj, old, errors)
        return list(dict.fromkeys(errors.found))
    more = _of_expressions(kind, obj, tolerant=bool(found))
    return [*found, *(without(more, _of_expressions(kind, old, tolerant=True)) if more and old else more)]


def _of_expressions(kind: Kind, obj: Object, tolerant: bool) -> list[FieldError]:
    """Returns the errors of an object's expressions. If the object is invalid otherwise, a check may fail on a wrong
    value; what it found until then counts."""
    errors = Errors()
    with suppress(*(RULE_FAILURES if tolerant else ())):
        if kind.key == "CustomResourceDefinition":
            cel_rules.check_definition(obj, errors)
        else:
            from cluster.apiserver.admission.expressions import CHECKS  # slow to import, and rarely needed

            CHECKS[kind.key](obj, errors)
    return errors.found
