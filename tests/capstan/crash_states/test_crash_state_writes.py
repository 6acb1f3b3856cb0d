"""A recovered pod has to take a write and keep it, under each type of workload. An object stands for the pod."""

import asyncio
from copy import deepcopy
from pathlib import Path
from types import SimpleNamespace

import pytest

from capstan.crash_states import recovery
from capstan.crash_states.next_write import RULES
from capstan.crash_states.recovery import Place, Reader, RecoveringPod
from capstan.crash_states.trial import Trials
from capstan.history.crash_states import NO_RESTART, NO_WRITE, NOT_KEPT, Sweep
from capstan.history.record import Operation, freeze
from capstan.workloads.own.data_types import OWN_TYPES
from capstan.workloads.own.protocol import Answer, request_for

FIRST_WRITES = [
    ("register", "write", "k", 7),
    ("register", "cas", "k", (None, 7)),
    ("rw-register", "rw-txn", "", (("w", "k", 7),)),
    ("append", "txn", "", (("append", "k", 7),)),
    ("set", "add", "k", 7),
    ("counter", "add", "k", 7),
    ("bank", "init", "k", (0, 7)),
    ("queue", "enqueue", "k", 7),
    ("log", "send", "k", 7),
    ("unique-ids", "generate", "k", None),
]


class Pod(RecoveringPod):
    """Keeps one key as a list, and has a `flaw` from its first start on."""

    def __init__(self, type, flaw):
        self.name, self.readers = "default/db", [Reader(SimpleNamespace(name="", type=type), container="db")]
        self.context = SimpleNamespace(log=SimpleNamespace(now=float))
        self.type, self.flaw, self.items, self.at_starts = type, flaw, [], []

    async def ask(self, verb, **body):
        if verb == "start":
            self.at_starts.append(deepcopy(self.items))
            if self.flaw == "forgets":
                self.items = deepcopy(self.at_starts[0])
        has_ended = self.flaw == "starts once" and len(self.at_starts) > 1
        return {"ready": True, "logs": {}, "exit": has_ended and {"container": "db", "code": 1, "reason": "Error"}}

    async def answer(self, request, timeout):
        before = deepcopy(self.items)
        result = freeze(self.perform(request["f"], request.get("value")))
        is_final_read = request["f"] == "dequeue" or (request["f"] == "generate" and len(before) == 1)
        if self.items == before or is_final_read:
            return Answer("ok", result)
        if self.flaw == "stuck":
            self.items = before
            return Answer("fail", error="file exists")
        if self.flaw == "drops an answer":
            self.flaw = ""
            return Answer("unknown")
        return Answer("ok", result)

    def perform(self, f, value):
        items = self.items
        match f:
            case "read" | "r" if "register" in self.type:
                return items[-1]
            case "read" | "r":
                return sum(items) if self.type == "counter" else items
            case "txn":
                return [(step, key, self.perform(step, each)) for step, key, each in value]
            case "poll":
                return [("k", list(enumerate(items))[value[0][1] :])]
            case "dequeue":
                return items.pop(0) if items else None
            case "generate":
                return self.perform("add", len(items))
            case "cas":
                return value[0] == [None, *items][-1] and bool(self.perform("write", value[1]))
            case "init":
                items += value
            case "transfer":
                items[value[0]] -= value[2]
                items[value[1]] += value[2]
                return min(items) >= 0
            case "write" | "w" | "append" | "add" | "enqueue" | "send":
                assert self.type == "counter" or value not in items
                items.append(value)
        return value


def tried(monkeypatch, first, flaw, within=0.0, **sweep):
    type, *request = first
    pod = Pod(type, flaw)
    monkeypatch.setattr(recovery._Client, "ask", pod.answer)
    result = freeze(pod.perform(request_for(*request)["f"], request[2]))
    history = [Operation("client", 0, *request, 0.0, 1.0, "ok", result, workload=type)]
    trials = Trials(Sweep(pod.name, "", **sweep), pod, None)
    return asyncio.run(trials.recover(Place(Path(), []), history, within, is_judged=False, writes=True))


def test_each_type_with_final_reads_has_a_write():
    with_reads = {name for name, type in OWN_TYPES.items() if type.read_finally}
    assert with_reads == set(RULES) == {first[0] for first in FIRST_WRITES}


@pytest.mark.parametrize("first", FIRST_WRITES, ids=lambda first: "-".join(first[:2]))
class TestEachType:
    @pytest.mark.parametrize("flaw", ["", "drops an answer"])
    def test_a_right_store_goes_on(self, monkeypatch, first, flaw):
        attempt = tried(monkeypatch, first, flaw, within=600.0)
        assert (attempt.harm, attempt.has_written) == (None, True)

    @pytest.mark.parametrize(
        ("flaw", "kind"), [("stuck", NO_WRITE), ("forgets", NOT_KEPT), ("starts once", NO_RESTART)]
    )
    def test_a_store_that_only_answers_reads_has_not_recovered(self, monkeypatch, first, flaw, kind):
        attempt = tried(monkeypatch, first, flaw)
        assert (attempt.harm.kind, attempt.has_written) == (kind, False)


def test_a_loss_that_the_checks_allow_is_no_harm(monkeypatch):
    assert tried(monkeypatch, FIRST_WRITES[0], "forgets", may_lose=["register"]).harm is None


def test_no_write_is_made_up_for_operations_of_a_user(monkeypatch):
    attempt = tried(monkeypatch, ("custom", "own", "k", ("book", "1")), "starts once")
    assert (attempt.harm, attempt.has_written) == (None, False)
