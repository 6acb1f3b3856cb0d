"""A condition that fails is explained by the explainer's answers about its subjects."""

from dataclasses import replace
from functools import cache

import pytest

from capstan.report.explanation import explain
from tests.capstan.report.test_explanation import FAILED, deployment, play, said, service
from tests.capstan.report.test_reasons import without_reasons

pytestmark = pytest.mark.slow
CLAIM = """\
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {storageClassName: absent, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""
CONDITIONS = {
    "misplaced": "pods app=far ready = 2",
    "misprobed": "deployment deaf is rolled out",
    "misspelt": "endpoints typo = 1",
    "unbound": "object pvc/data has .status.phase = Bound",
    "as wanted": "pods app=web ready = 3",
}


@cache
def mistaken():
    objects = deployment("web", 1) + service("typo", "wbe") + deployment("far", 2, spec="nodeSelector: {disk: none}")
    objects += deployment("deaf", 1, "readinessProbe: {httpGet: {port: 81}, periodSeconds: 1}") + CLAIM
    rest = "steadyState: [pods app=web ready = 1]\nsettle: 0s\nchecks: [steady-state]\ntimeline:\n- wait: 2s\n"
    return play(objects, rest + "".join(f"- {{await: {text}, within: 100ms}}\n" for text in CONDITIONS.values()))[1]


def failing(case):
    """Returns the run as if only that condition had failed."""
    run = mistaken()
    moments = [each for each in run.moments if each.condition and each.condition.text == CONDITIONS[case]]
    assert [moment.outcome for moment in moments] == ["violated"]
    return replace(run, moments=tuple(moments))


def scene(run):
    (found,) = explain(run, FAILED)
    return found


@pytest.mark.fast(case="unbound")
@pytest.mark.parametrize(
    ("case", "subject", "field"),
    [
        ("misplaced", "Deployment/default/far", "nodeSelector"),
        ("misprobed", "Deployment/default/deaf", "readinessProbe"),
        ("misspelt", "Service/default/typo", "selector"),
        ("unbound", "PersistentVolumeClaim/default/data", "storageClassName"),
    ],
)
def test_the_chain_is_about_the_condition_and_has_its_root(case, subject, field):
    (first,) = scene(failing(case)).chains
    (root,) = first.roots
    assert (first.subject, root.subject) == (subject, subject)
    assert field in root.field
    assert said(failing(case)).count(root.text) == 1, "the answers about its pods have the same root"


@pytest.mark.fast
def test_a_condition_that_no_manifest_asks_for_gets_the_answer_about_its_workload():
    found = scene(failing("as wanted"))
    assert "Deployment web" in found.sentences[0]
    assert found.chains == (), "the mistakes of other workloads are not the reason"


def test_a_failing_probe_is_said_to_fail_and_how():
    lines = [line for line in said(failing("misprobed")).splitlines() if "kubelet-" in line]
    assert any("fails" in line and "refused" in line for line in lines)


def test_the_status_of_a_pod_stands_in_only_where_no_reasons_are_recorded():
    assert "is Pending: 0/2 nodes" not in said(failing("misplaced"))
    assert "is Pending: 0/2 nodes" in said(without_reasons(failing("misplaced")))


def test_a_selector_that_is_like_no_workload_is_shown_with_the_labels_that_there_are():
    assert "default/app=web" in said(failing("misspelt"))


@pytest.mark.fast
@pytest.mark.parametrize("case", ["misplaced", "misspelt", "unbound"])
def test_a_run_in_a_round_of_the_gym_names_no_root_in_a_manifest(case):
    run = failing(case)
    assert said(replace(run, meta=replace(run.meta, in_gym_round=True))) == said(without_reasons(run))


def test_a_restart_that_does_not_come_waits_for_the_grace_period():
    probe = "livenessProbe: {httpGet: {port: 80}, periodSeconds: 1, failureThreshold: 1}"
    rest = "steadyState: [pods app=web ready = 2]\nsettle: 0s\nchecks: [faults-hit]\ntimeline:\n"
    rest += "- pause: one of pods:app=web\n- {await: pods app=web restarts >= 1, within: 5s}\n"
    _, run = play(deployment("web", 2, probe), rest)
    assert scene(run).chains[0].faults == (run.strikes[0].id,)
    assert said(run).count("grace period of 30 s") == 1
