"""The client: failover, retries, Events."""

import asyncio

import pytest

from cluster.base.errors import StatusError
from cluster.faults.rules import Partition
from tests.cluster.apiserver.cluster import Cluster, config_map, pod, simulate


def test_reads_fail_over_and_stay_with_the_new_apiserver() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        await client.create(config_map("a"))
        await cluster.world.crash("apiserver-0")
        assert (await client.get("ConfigMap", "a", "default"))["metadata"]["name"] == "a"
        assert client.server == "apiserver-1"
        await cluster.world.restart("apiserver-0")
        await asyncio.sleep(1)
        before = cluster.world.time()
        await client.list("ConfigMap")
        assert client.server == "apiserver-1"
        assert cluster.world.time() - before < 0.1

    simulate(scenario, apiservers=3)


def test_a_write_without_a_response_is_not_repeated() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        await client.create(config_map("a"))
        writes = cluster.store.txns
        cluster.store.mute = True
        with pytest.raises(StatusError) as caught:
            await client.patch("ConfigMap", "a", {"data": {"x": "1"}}, namespace="default")
        assert (caught.value.reason, caught.value.definite) == ("Timeout", False)
        cluster.store.mute = False
        await asyncio.sleep(5)
        assert (await client.get("ConfigMap", "a", "default"))["data"] == {"x": "1"}
        assert client.server == "apiserver-1"
        # The store's own client may send one operation twice (it carries a serial); a second patch there was not.
        assert cluster.store.txns >= writes + 1

    simulate(scenario, apiservers=2)


def test_a_rejected_write_is_retried_until_the_timeout() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        await client.create(config_map("a"))
        cluster.store.refuse = True

        async def relent() -> None:
            await asyncio.sleep(1.0)
            cluster.store.refuse = False

        helper = asyncio.create_task(relent())
        made = await client.create(config_map("b"))
        assert made["metadata"]["name"] == "b"
        await helper

    simulate(scenario, apiservers=2)


def test_all_apiservers_down() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        await client.ready()
        await cluster.world.fault(Partition(src=("tester",)))
        start = cluster.world.time()
        with pytest.raises(StatusError) as caught:
            await client.get("ConfigMap", "a", "default")
        assert caught.value.reason == "Timeout"
        assert cluster.world.time() - start == pytest.approx(2 * cluster.timing.request_timeout)
        start = cluster.world.time()
        with pytest.raises(StatusError):
            await client.with_timeout(0.5).create(config_map("a"))
        assert cluster.world.time() - start == pytest.approx(0.5)

    simulate(scenario, apiservers=2)


def test_events_within_one_second_are_listed_in_order() -> None:
    """kubectl sorts them by the second only, and leaves the rest as the list has it, which goes by name."""

    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        made = await client.create(pod("web"))
        reasons = [f"Step{i}" for i in range(8)]
        for reason in reasons:
            client.event(made, "Normal", reason, "done")
        await asyncio.sleep(1)
        events = (await client.list("Event", "default"))["items"]
        assert [event["reason"] for event in events] == reasons

    simulate(scenario)


def test_an_event_names_the_component_that_it_is_given() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        client.event(await client.create(pod("web-1")), "Normal", "Killed", "done", source="default-scheduler")
        await asyncio.sleep(1)
        [event] = (await client.list("Event"))["items"]
        assert event["source"]["component"] == "default-scheduler"

    simulate(scenario)


def test_events_are_recorded_in_the_background() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        made = await client.create(pod("web-1"))
        for message in ("pulled", "pulled", "started", "pulled"):
            client.event(made, "Normal", "Pulled", message)
        await asyncio.sleep(1)
        events = (await client.list("Event", fields=f"involvedObject.uid={made['metadata']['uid']}"))["items"]
        assert sorted((e["message"], e["count"]) for e in events) == [("pulled", 3), ("started", 1)]
        assert {e["source"]["component"] for e in events} == {"tester"}
        for event in events:
            await client.delete("Event", event["metadata"]["name"], "default")
        client.event(made, "Normal", "Pulled", "pulled")
        await asyncio.sleep(1)
        assert len((await client.list("Event", "default"))["items"]) == 1
        cluster.store.refuse = True
        client.event(made, "Warning", "Lost", "this event is lost")
        await asyncio.sleep(10)
        cluster.store.refuse = False
        client.event(made, "Normal", "Pulled", "again")
        await asyncio.sleep(1)
        assert len((await client.list("Event", "default"))["items"]) == 2

    simulate(scenario)
