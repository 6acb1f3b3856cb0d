"""The CustomResourceDefinitions of a hub and of its members."""

from __future__ import annotations

from cluster.api._federation import names
from cluster.api.meta import Object


def of_hub() -> list[Object]:
    return [_definition(key) for key in names.API_VERSIONS]


def of_member() -> list[Object]:
    return [_definition(key) for key in (names.SERVICE_EXPORT, names.SERVICE_IMPORT)]


def _definition(key: str) -> Object:
    kind, _, group = key.partition(".")
    plural = f"{kind[:-1]}ies".lower() if kind.endswith("y") else f"{kind}s".lower()
    version = {
        "name": names.API_VERSIONS[key].partition("/")[2],
        "served": True,
        "storage": True,
        "subresources": {"status": {}},
        "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}},
    }
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{group}"},
        "spec": {
            "group": group,
            "names": {"kind": kind, "plural": plural, "singular": kind.lower()},
            "scope": "Cluster" if kind.startswith("Cluster") else "Namespaced",
            "versions": [version],
        },
    }
