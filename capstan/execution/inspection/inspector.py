"""Checks the properties of Raft (thesis, figure 3.2) and of the key space while the members run, and keeps the order of
all revisions for the checks of clients.

Members are only read, before or after their own functions run, so an inspected run behaves like any other.
"""

import asyncio
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Sequence
from contextvars import ContextVar
from typing import Any, NamedTuple

from capstan.checkers.inspection import ANSWERS, FINALS, RECOVERY, SAFETY
from capstan.execution.inspection.calls import Call, HeldLease
from capstan.execution.inspection.member import InspectedMember
from capstan.execution.recording.run_log import RunLog, with_broken_disks
from capstan.scenario.model import Scenario
from capstan.scenario.semantics import clock_rates
from cluster.sim import SimWorld
from store.mvcc.rows import EventRow, KeyRow
from store.raft.messages import CONFIGURATION, Entry
from store.raft.node import Ready, Role

CURRENT: ContextVar[Inspector] = ContextVar("inspector")
"""The inspector of the run. A member inherits it from the task that boots it."""


class _Applied(NamedTuple):
    """An entry, and the term in which a member first applied it."""

    entry: Entry
    term: int


class Inspector:
    """Records the first violation of each check in the run's log. `abort` ends the timeline."""

    def __init__(self, world: SimWorld, scenario: Scenario, log: RunLog, abort: Callable[[], None]) -> None:
        self.world = world
        self.members: dict[str, InspectedMember] = {}
        """The last boot of each member."""
        self.last = 0
        """The highest index that any member has applied."""
        self.revision = 1
        self.events: dict[int, list[EventRow]] = {}
        """The events of each revision. One is missing if it was compacted in the turn in which it was applied."""
        self.complete = True
        """Whether no revision is missing from `events`."""
        self.times: dict[int, float] = {}
        """The time at which the first member applied each revision."""
        self.compacted: set[int] = set()
        self.by_key: dict[bytes, list[KeyRow]] = {}
        self.written_once: dict[tuple[bytes, bytes], int] = {}
        """The revision of each key and value that a client sends only once. It is 0 until the write is applied."""
        self.calls: list[Call] = []
        self.leases: list[HeldLease] = []
        self.watchers: dict[str, int] = {}
        """The next revision that each watcher waits for."""
        self.ending = False
        """Whether the clients are to send no more requests."""
        self.reserved: set[str] = set()
        """The members that an ambush is using."""
        self.lost = ""
        """The member whose disk is being replaced."""
        self.changes = 0
        """The number of actions that are changing the members."""
        self.fastest = max([1.0, *clock_rates(scenario.timeline)])
        """The highest rate that a member's clock has in this run."""
        self.counts: Counter[str] = Counter()
        self.report: dict[str, Any] = {"broken": {}, "counts": self.counts, "finished": False}
        log.finals[FINALS] = self.report
        self._log = log
        self._abort = abort
        self._fatal = {each.check for each in scenario.checks if each.expect == "ok"}
        self._is_founded = False
        self._leaders: dict[int, tuple[str, int]] = {}
        self._logged: dict[tuple[int, int], tuple[int | None, Entry]] = {}
        """Maps an index and a term to the previous entry's term and the entry, which must be equal in all logs."""
        self._applied: dict[int, _Applied] = {}
        self._awaited: dict[str, list[asyncio.Future[tuple[str, str]]]] = {}

    def broken(self, check: str, rule: str, text: str, *hosts: str) -> None:
        """Records a violation that concerns these members. It ends the run if the scenario expects the check to
        hold, since all that follows would be a consequence."""
        found = {"rule": rule, "time": self._log.now(), "text": text, "hosts": list(hosts)}
        self.report["broken"].setdefault(check, found)
        if check in self._fatal:
            self._log.fail(f"it was stopped when {check} was violated")
            self.ending = True
            self._abort()

    # ── for faults ───────────────────────────────────────────────────────────────────────────────────────────

    def moment(self, kind: str) -> asyncio.Future[tuple[str, str]]:
        """Returns a future for the next `vote`, `leader`, `append` of a follower, or `commit`. Its result is the
        member, and the candidate of a vote. No virtual time passes before the waiting task goes on."""
        future: asyncio.Future[tuple[str, str]] = asyncio.get_running_loop().create_future()
        self._awaited.setdefault(kind, []).append(future)
        return future

    def _announce(self, kind: str, member: str, candidate: str = "") -> None:
        for future in self._awaited.pop(kind, ()):
            if not future.done():
                future.set_result((member, candidate))

    def running(self, name: str) -> InspectedMember | None:
        """Returns the member if it has booted and has not ended. It may be paused."""
        member, host = self.members.get(name), self.world.network.hosts.get(name)
        if member is None or host is None or host.boot is None:
            return None
        return member if member.host.boot == host.boots else None

    def leader(self) -> InspectedMember | None:
        """Returns the running leader with the highest term."""
        leading = [m for name, m in self.members.items() if m.node.role is Role.LEADER and self.running(name)]
        return max(leading, key=lambda member: member.node.term, default=None)

    def take_in(self) -> bool:
        """Takes the next step to make the member that lost its disk a voter again. Returns whether none is left."""
        leader, member = self.leader(), self.running(self.lost)
        if leader is not None and member is not None and leader.take_in(member):
            self.lost = ""
        return not self.lost

    # ── what members report ──────────────────────────────────────────────────────────────────────────────────

    def on_end(self, name: str, boot: int, error: Exception) -> None:
        host = self.world.network.hosts.get(name)
        if host is None or host.boot is None or host.boots != boot:
            return  # it was killed in the middle of a turn
        if name in with_broken_disks(self._log.faults):
            self.counts["members stopped by a disk"] += 1
        else:
            self.broken(RECOVERY, "members run on", f"{name} has stopped: {type(error).__name__}: {error}", name)

    def on_ready(self, member: InspectedMember, ready: Ready) -> None:
        name = member.host.name
        if ready.changed is not None and ready.changed.role is Role.LEADER:
            self._on_election(member, ready.changed.term)
        if ready.hard is not None and ready.hard.vote not in ("", name, member.voted):
            member.voted = ready.hard.vote
            self._announce("vote", name, ready.hard.vote)
        if ready.entries:
            self._on_append(member, ready.entries)
            if member.node.role is not Role.LEADER:
                self._announce("append", name)

    def _on_election(self, member: InspectedMember, term: int) -> None:
        name, boot = member.host.name, member.host.boot
        first, first_boot = self._leaders.setdefault(term, (name, boot))
        if (first, first_boot) != (name, boot):
            text = f"{first} (boot {first_boot}) and {name} (boot {boot}) both lead in term {term}"
            self.broken(SAFETY, "one leader per term", text, first, name)
        self.counts["elections"] += 1
        self._announce("leader", name)
        log = member.node._state.log
        earlier = next((each.entry for each in reversed(self._applied.values()) if each.term < term), None)
        if earlier is not None and earlier.index >= log.first and log.term(earlier.index) != earlier.term:
            text = f"{name} leads in term {term} without entry {earlier.index}, which was applied"
            self.broken(SAFETY, "committed is never lost", text, name)

    def _on_append(self, member: InspectedMember, entries: Sequence[Entry]) -> None:
        before = member.node._state.log.term(entries[0].index - 1)
        for entry in entries:
            previous, known = self._logged.setdefault((entry.index, entry.term), (before, entry))
            if (known is not entry and known != entry) or (previous != before and None not in (previous, before)):
                text = f"entry {entry.index} of term {entry.term} stands in two logs that differ there or before"
                self.broken(SAFETY, "log matching", text)
            before = entry.term

    def on_applied(self, member: InspectedMember, index: int, revision: int, committed: Sequence[Entry]) -> None:
        """Checks entries that a member has applied. `index` and `revision` are those that it had before."""
        name = member.host.name
        for expected, entry in enumerate(committed, index + 1):
            if entry.index != expected:
                text = f"{name} applied entry {entry.index} where {expected} was due"
                self.broken(SAFETY, "applied in order", text, name)
            known = self._applied.get(entry.index)
            if known is None:
                self._applied[entry.index] = _Applied(entry, member.node.term)
                self.counts["entries applied"] += 1
                # The first configuration only founds the store.
                self.counts["membership changes"] += entry.kind == CONFIGURATION and self._is_founded
                self._is_founded |= entry.kind == CONFIGURATION
            elif known.entry != entry:
                text = f"{name} applied another entry {entry.index} (term {entry.term}) than was applied before"
                self.broken(SAFETY, "state machine safety", f"{text} (term {known.entry.term})", name)
        if committed[-1].index > self.last:
            self.last = committed[-1].index
            self._announce("commit", name)
        space = member.machine.space
        self.compacted.add(space.compacted)
        if space.revision > revision:
            self._on_revisions(name, space.rows_since(max(revision, space.compacted) + 1), space.revision)

    def _on_revisions(self, name: str, rows: Sequence[EventRow], revision: int) -> None:
        grouped: dict[int, list[EventRow]] = {}
        for row in rows:
            grouped.setdefault(row[0][3], []).append(row)
        for at, events in grouped.items():
            known = self.events.get(at)
            if known is None and at > self.revision:
                self._on_new_revision(name, at, events)
            elif known is not None and known != events:
                self.broken(SAFETY, "equal states", f"revision {at} is {events} on {name}, and {known} elsewhere", name)
        if revision > self.revision:
            self.complete = False
            self.revision = revision

    def _on_new_revision(self, name: str, at: int, events: list[EventRow]) -> None:
        if at != self.revision + 1:
            self.complete = False
        self.revision, self.events[at], self.times[at] = at, events, self._log.now()
        for kv, previous in events:
            history = self.by_key.setdefault(kv[0], [])
            if self.complete and (history[-1] if history and history[-1][4] else None) != previous:
                text = f"{name} replaced {previous} by {kv} at revision {at}; there was {history[-1:]}"
                self.broken(SAFETY, "previous value", text, name)
            history.append(kv)
            first = self.written_once.get((kv[0], kv[1])) if kv[4] else None
            if first == 0:
                self.written_once[kv[0], kv[1]] = at
            elif first is not None:
                text = f"the write of {kv[1]!r} to {kv[0]!r} happened at revision {first} and again at {at}"
                self.broken(ANSWERS, "exactly once", text)

    def at(self, key: bytes, revision: int) -> KeyRow | None:
        """Returns the key as it was at a revision, or None if it did not exist."""
        history = self.by_key.get(key, [])
        count = bisect_right(history, revision, key=lambda kv: kv[3])
        return history[count - 1] if count and history[count - 1][4] else None
