"""Applies objects as kubectl does: creates them, or merges them into those that are there."""

from typing import TYPE_CHECKING

from capstan.manifests.kinds import BUILT_IN, api_kind, with_type_meta
from capstan.manifests.last_applied import annotated, last_applied
from capstan.manifests.three_way_merge import three_way
from cluster.api.kinds import Kind
from cluster.api.meta import Object, deep_copy, name_of, namespace_of, revision_of
from cluster.base.errors import StatusError
from cluster.client.client import Client, strict_validation

if TYPE_CHECKING:
    pass


def in_namespace(kind: Kind, obj: Object, namespace: str) -> Object:
    """The object with its namespace filled in, or without one if its kind has none."""
    result = deep_copy(obj)
    given = result["metadata"].pop("namespace", "")
    if kind.namespaced:
        result["metadata"]["namespace"] = given or namespace
    filled: Object = result
    return filled


async def apply_one(client: Client, obj: Object, namespace: str, *, dry_run: bool = False) -> str:
    """kubectl's client-side apply of an object of a built-in kind: create with the annotation, or a three-way strategic
    merge patch. "created", "configured" or "unchanged"."""
    kind = BUILT_IN.kind_of_object(obj)
    return (await apply_object(client, kind, in_namespace(kind, obj, namespace), dry_run))[0]


async def apply_object(client: Client, kind: Kind, obj: Object, dry_run: bool) -> tuple[str, Object]:
    name, where = name_of(obj), namespace_of(obj)
    try:
        live = with_type_meta(kind, await client.get(api_kind(kind), name, where))
    except StatusError as error:
        if error.reason != "NotFound":
            raise
        return "created", await client.create(annotated(obj), dry_run=dry_run, validation=strict_validation(obj))
    patch = three_way("" if kind.custom else kind.kind, last_applied(live), annotated(obj, live), live)
    if not patch:
        return "unchanged", live
    type = "merge" if kind.custom else "strategic"
    done = await client.patch(
        api_kind(kind), name, patch, type=type, namespace=where, dry_run=dry_run, validation=strict_validation(obj)
    )
    return "unchanged" if revision_of(done) == revision_of(live) and not dry_run else "configured", done
