"""Reads an aggregated server's list of resources, and adds it to the apiserver's discovery documents."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from cluster.api.apiextensions.custom_kinds import version_order
from cluster.api.meta import Object
from cluster.apiserver.outbound.backends import CallFailed


@dataclass(frozen=True, slots=True)
class RemoteApi:
    """A forwarded group version. `resources` is None while its server is unavailable."""

    group: str
    version: str
    group_priority: int
    version_priority: int
    resources: Sequence[Object] | None

    def entry(self) -> Object:
        """Returns its APIVersionDiscovery. Clients warn of a stale one, and go on with the other groups."""
        if self.resources is None:
            return {"version": self.version, "freshness": "Stale"}
        return {"version": self.version, "resources": list(self.resources), "freshness": "Current"}


def in_order(apis: Sequence[RemoteApi]) -> list[RemoteApi]:
    """Sorts groups by the highest priority among their APIServices, and the versions of a group by their own."""
    ranks: dict[str, int] = {}
    for api in apis:
        ranks[api.group] = max(api.group_priority, ranks.get(api.group, 0))
    return sorted(apis, key=lambda a: (-ranks[a.group], a.group, -a.version_priority, version_order(a.version)))


def read_resources(document: Any, group: str, version: str) -> list[Object]:
    """Returns the rows of an APIResourceList in the aggregated form. Raises CallFailed.

    Each value is checked, since one of a wrong type would keep clients from decoding the document of all groups."""
    found: dict[str, Object] = {}
    for row in sorted(_field(document, "resources", list), key=lambda row: str(_field(row, "name", str))):
        name, _, subresource = _field(row, "name", str).partition("/")
        kind = {"group": _field(row, "group", str) or group, "version": _field(row, "version", str) or version}
        common = {"responseKind": {**kind, "kind": _field(row, "kind", str)}, "verbs": _words(row, "verbs")}
        scope = "Namespaced" if _field(row, "namespaced", bool) else "Cluster"
        # custom.metrics.k8s.io has subresources without a resource, whose kind is then empty.
        bare = {"responseKind": dict.fromkeys(("group", "version", "kind"), ""), "singularResource": "", "verbs": []}
        entry = found.setdefault(name, {"resource": name, "scope": scope, **bare})
        if subresource:
            entry.setdefault("subresources", []).append({"subresource": subresource, **common})
        else:
            entry |= {**common, "singularResource": _field(row, "singularName", str)}
            entry |= {key: words for key in ("shortNames", "categories") if (words := _words(row, key))}
    return list(found.values())


def _field(holder: Any, name: str, form: type) -> Any:
    if not isinstance(holder, dict) or not isinstance(holder.get(name), (form, type(None))):
        raise _malformed(name)
    return holder.get(name) or form()


def _words(holder: Any, name: str) -> list[str]:
    words: list[str] = _field(holder, name, list)
    if any(type(word) is not str for word in words):
        raise _malformed(name)
    return words


def _malformed(field: str) -> CallFailed:
    return CallFailed("malformed", f"the response is no APIResourceList: its field {field} cannot be read")
