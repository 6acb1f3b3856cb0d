"""`why` follows a message through its sender and a write to its host, also where the user has named no cause."""

import pytest

import capstan
from tests.cluster.own_hosts.programs import decided, run, write

RELAY = """
async def source(host):
    while True:
        host.send("relay-0", "tick")
        await asyncio.sleep(0.1)

async def relay(host):
    while await host.receive():
        host.decide("pass", "tick")
        host.send("sink-0", "tock")
        host.decide("passed", "tick")

async def sink(host, names: bool = True):
    while message := await host.receive():
        host.decide("note", "news", because=message if names else None)

async def bystander(host):
    pass
"""
CHAIN = {kind: f"node.py:{kind}" for kind in ("source", "relay", "sink", "bystander")}
CHECKS = [{"messages": {"atMost": 1000}}]
CAVEAT = "The record shows only this order."


def relayed(folder, fault, *, names=True, world="sim"):
    add = {**CHAIN, "sink": {"run": "node.py:sink", "args": {"names": names}}}
    timeline = [{**fault, "at": "0.55s", "for": "0.3s"}] if fault else []
    return run(folder, RELAY, add=add, timeline=timeline, checks=CHECKS, world=world)


def said(answer):
    return [f"{step.host} {step.text}" for step in answer.steps if step.host != "you"]


@pytest.mark.parametrize("world", ["sim", pytest.param("proc", marks=pytest.mark.proc)])
@pytest.mark.parametrize("names", [True, False])
def test_a_chain_passes_two_senders_on_its_way_to_a_fault(tmp_path, names, world):
    result = relayed(tmp_path, {"pause": "source-0"}, names=names, world=world)
    answer = result.why("sink-0", at=result.run.meta.seconds - 0.15)  # the last records of processes may be missing
    stated = " because sink-0 got `tock` from relay-0" if names else ", and named no cause"
    assert answer.headline == f"sink-0 decided `note` about news{stated}. That came after source-0 was paused. {CAVEAT}"
    assert said(answer)[1:] == [
        "source-0 sent `tick` to relay-0",
        "relay-0 decided `pass` about tick",
        "relay-0 sent `tock` to sink-0, after it had got `tick` from source-0",
        "sink-0 got `tock` from relay-0",
        "sink-0 decided `note` about news",
    ]
    assert (answer.origin, len(answer.faults), answer.roots) == ("fault", 1, ())


@pytest.mark.parametrize(
    ("fault", "step"),
    [
        ({"kill": "source-0"}, "source-0 started again"),
        ({"isolate": "source-0"}, "source-0 sent tick to relay-0, and the network dropped it"),
        ({"clockJump": {"targets": "source-0", "by": "3s"}}, "source-0 sent `tick` to relay-0"),
        ({"duplicate": "100%", "from": "source-0"}, "relay-0 got `tick` from source-0 once more"),
        ({"kill": "sink-0"}, "relay-0 sent `tock` to sink-0, which was down"),
    ],
    ids=str,
)
def test_each_way_in_which_a_fault_touches_a_sender_is_shown(tmp_path, fault, step):
    answer = relayed(tmp_path, fault).why("sink-0")
    assert answer.faults
    assert not answer.roots
    assert step in said(answer)


@pytest.mark.parametrize(("fault", "at"), [({"kill": "bystander-0"}, None), ({"kill": "source-0"}, 0.54), (None, None)])
def test_a_fault_that_has_not_happened_before_the_decision_is_not_named(tmp_path, fault, at):
    answer = relayed(tmp_path, fault).why("sink-0", at=at)
    assert not answer.faults
    assert "relay-0 sent `tock` to sink-0, after it had got `tick` from source-0" in said(answer)


def test_a_decision_without_a_cause_and_without_a_fault_says_so(tmp_path):
    answer = relayed(tmp_path, None, names=False).why("sink-0")
    assert answer.headline == "sink-0 decided `note` about news, and named no cause."
    assert said(answer)[-2] == "sink-0 got `tock` from relay-0"


def test_a_decision_after_the_sending_is_no_cause_although_the_receiver_has_the_later_clock(tmp_path):
    code = """
    async def run(host):
        if host.name == "node-0":
            host.decide("before", "it")
            host.send("node-1", "news")
            host.decide("after", "it")
        if host.name == "node-1":
            for _ in range(20):
                host.decide("busy")
            host.decide("hear", "it", because=await host.receive())
    """
    answer = run(tmp_path, code, checks=CHECKS).why("node-1")
    assert said(answer) == ["node-0 decided `before` about it", "node-1 decided `hear` about it"]


def test_a_simulated_cluster_follows_messages_too(tmp_path):
    write(tmp_path, RELAY)
    add = {kind: f"{tmp_path}/{function}" for kind, function in CHAIN.items()}
    with capstan.Cluster.simulated(only="hosts", add=add) as cluster:
        cluster.sleep(0.5)
        cluster.strike("restart: source-0")
        cluster.sleep(0.5)
        assert "source-0 started again" in said(cluster.why("sink-0"))


def test_an_operation_is_followed_to_the_host_that_has_answered_it(tmp_path):
    code = """
    async def run(host):
        value = None
        while request := await host.receive():
            value = request.body["value"] if request.kind == "write" else value
            request.reply({"type": "ok", "value": value} if request.kind == "read" else {"type": "ok"})
    """
    options = {"reads": "80%", "writes": "20%", "swaps": "0%"}
    workload = {"type": "register", "client": {"hosts": "node"}, "clients": 1, "keys": 1, "options": options}
    sections = {"workload": {**workload, "rate": 20}, "timeline": [{"restart": "node-0", "at": "1s"}]}
    result = run(tmp_path, code, add={"node": "node.py"}, checks=["linearizable"], **sections)
    reads = [row["index"] for row in result.rows("operations") if row["function"] == "read"]
    for number in reads[-5], reads[-1]:  # the last one is a final read
        steps = said(result.why(f"op/{number}"))
        assert "node-0 started again" in steps
        assert any(step.startswith("node-0 sent `read.reply` to register-client") for step in steps)


SCHEDULER = """
async def run(host):
    async for _, pod in host.api.watch("Pod"):
        if not pod["spec"].get("nodeName"):
            await host.api.bind(pod, "worker-0")
            host.decide("place", pod, because=pod)
"""
POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web"},
    "spec": {"schedulerName": "mine", "containers": [{"name": "web", "image": "nginx"}]},
}


def test_a_write_names_its_host(tmp_path):
    cluster = {"masters": 1, "workers": 1, "objects": [POD]}
    sections = {"steadyState": ["pod web is Ready"], "checks": ["steady-state"], "duration": "0.1s"}
    result = run(tmp_path, SCHEDULER, add={"mine": "node.py"}, cluster=cluster, **sections)
    assert decided(result, "place")
    steps = [(step.host, step.text) for step in result.why("pod/web").steps]
    assert steps[:2] == [
        ("you", "created web"),
        ("mine-0", "bound web to worker-0, and then decided `place` about Pod/default/web"),
    ]
    assert result.why("mine-0").headline.endswith("because you created web.")


ONCE = """
async def teller(host):
    if host.boot == 1:
        await asyncio.sleep(0.6)
        host.send("waiter-0", "news")

async def waiter(host):
    await asyncio.sleep(0.5)
    if not await host.receive(timeout=1):
        host.decide("give-up", "news", because=host.silence("teller-0", 1))
"""
NEWS = "news 1 from teller-0 to waiter-0"


@pytest.mark.parametrize(
    ("choice", "steps"),
    [
        ({"loss": NEWS}, ["teller-0 sent news to waiter-0, and the network dropped it"]),
        ({"delay": NEWS, "for": "3s"}, ["teller-0 sent news to waiter-0, and the network held it back"]),
        ({"kill": "teller-0", "at": "0.55s", "for": "1ms"}, []),
    ],
    ids=["loss", "delay", "crash"],
)
def test_a_silence_leads_to_the_fault_that_has_met_its_only_message(tmp_path, choice, steps):
    add = {"teller": "node.py:teller", "waiter": "node.py:waiter"}
    answer = run(tmp_path, ONCE, add=add, choices=[choice], checks=CHECKS, duration="2s").why("waiter-0")
    assert (answer.origin, len(answer.faults)) == ("fault", 1)
    assert said(answer) == [*steps, "waiter-0 decided `give-up` about news"]
