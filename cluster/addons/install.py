"""Creates the objects of an add-on."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

from cluster.addons.workload import Object
from cluster.api.kinds import kind_key
from cluster.api.meta import name_of, namespace_of
from cluster.client.client import Client
from cluster.errors import StatusError

LIMIT = 30.0
"""Seconds for an apiserver to take the objects."""


async def install(client: Client, objects: Iterable[Object]) -> None:
    """Objects that exist stay as they are, but for what follows the options of `up`. StatusError or TimeoutError."""
    async with asyncio.timeout(LIMIT):
        for obj in objects:
            while True:
                try:
                    await _ensure(client, obj)
                    break
                except StatusError as error:
                    if not error.retry and error.reason not in ("Timeout", "NotFound"):  # its kind is not served yet
                        raise
                    await asyncio.sleep(0.05)


async def _ensure(client: Client, obj: Object) -> None:
    kind, namespace, name = kind_key(obj), namespace_of(obj), name_of(obj)
    try:
        await client.create(obj)
    except StatusError:
        # A Service that exists is refused for its address first.
        if not (await client.list(kind, namespace, fields=f"metadata.name={name}"))["items"]:
            raise
        if options := _options(obj):
            await client.patch(kind, name, {"spec": options}, namespace=namespace, type="strategic")


def _options(obj: Object) -> Object:
    spec = obj.get("spec", {})
    if obj["kind"] == "Deployment" and (env := spec["template"]["spec"]["containers"][0].get("env")):
        return {"template": {"spec": {"containers": [{"name": name_of(obj), "env": env}]}}}
    return {"type": spec["type"]} if obj["kind"] == "Service" and "type" in spec else {}
