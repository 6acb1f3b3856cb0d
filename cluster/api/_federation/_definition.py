"""Builds the CustomResourceDefinition of one of the federation's kinds."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from cluster.api._federation.names import API_VERSIONS, BUILT_IN
from cluster.api.apiextensions._schema_parts import _ruled
from cluster.api.meta import Object


def definition(
    key: str,
    schema: Object,
    columns: Mapping[str, str] | None = None,
    short: str = "",
    older: Sequence[str] = (),
    *,
    wide: Mapping[str, str] | None = None,
) -> Object:
    """Returns the definition of the kind `key`.

    `columns` maps the titles of printer columns to JSON paths, and `wide` those that `-o wide` adds. `older` are
    versions with the same schema."""
    kind, _, group = key.partition(".")
    stored = API_VERSIONS[key].partition("/")[2]
    plural = f"{kind[:-1]}ies".lower() if kind.endswith("y") else f"{kind}s".lower()
    shown = [{"name": name, "type": "string", "jsonPath": path} for name, path in (columns or {}).items()]
    version = {
        "served": True,
        "schema": {"openAPIV3Schema": schema},
        "additionalPrinterColumns": [
            *shown,
            {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"},
            *({"name": name, "type": "string", "jsonPath": path, "priority": 1} for name, path in (wide or {}).items()),
        ],
        **({"subresources": {"status": {}}} if "status" in schema["properties"] else {}),
    }
    names = {"kind": kind, "listKind": f"{kind}List", "plural": plural, "singular": kind.lower()}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{group}", "annotations": {BUILT_IN: "true"}},
        "spec": {
            "group": group,
            "names": {**names, "shortNames": [short]} if short else names,
            "scope": "Cluster" if kind.startswith("Cluster") else "Namespaced",
            "versions": [{**version, "name": name, "storage": name == stored} for name in (stored, *older)],
        },
    }


def condition_column(type: str) -> str:
    return f'.status.conditions[?(@.type=="{type}")].status'


def not_acted_on(type: str, instead: str) -> Object:
    """Returns the schema of a field of Karmada's that no controller here reads, and that is therefore refused."""
    any_value = {"x-kubernetes-preserve-unknown-fields": True}
    inner: dict[str, Object] = {"object": any_value, "array": {"items": {"type": "object", **any_value}}}
    return _ruled({"type": type, **inner.get(type, {})}, {f"Capstan does not act on this field; {instead}": "false"})
