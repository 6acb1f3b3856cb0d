"""Events in bundles."""

import asyncio

import pytest

from cluster.base.errors import StatusError
from tests.cluster.apiserver.cluster import pod, simulate


def event(name, **more):
    about = {"kind": "Pod", "name": "web", "namespace": "default"}
    return {"apiVersion": "v1", "kind": "Event", "metadata": {"name": name}, "involvedObject": about, **more}


def test_a_burst_takes_few_requests_and_each_event_has_its_own_revision():
    async def scenario(cluster):
        client = await cluster.client()
        for i in range(100):
            client.event(pod(f"web-{i}"), "Normal", "Scheduled", "assigned")
        await asyncio.sleep(3)
        events = (await client.list("Event"))["items"]
        assert len({each["metadata"]["resourceVersion"] for each in events}) == 100
        assert sum(record[5] == "event.create" for record in cluster.world.notes("send")) == 4

    simulate(scenario)


def test_many_similar_events_are_combined_and_counted():
    async def scenario(cluster):
        client = await cluster.client()
        for i in range(100):
            client.event(pod("web"), "Normal", "Step", str(i))
            await asyncio.sleep(0.1 if i % 10 == 9 else 0)
        await asyncio.sleep(60)
        client.event(pod("web"), "Normal", "Step", "later")
        await asyncio.sleep(1)
        found = [(each["message"], each["count"]) for each in (await client.list("Event"))["items"]]
        assert found == [*((str(i), 1) for i in range(25)), ("(combined from similar events): 99", 75), ("later", 1)]

    simulate(scenario)


def test_a_bad_event_does_not_take_its_bundle_along():
    async def scenario(cluster):
        client = await cluster.client()
        homeless = event("d", metadata={"name": "d", "namespace": "absent"})
        reasons = await client.create_events([event("a"), 7, event("b", count="x"), pod("c"), homeless, event("e")])
        assert reasons == ["", "BadRequest", "Invalid", "BadRequest", "NotFound", ""]
        with pytest.raises(StatusError, match="1 to 100"):
            await client.create_events([event(f"n{i}") for i in range(101)])
        assert [each["metadata"]["name"] for each in (await client.list("Event"))["items"]] == ["a", "e"]
        cluster.store.refuse = True
        with pytest.raises(StatusError, match="the request to the store timed out"):
            await client.create_events([event("f"), event("g")])

    simulate(scenario)
