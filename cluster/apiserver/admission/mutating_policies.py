"""MutatingAdmissionPolicy: changes an object by the patches that a policy's expressions in CEL return.

Source: Kubernetes, apiserver/pkg/admission/plugin/policy/mutating.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from cluster.api.kind import Kind
from cluster.api.meta import Object, name_of
from cluster.api.patching import field_sets, patch
from cluster.api.schemas.conversion import struct_of
from cluster.api.validation import strict_fields
from cluster.apiserver.admission import policies
from cluster.apiserver.admission.cel import BudgetExceeded, CelError, CostBudget, compile_program
from cluster.apiserver.admission.review import CREATE, UPDATE, Review, Sources
from cluster.apiserver.admission.rules import CelVariables, match_conditions_hold, matched_version
from cluster.apiserver.admission.webhooks import replace_object
from cluster.base.errors import StatusError

POLICY, BINDING = "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding"


@dataclass(frozen=True, slots=True)
class BoundPolicy:
    policy: Object
    binding: Object

    def version_for(self, review: Review) -> Kind | None:
        return matched_version(self.policy["spec"].get("matchConstraints"), review)

    @property
    def reinvocable(self) -> bool:
        return bool(self.policy["spec"]["reinvocationPolicy"] == "IfNeeded")


def matching_policies(review: Review, sources: Sources) -> Iterator[BoundPolicy]:
    """In the order of their bindings' names."""
    facts = CelVariables(review, sources)
    for binding in sorted(sources.all(BINDING), key=name_of) if review.operation in (CREATE, UPDATE) else ():
        policy = sources.find(POLICY, binding["spec"]["policyName"])
        if policy is not None and policies.applies(policy, binding["spec"], facts):
            yield BoundPolicy(policy, binding)


def mutate(bound: BoundPolicy, review: Review, sources: Sources) -> None:
    """Changes review.obj. Invalid for a failure, unless the policy ignores it."""
    spec, facts = bound.policy["spec"], CelVariables(review, sources)
    with _failure_policy(bound, review):
        for params in policies.parameters_of(spec, bound.binding["spec"], facts):
            budget = CostBudget()
            for mutation in spec["mutations"] if match_conditions_hold(spec, facts, budget, params=params) else ():
                values = {**facts.values(), "params": params}
                values["variables"] = policies.variables_of(spec, values, budget)
                with _failure_policy(bound, review):
                    result = compile_program(_expression(mutation)).evaluate(values, budget)
                    replace_object(review, _patched(review, mutation["patchType"], result))


def _expression(mutation: Object) -> str:
    return str((mutation.get("jsonPatch") or mutation["applyConfiguration"])["expression"])


def _patched(review: Review, patch_type: str, result: Any) -> Any:
    kind, obj = review.kind, review.current
    if patch_type == "JSONPatch":
        try:
            new = patch.apply(obj, result, "json")
        except patch.FailedPatchTest:
            return obj
        except StatusError as error:
            raise ValueError(error.message) from None
    elif type(result) is dict:
        new = field_sets.merge(kind.model.struct if kind.model else struct_of(kind.kind, kind.api_version), obj, result)
    else:
        raise ValueError("the expression of an applyConfiguration must return an Object")
    if not kind.custom and (unknown := strict_fields.unknown_fields(new)):
        raise ValueError(f'unknown field "{unknown[0]}"')
    return new


@contextmanager
def _failure_policy(bound: BoundPolicy, review: Review) -> Iterator[None]:
    try:
        yield
    except (CelError, BudgetExceeded, ValueError) as error:
        if bound.policy["spec"]["failurePolicy"] == "Fail":
            why = str(error) or policies.OVER_BUDGET
            text = f"policy '{name_of(bound.policy)}' with binding '{name_of(bound.binding)}' denied request: {why}"
            refusal = review.forbidden(text)
            raise StatusError("Invalid", refusal.message, {**refusal.details, "causes": [{"message": text}]}) from None
