"""A client keeps its rate as client-go does, and a wait for a token is neither a failure nor a way past the fence."""

import asyncio

import pytest

from cluster.base.errors import StatusError
from cluster.client.rate_limits import SPAM_BURST, EventThrottle, TokenBucket
from tests.cluster.apiserver.cluster import Cluster, config_map, simulate


def test_a_burst_leaves_at_once_and_the_rest_in_order_at_the_rate() -> None:
    async def scenario(cluster: Cluster) -> None:
        bucket, loop = TokenBucket(20, 30), asyncio.get_running_loop()

        async def waited() -> float:
            began = loop.time()
            await bucket.take()
            return loop.time() - began

        for _ in range(2):  # a long pause fills the bucket only up to its burst
            waits = await asyncio.gather(*(waited() for _ in range(50)))
            assert waits == pytest.approx([0] * 30 + [number / 20 for number in range(1, 21)], abs=1e-3)
            await asyncio.sleep(60)

    simulate(scenario)


def test_cancelled_requests_leave_no_debt() -> None:
    async def scenario(cluster: Cluster) -> None:
        bucket = TokenBucket(1, 1)
        waiting = [asyncio.create_task(bucket.take()) for _ in range(100)]
        await asyncio.sleep(0.5)
        for task in waiting:
            task.cancel()
        await asyncio.sleep(0.6)
        assert bucket.try_take()
        assert not bucket.try_take()

    simulate(scenario)


def test_a_wait_longer_than_the_timeout_is_no_failure_and_holds_up_no_heartbeat_or_watch() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        client.limit = TokenBucket(1 / (10 * client.timeout), 1)
        await client.create(config_map("a"))
        server, began = client.server, cluster.world.time()
        second = asyncio.create_task(client.create(config_map("b")))
        await asyncio.sleep(0)
        await client.with_timeout(1).get("ConfigMap", "a", "default")
        async with client.watch("ConfigMap", "default") as events:
            await anext(events)
        assert cluster.world.time() - began < 1
        await second
        assert cluster.world.time() - began == pytest.approx(10 * client.timeout, abs=0.5)
        assert (client.server, client.failures.is_failing) == (server, False)

    simulate(scenario, apiservers=3)


def test_a_write_is_not_sent_if_the_fence_has_closed_during_its_wait() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        limited = client.named("controller", TokenBucket(0.1, 1))
        await limited.create(config_map("a"))
        second = asyncio.create_task(limited.create(config_map("b")))
        await asyncio.sleep(5)
        client.fence = lambda: "the Lease has run out"
        with pytest.raises(StatusError, match="the Lease has run out"):
            await second
        assert [each["metadata"]["name"] for each in (await client.list("ConfigMap", "default"))["items"]] == ["a"]

    simulate(scenario)


def test_events_take_tokens_one_by_one_unless_they_are_spam() -> None:
    async def scenario(cluster: Cluster) -> None:
        bucket, recorded = TokenBucket(1, 5), []
        throttle = EventThrottle(bucket, lambda about, type, reason, message: recorded.append(message))
        for number in range(100):
            throttle.event(config_map("a"), "Normal", "Made", str(number))
        assert len(recorded) == 5 + 100 - SPAM_BURST
        await asyncio.sleep(0)
        began = cluster.world.time()
        await bucket.take()
        assert cluster.world.time() - began == pytest.approx(2, abs=0.01), "only one Event is ahead of a request"
        await asyncio.sleep(SPAM_BURST)
        assert sorted(map(int, recorded)) == list(range(100))

    simulate(scenario)
