import json

import pytest

from cluster._hunt.applications import resource, template
from cluster.checkers._observation import observation_of
from tests.cluster.experiments.test_verdicts import play
from tests.cluster.hunt.plays import play_clean


@pytest.mark.costly
def test_mixed_faults_over_all_workloads_violate_nothing(seed):
    run, _ = play_clean("cluster", seed, lambda plan: plan.theme == "mixed")
    assert observation_of(run).gaps == []


@pytest.mark.costly
def test_the_faults_of_a_narrow_theme_violate_nothing(seed):
    play_clean("cluster", seed, lambda plan: plan.theme != "mixed")


def test_a_job_goes_on_after_a_pod_was_deleted_before_it_had_a_node():
    """Random faults found this: the pod never ended, so the Job waited for it for ever."""
    pods = template("sums", "sleep", "3", restartPolicy="Never", nodeSelector={"disk": "none"})
    job = resource("Job", "sums", {"podReplacementPolicy": "Failed", "template": pods}, "batch/v1")
    _, verdict = play(
        "cluster: {masters: 1, workers: 1}\n",
        f"apply: {json.dumps(job)}",
        "await: pods app=sums pending = 1",
        "delete: {kind: Pod, labels: app=sums}",
        "{await: job sums failed = 1, within: 5s}",
        checks="job-pods-counted-once",
    )
    assert verdict.outcome == "holds", verdict.reason


def test_a_container_is_not_started_again_if_the_power_went_before_its_status_was_written():
    """Random faults found this."""
    spec = template("once", "sleep", "60", restartPolicy="Never", nodeName="worker-0")["spec"]
    _, verdict = play(
        "cluster: {masters: 1, workers: 1}\n",
        "{loss: 100%, from: worker-0, kinds: pod.*status*, for: 1s}",
        f"apply: {json.dumps(resource('Pod', 'once', spec, 'v1'))}",
        "{poweroff: worker-0, after: 500ms, for: 1s}",
        "{await: pod once is Failed, within: 10s}",
        checks="one-incarnation",
    )
    assert verdict.outcome == "holds", verdict.reason
