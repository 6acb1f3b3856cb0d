"""Which permissions of a role go beyond those that a user has, and may therefore not be granted.

Source: Kubernetes, "Privilege escalation prevention and bootstrapping"; messages as in its registry/rbac.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import product

from cluster.apiserver.auth.attributes import ANY, PolicyRule, UserInfo


def split_rule(rule: PolicyRule) -> Iterator[PolicyRule]:
    """The rule as rules of one verb, group, resource and name, or one verb and path, each."""
    for verb, group, resource in product(rule.verbs, rule.groups, rule.resources):
        if rule.names:
            for name in rule.names:
                yield PolicyRule((verb,), (group,), (resource,), names=(name,))
        else:
            yield PolicyRule((verb,), (group,), (resource,))
    for verb, path in product(rule.verbs, rule.paths):
        yield PolicyRule((verb,), paths=(path,))


def uncovered_rules(owned: Sequence[PolicyRule], wanted: Iterable[PolicyRule]) -> list[PolicyRule]:
    """The parts of `wanted` that no rule of `owned` covers."""
    parts = [part for rule in wanted if rule not in owned for part in split_rule(rule)]
    return [part for part in dict.fromkeys(parts) if not any(_covers(rule, part) for rule in owned)]


def _covers(owner: PolicyRule, part: PolicyRule) -> bool:
    """`part`: as `split_rule` makes them."""
    if not _has(owner.verbs, part.verbs[0]):
        return False
    if part.paths:
        return any(_path_covers(path, part.paths[0]) for path in owner.paths)
    resource = part.resources[0]
    _, slash, sub = resource.partition("/")
    known = _has(owner.resources, resource) or bool(slash and f"*/{sub}" in owner.resources)
    if not known or not _has(owner.groups, part.groups[0]):
        return False
    return not owner.names or bool(part.names and part.names[0] in owner.names)


def _has(words: Sequence[str], word: str) -> bool:
    return ANY in words or word in words


def _path_covers(owner: str, path: str) -> bool:
    return owner == path or (owner.endswith(ANY) and path.startswith(owner[:-1]))


def compact(rules: Iterable[PolicyRule]) -> list[PolicyRule]:
    """Merge rules that differ only in their verbs."""
    verbs: dict[PolicyRule, list[str]] = {}
    for rule in rules:
        alike = PolicyRule((), rule.groups, rule.resources, rule.paths, rule.names)
        verbs.setdefault(alike, []).extend(rule.verbs)
    return [PolicyRule(tuple(v), r.groups, r.resources, r.paths, r.names) for r, v in verbs.items()]


def format_rule(rule: PolicyRule) -> str:
    """As Kubernetes prints one: {APIGroups:[""], Resources:["pods"], Verbs:["get"]}."""
    fields = {
        "APIGroups": rule.groups,
        "Resources": rule.resources,
        "NonResourceURLs": rule.paths,
        "ResourceNames": rule.names,
        "Verbs": rule.verbs,
    }
    return "{" + ", ".join(f"{name}:{quoted(words)}" for name, words in fields.items() if words) + "}"


def quoted(words: Iterable[str]) -> str:
    return "[" + " ".join(f'"{word}"' for word in words) + "]"


def escalation_message(user: UserInfo, missing: Sequence[PolicyRule]) -> str:
    lines = sorted({format_rule(rule) for rule in compact(missing)})
    grantor = f'user "{user.name}" (groups={quoted(user.groups)})'
    return f"{grantor} is attempting to grant RBAC permissions not currently held:\n" + "\n".join(lines)
