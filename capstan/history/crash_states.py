"""What came of the states of a recorded volume. A run keeps one `Sweep` for each record, among its `finals`."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

FINALS = "crashStates"
CHECK = "crash-states"
BUNDLES = "crash-states"
"""The folder in a run's folder that has a folder for each finding."""

NO_START, NO_ANSWER = "start", "answer"
AFTER_READS = NO_WRITE, NO_RESTART, NOT_KEPT = "write", "restart", "keep"
"""The kinds of harm besides the names of checks. The last three come after the final reads."""

Ending = Literal["", "states", "time", "failures", "exhausted"]
"""The limit that has ended a sweep. It is "exhausted" if no further state was found, and "" if it was interrupted."""


@dataclass(slots=True)
class CrashFinding:
    """One cause. `harm` says what went wrong, and `cause` what the smallest power cut that does it has lost.

    `ext4` says whether ext4 could leave that state, and `tears_page` whether a page has to arrive in part. `states`
    counts those that failed in this way. `bundle` is a folder in the run's folder. Unless it `loses_calls`, the harm
    needs no more than that the program ends at that moment. The runs of earlier releases have no `kind` of harm."""

    harm: str
    cause: str
    ext4: bool
    tears_page: bool
    states: int = 1
    bundle: str = ""
    loses_calls: bool = True
    kind: str = ""


@dataclass(slots=True)
class Sweep:
    """The states that were tried for the entry at `place`. With a `problem` they could not all be tried or judged."""

    pod: str
    place: str
    workloads: list[str] = field(default_factory=list)
    checks: list[str] = field(default_factory=list)
    sees_losses: bool = True
    """Whether some check of each workload would notice that acknowledged writes have gone."""
    order: str = "posix"
    is_replay: bool = False
    problem: str = ""
    ending: Ending = ""
    calls: int = 0
    pairs: int = 0
    pairs_tried: int = 0
    """The record's calls, its distinct pairs of call and file, and those of them that have had their turn."""
    writes: int = 0
    """The writes that were acknowledged while the record was made."""
    states: int = 0
    in_recovery: int = 0
    failed: int = 0
    """The distinct states that were put to the checks, those of them that a second cut has left, and those that
    failed."""
    left_out: int = 0
    """The further states on which the pod has started and answered, but which gave a check too little to judge."""
    recoveries: int = 0
    seconds: float = 0.0
    program_seconds: float = 0.0
    """How often the pod was started on a state, the time of the whole sweep, and the part of it while the pod ran."""
    findings: list[CrashFinding] = field(default_factory=list)
    removals: int | None = None
    """The record's renames and removals of files. It is None for a replay, and in the runs of earlier releases."""
    taken_as_durable: int = 0
    example_of_taken: str = ""
    """The files from before the record whose data or names the program has never synced, and the path of one."""
    written: int = 0
    """The states on which the pod has also taken a write and restarted."""
    without_write: list[str] = field(default_factory=list)
    may_lose: list[str] = field(default_factory=list)
    """The workloads for which no such write is known, and those whose checks allow that it is lost."""

    @property
    def tried(self) -> int:
        return self.states + self.left_out


def sweeps_in(finals: Mapping[str, Any]) -> list[Sweep]:
    rows = finals.get(FINALS) or ()
    return [Sweep(**{**row, "findings": [CrashFinding(**each) for each in row["findings"]]}) for row in rows]
