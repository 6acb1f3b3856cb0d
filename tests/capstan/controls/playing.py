"""Plays a scenario and its controls in the simulator."""

import textwrap
from dataclasses import replace
from pathlib import Path

from capstan.checkers.registry import CHECKS, evaluate
from capstan.checkers.work.mechanisms import WORK
from capstan.controls import choice, judging
from capstan.controls.catalogue import CONTROLS
from capstan.controls.claims import claims
from capstan.execution.runner import simulate
from capstan.scenario import files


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
    """Returns {claim: {key of a control: "violated", "ok" or "unknown"}} for a scenario, which itself must hold.

    The controls of a claim end with the first on which it fails."""
    scenario = load(given)
    run, verdict = play(scenario, seed)
    assert verdict.outcome == "holds", verdict.reason
    played, found = {}, {}
    for claim in claims(scenario, run, verdict):
        found[claim.name] = {}
        for control in reversed(list(choice.of_claims([claim], run))):
            if "violated" in found[claim.name].values():
                break
            if control.key not in played:
                played[control.key] = play(control.apply(scenario), seed)
            found[claim.name][control.key] = claim.finding_in(*played[control.key]).outcome
    return found


def naming(given, *mechanisms):
    return replace(load(given), tests=mechanisms)


def with_controls(given, seed=0):
    """Returns the verdict that `run --control` gives."""
    scenario = load(given)
    run, verdict = play(scenario, seed)
    if verdict.outcome != "holds":
        return verdict

    def play_control(control, seed):
        return play(replace(control.apply(scenario), tests=()), seed)

    return judging.controlled(scenario, run, verdict, play_control)


def checks_of(*components):
    """Returns the checks that the controls of these components' mechanisms are meant for."""
    names = (name for name, work in WORK.items() if set(work.components) & set(components))
    return {check for name in names for check in CONTROLS[name].checks}
