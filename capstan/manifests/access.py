"""Objects as programs give them: read from files, text or data, and applied whatever their kind."""

import asyncio
import json
import os
import textwrap
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from capstan.manifests.apply import apply_object, in_namespace
from capstan.manifests.batches import batches
from capstan.manifests.kind_resolver import KindResolver, definitions_first
from capstan.manifests.kinds import resolve
from capstan.manifests.manifests import Document, documents, parse
from cluster.api.kinds import KINDS, key_for, kind_key
from cluster.api.meta import Object, condition, name_of, namespace_of
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client, strict_validation

Given = str | os.PathLike[str] | Mapping[str, Any] | Sequence[Any]
"""A path, YAML text, an object, or a list of any of these."""
DEFINITION = "CustomResourceDefinition"
POLL_SECONDS = 0.05


def read_objects(*paths: str | Path) -> list[Object]:
    return [document.object for document in definitions_first(documents([str(path) for path in paths]))]


def documents_of(given: Given) -> list[Document]:
    """Raises UsageError unless all that is given are objects, and there is at least one."""
    if isinstance(given, list | tuple):
        found = [document for item in given for document in documents_of(item)]
    elif isinstance(given, Mapping):
        try:
            found = parse(json.dumps(dict(given), ensure_ascii=False), "object")
        except (TypeError, ValueError) as error:
            raise UsageError(str(error), place="object", remedy="give text, numbers, lists and dicts") from None
    elif isinstance(given, str) and ("\n" in given or given.lstrip().startswith("{")):
        found = parse(textwrap.dedent(given), "text")
    elif isinstance(given, str | os.PathLike) and given != "":
        found = documents([os.fspath(given)])
    else:
        raise UsageError(f"{given!r:.100} is not an object", remedy="give a path, YAML text, a dict or a list of them")
    if not found:
        raise UsageError("no objects found", place="apply")
    return found


async def apply_all(client: Client, found: Sequence[Document], namespace: str, *, merge: bool) -> AsyncIterator[Object]:
    """Yields each object as it was stored. Nothing is written if a kind is unknown."""
    kinds = await KindResolver.load(client, found)

    async def write(obj: Object) -> Object:
        kind = await kinds.kind(obj)
        obj = in_namespace(kind, obj, namespace or "default")
        if merge or not name_of(obj):
            return await apply(client, obj)
        return await _served(client, (await apply_object(client, kind, obj, False))[1])

    for batch in batches(definitions_first(found)):
        for result in await asyncio.gather(*(write(document.object) for document in batch), return_exceptions=True):
            if isinstance(result, BaseException):
                raise result
            yield result


async def locate(client: Client, kind: str, namespace: str) -> tuple[str, str]:
    """The key of a kind that is named as for kubectl, and the namespace if its objects have one."""
    found = KINDS.get(kind) or (await resolve(client, [kind]))[0].kind
    return key_for(found.kind, f"{found.group}/{found.version}".lstrip("/")), namespace if found.namespaced else ""


async def unless_missing[T](request: Awaitable[T]) -> T | None:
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
    strict = strict_validation(obj)
    patched = (
        await unless_missing(client.patch(kind, name, obj, namespace=namespace, validation=strict)) if name else None
    )
    return await _served(client, patched or await client.create(obj, validation=strict))


async def _served(client: Client, obj: Object) -> Object:
    """Returns the object; a definition only once objects of its kind can be created."""

    async def established() -> bool:
        return (condition(await client.get(DEFINITION, name_of(obj)), "Established") or {}).get("status") == "True"

    if obj.get("kind") == DEFINITION and not await poll(established, client.timeout):
        raise UsageError("it is not established", place=name_of(obj), remedy="see whether another has its names")
    return obj
