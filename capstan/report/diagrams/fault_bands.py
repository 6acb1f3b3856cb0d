"""The faults of a run as bands over diagrams and plots: when each was in force, and whether it took effect."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from capstan.history.fault_table import NATURES, UNKNOWN
from capstan.history.run import InjectedFault, Run

FAMILIES: Mapping[str, tuple[str, ...]] = {
    family: tuple(action for action, nature in NATURES.items() if nature.family == family)
    for family in dict.fromkeys(nature.family for nature in NATURES.values())
    if family != UNKNOWN.family
}
"""Actions by family; each family has a colour (assets/page.css). All other actions are in the family "other"."""


@dataclass(frozen=True, slots=True)
class Band:
    """One fault from `since` to `until`, in seconds. `open`: it lasted to the end of the run. `hit`, `passed`: messages
    or requests that it affected and let through, on all links together."""

    strike: InjectedFault
    family: str
    since: float
    until: float
    open: bool
    hit: int
    passed: int

    @property
    def divides(self) -> bool:
        """Whether it has cut sides off from each other."""
        return bool(self.strike.groups) and not self.strike.error

    @property
    def sides(self) -> list[list[str]]:
        """The targets in groups. A pod that is cut off from all pods of its kind stands only on its own side."""
        groups = self.strike.groups or (self.strike.targets,)
        alone = {group[0] for group in groups if len(group) == 1}
        return [[name for name in group if name not in alone] or list(group) for group in groups]

    @property
    def sentence(self) -> str:
        """Whether the fault took effect, with the counts."""
        strike = self.strike
        if strike.error:
            return f"could not be injected: {strike.error}"
        if strike.effect:
            return f"{strike.proof}: {strike.effect}"
        counted = f"{self.hit} hit, {self.passed} let through"
        if strike.proof == "confirmed":
            return f"confirmed: {counted}" if self.hit or self.passed else "confirmed"
        if strike.proof == "not confirmed":
            return f"not confirmed: {counted}"
        return "nothing to hit: there was no message, request or process that it applies to"

    def data(self) -> dict[str, Any]:
        strike = self.strike
        return {
            "id": strike.id,
            "name": strike.name or strike.action,
            "action": strike.action,
            "family": self.family,
            "since": self.since,
            "until": self.until,
            "open": self.open,
            "proof": "failed" if strike.error else strike.proof,
            "sentence": self.sentence,
            "targets": list(strike.targets),
            "groups": [list(group) for group in strike.groups],
            "rules": list(strike.rules),
            "cut": self.divides,
            "oneWay": strike.is_one_way,
        }


def fault_bands(run: Run) -> list[Band]:
    """A band for each fault, in the order of their start."""
    found = []
    for strike in sorted(run.strikes, key=lambda s: (s.since, s.id)):
        end = run.meta.seconds if strike.over_at is None else strike.over_at
        hit, passed = sum(c.hit for c in strike.links), sum(c.passed for c in strike.links)
        family = strike.nature.family
        found.append(Band(strike, family, strike.since, max(end, strike.since), strike.over_at is None, hit, passed))
    return found
