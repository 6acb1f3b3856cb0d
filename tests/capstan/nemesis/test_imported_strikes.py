"""Which pods the experiments of Litmus and Chaos Mesh strike in whole runs, and how often."""

from dataclasses import replace

import pytest
import yaml

from capstan.checkers.registry import evaluate
from capstan.execution.runner import simulate
from capstan.scenario import files, writer
from tests.capstan.scenario.importers.test_litmus import engine
from tests.capstan.scenario.test_chaosmesh import resource, workflow

pytestmark = pytest.mark.slow


def workload(kind, name, replicas=1, ready_after=0, **labels):
    container = {"name": "c", "image": "nginx"}
    if ready_after:
        container["readinessProbe"] = {
            "tcpSocket": {"port": 80},
            "initialDelaySeconds": ready_after,
            "periodSeconds": 1,
        }
    labels = {"app": name, **labels}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def strikes(text, *objects, seed=1):
    """Runs the file as `scenario convert` writes it."""
    converted = writer.dump(files.parse(yaml.safe_dump_all([yaml.safe_load(text), *objects]), "tool.yaml"))
    scenario = files.parse(converted, "again.yaml")
    run = simulate(replace(scenario, shape=replace(scenario.shape, masters=1, workers=2, profile="fast")), seed)
    verdict = evaluate(run, scenario.checks)
    assert verdict.outcome == "holds", verdict.reason
    return run.strikes


def owners(fault):
    return sorted(name.rpartition("/")[2].partition("-")[0] for name in fault.targets)


def of(labels):
    return {"appinfo": {"appns": "default", "appkind": "deployment", "applabel": labels}}


@pytest.mark.parametrize(
    ("app", "struck"),
    [
        (of("app=web,role=front"), ["api", "web"]),
        ({"appinfo": {"appns": "default"}}, ["api", "db", "web"]),
        ({"selectors": {"workloads": [{"kind": "deployment", "namespace": "default", "names": "web"}]}}, ["web"]),
    ],
)
def test_litmus_takes_the_pods_with_either_label_that_such_a_workload_owns(app, struck):
    objects = [workload(kind, name, role="front") for kind, name in (("Deployment", "api"), ("StatefulSet", "db"))]
    text = engine("pod-delete", app=app, PODS_AFFECTED_PERC=100, TOTAL_CHAOS_DURATION=1, CHAOS_INTERVAL=1)
    assert list(map(owners, strikes(text, workload("Deployment", "web"), *objects))) == [struck]


@pytest.mark.parametrize(("ready_after", "rounds"), [(0, 4), (6, 2)])
def test_litmus_leaves_out_the_rounds_for_which_the_pods_recover_too_late(ready_after, rounds):
    text = engine("pod-delete", app=of("app=web"), TOTAL_CHAOS_DURATION=12, CHAOS_INTERVAL=3)
    assert len(strikes(text, workload("Deployment", "web", 2, ready_after))) == rounds


def test_every_round_of_container_kill_has_the_same_pod():
    text = engine("container-kill", app=of("app=web"), TOTAL_CHAOS_DURATION=15, CHAOS_INTERVAL=5)
    found = [fault.targets for fault in strikes(text, workload("Deployment", "web", 8))]
    assert (len(found), len(set(found))) == (3, 1)


def test_a_seed_picks_the_sequence():
    variables = {"SEQUENCE": "random", "PODS_AFFECTED_PERC": 100, "CHAOS_INTERVAL": 1, "TOTAL_CHAOS_DURATION": 1}
    text = engine("pod-delete", app=of("app=web"), **variables)
    runs = [strikes(text, workload("Deployment", "web", 2), seed=seed) for seed in (2, 3)]
    assert {tuple(len(fault.targets) for fault in run) for run in runs} == {(2,), (1, 1)}


def test_chaos_mesh_passes_over_finished_pods():
    container = {"name": "c", "image": "busybox", "command": ["true"]}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [container], "restartPolicy": "Never"}}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "job"}, "spec": {"template": template}}
    kill = {"action": "pod-kill", "mode": "all", "selector": {"labelSelectors": {"app": "web"}}}
    text = resource("Schedule", {"schedule": "@every 5s", "type": "PodChaos", "podChaos": kill})
    assert list(map(owners, strikes(text, workload("Deployment", "web"), job))) == [["web"]] * 3


@pytest.mark.parametrize(("duration", "lengths"), [({"duration": "3s"}, [3, 2]), ({}, [6])])
def test_the_deadline_of_a_schedule_ends_its_chaos(duration, lengths):
    idle = {"action": "pod-failure", "mode": "all", "selector": {"labelSelectors": {"app": "web"}}, **duration}
    schedule = {"schedule": "@every 4s", "type": "PodChaos", "podChaos": idle}
    spec = workflow(
        {"name": "all", "templateType": "Serial", "children": ["s", "rest"]},
        {"name": "s", "templateType": "Schedule", "deadline": "10s", "schedule": schedule},
        {"name": "rest", "templateType": "Suspend", "deadline": "5s"},
    )
    found = strikes(resource("Workflow", spec), workload("Deployment", "web"))
    assert [fault.until - fault.since for fault in found] == pytest.approx(lengths, abs=0.3)
