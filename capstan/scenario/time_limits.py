"""Gives the waits that state no time limit one that suits the cluster's profile.

A minute is enough for everything under `fast`. Under `kubernetes` it would blame a correct cluster: the pods of a lost
node are replaced after 6 minutes, a disk is taken from it after 6 more, and a crashing container waits for up to 5."""

from dataclasses import replace

from capstan.scenario.model import Scenario, SteadyState, Step

_REACTION = 900.0
"""Seconds in which Kubernetes has reacted to any single fault."""
_START = 180.0
"""Before the timeline no node is lost, but a pod that waits for another may crash four times."""
_UNSTATED_STEP, _UNSTATED_STEADY = Step("", ""), SteadyState()


def with_time_limits(scenario: Scenario, profile: str) -> Scenario:
    """Returns the scenario as it runs in a cluster with this profile."""
    if profile == "fast":
        return scenario
    return replace(
        scenario, steady=_steady(scenario.steady), warm_up=_steps(scenario.warm_up), timeline=_steps(scenario.timeline)
    )


def _steady(steady: SteadyState) -> SteadyState:
    if "within" not in steady.stated and steady.within == _UNSTATED_STEADY.within:
        steady = replace(steady, within=_START)
    if "after" not in steady.stated and steady.after == _UNSTATED_STEADY.after:
        steady = replace(steady, after=_REACTION)
    return steady


def _steps(steps: tuple[Step, ...]) -> tuple[Step, ...]:
    return tuple(replace(step, within=_limit(step), steps=_steps(step.steps)) for step in steps)


def _limit(step: Step) -> float:
    waits = step.action == "await" or step.when is not None or step.until is not None
    if not waits or step.states_within or step.within != _UNSTATED_STEP.within:
        return step.within
    return _REACTION
