"""The RBAC authorizer: what Roles, ClusterRoles and their bindings allow, answered from the watch cache.

Rules are indexed by subject whenever one of the four kinds has changed, and answers are cached until then.
Source: Kubernetes, "Using RBAC Authorization".
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from cluster.apiserver.auth.attributes import ACCOUNT, Attributes, PolicyRule, UserInfo

Object = dict[str, Any]
GROUP = "rbac.authorization.k8s.io"
KINDS = ("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding")
MAX_CACHED_ANSWERS = 20_000


class Stored(Protocol):
    @property
    def obj(self) -> Object: ...


class ObjectSource(Protocol):
    """The watch cache."""

    def objects(self, kind: str) -> Iterable[Any]: ...

    def version(self, kind: str) -> int:
        """Changes with every change of the kind."""
        ...


@dataclass(frozen=True, slots=True)
class BindingGrant:
    """The permissions that one binding gives one subject. `namespace`: where, "" for everywhere. `missing`: the role,
    if it does not exist."""

    binding: str
    role: str
    subject: str
    namespace: str
    rules: tuple[PolicyRule, ...]
    missing: str = ""


@dataclass(slots=True)
class _Index:
    versions: tuple[int, ...]
    everywhere: dict[str, list[BindingGrant]] = field(default_factory=dict)
    """By subject: "u:jane", "g:developers"."""
    within: dict[str, dict[str, list[BindingGrant]]] = field(default_factory=dict)
    """By namespace, then by subject."""
    answers: dict[tuple[str, tuple[str, ...], Attributes], bool] = field(default_factory=dict)


class RbacAuthorizer:
    def __init__(self, source: ObjectSource) -> None:
        self._source = source
        self._index = _Index(())

    def allows(self, user: UserInfo, attributes: Attributes) -> bool:
        index = self._fresh()
        key = (user.name, user.groups, attributes)
        known = index.answers.get(key)
        if known is None:
            known = any(
                rule.allows(attributes) for bound in _of(index, user, attributes.namespace) for rule in bound.rules
            )
            if len(index.answers) >= MAX_CACHED_ANSWERS:
                index.answers.clear()
            index.answers[key] = known
        return known

    def rules(self, user: UserInfo, namespace: str = "") -> Sequence[PolicyRule]:
        return [rule for bound in _of(self._fresh(), user, namespace) for rule in bound.rules]

    def explain(self, user: UserInfo, attributes: Attributes) -> str:
        missing = []
        for bound in _of(self._fresh(), user, attributes.namespace):
            if any(rule.allows(attributes) for rule in bound.rules):
                return f"RBAC: allowed by {bound.binding} of {bound.role} to {bound.subject}"
            if bound.missing:
                missing.append(bound.missing)
        return f"RBAC: {', '.join(dict.fromkeys(missing))}" if missing else ""

    def role(self, kind: str, name: str, namespace: str = "") -> tuple[PolicyRule, ...] | None:
        """The rules of a role; None if it does not exist."""
        for stored in self._source.objects(kind):
            meta = stored.obj["metadata"]
            if meta["name"] == name and (kind == "ClusterRole" or meta.get("namespace") == namespace):
                return rules_of(stored.obj)
        return None

    def _fresh(self) -> _Index:
        versions = tuple(map(self._source.version, KINDS))
        if versions != self._index.versions:
            self._index = _indexed(self._source, versions)
        return self._index


def _of(index: _Index, user: UserInfo, namespace: str) -> Iterator[BindingGrant]:
    subjects = (f"u:{user.name}", *(f"g:{group}" for group in user.groups))
    tables: list[Mapping[str, list[BindingGrant]]] = [index.everywhere]
    if namespace and namespace in index.within:
        tables.append(index.within[namespace])
    for table in tables:
        for subject in subjects:
            yield from table.get(subject, ())


def _indexed(source: ObjectSource, versions: tuple[int, ...]) -> _Index:
    index = _Index(versions)
    roles: dict[tuple[str, str, str], tuple[PolicyRule, ...]] = {}
    for kind in ("ClusterRole", "Role"):
        for stored in source.objects(kind):
            meta = stored.obj["metadata"]
            roles[kind, meta.get("namespace") or "", meta["name"]] = rules_of(stored.obj)
    for kind in ("ClusterRoleBinding", "RoleBinding"):
        # Sorted, so that messages about several bindings are the same on every apiserver.
        for stored in sorted(source.objects(kind), key=lambda stored: str(stored.obj["metadata"]["name"])):
            namespace = stored.obj["metadata"].get("namespace") or ""
            table = index.within.setdefault(namespace, {}) if kind == "RoleBinding" else index.everywhere
            for subject, bound in _bounds(kind, stored.obj, roles):
                table.setdefault(subject, []).append(bound)
    return index


def _bounds(
    kind: str, binding: Object, roles: Mapping[tuple[str, str, str], tuple[PolicyRule, ...]]
) -> Iterator[tuple[str, BindingGrant]]:
    meta, ref = binding["metadata"], binding.get("roleRef") or {}
    namespace, name = meta.get("namespace") or "", str(ref.get("name") or "")
    role_kind = str(ref.get("kind") or "")
    found = roles.get((role_kind, namespace if role_kind == "Role" else "", name))
    missing = "" if found is not None else f'{role_kind.lower()}.{GROUP} "{name}" not found'
    place = f"{meta['name']}/{namespace}" if namespace else meta["name"]
    for subject in binding.get("subjects") or ():
        key, shown = subject_key(subject, namespace)
        if key:
            what = (f'{kind} "{place}"', f'{role_kind} "{name}"', shown, namespace)
            yield key, BindingGrant(*what, found or (), missing)


def subject_key(subject: Mapping[str, Any], namespace: str) -> tuple[str, str]:
    """(key in the index, name in messages); ("", "") for an invalid subject. A ServiceAccount without a namespace is in
    the namespace of its RoleBinding."""
    kind, name = subject.get("kind"), str(subject.get("name") or "")
    if kind == "User":
        return f"u:{name}", f'User "{name}"'
    if kind == "Group":
        return f"g:{name}", f'Group "{name}"'
    place = subject.get("namespace") or namespace
    if kind == "ServiceAccount" and place:
        return f"u:{ACCOUNT}{place}:{name}", f'ServiceAccount "{name}/{place}"'
    return "", ""


def rules_of(role: Object) -> tuple[PolicyRule, ...]:
    """The rules of a Role or ClusterRole object."""
    return tuple(map(parse_rule, role.get("rules") or ()))


def parse_rule(given: Mapping[str, Any]) -> PolicyRule:
    def words(field: str) -> tuple[str, ...]:
        return tuple(given.get(field) or ())

    names = words("resourceNames")
    return PolicyRule(words("verbs"), words("apiGroups"), words("resources"), words("nonResourceURLs"), names)


def rule_to_object(rule: PolicyRule) -> Object:
    """The rule as a role has it."""
    fields = {
        "verbs": rule.verbs,
        "apiGroups": rule.groups,
        "resources": rule.resources,
        "resourceNames": rule.names,
        "nonResourceURLs": rule.paths,
    }
    return {name: list(words) for name, words in fields.items() if words or name == "verbs"}
