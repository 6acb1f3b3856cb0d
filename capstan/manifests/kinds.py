"""The kinds that arguments and objects name: built-in kinds, custom resources, and categories.

The custom resources of a cluster are read only for a word that names no built-in kind.

    pods   po   Pod   deployments.apps   deployments.v1.apps   widgets.example.com   widget.v1beta1.example.com   all
"""

import difflib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from capstan.execution.conditions.kinds import custom_kinds
from cluster.api.kinds import KINDS, Kind, index_by_name, kind_for_object, lookup, may_be_custom
from cluster.api.meta import Object
from cluster.base.errors import UsageError
from cluster.client.client import Client

DEFINITION = "CustomResourceDefinition"


@dataclass(frozen=True, slots=True)
class ResourceTarget:
    """One kind, and one name of it or "" for all."""

    kind: Kind
    name: str = ""


def api_kind(kind: Kind) -> str:
    """The name of a kind for the API client: "Pod", "Widget.example.com/v1"."""
    return f"{kind.key}/{kind.version}" if kind.custom else kind.key


def with_type_meta(kind: Kind, obj: Object) -> Object:
    """The object in the requested version; versions of a custom resource differ by their apiVersion only."""
    return {**obj, "apiVersion": kind.api_version, "kind": kind.kind} if kind.custom else obj


class KindTable:
    """The kinds of a cluster by their names. `custom`: custom resources, one for each served version, the preferred one
    first. A name means a built-in kind first (Kubernetes: the order of discovery)."""

    def __init__(self, custom: Sequence[Kind] = ()) -> None:
        self._kinds = (*KINDS.values(), *custom)
        preferred: dict[str, Kind] = {}
        for kind in self._kinds:
            preferred.setdefault(kind.group_resource, kind)
        self._words = index_by_name(preferred.values())
        self._exact: dict[str, Kind] = {}
        for kind in self._kinds:
            for word in (kind.plural, kind.singular, kind.kind.lower(), *kind.short_names):
                self._exact.setdefault(f"{word}.{kind.group}", kind)
                self._exact.setdefault(f"{word}.{kind.version}.{kind.group}", kind)
        self._categories: dict[str, list[Kind]] = {}
        for kind in preferred.values():
            for category in kind.categories:
                self._categories.setdefault(category, []).append(kind)

    def knows(self, word: str) -> bool:
        """Whether it is the name of a kind in this table."""
        return word.lower() in self._words or word.lower() in self._exact

    def kinds_for_word(self, word: str) -> list[Kind]:
        """The kind of that name, or all of a category. UsageError for an unknown name."""
        small = word.lower()
        if not self.knows(word) and small in self._categories:
            return list(self._categories[small])
        return [self._exact.get(small) or lookup(word, self._words)]

    def kind_of_object(self, obj: Mapping[str, Any]) -> Kind:
        """The kind of an object by its `kind` and `apiVersion`. UsageError for an unknown one."""
        name, version = obj.get("kind"), obj.get("apiVersion")
        for kind in self._kinds:
            if (kind.kind, kind.api_version) == (name, version):
                return kind
        if not isinstance(name, str) or not may_be_custom(obj):
            return kind_for_object(obj)
        group = str(version).rpartition("/")[0]
        versions = [kind.api_version for kind in self._kinds if (kind.kind, kind.group) == (name, group)]
        near = difflib.get_close_matches(name, [kind.kind for kind in self._kinds if kind.group == group], n=1)
        remedy = f"apply its {DEFINITION} first"
        if versions:
            remedy = f"use {' or '.join(versions)}"
        elif near:
            remedy = f"did you mean {near[0]!r}?"
        text = f'no matches for kind "{name}" in version "{version}"'
        raise UsageError(text, place="apiVersion" if versions else "kind", remedy=remedy)


BUILT_IN = KindTable()


def split(words: Sequence[str]) -> list[tuple[str, str]]:
    """Pairs of kind and name ("" for all) of `pods`, `pod NAME...`, `pod/NAME service/NAME`, `deploy,svc`, `all`.
    UsageError for a mixture."""
    if not words:
        raise UsageError("a kind is missing", remedy="for example: pods, deploy/web, svc NAME")
    if any("/" in word for word in words):
        result = []
        for word in words:
            kind, slash, name = word.partition("/")
            if not slash or not name:
                raise UsageError("KIND/NAME and KIND NAME cannot be mixed", place=word)
            result.append((kind, name))
        return result
    if "" in words[1:]:  # as an unset variable gives it; it must not mean all
        raise UsageError("a name is empty", place=words[0], remedy="give a name, or leave the argument out")
    return [(kind, name) for kind in words[0].split(",") for name in words[1:] or ("",)]


def targets(words: Sequence[str], table: KindTable = BUILT_IN) -> list[ResourceTarget]:
    """What the arguments of a command name, by a table of kinds. UsageError for an unknown kind."""
    return [ResourceTarget(kind, name) for word, name in split(words) for kind in table.kinds_for_word(word)]


async def resolve(client: Client, words: Sequence[str]) -> list[ResourceTarget]:
    """What the arguments of a command name on this cluster. UsageError for an unknown kind."""
    if all(BUILT_IN.knows(word) for word, _ in split(words)):
        return targets(words)
    return targets(words, await load_kind_table(client))


async def load_kind_table(client: Client) -> KindTable:
    """The kinds of this cluster."""
    return table_of((await client.list(DEFINITION))["items"])


def table_of(definitions: Sequence[Object]) -> KindTable:
    """The built-in kinds, and those that these definitions define."""
    return KindTable(custom_kinds(definitions))
