"""Pods' lists use up an apiserver's stated capacity."""

from dataclasses import replace

import pytest
import yaml

from capstan.checkers.registry import CHECKS
from capstan.checkers.validity.observation import observation_of
from capstan.execution.cluster_setup import check_supported
from capstan.report.summary import summary
from capstan.scenario import reader, writer
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from cluster.journal.decisions.values import DECISION
from tests.scenarios.test_shipped_scenarios import load, play

AGENT = {"pods": "app=log-agent", "list": "pods", "every": "1s"}
PODS = "pods:kube-system/app=log-agent"


def scenario(apiserver=(), cluster=(), **fields):
    shape = {"masters": 1, "workers": 1, "profile": "kubernetes", "objects": ["daemonset-log-agent.yaml"]}
    shape["apiserver"] = {"capacity": 1000, "clients": [AGENT]} | dict(apiserver)
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", **(shape | dict(cluster))},
        "duration": "6s",
        "checks": ["steady-state"],
    }
    document["steadyState"] = ["daemonset kube-system/log-agent ready >= 1"]
    return reader.read(yaml.safe_dump(document | fields), "load.yaml", None, CHECKS)


def decided(run, rule):
    return [record[0] for record in run.records if record[4] == DECISION and record[5]["rule"] == rule]


def answers_to_pods(run):
    return [r[0] for r in run.records if r[4] == "send" and r[2] == "apiserver-0" and str(r[6]).startswith("pod/")]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "origin"), [("telemetry-overloads-apiserver", "request"), ("agents-list-at-once", "fault")]
)
def test_why_leads_from_the_lists_to_the_lost_lease_and_the_observer_misses_nothing(name, origin, seed):
    run, _ = play(load(name), seed)
    answer = Explainer(evidence_of_run(run)).explain("leader:controller-manager", at=decided(run, "lease-lost")[-1])
    assert answer.origin == origin
    rules = (step.rule for step in answer.steps)
    assert all(rule in rules for rule in ("lists-begun", "apiserver-overloaded", "requests-fail", "lease-lost"))
    seen = observation_of(run)
    assert not [*seen.gaps, *seen.delays]


@pytest.mark.slow
@pytest.mark.parametrize("relief", ["fewer workers", "own node"])
def test_the_cost_of_the_lists_follows_their_length(relief):
    shape = load("telemetry-overloads-apiserver").shape
    if relief == "fewer workers":
        shape = replace(shape, workers=3)
    else:
        selective = replace(shape.apiserver.clients[0], kinds=("pods",), own_node=True)
        shape = replace(shape, apiserver=replace(shape.apiserver, clients=(selective, selective)))
    run, verdict = play(replace(load("telemetry-overloads-apiserver-mended"), shape=shape), 0)
    assert verdict.outcome == "holds", verdict.reason
    assert not decided(run, "apiserver-overloaded")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "goes_on"),
    [
        ({"kill": PODS}, False),
        ({"pause": PODS}, False),
        ({"poweroff": "worker-0"}, False),
        ({"isolate": "worker-0"}, False),
        ({"partition": f"{PODS} | masters"}, False),
        ({"kill": "kubelet-0"}, True),
    ],
    ids=str,
)
def test_requests_stop_and_return_with_their_pod_and_its_links(fault, goes_on):
    run, verdict = play(scenario(timeline=[fault | {"at": "1s", "for": "3s"}], duration="62s"), 0)
    assert verdict.outcome == "holds", verdict.reason
    (strike,), answers = run.strikes, answers_to_pods(run)
    assert answers[0] < strike.since < strike.until < answers[-1]
    assert any(strike.since + 0.1 < time < strike.until for time in answers) == goes_on


@pytest.mark.slow
def test_a_full_queue_refuses_lists_until_there_is_room_for_them():
    burst = {"capacity": 50, "workloadSeats": 1, "clients": [{"pods": "app=web", "list": ["nodes"] * 10}]}
    objects = {"objects": ["daemonset-log-agent.yaml", "deployment-spread.yaml"]}
    run, _ = play(scenario(burst, objects, duration="15s"), 0)
    answers = answers_to_pods(run)
    assert 60 < len(answers) < 70  # of 60 lists, one runs and 50 may wait
    assert answers[-1] < run.meta.seconds - 5


@pytest.mark.slow
@pytest.mark.parametrize(("seats", "refuses"), [({}, False), ({"seats": 1}, True), ({"seats": 20}, False)], ids=str)
def test_the_seats_of_an_entry_reach_kube_system_and_no_other_entry(seats, refuses):
    burst = {"pods": "app=log-agent", "list": ["nodes"] * 60} | seats
    other = {"pods": "app=log-agent", "list": "nodes", "seats": 1}
    run, _ = play(scenario({"capacity": 100, "clients": [burst, other]}), 0)
    # A list that is refused is sent again, and so gets a second answer.
    assert (len(answers_to_pods(run)) > 61) == refuses


@pytest.mark.slow
def test_a_load_that_no_pod_has_sent_leaves_the_verdict_unknown():
    _, verdict = play(scenario({"clients": [AGENT | {"pods": "app=other"}]}), 0)
    assert verdict.outcome == "unknown"
    assert "app=other" in verdict.reason


def test_the_load_is_written_as_it_was_read():
    stated = scenario({"workloadSeats": 3, "clients": [AGENT | {"ownNode": True, "seats": 2}]})
    assert reader.read(writer.dump(stated), "again.yaml", None, CHECKS).shape == stated.shape


@pytest.mark.parametrize(
    ("apiserver", "said"),
    [
        ({"capacity": -1}, "at least 10"),
        ({"capacity": 10**12}, "at most"),
        ({"workloadSeats": 0}, "at least 1"),
        ({"clients": [AGENT | {"seats": 0}]}, "at least 1"),
        ({"clients": ["agent"]}, "where a mapping is meant"),
        ({"clients": [{"pods": "a=b"}]}, "'list' is missing"),
        ({"clients": [AGENT | {"every": "0s"}]}, "at least 100ms"),
        ({"clients": [AGENT | {"list": []}]}, "lists nothing"),
        ({"clients": [AGENT | {"list": "pod"}]}, "did you mean 'pods'"),
        ({"clients": [AGENT | {"pods": "a=(("}]}, "app=agent"),
        ({"clients": [AGENT | {"list": "nodes", "ownNode": True}]}, "only pods"),
    ],
)
def test_a_wrong_field_is_refused_with_its_place(apiserver, said):
    with pytest.raises(UsageError, match=rf"load.yaml:\d+: cluster.apiserver.*{said}"):
        scenario(apiserver)


def test_a_capacity_is_refused_where_it_would_have_no_effect():
    with pytest.raises(UsageError, match="cannot go with real processes"):
        check_supported(scenario(), "proc")
    with pytest.raises(UsageError, match="needs the capacity of its `apiserver`"):
        check_supported(scenario(), "sim", ClusterSpec())
    with pytest.raises(UsageError, match="cannot go with skipRoutine"):
        scenario(cluster={"skipRoutine": True})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("apiserver", "cluster", "words"),
    [
        ({}, {"options": {"quotaBytes": 1}}, "quota was used up"),
        ({}, {"options": {"quotaBytes": 10000}}, "quota was used up"),
        ({"capacity": 10, "clients": [AGENT | {"every": "100ms"}]}, {"workers": 8}, "apiserver-0 is overloaded"),
    ],
)
def test_a_run_that_cannot_start_names_what_has_run_out(apiserver, cluster, words):
    run, verdict = play(scenario(apiserver, cluster, steadyState=["nodes ready = 9"]), 0)
    assert verdict.could_not_start, verdict.reason
    assert words in summary(run, verdict)
