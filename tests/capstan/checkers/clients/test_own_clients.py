"""The checks of data on the operations of own clients, which have final reads but no revisions."""

import json
from dataclasses import asdict, replace

import pytest

from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.checkers.validity.details import of_data
from capstan.checkers.validity.own_clients import never_done
from capstan.crash_states.judge import Judge
from capstan.execution.conditions.evaluation import as_asked
from capstan.history.crash_states import FINALS, Sweep
from capstan.history.run import ContainerLog, ObjectEvent, TimelineEvent
from capstan.report.explanation import explanation_lines
from capstan.scenario import reader
from capstan.scenario.conditions.condition import parse
from tests.capstan.checkers.runs import op, read, run, run_check, strike, write

OWN = {"workload": "db"}
DB = "pod/default/db-0"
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


def test_a_final_read_counts_as_an_answered_read():
    starved = (write(1, 1, 2, **OWN), read(None, 3, 4, outcome="fail", error="refused", **OWN))
    assert "answered no read with ok" in never_done(own("register", *starved), "db", each_kind=True)
    assert never_done(own("register", *starved, read(1, 9, 10, **FINAL)), "db", each_kind=True) == ""
    assert never_done(own("register", starved[1], read(1, 9, 10, **FINAL)), "db", each_kind=False)


@pytest.mark.parametrize(("check", "keys"), [("phantom-writes", ["losses-unjudged"]), ("lost-writes", [])])
def test_states_that_no_check_judges_for_losses_say_so(check, keys):
    workload = {"name": "db", "type": "append", "client": {"command": ["./client"]}}
    scenario = reader.read(
        json.dumps({"capstan": 1, "cluster": {"profile": "fast"}, "workloads": [workload], "checks": [check]}),
        "s.yaml",
        None,
        CHECKS,
    )
    judge = Judge(scenario, run().meta, {"db": "append"})
    sweep = Sweep("default/db-0", "", ["db"], sees_losses=judge.sees_losses)
    assert [each.key for each in of_data(run(finals={FINALS: [asdict(sweep)]}), [])] == keys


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


def test_keys_that_two_workloads_share_need_final_reads_whichever_workload_is_named():
    case = own("register", write(1, 1, 2, **OWN), read(1, 3, 4, workload="readers"))
    case = replace(case, meta=replace(case.meta, own_clients={"db": "register", "readers": "register"}))
    assert run_check("lost-writes", case, workload="readers").summary.startswith("no final read was answered")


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


def test_a_stale_read_is_named_with_the_write_that_it_missed_and_with_nothing_later():
    history = (write(1, 11, 12, **OWN), write(2, 13, 14, **OWN), read(1, 15, 16, **OWN))
    probes = [(time, f"probe {time} ok") for time in (1, 2, 3, 13)]
    log = ContainerLog("default/db-0", "c", False, (*probes, (14, "lost the leader"), (20, "too late")))
    pod = {"metadata": {"name": "db-0", "namespace": "default", "uid": "1", "resourceVersion": "1"}, "spec": {}}
    case = own("register", *history, strikes=[strike("kill", 12, 12), strike("pause", 19, 20)])
    case = replace(case, logs=(log,), events=(ObjectEvent(0, "Pod", "ADDED", pod),))
    lines = explained(case, "linearizable").split("\nWhat was seen")[0].splitlines()
    assert lines[1:3] == [
        "  The fault `kill it` struck at 12.0 s.",
        f"  The {history[2].sentence()} is stale: it missed the {history[1].sentence()}.",
    ]
    assert lines[4:] == ["    | lost the leader"]


def test_an_outage_is_explained_but_not_each_conflict():
    refused = {5, 20, *range(40, 60), 80}
    history = [appended(n, n / 10, **({"outcome": "fail", "error": "no"} if n in refused else {})) for n in range(99)]
    lines = explained(own("append", *history), "availability", atLeast="99%").splitlines()
    assert lines == ["Outage of workload db from 4.0 s to 5.9 s:", "  Workload db: 20 of 20 requests failed (20 x no)."]


def put(value, time, **more):
    return write(value, time, time + 0.5, **{**OWN, **more})


def swap(expected, new, time, result=True, **more):
    return op("cas", (expected, new), time, time + 0.5, result, **OWN, **more)


@pytest.mark.parametrize(
    ("history", "left", "lost", "judged"),
    [
        ((put(1, 1), swap(None, 2, 2)), 2, [0], 2),
        ((put(1, 1), put(2, 2), put(3, 3), swap(1, 4, 4), put(5, 5)), 5, [1, 2], 3),
        ((put(1, 1), swap(None, 2, 2, None, outcome="unknown"), read(2, 3, 4, **OWN), put(3, 5)), 3, [0], 2),
        ((put(1, 1), swap(None, 2, 2, None, outcome="unknown"), put(3, 5)), 3, [], 1),
        ((put(1, 1), swap(None, 2, 2, False), put(3, 5)), 3, [], 1),
        ((put(1, 1), swap(None, 2, 1.2), put(3, 5)), 3, [], 1),
        ((put(1, 1), put(2, 1.2), swap(1, 3, 4), put(4, 5)), 4, [], 1),
        ((put(1, 1, outcome="unknown"), put(2, 2), swap(1, 3, 4)), 3, [], 1),
        ((put(1, 1), read(None, 2, 3, **OWN), put(2, 4)), 2, [], 1),
        ((put(1, 1), swap(1, 2, 2), swap(2, 3, 3)), 3, [], 3),
        ((put(1, 1), put(2, 2), swap(None, 3, 3), swap(2, 4, 4), put(5, 5)), 5, [2], 2),
    ],
    ids=["absent", "old", "seen", "unseen", "refused", "racing", "unordered", "late", "stale", "chain", "deposed"],
)
def test_a_swap_from_an_older_value_proves_a_loss(history, left, lost, judged):
    finding = run_check("lost-writes", own("register", *history, read(left, 9, 10, **FINAL)))
    assert finding.outcome == ("violated" if lost else "ok")
    assert (finding.figures["lost"], finding.looked_at) == (len(lost), judged)
    for number, sentence in zip(lost, finding.because, strict=True):
        assert sentence.startswith(f"the {history[number].sentence()} was acknowledged, but the compare-and-set")


@pytest.mark.parametrize(
    ("type", "history"),
    [
        ("register", (put(1, 1), put(2, 5), read(2, 9, 10, **FINAL))),
        ("append", (appended(1, 5), listed((1,), 9, **FINAL))),
    ],
)
@pytest.mark.parametrize(
    ("faults", "outcome"),
    [
        ([], "ok"),
        ([(3, 3)], "unknown"),
        ([(3, 3), (7, 8)], "ok"),
        ([(3, 6)], "ok"),
        ([(3, None)], "ok"),
        ([(7, 7)], "ok"),
    ],
)
def test_no_loss_is_ok_only_for_writes_that_were_exposed_to_a_fault(type, history, faults, outcome):
    case = own(type, *history, strikes=[strike("kill", *each, DB) for each in faults])
    verdict = evaluate(case, [ManualCheckRequest("lost-writes")])
    finding = verdict.results[0].finding
    assert finding.outcome == outcome
    remedy = "before `kill it` ended at 3.0 s; put `await: operations of db ok >= 100` before it"
    assert (remedy in finding.summary) == (outcome == "unknown")


def test_a_transaction_that_reads_only_its_own_append_shows_no_data():
    steps = (("append", "x", 1), ("r", "x", None))
    alone = op("txn", steps, 1, 2, (steps[0], ("r", "x", (1,))), key="", **OWN)
    assert run_check("list-append", own("append", alone)).summary.startswith("no read of the workload db returned")
    assert run_check("list-append", own("append", alone, listed((1,), 9, **FINAL))).outcome == "ok"


def test_the_writes_of_one_workload_do_not_vouch_for_another():
    late = (put(2, 5, key="y", workload="other"), read(2, 9, 10, key="y", workload="other", mode="final"))
    case = own("register", put(1, 1), read(1, 9, 10, **FINAL), *late, strikes=[strike("kill", 3, 3, DB)])
    both = replace(case.meta, own_clients={"db": "register", "other": "register"})
    finding = run_check("lost-writes", replace(case, meta=both))
    assert finding.outcome == "unknown"
    assert finding.summary.startswith("nothing was at risk: no write of the workload other")


@pytest.mark.parametrize(
    ("availability", "condition", "outcome"),
    [
        (None, "", "unknown"),
        ({"workload": "db", "atLeast": "1%"}, "", "unknown"),
        ({"site": "worker-0", "atMost": "100%"}, "", "unknown"),
        (None, "operations of db ok >= 1", "unknown"),
        (None, "operations ok >= 1", "unknown"),
        ({"workload": "other", "atMost": "0%"}, "", "holds"),
        ({"site": "worker-1", "atMost": "0%"}, "", "holds"),
        (None, "operations of other failed >= 1", "holds"),
        (None, "operations failed >= 1", "holds"),
    ],
)
def test_a_workload_that_is_never_answered_needs_a_check_or_condition_of_its_own(availability, condition, outcome):
    refused = read(None, 1, 2, key="http/web", workload="other", site="worker-1", outcome="fail", error="HTTP 401")
    asked = as_asked(parse(condition)) if condition else None
    moments = [TimelineEvent(2, "await it", "f:1", "ok", about="operations", condition=asked)] if asked else []
    operations = refused, replace(refused, start=3, end=4), put(3, 2, key="z", site="worker-0")
    case = own("register", *operations, moments=moments, strikes=[strike("kill", 3, 4, DB)])
    check = ManualCheckRequest("availability", availability) if availability else ManualCheckRequest("faults-hit")
    verdict = evaluate(case, [check])
    assert verdict.outcome == outcome
    assert verdict.reason.startswith("could not start: the workload other was never") == (outcome == "unknown")


def test_findings_name_their_workload_and_only_those_of_the_store_have_its_revision():
    store = put(2, 1, key="s", workload="store", revision=7)
    case = own("register", put(1, 1), read(1, 9, 10, **FINAL), store, finals={"keys": {"s": 2}})
    checks = [ManualCheckRequest("lost-writes", options) for options in ({"workload": "db"}, {"workload": "store"}, {})]
    findings = [result.finding for result in evaluate(case, checks).results]
    assert [(each.summary[:14], each.revision) for each in findings] == [
        ("workload db: 0", 0),
        ("workload store", 7),
        ("0 of 2 acknowl", 7),
    ]
    alone = own("append", *LOSS, finals={"store": {"store-0": {"revision": 315}}})
    assert run_check("lost-writes", alone).revision == 0
