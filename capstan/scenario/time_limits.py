"""Gives the waits that state no time limit one that suits the cluster's profile.

A minute is enough for everything under `fast`. Under `kubernetes` it would blame a correct cluster: the pods of a lost
node are replaced after 6 minutes, a disk is taken from it after 6 more, and a crashing container waits for up to 5."""

from dataclasses import replace

from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import CheckSpec, Scenario, SteadyState, Step
from capstan.scenario.semantics import minimum_duration, walk_steps
from cluster.base.units import parse_duration
from cluster.config import timers

_REACTION = 900.0
"""Seconds in which Kubernetes has reacted to any single fault."""
_START = 180.0
"""Before the timeline no node is lost, but a pod that waits for another may crash four times."""
_EVICTION = 300.0
"""A drain waits for grace periods, and for the replacements that a budget demands."""
_REPLACEMENT = 30.0
"""Seconds in which the replacement of an evicted pod usually becomes ready."""
OUTLASTED = {
    "availability": ("within",),
    "staleness": ("atMost",),
    "failover": ("within",),
    "elections": ("leaderless", "longest"),
    "daemonset-coverage": ("within",),
}
"""The limits that a run keeps for certain if its faults are shorter."""
DEFAULT_LIMITS = {"daemonset-coverage": 15.0}
"""The checks among these that have such a limit even if the scenario states none."""
_AFTER = {
    "failover": "role",
    "elections": "role",
    "one-leader-per-term": "store",
    "leader-completeness": "store",
    "one-holder-per-lease": "lease",
    "one-running-pod-per-identity": "node",
    "one-writer-per-volume": "node",
}
"""The checks that need a successor, with what must be lost for that. A "role" is named by the check's options."""
_OVERRUN = 2.0
"""Seconds by which a fault outlasts a limit, so that a client has asked meanwhile."""
_UNSTATED_STEP, _UNSTATED_STEADY = Step("", ""), SteadyState()


def with_time_limits(scenario: Scenario, profile: str) -> Scenario:
    """Returns the scenario as it runs in a cluster with this profile."""
    if awaits_reaction(scenario):
        needed = max(_seconds_needed(check, scenario, profile) for check in scenario.checks)
        scenario = replace(scenario, seconds=max(scenario.seconds, minimum_duration(scenario.timeline) + needed))
    if profile == "fast":
        return scenario
    return replace(
        scenario, steady=_steady(scenario.steady), warm_up=_steps(scenario.warm_up), timeline=_steps(scenario.timeline)
    )


def awaits_reaction(scenario: Scenario) -> bool:
    """Returns whether the file asks about a reaction, and leaves open for how long its faults last."""
    if scenario.states_duration or scenario.nemesis is not None:
        return False
    steps = list(walk_steps(scenario.timeline))
    if any(step.action in ("heal", "await") for step in steps):
        return False
    has_open_fault = any(ACTIONS[step.action].reversible and not step.lasting and not step.until for step in steps)
    return has_open_fault and any(each.check in (*OUTLASTED, *_AFTER) for each in scenario.checks)


def _seconds_needed(check: CheckSpec, scenario: Scenario, profile: str) -> float:
    """Returns for how long a fault has to last until this check could fail."""
    stated = (check.options.get(name, DEFAULT_LIMITS.get(check.check)) for name in OUTLASTED.get(check.check, ()))
    limit = max((parse_duration(each) + _OVERRUN for each in stated if each is not None), default=0.0)
    lost = _AFTER.get(check.check)
    if lost is None or profile == "fast":
        return limit
    if lost == "role":
        lost = "store" if check.options.get("role", "store") == "store" else "lease"
    timing = timers.timing_for(profile, scenario.shape.timers)
    if lost == "node" or check.options.get("workload"):
        delay, margin = timers.NODE_EVICTED, _REPLACEMENT
    elif lost == "store":
        delay, margin = timers.STORE_ELECTED, 0.0
    else:
        delay, margin = timers.LEADER_REPLACED, timing.leader_retry
    return max(limit, margin + sum(count * timers.value_of(timing, name) for name, count in delay.items()))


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
