"""Caches that keep objects as bytes or share their parts give the same answers as those that keep them whole."""

import asyncio
from dataclasses import replace
from functools import partial
from random import Random

import pytest

from cluster.api import meta, views
from cluster.api.selectors import parse_field_selector, parse_label_selector
from cluster.apiserver.errors import page_expired
from cluster.apiserver.offload import Offload
from cluster.apiserver.registry import reads
from cluster.apiserver.rest.http_messages import HttpRequest
from cluster.apiserver.rest.serialization.negotiation import YAML
from cluster.apiserver.storage import watch_cache
from cluster.apiserver.storage.watch_cache import Selection, StoreEvent, WatchCache
from cluster.base.errors import StatusError, UsageError
from cluster.bus.wire import pack, unpack
from cluster.client import cache as client_cache
from cluster.client.cache import Cache, Scope
from cluster.config.spec import PROFILES, ClusterSpec
from cluster.controllers import manager
from cluster.journal.records import SEND
from cluster.scheduler import component as scheduler
from cluster.topology import ClusterPaths, master_hosts, worker_hosts
from cluster.world.interface import eventually
from tests.cluster.apiserver.cluster import TIMING, deployment, pod, simulate
from tests.cluster.apiserver.rest.counter import ADMIN, standing
from tests.cluster.controllers.test_manager import Scene, _rollout
from tests.cluster.scheduler.objects import node
from tests.nodes.kubelet.test_component import play

SELECTIONS = [
    Selection(namespace, parse_label_selector(labels), parse_field_selector(fields))
    for namespace in ("", "a")
    for labels in ("", "app=n1")
    for fields in (
        "",
        "spec.nodeName=n1",
        "spec.nodeName=",
        "spec.nodeName!=n1,status.phase!=Failed",
        "spec.hostNetwork=false",
        "metadata.name=n1",
    )
]


async def senders(world, kind):
    return {record[2] for record in await world.journal() if record[4:6] == (SEND, kind)}


def random_pod(rng, key):
    """The same few words stand in several fields, and one is the beginning of another."""
    namespace, name = key.split("/")
    spec = rng.choice(({}, {"nodeName": "n1"}, {"nodeName": "n10", "hostNetwork": True}))
    metadata = {"namespace": namespace, "name": name, "labels": {"app": rng.choice(("n1", "Failed"))}}
    status = {"phase": rng.choice(("Running", "Failed"))}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec, "status": status}


def test_objects_that_are_kept_as_bytes_are_listed_and_watched_like_decoded_ones(seed, monkeypatch):
    monkeypatch.setattr(watch_cache, "_DECODED", 2)
    rng, compact, whole = Random(seed), WatchCache(["Pod"], 1000), WatchCache(["Pod"], 1000)
    for revision in range(1, 80):
        key = f"{rng.choice(('a', 'ab'))}/n{rng.randrange(6)}"
        obj = random_pod(rng, key) if rng.random() < 0.8 else None
        whole.apply(revision, [StoreEvent("Pod", key, revision, obj)])
        compact.apply(revision, [StoreEvent("Pod", key, revision, obj, data=pack(obj) if obj else b"")])

    def answers(cache, selection):
        changes = [
            (selection.event_type(each), (each.new or each.deleted_object).obj) for each in cache.since("Pod", 0)
        ]
        earlier = cache.page("Pod", selection, 3, "50:a/n0")
        listed = [stored.packed() for stored in cache.list("Pod", selection)]
        return changes, listed, [stored.obj for stored in earlier.items], earlier.continue_

    for selection in SELECTIONS:
        assert answers(compact, selection) == answers(whole, selection)
    assert sum(stored.decoded is not None for stored in compact.objects("Pod")) <= 2 < len(compact.objects("Pod"))


def test_a_selector_decodes_only_the_objects_that_may_match(monkeypatch):
    cache, decoded = WatchCache(["Pod"], 1000), []
    for i in range(1, 1000):
        obj = pod(f"app{i}-0", nodeName=f"n{i}")
        cache.apply(i, [StoreEvent("Pod", meta.key_of(obj), i, obj, data=pack(obj))])
    monkeypatch.setattr(watch_cache, "unpack", lambda data: decoded.append(data) or unpack(data))
    kubelets = Selection(fields=parse_field_selector("spec.nodeName=n7"))
    assert [change.key for change in cache.since("Pod", 0) if kubelets.event_type(change)] == ["default/app7-0"]
    assert len(cache.list("Pod", Selection("default", parse_label_selector("app=app8")))) == 1
    assert len(cache.list("Pod", Selection(fields=parse_field_selector("status.phase!=Failed")))) == 999
    assert len(decoded) == 1


def test_a_list_that_is_too_long_for_one_message_arrives_whole(monkeypatch):
    async def scenario(cluster):
        client, lists = await cluster.client(), []
        made = [await client.create(pod(f"web-{i}")) for i in range(7)]
        whole = await client.list("Pod")
        monkeypatch.setattr(reads, "_MESSAGE_BYTES", 2 * len(pack(made[0])))
        read = client._read
        monkeypatch.setattr(client, "_read", lambda *args, **body: lists.append(body) or read(*args, **body))
        assert await client.list("Pod") == whole
        assert whole["items"] == made
        assert len(lists) == 3
        table = await client.table("Pod")
        assert [row[0] for row in table["rows"]] == [each["name"] for each in table["objects"]]
        assert [row[0] for row in table["rows"]] == [meta.name_of(each) for each in made]
        assert (await client.list("Pod", limit=5))["items"] == made[:5]

    simulate(scenario)


def test_a_list_in_several_messages_begins_again_if_its_revision_has_expired(monkeypatch):
    async def scenario(cluster):
        client = await cluster.client()
        made = [await client.create(pod(f"web-{i}")) for i in range(5)]
        monkeypatch.setattr(reads, "_MESSAGE_BYTES", 2 * len(pack(made[0])))
        read, expirations = client._read, 1

        async def expiring(*args, **body):
            nonlocal expirations
            if body["continue"] and expirations:
                expirations -= 1
                raise page_expired()
            return await read(*args, **body)

        monkeypatch.setattr(client, "_read", expiring)
        assert (await client.list("Pod"))["items"] == made
        expirations = 100
        with pytest.raises(StatusError, match="too old"):
            await client.list("Pod")

    simulate(scenario)


def test_the_thread_for_large_objects_decodes_nothing_in_the_cache(monkeypatch):
    """Decoding one object drops another, which the loop may be reading at that moment."""
    is_offloaded, decoded = False, []

    async def run(offload, size, work, *args):
        nonlocal is_offloaded
        is_offloaded = True
        try:
            return work(*args)
        finally:
            is_offloaded = False

    async def story(counter):
        for name in ("a", "b"):
            await counter.client.create(node(name))
            await counter.client.create(pod(name))
        as_yaml = HttpRequest("GET", "/api/v1/namespaces/default/pods/a", {}, {"accept": YAML}, user=ADMIN)
        assert b"name: a" in (await counter.handlers.handle(as_yaml)).body
        assert views.pod_node(await counter.client.bind("default", "a", "a", "")) == "a"

    monkeypatch.setattr(watch_cache, "_DECODED", 1)
    monkeypatch.setattr(watch_cache, "unpack", lambda data: decoded.append(is_offloaded) or unpack(data))
    monkeypatch.setattr(Offload, "run", run)
    standing(story)
    assert decoded
    assert not any(decoded), decoded


def test_the_pods_of_a_large_cache_share_their_equal_parts_and_keep_their_values():
    cache, sent = Cache(), {}
    cache.track("Pod", Scope())
    for revision in range(1, 900):
        i = revision % 300
        obj = pod(f"web-{i}", tolerations=[{"key": "k"}], **({"nodeName": f"n{i}"} if revision > 300 else {}))
        obj["metadata"] |= {"resourceVersion": str(revision), "managedFields": [{"manager": f"m{i % 2}"}]}
        obj["status"] = {
            "phase": "Running",
            "podIPs": [{"ip": str(i)}],
            "conditions": [{"status": str(revision // 600)}],
        }
        sent[meta.key_of(obj)] = pack(obj)
        cache.apply_event("Pod", "MODIFIED", unpack(pack(obj)))
    pods = cache.list("Pod")
    assert {meta.key_of(each): pack(each) for each in pods} == sent
    late = [each for each in pods if 201 < int(meta.name_of(each)[4:])]
    assert len({id(each["spec"]["tolerations"]) for each in late}) == 1
    assert len({id(each["status"]["conditions"]) for each in late}) == 1


@pytest.mark.slow
def test_a_rollout_sends_the_same_messages_with_compact_caches(monkeypatch):
    plain = simulate(_rollout, apiservers=2).digest()
    monkeypatch.setattr(watch_cache, "_DECODED", 1)
    monkeypatch.setattr(client_cache, "_SHARE_FROM", 0)
    assert simulate(_rollout, apiservers=2).digest() == plain


def test_cold_standbys_watch_nothing_and_take_over_without_doing_anything_twice():
    async def scenario(cluster):
        for i in range(2):
            for name, module in (("controller-manager", manager), ("scheduler", scheduler)):
                config = module.Config(cluster.apiservers, TIMING, warm_standby=False)
                cluster.world.add(f"{name}-{i}", f"master-{i}", partial(module.run, config=config))
        scene = Scene(cluster, await cluster.client())
        await scene.client.create(node("n0"))
        await scene.client.patch("Node", "n0", {"spec": {"taints": None}})
        await scene.client.create(deployment("web", 2))

        async def bound(count):
            return [views.pod_node(each) for each in await scene.items("Pod")] == ["n0"] * count

        await scene.until(partial(bound, 2))
        before = {meta.uid_of(each) for each in await scene.items("Pod")}
        leaders = {note[2] for note in cluster.world.notes("role") if note[5]["role"] == "leader"}
        assert await senders(cluster.world, "pod.list") == {"tester", *leaders}
        for name in sorted(leaders):
            await cluster.world.crash(name)
        await scene.client.scale("Deployment", "web", "default", 3)
        await scene.until(partial(bound, 3))
        await asyncio.sleep(5)
        assert await bound(3)
        assert before < {meta.uid_of(each) for each in await scene.items("Pod")}

    simulate(scenario)


@pytest.mark.parametrize(
    ("masters", "workers", "profile", "warm"),
    [(3, 201, "kubernetes", False), (3, 200, "kubernetes", True), (1, 201, "kubernetes", True), (3, 201, "fast", True)],
)
def test_standbys_are_cold_only_in_a_large_cluster_with_long_leases(masters, workers, profile, warm):
    spec = ClusterSpec(masters, workers, profile=profile, timing=PROFILES[profile])
    assert [host.spec.config.get("warm_standby", True) for host in master_hosts(spec, 0)[1:]] == [warm, warm]


def test_a_packed_kubelet_starts_a_pod_with_one_status_and_no_token_but_waits_for_other_volumes():
    spec = ClusterSpec(1, 201, runtime="simulated", pack=250)
    config = worker_hosts(spec, "worker-0", ClusterPaths())[0].spec.config
    token = {"name": "kube-api-access-x", "projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}}

    def add(bench, name, *volumes):
        mounts = [{"name": each["name"], "mountPath": f"/{each['name']}"} for each in volumes]
        bench.pod(name, {"name": "main", "image": "nginx", "volumeMounts": mounts}, volumes=list(volumes))

    async def scenario(bench):
        await bench.boot(**{name: config[name] for name in ("packed", "report_delay", "service_links")})
        add(bench, "quick", token)
        add(bench, "waiting", token, {"name": "settings", "configMap": {"name": "late"}})
        await eventually(lambda: bench.ready("quick") and bool(bench.events("Started")), within=5)
        await eventually(lambda: bench.waits("waiting") == "ContainerCreating", within=5)
        assert [call for call in bench.api.calls if call[0] == "pod.patch-status" and "quick" in call[1]] == [
            ("pod.patch-status", "default/quick")
        ]
        bench.api.put({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "late", "namespace": "default"}})
        await eventually(lambda: bench.ready("waiting"), within=30)
        assert await senders(bench.world, "configmap.watch") == {"kubelet-0"}
        assert not await senders(bench.world, "service.watch")
        assert not await senders(bench.world, "serviceaccount.token")

    play(scenario)


@pytest.mark.parametrize(
    ("change", "remedy"),
    [({"workers": 5001}, "0 to 5000"), ({"pack": 0}, "--pack of at least 50"), ({"cloud": True}, "3000 with --cloud")],
)
def test_a_cluster_beyond_the_limits_is_refused(change, remedy):
    largest = ClusterSpec(1, 5000, runtime="simulated", pack=250)
    with pytest.raises(UsageError, match=remedy):
        replace(largest, **change)
