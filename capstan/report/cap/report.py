"""The results of the CAP experiment with one engine, and which promises of the engine were broken."""

from dataclasses import asdict, dataclass, field
from typing import Any

from capstan.history.record import Operation
from capstan.report.cap.latency import LatencyRow
from capstan.report.cap.ledger import LedgerRow, by_side_and_kind

AVAILABLE_ENGINES = ("eventual",)
"""Engines that promise to answer on both sides."""
EXTERNAL_ENGINES = ("etcd",)
"""Engines that run as external processes: faults cannot cut the links between their members."""
UNJUDGED_ENGINES = ("raftos",)
"""Engines that promise nothing: the report shows what they do, without a verdict (docs/course/cap.md)."""
SIDES = ("minority", "majority")
KINDS = ("write", "linearizable read", "serializable read")


@dataclass(slots=True)
class CapReport:
    engine: str = "raft"
    leader: str = ""
    """The member whose machine was cut off."""
    minority: tuple[str, ...] = ()
    majority: tuple[str, ...] = ()
    partition_seconds: float = 0.0
    """Seconds until the partition was in force."""
    new_leader: str = ""
    new_leader_seconds: float | None = None
    first_write_seconds: float | None = None
    """Seconds from the partition to the first acknowledged write on the majority's side."""
    cut_from: float = 0.0
    cut_until: float = 0.0
    """Start and end of the partition; the ledger counts the operations that began in between."""
    heal_seconds: float | None = None
    """Seconds from healing until all replicas were equal; None if they never were."""
    replicas: dict[str, str] = field(default_factory=dict)
    """Digest of the key space of each replica after healing."""
    rows: list[LedgerRow] = field(default_factory=list)
    values: list[str] = field(default_factory=list)
    """All values, in the order in which their writes began."""
    serializable_on_minority: str = ""
    """The last value that the minority's replica returned during the partition."""
    linearizable: str = "unknown"
    message: str = ""
    finals: dict[str, str | None] = field(default_factory=dict)
    """The value that a linearizable read returned after healing, by side; a side without an answer is missing."""
    lost: list[str] = field(default_factory=list)
    """Values of writes that were acknowledged during the partition and then lost (`ledger.lost_writes`)."""
    conflicts: list[dict[str, Any]] = field(default_factory=list)
    """The conflicts that the replicas reported: key, stamp, lost_to, writes."""
    problem: str = ""
    """Why the experiment could not be completed, in one sentence."""
    history: tuple[Operation, ...] = ()
    distance: float = 0.0
    """Seconds that a message takes from one side to the other, for the measurement without a partition."""
    latency: list[LatencyRow] = field(default_factory=list)
    """Latencies without a partition (the "else" in PACELC)."""
    _hosted: bool = False
    """Says whether the members of an etcd are hosts of the cluster, which a partition separates like any others."""
    pause_seconds: float = 0.0
    """Seconds that a reader waits after each answer; a writer waits twice as long."""

    @property
    def cut_seconds(self) -> float:
        """How long the partition lasted."""
        return round(self.cut_until - self.cut_from, 6)

    @property
    def external(self) -> bool:
        return self.engine in EXTERNAL_ENGINES and not self._hosted

    def row(self, side: str, what: str) -> LedgerRow:
        """The row of a side and kind of operation, with zeros if there were none."""
        return next((r for r in self.rows if (r.side, r.what) == (side, what)), LedgerRow(side, what, 0, 0, 0, 0, 0))

    def partition_operations(self) -> list[Operation]:
        """Operations that began during the partition, without those that were answered only after it."""
        started = (o for o in self.history if self.cut_from <= o.start < self.cut_until)
        return [o for o in started if o.end <= self.cut_until or o.outcome == "unknown"]

    @property
    def leaderless(self) -> bool:
        """Whether the engine has no leader, or one that the experiment does not see."""
        return self.engine in AVAILABLE_ENGINES or self.external

    @property
    def survivor(self) -> str | None:
        """The value after healing; None if there was no answer or no value."""
        return self.finals.get("majority", self.finals.get("minority"))

    def problems(self) -> list[str]:
        """The expectations of the engine that do not hold."""
        if self.engine in UNJUDGED_ENGINES:
            return [] if self.history else [self.problem or "no operation was tried"]
        checks = self._consistent_expectations()
        if self.engine in AVAILABLE_ENGINES:
            checks = self._available_expectations()
        elif self.external:
            checks = self._external_expectations()
        problems = [self.problem] if self.problem else []
        return [*problems, *(problem for holds, problem in checks if not holds)]

    def consistency_failures(self) -> list[str]:
        """The expectations of a consistent store that do not hold, also for engines that do not promise them."""
        return [problem for holds, problem in self._consistent_expectations() if not holds]

    def _available_expectations(self) -> list[tuple[Any, str]]:
        """One operation of each kind may be in progress when the clients stop. Linearizability is not expected."""
        named = sum(conflict["writes"] for conflict in self.conflicts)
        return [
            *self._answered_except(1),
            (self.heal_seconds is not None, "the replicas did not become equal after healing"),
            (
                named >= len(self.lost),
                f"{len(self.lost)} acknowledged writes were lost, but only {named} reported as conflicts",
            ),
        ]

    def _external_expectations(self) -> list[tuple[Any, str]]:
        """One operation of each kind may be in progress when the partition begins, and one when the clients stop."""
        return [
            *self._answered_except(2),
            (self.heal_seconds is not None, "the members do not agree"),
            (self.linearizable == "ok", f"the history is not linearizable: {self.message}"),
        ]

    def _answered_except(self, few: int) -> list[tuple[Any, str]]:
        """Returns the demand, for each row, that at most `few` of its operations failed. `few` counts operations that
        were sent. Each of them may stand for several requests of the ledger."""
        rows = [self.row(side, kind) for side in SIDES for kind in KINDS]
        sent = by_side_and_kind(self.partition_operations())

        def failed(row: LedgerRow) -> int:
            operations = sent.get((row.side, row.what))
            return sum(o.outcome != "ok" for o in operations) if operations else row.tried - row.answered

        return [
            _demand(row, failed(row) <= few, f"not every {row.what} was answered on the {row.side}'s side")
            for row in rows
        ]

    def _consistent_expectations(self) -> list[tuple[Any, str]]:
        minority_write = self.row("minority", "write")
        minority_read = self.row("minority", "linearizable read")
        minority_any = self.row("minority", "serializable read")
        majority_write = self.row("majority", "write")
        return [
            _demand(minority_write, not minority_write.answered, "a write was acknowledged on the minority's side"),
            _demand(
                minority_read, not minority_read.answered, "a linearizable read was answered on the minority's side"
            ),
            _demand(minority_any, minority_any.stale > 0, "no serializable read on the minority's side was stale"),
            _demand(majority_write, majority_write.answered > 0, "no write was acknowledged on the majority's side"),
            (self.new_leader and self.new_leader != self.leader, "the majority elected no leader"),
            (self.heal_seconds is not None, "the replicas did not become equal after healing"),
            (self.linearizable == "ok", f"the history is not linearizable: {self.message}"),
        ]

    def data(self) -> dict[str, Any]:
        names = [f for f in self.__slots__ if f not in ("rows", "history", "latency", "_hosted")]
        result = {name: getattr(self, name) for name in names}
        result |= {"ledger": [row.data() for row in self.rows], "latency": [asdict(row) for row in self.latency]}
        return result | {"cut_seconds": self.cut_seconds, "survivor": self.survivor, "problems": self.problems()}


def _demand(row: LedgerRow, holds: bool, problem: str) -> tuple[bool, str]:
    """Returns whether a demand on a row is met, and the problem if it is not. An empty row meets no demand, but it
    does not show a mistake of the engine either."""
    if not row.tried:
        return False, f"no {row.what} on the {row.side}'s side could be judged; try a longer partition with --seconds"
    return holds, problem
