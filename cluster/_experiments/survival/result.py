"""The answer to "does my application survive?", as values."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

from cluster._base.address_plan import LOOPBACK
from cluster._experiments.survival.causes.kind import Category
from cluster._experiments.survival.grounds import Assumption, Ground
from cluster._experiments.survival.harm import Harm


@dataclass(frozen=True, slots=True)
class Cell:
    """The worst that one fault did to one Service. Without a `harm`, the fault did not concern the Service, or else
    `problem` says why its run showed nothing. `ground` says how the harm is known, and `assumes` has the keys of the
    assumptions that could change it."""

    harm: Harm | None = None
    problem: str = ""
    ground: Ground | None = None
    assumes: tuple[str, ...] = ()

    @property
    def outcome(self) -> Literal["unharmed", "degraded", "down", "unknown", "not tried"]:
        """A harm that was seen counts even if another run of the same fault has failed."""
        if self.problem and not self.harm:
            return "unknown"
        return "not tried" if self.harm is None else self.harm.outcome


@dataclass(frozen=True, slots=True)
class Incident:
    """One harm to one Service when `moment`. `scenario` is the name of the file that repeats it. With `behind`,
    it showed only when these patches had mended other causes. `assumes` is as in `Cell`."""

    service: str
    fault: str
    moment: str
    harm: Harm
    scenario: str
    behind: tuple[str, ...] = ()
    assumes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Proof:
    """The fault was run again with the patch, and with the patches `beside` it. `helped` is None, and `problem` says
    why, if that run showed nothing. `gain` says what has ceased, where the harm's figures do not show that. `rest`
    names the causes of the harm that is left."""

    helped: bool | None
    before: Incident
    after: Harm | None = None
    scenario: str = ""
    beside: tuple[str, ...] = ()
    problem: str = ""
    gain: str = ""
    rest: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Finding:
    """One cause with its incidents, of which the first is the one that `proof` repeats. A cause that needs no fault
    has none. `is_flaw` says that its `category` is "flaw", and `is_fatal` that something may never work at all.

    The cause lies in `field` of `object`, at `place` in the user's files. `event` is what Kubernetes has said about
    it. `ground` says how it is known, and `assumes` has the keys of its assumptions. `patch` is the name of a file,
    which is safe only under the `condition`. `mend_ground` says how it is known that the mend helps."""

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
    category: Category = "flaw"
    ground: Ground = "simulated"
    assumes: tuple[str, ...] = ()
    mend_ground: Ground = "assumed"
    condition: str = ""
    cost: str = ""
    event: str = ""
    is_fatal: bool = False


@dataclass(frozen=True, slots=True)
class Survival:
    """It is true only if its `status` is 0. `table` has a cell for each fault and Service, `services` says how each was
    asked, and `untried` why a fault has no row. `assumed` is empty on real containers. The files that the findings
    name are in `folder`, and `on` is the running cluster that their scenarios are for.

    `assumptions` has those that cells and findings name. `workloads` and `files` have every one that was given, each
    with why it was left out, or with "" if it was tried. The Services `left_down` can go down even with all
    patches."""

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
    assumptions: Mapping[str, Assumption] = field(default_factory=dict, repr=False)
    workloads: Mapping[str, str] = field(default_factory=dict, repr=False)
    left_down: tuple[str, ...] = field(default=(), repr=False)
    files: Mapping[str, str] = field(default_factory=dict, repr=False)

    @property
    def assumes(self) -> set[str]:
        """The keys of all assumptions on which some part of the answer rests."""
        parts: list[Cell | Finding | Incident] = [cell for row in self.table.values() for cell in row.values()]
        for finding in self.findings:
            parts += [finding, *finding.incidents]
        return {key for part in parts for key in part.assumes}

    @property
    def flaws(self) -> list[Finding]:
        return [finding for finding in self.findings if finding.is_flaw]

    @property
    def outcome(self) -> Literal["unharmed", "degraded", "down", "unknown"]:
        cells = [cell for row in self.table.values() for cell in row.values()]
        if any(cell.outcome == "down" for cell in cells):
            return "down"
        is_harmed = any(cell.harm for cell in cells)
        is_open = any(cell.problem for cell in cells) or all(cell.harm is None for cell in cells)
        is_open = is_open or any(finding.is_fatal for finding in self.findings)
        if is_open and not (is_harmed and self.strict):
            return "unknown"
        return "degraded" if is_harmed or self.findings else "unharmed"

    @property
    def status(self) -> int:
        """The exit status of the command."""
        return {"unharmed": 0, "degraded": int(self.strict), "down": 1, "unknown": 2}[self.outcome]

    def __bool__(self) -> bool:
        return self.status == 0
