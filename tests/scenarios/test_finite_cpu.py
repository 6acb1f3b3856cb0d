"""Requests with a stated cost in whole simulated clusters."""

import json
from pathlib import Path
from statistics import median

import pytest

from capstan.checkers.registry import CHECKS
from capstan.report.summary import summary
from capstan.scenario.reader import read
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from capstan.why.suggestions import suggestions
from cluster.base.errors import UsageError
from tests.scenarios.test_shipped_scenarios import load, play

pytestmark = pytest.mark.slow

COST = "CAPSTAN_REQUEST_CPU"
WAIT = {"wait": "4s"}


def scenario(*timeline, env=None, objects=(), options=None, **resources):
    variables = [{"name": name, "value": value} for name, value in (env or {COST: "20ms"}).items()]
    container = {"name": "web", "image": "nginx", "env": variables, "resources": resources}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [container]}}
    web = named("apps/v1", "StatefulSet", selector={"matchLabels": {"app": "web"}}, template=template)
    service = named("v1", "Service", selector={"app": "web"}, ports=[{"port": 80}])
    data = {
        "capstan": 1,
        "worlds": ["sim"],
        "cluster": {"profile": "fast", "masters": 1, "workers": 1, "objects": [web, service, *objects]},
        "workload": {"type": "http", "clients": 1, "rate": 5, "options": {"service": "web", **(options or {})}},
        "steadyState": ["endpoints web >= 1"],
        "timeline": timeline,
        "checks": [{"availability": {"atLeast": "100%"}}],
    }
    return read(json.dumps(data, indent=1), "cpu.yaml", Path(), CHECKS)


def named(version, kind, **spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "web"}, "spec": spec}


def latency(run):
    return median(op.end - op.start for op in run.operations if op.outcome == "ok")


def why_it_failed(run):
    failed = [number for number, op in enumerate(run.operations) if op.outcome != "ok"]
    return Explainer(evidence_of_run(run)).explain(f"op/{failed[len(failed) // 2]}")


def shortages(answer):
    return {step.facts["cause"] for step in answer.steps if step.rule == "cpu-short"}


def count_stops(answer):
    return sum(step.rule == "container-stopped" for step in answer.steps)


def test_a_hog_spends_the_quota_of_its_container():
    run, verdict = play(scenario({"stress": "pod:web-0", "cpu": 4, "for": "4s"}, WAIT, limits={"cpu": "200m"}), 0)
    answer = why_it_failed(run)
    assert (verdict.outcome, answer.origin, shortages(answer)) == ("violated", "fault", {"limit"})


def test_a_hog_proves_nothing_where_the_cost_is_zero():
    _, verdict = play(scenario({"stress": "pod:web-0", "cpu": 4, "for": "4s"}, WAIT, env={COST: "0ms"}), 0)
    assert verdict.outcome == "unknown"
    assert "no stated cost" in verdict.reason


def test_a_cpu_request_protects_from_a_neighbour():
    other = named("v1", "Pod", containers=[{"name": "a", "image": "nginx", "resources": {"requests": {"cpu": "1"}}}])
    timeline = {"wait": "1s"}, {"stress": "pod:web", "cpu": 8, "for": "4s"}, WAIT
    run, verdict = play(scenario(*timeline, objects=[other]), 0)
    assert "no-pod-touched" not in [each.key for each in verdict.details]
    answer = why_it_failed(run)
    assert (answer.origin, shortages(answer)) == ("fault", {"node"})
    run, verdict = play(scenario(*timeline, objects=[other], requests={"cpu": "1"}), 0)
    assert verdict.outcome == "holds", verdict.reason
    assert latency(run) == pytest.approx(0.022, abs=0.002)
    _, verdict = play(scenario({"stress": "pod:web", "cpu": 0.5, "for": "1s"}, objects=[other]), 0)
    assert "no-pod-touched" in [each.key for each in verdict.details]


@pytest.mark.parametrize("action", ["kill", "pause"])
def test_threads_work_side_by_side_and_need_no_kubelet(action):
    """The kubelet is back before its node counts as lost, whenever its last heartbeat was."""
    env = {COST: "500ms", "CAPSTAN_THREADS": "3"}
    run, _ = play(scenario({"wait": "1s"}, {action: "kubelet-0", "for": "1400ms"}, WAIT, env=env), 0)
    assert not [op for op in run.operations if op.error]
    assert all(0.5 < op.end - op.start < 0.51 for op in run.operations[:20])


@pytest.mark.parametrize("fault", [{"poweroff": "worker-0"}, {"pause": "pod:web-0"}, {"kill": "pod:web-0"}])
def test_a_server_that_is_struck_finishes_no_request(fault):
    run, _ = play(scenario({"wait": "2s"}, {**fault, "for": "2s"}, WAIT, env={COST: "250ms"}), 0)
    since = run.strikes[0].since
    ends = [op.end - since for op in run.operations if op.outcome == "ok"]
    assert ends
    assert not [end for end in ends if 0.01 < end < 2]


@pytest.mark.fast
def test_the_autoscaler_sees_the_load():
    target = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "web"}
    scaler = named("autoscaling/v2", "HorizontalPodAutoscaler", scaleTargetRef=target, maxReplicas=2)
    grows = {"await": "endpoints web = 2", "within": "2m"}
    run, _ = play(scenario(grows, objects=[scaler], requests={"cpu": "50m"}), 0)
    assert [event for event in run.events if event.kind == "Pod" and event.object["metadata"]["name"] == "web-1"]


def test_computed_clients_refuse_a_cost():
    run, verdict = play(scenario(WAIT, options={"computed": True}), 0)
    assert verdict.outcome == "unknown"
    assert f"states {COST}; leave out the option `computed`" in run.meta.problem


@pytest.mark.fast
@pytest.mark.parametrize("env", [*({COST: each} for each in ("-5ms", "20m", "nan", "")), {"CAPSTAN_THREADS": "0"}])
def test_a_wrong_cost_is_refused_with_place_and_remedy(env):
    with pytest.raises(UsageError, match=r"cpu.yaml:\d+.*CAPSTAN_.*such as"):
        scenario(WAIT, env=env)


def test_a_wrong_cost_that_only_the_kubelet_sees_keeps_the_container_from_starting():
    env = [{"name": "A", "value": "1h"}, {"name": COST, "value": "$(A)"}]
    pod = named("v1", "Pod", containers=[{"name": "a", "image": "nginx", "env": env}])
    run, _ = play(scenario(WAIT, objects=[pod]), 0)
    assert "'1h' is not from 1us to 10s" in Explainer(evidence_of_run(run)).explain("pod/web").headline


def shortages_at_end(run):
    """Returns the seconds that a request has waited in each pod that is still short of CPU."""
    found = {}
    for decision in (record[5] for record in run.records if record[4] == "decision"):
        pod = decision["subject"].rpartition("/")[2]
        if decision["rule"] == "cpu-short":
            found[pod] = decision["facts"]["seconds"]
        elif decision["rule"] == "cpu-enough":
            del found[pod]
    return found


@pytest.mark.parametrize("rng", [0, 10])
def test_why_follows_the_cascade_from_pod_to_pod(rng):
    """Under seed 10, a pod is stopped for a queue that has grown without the others, although they are back."""
    run, _ = play(load("liveness-cascade"), rng)
    first, *_, operation = suggestions(evidence_of_run(run))
    assert "web-0 was killed" in first.headline
    assert "than it could serve, so that its liveness probe failed" in first.headline
    assert operation.headline.endswith("because web-0 was killed.")
    explainer = Explainer(evidence_of_run(run))
    waited = shortages_at_end(run)
    assert max(waited, key=waited.get) in explainer.explain("service/web").headline
    failed = [number for number, op in enumerate(run.operations) if op.error]
    answers = [explainer.explain(f"op/{number}") for number in failed[::5]]
    after_stops = [answer for answer in answers if count_stops(answer)]
    assert {answer.origin for answer in after_stops} == {"fault"}
    rules = iter(step.rule for step in max(after_stops, key=count_stops).steps)
    assert all(rule in rules for rule in ("fault", *("cpu-short", "container-stopped") * 2, "operation"))


def test_why_names_the_limit_that_throttles():
    answer = why_it_failed(play(load("cpu-throttling"), 0)[0])
    assert (answer.origin, shortages(answer)) == ("fault", {"limit"})
    assert "throttled at its CPU limit of 0.2" in answer.headline


@pytest.mark.fast(cost="2s", words="throttled")
@pytest.mark.parametrize(
    ("cost", "limits", "words"),
    [("2s", {}, "more requests than"), ("2s", {"cpu": "100m"}, "throttled"), ("50ms", {"cpu": "100m"}, "throttled")],
)
def test_an_overload_without_a_fault_is_named(cost, limits, words):
    run, verdict = play(scenario(WAIT, env={COST: cost}, limits=limits), 0)
    text = summary(run, verdict)
    assert words in text
    assert "Check the Service" not in text
    assert words in why_it_failed(run).headline
