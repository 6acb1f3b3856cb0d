"""The evidence of a simulated cluster: its faults, their hits, and writes whose answer never came."""

import asyncio

import pytest

from capstan.connection import opening
from capstan.nemesis.injector import undo
from capstan.why.gathering.simulated_evidence import evidence_of_simulation
from capstan.why.standing import evidence_of_world
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.config.spec import ClusterSpec, Timing
from cluster.faults.hindrances import Hindrance
from cluster.faults.rules import Loss
from cluster.sim import SimWorld

CONFIG_MAP = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "x", "namespace": "default"}}
NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "x"}}


def evidence_after(play):
    async def scenario():
        cluster = await opening.simulated(world, ClusterSpec(workers=1, timing=Timing(store_retransmit=0.2)))
        await play(world, cluster)
        return evidence_of_simulation(cluster.context)

    with SimWorld(1) as world:
        return world.run(scenario())


def notes(evidence, event):
    return [note[5] for note in evidence.notes if note[4] == event]


@pytest.mark.parametrize(("obj", "dies", "writer"), [(NODE, True, ""), (NODE, False, "me"), (CONFIG_MAP, False, "me")])
def test_a_write_that_commits_without_an_answer_is_one_change_with_its_revision(obj, dies, writer):
    stored = {}

    async def play(world, cluster):
        client = Client(Rpc(await world.join("me", "client")), ("apiserver-1",), timeout=0.3)
        await asyncio.sleep(0.5)
        await world.fault(Loss(dst=("apiserver-1",), kinds=("store.txn*", "store.update*")))
        writing = asyncio.create_task(client.create(obj))
        await asyncio.sleep(0.05)
        stored.update((await (await cluster.context.client()).list(obj["kind"]))["items"][-1]["metadata"])
        if dies:
            await world.crash("apiserver-1")
        with pytest.raises(StatusError):
            await writing
        await asyncio.sleep(0.1)

    changes = [each for each in notes(evidence_after(play), "change") if each["uid"] == stored["uid"]]
    [creation] = [each for each in changes if "created" in each["aspects"]]
    assert (creation["writer"], creation["by"]) == (writer, "unknown" if dies else "user")
    assert creation["subject"].endswith("/x")
    assert 0 < creation["revision"] <= int(stored["resourceVersion"])


@pytest.mark.slow
def test_a_fault_ends_by_restart_heal_or_undo_and_owns_only_its_own_effects():
    async def play(world, cluster):
        await cluster.inject({"kill": "proxy-0"}, "")
        cut = await cluster.inject({"isolate": "leader:store"}, "")
        delay = await cluster.inject({"delay": {"by": "1ms"}}, "")
        await asyncio.sleep(1)
        await world.restart("proxy-0")
        await world.heal(cut.rules[0])
        await undo(delay)
        await asyncio.sleep(0.5)
        await cluster.inject({"kill": "proxy-0"}, "")

    evidence = evidence_after(play)
    kill, cut, delay, again = evidence.faults
    assert [fault.until - fault.since for fault in (kill, cut, delay)] == pytest.approx([1, 1, 1], abs=0.1)
    assert (len(kill.effects), again.text, again.until) == (1, "kill proxy-0", None)
    hits = {(each["rule"], each["how"]) for each in notes(evidence, "hindered")}
    assert hits == {(*cut.rules, "dropped"), (*cut.rules, "stalled"), (*delay.rules, "delayed")}


def test_a_member_of_a_federation_has_its_own_notes_under_its_own_names():
    drop = Hindrance("f1", "dropped", "east.kubelet-0", "apiserver-0", "ping")._asdict()
    records = [(1.0, 1, "east.kubelet-0", 1, "hindered", drop), (1.0, 1, "kubelet-0", 1, "boot", {})]
    [note] = evidence_of_world(records, {}, 2.0, "east").notes
    assert (note[2], note[5]["src"], note[5]["dst"]) == ("kubelet-0", "kubelet-0", "hub.apiserver-0")
