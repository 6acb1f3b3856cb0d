"""The protocol of own clients, and how their requests are counted, with pretended processes on a virtual clock."""

import asyncio
import json
import math
from random import Random

import pytest

from capstan.checkers.registry import CHECKS
from capstan.execution.context import RunContext, RunEnvironment, cluster_spec
from capstan.execution.recording.observer import Observer
from capstan.execution.recording.run_log import RunLog
from capstan.scenario.model import Workload
from capstan.scenario.reader import read
from capstan.workloads.client import WorkloadClient
from capstan.workloads.own import program as own_program
from capstan.workloads.own import workload as own_workload
from capstan.workloads.own.protocol import Answer, ProtocolError, parse_answer
from cluster.sim import SimWorld
from cluster.topology import ClusterPaths
from tests.capstan.checkers.runs import run, run_check

READ, CAS = {"id": 1, "f": "read", "key": "k"}, {"id": 1, "f": "cas", "key": "k", "value": [1, 2]}
TXN = {"id": 1, "f": "txn", "value": (("r", "k", None), ("append", "k", 5))}


def workload_of(asked):
    return Workload("", "append" if asked is TXN else "register")


def ok(value):
    return json.dumps({"id": 1, "type": "ok", "value": value})


@pytest.mark.parametrize(
    ("asked", "line", "answer"),
    [
        (READ, ok(3) + "\r", Answer("ok", 3)),
        (READ, '{"id": 1, "f": "read", "key": "k", "type": "ok", "value": null}', Answer("ok")),
        (CAS, ok(False), Answer("ok", False)),
        (TXN, ok([["r", "k", None], ["append", "k", 5]]), Answer("ok", (("r", "k", ()), ("append", "k", 5)))),
        (TXN, '{"id": 1, "type": "fail"}', Answer("fail", None, "the client said fail")),
        (READ, '{"id": 1, "type": "unknown", "error": "a\\n\\u001b\\ud800"}', Answer("unknown", None, "a ??")),
    ],
)
def test_an_answer_is_read(asked, line, answer):
    assert parse_answer(line.encode(), asked, workload_of(asked)) == answer


@pytest.mark.parametrize(
    ("asked", "line", "said"),
    [
        *((READ, line, "is not a JSON object") for line in ("connected", "", "[]", "[" * 100_000, "1" * 5000, "\xff")),
        *((READ, f'{{"id": {id}, "type": "ok"}}', 'lacks "id": 1') for id in ("0", "true", '"1"', "null")),
        *((READ, f'{{"id": 1, "type": {type}}}', 'needs a "type"') for type in ('"info"', "[]", "null")),
        (READ, '{"id": 1, "type": "ok"}', 'needs a "value"'),
        (READ, ok(math.nan), "has NaN"),
        *((READ, ok(value), "a whole number or null") for value in ("3", 3.5, True, [3], 2**64)),
        *((CAS, ok(value), "true or false") for value in (1, None, [1, 2])),
        *((TXN, ok(value), "the 2 steps") for value in (None, [["r", "k", []]])),
        *((TXN, ok([["r", "k", seen], ["append", "k", 5]]), "list of whole numbers") for seen in (["1"], 0, "")),
        (TXN, ok([["r", "other", []], ["append", "k", 5]]), '["r", "k", LIST]'),
        (TXN, ok([["r", "k", []], ["append", "k", 6]]), "unchanged"),
    ],
    ids=lambda value: str(value)[:40],
)
def test_a_line_that_is_no_answer_is_refused(asked, line, said):
    with pytest.raises(ProtocolError) as raised:
        parse_answer(line.encode("latin-1"), asked, workload_of(asked))
    assert said in str(raised.value)


def availability(monkeypatch, *, start, outage, refuses=False):
    """Returns the finding for one client whose program needs `start` seconds, and whose system is away for `outage`
    seconds in the middle of 100. Meanwhile operations hang, and so does `open`, unless the system `refuses` it."""
    text = "capstan: 1\nworkload: {type: append, clients: 1, rate: 10, client: {command: [x]}}\nchecks: [list-append]"
    scenario, environment = read(text, "s.yaml", None, CHECKS), RunEnvironment("proc", folders=ClusterPaths())

    class Process:
        request = None

        @classmethod
        async def start(cls, *_):
            process = cls()
            process.ready = log.now() + start
            return process

        def send(self, request):
            self.request, self.asked_at = request, asyncio.get_running_loop().time()

        async def until_reading(self, timeout):
            await asyncio.sleep(self.ready - log.now())

        async def answer(self, timeout):
            async with asyncio.timeout(timeout):
                await self.until_reading(timeout)
                away = 40 <= log.now() < 40 + outage
                if not (refused := away and refuses and self.request["f"] == "open"):
                    await asyncio.sleep(40 + outage - log.now() if away else 0.001)
            self.request = None
            return Answer("fail", None, "refused") if refused else Answer("ok", ())

        def unfinished_line(self):
            return ""

        async def end(self):
            pass

    async def no_containers(*_):
        return []

    async def main():
        context = RunContext(world, scenario, cluster_spec(scenario, environment), environment, 0, log)
        own = own_workload.OwnClients(context, scenario.workloads[0], Observer(context), lambda: None)
        client = WorkloadClient(context, own.workload, 0, "c", "", 0, None, Random(0), {})
        await own.start([client])
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(own.run_client(client), 100)

    monkeypatch.setattr(own_program, "ClientProcess", Process)
    monkeypatch.setattr(own_program, "containers_of", no_containers)
    with SimWorld(0) as world:
        log = RunLog(world.time)
        world.run(main())
    return run_check("availability", run(operations=log.recorder.history(), finals=log.finals), atLeast="99%")


@pytest.mark.slow
@pytest.mark.parametrize("refuses", [False, True])
@pytest.mark.parametrize("start", [0.01, 3])
def test_an_outage_counts_in_full_however_slowly_the_program_starts(start, refuses, monkeypatch):
    finding = availability(monkeypatch, start=start, outage=50, refuses=refuses)
    assert finding.figures["answered"] == pytest.approx(0.5, abs=0.025)


def test_a_slow_start_is_not_held_against_a_system_that_is_back(monkeypatch):
    finding = availability(monkeypatch, start=10, outage=1.5)
    assert finding.outcome == "ok"
    assert any("no request was due in the 10.0 s" in sentence for sentence in finding.because)
