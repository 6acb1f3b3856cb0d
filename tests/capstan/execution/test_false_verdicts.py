"""Simulated runs that were red although all was well, or green although they named nothing."""

from dataclasses import replace
from unittest import mock

import pytest

from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.checkers.validity.observation import observation_of
from capstan.execution.recording import observer, run_directory
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from tests.capstan.execution.test_verdicts import NGINX, play

pytestmark = pytest.mark.slow

ONE_MASTER = "cluster: {profile: fast, masters: 1, workers: 2}\n"
SHOP = """\
cluster:
  profile: fast
  masters: 1
  workers: 2
  objects:
  - {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db, namespace: shop}
    spec:
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: nginx}]}}
      volumeClaimTemplates:
      - {metadata: {name: d}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: api, namespace: shop}
    spec:
      replicas: 2
      selector: {matchLabels: {app: api}}
      template: {metadata: {labels: {app: api}}, spec: {containers: [{name: c, image: nginx}]}}
steadyState: [deployment shop/api is rolled out, pod shop/db-0 is Ready]
"""


def after_an_outage():
    """The Job goes on and the apiserver restarts while the observer backs off, so its watch cannot be resumed."""
    outages = ("{kill: apiserver-0, after: 1s, for: 200ms}", "{restart: apiserver-0, after: 4s}", "wait: 20s")
    entries = ("apply: job-sums.yaml", *outages, "await: job sums is complete")
    with mock.patch.object(observer, "_RETRIES", replace(observer._RETRIES, backoff=Backoff(5, 5))):
        return play(ONE_MASTER, *entries, checks="job-pods-counted-once, created-once", duration="26s")


def test_the_observer_reads_from_the_store_what_its_watch_has_missed(tmp_path):
    run, verdict = after_an_outage()
    assert verdict.outcome == "holds", verdict.reason
    assert any(gap.made_up and gap.kind in ("Job", "Pod") for gap in run.gaps)
    assert observation_of(run).gaps == []
    run_directory.write(run, verdict, tmp_path)
    assert run_directory.load(tmp_path)[0].gaps == run.gaps


def test_without_the_stores_history_the_gap_is_no_violation(monkeypatch):
    def compacted(*_):
        raise StatusError("Compacted", "it is gone")

    monkeypatch.setattr(observer, "changes", compacted)
    _, verdict = after_an_outage()
    assert {result.finding.outcome for result in verdict.results} == {"unknown"}
    assert "the store's history could not be read" in verdict.reason


MISSPELT = {
    "pods app=ngnix terminating >= 1, expect: never": "that app=ngnix selects (there are default/app=nginx)",
    "pods app=ngnix = 0": "no pod and no pod template",
    "pods app=ngnix ready >= 1": "no pod and no pod template",
    "pods shop/app=nginx = 0": "(there are default/app=nginx)",
    "endpoints ngnix = 0": "no Service ngnix",
    "deployment ngnix is gone": "no Deployment ngnix (there are nginx)",
    "deployment shop/nginx is gone": "no Deployment shop/nginx (there are default/nginx)",
    "pod web exists, expect: never": "no Pod web",
    "lease kube-sheduler is held, expect: never": "no Lease kube-sheduler",
    "event Killing on pod/web was seen, expect: never": "no Pod web",
}


@pytest.mark.fast
def test_a_condition_that_names_nothing_is_no_result():
    right = {"pods app=nginx terminating >= 1, expect: never": "ok", "pod web exists": "violated"}
    run, _ = play(NGINX, *(f"{{await: {entry}, within: 200ms}}" for entry in (*MISSPELT, *right)))
    moments = [moment for moment in run.moments if moment.text.startswith("await")]
    assert [moment.outcome for moment in moments] == ["unknown"] * len(MISSPELT) + list(right.values())
    for moment, words in zip(moments, MISSPELT.values(), strict=False):
        assert words in moment.text


def test_a_wait_that_fails_says_what_it_saw():
    _, verdict = play(NGINX, "{await: pods app=nginx ready = 9, within: 1s}")
    assert (verdict.outcome, verdict.reason.endswith("timed out after 1 s (the count was 2)")) == ("violated", True)


@pytest.mark.parametrize(
    "text",
    [
        "steadyState: {within: 1s, conditions: [deployment nginx ready = 9]}\ntimeline:\n",
        "timeline:\n- {await: deployment nginx ready = 9, within: 1s}\n",
        "timeline:\n- parallel: [{await: deployment nginx ready = 9, within: 1s}, {kill: kubelet-1, after: 1500ms}]\n",
    ],
)
def test_a_run_that_fails_before_its_first_fault_could_not_start(text):
    head = f"capstan: 1\n{NGINX.partition('steadyState')[0]}duration: 2s\nchecks: [bound-once]\n"
    scenario = read(f"{head}{text}- {{kill: kubelet-0, for: 1s}}\n", "s.yaml", None, CHECKS)
    run = simulate(scenario, 1)
    verdict = evaluate(run, scenario.checks)
    assert (verdict.status, verdict.reason.startswith("could not start: ")) == (2, True)
    assert (run.strikes, "settle" in run.meta.phases) == ((), False)
    assert verdict.reason.endswith("(the count was 2)")


def test_a_lost_node_in_another_namespace():
    run, _ = play(SHOP, "{poweroff: 'node-of:shop/db-0', for: 32s}")
    for workload in ("shop/app=api", "app=api", "shop/api", "api"):
        assert evaluate(run, [ManualCheckRequest("failover", {"workload": workload})]).outcome == "holds", workload
    for workload in ("default/app=api", "default/api", "app=typo", "typo"):
        reason = evaluate(run, [ManualCheckRequest("failover", {"workload": workload})]).reason
        assert reason.endswith(f"there are no pods of {workload}")


def test_a_pod_that_waits_for_its_disk_does_not_fit_elsewhere():
    entries = ("await: pod shop/db-0 is Ready", "leave: node-of:shop/db-0", "wait: 30s")
    run, verdict = play(SHOP.partition("steadyState")[0], *entries, checks="scheduled-if-it-fits")
    assert verdict.outcome == "holds", verdict.reason
    anywhere = [
        replace(e, object={**e.object, "spec": {**e.object["spec"], "nodeAffinity": None}})
        if e.kind == "PersistentVolume"
        else e
        for e in run.events
    ]
    assert evaluate(replace(run, events=tuple(anywhere)), [ManualCheckRequest("scheduled-if-it-fits")]).status == 1


def test_a_drain_that_fails_half_way_is_undone():
    budget = "{minAvailable: 3, selector: {matchLabels: {app: nginx}}}"
    apply = f"apply: {{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {{name: all}}, spec: {budget}}}"
    run, verdict = play(NGINX, apply, "{drain: worker-0, for: 2s}", "{kill: apiserver-0, after: 1s, for: 14s}")
    nodes = [event.object for event in run.events if event.object["metadata"]["name"] == "worker-0"]
    cordoned = [bool(node["spec"].get("unschedulable")) for node in nodes if node["kind"] == "Node"]
    assert (any(cordoned), cordoned[-1]) == (True, False)
    assert (verdict.outcome, "could not be injected" in verdict.reason) == ("unknown", True)
