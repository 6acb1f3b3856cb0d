"""Clients of the API: compare-and-set registers, concurrent creates, status updates, bindings, watches.

Every workload goes on until it is cancelled.
"""

import asyncio
from collections.abc import Callable, Coroutine
from functools import partial
from random import Random
from typing import Any

from cluster.api.meta import key_of, revision_of
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.client.informer import Informer
from tests.zoo.objects import Object, config_map, pod, without_revision, workload
from tests.zoo.simulated_cluster import SimulatedCluster, attempt, observer_only

CLIENTS = 3


async def run_clients(
    cluster: SimulatedCluster, name: str, work: Callable[[Client, Random], Coroutine[Any, Any, None]]
) -> None:
    """Run `work` in `CLIENTS` clients with random generators of their own; client i prefers apiserver i."""
    async with asyncio.TaskGroup() as group:
        for i in range(CLIENTS):
            client = await cluster.connect(f"{name}-{i}", i)
            group.create_task(work(client, cluster.rng(f"{name}-{i}")))


# ── registers: ConfigMaps with one value each, changed by compare-and-set ──────────────────────────────────────


async def registers(cluster: SimulatedCluster, rng: Random) -> None:
    for key in ("r0", "r1"):
        number = cluster.history.invoke("admin", "write", key, 0, cluster.world.time())
        await cluster.admin.create(config_map(key, data={"value": "0"}))
        cluster.history.ok(number, cluster.world.time())
    await run_clients(cluster, "register", lambda client, rng: _register(cluster, client, rng))


async def _register(cluster: SimulatedCluster, client: Client, rng: Random) -> None:
    values = 0
    while True:
        key = rng.choice(("r0", "r1"))
        if rng.random() < 0.5:
            values += 1
            await _change(cluster, client, key, f"{client.user}.{values}")
        else:
            await _read(cluster, client, key, by_list=rng.random() < 0.7)
        await asyncio.sleep(rng.uniform(0.0, 0.1))


async def _change(cluster: SimulatedCluster, client: Client, key: str, value: str) -> None:
    try:
        found = await client.get("ConfigMap", key, "default")
    except StatusError:
        return
    old = found["data"]["value"]
    wanted = {**found, "data": {"value": value}}
    number = cluster.history.invoke(
        client.user, "cas", key, (0 if old == "0" else old, value), cluster.world.time(), site=client.server
    )
    try:
        await client.update(wanted)
    except StatusError as error:
        cluster.history.failed(number, cluster.world.time(), definite=error.definite, error=error.reason)
    else:
        cluster.history.ok(number, cluster.world.time(), True)


async def _read(cluster: SimulatedCluster, client: Client, key: str, *, by_list: bool) -> None:
    number = cluster.history.invoke(client.user, "read", key, None, cluster.world.time(), site=client.server)
    found: Object | None
    try:
        if by_list:
            items = (await client.list("ConfigMap", "default"))["items"]
            found = next((item for item in items if item["metadata"]["name"] == key), None)
        else:
            found = await client.get("ConfigMap", key, "default")
    except StatusError as error:
        cluster.history.fail(number, cluster.world.time(), error.reason)
        return
    value = found["data"]["value"] if found is not None else None
    cluster.history.ok(number, cluster.world.time(), 0 if value == "0" else value)


# ── names ──────────────────────────────────────────────────────────────────────────────────────────────────────


async def names(cluster: SimulatedCluster, rng: Random) -> None:
    """Clients compete for a few names: create, and delete again what they created."""

    async def work(client: Client, rng: Random) -> None:
        while True:
            name = f"name-{rng.randrange(3)}"
            made = await attempt(client.create(config_map(name, data={"owner": client.user})))
            await asyncio.sleep(rng.uniform(0.0, 0.3))
            if made is not None:
                await attempt(client.delete("ConfigMap", name, "default", uid=made["metadata"]["uid"]))

    await run_clients(cluster, "names", work)


async def finalizers(cluster: SimulatedCluster, rng: Random) -> None:
    """Objects with a finalizer are deleted; the finalizer is removed a moment later."""

    async def work(client: Client, rng: Random) -> None:
        for number in range(1000):
            name = f"{client.user}-{number}"
            made = await attempt(client.create(config_map(name, finalizers=["zoo.capstan/hold"])))
            await asyncio.sleep(rng.uniform(0.0, 0.2))
            if made is not None and await attempt(client.delete("ConfigMap", name, "default")) is not None:
                await asyncio.sleep(rng.uniform(0.1, 0.4))
                patch = {"metadata": {"finalizers": None}}
                await attempt(client.patch("ConfigMap", name, patch, namespace="default"))

    await run_clients(cluster, "finalizers", work)


async def statuses(cluster: SimulatedCluster, rng: Random) -> None:
    """One client scales a Deployment; others update its status from an old read, without a resourceVersion."""
    await cluster.admin.create(workload("Deployment", "tug", replicas=1, paused=True))

    async def work(client: Client, rng: Random) -> None:
        while True:
            if client.user.endswith("-0"):
                await attempt(client.scale("Deployment", "tug", "default", rng.randrange(4)))
                await asyncio.sleep(rng.uniform(0.0, 0.2))
                continue
            old = await attempt(client.get("Deployment", "tug", "default"))
            await asyncio.sleep(rng.uniform(0.0, 0.3))
            if old is not None:
                fresh = {
                    **without_revision(old),
                    "status": {**old.get("status", {}), "collisionCount": rng.randrange(9)},
                }
                await attempt(client.update(fresh, subresource="status"))

    await run_clients(cluster, "status", work)


async def bindings(cluster: SimulatedCluster, rng: Random) -> None:
    """Pods that no scheduler handles; several clients bind each of them, each client to another node."""

    async def work(client: Client, rng: Random) -> None:
        for number in range(1000):
            name = f"tugged-{number % 20}"
            if client.user.endswith("-0"):
                await attempt(client.create(pod(name, schedulerName="by-hand")))
            await asyncio.sleep(0.1 + rng.uniform(0.0, 0.005))
            node = f"node-of-{client.user}"
            await attempt(client.bind("default", name, node))

    await run_clients(cluster, "binder", work)


# ── watching ───────────────────────────────────────────────────────────────────────────────────────────────────


async def churn(cluster: SimulatedCluster, rng: Random) -> None:
    """Create, change and delete ConfigMaps."""

    async def work(client: Client, rng: Random) -> None:
        while True:
            name = f"{client.user}-{rng.randrange(5)}"
            what = rng.random()
            if what < 0.3:
                await attempt(client.delete("ConfigMap", name, "default"))
            elif await attempt(client.create(config_map(name, data={"n": str(rng.randrange(100))}))) is None:
                patch = {"data": {"n": str(rng.randrange(1000))}}
                await attempt(client.patch("ConfigMap", name, patch, namespace="default"))
            await asyncio.sleep(rng.uniform(0.0, 0.15))

    await run_clients(cluster, "churn", work)


@observer_only
async def watchers(cluster: SimulatedCluster, rng: Random) -> None:
    """Clients list the ConfigMaps, watch from there, resume a broken watch from its last version, and list again after
    410 Gone. The events of each watch are an event "watched" in the journal."""
    async with asyncio.TaskGroup() as group:
        for i in range(CLIENTS):
            client = await cluster.connect(f"viewer-{i}", i, machine=f"workstation-{i}")
            group.create_task(_watch(client))


@observer_only
async def caches(cluster: SimulatedCluster, rng: Random) -> None:
    """Clients with an informer for ConfigMaps. Each change of its cache is an event "cached" in the journal."""
    async with asyncio.TaskGroup() as group:
        for i in range(CLIENTS):
            client = await cluster.connect(f"keeper-{i}", i, machine=f"workstation-{i}")
            informer = Informer(client, "ConfigMap")
            informer.on_change(partial(_record_change, client))
            group.create_task(informer.run())


def _record_change(client: Client, old: Object | None, new: Object | None) -> None:
    shown = new or old or {}
    data = {"kind": "ConfigMap", "key": key_of(shown), "revision": revision_of(shown), "gone": new is None}
    client.rpc.host.note("cached", data)


async def _watch(client: Client) -> None:
    revision = ""
    while True:
        received: list[list[Any]] = []
        began = revision
        try:
            if not revision:
                revision = began = (await client.list("ConfigMap"))["metadata"]["resourceVersion"]
            async with client.watch("ConfigMap", resource_version=revision) as events:
                async for event in events:
                    obj: Object = event["object"]
                    revision = obj["metadata"]["resourceVersion"]
                    received.append([int(revision), event["type"], "" if event["type"] == "BOOKMARK" else key_of(obj)])
        except StatusError as error:
            if error.reason == "Expired":
                revision = ""
            await asyncio.sleep(0.05)
        finally:
            if began and received:
                data = {"kind": "ConfigMap", "server": client.server, "since": int(began), "told": received}
                client.rpc.host.note("watched", data)
