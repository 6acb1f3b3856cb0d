"""For each check and each of its grounds: without the ground, the outcome is unknown and says why."""

import math
from dataclasses import replace

import pytest

from capstan.checkers.checker import Finding
from capstan.checkers.options import Options
from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.execution.recording.observer import KINDS
from capstan.history.run import Gap, TimelineEvent
from tests.capstan.checkers.kubernetes import test_jobs
from tests.capstan.checkers.runs import note, obj, op, pod, run, seen, strike, write
from tests.capstan.checkers.test_every_check import OPTIONS, VIOLATIONS

PLACEHOLDER = {"name": "c", "image": "shop:1", "imageID": "placeholder://shop", "state": {"running": {}}}
WEB = obj("Pod", "web", 1, spec={"containers": [{"name": "c", "image": "shop:1"}]})
NEEDS = {name: check.needs for name, check in CHECKS.items()}
NEEDS["failover"] = CHECKS["failover"].with_options(Options({"workload": "web"})).needs
OF_EVENTS = [name for name, check in CHECKS.items() if "events" in check.looks_at and NEEDS[name].kinds is not None]
AT_THE_END = [name for name, needs in NEEDS.items() if needs.time == "end"]
READ_BY = {name: needs.clients for name, needs in NEEDS.items() if needs.clients}
MEASURES = [name for name, needs in NEEDS.items() if needs.requests]
OF_APPLICATION = ["failover", "availability", "latency"]
APPEND = (("append", "x", 1),)
OPERATIONS_OF = {
    "register": [("write", 2, None), ("read", None, 2), ("cas", (2, 3), True)],
    "append": [("txn", APPEND, APPEND), ("txn", (("r", "x", None),), (("r", "x", (1,)),))],
    "rw-register": [("rw-txn", *[(("w", "x", 4),)] * 2), ("rw-txn", (("r", "x", None),), (("r", "x", 4),))],
    "set": [("add", 5, None), ("read", None, (5,))],
    "counter": [("add", 6, None), ("read", None, 6)],
    "bank": [("init", (1, 1), None), ("transfer", (0, 1, 1), True), ("read", None, (0, 2))],
    "queue": [("enqueue", 7, None), ("dequeue", None, 7)],
    "log": [("send", 8, 0), ("poll", (("x", 0),), (("x", ((0, 8),)),))],
    "lock": [("acquire", ("a", 2), 1), ("release", "a", True)],
    "unique-ids": [("generate", None, 1)],
}
OF_FAULTS = [name for name in CHECKS if name != "faults-hit"]


def with_meta(case, **fields):
    return replace(case, meta=replace(case.meta, **fields))


def placeholder(case):
    return replace(
        case, events=(*case.events, seen(1, "ADDED", {**WEB, "status": {"containerStatuses": [PLACEHOLDER]}}))
    )


def said(reason):
    event = obj("Event", "e", 2, involvedObject={"uid": "uid-web"}, reason=reason, message="it is not the real one")
    return lambda case: replace(case, events=(*case.events, seen(1, "ADDED", WEB), seen(2, "ADDED", event)))


def unenforced(case):
    return replace(case, records=(*case.records, note(1, "network", "unenforced", {"why": "no seccomp"})))


def gap(kind, since=0.0, until=math.inf):
    return lambda case: replace(case, gaps=(Gap(kind, since, until, "why"),))


def missed(case):
    return replace(case, strikes=(*case.strikes, strike("loss", 0.5, 1, proof="nothing to hit")))


def never_steady(case):
    return with_meta(case, complete=False, phases={"steady": (0, 9)}, problem="it was not steady")


def not_rolled_out(case):
    return replace(case, moments=(TimelineEvent(1, "await it", "f:1", "violated"),), strikes=(strike("kill", 2, 3),))


def stopped(case):
    moments = (TimelineEvent(1, "await it", "f:1", "violated", ended_run=True),)
    return with_meta(replace(case, moments=moments, strikes=()), complete=False, problem="f:1: await it")


def kinds_of(name):
    return NEEDS[name].kinds or KINDS


STAND_INS = [
    (placeholder, "a placeholder ran for the absent image shop:1 in pod default/web"),
    (said("ImageAbsent"), "pod default/web: it is not the real one"),
    (said("SimulatorGuess"), "pod default/web: it is not the real one"),
    (unenforced, "NetworkPolicies were not enforced on connections that pods open: no seccomp"),
]
FALSE_STARTS = (never_steady, not_rolled_out, stopped)
GROUNDS = [
    *((name, missed, "loss it at 0.5 s: nothing to hit") for name in OF_FAULTS),
    *((name, change, "could not start") for name in OF_FAULTS for change in FALSE_STARTS),
    *((name, gap(kind), f"a gap in its view of {kind} objects") for name in OF_EVENTS for kind in kinds_of(name)),
    *((name, *stand_in) for name in OF_APPLICATION for stand_in in STAND_INS),
    *((name, lambda case: with_meta(case, complete=False), "did not reach its end") for name in AT_THE_END),
    ("policies-follow", *STAND_INS[-1]),
]


def judge(name, case, **options):
    return evaluate(case, [ManualCheckRequest(name, options or OPTIONS.get(name, {}))])


@pytest.fixture
def content(monkeypatch):
    """Returns the verdict of a check whose own function is content with any run, so that only its grounds decide."""

    def verdict(name, case, looked_at=5):
        monkeypatch.setitem(
            CHECKS, name, replace(CHECKS[name], judge=lambda *_: Finding(name, "ok", "it is", looked_at))
        )
        return judge(name, with_meta(case, asks_pods=True), **({"workload": "web"} if name == "failover" else {}))

    return verdict


@pytest.mark.slow
@pytest.mark.parametrize("name", CHECKS)
def test_no_check_is_ok_without_one_of_its_grounds(name, content):
    assert content(name, run()).outcome == "holds"
    assert content(name, run(), looked_at=0).outcome == "unknown"
    for take_away, reason in (row[1:] for row in GROUNDS if row[0] == name):
        verdict = content(name, take_away(run()))
        finding = verdict.results[0].finding
        assert (finding.outcome, verdict.status) == ("unknown", 2), reason
        assert reason in finding.summary
        assert reason in verdict.reason
        assert finding.missing == verdict.missing != ""


@pytest.mark.parametrize("name", [name for name in OF_EVENTS if name != "failover"])
def test_no_check_is_violated_across_a_gap(name):
    for kind in kinds_of(name):
        assert judge(name, gap(kind)(VIOLATIONS[name][0])).outcome == "unknown", kind


@pytest.mark.parametrize("name", OF_APPLICATION[1:])
def test_a_stand_in_violates_no_check_of_the_application(name):
    case = placeholder(VIOLATIONS[name][0])
    assert judge(name, case).outcome == "violated"
    assert judge(name, with_meta(case, asks_pods=True)).outcome == "unknown"


def with_own_client(name, *, fails="", **report):
    """Returns a run with a client of each type that the check reads, beside a healthy workload of the store."""
    operations = [write(1, 1, 2, workload="store")]
    for type in READ_BY[name]:
        for kind, value, result in OPERATIONS_OF[type]:
            failed = {"outcome": "fail", "error": "NOAUTH"} if fails in (kind, "all") else {}
            operations.append(op(kind, value, 3, 4, result, key="x", workload=type, **failed))
    own = {type: type for type in READ_BY[name]}
    return with_meta(run(operations=operations, finals={"clients": dict.fromkeys(own, report)}), own_clients=own)


def reading(case, value):
    """Returns the run in which every read finds this value, or a sum that no write has changed."""
    results = {None: value, (("r", "x", None),): (("r", "x", (value,) if value else ()),)}
    results[(("x", 0),)] = (("x", ((0, value),) if value else ()),)
    sums = {"counter": {None: 0}, "bank": {None: (1, 1)}}
    read = (replace(o, result=sums.get(o.workload, results).get(o.value, o.result)) for o in case.operations)
    return replace(case, operations=tuple(read))


@pytest.mark.slow
@pytest.mark.parametrize("outcome", ["ok", "violated"])
@pytest.mark.parametrize("name", READ_BY)
def test_every_check_of_an_own_client_rests_on_the_application_and_the_client(name, outcome, monkeypatch):
    monkeypatch.setitem(CHECKS, name, replace(CHECKS[name], judge=lambda *_: Finding(name, outcome, "it is", 5)))

    def finding(case, **options):
        return judge(name, with_meta(case, asks_pods=True), **options).results[0].finding

    assert finding(with_own_client(name)).outcome == outcome
    cases = [
        *((change(with_own_client(name)), reason) for change, reason in STAND_INS),
        (with_own_client(name, lookAlikes={"redis:7": "default/db"}), "not the real database"),
        (with_own_client(name, problem="line 3 of its output"), "line 3 of its output"),
    ]
    if outcome == "ok":
        kinds = [kind for type in READ_BY[name] for kind, *_ in OPERATIONS_OF[type]]
        failing = ["all"] if name in MEASURES else kinds
        cases += [(with_own_client(name, fails=kind), "x NOAUTH)") for kind in failing]
    if outcome == "ok" and name not in MEASURES and READ_BY[name] not in (("lock",), ("unique-ids",)):
        cases += [(reading(with_own_client(name), value), "returned a value that was written") for value in (None, 9)]
    for case, reason in cases:
        assert finding(case).outcome == "unknown", reason
        assert reason in finding(case).summary
        assert finding(case, workload="store").outcome == outcome, "the store's workload needs no application"


def test_each_check_that_reads_registers_or_lists_is_known_to_rest_on_own_clients():
    of_locks_and_watches = {"lease-not-early", "watch-order", "watch-complete", "failover"}
    of_locks_and_watches.add("watch-resumable")
    reading = {name for name, check in CHECKS.items() if "operations" in check.looks_at}
    assert reading - of_locks_and_watches == {*READ_BY, *(name for name, needs in NEEDS.items() if needs.any_workload)}


def test_only_a_check_of_events_names_kinds():
    assert {name for name, needs in NEEDS.items() if needs.kinds} <= set(OF_EVENTS)
    assert len(AT_THE_END) == 12


def test_a_gap_counts_only_where_a_check_rests_on_it(content):
    rebound = VIOLATIONS["bound-once"][0]
    assert judge("bound-once", gap("Lease")(rebound)).outcome == "violated"
    assert judge("bound-once", gap("Pod", 4, 9)(rebound)).outcome == "violated", "it was found before the gap"
    assert judge("bound-once", gap("Pod", 2, 3)(rebound)).outcome == "unknown"
    assert content("replicas-reached", gap("Pod", 2, 3)(run())).outcome == "holds"


def test_a_broken_promise_of_the_cluster_needs_no_fault_and_no_application():
    case = with_meta(placeholder(missed(VIOLATIONS["linearizable"][0])), asks_pods=True)
    assert judge("linearizable", case).outcome == "violated"


def test_a_miss_that_the_scenario_expects_takes_no_ground_away(content):
    content("converged", run())
    checks = [ManualCheckRequest("converged"), ManualCheckRequest("faults-hit", expect="unknown")]
    assert evaluate(missed(run()), checks).outcome == "holds"


def test_an_accepted_stand_in_is_still_named(content):
    verdict = content("availability", with_meta(placeholder(run()), stand_ins=("shop:*",)))
    assert (verdict.outcome, verdict.caveats) == ("holds", (STAND_INS[0][1],))
    assert content("availability", with_meta(placeholder(run()), stand_ins=("db:*",))).outcome == "unknown"


def written(time, revision):
    return note(time, "apiserver-0", "write", {"kind": "Pod", "key": "default/p", "revision": revision})


def test_the_journal_shows_the_gap_of_a_run_that_has_marked_none():
    """Earlier releases did not mark gaps, and a watch that drops an event does not notice."""
    events = [seen(2, "ADDED", pod("p", 5)), seen(9, "MODIFIED", pod("p", 7))]
    case = with_meta(run(events=events, records=[written(2, 5), written(4, 7)]), phases={"boot": (0, 1)})
    assert judge("bound-once", case).outcome == "holds"
    reason = judge("bound-once", replace(case, records=(written(2, 5), written(3, 6), written(4, 7)))).reason
    assert reason.endswith("from 3.0 s to 9.0 s (it never saw revision 6 of default/p)")


def test_changes_that_were_made_up_for_need_the_journal_for_their_times():
    case = run(events=[seen(9, "ADDED", pod("p", 5))], gaps=[Gap("Pod", 1, 9, "why", made_up=True)])
    assert judge("bound-once", case).outcome == "unknown"
    assert judge("bound-once", replace(case, records=(written(2, 5),))).outcome == "holds"


@pytest.mark.parametrize(
    ("outcome", "take_away", "expected"),
    [
        ("ok", lambda case: case, "holds"),
        ("violated", lambda case: case, "violated"),
        ("violated", missed, "unknown"),
        ("ok", gap("Pod", 6, 7), "unknown"),
        ("ok", gap("Pod", 1, 2), "holds"),
        ("violated", gap("Pod", 6, 7), "violated"),
        ("violated", gap("Pod", 6), "unknown"),
        *((outcome, change, "unknown") for outcome in ("ok", "violated") for change, _ in STAND_INS),
    ],
)
def test_a_condition_has_grounds_too(outcome, take_away, expected, content):
    case = run(moments=[TimelineEvent(10, "await pods", "f:1", outcome, about="Pod", in_vain=5)])
    assert content("converged", take_away(case)).outcome == expected


def test_a_change_that_was_seen_late_counts_from_its_write():
    job = {**test_jobs.scheduled("a", 5, "08:00", ended=True), "spec": {"ttlSecondsAfterFinished": 8}}
    gone = {**job, "metadata": {**job["metadata"], "resourceVersion": "6"}}
    case = run(events=[seen(9, "ADDED", job), seen(10, "DELETED", gone)])
    assert judge("finished-jobs-expire", case).outcome == "violated"
    assert judge("finished-jobs-expire", replace(case, records=(written(2, 5), written(10, 6)))).outcome == "holds"
