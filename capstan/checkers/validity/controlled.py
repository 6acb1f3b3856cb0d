"""What the control runs of an experiment have shown about each of its checks."""

from dataclasses import dataclass
from typing import Literal

ControlOutcome = Literal["tested", "untested", "undecided", "uncontrolled"]


@dataclass(frozen=True, slots=True)
class ControlRun:
    """What one check has said in the run of one control. `folder` is relative to the experiment's folder.

    `tests` is empty if the check was not bound to fail there, and did not."""

    control: str
    condition: str
    tests: str
    said: Literal["ok", "violated", "unknown"]
    summary: str
    seed: int
    folder: str


@dataclass(frozen=True, slots=True)
class ControlResult:
    """A check or an await is "tested" if it has failed on a control. It is "untested" if it has held on one that the
    scenario names, "undecided" if it was unknown there, and otherwise "uncontrolled", for this `reason`."""

    check: str
    outcome: ControlOutcome
    runs: tuple[ControlRun, ...] = ()
    reason: str = ""
