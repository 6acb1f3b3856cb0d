"""An apiserver that misbehaves as its host says: slow, refusing, wrong, standing still, leaving events out."""

import asyncio
import json
import re
from typing import Any

import pytest

from cluster.apiserver.fault_injection import REASONS
from cluster.apiserver.rest.http_messages import HttpResponse, StreamingResponse
from cluster.base.errors import StatusError
from cluster.faults.rules import ApiFault
from tests.cluster.apiserver.cluster import Cluster, config_map, simulate
from tests.cluster.apiserver.rest.counter import ADMIN, Counter, standing

MAPS = "/api/v1/namespaces/default/configmaps"


def settings(name: str, value: str = "1") -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"value": value}}


def test_slow_and_overloaded_and_wrong() -> None:
    async def scenario(cluster: Cluster) -> None:
        client, world = await cluster.client(), cluster.world
        await client.create(settings("a"))
        began = world.time()
        slow = await world.fault(ApiFault(way="slow", seconds=0.3, verbs=("get",)))
        await client.get("ConfigMap", "a", "default")
        assert world.time() - began >= 0.3
        await world.heal(slow)
        refused = await world.fault(ApiFault(way="overloaded", verbs=("create",)))
        with pytest.raises(StatusError) as caught:
            await client.create(settings("b"))
        assert caught.value.reason == "TooManyRequests"
        assert caught.value.definite
        await world.heal(refused)
        with pytest.raises(StatusError, match="not found"):
            await client.get("ConfigMap", "b", "default")
        await world.fault(ApiFault(way="error", code=500, verbs=("create",)))
        made = []
        for n in range(20):
            with pytest.raises(StatusError) as caught:
                await client.create(settings(f"c{n}"))
            assert not caught.value.definite
            try:
                made.append(await client.get("ConfigMap", f"c{n}", "default"))
            except StatusError:
                continue
        assert 0 < len(made) < 20  # nobody can know

    simulate(scenario)


@pytest.mark.parametrize("code", REASONS)
def test_an_error_names_neither_the_fault_nor_the_apiserver(code: int) -> None:
    """Otherwise the first failed command, or an Event that quotes one, would solve a round of the gym."""

    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        await cluster.world.fault(ApiFault(way="error", code=code, verbs=("create",)))
        with pytest.raises(StatusError) as caught:
            await client.create(settings("a"))
        assert caught.value.code == code
        assert not re.search("fault|inject|apiserver", json.dumps(caught.value.to_body()))

    simulate(scenario)


def test_a_stale_apiserver_serves_the_past_until_it_is_healed() -> None:
    async def scenario(cluster: Cluster) -> None:
        world = cluster.world
        liar, other = await cluster.client("one", first=0), await cluster.client("two", first=1)
        await other.create(settings("a"))
        await liar.list("ConfigMap")
        rule = await world.fault(ApiFault(way="stale", src=("apiserver-0",)))
        seen: list[str] = []
        watching = asyncio.ensure_future(_watch(liar, seen))
        await asyncio.sleep(0.5)
        await other.create(settings("b"))
        await asyncio.sleep(1.0)
        listed = await liar.list("ConfigMap")
        assert [o["metadata"]["name"] for o in listed["items"]] == ["a"]
        assert seen == ["a"]
        assert (await liar.get("ConfigMap", "b", "default"))["data"] == {"value": "1"}  # not from the cache
        assert len((await other.list("ConfigMap"))["items"]) == 2
        hit = sum(row[2] for row in (await world.fault_counts())[rule])
        assert hit >= 2  # the event that was held back, and the list
        await world.heal(rule)
        await asyncio.sleep(0.1)
        assert seen == ["a", "b"]
        assert len((await liar.list("ConfigMap"))["items"]) == 2
        watching.cancel()

    simulate(scenario, apiservers=2)


async def _watch(client: Any, seen: list[str]) -> None:
    async with client.watch("ConfigMap") as events:
        async for event in events:
            if event["type"] != "BOOKMARK":
                seen.append(event["object"]["metadata"]["name"])


def test_missed_events_are_left_out_and_lists_know_better() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        seen: list[str] = []
        watching = asyncio.ensure_future(_watch(client, seen))
        await asyncio.sleep(0.2)
        rule = await cluster.world.fault(ApiFault(way="missed", probability=0.5, kinds=("ConfigMap",)))
        for n in range(40):
            await client.create(settings(f"m{n:02}"))
        await asyncio.sleep(0.5)
        assert 5 < len(seen) < 35
        ((_, _, hit, passed),) = (await cluster.world.fault_counts())[rule]
        assert (hit, passed) == (40 - len(seen), len(seen))
        assert len((await client.list("ConfigMap"))["items"]) == 40
        watching.cancel()

    simulate(scenario)


def test_writes_are_noted_with_their_user_only_if_wanted() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client("writer")
        await client.create(settings("a"))
        await client.update({**settings("a", "2")})
        await client.delete("ConfigMap", "a", "default")

    world = simulate(scenario, trace=True)
    mine = [r for r in world.notes("write") if r[5]["user"] == "writer"]
    assert [r[5]["verb"] for r in mine] == ["create", "update", "delete"]
    assert {r[5]["key"] for r in mine} == {"default/a"}
    sent = {r[7] for r in world.network.records if r[2] == "writer" and r[4] == "send"}
    assert all(r[5]["message"][0] == "writer" and r[5]["message"][2] in sent for r in mine)
    assert not simulate(scenario).notes("write")


# ── over HTTPS ───────────────────────────────────────────────────────────────────────────────────────────────


async def over_the_bus(counter: Counter, verb: str, **body: Any) -> tuple[int, str]:
    """(HTTP's code, reason) of one request, without the retries of a client."""
    try:
        await counter.client.rpc.call("apiserver-9", f"configmap.{verb}", body, timeout=5.0)
    except StatusError as error:
        return error.code, error.reason
    return 200, ""


async def over_https(counter: Counter, verb: str, **body: Any) -> tuple[int, str]:
    method, path = ("POST", MAPS) if verb == "create" else ("GET", f"{MAPS}/{body.get('name')}")
    answer = await counter.ask(method, path, body.get("object"))
    return (200, "") if answer.status < 300 else (answer.status, json.loads(answer.body)["reason"])


@pytest.mark.parametrize(
    ("fault", "code", "reason"),
    [
        (ApiFault(way="overloaded"), 429, "TooManyRequests"),
        (ApiFault(way="error", code=429), 429, "TooManyRequests"),
        (ApiFault(way="error", code=500), 500, "InternalError"),
        (ApiFault(way="error", code=503), 503, "ServiceUnavailable"),
        (ApiFault(way="error", code=504), 504, "Timeout"),
    ],
    ids=lambda value: f"{value.way}-{value.code}" if isinstance(value, ApiFault) else None,
)
def test_both_transports_answer_the_same_error(fault: ApiFault, code: int, reason: str) -> None:
    async def scenario(counter: Counter) -> None:
        await counter.client.create(config_map("a"))
        rule = await counter.world.fault(fault)
        for ask in (over_the_bus, over_https):
            assert await ask(counter, "get", name="a") == (code, reason)
            assert await ask(counter, "create", object=config_map("b")) == (code, reason)
        await counter.world.heal(rule)
        for ask in (over_the_bus, over_https):
            assert await ask(counter, "get", name="a") == (200, "")

    standing(scenario)


def test_clients_are_asked_to_retry_an_overloaded_apiserver() -> None:
    async def scenario(counter: Counter) -> None:
        await counter.world.fault(ApiFault(way="overloaded"))
        answer = await counter.ask("GET", MAPS)
        assert (answer.status, answer.headers["Retry-After"]) == (429, "1")
        assert json.loads(answer.body)["details"] == {"retryAfterSeconds": 1}

    standing(scenario)


def test_a_slow_apiserver_is_slow_over_https_and_ends_in_time() -> None:
    async def scenario(counter: Counter) -> None:
        rule = await counter.world.fault(ApiFault(way="slow", seconds=2.0))
        began = counter.world.time()
        assert (await counter.ask("GET", MAPS)).status == 200
        assert began + 2.0 <= counter.world.time() < began + 3.0
        began = counter.world.time()
        assert (await counter.ask("GET", MAPS, timeout="1s")).status == 504
        assert counter.world.time() - began == pytest.approx(1.0)
        await counter.world.heal(rule)

    standing(scenario)


def test_a_write_that_fails_over_https_may_have_happened() -> None:
    async def scenario(counter: Counter) -> None:
        rule = await counter.world.fault(ApiFault(way="error", code=500, verbs=("create",)))
        for n in range(20):
            assert (await counter.ask("POST", MAPS, config_map(f"m{n}"))).status == 500
        await counter.world.heal(rule)
        assert 0 < len((await counter.said("GET", MAPS))["items"]) < 20

    standing(scenario)


def test_a_watch_over_https_is_refused_before_it_begins() -> None:
    async def scenario(counter: Counter) -> None:
        rule = await counter.world.fault(ApiFault(way="overloaded", verbs=("watch",)))
        refused = await counter.watch(MAPS, ADMIN)
        assert isinstance(refused, HttpResponse)
        assert (refused.status, refused.headers["Retry-After"]) == (429, "1")
        assert (await counter.ask("GET", MAPS)).status == 200
        await counter.world.heal(rule)
        assert isinstance(await counter.watch(MAPS, ADMIN), StreamingResponse)

    standing(scenario)


def test_events_are_left_out_of_watches_over_https() -> None:
    async def scenario(counter: Counter) -> None:
        stream = await counter.watch(MAPS, ADMIN)
        assert isinstance(stream, StreamingResponse)
        events: list[bytes] = []
        running = asyncio.ensure_future(stream.run(events.append))
        await asyncio.sleep(0.5)
        rule = await counter.world.fault(ApiFault(way="missed", users=("kubernetes-admin",)))
        await counter.client.create(config_map("a"))
        await asyncio.sleep(0.5)
        await counter.world.heal(rule)
        await counter.client.create(config_map("b"))
        await asyncio.sleep(0.5)
        running.cancel()
        assert [json.loads(event)["object"]["metadata"]["name"] for event in events] == ["b"]

    standing(scenario)


def test_a_fault_of_some_requests_leaves_the_others_alone() -> None:
    async def scenario(counter: Counter) -> None:
        await counter.world.fault(ApiFault(way="error", code=503, users=("kubelet-*",)))
        await counter.world.fault(ApiFault(way="error", code=503, kinds=("Secret",)))
        await counter.world.fault(ApiFault(way="error", code=503, verbs=("patch",)))
        assert (await counter.ask("POST", MAPS, config_map("a"))).status == 201
        assert (await counter.ask("PATCH", f"{MAPS}/a", {"data": {"x": "1"}})).status == 503
        assert (await counter.ask("GET", MAPS.replace("configmaps", "secrets"))).status == 503
        await counter.world.fault(ApiFault(way="error", code=500, users=("kubernetes-*",)))
        assert (await counter.ask("GET", MAPS)).status == 500

    standing(scenario)


def test_a_patch_of_a_subresource_is_a_patch() -> None:
    async def scenario(counter: Counter) -> None:
        await counter.world.fault(ApiFault(way="error", code=503, verbs=("patch",)))
        scale = "/apis/apps/v1/namespaces/default/deployments/web/scale"
        assert (await counter.ask("PATCH", scale, {"spec": {"replicas": 2}})).status == 503

    standing(scenario)


def test_health_and_discovery_are_served_whatever_the_fault() -> None:
    async def scenario(counter: Counter) -> None:
        for way in ("slow", "overloaded", "error"):
            await counter.world.fault(ApiFault(way=way, seconds=20.0))
        began = counter.world.time()
        for path in ("/livez", "/readyz", "/healthz", "/version", "/metrics", "/api", "/apis/apps/v1", "/openapi/v3"):
            assert (await counter.ask("GET", path)).status == 200, path
        review = {"spec": {"resourceAttributes": {"verb": "get", "resource": "pods"}}}
        path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
        assert (await counter.ask("POST", path, review)).status == 201
        assert counter.world.time() - began < 1.0

    standing(scenario)
