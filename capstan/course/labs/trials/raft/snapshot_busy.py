"""These bursts of events at a busy disk also have snapshots of every kind, and the member's own compactions."""

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.busy import BusyCase, Event, busy_disk
from capstan.course.labs.trials.raft.snapshot_cases import SnapshotCase
from cluster.labs.raft import SnapshotReply
from store.raft.messages import Message


class BusySnapshotCase(BusyCase, SnapshotCase):
    _installed = 0
    """This is the highest index of a snapshot that the member has been given since its start."""

    def _events(self) -> list[Event]:
        snapshots = [self._cover_log, self._cover_more, self._cover_other_log, self._cover_committed]
        return [*super()._events(), *snapshots, self._compact_applied]

    def _events_of_a_leader(self) -> list[Event]:
        return [*super()._events_of_a_leader(), self._compact_applied]

    def _refusals(self) -> list[Message]:
        return [*super()._refusals(), SnapshotReply(self.a, self.name, self._term, 1, 0, False)]

    def _lose_power(self) -> None:
        super()._lose_power()
        self._installed = 0

    def _require_settled(self) -> None:
        super()._require_settled()
        applied = len(self.member.applied)
        text = f"acknowledged the snapshot at entry {self._installed}, and has applied {applied}"
        self.insist(applied >= self._installed, "snapshot-installed", text)

    def _send_snapshot(self, index: int) -> None:
        covered = self._log[:index]
        message = self.offer_of(self._leader, self._term, covered)
        # A leader commits an entry of an earlier term only together with one of its own.
        first = next(entry.index for entry in self._log if entry.term == self._term)
        if index > self._commit:
            self._commit = max(index, first)
        if self._common() < index:
            self._own = covered
        self._installed = max(self._installed, index)
        done = SnapshotReply(self.name, message.src, message.term, index, 0, True)
        text = f"has not answered the snapshot at entry {index} with `done`"
        self._owed.append((lambda reply: reply == done, "snapshot-installed", text))
        self._tell(f"{message.src} sends its snapshot at entry {index} in term {message.term}", message)

    def _cover_log(self) -> None:
        self._ensure_leader()
        self._send_snapshot(max(1, self._common() - self.sim.rng.randrange(2)))

    def _cover_more(self) -> None:
        self._ensure_leader()
        self._add_entry()
        self._send_snapshot(len(self._log))

    def _cover_other_log(self) -> None:
        self._depose()
        self._send_snapshot(len(self._log))

    def _cover_committed(self) -> None:
        self._ensure_leader()
        self._send_snapshot(max(1, self._commit - self.sim.rng.randrange(2)))

    def _compact_applied(self) -> None:
        if applied := len(self.member.applied):
            index = max(1, applied - self.sim.rng.randrange(2))
            self.sim.scene(f"{self.name} compacts at entry {index}{' while the disk is busy' * self.member.is_writing}")
            self.compact(index)


def busy_snapshots(sim: Simulation) -> None:
    busy_disk(sim, BusySnapshotCase)
