"""Changes a scenario into that of a control."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from itertools import takewhile

from capstan.checkers.object_checks import Object
from capstan.checkers.options import resolve
from capstan.checkers.registry import CHECKS
from capstan.history.run import InjectedFault
from capstan.scenario.model import Scenario, Step

_MOST_STATES = 20
"""The crash states that a control tries. One of the first loses a write, and each costs a start of the program."""


def without(mechanism: str, scenario: Scenario) -> Scenario:
    """Switches it off after the awaits with which the timeline begins, since those only wait for the set-up."""
    first = tuple(takewhile(_awaits_set_up, scenario.timeline))
    scenario = replace(scenario, warm_up=(*scenario.warm_up, *first), timeline=scenario.timeline[len(first) :])
    return replace(scenario, disabled=(*scenario.disabled, mechanism))


def _awaits_set_up(step: Step) -> bool:
    return step.action == "await" and step.at is None and step.args["condition"].subject != "operations"


def _changed(steps: Sequence[Step], change: Callable[[Step], Step]) -> tuple[Step, ...]:
    return tuple(change(replace(step, steps=_changed(step.steps, change))) for step in steps)


def without_volume_syncs(scenario: Scenario) -> Scenario:
    def shortened(step: Step) -> Step:
        if not step.args.get("record"):
            return step
        return replace(step, args={**step.args, "states": min(step.args.get("states") or _MOST_STATES, _MOST_STATES)})

    return without("volume-syncs", replace(scenario, timeline=_changed(scenario.timeline, shortened)))


def without_volumes(faults: Collection[InjectedFault], scenario: Scenario) -> Scenario:
    """Lets these faults wipe the volumes of the pods that they end."""
    entries = {(fault.place, fault.action) for fault in faults}

    def wiping(step: Step) -> Step:
        return replace(step, args={**step.args, "disk": "wipe"}) if (step.place, step.action) in entries else step

    return replace(scenario, timeline=_changed(scenario.timeline, wiping))


def without_execution(scenario: Scenario) -> Scenario:
    """Lets the run last longer too, since `clusters-converge` is red only when a difference has outlasted `within`."""
    within = 0.0
    for spec in scenario.checks:
        if spec.check == "clusters-converge":
            options = resolve(CHECKS[spec.check].options, spec.options, spec.place, scenario.shape)
            within = max(within, options["within"])
    return without("work-execution", replace(scenario, settle=scenario.settle + 2 * within))


def failing_over_at_once(scenario: Scenario) -> Scenario:
    objects = tuple(map(_without_patience, scenario.shape.objects))
    return replace(scenario, shape=replace(scenario.shape, failover=True, objects=objects))


def _without_patience(obj: Object) -> Object:
    if obj["kind"] not in ("PropagationPolicy", "ClusterPropagationPolicy"):
        return obj
    spec = {name: value for name, value in obj["spec"].items() if name != "failover"}
    placement = spec.get("placement") or {}
    kept = [each for each in placement.get("clusterTolerations") or () if each.get("effect") == "NoSchedule"]
    return {**obj, "spec": {**spec, "placement": {**placement, "clusterTolerations": kept}}}
