"""Each mechanism that a shipped scenario names turns one of its checks red when it is switched off."""

import pytest

from tests.capstan.controls.playing import with_controls
from tests.scenarios.test_shipped_scenarios import FILES, load

NAMING = [name for name in FILES if load(name).tests and "sim" in load(name).worlds]
QUICK = ("split-three-two", "daemonset-flapping-node")


@pytest.mark.slow
@pytest.mark.soak(name=[name for name in NAMING if name not in QUICK])
@pytest.mark.parametrize("name", NAMING)
def test_a_shipped_scenario_passes_its_controls(name):
    verdict = with_controls(load(name))
    assert verdict.outcome == "holds", verdict.reason
    failed = {run.control for result in verdict.controls for run in result.runs if run.said == "violated"}
    assert failed == set(load(name).tests)
