"""The informer for the metadata of all kinds; purging a namespace."""

import asyncio
from typing import Any

import pytest

from cluster.api.kinds import kind_key
from cluster.api.meta import key_of, revision_of
from cluster.base.errors import StatusError
from cluster.client.informer import InformerSet
from tests.cluster.apiserver.cluster import Cluster, config_map, deployment, pod, simulate

Object = dict[str, Any]


class Recorder:
    """Records every change from the metadata informer."""

    def __init__(self, informers: InformerSet, but: tuple[str, ...] = ("Event", "Namespace")) -> None:
        self.informers = informers
        self.changes: list[tuple[str, str, int]] = []
        self.known: dict[tuple[str, str], Object] = {}
        informers.add_metadata_informer(but).on_change(self.changed)
        self.task = asyncio.create_task(informers.run())

    def changed(self, kind: str, old: Object | None, new: Object | None) -> None:
        obj = new or old or {}
        place = (kind, key_of(obj))
        assert self.known.get(place) == old
        if new is None:
            del self.known[place]
        else:
            assert set(new) == {"apiVersion", "kind", "metadata"}
            self.known[place] = new
        self.changes.append((kind, key_of(obj), revision_of(obj)))


def test_changes_of_all_kinds_come_in_the_stores_order_with_metadata_only() -> None:
    async def scenario(cluster: Cluster) -> None:
        writer = await cluster.client("writer")
        await writer.create(config_map("before", secret="yes"))
        informers = InformerSet(await cluster.client(), cluster.timing)
        informers.add("Pod")
        recorder = Recorder(informers)
        await informers.wait_synced()
        assert ("ConfigMap", "default/before") in recorder.known
        recorder.changes.clear()
        await writer.create(deployment("web"))
        await writer.create(pod("watched-by-name"))
        await writer.create(config_map("after"))
        await writer.delete("ConfigMap", "before", "default")
        await writer.patch("Deployment", "web", {"metadata": {"labels": {"a": "b"}}}, namespace="default")
        await asyncio.sleep(0.1)
        names = [(kind, key) for kind, key, _ in recorder.changes]
        assert names == [
            ("Deployment", "default/web"),
            ("ConfigMap", "default/after"),
            ("ConfigMap", "default/before"),
            ("Deployment", "default/web"),
        ]
        assert informers.cache.get("Deployment", "default", "web") == recorder.known["Deployment", "default/web"]
        assert set(informers.cache.get("Pod", "default", "watched-by-name") or {}) > {"spec"}

    simulate(scenario)


def test_it_resumes_after_breaks_and_lists_again_after_long_ones() -> None:
    async def scenario(cluster: Cluster) -> None:
        writer = await cluster.client("writer", first=1)
        informers = InformerSet(await cluster.client(), cluster.timing)
        recorder = Recorder(informers)
        await informers.wait_synced()
        await cluster.world.crash("apiserver-0")
        for i in range(3):
            await writer.create(config_map(f"a{i}"))
        await asyncio.sleep(10)
        assert len([place for place in recorder.known if place[0] == "ConfigMap"]) == 3
        await cluster.world.pause("tester")
        for i in range(12):  # more than the window of 5 holds
            await writer.create(config_map(f"b{i}"))
        await writer.delete("ConfigMap", "a0", "default")
        await cluster.world.crash("apiserver-1")
        await cluster.world.restart("apiserver-0")
        await asyncio.sleep(5)
        await cluster.world.resume("tester")
        await asyncio.sleep(20)
        live = await (await cluster.client("reader")).list_all(("Event", "Namespace"))
        assert recorder.known == {(kind_key(obj), key_of(obj)): obj for obj in live["items"]}
        assert ("ConfigMap", "default/a0") not in recorder.known

    simulate(scenario, apiservers=2, window=5)


def test_a_quiet_watch_gets_bookmarks() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        start = (await client.list_all())["metadata"]["resourceVersion"]
        async with client.watch_all(("ConfigMap",), resource_version=start) as events:
            made = await client.create(config_map("a"))
            event = await anext(events)
        assert event["type"] == "BOOKMARK"
        assert revision_of(event["object"]) == revision_of(made)

    simulate(scenario)


def test_purge_deletes_all_kinds_and_returns_their_counts() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        await client.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team"}})
        held = config_map("held", "team")
        held["metadata"]["finalizers"] = ["example.com/held"]
        await client.create(held)
        await client.create(config_map("free", "team"))
        await client.create(pod("p", "team"))
        await client.create(config_map("elsewhere"))
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease"}
        await client.create({**lease, "metadata": {"name": "last", "namespace": "team"}, "spec": {}})
        assert await client.purge("team") == {"Pod": 1}
        assert await client.purge("team") == {"ConfigMap": 2}
        assert await client.purge("team") == {"ConfigMap": 1}
        assert (await client.list("Lease", "team"))["items"] != []
        await client.patch("ConfigMap", "held", {"metadata": {"finalizers": None}}, namespace="team")
        assert await client.purge("team") == {"Lease": 1}
        assert await client.purge("team") == {}
        assert [key_of(obj) for obj in (await client.list("ConfigMap"))["items"]] == ["default/elsewhere"]
        with pytest.raises(StatusError, match="namespace is required"):
            await client.purge("")

    simulate(scenario)
