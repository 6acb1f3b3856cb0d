"""Workload `objects`: creates, updates and deletes API objects with optimistic concurrency, and watches them through
different apiservers.

The operations are recorded as those of a register: a create is a compare-and-set from nothing, an update one from the
value that was read. So the check `linearizable` applies to the API too. The first `observers` clients only watch.
"""

import asyncio
from collections.abc import Awaitable
from dataclasses import dataclass
from functools import partial
from typing import Any

from capstan.workloads.client import OperationResult, WorkloadClient, WorkloadType, object_name
from cluster.api.meta import annotations_of, key_of, revision_of
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.topology import apiservers

KIND, NAMESPACE, LABEL = "ConfigMap", "default", "experiments"
VALUE = "experiments/value"
"""The annotation that holds an object's value."""
RETRY_DELAY = 0.1
"""Seconds before a broken watch is opened again."""


@dataclass(frozen=True, slots=True)
class ObjectCollection:
    """The kind and namespace of the workload's objects, and the client for them."""

    client: Client
    kind: str
    namespace: str


async def run_client(client: WorkloadClient) -> None:
    observers = int(client.option("observers", 1))
    servers = apiservers(client.context.spec, client.number)
    if client.number < observers:
        servers = servers[:1]
    collection = ObjectCollection(
        client.context.api_client(client.rpc, servers, client.workload.timeout), KIND, NAMESPACE
    )
    if client.number < observers:
        await observe(client, collection)
    while True:
        await client.wait_turn()
        await _perform_random(client, collection, object_name(client.random_key()))


async def _perform_random(client: WorkloadClient, collection: ObjectCollection, key: str) -> None:
    mode = client.workload.reads
    choice = client.rng.random()
    if choice < 0.15:
        await client.perform("delete", key, None, partial(delete, collection, key))
        return
    found: list[dict[str, Any]] = []
    seen = await client.perform("read", key, None, partial(read, collection, key, mode, found), mode)
    if seen is None or choice < 0.4:
        return
    pair = (seen.result, client.unique_value())
    write = partial(update, collection, found[0], pair[1]) if found else partial(create, collection, key, pair[1])
    await client.perform("cas", key, pair, write)


async def read(collection: ObjectCollection, key: str, mode: str, found: list[dict[str, Any]]) -> OperationResult:
    version = "0" if mode == "serializable" else ""
    try:
        obj = await collection.client.get(collection.kind, key, collection.namespace, resource_version=version)
    except StatusError as error:
        if error.reason == "NotFound":
            return OperationResult(None)
        raise
    found.append(obj)
    return OperationResult(int(annotations_of(obj).get(VALUE, 0)))


async def create(collection: ObjectCollection, key: str, value: int) -> OperationResult:
    meta = {
        "name": key,
        "namespace": collection.namespace,
        "annotations": {VALUE: str(value)},
        "labels": {LABEL: "objects"},
    }
    return await _compare_and_set(
        collection.client.create({"apiVersion": "v1", "kind": collection.kind, "metadata": meta})
    )


async def update(collection: ObjectCollection, obj: dict[str, Any], value: int) -> OperationResult:
    """Write a new value if the object's version is still the one that was read."""
    meta = {**obj["metadata"], "annotations": {VALUE: str(value)}}
    return await _compare_and_set(collection.client.update({**obj, "metadata": meta}))


async def _compare_and_set(write: Awaitable[dict[str, Any]]) -> OperationResult:
    """Result False if the object was not as expected."""
    try:
        obj = await write
    except StatusError as error:
        if error.reason in ("Conflict", "AlreadyExists", "NotFound"):
            return OperationResult(False)
        raise
    return OperationResult(True, revision_of(obj))


async def delete(collection: ObjectCollection, key: str) -> OperationResult:
    try:
        obj = await collection.client.delete(collection.kind, key, collection.namespace)
    except StatusError as error:
        if error.reason == "NotFound":
            return OperationResult(False)
        raise
    return OperationResult(True, revision_of(obj))


async def observe(client: WorkloadClient, collection: ObjectCollection) -> None:
    """Watch the objects through one apiserver. All events go into the run's log, and those of each watch also into the
    journal as one record "watched"."""
    since = client.shared.get(client.name, 0)  # as far as it had come before its machine was switched off
    while True:
        try:
            if not since:
                since = revision_of(await collection.client.list(collection.kind, collection.namespace))
            since = await _watch_once(client, collection, since)
        except StatusError as error:
            if error.reason == "Expired":
                since = 0
        await asyncio.sleep(RETRY_DELAY)


async def _watch_once(client: WorkloadClient, collection: ObjectCollection, since: int) -> int:
    """Watch until the stream breaks. Returns the resourceVersion of the last event."""
    received: list[list[Any]] = []
    log, last = client.context.log, since
    watch = collection.client.watch(collection.kind, collection.namespace, resource_version=str(since))
    try:
        async with watch as events:
            async for event in events:
                obj, type = event["object"], event["type"]
                last = client.shared[client.name] = max(last, revision_of(obj))
                received.append([revision_of(obj), type, "" if type == "BOOKMARK" else key_of(obj)])
                if type != "BOOKMARK":
                    log.add_object_event(collection.kind, type, obj, client.name)
    except StatusError as error:
        if error.reason == "Expired":
            raise
    finally:
        if received:
            record: dict[str, Any] = {"kind": collection.kind, "server": watch.server, "since": since}
            record["told"] = received
            client.rpc.host.note("watched", record)
    return last


OPTIONS = {"observers": 1}
OBJECTS = WorkloadType(run_client, "API objects created, updated and deleted; observers", OPTIONS, needs="cluster")
