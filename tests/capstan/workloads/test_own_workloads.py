"""Every workload of own clients against a system in memory, through the real protocol and on a virtual clock."""

import asyncio
import json
from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from random import Random
from types import SimpleNamespace

import pytest

from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.checkers.validity.own_clients import never_read_back
from capstan.execution.context import RunContext, RunEnvironment, cluster_spec
from capstan.execution.recording.observer import Observer
from capstan.execution.recording.run_log import RunLog
from capstan.scenario.model import Workload
from capstan.scenario.reader import read
from capstan.scenario.workloads.own_client import TYPES, USUAL_CHECKS
from capstan.workloads.client import WorkloadClient
from capstan.workloads.own import process as own_process
from capstan.workloads.own import program as own_program
from capstan.workloads.own import workload as own_workload
from capstan.workloads.own.data_types import OWN_TYPES
from capstan.workloads.own.protocol import parse_answer
from capstan.workloads.own.values import ProtocolError
from cluster.base.errors import StatusError, UsageError
from cluster.sim import SimWorld
from cluster.topology import ClusterPaths
from tests.capstan.checkers.runs import run, strike

pytestmark = pytest.mark.slow

SECONDS, WITHIN = 4, 10
HANG, DIE = object(), object()


class System:
    """A correct system, in which each key has a list."""

    def __init__(self, type):
        self.type, self.data, self.owners = type, defaultdict(list), {}

    def perform(self, f, key="", value=None):
        items = self.data[key]
        if f in ("write", "w", "append", "add", "enqueue", "send", "generate"):
            items.append(value)
            return len(items) - 1 if f in ("send", "generate") else value
        return getattr(self, "read" if f == "r" else f)(key, items, value)

    def read(self, key, items, _):
        if self.type.endswith("register"):
            return items[-1] if items else None
        return sum(items) if self.type == "counter" else list(items)

    def cas(self, key, items, pair):
        return self.read(key, items, None) == pair[0] and not items.append(pair[1])

    def txn(self, key, items, steps):
        return [[*step[:2], self.perform(*step)] for step in steps]

    def init(self, key, items, balances):
        items[:] = items or balances

    def transfer(self, key, items, value):
        source, target, amount = value
        if paid := items[source] >= amount:
            items[source], items[target] = items[source] - amount, items[target] + amount
        return paid

    def dequeue(self, key, items, _):
        return items.pop(0) if items else None

    def acquire(self, key, items, claim):
        return self.owners.setdefault(key, claim[0]) == claim[0] and self.perform("generate", key)

    def release(self, key, items, owner):
        return self.owners.pop(key, None) == owner

    def poll(self, key, items, positions):
        return [[key, [*enumerate(self.data[key][at : at + 5], at)]] for key, at in positions]


class Pipes:
    """Stands for a client's process. `answer` gets a request and returns the value of the answer."""

    def __init__(self, answer):
        self.answer, self.stdin = answer, self
        self.stdout, self.stderr = asyncio.StreamReader(), asyncio.StreamReader()
        self.stderr.feed_eof()

    def write(self, line):
        asyncio.get_running_loop().call_later(0.01, self.reply, json.loads(line))

    def reply(self, request):
        id = request.pop("id")
        if (value := None if request["f"] == "open" else self.answer(request)) is DIE:
            self.stdout.feed_eof()
        elif value is not HANG:
            self.stdout.feed_data(json.dumps({"id": id, "type": "ok", "value": value}).encode() + b"\n")

    async def wait(self):
        return 7

    kill = wait
    is_closing = has_unread_input = release = staticmethod(lambda: False)


def scenario_of(fields, checks="availability"):
    return read(f"capstan: 1\nworkload: {{{fields}}}\nchecks: [{checks}]", "s.yaml", None, CHECKS)


@pytest.fixture
def play(monkeypatch):
    """Returns a function that makes a run. Its `spoil` may replace an answer, and otherwise calls `asked.perform`."""

    def play(type, spoil=lambda asked: asked.perform()):
        fields = f"type: {type}, rate: 10, client: {{command: [x], within: {WITHIN}}}"
        scenario, system = scenario_of(fields, ", ".join(USUAL_CHECKS[type])), System(type)
        environment = RunEnvironment("proc", folders=ClusterPaths())

        async def start(socket, process, stdin):
            assert process.env["CAPSTAN_WORKLOAD"] == type
            known = {"client": int(process.env["CAPSTAN_CLIENT"]), "final": log.now() >= SECONDS, "system": system}
            return Pipes(
                lambda it: spoil(SimpleNamespace(**known, **it, now=log.now(), perform=lambda: system.perform(**it)))
            )

        async def main():
            context, shared = RunContext(world, scenario, cluster_spec(scenario, environment), environment, 0, log), {}
            own = own_workload.OwnClients(context, scenario.workloads[0], Observer(context), lambda: None)
            clients = [
                WorkloadClient(context, own.workload, n, f"c{n}", "", n, None, Random(n), shared) for n in range(3)
            ]
            await own.start(clients)
            with suppress(TimeoutError):
                await asyncio.wait_for(asyncio.gather(*map(own.run_client, clients), return_exceptions=True), SECONDS)
            await own.read_finally()

        monkeypatch.setattr(own_process.Command, "start", start)
        monkeypatch.setattr(own_program, "containers_of", lambda socket: asyncio.sleep(0, []))
        with SimWorld(0) as world:
            log = RunLog(world.time)
            world.run(main())
            done = run(operations=log.recorder.history(), finals=log.finals)
            return replace(done, meta=replace(done.meta, seconds=log.now(), asks_pods=True, own_clients={type: type}))

    return play


def verdict(done):
    [type] = done.meta.own_clients
    return evaluate(done, [ManualCheckRequest(name) for name in USUAL_CHECKS[type]])


def test_the_tables_have_the_same_types():
    assert set(TYPES) == set(USUAL_CHECKS) == {*OWN_TYPES, "custom"}
    assert all(type in CHECKS[name].needs.clients for type, names in USUAL_CHECKS.items() for name in names)


@pytest.mark.fast
@pytest.mark.parametrize("type", OWN_TYPES)
def test_a_correct_system_holds_and_every_client_reads_at_once(type, play):
    done = play(type)
    assert verdict(done).outcome == "holds", verdict(done).reason
    assert {o.kind for o in done.operations} - {"init"} == {form.kind for form in OWN_TYPES[type].forms.values()}
    firsts = {o.client: o.start for o in reversed(done.operations) if o.mode == "final"}
    assert (len(firsts), len(set(firsts.values()))) == ((3, 1) if OWN_TYPES[type].read_finally else (0, 0))
    assert done.meta.seconds < SECONDS + 1


@pytest.mark.fast
@pytest.mark.parametrize("type", OWN_TYPES)
def test_a_system_that_forgets_is_violated(type, play):
    def forget(asked):
        if 2 < asked.now < 3:
            asked.system.owners.clear()
            for items in asked.system.data.values():
                items[:] = [0] * len(items) if type == "bank" else []
        return asked.perform()

    assert verdict(play(type, forget)).outcome == "violated"


@pytest.mark.parametrize("type", OWN_TYPES)
@pytest.mark.parametrize(
    ("bad", "said"),
    [({"a": 1.5}, "s.yaml:2: c"), (HANG, "no answer within"), (DIE, "exited with status 7")],
    ids=["nonsense", "hangs", "dies"],
)
def test_a_bad_client_is_unknown(type, bad, said, play):
    found = verdict(play(type, lambda asked: asked.perform() if asked.f == "init" else bad))
    assert {each.finding.outcome for each in found.results} == {"unknown"}
    assert said in found.reason


@pytest.mark.parametrize(
    "type", [name for name, each in OWN_TYPES.items() if each.read_finally and name != "unique-ids"]
)
@pytest.mark.parametrize("bad", ["nonsense", HANG, DIE], ids=["nonsense", "hangs", "dies"])
def test_final_readers_that_fail_are_unknown(type, bad, play):
    done = play(type, lambda asked: bad if asked.final else asked.perform())
    assert verdict(done).outcome == "unknown", verdict(done).reason
    assert done.meta.seconds < SECONDS + 2 * WITHIN


@pytest.mark.parametrize(("lag", "outcome"), [(3, "holds"), (1000, "violated")])
def test_a_replica_that_is_behind_is_asked_again_until_its_time_is_over(lag, outcome, play):
    done = play("set", lambda it: [] if it.final and it.client == 1 and it.now < SECONDS + lag else it.perform())
    assert verdict(done).outcome == outcome
    assert 0 < done.meta.seconds - SECONDS - min(lag, WITHIN) < 1.5


@pytest.mark.fast
def test_a_queue_gets_a_moment_to_deliver_again(play):
    done = play("queue", lambda asked: None if asked.final and asked.now < SECONDS + 1 else asked.perform())
    assert verdict(done).outcome == "holds"


def test_the_drain_of_an_endless_queue_ends(play):
    done = play("queue", lambda it: next(iter(it.system.data[it.key]), None) if it.f == "dequeue" else it.perform())
    assert verdict(done).outcome == "unknown"


@pytest.mark.fast
@pytest.mark.parametrize("type", ["lock", "unique-ids"])
def test_locks_and_ids_must_be_granted_after_the_last_fault(type, play):
    done = play(type, lambda asked: HANG if asked.now > 3 else asked.perform())
    assert not never_read_back(replace(done, strikes=(strike("kill", 1, 2),)), type)
    assert "succeeded after 3.0 s" in never_read_back(replace(done, strikes=(strike("kill", 3, 4),)), type)


@pytest.mark.fast
def test_a_bank_that_cannot_be_opened_does_not_start(play):
    with pytest.raises(StatusError, match=r"s.yaml:2: c0: init: the client exited with status 7"):
        play("bank", lambda asked: DIE)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("type", "f", "asked", "values"),
    [
        ("set", "read", None, [3, ["3"], [None], [[1]], [True]]),
        ("counter", "read", None, ["3", 1.5, True, 2**63]),
        ("bank", "read", None, [None, [20] * 4, [20] * 6, ["20"] * 5]),
        ("bank", "transfer", (0, 1, 1), [None, 1]),
        ("queue", "dequeue", None, ["3", False, []]),
        ("lock", "acquire", ("a", 1), [None, "3", 1.5]),
        ("unique-ids", "generate", None, [None, "", "\ud800", True, 2**64]),
        ("rw-register", "txn", [("r", "k", None)], [[["r", "k", []]], [["r", "j", 1]], [["r", "k"]]]),
        ("log", "send", 1, [None, -1]),
        ("log", "poll", [("k", 0)], [None, [["j", []]], [["k", []]] * 2, [["k", [1]]], [["k", [[0, "m"]]]]]),
    ],
)
def test_a_value_of_the_wrong_shape_is_refused(type, f, asked, values):
    for value in values:
        line = json.dumps({"id": 1, "type": "ok", "value": value}).encode()
        with pytest.raises(ProtocolError, match="needs"):
            parse_answer(line, {"id": 1, "f": f, "value": asked}, Workload("", type))


@pytest.mark.fast
@pytest.mark.parametrize(
    ("fields", "said"),
    [
        ("type: set", "needs a client.*add `client: "),
        ("type: queue, client: {use: etcd}", "cannot perform the workload queue.*one of register"),
        ("type: lock, at: worker-0, options: {pods: a=b}, client: {use: redis}", "leave out `pods` or `client`"),
        ("type: bank, keys: 101, client: {use: redis}", "at most 100"),
    ],
)
def test_what_cannot_be_performed_is_refused_before_the_run(fields, said):
    with pytest.raises(UsageError, match=f"s.yaml:2.*{said}"):
        scenario_of(fields)
