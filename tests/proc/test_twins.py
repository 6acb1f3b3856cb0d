"""Twins of the shipped scenarios that only real connections can judge."""

import json
import subprocess
import sys

import pytest

from cluster.scenario import files, writer
from tests.proc.test_cli import LAUNCH
from tests.scenarios.twins import ABOUT_CONNECTIONS, twin

pytestmark = pytest.mark.proc


@pytest.mark.parametrize("name", ABOUT_CONNECTIONS)
def test_a_twin_that_misses_does_not_hold(name, tmp_path):
    (tmp_path / "twin.yaml").write_text(writer.dump(twin(files.load(name), "wrong_target")))
    command = [sys.executable, LAUNCH, "run", "twin.yaml", "--no-report", "-o", "json"]
    done = subprocess.run(command, cwd=tmp_path, text=True, capture_output=True, timeout=300)
    assert done.stdout, done.stderr
    verdict = json.loads(done.stdout)
    assert verdict["outcome"] != "holds"
    assert "nothing to hit" in next(c["summary"] for c in verdict["checks"] if c["check"] == "faults-hit")
