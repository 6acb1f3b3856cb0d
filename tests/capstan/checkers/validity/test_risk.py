"""An ok of a check of data needs a fault that put something at risk, and a verdict that holds says what that was."""

import json
from dataclasses import replace

import pytest

from capstan.checkers.checker import Risk
from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.history.effects import Absence
from capstan.history.fault_record import LinkCount
from capstan.history.run import Contact, TimelineEvent
from capstan.report.junit import junit
from capstan.report.page import render_report
from capstan.report.summary import summary
from capstan.report.verdict import at_risk, from_data, to_data
from cluster.base.errors import UsageError
from cluster.faults.power import VolumeLoss
from tests.capstan.checkers.runs import detail_keys, gap_keys, op, read, run, seen, strike, write
from tests.capstan.checkers.validity.test_subjects import CLAIM, pod

OWN = {"workload": "db"}
FINAL = {**OWN, "mode": "final"}
PODS = [*(pod(f"db-{n}", f"worker-{n}", "db", **CLAIM) for n in range(3)), pod("tools-0", "worker-2")]
HISTORIES = {
    "set": (op("add", 1, 5, 6, **OWN), *(read((1,), 16, 17, client=name, **FINAL) for name in "ab")),
    "counter": (op("add", 1, 5, 6, **OWN), read(1, 16, 17, **FINAL)),
    "register": (write(1, 5, 6, **OWN), read(1, 16, 17, **FINAL)),
    "queue": (op("enqueue", 1, 5, 6, **OWN), op("dequeue", None, 15, 16, 1, **FINAL)),
}
"""Each has one write, which is acknowledged at 6 s."""
OF_WRITES = {"set": "set", "counter": "counter", "queue": "queue", "lost-writes": "register", "replicas-agree": "set"}
TYPES = {**OF_WRITES, "linearizable": "register", "phantom-writes": "register", "read-your-writes": "register"}


def asks(name, until=18):
    return Contact("", "db", "", f"default/{name}", "127.0.0.9:80", 1, until)


def dials(source, name):
    return Contact(f"default/{source}", "", "", f"default/{name}", "127.0.0.9:80", 1, 18)


BOTH = (asks("db-0"), asks("db-1"))


def database(type, *strikes, contacts=BOTH[:1], **parts):
    parts.setdefault("events", [seen(0, "ADDED", each) for each in PODS])
    written, *finals = HISTORIES[type]
    refused = replace(written, value=2, start=7, end=12, outcome="fail", error="refused")
    case = run(operations=(written, refused, *finals), strikes=strikes, contacts=contacts, **parts)
    phases = {"timeline": (0.0, 14.0), "healing": (14.0, 15.0)}
    return replace(case, meta=replace(case.meta, asks_pods=True, own_clients={"db": type}, traced=True, phases=phases))


def on(action, since, *names, **more):
    return strike(action, since, since + 1, *(f"pod/default/{name}" for name in names), **more)


def judge(check, *strikes, options=None, **parts):
    return evaluate(database(TYPES[check], *strikes, **parts), [ManualCheckRequest(check, options or {})])


def power_cut(since=8, unsynced="lost", **loss):
    losses = (VolumeLoss("default/db-0", "/data", **loss), VolumeLoss("default/other", "/data", bytes=999))
    return strike(
        "poweroff", since, since + 1, "worker-0", args={"unsynced": unsynced}, losses=losses, on_containers=True
    )


@pytest.mark.parametrize("check", TYPES)
def test_no_check_is_ok_if_all_pods_ended_before_the_first_write(check):
    early = judge(check, on("kill", 2, "db-0", "db-1"), contacts=BOTH)
    assert (early.outcome, early.missing, early.risk) == ("unknown", "risk", None)
    assert "put `await: operations of db ok >= 100` before it" in early.reason
    late = judge(check, on("kill", 8, "db-0", "db-1"), contacts=BOTH)
    assert (late.outcome, gap_keys(late), late.risk.writes) == ("holds", (), 1)


@pytest.mark.parametrize("check", TYPES)
@pytest.mark.parametrize("fault", [on("pause", 2, "db-0", "db-1"), on("kill", 2, "db-0")], ids=["paused", "one ended"])
def test_the_order_of_operations_is_at_risk_after_a_fault_that_a_pod_outlived(check, fault):
    assert judge(check, fault, contacts=BOTH).outcome == ("unknown" if check in OF_WRITES else "holds")


def test_a_fault_after_the_last_answer_risks_no_order():
    verdict = judge("linearizable", on("pause", 18, "db-0"))
    assert (verdict.outcome, verdict.missing) == ("unknown", "risk")
    assert "was answered after `pause it` began at 18.0 s" in verdict.reason


def test_bringing_a_pod_back_risks_nothing():
    assert judge("set", on("pause", 2, "db-0"), on("resume", 8, "db-0")).missing == "risk"


@pytest.mark.parametrize("check", ["set", "linearizable"])
@pytest.mark.parametrize(
    ("peers", "serves"),
    [
        ([], False),
        ([dials("db-1", "db-2")], False),
        ([dials("tools-0", "db-0"), dials("tools-0", "db-2")], False),
        ([dials("db-0", "db-2")], True),
        ([dials("db-2", "db-0")], True),
        ([dials("db-1", "db-0"), dials("db-2", "db-1")], True),
    ],
)
def test_a_struck_replica_must_be_linked_to_a_pod_that_served_clients(check, peers, serves):
    verdict = judge(check, on("kill", 8, "db-2"), contacts=[asks("db-0"), *peers])
    if serves:
        assert (verdict.risk.struck_serving_clients, verdict.risk.struck_serving_peers) == (0, 1)
    else:
        assert verdict.missing == "risk"
        assert (
            "struck only pod db-2, which served neither the clients nor their pods; aim at pod db-0" in verdict.reason
        )


def test_a_partition_strikes_the_pods_whose_connections_it_has_hit():
    link = LinkCount("pod/default/db-1", "tcp:pod/default/db-2", 1, 0)
    cut = on("partition", 8, "db-0", "db-1", "db-2", links=(link,))
    assert judge("set", cut, contacts=[asks("db-0"), dials("db-1", "db-2")]).missing == "risk"


def test_an_idle_fault_is_counted_beside_one_that_risked_something():
    idle, real = on("pause", 8, "db-2"), on("kill", 8, "db-0")
    verdict = judge("set", idle, real)
    assert verdict.outcome == "holds"
    assert (verdict.risk.struck_serving_clients, verdict.risk.struck_idle) == (1, 1)


def test_availability_holds_after_a_fault_on_an_idle_replica_and_says_so():
    verdict = evaluate(database("set", on("kill", 5, "db-2")), [ManualCheckRequest("availability", {"atLeast": "9%"})])
    assert (verdict.outcome, verdict.risk) == (
        "holds",
        Risk(0, 4, 1, 0, 0, 1, None, 1),
    )


@pytest.mark.parametrize(("gone", "outcome"), [(4, "unknown"), (9, "holds")])
def test_a_rollout_risks_the_writes_before_the_last_pod_went(gone, outcome):
    change = TimelineEvent(2, "set the image", "f:1", role="change", objects=(("StatefulSet", "default/db"),))
    events = [*(seen(0, "ADDED", each) for each in PODS), seen(gone, "DELETED", PODS[0])]
    verdict = judge("set", moments=[change], events=events)
    assert verdict.outcome == outcome
    assert ("The changes struck 1 pod" in at_risk(verdict.risk)) == (outcome == "holds")
    assert "fault" not in at_risk(verdict.risk)


@pytest.mark.parametrize("struck", [(), (strike("kill", 2, 3, "kubelet-0"),)])
def test_a_run_that_spared_the_pods_holds_and_says_so(struck):
    verdict = judge("set", *struck)
    assert (verdict.outcome, detail_keys(verdict), verdict.risk) == ("holds", ("no-pod-touched",) * len(struck), None)


IN_POD = Contact("", "db", "", "default/tools-0", "", 1, 18)


@pytest.mark.parametrize(
    ("contacts", "are_two"),
    [
        (BOTH, True),
        ([asks("db-0"), dials("db-0", "db-1")], False),
        ([asks("db-0"), asks("db-1", until=10)], False),
        ([IN_POD, dials("tools-0", "db-0")], False),
        ([IN_POD, dials("tools-0", "db-0"), dials("tools-0", "db-1")], True),
        ([replace(IN_POD, pod="default/db-0"), dials("db-0", "db-1"), dials("db-0", "db-2")], False),
        ([replace(IN_POD, pod="default/db-0"), replace(IN_POD, pod="default/db-1")], True),
    ],
)
def test_replicas_agree_only_if_the_final_reads_reached_two_pods(contacts, are_two):
    verdict = judge("replicas-agree", on("kill", 8, "db-0"), contacts=contacts, options={"pods": 2})
    assert (verdict.outcome, verdict.missing) == (("holds", "") if are_two else ("unknown", "risk"))
    verdict = judge("replicas-agree", on("kill", 8, "db-0"), contacts=contacts, options={"pods": 1})
    assert verdict.outcome == "holds"


def test_a_machine_that_kept_what_was_not_synced_has_not_tested_syncs():
    reboot = strike("restart", 8, 9, "worker-0", losses=(), on_containers=True)
    for kept in (reboot, on("delete", 8, "db-0"), power_cut(unsynced="kept", spared="untracked")):
        verdict = judge("set", kept)
        assert (verdict.outcome, verdict.risk.unsynced_bytes) == ("holds", None)
        assert at_risk(verdict.risk).endswith("No power cut tested the syncs.")
        assert at_risk(judge("set", kept, power_cut(10, bytes=1)).risk).endswith("took 1 unsynced byte.")


@pytest.mark.parametrize("way", ["wipe", "flip"])
def test_harm_to_files_is_tested_only_by_a_restart(way):
    harm = on("disk", 8, "db-0", args={"way": way}, healed_at_once=True)
    assert gap_keys(judge("set", harm)) == ("no-restart",)
    assert gap_keys(judge("set", harm, on("restart", 10, "db-0"))) == ()
    assert gap_keys(judge("set", on("restart", 8, "db-0", args={"disk": "wipe"}))) == ()


def test_every_form_of_a_verdict_says_what_was_at_risk():
    case = database("set", power_cut(bytes=40))
    verdict = evaluate(case, [ManualCheckRequest("set")])
    line = (
        "The clients made 3 operations during or after the faults. "
        "1 write had been acknowledged when the last fault ended. The clients reached 1 pod. "
        "The faults struck 1 pod that served clients. Power cuts took 40 unsynced bytes."
    )
    assert summary(case, verdict).splitlines()[1] == line
    assert line in junit(case, verdict)
    assert line in render_report(case, verdict)
    assert verdict.risk == Risk(1, 3, 1, 1, 0, 0, 40, 0)
    assert from_data(json.loads(json.dumps(to_data(verdict)))).risk == verdict.risk


def test_a_stored_verdict_needs_no_risk_but_a_right_one():
    data = to_data(judge("set", on("kill", 8, "db-0")))
    assert from_data({name: data[name] for name in data if name != "risk"}).risk is None
    earlier = data | {"risk": data["risk"] | {"ended_pods": 1}}
    assert to_data(from_data(earlier)) == earlier
    for wrong in ({}, {"operations": "many"}, {"operations": 1, "bytes": "1"}, []):
        with pytest.raises(UsageError, match="risk"):
            from_data(data | {"risk": wrong})


@pytest.mark.parametrize(("since", "outcomes"), [(2, ["unknown", "ok"]), (8, ["ok", "ok"]), (18, ["ok", "unknown"])])
def test_the_rule_is_the_same_for_the_store(since, outcomes):
    case = run(operations=(write(1, 5, 6), read(1, 16, 17)), strikes=[strike("kill", since, since + 1, "store-0")])
    verdict = evaluate(case, [ManualCheckRequest("lost-writes"), ManualCheckRequest("linearizable")])
    assert [result.finding.outcome for result in verdict.results] == outcomes
    assert verdict.risk == (Risk(1, 1) if since == 8 else None)


def with_sidecar():
    both = pod("db-0", "worker-0", "db", **CLAIM)
    both["spec"]["containers"] = [{"name": "logs", "image": "x"}, {"name": "db", "image": "x", "ports": [{}]}]
    return {"events": [seen(0, "ADDED", both)]}


def killing(container):
    return on(
        "kill", 8, "db-0", name="it", links=(LinkCount(f"container {container} of default/db-0", "killed", 1, 0),)
    )


@pytest.mark.parametrize(
    ("fault", "parts", "key"),
    [
        (killing("logs"), with_sidecar(), "weak-fault"),
        (killing("db"), with_sidecar(), ""),
        (on("disk", 8, "db-0", name="it", args={"way": "full"}), {}, "no-restart"),
        (on("disk", 8, "db-0", name="it", args={"way": "slow"}), {}, ""),
        (on("disk", 8, "db-0", name="it", args={"way": "lie"}), {}, "no-restart"),
    ],
)
def test_a_fault_that_struck_the_pod_and_missed_its_data_is_a_gap(fault, parts, key):
    verdict = judge("set", fault, **parts)
    assert (verdict.outcome, gap_keys(verdict)) == (("unknown", (key,)) if key else ("holds", ()))


def test_a_fault_that_chance_left_out_is_named():
    verdict = judge("set", power_cut(bytes=1), moments=[TimelineEvent(3, "", "a.yaml:9", role="left out")])
    assert (verdict.outcome, detail_keys(verdict)) == ("holds", ("fault-left-out",))


@pytest.mark.parametrize(("found", "is_named"), [((), True), ((1,), False)])
def test_a_set_says_that_it_has_let_stale_reads_pass(found, is_named):
    case = database("set", on("kill", 8, "db-0"))
    verdict = evaluate(
        replace(case, operations=(*case.operations, read(found, 9, 10, **OWN))), [ManualCheckRequest("set")]
    )
    assert verdict.outcome == "holds"
    assert detail_keys(verdict) == (("stale-reads-allowed",) if is_named else ())


def test_a_queue_says_that_it_has_let_duplicates_pass():
    case = database("queue", on("kill", 8, "db-0"))
    case = replace(case, operations=(*case.operations, op("dequeue", None, 13, 14, 1, **OWN)))
    verdict = evaluate(case, [ManualCheckRequest("queue")])
    assert verdict.outcome == "holds"
    assert detail_keys(verdict) == ("duplicates-allowed",)


def test_the_risk_names_what_the_clients_and_the_faults_left_out():
    verdict = judge("set", on("kill", 8, "db-0"), contacts=(asks("db-0"), dials("db-0", "db-1")))
    risk = verdict.risk
    assert (risk.pods_read, risk.spared_serving, risk.unsynced_bytes) == (1, 1, None)
    assert at_risk(risk).endswith("No power cut tested the syncs.")
    assert judge("set", on("kill", 8, "db-0"), contacts=BOTH).risk.pods_read == 2


def test_a_replacement_was_not_spared_and_its_simulated_start_is_named():
    events = [seen(0, "ADDED", PODS[0]), seen(9, "ADDED", PODS[1])]
    risk = judge("set", on("kill", 8, "db-0"), contacts=BOTH, events=events).risk
    assert (risk.spared_serving, risk.simulated_starts) == (0, 1)


@pytest.mark.parametrize(("seconds", "instant"), [("2", None), ("0", 1), ("soon", 1)])
def test_a_container_that_states_its_start_time_has_not_started_at_once(seconds, instant):
    new = pod("db-1", "worker-1", "db", **CLAIM)
    env = [{"name": "CAPSTAN_START_SECONDS", "value": seconds}]
    new["spec"]["containers"] = [{"name": "db", "image": "x", "env": env}]
    events = [seen(0, "ADDED", PODS[0]), seen(9, "ADDED", new)]
    assert judge("set", on("kill", 8, "db-0"), contacts=BOTH, events=events).risk.simulated_starts == instant


@pytest.mark.parametrize(("found", "outcome"), [((1,), "ok"), ((1, 9), "violated")])
def test_phantom_writes_judges_the_lists_of_an_own_client(found, outcome):
    append, look = (("append", "k", 1),), (("r", "k", None),)
    operations = op("txn", append, 5, 6, append, **OWN), op("txn", look, 12, 13, (("r", "k", found),), **OWN)
    case = database("register", on("kill", 8, "db-0"))
    case = replace(case, operations=operations, meta=replace(case.meta, own_clients={"db": "append"}))
    [result] = evaluate(case, [ManualCheckRequest("phantom-writes")]).results
    assert (result.finding.outcome, result.finding.about) == (outcome, "application")


@pytest.mark.parametrize(
    ("acknowledged", "key"),
    [
        (6.0, "risk"),
        (7.9, ""),
    ],
)
def test_a_cut_that_took_nothing_says_if_it_gave_a_late_sync_its_time(acknowledged, key):
    case = database("set", power_cut(bytes=0))
    case = replace(case, operations=(replace(case.operations[0], end=acknowledged), *case.operations[1:]))
    gaps = gap_keys(evaluate(case, [ManualCheckRequest("set")]))
    assert gaps == ((key,) if key else ())


def test_a_verdict_says_if_no_check_judges_the_writes_that_were_at_risk():
    counting = [ManualCheckRequest("availability")]
    assert "data-unjudged" in detail_keys(evaluate(database("set", power_cut()), counting))
    assert detail_keys(evaluate(database("set", power_cut(bytes=5)), [*counting, ManualCheckRequest("set")])) == ()


@pytest.mark.parametrize(
    ("check", "sees_losses"), [("phantom-writes", False), ("replicas-agree", False), ("lost-writes", True)]
)
def test_a_check_that_cannot_notice_a_loss_does_not_stand_for_one_that_can(check, sees_losses):
    verdict = judge(check, power_cut(bytes=5), contacts=BOTH)
    assert verdict.outcome == "holds"
    assert detail_keys(verdict) == (() if sees_losses else ("losses-unjudged",))


@pytest.mark.parametrize(("since", "is_named"), [(15.5, True), (8, False)])
def test_a_client_that_answered_while_no_pod_ran_proves_nothing(since, is_named):
    down = strike("kill", since, since + 3, "pod/default/db-0", name="it")
    case = database("set", down, events=[seen(0, "ADDED", PODS[0])])
    verdict = evaluate(case, [ManualCheckRequest("set")])
    assert (verdict.outcome, gap_keys(verdict)) == (("unknown", ("client",)) if is_named else ("holds", ()))


@pytest.mark.parametrize(("since", "has_hint"), [(15.5, True), (8, False)])
def test_the_line_after_a_violation_suspects_a_client_that_answered_while_no_pod_ran(since, has_hint):
    case = database(
        "register", strike("kill", since, since + 3, "pod/default/db-0"), events=[seen(0, "ADDED", PODS[0])]
    )
    case = replace(case, operations=(case.operations[0], read(None, 16, 17, **OWN)))
    second = summary(case, evaluate(case, [ManualCheckRequest("linearizable")])).splitlines()[1]
    assert second.startswith("check the experiment: The client answered `ok` at 17.0 s") == has_hint


@pytest.mark.parametrize(
    ("fault", "ending", "target", "outcome"),
    [
        (on("pause", 2, "db-0"), "resume", "pod/default/db-0", "unknown"),
        (on("pause", 2, "db-0", "db-1"), "resume", "pod/default/db-0", "unknown"),
        (on("pause", 2, "db-0", "db-1"), "resume", "pod/default/db-1", "holds"),
        (on("kill", 2, "db-0"), "restart", "pod/default/db-0", "unknown"),
        (on("kill", 2, "db-0"), "resume", "pod/default/db-0", "holds"),
        (power_cut(2), "poweron", "worker-0", "unknown"),
        (power_cut(2), "poweron", "worker-1", "holds"),
    ],
)
def test_a_fault_risks_no_write_after_another_has_brought_its_target_back(fault, ending, target, outcome):
    assert judge("set", replace(fault, until=14), strike(ending, 3, 3, target)).outcome == outcome


@pytest.mark.parametrize(("cut_at", "is_named"), [(None, False), (17.5, False), (15.5, True)])
def test_a_pod_serves_while_its_disk_lies_and_is_down_only_after_the_cut(cut_at, is_named):
    absences = (Absence("pod/default/db-0", "ended", cut_at, 18.4),) if cut_at else ()
    lie = strike("loseUnsynced", 4, 18.5, "pod/default/db-0", "worker-0", absences=absences, losses=(), healing=1)
    lie = replace(lie, on_containers=True)
    run = database(TYPES["set"], lie, events=[seen(0, "ADDED", PODS[0])])
    run = replace(run, meta=replace(run.meta, runtime="container"))  # the volumes of simulated pods cannot lie
    verdict = evaluate(run, [ManualCheckRequest("set", {})])
    assert ("client" in gap_keys(verdict)) == is_named


@pytest.mark.parametrize(
    ("report", "connected", "outcome"),
    [
        ({"finalReadsSince": 15.6}, 15.5, "unknown"),
        ({"finalReadsSince": 14.5}, 14.6, "holds"),
        ({}, 14.2, "unknown"),
        ({}, 15.9, "holds"),
    ],
)
def test_the_connection_of_an_ordinary_client_after_healing_is_no_final_read(report, connected, outcome):
    finals = {"clients": {"db": {"names": [], "restarts": 0, "starting": 0.0, "problem": "", **report}}}
    contacts = [asks("db-0"), asks("db-1", connected)]
    assert judge("replicas-agree", on("kill", 8, "db-0"), contacts=contacts, finals=finals).outcome == outcome
