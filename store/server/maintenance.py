"""What a member does by itself between two batches: the leader ends leases and compacts old revisions, through the log
as for a client; and every member gives back the memory of what was compacted."""

import asyncio
from collections.abc import Callable, Sequence
from math import inf

from cluster.journal.decisions.overload import ALARM_CLEARED, ALARM_RAISED, QUOTA
from cluster.journal.decisions.values import Decision
from store.config import Config
from store.mvcc.lessor import Lessor
from store.server import commands
from store.server.pending import Operation
from store.server.state_machine import StateMachine

AGES = 64
"""Compaction by age remembers so many moments of `keep_seconds`, and is as exact as that."""
RECLAIM_EVENTS = 2000
"""Compacted events whose memory is given back between two batches."""


class Maintenance:
    """Does a member's upkeep of the store.

    `now` is the clock of leases and ages. `record` is called when the alarm NOSPACE is raised and cleared."""

    def __init__(
        self,
        config: Config,
        machine: StateMachine,
        lessor: Lessor,
        now: Callable[[], float],
        record: Callable[[Decision], None] | None = None,
    ) -> None:
        self._record = record
        self._has_alarm = False
        self._config = config
        self._machine = machine
        self._lessor = lessor
        self._now = now
        self._loop = asyncio.get_running_loop()
        self._seen = -1
        """The applied index at the last `run`."""
        self._timed = False
        """This member leads, and has leases or compaction by age to look after."""
        self._compaction_proposed = 0
        self._weighed_at = 0
        """The size of the key space when its history was weighed last, or its least size since."""
        self._reclaiming = False
        self._ages: list[tuple[float, int]] = []
        """(when, the newest revision then), oldest first."""

    def run(self, applied: int, leads: bool) -> Sequence[Operation]:
        """The operations that the leader must propose now."""
        if applied == self._seen and not self._timed:
            return ()
        operations: list[Operation] = []
        if leads and self._timed:
            now = self._now()
            if self._lessor.deadline() <= now:
                operations.extend(map(commands.revoke_operation, self._lessor.expired(now)))
            if self._config.keep_seconds:
                self._compact_by_age(now, operations)
        if applied != self._seen:
            self._seen = applied
            if bool(self._machine.alarms) != self._has_alarm:
                self._note_alarm()
            changes = self._machine.leases.take_changes()
            if changes:
                self._lessor.update(changes, self._now())
                self._update_timed(leads)
            if leads and self._config.keep_revisions:
                self._compact_by_revision(operations)
                if self._config.keep_bytes:
                    self._compact_by_size(operations)
            if not self._reclaiming and self._machine.reclaim(0):
                self._reclaiming = True
                self._loop.call_soon(self._reclaim)
        return operations

    def deadline(self) -> float:
        """When `run` has something to do though nothing was applied."""
        if not self._timed:
            return inf
        due = self._lessor.deadline()
        return min(due, self._next_age()) if self._config.keep_seconds else due

    def on_role_change(self, leads: bool, now: float) -> None:
        if leads:
            self._lessor.promote(self._machine.leases.rows(), now, self._config.election)
            self._ages = []
        else:
            self._lessor.demote()
        self._update_timed(leads)

    def _note_alarm(self) -> None:
        self._has_alarm = bool(self._machine.alarms)
        if self._record is None:
            return
        if self._has_alarm:
            facts = {"size": self._machine.space.size, "quota": self._machine.quota}
            self._record(Decision(QUOTA, ALARM_RAISED, facts, waits=True))
        else:
            self._record(Decision(QUOTA, ALARM_CLEARED))

    def _update_timed(self, leads: bool) -> None:
        self._timed = leads and (self._config.keep_seconds > 0 or len(self._machine.leases) > 0)

    # ── compaction ───────────────────────────────────────────────────────────────────────────────────────────

    def _compact_by_revision(self, operations: list[Operation]) -> None:
        space, keep = self._machine.space, self._config.keep_revisions
        if space.revision - max(space.compacted, self._compaction_proposed) > keep + keep // 4:
            self._compact(space.revision - keep, operations)

    def _compact_by_size(self, operations: list[Operation]) -> None:
        space, keep = self._machine.space, self._config.keep_bytes
        if space.size < self._weighed_at:
            self._weighed_at = space.size
        elif space.size > self._weighed_at + keep // 4:
            self._weighed_at = space.size
            revision = space.history.oldest_within(keep)
            if revision > max(space.compacted, self._compaction_proposed):
                self._compact(revision, operations)

    def _compact_by_age(self, now: float, operations: list[Operation]) -> None:
        """Remember the newest revision of this moment; compact to the newest one that is old enough."""
        if now < self._next_age():
            return
        space, oldest = self._machine.space, now - self._config.keep_seconds
        self._ages.append((now, space.revision))
        old = [revision for when, revision in self._ages if when <= oldest]
        if old:
            self._ages = [pair for pair in self._ages if pair[0] > oldest]
            if old[-1] > max(space.compacted, self._compaction_proposed):
                self._compact(old[-1], operations)

    def _next_age(self) -> float:
        return self._ages[-1][0] + self._config.keep_seconds / AGES if self._ages else -inf

    def _compact(self, revision: int, operations: list[Operation]) -> None:
        self._compaction_proposed = revision
        operations.append(commands.compact_operation(revision))

    def _reclaim(self) -> None:
        self._reclaiming = self._machine.reclaim(RECLAIM_EVENTS)
        if self._reclaiming:
            self._loop.call_soon(self._reclaim)
