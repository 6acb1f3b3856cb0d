"""Users, the attributes of a request that authorization decides about, and rules as RBAC has them.

Source: Kubernetes, "Authorization Overview" and "Using RBAC Authorization".
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple, Protocol

AUTHENTICATED, UNAUTHENTICATED = "system:authenticated", "system:unauthenticated"
MASTERS = "system:masters"
SERVICE_ACCOUNTS = "system:serviceaccounts"
ACCOUNT = "system:serviceaccount:"
"""Prefix of the users of ServiceAccounts: system:serviceaccount:NAMESPACE:NAME."""
NODE, NODES = "system:node:", "system:nodes"
MANAGER = "system:kube-controller-manager"
"""It may impersonate the account of each of its controllers, so their limits do not apply to it."""


@dataclass(frozen=True, slots=True)
class UserInfo:
    """A user. Each is in one of the groups system:authenticated and system:unauthenticated."""

    name: str
    groups: tuple[str, ...] = ()
    uid: str = ""
    extra: tuple[tuple[str, tuple[str, ...]], ...] = ()
    """userInfo.extra: for example the pod that a token is bound to."""


ANONYMOUS = UserInfo("system:anonymous", (UNAUTHENTICATED,))


def service_account_user(
    namespace: str, name: str, uid: str = "", extra: tuple[tuple[str, tuple[str, ...]], ...] = ()
) -> UserInfo:
    """A ServiceAccount as a user."""
    groups = (SERVICE_ACCOUNTS, f"{SERVICE_ACCOUNTS}:{namespace}", AUTHENTICATED)
    return UserInfo(f"{ACCOUNT}{namespace}:{name}", groups, uid, extra)


class Attributes(NamedTuple):
    """What a request does: `verb` as RBAC names it ("get", "list", "watch", "create", "update", "patch", "delete",
    "deletecollection"); a resource, or `path` of a document. A named tuple, for there is one per request."""

    verb: str
    group: str = ""
    resource: str = ""
    subresource: str = ""
    namespace: str = ""
    name: str = ""
    path: str = ""
    node: str = ""
    """Of a list or watch: the only node whose pods it selects."""


ANY = "*"


@dataclass(frozen=True, slots=True)
class PolicyRule:
    """A permission: verbs on resources ("pods", "pods/log", "*", "*/scale") of API groups, limited to `names` if there
    are any; or on paths, where "*" at the end matches any rest."""

    verbs: tuple[str, ...]
    groups: tuple[str, ...] = ()
    resources: tuple[str, ...] = ()
    paths: tuple[str, ...] = ()
    names: tuple[str, ...] = ()

    def allows(self, attributes: Attributes) -> bool:
        if ANY not in self.verbs and attributes.verb not in self.verbs:
            return False
        if attributes.path:
            path = attributes.path.rstrip("/") or "/"
            return any(path.startswith(p[:-1]) if p.endswith(ANY) else path == p for p in self.paths)
        if ANY not in self.groups and attributes.group not in self.groups:
            return False
        return (not self.names or attributes.name in self.names) and self._has(
            attributes.resource, attributes.subresource
        )

    def _has(self, resource: str, subresource: str) -> bool:
        resources = self.resources
        if ANY in resources:
            return True
        if not subresource:
            return resource in resources
        return f"{resource}/{subresource}" in resources or f"*/{subresource}" in resources


class Authorizer(Protocol):
    def allows(self, user: UserInfo, attributes: Attributes) -> bool:
        """False: the authorizer has no opinion."""

    def rules(self, user: UserInfo, namespace: str = "") -> Sequence[PolicyRule]:
        """The user's permissions, cluster-wide and in that namespace."""

    def explain(self, user: UserInfo, attributes: Attributes) -> str:
        """Why it allows the request, or why it cannot tell; "" for neither."""


@dataclass(frozen=True, slots=True)
class GroupAuthorizer:
    """Rules for the users of a group, or for all users ("")."""

    group: str
    granted: tuple[PolicyRule, ...]

    def allows(self, user: UserInfo, attributes: Attributes) -> bool:
        if self.group and self.group not in user.groups:
            return False
        for rule in self.granted:
            if rule.allows(attributes):
                return True
        return False

    def rules(self, user: UserInfo, namespace: str = "") -> Sequence[PolicyRule]:
        return self.granted if not self.group or self.group in user.groups else ()

    def explain(self, user: UserInfo, attributes: Attributes) -> str:
        return ""


EVERYTHING = (PolicyRule((ANY,), (ANY,), (ANY,)), PolicyRule((ANY,), paths=(ANY,)))
SUPERUSERS = GroupAuthorizer(MASTERS, EVERYTHING)
"""May do everything, whatever the roles are: administrators cannot lock themselves out."""
