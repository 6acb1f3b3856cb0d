"""Hosts that share a process still fail one by one."""

import asyncio
import json
import os
import signal
from contextlib import suppress

import pytest

from bench.scale import deployment
from capstan.cli.main import main
from capstan.connection.running_cluster import RunningCluster
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Bandwidth, Corrupt, Delay, DropNth, Duplicate, KillAfter, Loss, Partition, Reorder
from cluster.proc.journal import read_one
from cluster.proc.launch import down, launch
from cluster.proc.world import ProcWorld
from cluster.supervisor.packs import REGISTERING
from cluster.world.interface import Spec, eventually
from tests.subnets import free_subnet

pytestmark = pytest.mark.proc
LONG = 90.0


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    where = tmp_path_factory.mktemp("packs")
    with free_subnet() as subnet:
        launch(where, {"pack": 2, "subnet": subnet, "curve": True, "drifting": True})
        yield where
        down(where)


async def look(rpc, name, write=""):
    """The first messages to a new process may be lost."""
    async with asyncio.timeout(LONG):
        while True:
            with suppress(StatusError):
                return await rpc.call(name, "look", write, timeout=1.0)


def on_guests(scenario):
    """a and b share a process, c has another."""

    async def play(folder):
        world = await ProcWorld.connect(folder)
        try:
            spec = Spec("tests.proc.guest:run")
            await asyncio.gather(*(world.start(name, f"worker-{i}", spec) for i, name in enumerate("abc")))
            rpc = Rpc(await world.join(scenario.__name__, "client"))
            for name in "abc":
                await look(rpc, name)
            await asyncio.wait_for(scenario(world, rpc), LONG)
        finally:
            await world.heal()
            for name in "abc":
                await world.remove(name)
            await world.close()

    return lambda folder: asyncio.run(play(folder))


@on_guests
async def test_one_is_cut_off(world, rpc):
    rule = await world.fault(Partition(src=("worker-0",), dst=("client",), both=False))
    with pytest.raises(StatusError):
        await rpc.call("a", "look", "", timeout=0.2)
    await look(rpc, "b")

    async def hit_it_alone():
        return [row[0] for row in (await world.fault_counts()).get(rule, ()) if row[2]] == ["a"]

    await eventually(hit_it_alone, within=LONG)
    await world.heal()
    await look(rpc, "a")


@on_guests
async def test_one_is_paused(world, rpc):
    await world.pause("a")
    waiting = asyncio.create_task(rpc.call("a", "look", "", timeout=LONG))
    for _ in range(3):
        await look(rpc, "b")
    assert not waiting.done()
    await world.resume("a")
    await waiting


@on_guests
async def test_containers_outlast_a_kill_but_not_the_power(world, rpc):
    await look(rpc, "a", "containers/x")
    before, other = await look(rpc, "a", "file"), await look(rpc, "b")
    await world.pause("a")
    await world.restart("a")
    after = await look(rpc, "a")
    assert (after["boot"], after["files"]) == (before["boot"] + 1, ["containers/x", "file"])
    await world.poweroff("worker-0")
    await world.poweron("worker-0")
    assert (await look(rpc, "a"))["files"] == ["file"]
    assert (await look(rpc, "b"))["boot"] == other["boot"]


@on_guests
async def test_each_has_its_clock(world, rpc):
    await world.skew("worker-0", offset=10_000)
    await world.drift("worker-0", 100)
    await look(rpc, "a")
    await rpc.call("a", "nap", LONG + 1, timeout=LONG)
    b, a = await look(rpc, "b"), await look(rpc, "a")
    assert a["now"] - b["now"] >= 10_000
    assert a["clock"] - b["clock"] > LONG


@on_guests
async def test_one_ends_by_its_error_or_by_a_rule(world, rpc):
    rpc.cast("a", "fail", None)
    await world.wait_ended("a")
    await world.fault(KillAfter(src=("b",), kinds=("nap.reply",)))
    await rpc.call("b", "nap", 0, timeout=LONG)
    await world.wait_ended("b")
    hosts = (await world.status())["hosts"]
    assert [hosts[name]["state"] for name in "abc"] == ["exit 1", "signal 9", "running"]
    assert "ZeroDivisionError" in hosts["a"]["reason"]
    assert "ZeroDivisionError" in world.layout.log("a").read_text()


@on_guests
async def test_a_crash_of_the_process_says_what_it_took(world, rpc):
    await look(rpc, "a", "containers/x")
    os.kill((await world.status())["hosts"]["a"]["pid"], signal.SIGKILL)
    await world.wait_ended("b")
    hosts = (await world.status())["hosts"]
    assert [hosts[name]["state"] for name in "abc"] == ["signal 9", "signal 9", "running"]
    assert hosts["b"]["reason"] == "its process pack-0 ended, with 2 hosts and their containers"
    await asyncio.gather(world.restart("a"), world.restart("b"))
    assert (await look(rpc, "a"))["files"] == []


@on_guests
async def test_new_kubelets_wait_until_earlier_ones_have_registered(world, rpc):
    names, spec = [f"kubelet-{i}" for i in range(REGISTERING + 1)], Spec("tests.proc.guest:run")
    await asyncio.gather(*(world.start(name, "worker-2", spec) for name in names[:-1]))
    await look(rpc, names[0])
    last = asyncio.create_task(world.start(names[-1], "worker-2", spec))
    assert not (await asyncio.wait([last], timeout=0.3))[0]
    rpc.cast(names[0], "register", None)
    await last
    assert "registered" in (await world.call("hosts"))[names[0]]["reached"]


def test_proxies_share_a_watch_and_meet_faults_alone(tmp_path, monkeypatch, capsys):
    async def scenario():
        async with RunningCluster.named("packed") as running:
            world, client = running.world, (await running.client()).with_timeout(LONG)

            def knows(proxy, service="web"):
                notes = [r[5] for r in read_one(world.layout.journal(proxy, 1)) if r[4] == "endpoints"]
                return any(note["service"] == f"default/{service}" and note["ready"] for note in notes)

            async def expose(name):
                spec = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
                metadata = {"name": name, "namespace": "default"}
                await client.create({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})

            async def have_hit(rules):
                counts = await world.fault_counts()
                return all(any(row[2] for row in counts.get(rule, ())) for rule in rules)

            await world.fault(Partition(src=("proxy-0",), dst=("master-0",)))
            await client.create(deployment("web", 1))
            await expose("web")
            await eventually(lambda: knows("proxy-1") and knows("proxy-2"), within=LONG)
            assert not knows("proxy-0")
            await world.heal()
            await eventually(lambda: knows("proxy-0"), within=LONG)

            slices = {"src": ("master-0",), "kinds": ("endpointslice.*",)}
            late = await world.fault(Delay(dst=("proxy-0",), seconds=10 * LONG, **slices))
            lost = await world.fault(Loss(dst=("proxy-1",), **slices))
            on_third = {"dst": ("proxy-2",), **slices}
            harmless = [Duplicate(**on_third), Reorder(probability=1, **on_third), Bandwidth(**on_third)]
            rules = [late, lost, *[await world.fault(rule) for rule in harmless]]
            await expose("second")
            await eventually(lambda: knows("proxy-2", "second"), within=LONG)
            await eventually(lambda: have_hit(rules), within=LONG)
            assert not knows("proxy-0", "second")
            assert not knows("proxy-1", "second")
            await world.heal()
            await eventually(lambda: knows("proxy-0", "second") and knows("proxy-1", "second"), within=LONG)

            rules = [
                await world.fault(kind(dst=(f"proxy-{i}",), **slices)) for i, kind in enumerate((Corrupt, DropNth))
            ]
            await expose("third")
            await eventually(lambda: knows("proxy-2", "third"), within=LONG)
            await eventually(lambda: have_hit(rules), within=LONG)
            assert not knows("proxy-0", "third")

    monkeypatch.chdir(tmp_path)
    with free_subnet() as subnet:
        try:
            assert (
                main(f"up --cluster packed --masters 1 --pack 3 --profile kubernetes --subnet {subnet} -o json".split())
                == 0
            )
            said = capsys.readouterr()
            assert json.loads(said.out)["processes"] == 6
            assert "3 in each" in said.err
            asyncio.run(scenario())
        finally:
            main(["down", "--wipe", "--cluster", "packed"])
