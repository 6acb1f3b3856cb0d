"""Creates the objects of an add-on."""

import asyncio
from collections.abc import Iterable

from cluster.addons.workload import Object
from cluster.api.kinds import kind_key
from cluster.api.meta import annotations_of, name_of, namespace_of
from cluster.base.errors import StatusError
from cluster.client.client import Client

LIMIT = 30.0
"""Seconds for an apiserver to take the objects."""


async def install(client: Client, objects: Iterable[Object]) -> None:
    """Creates the objects. One that exists stays as it is, but for what follows the options of `up` and what this
    release needs in addition. Raises StatusError or TimeoutError."""
    async with asyncio.timeout(LIMIT):
        for obj in objects:
            while True:
                try:
                    await _ensure(client, obj)
                    break
                except StatusError as error:
                    may_pass = error.is_transient
                    if not may_pass and error.reason not in ("Timeout", "NotFound"):  # its kind is not served yet
                        raise
                    await asyncio.sleep(0.05)


async def _ensure(client: Client, obj: Object) -> None:
    kind, namespace, name = kind_key(obj), namespace_of(obj), name_of(obj)
    try:
        await client.create(obj)
    except StatusError:
        # A Service that exists is refused for its address first.
        if not (found := (await client.list(kind, namespace, fields=f"metadata.name={name}"))["items"]):
            raise
        if options := _options(obj):
            await client.patch(kind, name, {"spec": options}, namespace=namespace, type="strategic")
        elif kind == "CustomResourceDefinition":
            await _upgrade_definition(client, obj, found[0])
        elif missing := [rule for rule in obj.get("rules", ()) if rule not in (found[0].get("rules") or ())]:
            await client.patch(kind, name, {"rules": [*(found[0].get("rules") or ()), *missing]}, namespace=namespace)


async def _upgrade_definition(client: Client, obj: Object, stored: Object) -> None:
    """Replaces the definition of an earlier release. One that a user has put in its place lacks our annotation."""
    if not annotations_of(obj).items() <= annotations_of(stored).items():
        return
    if stored["spec"]["versions"] != obj["spec"]["versions"]:
        stored = await client.patch(obj["kind"], name_of(obj), {"spec": obj["spec"]})
    # That patch has made this client the owner of all that it changed.
    owners = obj["metadata"].get("managedFields")
    if owners and stored["metadata"].get("managedFields") != owners:
        await client.patch(obj["kind"], name_of(obj), {"metadata": {"managedFields": owners}})


def _options(obj: Object) -> Object:
    spec = obj.get("spec", {})
    if obj["kind"] == "Deployment" and (env := spec["template"]["spec"]["containers"][0].get("env")):
        return {"template": {"spec": {"containers": [{"name": name_of(obj), "env": env}]}}}
    return {"type": spec["type"]} if obj["kind"] == "Service" and "type" in spec else {}
