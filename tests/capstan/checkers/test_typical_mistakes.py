"""A typical mistake in an experiment gets a word, and the sound experiment next to it gets no warning."""

from dataclasses import replace
from pathlib import Path

import pytest

from capstan.checkers.failover.elections import spared_leader
from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.checkers.validity.late_changes import late_change
from capstan.history.run import TimelineEvent
from capstan.report.brief import brief
from capstan.report.measured import measured
from capstan.report.summary import summary
from tests.capstan.checkers.runs import (
    cut,
    detail_keys,
    gap_keys,
    note,
    op,
    run,
    run_alone,
    run_check,
    strike,
    with_meta,
    write,
)
from tests.capstan.checkers.validity import test_client_places as places
from tests.capstan.controls.playing import load, play

# ── answers after the healing ────────────────────────────────────────────────────────────────────────────────


def test_an_answer_that_waited_for_the_healing_is_none_during_the_cut():
    case = run(operations=[write(1, 5, 5.01), write(1, 6, 10.5), write(1, 9.95, 10.01)], strikes=[cut(5, 10)])
    finding = run_check("availability", case, during="partition", atLeast="99%")
    assert (finding.outcome, finding.figures["answered"]) == ("violated", 2 / 3)
    assert "1 answer came only when the fault was over" in finding.summary
    assert "2 of 3 requests" in measured(case)[0]
    assert run_alone("availability", case, atLeast="100%").outcome == "ok"


@pytest.mark.parametrize("earlier", [1, 6])
def test_an_answer_that_is_as_slow_as_usual_may_end_after_the_fault(earlier):
    case = run(operations=[write(1, earlier, earlier + 2), write(1, 9, 11)], strikes=[cut(5, 10)])
    assert run_alone("availability", case, during="fault", atLeast="100%").outcome == "ok"


# ── limits ───────────────────────────────────────────────────────────────────────────────────────────────────


def outage(until=15):
    """One request a second for 100 s, which fails from 10 s until the cut ends."""
    writes = [
        write(1, at, at + 0.01, site="master-0", outcome="fail" if 10 <= at < until else "ok") for at in range(100)
    ]
    return run(100, operations=writes, strikes=[cut(10, until)])


@pytest.mark.parametrize(
    ("until", "limits", "gaps"),
    [
        (15, {"atLeast": "90%"}, ()),
        (15, {"atLeast": "0%"}, ()),
        (15, {"within": "6s"}, ()),
        (15, {"within": "200s"}, ()),
        (15, {"within": "6s", "during": "partition"}, ("fault-too-short",)),
        (100, {"within": "95s"}, ("run-too-short",)),
    ],
)
def test_a_silence_counts_as_short_only_if_it_was_seen_to_end(until, limits, gaps):
    verdict = evaluate(outage(until), [ManualCheckRequest("availability", limits)])
    assert (verdict.outcome, gap_keys(verdict)) == ("unknown" if gaps else "holds", gaps)


@pytest.mark.parametrize(
    ("planned", "gaps", "details"), [(0, ("fault-too-short",), ()), (5, (), ("ended-by-healing",))]
)
def test_an_outage_that_only_the_end_of_the_timeline_has_ended_keeps_no_limit(planned, gaps, details):
    case = with_meta(outage(), phases={"timeline": (10, 15)})
    case = replace(case, strikes=(replace(case.strikes[0], planned=planned),))
    verdict = evaluate(case, [ManualCheckRequest("availability", {"within": "60s"})])
    assert (gap_keys(verdict), detail_keys(verdict)[:-1]) == (gaps, details)


def test_a_verdict_that_the_calm_time_has_saved_shows_both_figures():
    verdict = evaluate(case := outage(), [ManualCheckRequest("availability", {"atLeast": "90%"})])
    text = brief(case, verdict, Path("report.html"))
    assert "95.0% of 100 operations in the whole run" in text
    assert "During the fault, clients got answers to 0 of 5" in text


def test_a_share_of_two_requests_is_a_gap():
    check = ManualCheckRequest("availability", {"atMost": "0%", "during": "fault"})
    assert "few-requests" in gap_keys(evaluate(outage(until=12), [check]))


def test_it_is_said_if_no_check_judges_the_answers():
    asked = op("read", None, 6, 6.1, 200, key="http/web", workload="web", service="default/web")
    case = run(operations=[replace(asked, start=1, end=2), replace(asked, outcome="fail")], strikes=[cut(5, 10)])
    assert "answers-unjudged" in detail_keys(
        evaluate(with_meta(case, asks_pods=True), [ManualCheckRequest("faults-hit")])
    )


# ── leaders ──────────────────────────────────────────────────────────────────────────────────────────────────


def elected(time, member, term):
    return note(time, member, "role", {"role": "leader", "term": term})


@pytest.mark.parametrize(
    ("struck", "later", "said"),
    [
        ("master-1", [], "The store's leader was not struck, and no election took place."),
        ("master-0", [], "The store kept its leader, and no election took place."),
        ("master-0", [elected(6, "store-1", 2)], ""),
        ("worker-0", [], ""),
    ],
)
def test_it_is_said_if_no_election_took_place(struck, later, said):
    case = run(strikes=[strike("pause", 5, 7, struck)], records=[elected(0, "store-0", 1), *later])
    assert spared_leader(case) == said


# ── changes and locks ────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize(
    ("at", "other", "is_late"),
    [
        (4, [], False),
        (6, [], False),
        (10, [], True),
        (12, [cut(11, 13)], False),
        (12, [strike("pause", 1, None, "worker-0")], True),
    ],
)
def test_it_is_said_if_a_change_came_after_the_cut(at, other, is_late):
    case = run(strikes=[cut(5, 10), *other], moments=[TimelineEvent(at, "scale web", role="change")])
    assert late_change(case)[0] == "The change `scale web` came after the cut had ended, not during it." * is_late


@pytest.mark.parametrize(("revision", "outcome"), [(8, "ok"), (7, "violated"), (6, "violated")])
def test_the_revision_of_an_acquire_is_its_fencing_token(revision, outcome):
    acquires = [op("acquire", "a", 1, 2, True, revision=7), op("acquire", "b", 3, 4, True, revision=revision)]
    assert run_check("fencing-tokens", run(operations=acquires)).outcome == outcome


# ── whole experiments ────────────────────────────────────────────────────────────────────────────────────────

LEADER = "{moveLeader: store-0, mayMiss: true}, "
IDENTITY = "one-running-pod-per-identity"
EXPERIMENTS = {
    "no eviction yet": (places.experiment(places.cut("isolate: worker-0"), checks=IDENTITY), "fault-too-short"),
    "no election yet": (
        places.store(places.cut("isolate: leader:store", 0.11), checks="one-leader-per-term"),
        "fault-too-short",
    ),
    "no takeover yet": (
        places.experiment(places.cut("pause: leader:scheduler", 0.2), checks="one-holder-per-lease", masters=3),
        "fault-too-short",
    ),
}


@pytest.mark.slow
@pytest.mark.fast(mistake="no eviction yet")
@pytest.mark.parametrize("mistake", EXPERIMENTS)
def test_a_fault_that_fell_short_is_a_gap_unless_the_scenario_names_its_purpose(mistake):
    text, key = EXPERIMENTS[mistake]
    scenario = load(text)
    case, verdict = play(scenario, 0)
    assert (verdict.outcome, gap_keys(verdict)) == ("unknown", (key,))
    assert key not in gap_keys(evaluate(with_meta(case, tests=("catching-up",)), scenario.checks))


@pytest.mark.slow
def test_a_check_of_successors_holds_where_no_node_was_lost():
    verdict = places.verdict_of(places.experiment(places.cut("worker-0 | worker-1"), "worker-0", IDENTITY))
    assert (verdict.outcome, detail_keys(verdict)[0]) == ("holds", "nothing-moved")


@pytest.mark.slow
def test_a_cut_that_was_healed_at_once_names_the_remedy():
    verdict = places.verdict_of(places.store('{partition: "leader:store | rest", for: 8s}, heal'))
    assert (verdict.outcome, gap_keys(verdict)) == ("unknown", ("fault",))
    assert "`blocking: true`" in verdict.reason


ROLLOUT_AFTER_THE_CUT = """
capstan: 1
cluster:
  profile: fast
  masters: 1
  workers: 3
  objects:
  - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}
steadyState: [endpoints web = 3]
workload: {type: http, rate: 10, timeout: 200ms, options: {service: web}}
settle: 0s
timeline:
- wait: 1s
- {isolate: worker-1, for: 1s, blocking: true}
- setImage: {object: deployment/web, image: "nginx:1.27"}
- await: deployment web is rolled out
checks: [availability: {during: partition, atLeast: 10%}]
"""


@pytest.mark.slow
def test_a_rollout_after_the_healing_is_named_and_its_pods_are_not_blamed_on_the_cut():
    case, verdict = play(load(ROLLOUT_AFTER_THE_CUT), 0)
    text = brief(case, verdict, Path("report.html"))
    assert (verdict.risk.struck_serving_clients, verdict.risk.spared_serving) == (1, 2)
    assert "came after the cut had ended" in text
    assert "came after the cut had ended" in summary(case, verdict)
    assert "The faults struck 1 pod" in summary(case, verdict)
