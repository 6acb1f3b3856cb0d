import json

import pytest

from cluster.checkers._observation import observation_of
from tests.cluster.experiments.test_verdicts import play
from tests.scenarios import mixed


@pytest.mark.costly
def test_mixed_faults_over_all_workloads_violate_nothing(seed):
    run, _, violated = mixed.play(seed + 1)
    assert violated == []
    assert any(fault.proof == "confirmed" for fault in run.strikes)
    assert observation_of(run).gaps == []


def test_a_job_goes_on_after_a_pod_was_deleted_before_it_had_a_node():
    """Seed 23 found this: the pod never ended, so the Job waited for it for ever."""
    pods = mixed.template("sums", "sleep", "3", restartPolicy="Never", nodeSelector={"disk": "none"})
    job = mixed.resource("Job", "sums", {"podReplacementPolicy": "Failed", "template": pods}, "batch/v1")
    _, verdict = play(
        "cluster: {masters: 1, workers: 1}\n",
        f"apply: {json.dumps(job)}",
        "await: pods app=sums pending = 1",
        "delete: {kind: Pod, labels: app=sums}",
        "{await: job sums failed = 1, within: 5s}",
        checks="job-pods-counted-once",
    )
    assert verdict.outcome == "holds", verdict.reason
