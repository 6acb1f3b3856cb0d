"""ValidatingAdmissionPolicy: a policy's expressions in CEL, applied where its bindings say, with Deny, Warn or Audit.

Source: Kubernetes, apiserver/pkg/admission/plugin/policy.
"""

import json
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from cluster.api.kinds import key_for
from cluster.api.meta import Object, labels_of, name_of
from cluster.api.selectors import from_label_selector
from cluster.apiserver.admission.cel import BudgetExceeded, CelError, CostBudget, compile_program
from cluster.apiserver.admission.review import Review, Sources, maps
from cluster.apiserver.admission.rules import CelVariables, match_conditions_hold, matched_version, matches
from cluster.base.errors import REASONS, StatusError

POLICY, BINDING = "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"
OVER_BUDGET = "validation failed due to running out of cost budget, no further validation rules will be run"
FAILURE = "validation.policy.admission.k8s.io/validation_failure"


@dataclass(frozen=True, slots=True)
class PolicyFailure:
    """One validation that does not hold, or cannot be evaluated."""

    policy: str
    binding: str
    message: str
    reason: str = "Invalid"
    expression: int = 0
    action: tuple[str, ...] = ("Deny",)


def validate(review: Review, sources: Sources) -> None:
    """Apply all policies: warnings, audit annotations, and the first denial as a StatusError."""
    facts = CelVariables(review, sources)
    denied: PolicyFailure | None = None
    audited: list[Object] = []
    for binding in sorted(sources.all(BINDING), key=name_of):
        spec = binding.get("spec") or {}
        policy = sources.find(POLICY, str(spec.get("policyName") or ""))
        if policy is None or not applies(policy, spec, facts):
            continue
        version = matched_version((policy.get("spec") or {}).get("matchConstraints"), review)
        for failure in _failures(policy, binding, facts.in_version(version)):
            if "Deny" in failure.action and denied is None:
                denied = failure
            if "Warn" in failure.action:
                review.warn(
                    f"Validation failed for ValidatingAdmissionPolicy '{failure.policy}' with binding "
                    f"'{failure.binding}': {failure.message}"
                )
            if "Audit" in failure.action:
                audited.append(_audit_entry(failure))
    if audited:
        review.annotations[FAILURE] = json.dumps(audited, separators=(",", ":"))
    if denied is not None:
        raise _denied(review, denied)


def applies(policy: Object, binding: Object, facts: CelVariables) -> bool:
    constraints = (policy.get("spec") or {}).get("matchConstraints")
    return matches(constraints, facts, rules="resourceRules") and matches(binding.get("matchResources"), facts)


def _failures(policy: Object, binding: Object, facts: CelVariables) -> Iterator[PolicyFailure]:
    spec, bound = policy.get("spec") or {}, binding.get("spec") or {}
    action = tuple(bound.get("validationActions") or ("Deny",))
    names = name_of(policy), name_of(binding)
    broken: list[PolicyFailure] = []
    try:
        for params in parameters_of(spec, bound, facts):
            budget = CostBudget()
            values = {"params": params}
            if match_conditions_hold(spec, facts, budget, **values):
                yield from _validations(spec, (names, action), facts, budget, values)
    except CelError as error:
        broken.append(PolicyFailure(*names, str(error), action=action))
    except BudgetExceeded:
        broken.append(PolicyFailure(*names, OVER_BUDGET, action=action))
    if spec.get("failurePolicy", "Fail") == "Fail":
        yield from broken


def parameters_of(spec: Object, bound: Object, facts: CelVariables) -> list[Object | None]:
    """The policy is evaluated once with each: [None] without parameters. CelError when none is found and that is not
    allowed."""
    wanted = spec.get("paramKind")
    if not wanted:
        return [None]
    reference = bound.get("paramRef")
    if not reference:
        return [None]
    kind = key_for(str(wanted.get("kind") or ""), str(wanted.get("apiVersion") or ""))
    namespace = str(reference.get("namespace") or facts.review.namespace)
    found: list[Object] = []
    if name := reference.get("name"):
        for key in (f"{namespace}/{name}", str(name)):
            obj = facts.sources.find(kind, key)
            if obj is not None:
                found = [obj]
                break
    else:
        selector = from_label_selector(reference.get("selector") or {})
        objects = [*facts.sources.in_namespace(kind, namespace)] or [*facts.sources.all(kind)]
        found = [obj for obj in sorted(objects, key=name_of) if selector.matches(labels_of(obj))]
    if not found and reference.get("parameterNotFoundAction") != "Allow":
        raise CelError(
            "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction"
        )
    try:
        return [*facts.review.show(kind, str(wanted.get("apiVersion")), found)]
    except StatusError as error:
        raise CelError(f"failed to configure binding: {error.message}") from None


def _validations(
    spec: Object,
    named: tuple[tuple[str, str], tuple[str, ...]],
    facts: CelVariables,
    budget: CostBudget,
    values: dict[str, Any],
) -> Iterator[PolicyFailure]:
    names, action = named
    values = {**facts.values(), **values}
    values["variables"] = variables_of(spec, values, budget)
    fails = spec.get("failurePolicy", "Fail") == "Fail"
    for at, each in enumerate(maps(spec.get("validations"))):
        expression = " ".join(str(each.get("expression", "")).split())
        reason = each.get("reason") or "Invalid"
        try:
            holds = compile_program(each.get("expression", "")).evaluate(values, budget)
            if holds is not True:
                yield PolicyFailure(*names, _message(each, expression, values, budget), reason, at, action)
        except CelError as error:
            if fails:
                text = f"expression '{expression}' resulted in error: {error}"
                yield PolicyFailure(*names, text, "Invalid", at, action)
    for each in maps(spec.get("auditAnnotations")):
        try:
            value = compile_program(each.get("valueExpression", "")).evaluate(values, budget)
        except CelError:
            continue
        if type(value) is str and value:
            facts.review.annotations[f"{names[0]}/{each.get('key')}"] = value


def variables_of(spec: Object, values: dict[str, Any], budget: CostBudget) -> Any:
    """Each may use those before it. One that cannot be evaluated is missing: only expressions that use it fail."""
    found: dict[str, Any] = {}
    for each in maps(spec.get("variables")):
        with suppress(CelError):
            program = compile_program(each.get("expression", ""))
            found[each.get("name", "")] = program.value({**values, "variables": dict(found)}, budget)
    return found


def _message(each: Object, expression: str, values: dict[str, Any], budget: CostBudget) -> str:
    """messageExpression's text; without one, or when it has none, the message; else the expression itself."""
    if each.get("messageExpression"):
        try:
            text = compile_program(each["messageExpression"]).evaluate(values, budget)
        except CelError:
            text = None
        if type(text) is str and text.strip() and "\n" not in text:
            return text.strip()[:5000]
    return str(each.get("message") or "").strip() or f"failed expression: {expression}"


def _audit_entry(failure: PolicyFailure) -> Object:
    return {
        "message": failure.message,
        "policy": failure.policy,
        "binding": failure.binding,
        "expressionIndex": failure.expression,
        "validationActions": list(failure.action),
    }


def _denied(review: Review, failure: PolicyFailure) -> StatusError:
    text = (
        f"ValidatingAdmissionPolicy '{failure.policy}' with binding '{failure.binding}' denied request: "
        f"{failure.message}"
    )
    forbidden = review.forbidden(text, rule=f"ValidatingAdmissionPolicy/{failure.policy}")
    reason = {"RequestEntityTooLarge": "TooLarge"}.get(failure.reason, failure.reason)
    details = {**forbidden.details, "causes": [{"message": text}]}
    return StatusError(reason if reason in REASONS else "Invalid", forbidden.message, details)
