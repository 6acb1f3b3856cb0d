"""Builds the CustomResourceDefinition of one of the federation's kinds."""

from collections.abc import Mapping, Sequence

from cluster.api.apiextensions import built_in
from cluster.api.apiextensions.schema_parts import ruled
from cluster.api.meta import Object
from cluster.federation.api.names import API_VERSIONS, BUILT_IN


def definition(
    key: str,
    schema: Object,
    columns: Mapping[str, str] | None = None,
    short: str = "",
    older: Sequence[str] = (),
    *,
    wide: Mapping[str, str] | None = None,
) -> Object:
    """Returns the definition of the kind `key`. The versions in `older` have the same schema."""
    kind, _, group = key.partition(".")
    return built_in.definition(
        kind,
        group,
        (API_VERSIONS[key].partition("/")[2], *older),
        schema,
        namespaced=not kind.startswith("Cluster"),
        metadata={"annotations": {BUILT_IN: "true"}},
        columns=columns or {},
        wide=wide,
        short=short,
    )


def not_acted_on(type: str, instead: str) -> Object:
    """Returns the schema of a field of Karmada's that no controller here reads, and that is therefore refused."""
    any_value = {"x-kubernetes-preserve-unknown-fields": True}
    inner: dict[str, Object] = {"object": any_value, "array": {"items": {"type": "object", **any_value}}}
    return ruled({"type": type, **inner.get(type, {})}, {f"Capstan does not act on this field; {instead}": "false"})
