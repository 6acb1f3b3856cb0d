"""What the Python API returns about a cluster and about a run."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from cluster.config.name_ranges import summary
from cluster.faults.held.listing import by_fault, faults_in

if TYPE_CHECKING:
    from capstan.checkers.checker import CheckResult, Risk
    from capstan.checkers.validity.controlled import ControlResult
    from capstan.checkers.validity.gaps import Detail, Gap
    from capstan.history.run import Run
    from capstan.scenario.model import Scenario
    from capstan.why.gathering.why import Answer
    from cluster.world.interface import HostStatus


@dataclass(frozen=True, slots=True)
class Status:
    """A cluster at one moment. `leader` is "" while no member leads a majority of the store. `rules` are the fault
    rules in force, whatever has installed them."""

    hosts: Mapping[str, HostStatus]
    members: tuple[str, ...]
    workers: tuple[str, ...]
    leader: str
    rules: tuple[Mapping[str, Any], ...]

    def __repr__(self) -> str:
        troubled = {name: host.state for name, host in self.hosts.items() if host.state != "running"}
        size = f"members={summary(self.members)!r} workers={summary(self.workers)!r}"
        rules = [rule["id"] for rule in self.rules]
        return f"<Status leader={self.leader!r} {size} not running={troubled} rules={rules}>"

    def _repr_html_(self) -> str:
        from capstan.notebook import machines

        faults = [(each.id, each.type, each.targets) for each in map(FaultInForce.of, self.rules)]
        title = f"{self.leader} leads the store" if self.leader else "No member leads the store"
        colour = machines.colour_of(self.hosts, faults) if self.leader else "unknown"
        return machines.card(colour, "status", title, (), self.hosts, faults, self.leader, "fault rule")


@dataclass(frozen=True, slots=True)
class FaultInForce:
    """Describes a fault that `heal(id)` ends. `until` is the cluster's time at which it ends by itself, or None."""

    id: str
    type: str
    targets: tuple[str, ...]
    until: float | None

    @classmethod
    def of(cls, row: Mapping[str, Any]) -> FaultInForce:
        """Reads a rule, or a fault that holds hosts or clocks."""
        return cls(row["id"], row["type"], tuple(dict.fromkeys((*row["src"], *row["dst"]))), row["expires"] or None)

    @classmethod
    def of_parts(cls, id: str, rows: Sequence[Mapping[str, Any]]) -> FaultInForce:
        """Reads the rules that one action has installed. The last one gives the type."""
        parts = [cls.of(row) for row in rows]
        targets = tuple(dict.fromkeys(name for each in parts for name in each.targets))
        return cls(id, parts[-1].type, targets, parts[-1].until)

    @classmethod
    def all_in(cls, status: Mapping[str, Any]) -> list[FaultInForce]:
        """Reads the faults of a world's status."""
        return [cls.of_parts(id, rows) for id, rows in by_fault(faults_in(status)).items()]


@dataclass(frozen=True, slots=True)
class Result:
    """The verdict on a run, which is true only if it holds. `folder` is where the run was recorded, if anywhere."""

    outcome: Literal["holds", "violated", "unknown"]
    reason: str
    folder: Path | None
    checks: tuple[CheckResult, ...] = field(repr=False)
    run: Run = field(repr=False)
    subject: str = ""
    """What the verdict is about: the store, the cluster, or an application by its name."""
    details: tuple[Detail, ...] = ()
    """Clauses on the setting, such as "no pod of the application was touched"."""
    risk: Risk | None = None
    """What the faults could have harmed, as counts. It is None unless the verdict holds and a fault struck."""
    gaps: tuple[Gap, ...] = field(default=(), repr=False)
    """Why it is unknown, each with its `key`, its `facts` and the sentence `why`. The gap that has decided is first."""
    controls: tuple[ControlResult, ...] = field(default=(), repr=False)
    """Says what the control runs of `control=True` have shown about each check."""
    _scenario: Scenario | None = field(default=None, repr=False, compare=False)

    def __bool__(self) -> bool:
        return self.outcome == "holds"

    def why(
        self,
        subject: str,
        namespace: str = "",
        *,
        at: float | str | None = None,
        cluster: str = "",
        verify: bool = False,
    ) -> Answer:
        """Explains a subject such as "pod/web-0", "leader:store" or "op/17", as `capstan why --run` does.

        `at` is a time of the run, by default its end. `cluster` is a member of its federation. With `verify`, a
        simulated run is replayed without each root."""
        from capstan.why.gathering.why import ask, evidence_in_run

        recording = None
        if verify:
            from capstan.why.gathering.verification import recording_of_run

            recording = partial(recording_of_run, self.run, self.folder, self._scenario)
        return ask(evidence_in_run(self.run, cluster), subject, namespace, at, recording)

    def rows(self, table: str, *, bodies: bool = False) -> list[dict[str, Any]]:
        """Returns a table of the run by its name, such as "operations" or "events".

        Each row is a flat dict with the same keys, so `pandas.DataFrame` takes the list (docs/reference/data.md).
        With `bodies`, each message of a simulated run has its `body`."""
        from capstan.runs.tables import rows_of, with_bodies

        if bodies:
            return list(with_bodies(table, self.run, self.folder, self._scenario))
        return list(rows_of(self.run, table, self._scenario))

    def _repr_html_(self) -> str:
        from capstan.checkers.registry import verdict_of
        from capstan.history.own_hosts import ended_tasks
        from capstan.report import templates
        from capstan.report.diagrams import still_strip
        from capstan.report.verdict import exposure

        verdict = replace(verdict_of(self.run, self.checks), details=self.details, risk=self.risk)
        caveats, report = verdict.caveats, self.folder and self.folder / "report.html"
        strip = still_strip.strip_of(self.run)
        return templates.for_notebook("result", self, exposure(verdict), caveats, ended_tasks(self.run), strip, report)
