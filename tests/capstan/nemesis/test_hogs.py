"""Whole runs with hogs: those whose consequence a world lacks, and those of Litmus."""

from dataclasses import replace
from itertools import pairwise

import pytest
import yaml

from capstan.checkers.inventory import Inventory
from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.checkers.validity.unmodelled import unmodelled
from capstan.execution.runner import simulate
from capstan.scenario import files
from capstan.scenario.reader import read
from cluster.base.errors import UsageError
from cluster.faults.container_rules import THROTTLED
from tests.capstan.scenario.importers.test_litmus import engine

pytestmark = pytest.mark.slow

LIMITS = {"cpu": "500m", "memory": "64Mi", "ephemeral-storage": "100Mi"}
HOG = {"stress": "one of pods:app=web", "cpu": 1}
AVAILABLE = {"availability": {"atLeast": "1%"}}


def web(limits=LIMITS, **more):
    labels, container = {"app": "web"}, {"name": "web", "image": "nginx", "resources": {"limits": limits}, **more}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    spec = {"replicas": 2, "selector": {"matchLabels": labels}, "template": template}
    return [named("apps/v1", "Deployment", spec), named("v1", "Service", {"selector": labels, "ports": [{"port": 80}]})]


def named(version, kind, spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "web"}, "spec": spec}


def play(objects, entry, check, before=()):
    data = {
        "capstan": 1,
        "cluster": {"masters": 1, "workers": 2, "profile": "kubernetes", "objects": objects},
        "workload": {"type": "http", "clients": 2, "rate": 2, "options": {"service": "web"}},
        "steadyState": ["endpoints web = 2"],
        "timeline": [*before, {**entry, "for": "2s", "after": "1s"}],
        "duration": "4s",
        "checks": [check],
    }
    scenario = read(yaml.safe_dump(data), "s.yaml", None, CHECKS)
    run = simulate(scenario, 1)
    return run, evaluate(run, scenario.checks)


TARGET = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
SCALED = [
    *web(),
    named("autoscaling/v2", "HorizontalPodAutoscaler", {"scaleTargetRef": TARGET, "minReplicas": 2, "maxReplicas": 2}),
]
COSTLY = web(env=[{"name": "CAPSTAN_REQUEST_CPU", "value": "1ms"}])
NEIGHBOUR = named("v1", "Pod", {"containers": [{"name": "other", "image": "nginx"}]})
LEAKING = web(env=[{"name": "CAPSTAN_MEMORY_GROWTH", "value": "1Mi"}])
GROWING = [{"stress": "pods:app=web", "memory": "100Mi", "growth": "30Mi/s", "for": "2500ms"}]
SHARING = web({})
SHARING[0]["spec"]["template"]["spec"]["resources"] = {"limits": {"memory": "64Mi"}}
SHARING[0]["spec"]["template"]["spec"]["containers"].append({"name": "cache", "image": "redis"})
CASES = {
    "a shared limit": (SHARING, {"stress": "pods:app=web", "memory": "50Mi"}, AVAILABLE, "their sum"),
    "a leak without a kubelet": (LEAKING, {"kill": "kubelet-0"}, AVAILABLE, "simulated kernel"),
    "a leak without a scheduler": (LEAKING, {"kill": "scheduler-0"}, AVAILABLE, ""),
    "a stress without a kubelet": (web(), {"pause": "kubelet-0"}, AVAILABLE, GROWING, "simulated kernel"),
    "free requests": (web(), HOG, AVAILABLE, "CAPSTAN_REQUEST_CPU"),
    "a cost of nothing": (web(env=[{"name": "CAPSTAN_REQUEST_CPU", "value": "0"}]), HOG, AVAILABLE, "stated cost"),
    "only the steady state": (web(), HOG, "steady-state", "CAPSTAN_REQUEST_CPU"),
    "a hog on the node": (web(), {"stress": "workers", "cpuPercent": 100}, AVAILABLE, "CAPSTAN_REQUEST_CPU"),
    "requests beside an autoscaler": (SCALED, HOG, AVAILABLE, "CAPSTAN_REQUEST_CPU"),
    "a paused kubelet": (web(), {"pause": "kubelet-0"}, AVAILABLE, ""),
    "an autoscaler": (SCALED, HOG, "steady-state", ""),
    "a stated cost": (COSTLY, HOG, AVAILABLE, ""),
    "a neighbour": ([*COSTLY, NEIGHBOUR], {**HOG, "stress": "pod:web"}, AVAILABLE, ""),
    "killed at the limit": (web(), {**HOG, "memory": "1Gi"}, AVAILABLE, ""),
}


@pytest.mark.parametrize("case", CASES)
def test_an_ok_needs_the_consequence_that_could_spoil_it(case):
    *scenario, remedy = CASES[case]
    _, verdict = play(*scenario)
    assert (verdict.outcome, verdict.missing) == (("unknown", "weak-fault") if remedy else ("holds", "")), (
        verdict.reason
    )
    assert remedy in verdict.reason


@pytest.mark.fast
def test_what_real_containers_lack():
    def as_real(run, effect="", **args):
        [fault] = run.strikes
        links = tuple(replace(link, dst=effect) for link in fault.links)
        fault = replace(fault, links=links, args={**fault.args, **args})
        run = replace(run, meta=replace(run.meta, runtime="container"), strikes=(fault,))
        return evaluate(run, [ManualCheckRequest("availability", {"atLeast": 0.01})])

    limited, unlimited = (play(objects, HOG, AVAILABLE)[0] for objects in (web(), web({})))
    assert "CPU limit is not enforced" in as_real(limited).reason
    assert as_real(limited, THROTTLED, cpu=4).outcome == as_real(unlimited).outcome == "holds"
    assert "did not use up its node's CPU" in as_real(unlimited, cpu=4).reason


@pytest.mark.fast
def test_what_the_two_ways_to_fill_a_disk_lack():
    run, _ = play(web({}), {"stress": "pods:app=web", "disk": "1Gi"}, AVAILABLE)
    [fault], pods = run.strikes, Inventory(run).pods

    def lacks(targets=fault.targets, **args):
        changed = replace(fault, targets=targets, args=args, on_containers=True)
        return [(each.bears_on, each.remedy) for each in unmodelled(run, changed, pods)]

    assert lacks(disk=99 << 30) == []
    assert lacks(disk=100 << 30) == [("data", "use `disk` with `way: full`")]
    assert lacks(("worker-0",), way="full") == [("requests", "use `stress` with `disk`")]
    assert lacks(("worker-0",), way="full", files="*.log") == lacks(way="full") == []


@pytest.mark.fast
def test_no_cores_are_not_called_unset():
    with pytest.raises(UsageError, match="with CPU_CORES 0"):
        litmus("pod-cpu-hog", CPU_CORES=0)


def litmus(name, kubelet=(), **variables):
    text = engine(name, **{"TOTAL_CHAOS_DURATION": 25, **variables}).replace("shop", "default")
    scenario = files.parse(f"{text}---\n{yaml.safe_dump_all(web())}", "engine.yaml")
    shape = replace(scenario.shape, masters=1, profile="kubernetes", kubelet=dict(kubelet))
    run = simulate(replace(scenario, shape=shape), 1)
    assert run.meta.complete, run.meta.problem
    assert {fault.proof for fault in run.strikes} == {"confirmed"}, run.strikes
    return run


def evicted(run):
    events = (each.object for each in run.events if each.kind == "Event")
    return sorted({each["involvedObject"]["name"] for each in events if each["reason"] == "Evicted"})


@pytest.mark.parametrize(("percent", "victims"), [(80, 0), (120, 1)])
def test_a_disk_is_filled_by_its_limit(percent, victims):
    assert len(evicted(litmus("disk-fill", FILL_PERCENTAGE=percent))) == victims


@pytest.mark.fast
def test_a_hog_puts_its_node_under_pressure_and_leaves_no_pod():
    run = litmus("node-memory-hog", MEMORY_CONSUMPTION_PERCENTAGE=99, TARGET_NODES="worker-1")
    [victim] = evicted(run)
    assert victim.startswith("stress-worker-1-")
    assert [each.type for each in run.events if each.object["metadata"]["name"] == victim][-1] == "DELETED"


@pytest.mark.parametrize(
    ("variable", "value", "mebibytes"),
    [("MEBIBYTES", 20000, 7168), ("PERCENTAGE", 100, 7168), ("MEBIBYTES", 500, 500)],
)
def test_a_hog_takes_no_more_than_its_node_has_allocatable(variable, value, mebibytes):
    kubelet = {"evictionHard": {"memory.available": "1Gi"}}
    run = litmus("node-memory-hog", kubelet, TOTAL_CHAOS_DURATION=2, **{f"MEMORY_CONSUMPTION_{variable}": value})
    assert run.strikes[0].args["memory"] == mebibytes * 2**20


def test_a_drain_is_of_a_node_of_the_application():
    assert [each.evicted for each in litmus("node-drain").strikes[0].evictions] == [True]


@pytest.mark.parametrize(("name", "strikes"), [("pod-cpu-hog", 2), ("pod-delete", 4), ("container-kill", 4)])
def test_a_serial_experiment_takes_one_pod_after_the_other(name, strikes):
    # The duration is that of each pod, except in pod-delete, whose rounds over both pods take 30 s each.
    seconds = 50 if name == "pod-delete" else 30
    run = litmus(name, SEQUENCE="serial", PODS_AFFECTED_PERC=100, TOTAL_CHAOS_DURATION=seconds, CHAOS_INTERVAL=15)
    assert [len(fault.targets) for fault in run.strikes] == [1] * strikes
    assert len({fault.targets for fault in run.strikes}) == (4 if name == "pod-delete" else 2)
    assert all(a.until <= b.since and a.since + 15 <= b.since for a, b in pairwise(run.strikes))
