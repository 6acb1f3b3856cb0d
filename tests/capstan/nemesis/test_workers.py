"""The faults of a worker reach its simulated containers as they reach real ones, or the verdict says what they lack."""

import json
from pathlib import Path

import pytest

from capstan import Cluster
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.scenario import files

pytestmark = pytest.mark.slow

SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web"},
    "spec": {"selector": {"app": "web"}, "ports": [{"port": 80}]},
}
WORKLOAD = {"type": "http", "rate": 20, "at": "worker-1", "options": {"service": "web"}}


def pod(volumes=()):
    spec = {"nodeName": "worker-0", "containers": [{"name": "web", "image": "nginx"}], "volumes": list(volumes)}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web", "labels": {"app": "web"}}, "spec": spec}


def play(*timeline, at_least="100%", volumes=()):
    """The only pod of a Service runs on worker-0, and the clients run on worker-1."""
    data = {
        "capstan": 1,
        "cluster": {"masters": 1, "workers": 2, "profile": "kubernetes", "objects": [pod(volumes), SERVICE]},
        "workload": WORKLOAD,
        "steadyState": ["endpoints web = 1"],
        "timeline": [{"wait": "1s"}, *timeline, {"wait": "6s"}],
        "checks": [{"availability": {"atLeast": at_least}}],
    }
    scenario = files.parse(json.dumps(data), "scenario", Path.cwd(), CHECKS, ())
    run = simulate(scenario, 0)
    return run, evaluate(run, scenario.checks)


def container_of(run):
    *_, last = (event.object for event in run.events if event.kind == "Pod")
    return last["status"]["containerStatuses"][0]


@pytest.mark.parametrize(
    ("entry", "restarts", "outcome"),
    [
        ({"restart": "worker-0"}, 1, "violated"),
        ({"kill": "worker-0", "disk": "synced", "for": "2s"}, 1, "violated"),
        ({"loseUnsynced": "worker-0", "for": "1s"}, 1, "violated"),
        ({"pause": "worker-0", "for": "4s"}, 0, "violated"),
        ({"kill": "worker-0", "for": "2s"}, 0, "holds"),
        ({"restart": "kubelet-0"}, 0, "holds"),
        ({"restart": "kubelet-0", "disk": "wipe"}, 0, "holds"),
    ],
    ids=str,
)
def test_the_only_pod_on_a_worker(entry, restarts, outcome):
    run, verdict = play(entry)
    container = container_of(run)
    assert (container["restartCount"], verdict.outcome) == (restarts, outcome), verdict.reason
    assert not restarts or container["lastState"]["terminated"]["exitCode"] == 255


def test_a_restart_gives_a_machine_its_power_back():
    timeline = {"poweroff": "worker-0"}, {"restart": "worker-0", "after": "100ms"}
    _, verdict = play(*timeline, at_least="50%")
    assert verdict.outcome == "holds", verdict.reason


def test_a_container_that_starts_on_a_paused_machine_is_paused():
    run, _ = play({"pause": "worker-0"}, {"resume": "kubelet-0"}, {"restart": "pod:web", "after": "100ms"})
    assert [link.hit for link in run.strikes[0].links if link.src == "container web of default/web"] == [2]


def test_a_wipe_that_could_empty_no_volume_gives_no_green():
    wipe, volume = {"restart": "worker-0", "disk": "wipe"}, {"name": "data", "emptyDir": {}}
    assert play(wipe, at_least="1%")[1].outcome == "holds"
    _, verdict = play(wipe, at_least="1%", volumes=[volume])
    assert (verdict.outcome, "emptied no volume" in verdict.reason) == ("unknown", True)


@pytest.mark.parametrize("action", ["kill", "pause"])
def test_a_pod_is_out_of_reach_while_its_kubelet_does_not_run(action):
    run, verdict = play({action: "kubelet-0", "for": "3s"}, {"kill": "pod:web", "for": "1s"}, at_least="1%")
    assert (run.strikes[1].proof, verdict.outcome) == ("out of reach", "unknown")


@pytest.mark.parametrize(("action", "is_answered"), [("poweroff", False), ("kill", True)])
def test_a_run_in_a_simulated_cluster_finds_a_worker_as_its_user_has_left_it(action, is_answered):
    scenario = {"capstan": 1, "workload": WORKLOAD, "timeline": [{"wait": "2s"}], "checks": ["availability"]}
    with Cluster.simulated(masters=1, workers=2, profile="kubernetes") as cluster:
        cluster.apply([pod(), SERVICE])
        cluster.wait("endpoints web = 1")
        cluster.fault(action, "worker-0")
        run = cluster.run(json.dumps(scenario)).run
    # The end of a run cuts off the requests that are under way, so the clients' last moments show nothing.
    _, end = run.meta.phases["timeline"]
    assert {each.outcome == "ok" for each in run.operations if each.start < end} == {is_answered}


def test_an_idle_container_ends_with_0_as_a_real_one_does():
    run, _ = play({"idle": "pod:web", "for": "4s"}, at_least="1%")
    container = container_of(run)
    assert (container["restartCount"], container["lastState"]["terminated"]["exitCode"]) == (2, 0)


@pytest.mark.fast(action="pause")
@pytest.mark.parametrize("action", ["pause", "poweroff"])
def test_a_fault_of_a_killed_worker_hits_the_containers_that_ran_on(action):
    run, verdict = play({"kill": "worker-0"}, {action: "worker-0", "after": "1s", "for": "4s"})
    assert ([fault.proof for fault in run.strikes], verdict.outcome) == (["confirmed"] * 2, "violated")
    assert "no-pod-touched" not in [each.key for each in verdict.details]


@pytest.mark.fast
def test_why_does_not_take_a_pause_for_ended_while_a_power_cut_has_replaced_it():
    with Cluster.simulated(masters=1, workers=2) as cluster:
        cluster.pause("worker-0")
        cluster.sleep(4)
        cluster.poweroff("worker-0")
        cluster.sleep(1)
        assert "ended the fault" not in str(cluster.why("node/worker-0"))
