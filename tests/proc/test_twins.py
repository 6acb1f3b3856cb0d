"""Twins of the shipped scenarios that only real connections can judge."""

import json
import subprocess
import sys
from dataclasses import replace

import pytest

from cluster.scenario import files, writer
from cluster.scenario.semantics import minimum_duration
from tests.proc.test_cli import LAUNCH
from tests.scenarios.twins import ABOUT_CONNECTIONS, twin

pytestmark = pytest.mark.proc


@pytest.mark.parametrize("name", ABOUT_CONNECTIONS)
def test_a_twin_that_misses_does_not_hold(name, tmp_path):
    scenario = twin(files.load(name), "wrong_target")
    shortest = replace(scenario, seconds=minimum_duration(scenario.timeline), settle=0.1)
    (tmp_path / "twin.yaml").write_text(writer.dump(shortest))
    command = [sys.executable, LAUNCH, "run", "twin.yaml", "--no-report", "-o", "json"]
    done = subprocess.run(command, cwd=tmp_path, text=True, capture_output=True, timeout=300)
    assert done.stdout, done.stderr
    verdict = json.loads(done.stdout)
    assert verdict["outcome"] != "holds"
    assert "nothing to hit" in next(c["summary"] for c in verdict["checks"] if c["check"] == "faults-hit")
