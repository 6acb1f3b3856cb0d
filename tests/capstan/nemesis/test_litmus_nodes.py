"""What the experiments of Litmus on nodes do to a cluster and its application, in whole runs."""

from dataclasses import replace
from itertools import groupby

import pytest
import yaml

from capstan.checkers.registry import evaluate
from capstan.execution.runner import simulate
from capstan.scenario import files
from tests.capstan.nemesis.test_hogs import web
from tests.capstan.scenario.importers.test_litmus import engine

pytestmark = pytest.mark.slow


def play(name, *, has_appinfo=True, **variables):
    document = yaml.safe_load(engine(name, **variables).replace("shop", "default"))
    if not has_appinfo:
        del document["spec"]["appinfo"]
    scenario = files.parse(yaml.safe_dump_all([document, *web()]), "engine.yaml")
    run = simulate(replace(scenario, shape=replace(scenario.shape, masters=1)), 1)
    verdict = evaluate(run, scenario.checks)
    assert verdict.outcome == "holds", verdict.reason
    return run


def versions(run, kind):
    return [event.object for event in run.events if event.kind == kind]


def states_of_nodes(run, condition):
    """Returns the values that a condition has gone through, for each node on which it has changed in the fault."""
    values = {}
    for event in run.events:
        if event.kind == "Node":
            conditions = {each["type"]: each["status"] for each in event.object["status"]["conditions"]}
            values.setdefault(event.object["metadata"]["name"], []).append(conditions[condition])
    changes = {name: [value for value, _ in groupby(seen)] for name, seen in values.items()}
    return {name: seen for name, seen in changes.items() if len(seen) > 1}


def pods(run):
    """Returns the last version of each pod that the application has had."""
    of_web = [pod for pod in versions(run, "Pod") if pod["metadata"].get("labels", {}).get("app") == "web"]
    return list({pod["metadata"]["name"]: pod for pod in of_web}.values())


def restarts(run):
    return sorted(pod["status"]["containerStatuses"][0]["restartCount"] for pod in pods(run))


@pytest.mark.parametrize(
    ("name", "ready", "restarted"),
    [
        ("kubelet-service-kill", "Unknown", [0, 0]),
        ("docker-service-kill", "False", [0, 0]),
        ("node-poweroff", "Unknown", [0, 1]),
    ],
)
def test_a_node_of_the_application_is_lost_too_briefly_for_an_eviction(name, ready, restarted):
    run = play(name)
    [(node, states)] = states_of_nodes(run, "Ready").items()
    assert (states[:2], states[-1]) == (["True", ready], "True")
    assert node in {pod["spec"]["nodeName"] for pod in pods(run)}
    assert restarts(run) == restarted


@pytest.mark.parametrize("has_appinfo", [True, False])
def test_a_reboot_restarts_the_containers_of_the_application(has_appinfo):
    assert restarts(play("node-restart", has_appinfo=has_appinfo, TOTAL_CHAOS_DURATION=5)) == [0, 1]


@pytest.mark.parametrize(("effect", "replaced"), [("NoExecute", 1), ("NoSchedule", 0)])
def test_a_taint_has_its_effect_and_is_removed(effect, replaced):
    run = play("node-taint", TAINTS=f"chaos=true:{effect}", TOTAL_CHAOS_DURATION=5)
    [tainted] = run.strikes[0].targets
    taints = [node["spec"].get("taints") for node in versions(run, "Node") if node["metadata"]["name"] == tainted]
    assert [{"key": "chaos", "value": "true", "effect": effect}] in taints
    assert not taints[-1]
    assert len(pods(run)) == 2 + replaced


@pytest.mark.parametrize(("gibibytes", "is_under_pressure"), [(50, False), (90, True)])
def test_an_io_stress_fills_the_disk_of_its_node(gibibytes, is_under_pressure):
    size = {"FILESYSTEM_UTILIZATION_PERCENTAGE": "", "FILESYSTEM_UTILIZATION_BYTES": gibibytes}
    text = engine("node-io-stress", TARGET_NODES="worker-1", TOTAL_CHAOS_DURATION=3, **size).replace("shop", "default")
    scenario = files.parse(f"{text}---\n{yaml.safe_dump_all(web())}", "engine.yaml")
    run = simulate(replace(scenario, shape=replace(scenario.shape, masters=1)), 1)
    assert run.strikes[0].args["disk"] == gibibytes * 2**30
    assert list(states_of_nodes(run, "DiskPressure")) == (["worker-1"] if is_under_pressure else [])
