"""For every check a run that violates it, and one that cannot be judged. A new check fails here until it has both."""

from dataclasses import asdict, replace

import pytest

from bench._harness.model_systems import SYSTEMS, history_of
from capstan.checkers import inspection, own_check, state_rules
from capstan.checkers.options import resolve
from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.history.crash_states import FINALS, CrashFinding, Sweep
from capstan.history.fault_record import Eviction, LinkCount
from capstan.history.host_states import RULES
from capstan.history.record import NEVER
from capstan.history.run import MemberRecord, TimelineEvent
from tests.capstan.checkers import test_federation, test_raft
from tests.capstan.checkers.clients import test_locks as locks
from tests.capstan.checkers.clients.test_sessions import OLD_NEW, SESSIONS
from tests.capstan.checkers.failover.test_failover import FAILOVER
from tests.capstan.checkers.kubernetes import (
    test_checks,
    test_daemonsets,
    test_forgotten_pods,
    test_jobs,
    test_manager_timers,
    test_pod_identity,
    test_volumes,
)
from tests.capstan.checkers.kubernetes import test_rollouts as rollouts
from tests.capstan.checkers.kubernetes import test_statefulsets as sets
from tests.capstan.checkers.runs import (
    note,
    obj,
    op,
    pod,
    read,
    run,
    run_check,
    seen,
    strike,
    watched,
    write,
)


def history(*operations):
    return run(operations=operations)


def added(*objects, type="ADDED"):
    return run(events=[seen(3 * number, type, each) for number, each in enumerate(objects)])


def rescaled(before, after):
    conditions = [{"type": "AbleToScale", "status": "True", "reason": "SucceededRescale"}]
    status = {"conditions": conditions, "currentReplicas": before, "desiredReplicas": after}
    return obj("HorizontalPodAutoscaler", "web", 1, spec={"maxReplicas": 5}, status=status)


def appended(element, start):
    return op("txn", (("append", "x", element),), start, start + 1, (("append", "x", element),), key="")


def listed(elements, start):
    return op("txn", (("r", "x", None),), start, start + 1, (("r", "x", elements),), key="")


def inspected(check):
    broken = {check: {"rule": "a rule", "time": 2, "text": "a sentence"}}
    return run(finals={"inspection": {"broken": broken, "counts": {}, "finished": False}})


def broken_rule(check):
    row = {"check": check, "name": "agree", "asked": 1, "broken": {"reason": "the logs differ", "time": 2.0}}
    options = resolve(state_rules.CHECKS[check].options, RULE, "")
    return run(finals={RULES: {state_rules.question(check, options): row}})


RULE = {"run": "mine.py:agree"}
OWN_ANSWER = {"answer": {"verdict": "violated", "reason": "a seat was lost"}, "lookedAt": 1}
OPTIONS = {
    "own": {"run": "mine.py:judge", "within": 1.0},
    **dict.fromkeys(state_rules.CHECKS, RULE),
    **test_federation.OPTIONS,
    "staleness": {"atMost": "500ms"},
    "availability": {"atLeast": "90%", "during": "fault"},
    "latency": {"atMost": "500ms"},
    "messages": {"atMost": 1},
    "failover": {"within": "300ms"},
    "elections": {"during": "all", "elected": 1},
    "autoscaler-shrinks-late": {"window": "60s"},
}
KILL = strike("kill", 6, None, "store-0", proof="confirmed")
SWEEP = Sweep("default/db", "f:1", findings=[CrashFinding("it no longer starts", "the power fails early", True, False)])
VIOLATIONS = {
    "own": (run(finals={own_check.ANSWERS: {own_check.question(OPTIONS["own"]): OWN_ANSWER}}), "a seat was lost"),
    **{name: (broken_rule(name), "the logs differ") for name in state_rules.CHECKS},
    **test_checks.WRONG,
    **test_manager_timers.WRONG,
    **test_volumes.WRONG,
    **test_forgotten_pods.WRONG,
    **test_federation.WRONG,
    **{name: (history(*history_of(name, 1, 200, each.bugs[0])), each.bugs[0]) for name, each in SYSTEMS.items()},
    **{name: (run(**parts), sentence) for name, _, parts, sentence in test_raft.CASES if sentence},
    **{name: (history(*operations), "c: after the") for name, _, operations, holds in SESSIONS if not holds},
    **{name: (inspected(name), "a rule: a sentence (found at 2.000 s)") for name in inspection.CHECKS},
    "policies-follow": (
        replace(
            run(
                records=[
                    note(at, f"proxy-{n}", "policy", {"policy": "x/p", "spec": "1"}) for n, at in enumerate((1, 8))
                ]
            ),
            meta=replace(run().meta, machines={"proxy-0": "worker-0", "proxy-1": "worker-1"}),
        ),
        "proxy-1 lacked the latest NetworkPolicy x/p for 7.0 s, from 1.0 s on",
    ),
    "linearizable": (history(*OLD_NEW, read(1, 4, 5)), "at 4.0 s returned 1, but the write of 2 by w was ack"),
    "replicas-agree": (
        history(*OLD_NEW, read(1, 4, 5, mode="final", client="a"), read(2, 4, 5, mode="final", client="b")),
        "a found 1; b found 2",
    ),
    "list-append": (
        history(appended(1, 0), appended(2, 2), listed((1, 2), 4), listed((2, 1), 6)),
        "as [1, 2], the other as [2, 1]",
    ),
    "serializable-sessions": (history(*OLD_NEW, read(2, 4, 5), read(1, 6, 7)), "(6.000 to 7.000 s) that returned 1"),
    "lost-writes": (run(operations=OLD_NEW, finals={"keys": {"x": 1}}), 'write of 2 to "x" by w (2.000 to 3.000 s)'),
    "phantom-writes": (history(*OLD_NEW, read(9, 4, 5)), "9 was never written"),
    "duplicated-writes": (history(appended(1, 0), listed((1, 1), 4)), "has an element twice"),
    "staleness": (history(*OLD_NEW, read(1, 4, 5), read(2, 6, 7)), "50.0% of 2 reads were stale, by up to 1.000 s"),
    "availability": (
        run(operations=[write(1, 7, 8), write(2, 9, 10, outcome="fail")], strikes=[KILL]),
        "50.0% of 2 operations during the faults were answered, 50.0% were refused, 0.0% got no answer; at least 90.0%",
    ),
    "latency": (history(write(1, 0, 0.50002)), "is 500.02 ms, more than 500.00 ms"),
    "messages": (
        run(records=[(1.0, id, "store-0", 1, "send", "raft.append", "store-1", id, 0, 30) for id in (1, 2)]),
        "2 messages with 60 bytes were sent",
    ),
    "lock-exclusive": (history(locks.acquire("a", 0, 1, 4), locks.acquire("b", 2, 3, 4)), "4.000 s, and b from 3.000"),
    "lease-not-early": (history(locks.lease(0, 1), locks.look(1.1, 1.2, 7), locks.look(1.5, 2, None)), "2.000"),
    "watch-order": (run(watches=[watched("a", 2, 2), watched("a", 1, 1)]), "a went back to revision 1"),
    "watch-complete": (
        run(watches=[watched("a", 1, 1), watched("a", 3, 3)], operations=[write(2, 1, 2, revision=2)]),
        "a got revision 3 but not revision 2",
    ),
    "watch-resumable": (
        run(
            watches=[watched("c", 1, type="delete"), watched("c", 2, 2)],
            operations=[op("compact", 1, 3, 4, key=""), op("watch", (1, 2), 5, 6, ((2, "x", "put", 2),), key="")],
        ),
        'without the delete on "x" at revision 1, which the same watcher had got at 1.000 s; it began exactly at the',
    ),
    "faults-hit": (
        run(strikes=[strike("loss", 5, 6, proof="not confirmed", links=(LinkCount("a", "b", 0, 4),))]),
        "at 5.0 s: not confirmed (0 hit, 4 let through)",
    ),
    "drains-end": (
        run(strikes=[strike("drain", 5, 6, evictions=(Eviction("default/p", "worker-0", False, ("all",)),))]),
        "could not evict pod default/p from worker-0, which the budget all covers",
    ),
    "steady-state": (run(moments=[TimelineEvent(9, "it", "", "violated", role="steady again")]), "not hold at 9.0 s"),
    "converged": (
        run(finals={"store": {"a": {"revision": 5, "hash": "h"}, "b": {"revision": 4, "hash": "i"}}}),
        "2 replicas are at 2 different revisions",
    ),
    "failover": (run(records=FAILOVER, strikes=[KILL]), "store-1 was elected 0.400 s later"),
    "elections": (run(records=FAILOVER, strikes=[KILL]), "elections won: 2, but the limit is 1"),
    "daemonset-coverage": (run(events=test_daemonsets.NODES), "DaemonSet default/agent for 19.500 s, from 0.5"),
    "one-running-pod-per-identity": (test_pod_identity.moved(), "and on worker-2 from 9.200 s"),
    "terminating-explained": (test_pod_identity.terminating(), "without a known reason"),
    "replicas-reached": (
        added(obj("ReplicationController", "web", 2, spec={"replicas": 2, "selector": {"app": "web"}})),
        "has 0 pods at the end (20.0 s) instead of 2",
    ),
    "rollout-surge": (
        added(rollouts.deployment(4, 1), rollouts.replica_set("a", 4), rollouts.replica_set("b", 2)),
        "ask for 6 pods at 6.000 s; it may have 5",
    ),
    "autoscaler-in-bounds": (added(rescaled(2, 6)), "asked for 6 pods at 0.000 s; it may ask for 1 to 5"),
    "autoscaler-shrinks-late": (
        added(rescaled(2, 4), rescaled(4, 1)),
        "4 to 1 pods at 3.000 s, though it had wanted 4",
    ),
    "statefulset-in-order": (added(sets.web(), sets.pod(0, ready=False), sets.pod(1)), "web-1 was created at 6.000 s"),
    "statefulset-partition": (
        added(sets.web(1, currentRevision="old", updateRevision="new"), sets.pod(0, revision="new")),
        "with revision new instead of old: the partition is 1",
    ),
    "job-pods-counted-once": (added(*test_jobs.BEGIN, type="MODIFIED"), "waits since 6.0 s"),
    "cronjob-runs-once": (
        added(obj("CronJob", "tick", 1), test_jobs.scheduled("a", 2, "08:00"), test_jobs.scheduled("b", 3, "08:00")),
        "Job default/b was created at 6.000 s for 08:00",
    ),
    "finished-jobs-expire": (
        added({**test_jobs.scheduled("a", 2, "08:00", ended=True), "spec": {"ttlSecondsAfterFinished": 3}}),
        "was still there 20.0 s after its end; its time to live is 3 s",
    ),
    "bound-once": (
        added(pod("p", 1, "worker-1"), pod("p", 2, "worker-2"), type="MODIFIED"),
        "to worker-1 and then to worker-2",
    ),
    "observer-never-goes-back": (added(pod("p", 2), pod("p", 1)), "resourceVersion 1 at 3.000 s, after 2 at 0.000 s"),
    "crash-states": (run(finals={FINALS: [asdict(SWEEP)]}), "pod default/db does not recover"),
}
"""By check: a run that violates it, and words of the finding."""


def unobserved(case):
    """The same run if no client had got an answer, no watch an event, and no fault or condition had been evaluated."""
    silent = {"outcome": "unknown", "end": NEVER, "result": None, "revision": 0, "error": "Timeout"}
    return replace(
        case,
        operations=tuple(replace(operation, **silent) for operation in case.operations),
        strikes=tuple(replace(fault, error="no such host") for fault in case.strikes),
        moments=tuple(replace(moment, outcome="unknown") for moment in case.moments),
        records=tuple(note(0, host, "boot") for host in case.meta.machines),
        events=(),
        members=dict.fromkeys(case.members, MemberRecord()),
        watches=(watched("a", 0, mode="began"),),
        finals={"store": {}, "unanswered": {"store-0": "Timeout"}},
    )


def judge(name, case):
    return evaluate(case, [ManualCheckRequest(name, OPTIONS.get(name, {}))])


@pytest.mark.parametrize("name", CHECKS)
def test_a_run_violates_it(name):
    assert name in VIOLATIONS, "add a run that violates this check to VIOLATIONS"
    case, words = VIOLATIONS[name]
    verdict = judge(name, case)
    finding = verdict.results[0].finding
    assert (finding.outcome, verdict.status) == ("violated", 1), finding.summary
    assert words in f"{finding.summary} {finding.proof}", finding.summary


@pytest.mark.parametrize("name", CHECKS)
def test_the_same_run_cannot_be_judged_without_its_observations(name):
    verdict = judge(name, unobserved(VIOLATIONS[name][0]))
    assert (verdict.results[0].finding.outcome, verdict.status) == ("unknown", 2), verdict.reason


def test_a_share_is_not_rounded_to_its_limit():
    operations = [*(write(n, 0, 1) for n in range(2837)), write(0, 0, 1, outcome="fail", error="StreamBroken")]
    finding = run_check("availability", history(*operations), atLeast=1)
    assert finding.summary.startswith("99.96% of 2838 operations were answered, 0.04% were refused")
    assert finding.because[-1].endswith("StreamBroken: the connection broke before the answer came")


@pytest.mark.parametrize(("start", "outcome"), [(19.9, "ok"), (5, "violated")])
def test_an_operation_that_hangs_to_the_end_is_unanswered(start, outcome):
    case = history(write(1, 0, 1), write(2, start, 0, outcome="unknown"))
    case = replace(case, meta=replace(case.meta, phases={"timeline": (0, 18)}))
    assert run_check("availability", case, atLeast=1).outcome == outcome


def test_one_daemon_set_is_counted_as_one():
    pods = [seen(1, "ADDED", test_daemonsets.daemon_pod(f"p{n}", 3, f"worker-{n}")) for n in (1, 2)]
    finding = run_check("daemonset-coverage", run(events=[*test_daemonsets.NODES, *pods]))
    assert finding.summary == "no live node lacked its pod of 1 DaemonSet for more than 0.500 s"


def test_replicas_have_not_converged_while_one_does_not_answer():
    same = {name: {"revision": 5, "hash": "h"} for name in ("store-0", "store-1")}
    finding = run_check("converged", run(finals={"store": same, "unanswered": {"store-2": "Timeout"}}))
    assert (finding.outcome, finding.summary) == ("unknown", "2 replicas have the same state; no answer from store-2")


def test_a_steady_state_that_was_not_looked_at_again_is_unknown():
    before = TimelineEvent(1, "steady state: store has a leader", "", "ok")
    assert run_check("steady-state", run(moments=[before])).outcome == "unknown"
