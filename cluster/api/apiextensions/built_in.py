"""Builds the CustomResourceDefinitions that Capstan's own controllers install."""

from collections.abc import Mapping, Sequence

from cluster.api.meta import Object


def definition(
    kind: str,
    group: str,
    versions: Sequence[str],
    schema: Object,
    *,
    namespaced: bool,
    metadata: Object,
    columns: Mapping[str, str],
    wide: Mapping[str, str] | None = None,
    short: str = "",
    category: str = "",
) -> Object:
    """Returns a definition whose versions share one schema. The first version is the stored one.

    `columns` maps the titles of printer columns to JSON paths, and `wide` those that `-o wide` adds."""
    version = {
        "served": True,
        "schema": {"openAPIV3Schema": schema},
        "additionalPrinterColumns": [
            *({"name": name, "type": "string", "jsonPath": path} for name, path in columns.items()),
            {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"},
            *({"name": name, "type": "string", "jsonPath": path, "priority": 1} for name, path in (wide or {}).items()),
        ],
        **({"subresources": {"status": {}}} if "status" in schema["properties"] else {}),
    }
    names: Object = {"kind": kind, "listKind": f"{kind}List", "plural": _plural(kind.lower()), "singular": kind.lower()}
    names |= {field: [name] for field, name in (("shortNames", short), ("categories", category)) if name}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{names['plural']}.{group}", **metadata},
        "spec": {
            "group": group,
            "names": names,
            "scope": "Namespaced" if namespaced else "Cluster",
            "versions": [{**version, "name": name, "storage": name == versions[0]} for name in versions],
        },
    }


def condition_column(type: str) -> str:
    return f'.status.conditions[?(@.type=="{type}")].status'


def _plural(word: str) -> str:
    if word.endswith("y") and word[-2] not in "aeiou":
        return f"{word[:-1]}ies"
    return f"{word}es" if word.endswith("s") else f"{word}s"
