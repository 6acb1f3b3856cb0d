"""A run's strikes as a timeline that leaves nothing to chance: concrete times and targets instead of random ones.

What a shrinker then takes away, it takes from here.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from capstan.history.run import InjectedFault, Run
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Scenario, Step, Target, TargetTerm
from cluster.config.cluster_names import HUB, seen_from
from cluster.faults.rules import POD

KEPT = ("objects", "control")
"""Groups of actions that are no faults: they stay as they are written, with what waits for them."""
DRAWN = "shape"


def pin_timeline(scenario: Scenario, run: Run) -> Scenario | None:
    """The same scenario with every fault at its time and on its targets.

    None if an entry cannot be written that way: it waits for a condition, or changes objects (the strikes do not have
    its time), or it has a shape whose rules are no partition of groups."""
    if any(not _plain(step) for step in scenario.timeline):
        return None
    began = run.meta.phases.get("timeline", (0.0, 0.0))[0]
    originals = {step.place: step for step in _all(scenario.timeline)}
    steps = []
    for strike in run.strikes:
        if strike.error:
            continue
        step = _step(strike, originals.get(strike.place), began)
        if step is None:
            return None
        steps.append(step)
    return replace(scenario, timeline=tuple(sorted(steps, key=lambda s: s.at or 0.0)), seed=run.meta.seed)


def _plain(step: Step) -> bool:
    if step.action in ("wait", "say"):
        return True
    if step.action in ("parallel", "sequence"):
        return all(_plain(inner) for inner in step.steps)
    return ACTIONS[step.action].group not in KEPT and step.when is None and step.until is None


def _all(steps: Sequence[Step]) -> Iterable[Step]:
    for step in steps:
        yield step
        yield from _all(step.steps)


def _step(strike: InjectedFault, original: Step | None, began: float) -> Step | None:
    if original is None:
        return None
    args, rename = dict(original.args), partial(seen_from, original.cluster or HUB)
    groups = tuple(tuple(map(rename, group)) for group in strike.groups)
    strike = replace(strike, targets=tuple(map(rename, strike.targets)), groups=groups)
    for name, field in ACTIONS[original.action].fields.items():
        if field.type in ("targets", "target") and name in args and args[name]:
            found = _resolved(strike, name, args)
            if found is None:
                return None
            args[name] = found
    if original.action == "partition":
        if args.get(DRAWN) in ("majorities-ring", "bridge"):
            return None
        args = {
            **args,
            "between": tuple(tuple(target_by_name(n) for n in group) for group in strike.groups),
            DRAWN: "",
            "of": (),
        }
    lasting = (strike.until - strike.since) if strike.until is not None and original.lasting else original.lasting
    return Step(
        original.place,
        original.action,
        args,
        original.name,
        at=round(strike.since - began, 6),
        lasting=round(lasting, 6),
        cluster=original.cluster,
        may_miss=strike.may_miss,
    )


def _resolved(strike: InjectedFault, name: str, args: dict[str, Any]) -> tuple[Target, ...] | None:
    """The targets that the field meant. A rule between `from` and `to` has both in `targets`, in that order: it is
    known which is which only if one of them means all hosts, or both are names already."""
    others = [key for key in ("from", "to") if key in args and args[key] and key != name]
    if name in ("from", "to") and others:
        given: tuple[Target, ...] = args[name]
        return given if all(atom.role == "name" for target in given for atom in target.included) else None
    return tuple(target_by_name(target) for target in strike.targets)


def target_by_name(name: str) -> Target:
    """Returns the target that names this host, machine or pod."""
    if name.startswith(POD):
        return Target(f"pod:{name.removeprefix(POD)}", (TargetTerm("pod", name.removeprefix(POD)),))
    return Target(name, (TargetTerm("name", name),))
