"""Stale reads, lost writes, refusals and failed requests lead to their fault, and not to a harmless one beside it."""

from dataclasses import replace
from functools import cache

import pytest

from capstan.checkers.clients.staleness import measure_staleness
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.report.explanation import explanation_lines
from capstan.scenario.reader import read
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from capstan.why.suggestions import suggestions
from cluster.journal.decisions.overload import ALARM_CLEARED, ALARM_RAISED
from tests.capstan.report.test_explanation import deployment, service

pytestmark = pytest.mark.slow

STALE = """
cluster: {profile: fast, only: store, masters: 3}
workload: {type: register, clients: 3, rate: 10, keys: 1, at: [masters], reads: serializable, options: {swaps: 0%}}
steadyState: [store has a leader]
timeline: [{delay: 1ms, to: masters}, {wait: 1s}, {isolate: "machine of follower:store", for: 2s}, {wait: 3s}]
duration: 3500ms
checks: [{staleness: {atMost: 500ms}}]
"""
CONFLICTS = """
cluster: {profile: fast, only: store, masters: 3, engine: eventual}
workload: {type: register, clients: 3, rate: 10, keys: 1, at: [masters], options: {swaps: 0%}}
steadyState: [store is writable]
timeline: [{delay: 1ms, to: masters}, {wait: 1s}, {partition: "master-0 | master-1, master-2", for: 2s}, {wait: 3s}]
duration: 5s
checks: [lost-writes]
"""
LYING_DISKS = """
cluster: {profile: fast, only: store, masters: 3}
workload: {type: register, clients: 3, rate: 10, keys: 50}
steadyState: [store has a leader]
timeline: [{delay: 1ms, to: masters}, {wait: 1s}, {loseUnsynced: {targets: members, restart: 500ms}}, {wait: 2s}]
duration: 4s
checks: [lost-writes]
"""
ALARM = """
cluster: {profile: fast, masters: 1, workers: 1}
workload: {type: objects, clients: 2, rate: 10}
steadyState: [all nodes are Ready]
timeline: [{delay: 1ms, to: masters}, {wait: 1s}, {alarm: {}, for: 3s}, {wait: 5s}]
duration: 7s
checks: [faults-hit]
"""
QUOTA = """
cluster: {profile: fast, only: store, masters: 3, options: {quotaBytes: 500}}
workload: {type: register, clients: 3, rate: 20}
steadyState: [store has a leader]
timeline: [{wait: 1s}, {kill: "follower:store", for: 1s}]
duration: 2500ms
checks: [faults-hit]
"""
SERVICE = f"""
cluster:
  profile: fast
  masters: 1
  workers: 2
  objects:
{deployment("web", 4)}{service("web", "web")}
workload: {{type: http, clients: 1, rate: 10, at: [worker-0], options: {{service: web}}, timeout: 300ms}}
steadyState: [deployment web is rolled out, endpoints web = 4]
timeline:
- {{delay: 1ms, to: worker-1}}
- {{partition: "worker-0 | worker-1", for: 1s}}
- wait: 2s
- {{kill: proxy-0, for: 3s}}
- scale: {{object: deployment/web, replicas: 1}}
- wait: 3s
duration: 6s
checks: [faults-hit]
"""
HELD = """
cluster: {profile: fast, masters: 1, workers: 2}
steadyState: [all nodes are Ready]
timeline:
- {kill: kubelet-1, for: 2s}
- wait: 1s
- {poweroff: worker-1, for: 2s}
- restart: kubelet-0
- wait: 3s
duration: 4s
checks: [faults-hit]
"""


def scenario_of(text):
    return read(f"capstan: 1{text}", "s.yaml", None, CHECKS)


@cache
def played(text):
    run = simulate(scenario_of(text), 1)
    return run, Explainer(evidence_of_run(run))


def actions(run, answer):
    return [fault.action for fault in run.strikes if fault.id in answer.faults]


def verdict_of(text):
    return evaluate(played(text)[0], scenario_of(text).checks)


def failures(run, explainer, error):
    numbers = [number for number, operation in enumerate(run.operations) if error in operation.error]
    assert numbers
    return [explainer.explain(f"op/{number}") for number in numbers]


@pytest.mark.fast
def test_a_stale_read_names_its_value_the_missed_write_and_the_cut():
    run, explainer = played(STALE)
    stale = [staleness for staleness in measure_staleness(run.operations) if staleness.seconds > 0.3]
    assert stale
    for staleness in stale:
        answer = explainer.explain(f"op/{staleness.number}")
        got, missed = run.operations[staleness.number], run.operations[staleness.missed]
        assert f"got {got.result} and missed the write of {missed.value} because {got.site} was cut" in answer.headline
        assert actions(run, answer) == ["isolate"]


@pytest.mark.fast
def test_a_read_on_the_other_side_of_the_cut_is_not_blamed_on_it():
    run, explainer = played(STALE)
    for number, operation in enumerate(run.operations):
        if operation.outcome == "ok" and operation.site not in run.strikes[1].targets:
            assert "isolate" not in actions(run, explainer.explain(f"op/{number}"))


@pytest.mark.fast
@pytest.mark.parametrize(("text", "action"), [(CONFLICTS, "partition"), (LYING_DISKS, "loseUnsynced")])
def test_the_writes_that_the_check_counts_as_lost_lead_to_the_fault(text, action):
    run, explainer = played(text)
    answers = [explainer.explain(f"op/{number}") for number in range(len(run.operations))]
    lost = [answer for answer in answers if "was acknowledged, but" in answer.headline]
    assert len(lost) == verdict_of(text).results[0].finding.figures["lost"] > 0
    assert {tuple(actions(run, answer)) for answer in lost} == {(action,)}
    assert "killed" not in lost[0].headline


@pytest.mark.fast
@pytest.mark.parametrize(
    ("text", "words"), [(STALE, "and missed the write"), (CONFLICTS, "was lost"), (LYING_DISKS, "was lost")]
)
def test_a_violated_check_shows_such_an_operation_and_a_bare_why_lists_one(text, words):
    run, _ = played(text)
    (why,) = (line for line in explanation_lines(run, verdict_of(text)) if line.startswith("Why: "))
    assert words in why
    assert any(words in row.headline for row in suggestions(evidence_of_run(run)))


@pytest.mark.fast
def test_a_refusal_of_a_full_store_names_the_quota_and_no_fault():
    run, explainer = played(QUOTA)
    for answer in [*failures(run, explainer, "NoSpace"), explainer.explain("leader:store")]:
        assert answer.headline.endswith("because the store had used up its quota of 500 bytes.")
        assert not answer.faults


@pytest.mark.fast
def test_the_alarm_stops_the_leaders_and_the_nodes_until_it_is_cleared():
    run, explainer = played(ALARM)
    alarm = run.strikes[1]
    for subject in ("leader:store", "leader:scheduler", "leader:controller-manager", "node/worker-0"):
        assert actions(run, explainer.explain(subject, alarm.until - 0.1)) == ["alarm"], subject
    assert not explainer.explain("leader:store").faults
    assert not explainer.explain("proxy-0", alarm.until - 0.1).faults
    assert {tuple(actions(run, answer)) for answer in failures(run, explainer, "NoSpace")} == {("alarm",)}


@pytest.mark.fast
def test_the_apiservers_show_a_full_store_whose_members_note_nothing():
    run, _ = played(ALARM)
    evidence = evidence_of_run(run)
    notes = [note for note in evidence.notes if note[5].get("rule") not in (ALARM_RAISED, ALARM_CLEARED)]
    explainer = Explainer(replace(evidence, notes=notes))
    assert actions(run, explainer.explain("kubelet-0", run.strikes[1].until - 0.1)) == ["alarm"]
    assert not explainer.explain("kubelet-0").faults


@pytest.mark.parametrize(("error", "action"), [("no answer", "partition"), ("reset", "kill")])
def test_a_request_to_a_service_names_the_cut_in_its_way_or_the_dead_proxy(error, action):
    run, explainer = played(SERVICE)
    assert {tuple(actions(run, answer)) for answer in failures(run, explainer, error)} == {(action,)}
    assert any("proxy-0 was killed" in row.headline for row in suggestions(evidence_of_run(run)))


def test_a_host_is_down_because_of_each_fault_that_still_holds_it():
    run, explainer = played(HELD)
    kill, poweroff, _ = run.strikes
    times = (poweroff.since - 0.5, poweroff.since + 0.5, kill.until + 0.5)
    found = [actions(run, explainer.explain("kubelet-1", at)) for at in times]
    assert found == [["kill"], ["kill", "poweroff"], ["poweroff"]]


@pytest.mark.fast
def test_a_restarted_host_is_not_said_to_be_killed():
    assert played(HELD)[1].explain("kubelet-0").headline.endswith("because kubelet-0 was restarted.")
