"""`failover` of a killed container, a deleted pod and a lost node, against what a client of the Service saw."""

import json

import pytest

import capstan
from tests.zoo.objects import service

pytestmark = pytest.mark.slow

RESTART, DELETE = '{restart: "one of pods:app=web"}', '{delete: "one of pods:app=web"}'
RATE = 20


def play(fault, replicas=1, profile="kubernetes", check="", more="", wait="8s", **container):
    labels = {"app": "web"}
    pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "nginx", **container}]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": pod}
    deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}
    web = {**service("web"), "spec": {"selector": labels, "ports": [{"port": 80}]}}
    result = capstan.run(f"""
        capstan: 1
        cluster: {{masters: 1, workers: 2, profile: {profile}, objects: {json.dumps([deployment, web])}}}
        workload: {{type: http, clients: 1, rate: {RATE}, options: {{service: web, computed: true}}}}
        steadyState: {{conditions: [deployment web is rolled out], after: 0s}}
        timeline: [{{wait: 2s}}, {fault}, {{wait: {wait}}}]
        settle: 0s
        checks: [{{failover: {{workload: web, {check}}}}}, {{availability: {{atLeast: 0%}}}}]
        {more}
    """)
    return result.checks[0].finding, result.checks[1].finding.figures.get("silence")


@pytest.mark.fast
@pytest.mark.parametrize(("fault", "own_steps"), [(RESTART, ["restarted"]), (DELETE, ["recreated", "bound"])])
def test_the_steps_come_in_order_and_as_predicted(fault, own_steps):
    finding, silence = play(fault)
    steps = ["detected", *own_steps, "running", "endpoint added"]
    times = [finding.figures[step] for step in steps]
    assert (finding.outcome, times) == ("ok", sorted(times))
    assert all(finding.figures[step] <= finding.predictions[step][1] for step in [*steps, "outage"])
    figures = finding.figures
    assert figures["outage"] == pytest.approx(figures["reaction"] + figures["recovery"]) == figures["endpoint added"]
    assert figures["repair"] == pytest.approx(figures["running"] - figures["detected"])
    assert figures["outage"] == pytest.approx(silence, abs=0.5)


def test_a_lost_node_has_its_outage_from_the_fault():
    finding, silence = play('{poweroff: "one of nodes-of:app=web"}', profile="fast", wait="25s")
    figures = finding.figures
    assert figures["reaction"] <= figures["detected"]
    assert figures["outage"] == pytest.approx(figures["reaction"] + figures["recovery"])
    assert figures["outage"] == pytest.approx(silence, abs=3 / RATE)


def test_a_spare_pod_ends_the_outage_unless_it_was_struck_too():
    spared = play(RESTART, replicas=2)[0].figures
    assert spared["outage"] == spared["endpoint removed"] < spared["running"]
    both = play('{restart: "pods:app=web"}', replicas=2)[0].figures
    assert both["outage"] > both["reaction"] + 0.1


@pytest.mark.fast
def test_a_late_return_violates_the_bound():
    finding, _ = play('{kill: "pods:app=web", for: 3s}', profile="fast", check="within: 2s")
    assert (finding.outcome, "restarted" in finding.predictions) == ("violated", False)
    assert finding.figures["outage"] > 3


@pytest.mark.fast
def test_a_pod_that_is_never_replaced_violates_the_prediction():
    finding, _ = play(DELETE, profile="fast", more="disabled: [pod-creation]")
    assert (finding.outcome, "outage" in finding.figures) == ("violated", False)
    assert "recreated: this step was not reached" in finding.summary


def test_a_probe_takes_the_prediction_away_and_a_short_run_the_measure():
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 6, "periodSeconds": 1}
    finding, _ = play(RESTART, profile="fast", readinessProbe=probe)
    assert (finding.outcome, "running" in finding.predictions) == ("ok", False)
    assert finding.figures["repair"] > 5
    finding, _ = play(RESTART, profile="fast", wait="1s", more="duration: 3s", readinessProbe=probe)
    assert (finding.outcome, "outage" in finding.figures, "reaction" in finding.figures) == ("unknown", False, True)


@pytest.mark.parametrize(
    "faults",
    [
        f"{RESTART}, {{scale: {{object: deployment/web, replicas: 0}}}}",
        f"{DELETE}, {{scale: {{object: deployment/web, replicas: 0}}}}",
        '{crashLoop: "pods:app=web", for: 3s}',
    ],
)
def test_a_pod_that_need_not_stay_back_is_neither_late_nor_timed(faults):
    finding, _ = play(faults)
    assert (finding.outcome, "outage" in finding.figures) == ("unknown", False)


def test_nothing_is_predicted_while_the_cluster_recovers_from_an_earlier_fault():
    finding, _ = play(f"{{kill: controller-manager-0, for: 1s, blocking: true}}, {{wait: 1s}}, {DELETE}", wait="25s")
    assert (finding.outcome, finding.predictions, finding.figures["recreated"] > 3) == ("ok", {}, True)
