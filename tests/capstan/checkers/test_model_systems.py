"""The checks of data types on seeded model systems, and on the cases in which a verdict could go too far."""

from dataclasses import replace
from itertools import combinations
from random import Random

import pytest

from bench._harness.model_systems import SYSTEMS, history_of
from capstan.checkers.transactions.anomalies import MODELS
from capstan.checkers.transactions.cycles import FEW_COMPONENTS, REALTIME, RW, WR, WW, find_cycles
from capstan.checkers.transactions.rw_register import check_rw_register
from tests.capstan.checkers.runs import run, run_check
from tests.capstan.checkers.test_datatypes import final, in_turn, op, poll, transactions

STRICT = {"set": {"linearizable": True}, "queue": {"duplicates": False}}


def judge(name, history, **options):
    return run_check(name, run(operations=history), **options)


@pytest.mark.slow
@pytest.mark.parametrize("name", SYSTEMS)
def test_a_healthy_system_holds(name):
    for seed in range(10):
        finding = judge(name, history_of(name, seed, 300), **STRICT.get(name, {}))
        assert (finding.outcome, "left out: " in finding.summary) == ("ok", "leftOut" in finding.figures), seed


@pytest.mark.slow
@pytest.mark.parametrize(("name", "bug"), [(name, bug) for name, system in SYSTEMS.items() for bug in system.bugs])
def test_a_planted_bug_is_found_and_named(name, bug):
    for seed in range(3):
        finding = judge(name, history_of(name, seed, 200, bug), **STRICT.get(name, {}))
        kind = bug.removesuffix("-realtime")  # a cycle that needs no real time is reported instead
        assert finding.outcome == "violated", seed
        assert kind in finding.summary, seed
        assert any(count for each, count in finding.figures.items() if each.startswith(kind))
        assert finding.evidence["operations"]
        assert " s" in finding.proof


def test_elements_that_unanswered_dequeues_took_are_not_called_lost():
    findings = [judge("queue", history_of("queue", seed, 200, lossy=True)) for seed in range(20)]
    assert {(f.outcome, f.figures["in-doubt"] > 0) for f in findings} == {("ok", False), ("unknown", True)}


@pytest.mark.parametrize("name", ["set", "counter", "bank", "rw-register", "log"])
def test_a_client_without_its_final_read_is_a_gap(name):
    silent = {"outcome": "fail", "result": None, "error": "refused"}
    history = [replace(o, **silent) if o.mode and o.client == "c2" else o for o in history_of(name, 1, 100)]
    finding = judge(name, history)
    assert finding.outcome == "unknown"
    assert "c2" in finding.summary


def test_a_loss_has_the_times_of_its_acknowledgements():
    figures = judge("set", in_turn([op("add", 1), op("add", 2), op("add", 3), final([1])])).figures
    assert (figures["lost"], figures["lostFrom"], figures["lostUntil"]) == (2, 1.5, 2.5)


def test_tokens_count_as_a_held_lock():
    assert judge("lock-exclusive", history_of("fencing-tokens", 1, 200)).outcome == "ok"
    both = in_turn([op("acquire", ("a", 9), 0), op("acquire", ("b", 9), 1)])
    assert judge("lock-exclusive", both).outcome == "violated"


@pytest.mark.parametrize("model", MODELS)
def test_healthy_registers_satisfy_every_model(model):
    assert judge("rw-register", history_of("rw-register", 1, 300), model=model).outcome == "ok"


def test_a_cycle_of_blind_writes_is_found_but_not_graded():
    history = [replace(o, process=n % 2) for n, o in enumerate(transactions("wx1 wy2, wx2 wy1, rx2, ry2"))]
    assert judge("rw-register", history, model="strong-session-serializable").evidence["kind"] == "G0-process"
    assert check_rw_register(history, "strong-session-serializable").outcome == "ok"


def test_a_counter_may_end_with_exactly_the_sums_of_its_unanswered_adds():
    for rng in map(Random, range(5)):
        deltas = rng.choices([-4, 3, 3, 7], k=6)
        sums = {sum(some) for size in range(7) for some in combinations(deltas, size)}
        adds = [op("add", delta, outcome="unknown") for delta in deltas]
        assert {n for n in range(-25, 45) if judge("counter", in_turn([*adds, final(n)])).outcome == "ok"} == sums


ADD, PUT, EMPTY = op("add", 1), op("enqueue", 1), op("dequeue", mode="final")
HUNG, INIT, SEND = op("dequeue", outcome="unknown"), op("init", [5, 5]), op("send", "a", 0)
POLLED = [poll(0, (0, "a")), poll(1)]


@pytest.mark.parametrize(
    ("name", "history", "outcome", "words"),
    [
        ("set", [ADD, final([]), final([1])], "ok", "1 stale"),
        ("set", [ADD, final([1]), final([], client="c2")], "violated", "at 0.500 s, and it is not on c2's server"),
        ("set", [ADD, op("add", 2, outcome="unknown"), final([1]), final([1, 2], client="c2")], "ok", "left out"),
        ("set", [ADD, final([1]), op("add", 1, key="j"), final([], key="j")], "violated", 'in "j", 1 is lost'),
        ("set", [op("add", 1, workload="set"), op("read", None, [])], "unknown", "no final reads"),
        ("set", [ADD, final("1")], "unknown", "c1 at 1.000 s: the result of a set's read must be a list"),
        ("counter", [ADD, final(0), final(1)], "ok", ""),
        ("counter", [ADD, op("read", None, 0), final(1)], "violated", "at 1.000 s returned 0"),
        ("counter", [ADD, op("read", None, 0, mode="serializable"), final(1)], "ok", "may be stale (1)"),
        ("counter", [op("add", 1 << 60, outcome="unknown"), final(0)], "ok", "left out: the exact sums"),
        ("bank", [INIT, op("transfer", [0, 1, 2], True), final([5, 5])], "unknown", "money has moved"),
        ("bank", [INIT, op("read", None, [None, None], mode="serializable"), final([3, 7])], "ok", "were opened (1)"),
        ("bank", [INIT, final([None, None])], "violated", "no balance for the account 0"),
        ("bank", [INIT, final([5, 6])], "violated", "sums to 11 ({0: 5, 1: 6}), but the bank holds 10"),
        ("queue", [PUT, EMPTY], "violated", "at 0.500 s, and the queue was empty at 1.500 s"),
        ("queue", [PUT, HUNG, EMPTY], "unknown", "may have taken them"),
        ("queue", [PUT, PUT, HUNG, EMPTY], "violated", "2 are missing"),
        ("queue", [PUT, EMPTY, replace(EMPTY, client="c2", outcome="fail")], "unknown", "not every client"),
        ("queue", [PUT, op("dequeue", None, 1), op("dequeue", None, 1)], "ok", "1 duplicated"),
        ("queue", [op("enqueue", 1, outcome="fail"), op("dequeue", None, 1)], "violated", "whose enqueue failed"),
        ("queue", [PUT, EMPTY, replace(EMPTY, client="c2", key="j", outcome="fail")], "unknown", "not every client"),
        ("unique-ids", [op("generate", None, 1), op("generate", mode="final", outcome="fail")], "unknown", "no final"),
        ("fencing-tokens", [op("acquire", "a", True)], "unknown", "acquires without a token (1)"),
        ("fencing-tokens", [op("acquire", "a", 0), op("acquire", "a", 0)], "ok", ""),
        ("rw-register", transactions("wx1, wx1!, rx1"), "unknown", "twice"),
        ("log", [SEND, replace(POLLED[0], mode=""), poll(0)], "violated", "reached the end at 2.500 s without 'a'"),
        ("log", [SEND, *POLLED, poll(0, client="c2")], "violated", "which another client got"),
        ("log", [SEND, poll(0), *POLLED], "ok", ""),
        ("log", [SEND, op("send", "b", 1), POLLED[0]], "unknown", "not read all"),
    ],
)
def test_a_verdict_goes_as_far_as_what_was_seen(name, history, outcome, words):
    finding = judge(name, in_turn(history))
    assert (finding.outcome, words in finding.summary) == (outcome, True), finding.summary


def test_a_short_search_finds_a_cycle_in_every_component():
    pairs = [{node ^ 1: WW | WR} for node in range(2 * (FEW_COMPONENTS + 3))]
    assert [c.kind for c in find_cycles(pairs, most=10)] == ["G0"] * (FEW_COMPONENTS + 3) + ["G1c"] * FEW_COMPONENTS
    ring = [*({node + 1: REALTIME} for node in range(30)), {0: RW}]
    assert [c.kind for c in find_cycles(ring, most=10)] == ["G-single-realtime"]
