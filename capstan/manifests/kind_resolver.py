"""The kinds of a file's objects, also of those that a CustomResourceDefinition in the same file defines.

Nothing is written if a kind is unknown; an object whose definition is in the file waits until the apiserver serves it.
"""

import asyncio
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from capstan.manifests.kinds import BUILT_IN, DEFINITION, KindTable, table_of
from cluster.api.kinds import Kind, may_be_custom
from cluster.api.meta import Object, name_of
from cluster.base.backoff import Backoff
from cluster.base.errors import UsageError
from cluster.client.client import Client

if TYPE_CHECKING:
    from capstan.manifests.manifests import Document

ESTABLISHING = 5.0
"""Timeout, in seconds, for a definition to become Established."""
PAUSE, LONGEST = 0.02, 0.25
"""Shortest and longest pause, in seconds, between two polls."""


class KindResolver:
    """`table`: the kinds that are served. `coming`: kinds that the file defines, by kind and apiVersion, each with the
    name of its definition."""

    def __init__(self, client: Client, table: KindTable, coming: Mapping[tuple[str, str], tuple[str, Kind]]) -> None:
        self._client = client
        self._table = table
        self._coming = dict(coming)

    @classmethod
    async def load(cls, client: Client, documents: Sequence[Document]) -> KindResolver:
        """UsageError, with its place, for the first object whose kind is not defined."""
        custom = [document for document in documents if may_be_custom(document.object)]
        if not custom:
            return cls(client, BUILT_IN, {})
        result = cls(client, table_of((await client.list(DEFINITION))["items"]), defined_in(documents))
        for document in custom:
            try:
                result.expected(document.object)
            except UsageError as error:
                place = document.place_of(error.place or "kind")
                raise UsageError(str(error.args[0]), place=place, remedy=error.remedy) from None
        return result

    def expected(self, obj: Object) -> Kind:
        """The kind of an object, also before its definition is applied. UsageError for an unknown one."""
        found = self._coming.get(_place(obj))
        return self._table.kind_of_object(obj) if found is None else found[1]

    async def kind(self, obj: Object) -> Kind:
        """The kind of an object, as soon as it is served. UsageError if that does not happen in time."""
        found = self._coming.get(_place(obj))
        if found is not None:
            self._table = await self._served(obj, found[0])
            del self._coming[_place(obj)]
        return self._table.kind_of_object(obj)

    async def _served(self, obj: Object, name: str) -> KindTable:
        """The kinds, once the definition is Established: then the apiserver that answered serves it."""
        loop, delays = asyncio.get_running_loop(), Backoff(PAUSE, LONGEST, factor=1.5).delays()
        end = loop.time() + ESTABLISHING
        while True:
            definitions = (await self._client.list(DEFINITION))["items"]
            table = table_of(definitions)
            try:
                table.kind_of_object(obj)
                return table
            except UsageError as error:
                definition = next((each for each in definitions if name_of(each) == name), None)
                why = _why(name, definition)
                if why or loop.time() > end:
                    why = why or f"its definition {name} is not Established after {ESTABLISHING:g} s"
                    raise UsageError(f"{error.args[0]}: {why}", remedy=_remedy(name, definition), status=1) from None
            await asyncio.sleep(next(delays))


def definitions_first(documents: Sequence[Document]) -> list[Document]:
    """The documents in their order, but definitions that come after an object of their kind first."""
    coming, late, seen = defined_in(documents), set[str](), set[str]()
    for document in documents:
        if document.object["kind"] == DEFINITION:
            seen.add(document.object["metadata"].get("name", ""))
        found = coming.get(_place(document.object))
        if found is not None and found[0] not in seen:
            late.add(found[0])
    return sorted(
        documents, key=lambda each: not (_is_definition(each) and each.object["metadata"].get("name") in late)
    )


def definitions_last(documents: Sequence[Document]) -> list[Document]:
    """The documents in their order, but definitions last: deleting one deletes its objects."""
    return sorted(documents, key=_is_definition)


def _is_definition(document: Document) -> bool:
    return bool(document.object["kind"] == DEFINITION)


def defined_in(documents: Sequence[Document]) -> dict[tuple[str, str], tuple[str, Kind]]:
    """The kinds that these documents define: (kind, apiVersion) -> (name of the definition, kind)."""
    found = {}
    for document in documents:
        if _is_definition(document):
            for kind in _kinds(document.object):
                found[kind.kind, kind.api_version] = (kind.group_resource, kind)
    return found


def _kinds(definition: Object) -> list[Kind]:
    """None for a malformed definition: the apiserver reports what is wrong with it."""
    try:
        spec = definition["spec"]
        names, namespaced = spec["names"], spec["scope"] == "Namespaced"
        singular = names.get("singular") or names["kind"].lower()
        return [
            Kind(
                str(names["kind"]),
                str(spec["group"]),
                str(version["name"]),
                str(names["plural"]),
                str(singular),
                namespaced=namespaced,
                custom=True,
            )
            for version in spec["versions"]
            if version["served"]
        ]
    except KeyError, TypeError, AttributeError:
        return []


def _place(obj: Mapping[str, Any]) -> tuple[str, str]:
    return str(obj.get("kind")), str(obj.get("apiVersion"))


def _why(name: str, definition: Object | None) -> str:
    """Why the definition will not be served, "" if it still may be."""
    if definition is None:
        return f"there is no {DEFINITION} {name}"
    conditions = (definition.get("status") or {}).get("conditions") or ()
    refused = next((c for c in conditions if (c["type"], c["status"]) == ("NamesAccepted", "False")), None)
    return f"the names of its definition {name} are not accepted: {refused.get('message', '')}" if refused else ""


def _remedy(name: str, definition: Object | None) -> str:
    return f"apply its {DEFINITION} first" if definition is None else f"see `describe crd {name}`"
