"""A request that a paused pod has swallowed goes back to the pause, and to an outage only if that kept it listed."""

import json

import pytest

from capstan.checkers.registry import CHECKS
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from tests.zoo.objects import service, workload

pytestmark = pytest.mark.slow
PROBED = {"name": "web", "image": "nginx", "readinessProbe": {"httpGet": {"port": 80}, "periodSeconds": 2}}


@pytest.mark.parametrize("outage", [[], [{"poweroff": "master-0"}], [{"kill": "store-0"}]], ids=str)
def test_the_first_failure_has_the_pause_alone_and_a_late_one_the_outage_too(outage):
    objects = [workload("Deployment", "web", replicas=2, pod={"containers": [PROBED]}), service("web")]
    document = {
        "capstan": 1,
        "cluster": {"masters": 1, "workers": 2, "objects": objects},
        "workload": {"type": "http", "rate": 4, "clients": 1, "options": {"service": "web"}},
        "steadyState": ["deployment web ready = 2"],
        "timeline": [*outage, {"wait": "20s"}, {"pause": "one of pods:app=web", "for": "30s", "blocking": True}],
        "checks": ["faults-hit"],
    }
    run = simulate(read(json.dumps(document), "s.yaml", None, CHECKS), 0)
    explainer = Explainer(evidence_of_run(run))
    failed = [number for number, operation in enumerate(run.operations) if operation.error]
    assert set(explainer.explain(f"op/{failed[0]}").faults) == {run.strikes[-1].id}
    assert set(explainer.explain(f"op/{failed[-1]}").faults) == {each.id for each in run.strikes}
