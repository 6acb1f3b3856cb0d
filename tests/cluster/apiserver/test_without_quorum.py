"""What an apiserver answers, and when, if its own member cannot serve. So do Kubernetes 1.34 and etcd 3.5."""

import asyncio
import json
from functools import partial

import pytest

from cluster.apiserver.component import Apiserver, Config
from cluster.apiserver.rest.handlers import Handlers
from cluster.apiserver.rest.http_messages import HttpRequest
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.config.spec import PROFILES
from cluster.sim import SimWorld
from store import member
from store.client.admin import AdminClient
from store.client.client import StoreClient
from store.config import Config as StoreConfig
from tests.cluster.apiserver.real import refused
from tests.cluster.apiserver.rest.counter import ADMIN, Counter

pytestmark = pytest.mark.slow

MAPS = "/api/v1/namespaces/default/configmaps"
STORES = ("store-0", "store-1", "store-2")


def config_map(name):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "default"}}


class Masters:
    """Three stacked masters. `api` is the apiserver whose member `own` is a follower."""

    async def start(self, world, timing):
        self.world, self.rpc = world, Rpc(await world.join("tester", "desk"), keepalive=timing.watch_keepalive)
        self.apis = {}
        for i, name in enumerate(STORES):
            config = StoreConfig(
                STORES, heartbeat=timing.raft_heartbeat, election=timing.raft_election, keepalive=timing.watch_keepalive
            )
            world.add(name, f"master-{i}", partial(member.run, config=config))
            world.add(f"apiserver-{i}", f"master-{i}", partial(self._serve, i, timing))
        await asyncio.sleep(5 * timing.raft_election)
        self.store = StoreClient(self.rpc, STORES)
        self.leader = (await self.store.status(STORES[0])).leader
        self.own, self.other = (name for name in STORES if name != self.leader)
        self.api = self.apis[self.own]
        await self.api.client.create(config_map("a"))
        await asyncio.sleep(0.2)  # until every cache has it

    async def _serve(self, i, timing, host):
        config = Config(
            STORES, STORES[i], timing=timing, stacked=True, advertise=f"127.77.0.{i + 1}", reconcile_endpoints=True
        )
        server, client = Apiserver(host, config), Client(self.rpc, (host.name,), timeout=100)
        client.retries = False
        self.apis[STORES[i]] = Counter(server, Handlers(server, "127.0.0.1:6443"), client, host, self.world)
        await server.run()

    async def lose_quorum(self):
        for name in (self.other, self.leader):
            await self.world.crash(name)

    async def over_https(self, method, path, body=None, **query):
        """Returns the status, the whole seconds that it took, and the header Retry-After."""
        began = self.world.time()
        answer = await self.api.ask(method, path, body, **query)
        return answer.status, round(self.world.time() - began), answer.headers.get("Retry-After")

    async def failure(self, request):
        """Returns the same for a request on the bus."""
        began = self.world.time()
        with pytest.raises(StatusError) as caught:
            await request
        wait = caught.value.details.get("retryAfterSeconds")
        return caught.value.code, round(self.world.time() - began), wait and str(wait)

    async def every_verb(self):
        """Returns how a create, a patch, a delete, a get and a list fail, which is the same at both entrances."""
        client, patch = self.api.client, {"data": {"x": "y"}}
        found = await asyncio.gather(
            self.over_https("POST", MAPS, config_map("b")),
            self.over_https("PATCH", f"{MAPS}/a", patch),
            self.over_https("DELETE", f"{MAPS}/a"),
            self.over_https("GET", f"{MAPS}/a"),
            self.over_https("GET", MAPS),
            self.failure(client.create(config_map("b"))),
            self.failure(client.patch("ConfigMap", "a", patch, namespace="default")),
            self.failure(client.delete("ConfigMap", "a", "default")),
            self.failure(client.get("ConfigMap", "a", "default")),
            self.failure(client.list("ConfigMap")),
        )
        assert found[:5] == found[5:]
        assert not any(wait for _, _, wait in found), "kubectl would repeat it ten times"
        return [(code, seconds) for code, seconds, _ in found[:5]]


def on_masters(story, profile="kubernetes"):
    async def whole():
        masters = Masters()
        await masters.start(world, PROFILES[profile])
        await story(masters)

    with SimWorld(0) as world:
        world.run(whole())


async def watch(client):
    async with client.watch("ConfigMap", resource_version="0") as events:
        async for _ in events:
            pass


@pytest.mark.parametrize(("profile", "write", "read"), [("kubernetes", 34, 60), ("fast", 3, 3)])
def test_every_verb_at_a_member_without_a_leader(profile, write, read):
    async def story(masters):
        await masters.lose_quorum()
        await asyncio.sleep(3)
        assert await masters.every_verb() == [(504, write)] * 3 + [(504, read)] * 2

    on_masters(story, profile)


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_without_its_own_member_it_serves_only_its_cache_although_the_others_have_a_quorum(fault):
    async def story(masters):
        watching = asyncio.ensure_future(watch(masters.api.client))
        await getattr(masters.world, fault)(masters.own)
        await asyncio.sleep(0.3)
        assert await masters.every_verb() == [(504, 34)] * 3 + [(504, 60)] * 2
        assert await masters.over_https("GET", MAPS, resourceVersion="0") == (200, 0, None)
        assert await masters.over_https("GET", f"{MAPS}/a", timeout="3s") == (504, 3, None)
        for path in ("/livez", "/readyz", "/healthz"):
            assert await masters.over_https("GET", path) == (500, 2, None)
        assert await masters.over_https("GET", "/livez/ping") == (200, 0, None)
        assert await masters.over_https("GET", "/livez/etcd") == (500, 2, None)
        excluding = HttpRequest("GET", "/livez", {"exclude": "etcd"}, user=ADMIN, query_values={"exclude": ["etcd"]})
        assert (await masters.api.handlers.handle(excluding)).status == 200
        assert not (await masters.api.client.health())["store"]
        assert watching.cancel()

    on_masters(story)


def test_without_a_leader_watches_end_and_the_cache_is_refused_until_it_is_filled_again():
    async def story(masters):
        query, lines = {"watch": "1", "resourceVersion": "0"}, []
        response = await masters.api.handlers.handle(HttpRequest("GET", MAPS, query, user=ADMIN))
        await masters.lose_quorum()
        (_, seconds, _), _ = await asyncio.gather(
            masters.failure(watch(masters.api.client)), response.run(lines.append)
        )
        assert 34 <= seconds <= 36
        assert [json.loads(line)["type"] for line in lines] == ["ADDED"]
        assert await masters.over_https("GET", MAPS, **query) == (429, 0, "1")
        assert await masters.over_https("GET", f"{MAPS}/a", resourceVersion="0", timeout="35s") == (504, 35, None)
        assert await masters.over_https("GET", MAPS, resourceVersion="0") == (429, 0, "8")
        assert await masters.failure(masters.api.client.list("ConfigMap", resource_version="0")) == (429, 0, "8")
        await masters.world.restart(masters.other)
        await asyncio.sleep(6)
        assert await masters.over_https("GET", MAPS, resourceVersion="0") == (200, 0, None)
        assert await masters.over_https("GET", "/livez") == (200, 0, None)

    on_masters(story)


def test_writes_outlast_a_short_loss_of_quorum_and_a_second_loss_soon_ends_watches():
    async def story(masters):
        await masters.lose_quorum()
        await asyncio.sleep(3)
        writes = asyncio.gather(
            masters.over_https("POST", MAPS, config_map("b")), masters.over_https("DELETE", f"{MAPS}/a")
        )
        await asyncio.sleep(3.5)
        for name in (masters.leader, masters.other):
            await masters.world.restart(name)
        assert [code for code, _, _ in await writes] == [201, 200]
        await asyncio.sleep(30)
        await masters.lose_quorum()
        assert (await masters.failure(watch(masters.api.client)))[1] <= 7

    on_masters(story)


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_a_write_for_a_leader_that_has_just_failed_is_lost(fault):
    async def story(masters):
        await getattr(masters.world, fault)(masters.leader)
        lost = asyncio.ensure_future(masters.api.client.create(config_map("b")))
        assert await masters.failure(lost) == (500, 7, None)
        if fault == "pause":
            assert not lost.exception().definite
        await masters.api.client.create(config_map("c"))

    on_masters(story)


def test_clients_and_the_service_kubernetes_leave_an_unready_apiserver_until_its_member_is_removed():
    async def story(masters):
        client = Client(masters.rpc, (masters.api.host.name, masters.apis[masters.other].host.name), timeout=5)

        async def endpoints():
            return len((await client.get("EndpointSlice", "kubernetes", "default"))["endpoints"])

        await asyncio.sleep(10)
        assert await endpoints() == 3
        await masters.world.crash(masters.own)
        code, seconds, _ = await masters.failure(watch(client))
        assert code == 503
        assert 10 <= seconds <= 13
        assert client.server != masters.api.host.name
        await asyncio.sleep(15)
        assert await endpoints() == 2
        await AdminClient(masters.rpc, masters.store.router).remove(masters.own)
        await asyncio.sleep(12)
        assert await endpoints() == 3
        await masters.api.client.create(config_map("b"))
        await refused(client.create(config_map("b")), "AlreadyExists")
        assert len((await masters.api.client.list("ConfigMap"))["items"]) == 2

    on_masters(story)


@pytest.mark.fast
def test_logs_of_a_deleted_and_of_a_silent_node():
    async def story(masters):
        spec = {"nodeName": "worker-0", "containers": [{"name": "c", "image": "nginx"}]}
        await masters.api.client.create({**config_map("p"), "kind": "Pod", "spec": spec})
        path = "/api/v1/namespaces/default/pods/p/log"
        assert await masters.over_https("GET", path) == (404, 0, None)
        await masters.api.client.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "worker-0"}})
        await masters.world.join("kubelet-0", "worker-0")
        assert await masters.over_https("GET", path) == (500, 30, None)

    on_masters(story)


@pytest.mark.fast
def test_kubectls_fallback_to_spdy_learns_that_the_kubelet_is_silent():
    async def story(masters):
        client, spec = masters.api.client, {"nodeName": "worker-0", "containers": [{"name": "c", "image": "nginx"}]}
        await client.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "worker-0"}})
        await client.create(config_map("p") | {"kind": "Pod", "spec": spec})
        request = HttpRequest("POST", "/api/v1/namespaces/default/pods/p/exec", {}, {"upgrade": "SPDY/3.1"}, user=ADMIN)
        answer = await masters.api.handlers.handle(request)
        assert json.loads(answer.body)["message"].endswith("dial kubelet-0: i/o timeout")

    on_masters(story)


@pytest.mark.parametrize(("role", "answer"), [("own", (201, 10, None)), ("leader", (500, 17, None))])
def test_a_write_that_waits_for_a_paused_member_is_lost_if_that_was_the_leader(role, answer):
    async def story(masters):
        paused = getattr(masters, role)
        masters.api = masters.apis[paused]
        await masters.world.pause(paused)
        await asyncio.sleep(5)
        writing = asyncio.ensure_future(masters.over_https("POST", MAPS, config_map("b")))
        await asyncio.sleep(10)
        await masters.world.resume(paused)
        assert await writing == answer

    on_masters(story)
