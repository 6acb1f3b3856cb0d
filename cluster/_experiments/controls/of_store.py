"""The controls of the checks of Capstan's store."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from cluster._experiments.checkers.checker import Finding
from cluster._experiments.controls.control import Control
from cluster._experiments.history.run import Run
from cluster._experiments.scenario.model import CheckSpec, Scenario

CONTROLS: Mapping[str, Sequence[Control]] = {}
"""All the controls that each check may get, for the manual."""
NO_CONTROL: Mapping[str, str] = {}
"""For each check without a control, the end of the sentence "It has no control, because"."""


def controls(scenario: Scenario, check: CheckSpec, finding: Finding, run: Run) -> Sequence[Control]:
    return CONTROLS.get(check.check, ())
