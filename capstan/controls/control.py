"""What a control is."""

from collections.abc import Callable
from dataclasses import dataclass, field

from capstan.scenario.model import Scenario

AWAIT = "await"
"""The name of the check that stands for an `await` of the timeline. Its option "step" is that entry."""


@dataclass(frozen=True, slots=True)
class Control:
    """Its words complete the sentence "It fails `condition`, so this experiment tests `tests`".

    Its run's folder is named after its `key`. `apply` keeps the checks and the awaits, and `checks` names those that it
    is meant to turn red."""

    key: str
    condition: str
    tests: str
    apply: Callable[[Scenario], Scenario] = field(compare=False)
    checks: tuple[str, ...] = ()
    is_variant: bool = False
    """A user's variant is broken from the start, so its failures count at any time."""

    def folder(self, seed: int) -> str:
        """Returns where its run is recorded, relative to the experiment's folder."""
        return f"controls/{self.key}-{seed}"
