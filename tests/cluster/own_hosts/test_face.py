"""What `capstan.Host` offers does the same in both worlds."""

import re
from pathlib import Path

import pytest

import capstan
from cluster.own_hosts.api import Api
from cluster.own_hosts.disk import Disk
from cluster.own_hosts.store import Store
from tests.cluster.own_hosts.programs import decided, run

WORLDS = ["sim", pytest.param("proc", marks=pytest.mark.proc)]


@pytest.mark.parametrize("world", WORLDS)
def test_messages_calls_the_disk_and_a_restart(tmp_path, world):
    code = """
    from helper import boots

    async def run(host: capstan.Host, greeting="?"):
        boots.append(host.boot)
        host.decide("booted", stored=host.disk.read("log").decode(), boots=boots, peers=host.peers)
        host.disk.append("log", b"synced")
        await host.disk.sync("log")
        host.disk.append("log", b", and lost")
        if host.name == "node-0":
            host.send("node-1", "ignored")
            host.send("node-1", "note", (1, {2: b"x"}))
            answer = await host.call("node-1", "hello", greeting, timeout=20)
            note = await host.receive("note.reply")
            host.decide("answered", answer.sender, body=answer.body, note=note.body)
            try:
                await host.call("node-2", "hello", timeout=0.05)
            except TimeoutError as error:
                host.decide("timed-out", text=str(error), nothing=await host.receive(timeout=0.01))
        elif host.name == "node-1":
            (await host.receive("hello")).reply("hi")
            note = await host.receive("other", "note")
            note.reply(repr(note.body))
    """
    (tmp_path / "helper.py").write_text("boots = []\n")
    add = {"node": {"run": "node.py", "count": 3, "args": {"greeting": "hello"}}}
    timeline = [{"wait": "1.5s"}, {"kill": "node-2", "disk": "synced", "for": "0.1s"}]
    result = run(tmp_path, code, world=world, add=add, timeline=timeline, duration="2.5s")
    assert result, result.reason
    assert [(each.subject, each.facts) for each in decided(result, "answered")] == [
        ("node-1", {"body": "hi", "note": "[1, {2: b'x'}]"})
    ]
    [timeout] = decided(result, "timed-out")
    assert timeout.facts == {"text": "node-2 has not answered 'hello' within 0.05 s", "nothing": None}
    assert [each.facts for each in decided(result, "booted") if each.host == "node-2"] == [
        {"stored": "", "boots": [1], "peers": ["node-0", "node-1"]},
        {"stored": "synced", "boots": [2], "peers": ["node-0", "node-1"]},
    ]


@pytest.mark.parametrize("world", WORLDS)
def test_the_store_and_its_watch_outlast_a_crash_of_the_member(tmp_path, world):
    code = """
    async def retried(request):
        while True:
            try:
                return await request()
            except capstan.StatusError:
                await asyncio.sleep(0.1)

    async def run(host):
        store = host.store
        if host.name == "node-1":
            async for entry in store.watch("lock/"):
                host.decide("saw", entry.key, value=entry.value)
        await retried(lambda: store.get("lock/a"))
        await asyncio.sleep(0.5)
        first = await store.put("lock/a", "mine", if_revision=0)
        refused = await store.put("lock/a", "theirs", if_revision=0), await store.delete("lock/a", if_revision=1)
        same = await store.list("lock/") == [await store.get("lock/a", stale=True)] == [("lock/a", "mine", first)]
        host.decide("wrote", refused=refused, same=same, missing=await store.get("lock/b"))
        await asyncio.sleep(2)
        await retried(lambda: store.put("lock/a", "brief", ttl=1))
    """
    timeline = [{"wait": "1.5s"}, {"kill": "store-0", "for": "0.3s"}]
    add = {"node": {"run": "node.py", "count": 2}}
    cluster = {"only": "store", "masters": 1}
    result = run(tmp_path, code, world=world, cluster=cluster, add=add, timeline=timeline, duration="8s")
    assert result, result.reason
    assert [each.facts for each in decided(result, "wrote")] == [
        {"refused": [None, False], "same": True, "missing": None}
    ]
    assert [(each.subject, each.facts["value"]) for each in decided(result, "saw")] == [
        ("lock/a", value) for value in ("mine", "brief", None)
    ]


SCHEDULER = """
async def run(host: capstan.Host):
    async for change, pod in host.api.watch("Pod"):
        if change == "ADDED" and not pod["spec"].get("nodeName"):
            node = max(node["metadata"]["name"] for node in await host.api.list("Node"))
            host.decide("bind", await host.api.bind(pod, node), because=pod, node=node)
"""
POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web"},
    "spec": {"schedulerName": "mine", "containers": [{"name": "web", "image": "nginx"}]},
}


def test_a_scheduler_binds_through_the_api_and_why_names_its_decision(tmp_path):
    timeline = [{"apply": POD}, {"await": "pod web is Ready"}]
    add = {"my-scheduler": {"run": "node.py", "at": "master-0"}}
    result = run(tmp_path, SCHEDULER, cluster={"masters": 1, "workers": 2}, add=add, timeline=timeline)
    assert result, result.reason
    steps = [(step.host, step.text) for step in result.why("pod/web").steps]
    place = steps.index(("my-scheduler-0", 'decided `bind` about Pod/default/web (node="worker-1")'))
    assert steps[place - 1] == ("you", "created web")


def test_the_other_verbs_of_the_api(tmp_path):
    code = """
    async def run(host):
        await asyncio.sleep(1)
        made = await host.api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}})
        await host.api.update({**made, "data": {"k": "v"}})
        try:
            await host.api.update(made)
        except capstan.StatusError as error:
            host.decide("read", reason=error.reason, data=(await host.api.get("ConfigMap", "a"))["data"])
        await host.api.delete("ConfigMap", "a")
        node = await host.api.get("nodes", "worker-0")
        host.decide("read", gone=await host.api.get("ConfigMap", "a"), node=node["kind"])
        await host.api.get("Pood", "a")
    """
    result = run(tmp_path, code, cluster={"masters": 1, "workers": 1}, add={"node": "node.py"})
    assert [each.facts for each in decided(result, "read")][:2] == [
        {"reason": "Conflict", "data": {"k": "v"}},
        {"gone": None, "node": "Node"},
    ]
    assert re.search(r"node.py:14: .*pood", result.reason), result.reason


def test_a_worker_that_joins_gets_a_host_which_the_others_can_reach(tmp_path):
    code = """
    async def run(host):
        host.decide("booted", peers=host.peers, machine=host.machine)
        await asyncio.sleep(1.5)
        host.send("node-2", "hello")
    """
    add = {"node": {"run": "node.py", "at": "workers"}}
    timeline = [{"join": 1}, {"kill": "node-0", "for": "0.1s"}]
    result = run(tmp_path, code, cluster={"masters": 1, "workers": 2}, add=add, timeline=timeline)
    assert result, result.reason
    assert [(each.facts["machine"], each.facts["peers"]) for each in decided(result, "booted")] == [
        ("worker-0", ["node-1"]),
        ("worker-1", ["node-0"]),
        ("worker-2", ["node-0", "node-1"]),
        ("worker-0", ["node-1", "node-2"]),
    ]


def test_the_reference_has_every_public_name():
    page = (Path(__file__).parents[3] / "docs/reference/own-hosts.md").read_text()
    faces = {"host": capstan.Host, "host.disk": Disk, "host.store": Store, "host.api": Api, "message": capstan.Message}
    names = [f"{owner}.{name}" for owner, face in faces.items() for name in vars(face) if not name.startswith("_")]
    assert [name for name in names if not re.search(rf"`(await |async for .* in )?{re.escape(name)}\b", page)] == []
