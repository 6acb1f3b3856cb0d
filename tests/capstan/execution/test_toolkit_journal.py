"""A run's folder has a journal in the format of Chaos Toolkit."""

import json
from pathlib import Path

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.recording import run_directory
from capstan.execution.runner import simulate
from capstan.scenario import files, writer
from capstan.scenario.reader import read

SCENARIO = """\
capstan: 1
title: A follower dies
cluster: {profile: fast, only: store}
workload: register
steadyState: [store has a leader]
timeline:
- {kill: follower:store, for: 1s}
- wait: 1s
- await: store is writable
duration: 2s
settle: 500ms
checks: [one-leader-per-term, faults-hit]
"""


def test_the_scenario_can_be_read_from_the_journal(tmp_path: Path) -> None:
    scenario = read(SCENARIO, "scenario.yaml", None, CHECKS)
    run = simulate(scenario, 1)
    run_directory.write_reports(run, evaluate(run, scenario.checks), tmp_path)
    again = files.load(tmp_path / run_directory.TOOLKIT, CHECKS)
    assert writer.dump(again) == writer.dump(scenario)


def test_the_journal_of_a_run(tmp_path: Path) -> None:
    scenario = read(SCENARIO, "scenario.yaml", None, CHECKS)
    run = simulate(scenario, 1)
    run_directory.write_reports(run, evaluate(run, scenario.checks), tmp_path)
    journal = json.loads((tmp_path / run_directory.TOOLKIT).read_text())
    assert (journal["status"], journal["deviated"]) == ("completed", False)
    assert journal["experiment"]["title"] == "A follower dies"
    assert [activity["name"] for activity in journal["experiment"]["method"]] == [
        "kill follower:store for 1s",
        "await store is writable",
    ]
    assert [activity["status"] for activity in journal["run"]] == ["succeeded", "succeeded"]
    assert [probe["activity"]["name"] for probe in journal["steady_states"]["before"]["probes"]] == [
        "store has a leader"
    ]
    assert {"one-leader-per-term", "faults-hit"} <= {
        probe["activity"]["name"] for probe in journal["steady_states"]["after"]["probes"]
    }
