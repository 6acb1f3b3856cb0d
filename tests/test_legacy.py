"""The adapters of cluster/_legacy do what the code of 7bdfb46 did, when they are called as a program of then would."""

import asyncio
import dataclasses
import json
from functools import partial
from types import SimpleNamespace

import pytest
from cluster.api.kinds import KINDS
from cluster.errors import UsageError
from cluster.rpc import Rpc
from cluster.world.sim import SimWorld

from tests.cluster.kubernetes.apiserver.real import on_real_store
from tests.cluster.kubernetes.apiserver.rest.counter import ADMIN, standing
from tests.cluster.kubernetes.scheduler.objects import node, pod
from tests.store.workload import seat, start

pytestmark = [pytest.mark.plain, pytest.mark.filterwarnings("ignore::DeprecationWarning")]

AUDIT = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "RequestResponse"}]}
MAPS = "/api/v1/namespaces/default/configmaps"


def test_a_store_member_that_is_put_together_as_it_was():
    from store.admin import Admin
    from store.service import Service
    from store.storage import Storage

    from store import codec
    from store.member import Config, Member

    parts = SimpleNamespace()

    async def run(host):
        config = Config(("store-0",), snapshot_entries=5)
        parts.storage, recovered = await Storage.open(host.disk, config.wal_segment_bytes)
        parts.member = Member(host, config, parts.storage, recovered)
        rpc = Rpc(host, keepalive=config.keepalive)
        for kind in codec.RAFT_KINDS:
            rpc.hear(kind, parts.member.heard)
        Service(rpc, config, parts.member)
        Admin(rpc, config, parts.member, parts.storage)
        await parts.member.work()

    async def scenario():
        world.add("store-0", "master-0", run)
        store = await seat(world, "client", 1)
        first = await store.put(b"k", b"0")
        async with store.watch(b"k", revision=first.revision + 1) as watch:
            for i in range(12):
                await store.put(b"k", b"%d" % i)
            assert (await anext(aiter(watch))).events[0].kv.value == b"0"
        assert (await store.status("store-0")).role == "leader"
        await asyncio.sleep(0.5)
        member, storage, upkeep = parts.member, parts.storage, parts.member.upkeep
        upkeep.look()
        assert (upkeep.saving, upkeep.lessor.leading, upkeep.led_since > 0) == (None, True, True)
        assert min(member.applied_bytes, storage.wal_bytes, storage.wal_segments) > 0
        newer = dataclasses.replace(storage.snapshot, index=member.applied + 1)
        await storage.save(newer, member.machine.dump())
        assert storage.snapshot == newer
        assert len(storage.chunk(newer, 0, 1 << 20)) == storage.snapshot_size(newer)

    with SimWorld(1) as world:
        world.run(scenario())


def test_a_passage_takes_a_seat_and_is_audited():
    from cluster.apiserver.auth.rules import Attributes
    from cluster.apiserver.rest.passage import Turnstile

    async def scenario(counter):
        server = counter.server
        turnstile = Turnstile(server.host, server.fairness, server.audit)
        passage = turnstile.begin("POST", MAPS, {"user-agent": "old/1"}, "127.0.0.9")
        passage.authenticated(ADMIN)
        await passage.sit(ADMIN, 1)
        passage.named(ADMIN, Attributes("create", resource="configmaps", namespace="default"), "v1")
        passage.allowed()
        passage.sent({"metadata": {"name": "a"}})
        passage.answered({"made": True})
        passage.leave()
        passage.complete(201)
        unknown = turnstile.begin("GET", "/secret?x", {}, "")
        unknown.refused(ADMIN, {"status": "Failure", "reason": "Forbidden", "message": "no"})
        unknown.complete(403)
        last = {line["auditID"]: line for line in await counter.lines()}
        line = last[passage.id]
        assert (line["objectRef"]["name"], line["responseStatus"]["code"], line["userAgent"]) == ("a", 201, "old/1")
        assert (line["responseObject"], passage.record.who) == ({"made": True}, ADMIN)
        assert list(line["annotations"].values()) == ["allow"]
        assert list(last[unknown.id]["annotations"].values()) == ["forbid"]

    standing(scenario, audit=AUDIT)


def test_handlers_with_authorizers_of_their_own():
    from cluster.apiserver.rest.exchange import Http
    from cluster.apiserver.rest.handlers import Handlers
    from cluster.apiserver.rest.identity import Grant, Rule, Who

    async def scenario(counter):
        await counter.server.settled()
        assert (counter.server.is_open(), counter.server.is_settled()) == (True, True)
        readers = Handlers(counter.server, "127.0.0.1:6443", (Grant("", (Rule(("list",), ("*",), ("*",)),)),))
        body = json.dumps({"metadata": {"name": "a"}}).encode()
        create = Http("POST", MAPS, {}, {"content-type": "application/json"}, body, who=Who("ann", ()))
        assert (await readers.handle(Http("GET", MAPS, who=create.who))).status == 200
        assert (await readers.handle(create)).status == 403
        assert (await counter.handlers.handle(create)).status == 201

    standing(scenario)


def test_a_request_on_the_bus_is_served_harmed_and_audited():
    from cluster.apiserver.busaudit import audited
    from cluster.apiserver.faults import harmed
    from cluster.apiserver.request import serve

    kind = KINDS["ConfigMap"]

    async def scenario(counter):
        server = counter.server

        async def create(call):
            if call.args.object(kind)["metadata"]["name"] == "slow":
                await asyncio.sleep(60)
            return await harmed(server.host, call.request, kind.kind, partial(server.verbs.create, kind, call))

        async def handle(request):
            return await audited(
                server.audit, kind, request, 7.0, lambda _: serve(request, 1.0, server.is_open, create)
            )

        server.rpc.serve("old.create", handle)
        rpc = Rpc(await counter.world.join("old-client", "desk"))
        for name in ("quick", "slow"):
            obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "default"}}
            await asyncio.gather(
                rpc.call("apiserver-9", "old.create", {"object": obj}, timeout=2.0), return_exceptions=True
            )
        lines = [line for line in await counter.lines() if line["stage"] == "ResponseComplete"]
        codes = {line["objectRef"]["name"]: line["responseStatus"]["code"] for line in lines}
        assert codes == {"quick": 201, "slow": 504}
        assert (await counter.ask("GET", f"{MAPS}/quick")).status == 200

    standing(scenario, audit=AUDIT)


def test_a_watch_and_the_metrics_api_of_an_apiserver():
    from cluster.apiserver.measures import Measures
    from cluster.apiserver.rest.identity import attributes
    from cluster.apiserver.rest.paths import parse
    from cluster.apiserver.rest.requests import Ask
    from cluster.apiserver.rest.serialization.negotiation import MediaTypeOptions
    from cluster.apiserver.rest.watches import watch

    async def scenario(counter):
        written, asked = [], Ask("watch", {}, seconds=1.0)
        await watch(counter.server, KINDS["Namespace"], asked, (MediaTypeOptions(), ""), written.append)
        assert b'"name":"kube-system"' in b"".join(written)
        rpc = Rpc(await counter.world.join("metrics", "desk"))
        Measures(rpc, counter.server.cache).register()
        caller = Rpc(await counter.world.join("old-client", "desk"))
        assert (await caller.call("metrics", "nodemetrics.list", {}, timeout=5.0))["kind"] == "NodeMetricsList"

    standing(scenario)
    assert attributes("GET", parse(MAPS), "watch", MAPS, {}).verb == "watch"


def test_classes_whose_fields_have_another_order_today():
    from cluster.apiserver.audit import Record
    from cluster.apiserver.audit.policy import AuditRecord
    from cluster.controllers.controller_revisions import Revisions as Today
    from cluster.controllers.history import Revisions
    from cluster.world.proc.registry import Record as Host

    record = Record("id", "/uri", "get", ADMIN, 5.0, "apps", sent={"a": 1})
    assert record == AuditRecord("/uri", "get", ADMIN, "apps", id="id", received=5.0, request_object={"a": 1})
    assert Revisions("abc", [], [], True) == Today("abc", "", [], [], collision=True)
    assert isinstance(Today("abc", "web-abc", [], []), Revisions)
    host = Host("a", "m", "127.0.0.1", 1, seat=True, member="channel")
    assert (host.is_client, host.channel, host.member) == (True, "channel", "channel")

    class Mine(Revisions):
        pass

    assert type(Mine("abc", [], known=[])) is Mine
    assert not isinstance(Revisions("abc", [], []), Mine)


def test_the_text_of_metrics():
    from cluster.apiserver.rest import metering, ownprocess

    assert metering.plain("up", "gauge", "Help.", 1.0) == "# HELP up Help.\n# TYPE up gauge\nup 1\n"
    assert metering.by_kind("n", "gauge", "", [('a"b', 0.5)]).endswith('n{resource="a\\"b"} 0.5\n')
    meter = metering.Meter()
    for seconds in (0.01, 0.3):
        meter.answered(metering.Labels("GET"), 200, seconds)
    lines = "".join(meter.families()).splitlines()
    counts = [line.split()[-1] for line in lines if 'le="0.025"' in line or 'le="0.4"' in line or "_count" in line]
    assert counts == ["1", "2", "2"]
    assert any(text.startswith("# HELP process_cpu_seconds_total ") for text in ownprocess.families())


def test_the_terms_and_constraints_of_the_scheduler():
    from cluster.scheduler.affinity import ANTI_AFFINITY, Constraints, Term
    from cluster.scheduler.snapshot import PodInfo

    text = {"labelSelector": {"matchLabels": {"app": "a"}}, "topologyKey": "zone"}
    rules = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [text]}}
    info = PodInfo.of(pod("a", labels={"app": "a"}, affinity=rules))
    assert info.anti_affinity == (text,)
    same = [getattr(info, field.name) for field in dataclasses.fields(info)[:14]]
    assert PodInfo(*same, info.anti_affinity, info.shape, info.only_nodes) == info
    term = Term.of(text, "other")
    assert [Term(term.selector, where, "zone").matches(info) for where in (("other",), ("default",), None)] == [0, 1, 1]
    assert term == Term(term.selector, ("other",), key="zone")
    constraints = Constraints([], wanted=[], first=False, forbidden={("zone", "x"): ANTI_AFFINITY})
    assert [constraints.check(SimpleNamespace(labels={"zone": zone})) for zone in "xy"] == [ANTI_AFFINITY, ()]


def test_a_session_of_the_scheduler_binds_pods():
    from cluster.client.informer import InformerSet
    from cluster.scheduler.component import Config, Session

    async def scenario(real):
        host = await real.world.join("scheduler-0", "master-0")
        client = real.seated(host)
        informers = InformerSet(client, real.timing)
        informers.add("Pod")
        informers.add("Node")
        session = Session(host, Config(real.apiservers), client, informers)
        informers.cache.on_change("Pod", session.pod_changed)
        informers.cache.on_change("Node", session.node_changed)
        tasks = [asyncio.ensure_future(work) for work in (informers.run(), session.run())]
        await client.create({"apiVersion": "v1", "kind": "Node", **node("worker-0")})
        await client.create({"apiVersion": "v1", "kind": "Pod", **pod("a", tolerations=[{"operator": "Exists"}])})
        await asyncio.sleep(2)
        assert (await client.get("Pod", "a", "default"))["spec"]["nodeName"] == "worker-0"
        for task in tasks:
            task.cancel()

    on_real_store(scenario)


def test_the_targets_of_a_command():
    from cluster.cli.roles import Cast, Chosen, resolve_targets, store_leader
    from cluster.experiments.observer import Observer
    from cluster.topology import ClusterSpec

    async def scenario():
        names = await start(world)
        store = await seat(world, "client")
        await store.put(b"k", b"v")
        hosts = {name: {"machine": f"master-{i}", "state": "running"} for i, name in enumerate(names)}
        session = SimpleNamespace(
            spec=ClusterSpec(masters=3),
            store=lambda: asyncio.sleep(0, store),
            world=SimpleNamespace(call=lambda _: asyncio.sleep(0, hosts)),
        )
        cast, leader = await Cast.of(session), (await store.status("store-0")).leader
        assert await store_leader(session) == leader
        machine, leading, following = await resolve_targets(cast, ["master-1", "leader:store", "follower:store"])
        assert machine == Chosen("master-1", True, ("store-1",), ("running",))
        assert leading.hosts == (leader,) != following.hosts
        with pytest.raises(UsageError, match="did you mean 'store-0'"):
            await resolve_targets(cast, ["stor-0"])
        observer = Observer.__new__(Observer)
        observer.context = SimpleNamespace(world=world)
        assert set(names) <= set(await observer.census())

    with SimWorld(1) as world:
        world.run(scenario())


def test_a_name_that_was_a_function_and_then_a_module():
    from cluster.cli.store import disks

    assert asyncio.run(disks(SimpleNamespace(spec=SimpleNamespace(engine="eventual")))) == {}
    assert callable(disks.survey_disks)


def test_small_functions_of_the_api_and_the_kubelet():
    from cluster.api.fielderrors import Errors
    from cluster.api.schema import Registry
    from cluster.api.validate_pod import pod_template
    from cluster.controllers.resourcequota import status
    from nodes.kubelet.backoff import Backoff
    from nodes.kubelet.usage import Usage
    from nodes.runtime.simulated_load import simulated_load

    registry, errors = Registry(), Errors()
    registry.declare("Box\n  size  int")
    registry.on_default("Box", lambda box: box.setdefault("size", 3))
    assert registry.struct("Box").fill({}) == {"size": 3}
    pod_template({"spec": {"containers": [{"name": "a", "image": "a"}], "restartPolicy": "Never"}}, (), errors)
    assert ["restartPolicy" in str(error) for error in errors.found] == [True]
    assert status({"spec": {"hard": {"pods": "2"}}}, [("Pod", pod("a"))])["used"] == {"pods": "1"}
    backoff = Backoff(10.0, 300.0)
    assert [backoff.retry(0), backoff.streak(3, 599.0), backoff.streak(3, 600.0)] == [10.0, 3, 0]
    assert Usage(SimpleNamespace(config=SimpleNamespace(runtime="simulated")), None)._load is simulated_load


def test_the_client_for_etcd_that_the_benchmark_had():
    from bench.peers import etcdpb, http2
    from bench.peers.etcd_load import Updates

    assert list(etcdpb.fields(etcdpb.put(b"k", b"v"))) == [(1, b"k"), (2, b"v")]
    assert http2.frame(http2.PING, 0, 0, b"12345678") == b"\0\0\x08\x06\0\0\0\0\0" + b"12345678"
    assert Updates({}, [b"k"]).read() == (etcdpb.RANGE, etcdpb.get(b"k"))
