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
from tests.capstan.checkers.runs import cut, gap_keys, note, op, run, run_check, strike, with_meta, write
from tests.capstan.checkers.validity import test_client_places as places
from tests.capstan.controls.playing import load, play

# ── answers after the healing ────────────────────────────────────────────────────────────────────────────────


def test_an_answer_that_waited_for_the_healing_is_none_during_the_cut():
    case = run(operations=[write(1, 5, 5.01), write(1, 6, 10.5), write(1, 9.95, 10.01)], strikes=[cut(5, 10)])
    finding = run_check("availability", case, during="partition", atLeast="99%")
    assert (finding.outcome, finding.figures["answered"]) == ("violated", 2 / 3)
    assert "1 answer came only when the fault was over" in finding.summary
    assert "2 of 3 requests" in measured(case)[0]
    assert run_check("availability", case, atLeast="100%").outcome == "ok"


@pytest.mark.parametrize("earlier", [1, 6])
def test_an_answer_that_is_as_slow_as_usual_may_end_after_the_fault(earlier):
    case = run(operations=[write(1, earlier, earlier + 2), write(1, 9, 11)], strikes=[cut(5, 10)])
    assert run_check("availability", case, during="fault", atLeast="100%").outcome == "ok"


# ── limits ───────────────────────────────────────────────────────────────────────────────────────────────────


def outage(until=15):
    """One request a second for 100 s, which fails from 10 s until the cut ends."""
    writes = [write(1, at, at + 0.01, outcome="fail" if 10 <= at < until else "ok") for at in range(100)]
    return run(100, operations=writes, strikes=[cut(10, until)])


@pytest.mark.parametrize(
    ("limits", "expected"),
    [
        ([{"atLeast": "90%"}], ("limit-diluted",)),
        ([{"atLeast": "90%", "during": "aftermath"}], ("limit-diluted",)),
        ([{"atLeast": "90%", "within": "200s"}], ("limit-diluted",)),
        ([{"atLeast": "90%", "within": "6s"}], ()),
        ([{"atLeast": "90%"}, {"atMost": "0%", "during": "fault"}], ()),
        ([{"atLeast": "0%"}], ("limit-cannot-fail",)),
        ([{"atMost": "100%"}], ("limit-cannot-fail",)),
        ([{"within": "6s", "during": "partition"}], ("limit-cannot-fail",)),
        ([{"within": "6s"}], ()),
    ],
)
def test_a_limit_that_says_little_is_a_gap(limits, expected):
    verdict = evaluate(outage(), [ManualCheckRequest("availability", options) for options in limits])
    assert verdict.outcome == "holds", verdict.reason
    assert tuple(key for key in gap_keys(verdict) if key.startswith(("limit", "few"))) == expected


@pytest.mark.parametrize(("failed", "key"), [(0, "limit-kept-by-waiting"), (3, "limit-diluted")])
def test_the_gap_names_a_long_timeout_if_that_alone_keeps_the_limit(failed, key):
    calm = [write(1, at, at + 0.01) for at in range(100) if not 10 <= at < 15]
    held = [write(1, at, 15.5, outcome="fail" if at < 10 + failed else "ok") for at in range(10, 15)]
    case = replace(outage(), operations=(*calm, *held))
    verdict = evaluate(case, [ManualCheckRequest("availability", {"atLeast": "90%"})])
    assert [each for each in gap_keys(verdict) if each.startswith("limit")] == [key]


def test_the_calm_time_dilutes_a_percentile_too():
    writes = [write(1, at, at + (0.5 if 10 <= at < 15 else 0.01)) for at in range(100)]
    check = ManualCheckRequest("latency", {"percentile": 90, "atMost": "100ms"})
    assert "limit-diluted" in gap_keys(evaluate(replace(outage(), operations=tuple(writes)), [check]))


def test_a_share_of_two_requests_is_a_gap():
    check = ManualCheckRequest("availability", {"atMost": "0%", "during": "fault"})
    assert "few-requests" in gap_keys(evaluate(outage(until=12), [check]))


def test_clients_of_the_store_without_a_check_of_their_own_are_a_gap():
    case = run(operations=[write(1, 6, 6.1, workload="register")], strikes=[cut(5, 10)])
    assert gap_keys(evaluate(case, [ManualCheckRequest("faults-hit")])) == ("answers-unjudged",)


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
    "no node lost": (places.experiment(places.cut("worker-0 | worker-1"), "worker-0", IDENTITY), "no-pod-replaced"),
    "no election yet": (
        places.store(places.cut("isolate: leader:store", 0.11), checks="one-leader-per-term"),
        "fault-too-short",
    ),
    "no takeover yet": (
        places.experiment(places.cut("pause: leader:scheduler", 0.2), checks="one-holder-per-lease", masters=3),
        "fault-too-short",
    ),
    "a bridge": (places.store(LEADER + places.cut("master-0 | master-1"), "keys: 1"), "cut-bridged"),
    "only a kubelet": (places.experiment(places.cut("isolate: kubelet-0")), "only-kubelet-cut"),
}


@pytest.mark.slow
@pytest.mark.fast(mistake="no node lost")
@pytest.mark.parametrize("mistake", EXPERIMENTS)
def test_a_fault_that_fell_short_is_a_gap_unless_the_scenario_names_its_purpose(mistake):
    text, key = EXPERIMENTS[mistake]
    scenario = load(text)
    case, verdict = play(scenario, 0)
    assert verdict.outcome == "holds", verdict.reason
    assert key in gap_keys(verdict)
    assert key not in gap_keys(evaluate(with_meta(case, tests=("catching-up",)), scenario.checks))


@pytest.mark.slow
def test_a_cut_that_was_healed_at_once_names_the_remedy():
    verdict = places.verdict_of(places.store('{partition: "leader:store | rest", for: 8s}, heal'))
    assert (verdict.outcome, gap_keys(verdict)) == ("unknown", ("no-hit", "healed-at-once"))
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
- {partition: "worker-1 | rest", for: 1s, blocking: true}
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
