"""Compiles the CEL expressions of an object that is written: those of policies, webhooks and selectors of devices."""

from collections.abc import Callable, Mapping, Sequence

from cluster.api.meta import Object
from cluster.api.validation.field_errors import ROOT, Errors, Path, at
from cluster.apiserver.admission.cel import CelError, compile_program
from cluster.apiserver.admission.cel_language.environments import (
    ADMISSION,
    AUTHORIZER,
    DEVICE,
    PATCH_STRUCTS,
)
from cluster.apiserver.admission.cel_language.signatures import BOOL, DYN, NULL, STRING, Type, list_of

Scope = Mapping[str, Type]
_SPEC = at(ROOT, "spec")
_MAX_SELECTOR_COST = 1_000_000
_PATCHES = {"applyConfiguration": PATCH_STRUCTS["Object"], "jsonPatch": list_of(PATCH_STRUCTS["JSONPatch"])}


def _compile(
    text: str | None, path: Path, scope: Scope, results: Sequence[Type], errors: Errors, structs: Scope | None = None
) -> tuple[Type, int]:
    """Returns the type and the cost of an expression that must have one of the types `results`, if there are any."""
    text = (text or "").strip()
    if not text:  # the kind's own rules report it
        return DYN, 0
    try:
        found = compile_program(text).check(scope, structs)
    except CelError as error:
        errors.invalid(path, text, str(error))
        return DYN, 0
    if results and found.type not in results:
        wanted = results[0] if len(results) == 1 else f"one of [{' '.join(each.name for each in results)}]"
        errors.invalid(path, text, f"must evaluate to {wanted} but got {found.type}")
    return found


def _match_conditions(holder: Object, path: Path, scope: Scope, errors: Errors) -> None:
    for index, each in enumerate(holder.get("matchConditions") or ()):
        _compile(each.get("expression"), at(path, "matchConditions", index, "expression"), scope, [BOOL], errors)


def _webhooks(obj: Object, errors: Errors) -> None:
    for index, hook in enumerate(obj.get("webhooks") or ()):
        _match_conditions(hook, at(ROOT, "webhooks", index), {**ADMISSION, "authorizer": AUTHORIZER}, errors)


def _policy(obj: Object, errors: Errors) -> None:
    spec = obj.get("spec") or {}
    structs = PATCH_STRUCTS if "mutations" in spec else None
    scope = {**ADMISSION, "authorizer": AUTHORIZER, **({"params": DYN} if "paramKind" in spec else {})}
    _match_conditions(spec, _SPEC, scope, errors)
    variables: dict[str, Type] = {}
    scope["variables"] = Type("kubernetes.variables", fields=variables)
    for index, each in enumerate(spec.get("variables") or ()):
        path = at(_SPEC, "variables", index, "expression")
        found, _ = _compile(each.get("expression"), path, scope, (), errors, structs)
        if each.get("expression"):
            variables[each.get("name", "")] = _as_variable(found)
    for_messages = {name: type for name, type in scope.items() if name != "authorizer"}
    for index, each in enumerate(spec.get("validations") or ()):
        path = at(_SPEC, "validations", index)
        _compile(each.get("expression"), at(path, "expression"), scope, [BOOL], errors)
        _compile(each.get("messageExpression"), at(path, "messageExpression"), for_messages, [STRING], errors)
    for index, each in enumerate(spec.get("auditAnnotations") or ()):
        path = at(_SPEC, "auditAnnotations", index, "valueExpression")
        _compile(each.get("valueExpression"), path, scope, [STRING, NULL], errors)
    for index, mutation in enumerate(spec.get("mutations") or ()):
        for name, result in _PATCHES.items():
            text, path = (mutation.get(name) or {}).get("expression"), at(_SPEC, "mutations", index, name, "expression")
            _compile(text, path, scope, [result], errors, structs)


def _as_variable(found: Type) -> Type:
    """Returns the type that a variable keeps of its expression: Kubernetes forgets objects and library types."""
    if found.name in ("list", "map"):
        return Type(found.name, tuple(map(_as_variable, found.params)))
    simple = ("bool", "int", "uint", "double", "string", "bytes", "duration", "timestamp", "null_type")
    return found if found.name in simple else DYN


def _selectors(holder: Object, path: Path, errors: Errors) -> None:
    for index, selector in enumerate(holder.get("selectors") or ()):
        text, place = (selector.get("cel") or {}).get("expression"), at(path, "selectors", index, "cel", "expression")
        if len(text or "") <= 10 * 1024:  # the kind's own rules report a longer one
            _, cost = _compile(text, place, {"device": DEVICE, "cel.bind": DYN}, [BOOL, DYN], errors)
            if cost > _MAX_SELECTOR_COST:
                errors.forbidden(place, "too complex, exceeds cost limit")


def _claim(spec: Object, path: Path, errors: Errors) -> None:
    for index, request in enumerate((spec.get("devices") or {}).get("requests") or ()):
        place = at(path, "devices", "requests", index)
        _selectors(request.get("exactly") or {}, at(place, "exactly"), errors)
        for number, each in enumerate(request.get("firstAvailable") or ()):
            _selectors(each, at(place, "firstAvailable", number), errors)


CHECKS: Mapping[str, Callable[[Object, Errors], None]] = {
    "ValidatingAdmissionPolicy": _policy,
    "MutatingAdmissionPolicy": _policy,
    "ValidatingWebhookConfiguration": _webhooks,
    "MutatingWebhookConfiguration": _webhooks,
    "DeviceClass": lambda obj, errors: _selectors(obj["spec"], _SPEC, errors),
    "ResourceClaim": lambda obj, errors: _claim(obj["spec"], _SPEC, errors),
    "ResourceClaimTemplate": lambda obj, errors: _claim(obj["spec"]["spec"], at(_SPEC, "spec"), errors),
}
