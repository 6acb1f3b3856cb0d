"""The actions `evict` and `drain` against disruption budgets, and the targets that find the fullest node or zone."""

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.recording import run_directory
from capstan.execution.runner import simulate
from capstan.history.fault_record import Eviction
from capstan.nemesis.actions.evictions import Evictor
from capstan.scenario.reader import read
from capstan.scenario.writer import dump
from cluster.base.errors import UsageError

pytestmark = pytest.mark.slow

SCENARIO = """
capstan: 1
cluster:
  profile: fast
  masters: 1
  workers: 4
  zones: [a, b]
  objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: two}, spec: {minAvailable: 2, %(web)s}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: all}, spec: {minAvailable: 5, %(db)s}}
%(pods)s
steadyState: [pods ready = 8]
duration: 4s
settle: 0s
timeline: [%(timeline)s]
checks: [faults-hit]
"""
NODES = {"a": 0, "b": 2, "c": 1, "d": 1, "e": 0}
"""The worker of each pod of the label app=db. Zone a has three of them, and worker-0 and worker-1 have two each."""


def scenario_of(timeline):
    pods = "\n".join(
        f"  - {{apiVersion: v1, kind: Pod, metadata: {{name: {name}, labels: {{app: db, name: {name}}}}}, "
        f"spec: {{nodeName: worker-{node}, containers: [{{name: c, image: nginx}}]}}}}"
        for name, node in NODES.items()
    )
    web, db = (f"selector: {{matchLabels: {{app: {app}}}}}" for app in ("web", "db"))
    return read(SCENARIO % locals(), "s.yaml", None, CHECKS)


@pytest.fixture(scope="module", params=["watch: false", "watch: true"])
def played(request):
    how = request.param
    scenario = scenario_of(
        f"{{evict: 'pods:app=web', blocking: true, {how}}}, {{evict: 'pod:a', within: 1s, {how}}}, "
        f"{{drain: worker-2, within: 2s, {how}}}, "
        "{cordon: 'node-of:app=db', for: 1ms, after: 3s}, {cordon: 'node-of:default/app=db+name!=a', for: 1ms}, "
        "{cordon: 'zone-of:app=db', for: 1ms}, {cordon: 'zone-of:name=c;name=d;name=b', for: 1ms}"
    )
    run = simulate(scenario, 1)
    return run, evaluate(run, scenario.checks)


def test_evictions_are_repeated_until_the_budget_has_let_each_pod_go(played):
    run, _ = played
    fault = run.strikes[0]
    assert [(link.src, link.dst) for link in fault.links] == [(pod, "evicted") for pod in fault.targets]
    assert [each.evicted for each in fault.evictions] == [True] * 3
    assert sum(each.had_to_wait for each in fault.evictions) >= 2
    assert (fault.until - fault.since >= 1.0) is not fault.args["watch"], "only polling waits out its intervals"
    deleted = {f"pod/default/{e.object['metadata']['name']}" for e in run.events if e.type == "DELETED"}
    assert deleted >= set(fault.targets)


@pytest.mark.fast
def test_a_pod_that_a_budget_keeps_is_recorded_with_that_budget(played, tmp_path):
    run, verdict = played
    evict, drain = run.strikes[1:3]
    assert (evict.proof, evict.effect) == ("not confirmed", "pod/default/a kept by the budget all")
    assert evict.evictions == (Eviction("default/a", "worker-0", False, ("all",)),)
    assert evict.until - evict.since == pytest.approx(1, abs=0.1)
    assert [each for each in drain.evictions if not each.evicted] == [
        Eviction("default/b", "worker-2", False, ("all",))
    ]
    run_directory.write(run, verdict, tmp_path)
    assert [each.evictions for each in run_directory.load(tmp_path)[0].strikes] == [s.evictions for s in run.strikes]


def test_a_watched_eviction_is_not_repeated_while_its_budget_stays_full(monkeypatch):
    asked, ask = [], Evictor.ask
    monkeypatch.setattr(Evictor, "ask", lambda self, pod: asked.append(pod["metadata"]["name"]) or ask(self, pod))
    entries = "wait: 1s, {evict: 'pod:a', within: 3s, watch: true}, {drain: worker-2, within: 3s, watch: true}"
    simulate(scenario_of(entries), 1)
    assert (asked.count("a"), asked.count("b")) == (2, 2), "at the beginning and at the time limit"


@pytest.mark.fast
def test_labels_mean_the_one_node_or_zone_with_most_of_the_pods(played):
    assert [fault.targets for fault in played[0].strikes[3:]] == [
        ("worker-0",),
        ("worker-1",),
        ("worker-0", "worker-2"),
        ("worker-1", "worker-3"),
    ]


def test_within_limits_the_action_unless_it_limits_a_condition():
    entries = "drain: worker-0, {drain: worker-0, within: 60s}, {evict: 'pod:a', when: store is whole, within: 5s}"
    scenario = scenario_of(entries)
    for each in (scenario, read(dump(scenario), "s.yaml", None, CHECKS)):
        assert [(step.time_limit, step.within) for step in each.timeline] == [(None, 60), (60, 60), (None, 5)]


@pytest.mark.fast
@pytest.mark.parametrize(
    ("entry", "said"),
    [
        ("evict: worker-0", "this action is for pods"),
        ("{evict: 'pod:a', for: 1s}", "evict cannot last"),
        ("drain: 'node-of:app==x'", "is not what stands after node-of:"),
    ],
)
def test_what_cannot_be_meant_is_refused(entry, said):
    with pytest.raises(UsageError, match=said):
        scenario_of(entry)
