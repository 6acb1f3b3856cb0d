"""What the control runs of an experiment have shown about each of its checks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

ControlOutcome = Literal["tested", "untested", "undecided", "uncontrolled"]


@dataclass(frozen=True, slots=True)
class ControlRun:
    """What one check has said in the run of one control. `folder` is relative to the experiment's folder."""

    control: str
    condition: str
    tests: str
    said: Literal["ok", "violated", "unknown"]
    summary: str
    seed: int
    folder: str


@dataclass(frozen=True, slots=True)
class ControlResult:
    """A check or an await is "tested" if it has failed on one of its controls, and "untested" if it has held on all.

    `reason` says why no control decides. It is then "uncontrolled", or "untested" if nothing else has failed."""

    check: str
    outcome: ControlOutcome
    runs: tuple[ControlRun, ...] = ()
    reason: str = ""


@dataclass(frozen=True, slots=True)
class UnusedMechanism:
    """A mechanism that a run's faults or checks suggest, and that had no work in it.

    Its words complete the sentence "This experiment does not test `name` (`reason`)"."""

    key: str
    name: str
    reason: str
