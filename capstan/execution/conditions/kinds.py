"""Finds the kind that a condition or an action names, which may be a custom resource of the cluster."""

from collections.abc import Mapping, Sequence
from typing import Any

from cluster.api.kinds import KINDS, Kind, index_by_name, lookup
from cluster.api.meta import Object
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client


def custom_kinds(definitions: Sequence[Object]) -> list[Kind]:
    """Returns the kinds that these CustomResourceDefinitions serve, in the order of discovery."""
    from cluster.api.apiextensions.custom_kinds import (
        kinds_of,  # reads schemas: loaded only for custom resources
    )
    from cluster.api.apiextensions.validation import established

    found = sorted(filter(established, definitions), key=lambda o: (o["spec"]["group"], o["spec"]["names"]["plural"]))
    return [kind for definition in found for kind in kinds_of(definition)]


async def kind_named(client: Client, word: str) -> Kind:
    """Asks the cluster only if no built-in kind has this name. Raises UsageError if it has none either."""
    try:
        return lookup(word)
    except UsageError:
        definitions = (await client.list("CustomResourceDefinition"))["items"]
    custom = custom_kinds(definitions)
    with_groups = {kind.key.lower(): kind for kind in custom}  # a saved scenario names a kind as widget.example.com
    return lookup(word, with_groups | index_by_name([*KINDS.values(), *custom]))


async def defined_kind(client: Client, obj: Mapping[str, Any]) -> Kind:
    """Returns the kind of a custom resource. Raises StatusError NotFound if the cluster does not serve it."""
    definitions = (await client.list("CustomResourceDefinition"))["items"]
    group = obj["apiVersion"].rpartition("/")[0]
    kinds = custom_kinds([each for each in definitions if each["spec"]["group"] == group])
    if found := next(
        (each for each in kinds if (each.kind, each.api_version) == (obj["kind"], obj["apiVersion"])), None
    ):
        return found
    served = ", ".join(f"{each.kind} of {each.api_version}" for each in kinds)
    remedy = f"there are {served}" if served else "put its CustomResourceDefinition or its chart before it"
    raise StatusError("NotFound", f"the cluster has no kind {obj['kind']} of {obj['apiVersion']}; {remedy}")
