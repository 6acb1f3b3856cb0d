"""What is said about a history that is not linearizable is true of it."""

from collections import Counter
from random import Random
from typing import get_args

import pytest

from capstan.checkers.linearizability.anomalies import AnomalyKind, find_anomaly
from capstan.checkers.linearizability.check import check_history
from capstan.checkers.linearizability.lock_models import LockModel
from capstan.checkers.linearizability.models import CasRegister
from tests.capstan.checkers.runs import op, read, run, run_check, write

SEEDS = 4000


def cas(old, new, start, end, swapped=True):
    return op("cas", (old, new), start, end, swapped)


SENTENCES = [
    (
        "stale",
        [write(3, 1, 2), write(4, 15, 15.1), read(3, 15.4, 16)],
        "the read by c at 15.4 s returned 3, but the write of 4 by c was acknowledged at 15.1 s",
    ),
    (
        "stale",
        [write(3, 1, 2), write(4, 3, 4.001), cas(3, 5, 4.002, 5)],
        "at 4.002 s found 3 and swapped, but the write of 4 by c was acknowledged at 4.001 s",
    ),
    (
        "went-back",
        [write(3, 1, 2), write(4, 3, 0, outcome="unknown"), read(4, 4, 5, client="d"), read(3, 6, 7)],
        "returned 3, but a read by d had already returned 4 at 5.0 s, and no operation wrote 3 in between",
    ),
    (
        "vanished",
        [write(3, 1, 2), read(None, 3, 4)],
        "nothing, but the write of 3 by c was acknowledged at 2.0 s, and no operation deleted the key in between",
    ),
    ("never-written", [read(9, 1, 2)], "returned 9, but no operation wrote that value"),
    ("failed-write", [write(9, 0, 1, outcome="fail", error="OOM"), read(9, 2, 3)], "9 by c at 0.0 s failed (OOM)"),
    ("future-write", [read(9, 1, 2), write(9, 3, 4)], "returned 9, but the write of 9 by c began only at 3.0 s"),
    (
        "swapped-twice",
        [write(1, 0, 1), cas(1, 2, 2, 4), cas(1, 3, 3, 5)],
        "swapped, but so did the compare-and-set from 1 to 2 by c at 2.0 s, and 1 was there only once",
    ),
    (
        "wrongly-refused",
        [write(1, 0, 1), cas(1, 2, 2, 3, False)],
        "another value, but the write of 1 by c was acknowledged at 1.0 s, and no operation changed the key in between",
    ),
    (
        "two-holders",
        [op("acquire", ("a", 9), 0, 1, 0), op("acquire", ("b", 9), 2, 3, 1)],
        "b acquired the lock at 3.0 s, but a had acquired it at 1.0 s, and it had neither been released nor expired",
    ),
    (
        None,
        [write(1, 0, 1), op("delete", None, 2, 3, True), op("delete", None, 4, 5, True)],
        'explains 2 of 3 and leaves the value None, and then comes the delete of "x" by c (4.000 to 5.000 s)',
    ),
]


@pytest.mark.parametrize(("kind", "history", "end"), SENTENCES)
def test_sentences(kind, history, end):
    finding = run_check("linearizable", run(operations=history), model="lock" if kind == "two-holders" else "register")
    assert (finding.outcome, finding.evidence.get("anomaly")) == ("violated", kind)
    assert finding.summary.endswith(end)


def test_what_is_left_out_is_counted_and_keeps_the_numbers_of_the_evidence():
    ours = {"workload": "db"}
    history = [write(7, 0, 1, key="y", workload="other"), read(None, 5, 6, mode="serializable", **ours)]
    history += [write(1, 1, 2, **ours), write(2, 3, 4, **ours)]
    finding = run_check("linearizable", run(operations=history), keys="x", serializable=False)
    assert (finding.looked_at, finding.figures["leftOut"]) == (2, 1)
    finding = run_check("linearizable", run(operations=[*history, read(1, 5, 6, **ours)]), serializable=False, **ours)
    assert (finding.evidence["operations"], finding.evidence["witnesses"]) == ([4], [2, 3])
    assert finding.figures["leftOut"] == 1


@pytest.mark.parametrize(("other", "outcome"), [("linearizable", "violated"), ("lease", "ok")])
def test_a_stale_serializable_read_counts_unless_its_workload_draws_the_modes(other, outcome):
    history = [write(1, 1, 2), read(None, 3, 4, mode="serializable"), read(1, 5, 6, mode=other)]
    assert run_check("linearizable", run(operations=history)).outcome == outcome


def register_history(rng):
    """Returns the history of a register that sometimes jumps to another value. Many of its times are equal."""
    values, state, history = [None, *range(rng.choice((2, 3, 30)))], None, []
    held = [None]
    for time in range(rng.randint(2, 10)):
        state = rng.choice(rng.choice((held, held, values))) if rng.random() < 0.25 else state
        new, old = rng.choice(values[1:]), rng.choice((state, rng.choice(held)))
        kind = rng.choice(("read", "read", "write", "write", "cas", "cas", "delete"))
        value, result, after = {
            "read": (None, state, state),
            "write": (new, None, new),
            "cas": ((old, new), old == state, new if old == state else state),
            "delete": (None, rng.choice((None, state is not None)), None),
        }[kind]
        history.append(around(rng, time, kind, value, result))
        state = after if history[-1].outcome == "ok" or rng.random() < 0.4 else state
        held.append(state)
    return history


def lock_history(rng):
    history = []
    for time in range(rng.randint(2, 6)):
        kind, owner = rng.choice(("acquire", "acquire", "release", "keepalive")), rng.choice("ab")
        value = (owner, rng.choice((1, 3, 99))) if kind == "acquire" else owner
        history.append(around(rng, time, kind, value, rng.random() < 0.7))
    return history


def around(rng, time, kind, value, result):
    outcome = rng.choice(("ok",) * 6 + ("unknown", "fail"))
    start, end = time - rng.choice((0, 0, 1, 3)), time + rng.choice((0, 0, 1, 3))
    return op(kind, value, start, end, result if outcome == "ok" else None, outcome=outcome)


def left_by(o):
    return o.value[1] if o.kind == "cas" else o.result if o.kind == "read" else o.value


def is_true(anomaly, history):
    """Checks the words of each kind against the history, without any index."""
    o, other = history[anomaly.number], None if anomaly.witness is None else history[anomaly.witness]
    effective = [w for w in history if w.outcome != "fail" and w.result is not False and w.start <= o.end]
    if anomaly.kind == "two-holders":
        freed = [w for w in effective if w.kind == "release" and w.value == other.value[0] and w.end >= other.start]
        return o.result and other.result and other.end <= o.end < other.start + other.value[1] and not freed
    found = o.value[0] if o.kind == "cas" else left_by(o)
    tried = [w for w in history if w.kind != "read" and left_by(w) == found]
    sources = [w for w in tried if w in effective]
    once = len(sources) + (found is None) == 1
    match anomaly.kind:
        case "never-written":
            return not tried
        case "failed-write":
            return not sources and other in tried and (other.outcome == "fail" or other.result is False)
        case "future-write":
            return other in tried and all(w.start >= other.start > o.end for w in tried)
        case "swapped-twice":
            return once and other is not o and other.value[0] == found and o.result and other.result
        case "wrongly-refused":
            changes = [w for w in effective if w.kind != "read" and left_by(w) != found]
            if other is None:
                return found is None and not changes
            return left_by(other) == found and other.end < o.start and all(w.end < other.start for w in changes)
    seen = [w for w in effective if w.outcome == "ok" and (w.value[0] if w.kind == "cas" else left_by(w)) == found]
    is_older = all(w.end < other.start for w in sources) or (
        once and any(w.end < other.start or w is other for w in seen)
    )
    return other.outcome == "ok" and other.end < o.start and left_by(other) != found and is_older


@pytest.mark.slow
def test_an_anomaly_is_true_of_its_history_and_no_legal_history_has_one():
    kinds = Counter()
    for seed in range(SEEDS):
        rng = Random(seed)
        history, model = (register_history(rng), CasRegister()) if seed % 4 else (lock_history(rng), LockModel())
        rng.shuffle(history)
        anomaly, outcome = find_anomaly(history, range(len(history)), model), check_history(history, model).outcome
        assert anomaly is None or (outcome == "illegal" and is_true(anomaly, history)), seed
        if anomaly or seed % 4:
            kinds[anomaly.kind if anomaly else outcome] += 1
    assert set(kinds) == {*get_args(AnomalyKind), "ok", "illegal"}
    assert kinds["illegal"] < (kinds.total() - kinds["ok"] - kinds["two-holders"]) / 4, "too few are explained"
