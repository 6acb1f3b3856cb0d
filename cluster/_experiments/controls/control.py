"""What a control is."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace

from cluster._experiments.scenario.model import Scenario

AWAIT = "await"
"""The name of the check that stands for an `await` of the timeline. Its option "step" is that entry."""


@dataclass(frozen=True, slots=True)
class Control:
    """Its words complete the sentence "It fails `condition`, so this experiment tests `tests`".

    Controls with the same `key` share one run, whose folder has that name. `apply` keeps the checks and the awaits."""

    key: str
    condition: str
    tests: str
    apply: Callable[[Scenario], Scenario] = field(compare=False)
    decides: bool = True
    """Otherwise the experiment may rightly be about something else, and keeps its verdict if another control fails."""

    def folder(self, seed: int) -> str:
        """Returns where its run is recorded, relative to the experiment's folder."""
        return f"controls/{self.key}-{seed}"


def switching_off(mechanism: str, condition: str, tests: str) -> Control:
    """Returns the control that disables one of `scenario.mechanisms.MECHANISMS`."""
    return Control(mechanism, condition, tests, lambda s: replace(s, disabled=(*s.disabled, mechanism)))
