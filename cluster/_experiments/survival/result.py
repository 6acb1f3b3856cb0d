"""The answer to "does my application survive?", as values."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

from cluster._base.address_plan import LOOPBACK
from cluster._experiments.survival.harm import Harm


@dataclass(frozen=True, slots=True)
class Cell:
    """The worst that one fault did to one Service. Without a `harm`, the fault did not concern the Service, or else
    `problem` says why its run showed nothing."""

    harm: Harm | None = None
    problem: str = ""

    @property
    def outcome(self) -> Literal["unharmed", "degraded", "down", "unknown", "not tried"]:
        """A harm that was seen counts even if another run of the same fault has failed."""
        if self.problem and not self.harm:
            return "unknown"
        return "not tried" if self.harm is None else self.harm.outcome


@dataclass(frozen=True, slots=True)
class Incident:
    """One harm to one Service when `moment`. `scenario` is the name of the file that repeats it. With `behind`,
    it showed only when these patches had mended other causes."""

    service: str
    fault: str
    moment: str
    harm: Harm
    scenario: str
    behind: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Proof:
    """The fault was run again with the patch, and with the patches `beside` it. `helped` is None, and `problem` says
    why, if that run showed nothing. `gain` says what has ceased, where the harm's figures do not show that."""

    helped: bool | None
    before: Incident
    after: Harm | None = None
    scenario: str = ""
    beside: tuple[str, ...] = ()
    problem: str = ""
    gain: str = ""


@dataclass(frozen=True, slots=True)
class Finding:
    """One cause with its incidents, the worst first. Without `is_flaw`, no manifest can prevent them.

    A flaw lies in `field` of `object`, at `place` in the user's files. `patch` is the name of a file."""

    cause: str
    is_flaw: bool
    sentence: str
    advice: str
    incidents: tuple[Incident, ...]
    workload: str = ""
    object: str = ""
    field: str = ""
    place: str = ""
    patch: str = ""
    proof: Proof | None = None


@dataclass(frozen=True, slots=True)
class Survival:
    """It is true only if its `status` is 0. `table` has a cell for each fault and Service, `services` says how each was
    asked, and `untried` why a fault has no row. `assumed` is empty on real containers. The files that the findings
    name are in `folder`, and `on` is the running cluster that their scenarios are for."""

    world: str
    within: float
    strict: bool
    services: Mapping[str, str]
    table: Mapping[str, Mapping[str, Cell]] = field(repr=False)
    findings: tuple[Finding, ...] = field(repr=False)
    untried: Mapping[str, str] = field(repr=False)
    notes: tuple[str, ...] = field(repr=False)
    assumed: str = field(default="", repr=False)
    runs: int = 0
    folder: Path = Path()
    on: str = ""
    pod_network: str = LOOPBACK

    @property
    def flaws(self) -> list[Finding]:
        return [each for each in self.findings if each.is_flaw]

    @property
    def outcome(self) -> Literal["unharmed", "degraded", "down", "unknown"]:
        cells = [cell for row in self.table.values() for cell in row.values()]
        if any(cell.outcome == "down" for cell in cells):
            return "down"
        is_harmed = any(cell.harm for cell in cells)
        is_open = any(cell.problem for cell in cells) or all(cell.harm is None for cell in cells)
        if is_open and not (is_harmed and self.strict):
            return "unknown"
        return "degraded" if is_harmed else "unharmed"

    @property
    def status(self) -> int:
        """The exit status of the command."""
        return {"unharmed": 0, "degraded": int(self.strict), "down": 1, "unknown": 2}[self.outcome]

    def __bool__(self) -> bool:
        return self.status == 0
