"""What became of the writes of one key during a cut, as far as its clients have seen."""

import math
from collections import Counter
from collections.abc import Hashable, Sequence
from dataclasses import dataclass

Machines = tuple[str, ...]
"""The machines of one side."""


@dataclass(frozen=True, slots=True)
class Write:
    """An acknowledged write that began during the cut."""

    side: Machines
    value: Hashable
    began: float
    acknowledged: float


@dataclass(frozen=True, slots=True)
class Agreement:
    """The value that the clients of all sides have read after the healing.

    `lost` has the writes that it has certainly displaced. `keeps_all` says that it has certainly displaced none. If
    neither says anything, the history does not tell. `may_be_more` says that the fate of other writes is not known."""

    value: Hashable
    lost: tuple[Write, ...] = ()
    keeps_all: bool = False
    may_be_more: bool = False


class CutWrites:
    """Follows one key from the beginning of a cut until its readers agree after the healing.

    The page learns of a healing a little late, and a cut may pass messages one way. So the sides alone do not prove
    that a write was made without knowledge of another. Only the answers to reads do.

    `earlier` is the cut with other sides that has turned into this one without a healing."""

    def __init__(self, sides: Sequence[Machines], since: float, earlier: CutWrites | None = None) -> None:
        self.sides = tuple(sides)
        self.since = since
        self.until = math.inf
        self.writes: list[Write] = []
        self.failures: Counter[tuple[Machines, str]] = Counter()
        """The writes that were not acknowledged during the cut, by side and outcome."""
        self.agreement: Agreement | None = None
        self.is_overwritten = False
        """Whether a new write has begun between the healing and the agreement, which hides what the cut has left."""
        self._earlier = earlier
        self._seen: set[tuple[Machines, Hashable]] = set()
        self._last_stale: dict[Machines, float] = {}
        self._readers: set[tuple[str, bool]] = set()
        self._after_healing: dict[tuple[str, bool], Hashable] = {}

    @property
    def is_healed(self) -> bool:
        return self.until < math.inf

    @property
    def has_writes(self) -> bool:
        return bool(self.writes or self.failures)

    @property
    def awaits_agreement(self) -> bool:
        return self.is_healed and self.has_writes and self.agreement is None and not self.is_overwritten

    def healed(self, now: float) -> CutWrites:
        """Ends it, and returns the cut to follow from here on. Healing two faults at once leaves a short cut without
        writes between them, which is passed over."""
        if self._earlier is not None and not self.has_writes:
            return self._earlier.healed(self.since)
        self.until = now
        return self

    def acknowledged_on(self, side: Machines) -> list[Write]:
        return [write for write in self.writes if write.side == side and write.acknowledged <= self.until]

    def begin_write(self) -> None:
        if self.awaits_agreement:
            self.is_overwritten = True

    def written(self, machine: str, value: Hashable, began: float, now: float) -> None:
        if self.since <= began <= self.until and self.agreement is None:
            self.writes.append(Write(self._side_of(machine), value, began, now))

    def not_written(self, machine: str, outcome: str, began: float) -> None:
        if began >= self.since and not self.is_healed:
            self.failures[self._side_of(machine), outcome] += 1

    def read(self, machine: str, value: Hashable, began: float, *, is_local: bool, is_stale: bool) -> None:
        """Takes an answer. A local read may be stale with any engine, so it proves nothing about a write."""
        side, reader = self._side_of(machine), (machine, is_local)
        if self.since <= began < self.until:
            self._readers.add(reader)
            self._seen.add((side, value))
            if is_stale and not is_local:
                self._last_stale[side] = max(began, self._last_stale.get(side, began))
        elif began >= self.until and self.awaits_agreement and self._decides(is_local):
            self._after_healing[reader] = value
            if self._all_agree():
                self.agreement = self._agreement_on(value, is_stale=is_stale)

    def _side_of(self, machine: str) -> Machines:
        """A machine that reaches several sides counts as a side of its own."""
        return next((side for side in self.sides if machine in side), (machine,))

    def _decides(self, is_local: bool) -> bool:
        """Says whether reads of this kind have to agree. If the sides have diverged, only local reads show that every
        replica has settled. Otherwise they would only wait for a member of Raft to catch up, which can take long."""
        return not is_local or not self.had_one_history()

    def _all_agree(self) -> bool:
        if len(set(self._after_healing.values())) > 1:
            return False
        awaited = {(machine, is_local) for machine, is_local in self._readers if self._decides(is_local)}
        if not awaited <= self._after_healing.keys():
            return False
        writing = {write.side for write in self.writes} | {side for side, _ in self.failures}
        return writing <= {self._side_of(machine) for machine, _ in self._after_healing}

    def had_one_history(self) -> bool:
        """Says whether at most one side has acknowledged writes, and no read has missed any."""
        if self._earlier is not None and not self._earlier.had_one_history():
            return False
        acknowledging = {write.side for write in self.writes if write.acknowledged <= self.until}
        return len(acknowledging) <= 1 and not self._last_stale

    def _agreement_on(self, value: Hashable, *, is_stale: bool) -> Agreement:
        if not is_stale and self.had_one_history():
            return Agreement(value, keeps_all=True)
        winners = [write for write in self.writes if write.value == value]
        if len(winners) != 1:
            return Agreement(value)
        (winner,) = winners
        lost = self._lost_to(winner)
        rivals = [write for write in self.writes if write.side != winner.side]
        return Agreement(value, lost, may_be_more=len(lost) < len(rivals) or self._earlier is not None)

    def _lost_to(self, winner: Write) -> tuple[Write, ...]:
        lost: list[Write] = []
        for side in self.sides:
            if side != winner.side:
                lost += [write for write in self._unread(side, winner.side) if self._was_missed(write, winner)]
        return tuple(sorted(lost, key=lambda write: write.began))

    def _unread(self, side: Machines, other: Machines) -> list[Write]:
        """Returns the writes of `side` after the last one that `other` has read during the cut."""
        unread: list[Write] = []
        for write in self.acknowledged_on(side):
            unread.append(write)
            if (other, write.value) in self._seen:
                unread.clear()
        return unread

    def _was_missed(self, write: Write, winner: Write) -> bool:
        if winner.acknowledged < write.began:
            return True  # an older value has won, as it can with a wrong clock
        return write.acknowledged < self._last_stale.get(winner.side, -math.inf)
