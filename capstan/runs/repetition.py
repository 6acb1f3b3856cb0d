"""Reads the scenario of a recorded simulated run, so that its seed can repeat it."""

from dataclasses import replace
from pathlib import Path

from capstan.execution.recording import recorded_files
from capstan.history.run import Run
from capstan.scenario.model import Scenario
from capstan.scenario.workloads.own_programs import rules_of
from cluster.base import compiled
from cluster.base.errors import UsageError
from cluster.config.spec import labs_in


def scenario_to_repeat(place: Path, before: Run) -> Scenario:
    """Raises UsageError if the run that is recorded in `place` cannot be repeated."""
    if before.meta.world != "sim":
        text = f"a run with real processes ({before.meta.world}) cannot be repeated exactly"
        raise UsageError(text, place=str(place), remedy=before.meta.replay or "run it again")
    if not before.meta.digest:
        raise UsageError("this run did not come to its end, so there is nothing to compare with", place=str(place))
    scenario = recorded_files.scenario_in(place, before.scenario)
    # The folder may be a stranger's, so none of the programs that its scenario names is run.
    if any(each.generator for each in scenario.workloads):
        remedy = "if you trust that program, run the scenario again with the same seed"
        raise UsageError("this run's operations came from a generator", place=str(place), remedy=remedy)
    if scenario.shape.add or rules_of(scenario):
        remedy = f"if you trust their code, run the scenario again: {before.meta.replay or 'with the same seed'}"
        raise UsageError(
            f"this run had {'hosts' if scenario.shape.add else 'rules'} of its own", place=str(place), remedy=remedy
        )
    scenario = replace(scenario, checks=tuple(each for each in scenario.checks if each.check != "own"))
    plain_for_labs(scenario)
    return replace(scenario, timer_phases=before.meta.timer_phases)


def plain_for_labs(scenario: Scenario) -> None:
    """Starts the command again on plain cores if it runs a solution, which the grader gives plain ones too."""
    if labs_in(scenario.shape.replace):
        compiled.require_plain()
