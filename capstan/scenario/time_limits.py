"""Gives the waits that state no time limit one that suits the cluster's profile.

A minute is enough for everything under `fast`. Under `kubernetes` it would blame a correct cluster: the pods of a lost
node are replaced after 6 minutes, a disk is taken from it after 6 more, and a crashing container waits for up to 5."""

from dataclasses import replace

from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Scenario, SteadyState, Step
from capstan.scenario.semantics import minimum_duration, walk_steps
from cluster.config import timers

_REACTION = 900.0
"""Seconds in which Kubernetes has reacted to any single fault."""
_START = 180.0
"""Before the timeline no node is lost, but a pod that waits for another may crash four times."""
_EVICTION = 300.0
"""A drain waits for grace periods, and for the replacements that a budget demands."""
_REPLACEMENT = 30.0
"""Seconds in which the replacement of an evicted pod usually becomes ready."""
_UNSTATED_STEP, _UNSTATED_STEADY = Step("", ""), SteadyState()


def with_time_limits(scenario: Scenario, profile: str) -> Scenario:
    """Returns the scenario as it runs in a cluster with this profile."""
    if profile == "fast":
        return scenario
    if awaits_failover(scenario):
        seconds = minimum_duration(scenario.timeline) + _failover_seconds(scenario, profile)
        scenario = replace(scenario, seconds=max(scenario.seconds, seconds))
    return replace(
        scenario, steady=_steady(scenario.steady), warm_up=_steps(scenario.warm_up), timeline=_steps(scenario.timeline)
    )


def awaits_failover(scenario: Scenario) -> bool:
    """Returns whether the file asks about a failover, and leaves open for how long its faults last."""
    if scenario.states_duration or scenario.nemesis is not None:
        return False
    steps = list(walk_steps(scenario.timeline))
    if any(step.action in ("heal", "await") for step in steps):
        return False
    has_open_fault = any(ACTIONS[step.action].reversible and not step.lasting and not step.until for step in steps)
    return has_open_fault and any(check.check == "failover" for check in scenario.checks)


def _failover_seconds(scenario: Scenario, profile: str) -> float:
    timing, needed = timers.timing_for(profile, scenario.shape.timers), 0.0
    for check in scenario.checks:
        if check.check != "failover":
            continue
        if check.options.get("workload"):
            delay, margin = timers.NODE_EVICTED, _REPLACEMENT
        elif check.options.get("role", "store") == "store":
            delay, margin = timers.STORE_ELECTED, 0.0
        else:
            delay, margin = timers.LEADER_REPLACED, timing.leader_retry
        needed = max(needed, margin + sum(count * timers.value_of(timing, name) for name, count in delay.items()))
    return needed


def _steady(steady: SteadyState) -> SteadyState:
    if "within" not in steady.stated and steady.within == _UNSTATED_STEADY.within:
        steady = replace(steady, within=_START)
    if "after" not in steady.stated and steady.after == _UNSTATED_STEADY.after:
        steady = replace(steady, after=_REACTION)
    return steady


def _steps(steps: tuple[Step, ...]) -> tuple[Step, ...]:
    return tuple(
        replace(step, within=_limit(step), time_limit=_eviction_limit(step), steps=_steps(step.steps)) for step in steps
    )


def _eviction_limit(step: Step) -> float | None:
    if step.action in ("drain", "evict") and step.time_limit is None and not step.lasting:
        return _EVICTION
    return step.time_limit


def _limit(step: Step) -> float:
    waits = step.action == "await" or step.when is not None or step.until is not None
    if not waits or step.states_within or step.within != _UNSTATED_STEP.within:
        return step.within
    return _REACTION
