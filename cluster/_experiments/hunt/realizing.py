"""Turns a plan into an ordinary scenario with a fixed timeline."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import yaml

from cluster._base.errors import UsageError
from cluster._experiments.checkers.registry import CHECKS
from cluster._experiments.hunt.catalogue import Catalogue, Entry, Scope, Stage
from cluster._experiments.hunt.drawing import (
    SAMPLES,
    catalogue_of,
    draw,
    draw_in_theme,
    end_of,
    entries_of,
    place_of,
    stage_of,
)
from cluster._experiments.hunt.plan import Plan
from cluster._experiments.scenario import reader
from cluster._experiments.scenario.model import Scenario
from cluster._experiments.scenario.semantics import minimum_duration


class _Dumper(getattr(yaml, "CSafeDumper", yaml.SafeDumper)):  # type: ignore[misc]
    def ignore_aliases(self, data: Any) -> bool:
        return True


def plan_of(scenario: Scenario, seed: int, world: str = "sim") -> Plan:
    """Returns the plan that a seed names. Every command that takes a seed comes through here."""
    return draw(scenario, seed, world)


def for_seed(scenario: Scenario, seed: int, world: str = "sim") -> Scenario:
    """Returns the scenario that a seed plays, whose own `seed` is that of the world. Without `nemesis` nothing else
    changes."""
    if scenario.nemesis is None:
        return replace(scenario, seed=seed)
    return realize(scenario, plan_of(scenario, seed, world))


def realize(scenario: Scenario, plan: Plan) -> Scenario:
    """Returns the scenario without `nemesis` that carries out the plan. Its `text` is its file.

    Raises UsageError if what the file states does not go together with what was drawn."""
    document = document_of(scenario, plan)
    text = yaml.dump(document, Dumper=_Dumper, sort_keys=False, default_flow_style=None, allow_unicode=True, width=160)
    folder = next((each.client.folder for each in scenario.workloads if each.client), scenario.folder)
    try:
        fixed = reader.read(text, f"<plan of seed {plan.seed}>", folder or None, CHECKS)
    except UsageError as error:
        first = error.problems[0] if isinstance(error, reader.FileError) else error
        text = f"with the plan of seed {plan.seed}: {first.args[0]}"
        raise UsageError(text, place=place_of(scenario), remedy=first.remedy) from None
    return replace(fixed, own_images=scenario.own_images)


def document_of(scenario: Scenario, plan: Plan) -> dict[str, Any]:
    """Returns the realized scenario as plain data."""
    catalogue, stage = catalogue_of(scenario), stage_of(scenario, plan)
    moves = [move for lane in plan.lanes for move in lane]
    first = entries_of(catalogue, stage, plan.first) if plan.first else []
    drawn = sorted((each for move in moves for each in entries_of(catalogue, stage, move)), key=lambda each: each["at"])
    ends = [plan.start + stage.seconds("nemesis.for"), *(end_of(catalogue, stage, move) for move in moves)]
    end = round(max([*ends, minimum_duration(scenario.timeline)]), 3)

    opening = [{**each, "at": plan.start} if plan.start else each for each in stage.get("opening", ())]
    timeline = [*_side_by_side(first), *opening, *_side_by_side(drawn)]
    if own := stage.get("timeline"):
        timeline = [{"parallel": [{"sequence": each} for each in (own, timeline) if each]}]
    if stage.has("closing"):
        timeline += [{"heal": None, "at": end}, *stage["closing"]]
    document = stage.document()
    duration = max(end, stage.seconds("duration") if stage.has("duration") else 0.0)
    checks = _checks(catalogue, stage, [*first, *drawn])
    head = {name: document.pop(name) for name in ("capstan", "name")}
    head |= {"title": f"{document.pop('title')} (theme {plan.theme})", "seed": plan.seed}
    for name in ("seed", "timeline", "duration", "checks"):
        document.pop(name, None)
    return head | document | {"timeline": timeline, "duration": duration, "checks": checks}


def validate(scenario: Scenario, world: str = "sim") -> None:
    """Raises UsageError if the scenario's `nemesis` names what does not exist or cannot happen in its cluster."""
    if scenario.nemesis is None:
        return
    for_seed(scenario, scenario.seed, world)
    for theme in scenario.nemesis.fields.get("themes", ()):
        if not any(draw_in_theme(scenario, theme, seed, world) for seed in range(SAMPLES)):
            text = f"nemesis.themes: no fault of {theme} is possible here"
            remedy = "leave it out, or give the cluster what its faults strike (`hunt --list`)"
            raise UsageError(text, place=place_of(scenario, "themes"), remedy=remedy)


def scope_of(scenario: Scenario) -> Scope:
    """Returns what a hunt leaves out of the scenario's own objects, and the checks that some run has to have."""
    return catalogue_of(scenario).scope(Stage(scenario, "sim"))


def _side_by_side(entries: Sequence[Entry]) -> list[Entry]:
    """Returns one entry for all, in which a slow action does not hold up the others."""
    return [{"parallel": list(entries), "mayMiss": True}] if entries else []


def _checks(catalogue: Catalogue, stage: Stage, entries: Sequence[Entry]) -> list[str | Entry]:
    own = list(stage.get("checks", ()))
    if not stage.adds_checks():
        return own
    stated = set(map(_name, own))
    return [*own, *(check for check in catalogue.checks(stage, entries) if _name(check) not in stated)]


def _name(check: str | Entry) -> str:
    return check if isinstance(check, str) else next(iter(check))
