"""The plainest scenarios about a failover get a true verdict under Kubernetes' timers, without any stated time."""

import json

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.scenario import writer
from capstan.scenario.reader import read
from capstan.scenario.time_limits import with_time_limits
from tests.zoo.objects import workload

pytestmark = pytest.mark.slow
LOSSES = {
    "store": ({"kill": "leader:store"}, {"role": "store"}),
    "manager": ({"kill": "leader:controller-manager"}, {"role": "kube-controller-manager"}),
    "scheduler": ({"kill": "leader:scheduler"}, {"role": "kube-scheduler", "within": "30s"}),
    "node": ({"poweroff": "one of nodes-of:app=web"}, {"workload": "web"}),
}


def scenario_of(timeline, options, masters=3, pod=None, **fields):
    web = workload("Deployment", "web", replicas=1, pod=pod or {"containers": [{"name": "web", "image": "nginx"}]})
    document = {
        "capstan": 1,
        "cluster": {"masters": masters, "workers": 2, "objects": [web]},
        "steadyState": ["deployment web ready = 1"],
        "timeline": timeline,
        "checks": [{"failover": options}],
    }
    return read(json.dumps(document | fields), "s.yaml", None, CHECKS)


def finding_of(scenario):
    return evaluate(simulate(scenario, 0), scenario.checks).results[0].finding


@pytest.mark.parametrize("lost", LOSSES)
def test_a_fault_without_a_length_lasts_until_the_failover(lost):
    fault, options = LOSSES[lost]
    scenario = scenario_of([fault], options, masters=1 if lost == "node" else 3)
    assert finding_of(scenario).outcome == "ok"
    written = read(writer.dump(scenario), "s.yaml", None, CHECKS)
    assert with_time_limits(written, "kubernetes").seconds == with_time_limits(scenario, "kubernetes").seconds


@pytest.mark.parametrize("lost", ["manager", "scheduler"])
def test_a_run_that_ends_before_a_successor_is_due_blames_nothing(lost):
    fault, options = LOSSES[lost]
    assert finding_of(scenario_of([fault], options, duration="3s")).outcome == "unknown"


@pytest.mark.parametrize(
    ("probes", "outcome"), [({}, "ok"), ({"readinessProbe": {"httpGet": {"port": 80}}}, "unknown")]
)
def test_a_restart_during_an_outage_has_its_own_time_and_not_that_of_its_report(probes, outcome):
    timeline = [{"poweroff": "master-0", "for": "40s"}, {"wait": "5s"}, {"restart": "pods:app=web"}, {"wait": "100s"}]
    pod = {"containers": [{"name": "web", "image": "nginx", **probes}]}
    finding = finding_of(scenario_of(timeline, {"workload": "web"}, masters=1, pod=pod))
    assert (finding.outcome, finding.figures["restarted"] < 3) == (outcome, True)


@pytest.mark.parametrize("fault", [{"drain": "one of nodes-of:app=web"}, {"evict": "pods:app=web"}], ids=str)
def test_an_eviction_without_a_limit_outlasts_a_slow_shutdown(fault):
    container = {"name": "web", "image": "nginx", "lifecycle": {"preStop": {"sleep": {"seconds": 45}}}}
    pod = {"containers": [container], "terminationGracePeriodSeconds": 60}
    scenario = scenario_of([fault], {}, masters=1, pod=pod, checks=["drains-end", "faults-hit"])
    verdict = evaluate(simulate(scenario, 0), scenario.checks)
    assert verdict.outcome == "holds", verdict.reason
