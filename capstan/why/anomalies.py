"""The answered operations of a run that went wrong all the same: stale reads and lost writes.

The checks `staleness` and `lost-writes` decide which these are. They are asked when a question first needs them.
"""

from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import NamedTuple

from capstan.checkers.clients.acknowledged import is_acknowledged_write
from capstan.checkers.clients.lost_writes import lost_writes
from capstan.checkers.clients.sessions import written_value
from capstan.checkers.clients.staleness import ReadStaleness, measure_staleness
from capstan.history.record import Operation
from capstan.why.evidence import Evidence
from capstan.why.indexes.decisions import DecisionIndex, Noted
from capstan.why.indexes.processes import Processes
from capstan.why.obstacles import Obstacles, Span
from cluster.journal.decisions.conflicts import CONFLICTS, checksum


class Loss(NamedTuple):
    """The evidence that a write was lost.

    `witness` is the number of an operation that shows the loss, and `conflict` a replica's decision to drop it."""

    witness: int | None = None
    conflict: Noted | None = None


class Anomalies:
    def __init__(
        self, evidence: Evidence, processes: Processes, decisions: DecisionIndex, obstacles: Obstacles
    ) -> None:
        self._evidence, self._processes, self._decisions, self._obstacles = evidence, processes, decisions, obstacles

    @cached_property
    def stale_reads(self) -> Mapping[int, ReadStaleness]:
        return {read.number: read for read in measure_staleness(self._evidence.operations) if read.versions}

    @cached_property
    def lost_writes(self) -> Mapping[int, Loss]:
        """It is ordered by the numbers of the writes."""
        run = self._evidence.run
        losses = {number: Loss(witness) for number, witness in lost_writes(run).items()} if run else {}
        losses.update(self._dropped())
        return dict(sorted(losses.items()))

    def __contains__(self, number: int) -> bool:
        return number in self.stale_reads or number in self.lost_writes

    def _dropped(self) -> Iterator[tuple[int, Loss]]:
        """The check only counts the writes that the store has dropped in conflicts. This finds their operations."""
        conflicts = self._decisions.by_subject.get(CONFLICTS, ())
        operations = self._evidence.operations
        by_key: dict[str, list[int]] = {}
        for number, operation in enumerate(operations if conflicts else ()):
            if operation.kind in ("write", "cas") and is_acknowledged_write(operation):
                by_key.setdefault(operation.key, []).append(number)
        for conflict in reversed(conflicts):  # each replica finds it, and the first one is to be named
            facts = conflict.decision.facts
            writes = by_key.get(facts["key"].split("/", 2)[-1], [])  # the store has a prefix before a client's key
            for number in self._up_to_value(writes, conflict):
                yield number, Loss(conflict=conflict)

    def _up_to_value(self, writes: list[int], conflict: Noted) -> list[int]:
        """Returns the write of the dropped value, and those before it of which the winner could not hear either."""
        operations, facts = self._evidence.operations, conflict.decision.facts
        last = next((number for number in writes if _checksum_of(operations[number]) == facts["checksum"]), None)
        if last is None:
            return []
        found = [last]
        for number in reversed(writes[: writes.index(last)]):
            if len(found) == facts["writes"]:
                break
            write = operations[number]
            member = self._processes.member_on(write.site)
            if member in ("", facts["winner"]):
                continue
            if self._obstacles.of_replication(member, facts["winner"], Span(write.end, operations[last].end)):
                found.append(number)
        return found


def _checksum_of(write: Operation) -> int:
    return checksum(str(written_value(write)).encode())
