"""Which requests a policy or a webhook applies to: rules, selectors, and match conditions in CEL.

Source: admissionregistration.k8s.io/v1, MatchResources and RuleWithOperations.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from cluster.api.kind import Kind
from cluster.api.meta import Object, labels_of
from cluster.api.selectors import from_label_selector
from cluster.apiserver.admission.cel import BudgetExceeded, CelError, CostBudget, compile_program
from cluster.apiserver.admission.review import CONNECT, Review, Sources, maps

EXEMPT = (
    *("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "MutatingAdmissionPolicy"),
    *("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration", "MutatingAdmissionPolicyBinding"),
)
"""Policies and webhooks do not apply to their own kinds: a wrong one could never be removed."""


class CelVariables:
    """The variables of a request's expressions, each made once."""

    def __init__(self, review: Review, sources: Sources) -> None:
        self.review = review
        self.sources = sources
        self._made: dict[str, Any] = {}

    def values(self) -> dict[str, Any]:
        """Returns object, oldObject, request, namespaceObject and authorizer."""
        review = self.review
        if not self._made:
            self._made = {
                "oldObject": review.old,
                "request": admission_request(review),
                "namespaceObject": self.namespace(),
                "authorizer": self._authorizer(),
            }
        # The object changes on its way through the plugins and webhooks.
        return {**self._made, "object": review.obj}

    def in_version(self, kind: Kind | None) -> CelVariables:
        review = self.review.in_version(kind)
        return self if review is self.review else CelVariables(review, self.sources)

    def _authorizer(self) -> Any:
        from cluster.apiserver.admission.cel_language.values import Opaque

        review = self.review
        asking = {"allows": self.sources.is_allowed, "user": review.user}
        target = {"group": review.kind.group, "resource": review.kind.plural, "subresource": review.subresource}
        own = Opaque("ResourceCheck", {**asking, **target, "namespace": review.namespace, "name": review.name})
        return Opaque("Authorizer", {**asking, "fields": {"requestResource": own}})

    def namespace(self) -> Object | None:
        if self.review.kind.key == "Namespace":
            return self.review.current
        return self.sources.find("Namespace", self.review.namespace) if self.review.namespace else None


def admission_request(review: Review) -> Object:
    """AdmissionRequest without the objects (admission.k8s.io/v1)."""
    kind = review.kind
    user = {"username": review.user.name, "groups": list(review.user.groups)}
    resource = {"group": kind.group, "version": kind.version, "resource": kind.plural}
    as_kind = {"group": kind.group, "version": kind.version, "kind": kind.kind}
    if review.operation == CONNECT and review.obj is not None:
        as_kind["kind"] = review.obj["kind"]
    requested = review.request_kind or kind
    origin = {"group": requested.group, "version": requested.version}
    found: Object = {
        "kind": as_kind,
        "resource": resource,
        "requestKind": as_kind | origin,
        "requestResource": resource | origin,
        "name": review.name,
        "operation": review.operation,
        "userInfo": user,
        "dryRun": review.dry_run,
        "options": review.options or None,
    }
    if review.subresource:
        found |= {"subResource": review.subresource, "requestSubResource": review.subresource}
    if review.namespace:
        found["namespace"] = review.namespace
    return found


def matches(constraints: Object | None, facts: CelVariables, *, rules: str = "resourceRules") -> bool:
    """Whether MatchResources match the request; without constraints they do. `rules`: the field that has the rules,
    "rules" in a webhook."""
    review, constraints = facts.review, constraints or {}
    if review.kind.key in EXEMPT:
        return False
    if matched_version(constraints, review, "excludeResourceRules"):
        return False
    if not matched_version(constraints, review, rules) and (constraints.get(rules) or rules == "rules"):
        return False
    return _selected(constraints.get("objectSelector"), (review.obj, review.old)) and _in_namespace(
        constraints.get("namespaceSelector"), facts
    )


def matched_version(constraints: Object | None, review: Review, rules: str = "resourceRules") -> Kind | None:
    """Returns the request's own version if a rule matches it. Else, unless matchPolicy is Exact, it returns the first
    other version of the kind that a rule matches."""
    constraints, requested = constraints or {}, review.request_kind or review.kind
    listed = maps(constraints.get(rules))
    if any(_rule(rule, review, requested) for rule in listed):
        return requested
    if review.versions is None or constraints.get("matchPolicy") == "Exact":
        return None
    kinds = review.versions.kinds.values()
    others = [kind for kind in kinds if {"status": kind.status, "scale": kind.scale}.get(review.subresource, True)]
    return next((kind for rule in listed for kind in others if _rule(rule, review, kind)), None)


def _rule(rule: Object, review: Review, kind: Kind) -> bool:
    names = rule.get("resourceNames") or ()
    return (
        _has(rule.get("operations"), review.operation)
        and _has(rule.get("apiGroups"), kind.group)
        and _has(rule.get("apiVersions"), kind.version)
        and rule.get("scope", "*") in ("*", "Namespaced" if kind.namespaced else "Cluster")
        and (not names or review.name in names)
        and any(_resource(str(each), review) for each in rule.get("resources") or ())
    )


def _has(values: Iterable[Any] | None, value: str) -> bool:
    found = [*(values or ())]
    return "*" in found or value in found


def _resource(pattern: str, review: Review) -> bool:
    """ "pods", "pods/status", "pods/*", "*", "*/status", "*/*"."""
    resource, slash, sub = pattern.partition("/")
    if resource not in ("*", review.kind.plural):
        return False
    return sub in ("*", review.subresource) if slash else not review.subresource


def _selected(selector: Object | None, objects: Iterable[Object | None]) -> bool:
    """Whether the object is selected, as it was or as it will be."""
    if not selector:
        return True
    wanted = from_label_selector(selector)
    return any(obj is not None and "metadata" in obj and wanted.matches(labels_of(obj)) for obj in objects)


def _in_namespace(selector: Object | None, facts: CelVariables) -> bool:
    """Objects without a namespace match; a Namespace is matched by its own labels."""
    if not selector:
        return True
    review = facts.review
    if not review.namespace and review.kind.key != "Namespace":
        return True
    namespace = facts.namespace()
    return from_label_selector(selector).matches(labels_of(namespace) if namespace is not None else {})


def match_conditions_hold(holder: Mapping[str, Any], facts: CelVariables, budget: CostBudget, **values: Any) -> bool:
    """Whether all matchConditions hold. One that is false decides; otherwise CelError for those that cannot be
    evaluated."""
    wrong: list[str] = []
    for each in maps(holder.get("matchConditions")):
        try:
            if compile_program(each.get("expression", "")).evaluate({**facts.values(), **values}, budget) is not True:
                return False
        except (CelError, BudgetExceeded) as error:
            wrong.append(f"expression '{each.get('expression')}' resulted in error: {_text(error)}")
    if wrong:
        raise CelError(wrong[0] if len(wrong) == 1 else f"[{', '.join(wrong)}]")
    return True


def _text(error: Exception) -> str:
    return str(error) or "the limit of its cost was reached"
