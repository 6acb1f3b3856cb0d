"""Plays a scenario and its controls in the simulator."""

import textwrap
from pathlib import Path

from cluster._experiments.checkers.registry import CHECKS, evaluate
from cluster._experiments.controls.choice import controls_of
from cluster._experiments.controls.claims import claims
from cluster._experiments.execution.runner import simulate
from cluster._experiments.scenario import files


def load(given):
    """Takes a scenario, its text, or the name of a shipped one."""
    if not isinstance(given, str):
        return given
    if "\n" in given:
        return files.parse(textwrap.dedent(given), "scenario", Path.cwd(), CHECKS)
    return files.load(given, CHECKS)


def play(scenario, seed):
    run = simulate(scenario, seed)
    return run, evaluate(run, scenario.checks)


def outcomes(given, seed=0):
    """Returns {claim: {key of a control: "violated", "ok" or "unknown"}} for a scenario, which itself must hold."""
    scenario = load(given)
    run, verdict = play(scenario, seed)
    assert verdict.outcome == "holds", verdict.reason
    played, found = {}, {}
    for claim in claims(scenario, run, verdict):
        found[claim.name] = {}
        for control in controls_of(claim, scenario, run):
            if control.key not in played:
                played[control.key] = play(control.apply(scenario), seed)
            found[claim.name][control.key] = claim.finding_in(*played[control.key]).outcome
    return found
