"""A member that waits for TCP's retransmission is no failed recovery."""

import json

import pytest

from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.execution.runner import simulate
from capstan.scenario import files

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("times", [{"profile": "kubernetes"}, {"options": {"retransmit": "200ms"}}])
def test_the_final_checks_wait_for_the_member(times):
    checks = ["converged", "store-recovers"]
    document = {"capstan": 1, "cluster": {"profile": "fast", "only": "store", "masters": 3, **times}, "checks": checks}
    document["workloads"] = [{"type": "register", "clients": 1, "rate": 1}]
    document["timeline"] = [{"isolate": "leader:store", "for": "28s", "blocking": True}]
    run = simulate(files.parse(json.dumps(document), "late.yaml"), 0)
    assert run.meta.seconds > 51
    results = evaluate(run, list(map(ManualCheckRequest, checks))).results
    assert [result.finding.outcome for result in results] == ["ok", "ok"]
