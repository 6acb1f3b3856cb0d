"""Objects as tests give them: read from files, and applied whatever their kind."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import TypeVar

from cluster._admin.objects.kind_resolver import definitions_first
from cluster._admin.objects.kinds import resolve
from cluster._admin.objects.manifests import documents
from cluster.api.kinds import KINDS, key_for, kind_key
from cluster.api.meta import condition, name_of, namespace_of
from cluster.client.client import Client, Object
from cluster.errors import StatusError, UsageError

T = TypeVar("T")
DEFINITION = "CustomResourceDefinition"
POLL_SECONDS = 0.05


def read_objects(*paths: str | Path) -> list[Object]:
    return [document.object for document in definitions_first(documents([str(path) for path in paths]))]


async def locate(client: Client, kind: str, namespace: str) -> tuple[str, str]:
    """The key of a kind that is named as for kubectl, and the namespace if its objects have one."""
    found = KINDS.get(kind) or (await resolve(client, [kind]))[0].kind
    return key_for(found.kind, f"{found.group}/{found.version}".lstrip("/")), namespace if found.namespaced else ""


async def unless_missing(request: Awaitable[T]) -> T | None:
    try:
        return await request
    except StatusError as error:
        if error.reason != "NotFound":
            raise
        return None


async def poll(look: Callable[[], Awaitable[object]], within: float) -> bool:
    """Whether it found something in time."""
    now = asyncio.get_running_loop().time
    end = now() + within
    while not await look():
        if now() > end:
            return False
        await asyncio.sleep(POLL_SECONDS)
    return True


async def apply(client: Client, obj: Object) -> Object:
    """Create it, or merge it into the one that is there. A definition is served on return."""
    if not isinstance(obj.get("kind"), str) or not isinstance(obj.get("metadata"), dict):
        raise UsageError(f"{obj!r:.100} is not an object", remedy="give apiVersion, kind and metadata")
    kind, namespace = await locate(client, kind_key(obj), namespace_of(obj) or "default")
    if namespace:
        obj = {**obj, "metadata": {**obj["metadata"], "namespace": namespace}}
    name = name_of(obj)
    patched = await unless_missing(client.patch(kind, name, obj, namespace=namespace)) if name else None
    done = patched or await client.create(obj)

    async def established() -> bool:
        return (condition(await client.get(kind, name_of(obj)), "Established") or {}).get("status") == "True"

    if kind == DEFINITION and not await poll(established, client.timeout):
        raise UsageError("it is not established", place=name_of(obj), remedy="see whether another has its names")
    return done
