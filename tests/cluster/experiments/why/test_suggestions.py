"""The questions that `why` lists when it is given no subject."""

import pytest

from cluster._experiments.checkers.registry import CHECKS
from cluster._experiments.execution.runner import simulate
from cluster._experiments.scenario.reader import read
from cluster._experiments.why.loading import evidence_of_run
from cluster._experiments.why.suggestions import suggestions

SCENARIO = """
capstan: 1
cluster: {masters: 1, workers: 1, objects: [pod-web-0.yaml]}
steadyState: [pods default/ ready = 1]
timeline: [{kill: proxy-0, for: 1s}, {restart: "pod:web-0"}]
duration: 3s
checks: [faults-hit]
"""


@pytest.mark.slow
def test_a_pod_is_listed_for_the_fault_that_restarted_it_and_for_no_other(tmp_path):
    run = simulate(read(SCENARIO, "restart.yaml", tmp_path, CHECKS), 0)
    (listed,) = suggestions(evidence_of_run(run))
    assert listed.subject == "pod/web-0"
    assert "proxy" not in listed.headline
