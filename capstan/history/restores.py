"""What a run records of the restores of its store, and which writes these have lost.

Each restore ends one history of the store and begins another, from the state of a backup. A revision alone does not say
whether a write is lost, because a restore may use revisions again, and a later restore may bring lost writes back. So a
write is known by its time too.

Say that a backup is taken at revision 100, a pod is created at 120, and the backup is restored. The store then has the
first history up to 100, and all of the second. The pod is lost. A write that gets the revision 120 after that is not.
"""

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from capstan.history.fault_record import FaultRecord

ARGS = ("backupRevision", "replacedRevision", "firstRevision", "backupAge")
"""The names of the fields of `Revisions` among the `args` of the fault."""


@dataclass(frozen=True, slots=True)
class Revisions:
    """The writes after the revision `backup` and up to `replaced` are lost. The restored store begins at `first`.

    `replaced` is 0 if no old disk could be read. The backup was `age` seconds old."""

    backup: int
    replaced: int
    first: int
    age: float

    @property
    def go_back(self) -> bool:
        """Whether watches of the old store go on, so that their clients do not learn of the restore."""
        if not self.replaced:
            return self.first == self.backup
        return self.first <= self.replaced + 1 and self.replaced != self.backup

    def to_args(self) -> dict[str, float]:
        return dict(zip(ARGS, (self.backup, self.replaced, self.first, self.age), strict=True))

    @staticmethod
    def from_args(args: Mapping[str, Any]) -> Revisions | None:
        """Returns None for the arguments of another fault, or of a restore that has failed."""
        if not all(name in args for name in ARGS):
            return None
        return Revisions(*(args[name] for name in ARGS))


@dataclass(frozen=True, slots=True)
class Restore:
    """One restore, by the id of its `fault`. It has stopped the members at `since`, and started them by `until`."""

    fault: str
    since: float
    until: float
    revisions: Revisions


@dataclass(frozen=True, slots=True)
class Restores:
    """All restores of one store, in the order of time."""

    all: tuple[Restore, ...] = ()

    @staticmethod
    def among(faults: Iterable[FaultRecord]) -> Restores:
        found = []
        for fault in faults:
            if revisions := Revisions.from_args(fault.args):
                found.append(Restore(fault.id, fault.since, fault.until or fault.since, revisions))
        return Restores(tuple(sorted(found, key=lambda restore: restore.until)))

    def before(self, time: float) -> tuple[Restore, ...]:
        return tuple(restore for restore in self.all if restore.until < time)

    def loser_of(self, time: float, revision: int, at: float) -> Restore | None:
        """Returns the restore since which the store lacks the write of this time and revision, as of the time `at`."""
        history, loser = len(self.before(time)), None
        for number in range(len(self.before(at)), history, -1):
            if revision <= self._kept_of(history, number):
                break
            loser = self.all[number - 1]
        return loser

    def _kept_of(self, history: int, later: int) -> float:
        """Returns the last revision of one history that a later one has. The first history has the number 0."""
        kept = math.inf
        while later > history:
            restore = self.all[later - 1]
            kept = restore.revisions.backup
            later = min(later - 1, len(self.before(restore.since - restore.revisions.age)))
        return kept if later == history else 0
