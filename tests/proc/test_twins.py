"""Twins of the shipped scenarios that only real connections can judge."""

import json
from dataclasses import replace

import pytest

from cluster.scenario import files, writer
from cluster.scenario.semantics import minimum_duration
from tests.proc.harness import Shell
from tests.scenarios.twins import ABOUT_CONNECTIONS, twin

pytestmark = pytest.mark.proc


@pytest.mark.parametrize("name", ABOUT_CONNECTIONS)
def test_a_twin_that_misses_does_not_hold(name, tmp_path):
    scenario = twin(files.load(name), "wrong_target")
    shortest = replace(scenario, seconds=minimum_duration(scenario.timeline), settle=0.1)
    (tmp_path / "twin.yaml").write_text(writer.dump(shortest))
    done = Shell(tmp_path).attempt("run", "twin.yaml", "--no-report", "-o", "json")
    assert done.out, done.error
    verdict = json.loads(done.out)
    assert verdict["outcome"] != "holds"
    assert "nothing to hit" in next(c["summary"] for c in verdict["checks"] if c["check"] == "faults-hit")
