"""RBAC privilege escalation: users grant only permissions that they have, unless they may `escalate` or `bind`.

Source: Kubernetes, "Privilege escalation prevention and
bootstrapping" (pkg/registry/rbac: policybased).
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from cluster.api.kinds import KINDS
from cluster.apiserver import errors
from cluster.apiserver.admission.review import CREATE, UPDATE, Plugin, Review, Sources
from cluster.apiserver.auth.attributes import EVERYTHING, MANAGER, MASTERS, Attributes, PolicyRule, UserInfo
from cluster.apiserver.auth.escalation import escalation_message, uncovered_rules
from cluster.apiserver.auth.rbac import GROUP, rules_of

IsAllowed = Callable[[UserInfo, Attributes], bool]
Rules = Callable[[UserInfo, str], Sequence[PolicyRule]]


@dataclass(frozen=True, slots=True)
class EscalationCheck:
    """`is_allowed(user, attributes)`: by any authorizer. `rules(user, namespace)`: the user's RBAC rules there."""

    is_allowed: IsAllowed
    rules: Rules

    def plugin(self) -> Plugin:
        kinds = ("Role", "ClusterRole", "RoleBinding", "ClusterRoleBinding")
        return Plugin("RoleGrants", {CREATE: kinds, UPDATE: kinds}, validate=self.check)

    def check(self, review: Review, sources: Sources) -> None:
        if MASTERS in review.user.groups or review.user.name == MANAGER:
            return
        if review.kind.kind in ("Role", "ClusterRole"):
            self._role(review, sources)
        else:
            self._binding(review, sources)

    def _role(self, review: Review, sources: Sources) -> None:
        new, old = review.current, review.old
        if old is not None and all(old.get(part) == new.get(part) for part in ("rules", "aggregationRule")):
            return
        if self._allowed(review, "escalate", review.kind.plural, review.name):
            return
        self._require_permissions(review, rules_of(new))
        selectors = (new.get("aggregationRule") or {}).get("clusterRoleSelectors")
        if selectors and (old or {}).get("aggregationRule") != new.get("aggregationRule"):
            if uncovered_rules(self.rules(review.user, ""), EVERYTHING):
                raise review.forbidden("must have cluster-admin privileges to use the aggregationRule")

    def _binding(self, review: Review, sources: Sources) -> None:
        new, old = review.current, review.old
        if old is not None and all(old.get(part) == new.get(part) for part in ("roleRef", "subjects")):
            return
        ref = new.get("roleRef") or {}
        name, plural = str(ref.get("name") or ""), "roles" if ref.get("kind") == "Role" else "clusterroles"
        if self._allowed(review, "bind", plural, name):
            return
        place = f"{review.namespace}/{name}" if plural == "roles" else name
        role = sources.find(str(ref.get("kind") or ""), place)
        if role is None:
            raise errors.not_found(KINDS[str(ref["kind"])], name)
        self._require_permissions(review, rules_of(role))

    def _require_permissions(self, review: Review, wanted: Sequence[PolicyRule]) -> None:
        missing = uncovered_rules(self.rules(review.user, review.namespace), wanted)
        if missing:
            raise review.forbidden(escalation_message(review.user, missing))

    def _allowed(self, review: Review, verb: str, plural: str, name: str) -> bool:
        return self.is_allowed(review.user, Attributes(verb, GROUP, plural, namespace=review.namespace, name=name))
