"""The shipped scenarios that only real connections can judge hold, and their twins, whose faults miss, do not."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.scenario import files, writer
from capstan.scenario.semantics import minimum_duration
from tests.proc.harness import LAUNCH, Shell
from tests.scenarios.twins import ABOUT_CONNECTIONS, twin

pytestmark = pytest.mark.proc
ONLY_ON_PROCESSES = (*ABOUT_CONNECTIONS, "service-while-a-node-is-lost")


def test_no_scenario_for_real_processes_is_left_out():
    shipped = [path.stem for path in (Path(LAUNCH).parent / "scenarios").glob("*.yaml")]
    assert {name for name in shipped if "sim" not in files.load(name).worlds} == set(ONLY_ON_PROCESSES)


@pytest.mark.soak(
    name=[
        "late-policy",
        "zones-cut-prefer-close",
        "names-of-yesterday",
        "rollout-behind-ingress",
        "service-while-a-node-is-lost",
    ]
)
@pytest.mark.parametrize("name", ONLY_ON_PROCESSES)
def test_a_scenario_holds(name, tmp_path):
    Shell(tmp_path).run("run", name, "--no-report", "--out", "run")
    assert json.loads((tmp_path / "run" / "verdict.json").read_text())["outcome"] == "holds"


@pytest.mark.soak(name=["late-policy", "zones-cut-prefer-close", "names-of-yesterday", "rollout-behind-ingress"])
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
