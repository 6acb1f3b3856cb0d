"""Chooses the controls of a claim."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from cluster._experiments.controls import of_applications, of_components, of_controllers, of_store
from cluster._experiments.controls.claims import Claim
from cluster._experiments.controls.control import AWAIT, Control
from cluster._experiments.history.run import Run
from cluster._experiments.scenario.model import Scenario, Variant
from cluster._experiments.scenario.variants import applied

TABLES = (of_store, of_controllers, of_components, of_applications)


def controls_of(claim: Claim, scenario: Scenario, run: Run) -> list[Control]:
    found = (control for table in TABLES for control in table.controls(scenario, claim.check, claim.finding, run))
    return list({control.key: control for control in found}.values())


def controllable(claims: Sequence[Claim], scenario: Scenario, run: Run) -> set[str]:
    """Returns the names of the claims that would get a control if the run gave their mechanisms work.

    There are none if the experiment may be about a program without switches, since they are then only bystanders."""
    has_switches = of_store.has_own_store(scenario, run) and of_controllers.has_own_controllers(scenario, run)
    if not has_switches and not run.members:
        return set()
    if run.meta.runtime and any(map(_is_of_users_program, claims)):
        return set()
    checks = {check for table in TABLES for check in table.CONTROLS}
    return {claim.name for claim in claims if claim.check.check in checks}


def _is_of_users_program(claim: Claim) -> bool:
    if claim.check.check == AWAIT:  # an operator answers in the fields of an object
        return bool(claim.check.options["step"].args["condition"].subject == "object")
    return claim.finding.about == "application"


def control_of_variant(variant: Variant) -> Control:
    name = variant.name
    return Control(f"variant-{name}", f"with the variant {name}", f"what {name} breaks", partial(applied, variant))


def why_none(claim: Claim, scenario: Scenario, run: Run) -> str:
    """Returns the end of the sentence "It had no control, because"."""
    name = claim.check.check
    if name in of_components.NO_OCCASION:
        return of_components.NO_OCCASION[name]
    if name in (AWAIT, "steady-state"):
        return "it needed no reaction that Capstan can switch off"
    if claim.finding.about == "application" and run.meta.runtime:
        advice = "" if scenario.controls else " (name a broken variant under `controls`)"
        return f"Capstan cannot switch off a part of your program{advice}"
    stated = (table.NO_CONTROL[name] for table in TABLES if name in table.NO_CONTROL)
    return next(stated, "in this run it relied on nothing that Capstan can switch off")
