"""The checks of Maelstrom's data types: each rule has a history that breaks it."""

from dataclasses import replace
from random import Random

import pytest

from capstan.checkers.datatypes.counters import check_counter
from capstan.checkers.datatypes.logs import check_logs
from capstan.checkers.datatypes.sets import check_set
from capstan.checkers.transactions.rw_register import check_rw_register
from capstan.history.record import NEVER, Operation, freeze


def op(kind, value=None, result=None, outcome="ok", **more):
    return replace(Operation("c1", 0, kind, "k", freeze(value), 0, 1, outcome, freeze(result), site="n0"), **more)


def in_turn(operations):
    return [replace(o, start=n, end=NEVER if o.outcome == "unknown" else n + 0.5) for n, o in enumerate(operations)]


def final(result, **more):
    return op("read", None, result, mode="final", **more)


def poll(at, *pairs, **more):
    return op("poll", {"k": at}, {"k": pairs}, mode="final", **more)


ADD, DOUBT, SENT = op("add", 1), op("add", -3, outcome="unknown"), (op("send", "a", 0), op("send", "b", 5))


@pytest.mark.parametrize(
    ("check", "history", "outcome", "words"),
    [
        (check_set, [ADD, op("read", None, []), DOUBT, final([1])], "ok", "after 500 ms"),
        (check_set, [ADD, final([1]), final([], site="n1")], "violated", "not on n1"),
        (check_set, [DOUBT, op("read", None, [-3]), final([])], "violated", "-3 is lost: n0 showed it"),
        (check_set, [op("read", None, [1]), ADD, final([1])], "violated", "had not been added"),
        (check_set, [op("add", 1, outcome="fail"), final([1])], "violated", "had not been added"),
        (check_set, [ADD, ADD, final([1, 1])], "violated", "1 twice"),
        (check_set, [ADD, final([1]), final(None, site="n1", outcome="unknown")], "unknown", "by n1"),
        (check_counter, [ADD, DOUBT, final(-2), final(1)], "ok", ""),
        (check_counter, [ADD, DOUBT, final(0)], "violated", "n0 has 0"),
        (check_counter, [ADD, final(1 << 63)], "violated", "sum to 1"),
        (check_counter, [ADD], "unknown", "no final reads"),
        (check_logs, [*SENT, poll(0, (0, "a")), poll(1, (5, "b"))], "ok", ""),
        (check_logs, [*SENT, poll(0, (0, "a"))], "violated", "lost write: no poll shows 'b'"),
        (check_logs, [*SENT, poll(0, (5, "b"))], "violated", "poll skip"),
        (check_logs, [*SENT, poll(1, (0, "a"), (5, "b"))], "violated", "nonmonotonic poll"),
        (check_logs, [*SENT, poll(0, (0, "a"), (1, "a"))], "violated", "duplicate"),
        (check_logs, SENT[::-1], "violated", "nonmonotonic send"),
        (check_logs, [poll(0, (0, "a")), *SENT], "violated", "had not been sent"),
        (check_logs, [op("send", "a", outcome="fail"), poll(0, (0, "a"))], "violated", "aborted read"),
        (check_logs, [op("commit", {"k": 0}), op("committed", None, {"k": 5})], "violated", "no client had committed"),
        (check_logs, [*SENT, poll(0, outcome="unknown")], "unknown", "by n0"),
    ],
)
def test_rules(check, history, outcome, words):
    finding = check(in_turn(history))
    assert (finding.outcome, words in finding.summary) == (outcome, True), finding.summary


def transactions(text):
    """ "wx1 ry_, rx1!": two of different processes; `!` failed, `=` is of the first one's process."""
    history = []
    for number, part in enumerate(text.split(", ")):
        steps = [(w[0], w[1], None if w[2] == "_" else int(w[2])) for w in part.split()]
        history.append(op("rw-txn", steps, steps, "fail" if "!" in part else "ok", process=number * ("=" not in part)))
    return in_turn(history)


@pytest.mark.parametrize(
    ("text", "anomaly", "allows", "forbids"),
    [
        ("rx7", "garbage", "", "read-uncommitted"),
        ("wx1!, rx1", "G1a", "read-uncommitted", "read-committed"),
        ("wx1 wx2, rx1", "G1b", "read-uncommitted", "read-committed"),
        ("wx1 ry1, wy1 rx1", "G1c", "read-uncommitted", "read-committed"),
        ("rx1 wx1", "future-read", "read-uncommitted", "read-committed"),
        ("wx1 rx_", "internal", "read-committed", "snapshot-isolation"),
        ("rx_ wx1, rx_ wx2", "lost-update", "read-committed", "snapshot-isolation"),
        ("wx1, rx1 wx2 wy1, rx1 ry1", "G-single", "read-committed", "snapshot-isolation"),
        ("rx_ wy1, ry_ wx1", "G2-item", "snapshot-isolation", "serializable"),
        ("wx1, wx2=, rx1=", "G-single-process", "serializable", "strong-session-serializable"),
        ("wx1, wx2, rx1", "G-single-realtime", "strong-session-serializable", "strict-serializable"),
    ],
)
def test_anomalies_of_registers(text, anomaly, allows, forbids):
    assert not allows or check_rw_register(transactions(text), allows).outcome == "ok"
    assert check_rw_register(transactions(text), forbids).summary.startswith(f"not {forbids}: {anomaly}")


def test_transactions_that_took_effect_one_by_one_raise_no_alarm(seed):
    rng, state, history = Random(seed), {}, []
    for at in range(60):
        outcome, own, steps = rng.choice(["ok", "ok", "ok", "fail", "unknown"]), dict(state), []
        for number in range(rng.randint(1, 4)):
            name, key = rng.choice("rw"), rng.choice("xyz")
            own.update({key: 10 * at + number} if name == "w" else {})
            steps.append((name, key, own.get(key)))
        state = own if outcome == "ok" or (outcome == "unknown" and rng.random() < 0.5) else state
        end, process = (NEVER, 100 + at) if outcome == "unknown" else (at + rng.uniform(0, 3), at % 7)
        history.append(op("rw-txn", steps, steps, outcome, start=at - rng.uniform(0, 3), end=end, process=process))
    finding = check_rw_register(sorted(history, key=lambda o: o.start), "strict-serializable")
    assert finding.outcome == "ok", finding.proof
