"""The checks of data on the operations of own clients, which have final reads but no revisions."""

from dataclasses import replace

import pytest

from cluster.checkers.registry import ManualCheckRequest, evaluate
from cluster.report._explanation import explanation_lines
from tests.cluster.checkers.runs import op, read, run, run_check, strike, write

OWN = {"workload": "db"}
FINAL = {**OWN, "mode": "final", "client": "final"}


def own(type, *operations, **parts):
    case = run(operations=operations, **parts)
    return replace(case, meta=replace(case.meta, asks_pods=True, own_clients={"db": type}))


def appended(element, time, key="x", **more):
    steps = (("append", key, element),)
    return op("txn", steps, time, time + 0.5, steps, **{**OWN, "key": "", **more})


def listed(elements, time, key="x", **more):
    return op("txn", (("r", key, None),), time, time + 0.5, (("r", key, elements),), **{**OWN, "key": "", **more})


LOSS = (*(appended(n, n) for n in (1, 2, 3, 4)), listed((1, 4), 9, **FINAL))


@pytest.mark.parametrize(("most", "outcome"), [(0, "violated"), (1, "violated"), (2, "ok")])
def test_lost_appends_are_counted_and_bounded(most, outcome):
    finding = run_check("lost-writes", own("append", *LOSS), atMost=most)
    assert finding.outcome == outcome
    assert finding.summary.startswith("2 of 4 acknowledged writes were lost, acknowledged from 2.5 s to 3.5 s")
    assert finding.figures == {"lost": 2, "acknowledged": 4, "lostFrom": 2.5, "lostUntil": 3.5, "lostSpan": 1}


def test_a_stale_read_is_no_lost_write():
    history = (appended(1, 1), listed((), 2))
    assert run_check("lost-writes", own("append", *history)).outcome == "unknown"
    assert run_check("lost-writes", own("append", *history, listed((1,), 9, **FINAL))).outcome == "ok"


@pytest.mark.parametrize(
    ("left", "outcome", "summary"),
    [
        (3, "ok", "0 of 1 acknowledged write was lost; 2 more were overwritten"),
        (1, "violated", "2 of 3 acknowledged writes were lost"),
        (None, "violated", "3 of 3 acknowledged writes were lost"),
        (7, "violated", "1 of 1 acknowledged write was lost"),
    ],
)
def test_a_register_is_judged_by_its_final_read_and_not_by_the_store(left, outcome, summary):
    history = (*(write(n, n, n + 0.5, **OWN) for n in (1, 2, 3)), read(left, 9, 10, **FINAL))
    finding = run_check("lost-writes", own("register", *history, finals={"keys": {"x": 2}}))
    assert finding.outcome == outcome
    assert finding.summary.startswith(summary)


@pytest.mark.parametrize("most", [0, 100])
def test_a_key_without_a_final_read_leaves_lost_writes_unknown(most):
    history = (write(1, 1, 2, **OWN), write(2, 1, 2, key="y", **OWN), read(2, 3, 4, key="y", **OWN))
    finals = (read(1, 9, 10, **FINAL), read(None, 11, 12, key="y", outcome="fail", error="LOADING", **FINAL))
    finding = run_check("lost-writes", own("register", *history, *finals), atMost=most)
    assert (finding.outcome, finding.summary) == (
        "unknown",
        'no final read was answered for 1 key, such as "y" (LOADING)',
    )


def test_final_reads_are_no_requests():
    case = own("register", write(1, 1, 2, **OWN), read(None, 9, 10, outcome="fail", error="LOADING", **FINAL))
    assert run_check("availability", case, atLeast="100%").outcome == "ok"


def test_the_option_workload_chooses_the_keys_and_keeps_the_numbers():
    other = {"key": "y", "workload": "other"}
    case = run(operations=(appended(9, 0, "y", workload="other"), listed((9,), 1, "y", workload="other"), *LOSS))
    assert run_check("lost-writes", case, workload="other").outcome == "ok"
    assert run_check("lost-writes", case, workload="db").evidence["operations"] == [3, 6, 4]
    assert run_check("list-append", case, workload="db").evidence == run_check("list-append", case).evidence
    assert run_check("lost-writes", case, workload="neither").outcome == "unknown"
    shared = run(operations=(write(1, 1, 2, **other), read(1, 3, 4, key="y", **OWN)))
    assert run_check("linearizable", shared, workload="db").outcome == "ok"


def test_sessions_need_no_revisions_or_are_unknown():
    store = [write(n, n, n + 0.5, key="s", client="s", revision=n, workload="store") for n in (1, 2)]
    history = (write(1, 1, 2, **OWN), write(2, 3, 4, **OWN), read(2, 5, 6, **OWN), *store)
    good, stale = (own("register", *history, read(value, 7, 8, **OWN)) for value in (2, 1))
    for name in ("monotonic-reads", "read-your-writes"):
        assert (run_check(name, good).outcome, run_check(name, stale).outcome) == ("ok", "violated")
    for name in ("monotonic-writes", "writes-follow-reads", "serializable-sessions"):
        assert "without revisions" in run_check(name, good).summary
    assert run_check("serializable-sessions", stale).outcome == "violated"
    assert run_check("monotonic-writes", good, workload="store").outcome == "ok"


def explained(case, check, **options):
    return "\n".join(explanation_lines(case, evaluate(case, [ManualCheckRequest(check, options)])))


def test_a_loss_is_explained_with_the_faults_around_it():
    text = explained(own("append", *LOSS, strikes=[strike("kill", 5, 5), strike("pause", 15, 16)]), "lost-writes")
    assert text == "Violation of lost-writes from 2.5 s to 3.5 s:\n  The fault `kill it` struck at 5.0 s."


def test_an_outage_is_explained_but_not_each_conflict():
    refused = {5, 20, *range(40, 60), 80}
    history = [appended(n, n / 10, **({"outcome": "fail", "error": "no"} if n in refused else {})) for n in range(99)]
    lines = explained(own("append", *history), "availability", atLeast="99%").splitlines()
    assert lines == ["Outage of workload db from 4.0 s to 5.9 s:", "  Workload db: 20 of 20 requests failed (20 x no)."]
