"""Figures of a campaign so far: counts by outcome and check, rate, virtual time, the slowest runs, hits of faults."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from capstan.campaign.coverage import Coverage
from capstan.campaign.determinism import Divergence
from capstan.campaign.result import Outcome, Result

KEPT = 1000
"""Failures that are kept one by one; of more only the numbers."""
SLOWEST = 3


@dataclass(slots=True)
class CampaignStatistics:
    seeds: range
    workers: int = 1
    seconds: float = 0.0
    """Real time so far."""
    outcomes: Counter[str] = field(default_factory=Counter)
    checks: Counter[str] = field(default_factory=Counter)
    """Of the runs that do not hold: by the checks that are to blame."""
    strikes: dict[str, Counter[str]] = field(default_factory=dict)
    """Action to {proof: how often}."""
    failures: list[Result] = field(default_factory=list)
    slowest: list[Result] = field(default_factory=list)
    virtual: float = 0.0
    cpu: float = 0.0
    """Seconds that the runs took, all workers together."""
    operations: int = 0
    repeated_seeds: int = 0
    """Seeds that were run twice and compared."""
    divergences: list[Divergence] = field(default_factory=list)
    lost: list[str] = field(default_factory=list)
    """Workers that died: name, seed, exit."""
    interrupted: bool = False
    coverage: Coverage = field(default_factory=Coverage)
    with_ended_task: int = 0
    """The number of runs in which a task of an added host has died. `first_ended_task` has the lowest seed of them."""
    first_ended_task: Result | None = None

    @property
    def done(self) -> int:
        return sum(self.outcomes.values())

    @property
    def rate(self) -> float:
        """Seeds a second."""
        return self.done / self.seconds if self.seconds else 0.0

    def add(self, result: Result) -> None:
        self.outcomes[result.outcome] += 1
        self.virtual += result.virtual
        self.cpu += result.real
        self.operations += result.operations
        self.coverage.add(result)
        for action, proofs in result.strikes.items():
            self.strikes.setdefault(action, Counter()).update(proofs)
        if result.outcome != "holds":
            self.checks[result.kind] += 1
            if len(self.failures) < KEPT:
                self.failures.append(result)
        if result.ended_task:
            self.with_ended_task += 1
            if self.first_ended_task is None or result.seed < self.first_ended_task.seed:
                self.first_ended_task = result
        self.slowest = sorted([*self.slowest, result], key=lambda r: -r.real)[:SLOWEST]

    @property
    def outcome(self) -> Outcome:
        """Of the campaign: violated if one seed is, or one is not the same when it is run again; holds if all hold."""
        if self.outcomes["violated"] or self.divergences:
            return "violated"
        return "holds" if self.outcomes["holds"] == len(self.seeds) and not self.interrupted else "unknown"

    def data(self) -> Mapping[str, Any]:
        """The summary as plain data, for `-o json`."""
        return {
            "seeds": {"from": self.seeds.start, "to": self.seeds.stop - 1, "asked": len(self.seeds), "done": self.done},
            "outcome": self.outcome,
            "outcomes": dict(self.outcomes),
            "checks": dict(self.checks),
            "failures": [_failure_data(result) for result in sorted(self.failures, key=lambda r: r.seed)],
            "strikes": {action: dict(proofs) for action, proofs in sorted(self.strikes.items())},
            "coverage": self.coverage.data(),
            "seconds": {"real": self.seconds, "cpu": self.cpu, "virtual": self.virtual},
            "rate": self.rate,
            "operations": self.operations,
            "workers": self.workers,
            "slowest": [{"seed": r.seed, "real": r.real} for r in self.slowest],
            "determinism": {"twice": self.repeated_seeds, "differ": [d.data() for d in self.divergences]},
            "lost": list(self.lost),
            "interrupted": self.interrupted,
        }


def _failure_data(result: Result) -> dict[str, Any]:
    """Returns a result without the fields that only the campaign itself can interpret."""
    inner = ("parts", "states", "judged", "overload", "left_out", "measures")
    return {name: value for name, value in result.data().items() if name not in inner}
