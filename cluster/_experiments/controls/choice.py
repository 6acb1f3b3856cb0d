"""Chooses the controls of a claim."""

from __future__ import annotations

from cluster._experiments.controls import of_applications, of_components, of_controllers, of_store
from cluster._experiments.controls.claims import Claim
from cluster._experiments.controls.control import Control
from cluster._experiments.history.run import Run
from cluster._experiments.scenario.model import Scenario

TABLES = (of_store, of_controllers, of_components, of_applications)


def controls_of(claim: Claim, scenario: Scenario, run: Run) -> list[Control]:
    found = (control for table in TABLES for control in table.controls(scenario, claim.check, claim.finding, run))
    return list({control.key: control for control in found}.values())
