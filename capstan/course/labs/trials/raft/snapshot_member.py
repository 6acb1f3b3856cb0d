"""This raft member has a state machine, and a disk that holds a snapshot.

`log` and `applied` stay whole lists from index 1, as in `Member`: a snapshot from the leader is handed to the base
class as the entries that it stands for. So all duties of the earlier labs are judged unchanged, and this class adds
the comparison of that whole log with what the disk really has.
"""

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import replace
from weakref import WeakKeyDictionary

from capstan.course.labs.shells.raft import Node
from capstan.course.labs.shells.snapshots import SnapshotShell
from capstan.course.labs.simulation import Simulation, StopTrial
from capstan.course.labs.trials.raft.duties import CoreDuties
from capstan.course.labs.trials.raft.member import Member, member_names
from cluster.labs.raft import (
    CONFIGURATION,
    Config,
    Configuration,
    Entry,
    InstallSnapshot,
    Ready,
    Snapshot,
    SnapshotReply,
    Stored,
    decode,
)
from store.raft.messages import Message, SnapshotMeta

KEPT_ENTRIES = 10
"""A disk may keep this many entries although its snapshot covers them."""
SNAPSHOT_BYTES = 1000
WRITE_STEPS = ("nothing", "`hard`", "`snapshot`", "`discard`")
"""Each of these can be the last part of a Ready that is on the disk after a crash."""

_SOURCES: WeakKeyDictionary[Simulation, dict[tuple[int, bytes], list[Entry]]] = WeakKeyDictionary()


class SnapshotMember(Member):
    """This member's disk has `snapshot` and the entries in `disk`.

    It takes a snapshot whenever `compact_every` entries have been applied since the last one, or never if that is 0.
    """

    shell: SnapshotShell

    def __init__(
        self,
        sim: Simulation,
        name: str,
        send: Callable[[Message], None],
        observe: Callable[[Member, Ready], None] = lambda member, ready: None,
    ) -> None:
        super().__init__(sim, name, self._check_and_send, observe)
        self._transmit = send
        self.snapshot = Snapshot()
        self.disk: list[Entry] = []
        self.compact_every = 0
        self._sources = _SOURCES.setdefault(sim, {})
        """These are the entries that each snapshot of the trial stands for, by its index and data."""

    # ── snapshots ────────────────────────────────────────────────────────────────────────────────────────────

    def snapshot_of(self, entries: Sequence[Entry], data: bytes = b"") -> Snapshot:
        """Returns the snapshot of a state machine that has applied these entries."""
        data = data or (b"the state after entry %d" % len(entries)).ljust(SNAPSHOT_BYTES, b".")
        self._sources[len(entries), data] = list(entries)
        return Snapshot(len(entries), entries[-1].term, data, self.configuration_of(entries))

    def configuration_of(self, log: Sequence[Entry]) -> Configuration:
        last = next((entry for entry in reversed(log) if entry.kind == CONFIGURATION), None)
        return decode(last.data) if last else Configuration(member_names(self.sim))

    def compact(self, index: int, data: bytes = b"") -> None:
        data = self.snapshot_of(self.applied[:index], data).data
        if index > self._newest:
            self._owed = index
        self.take(self.shell.compact(index, data))

    def _compact_later(self, life: int, index: int) -> None:
        if life == self._life:
            self.compact(index)

    def _entries_in(self, snapshot: Snapshot, verb: str) -> list[Entry]:
        """Returns the entries that a snapshot of the core stands for. The trial ends if it is not a true one."""
        entries = self._sources.get((snapshot.index, snapshot.data))
        text = f"{self.name} {verb} a snapshot with index {snapshot.index}"
        if entries is None:
            self.sim.require(False, "true-snapshot", f"{text}, whose data is not the state after that entry")
            raise StopTrial
        term = entries[-1].term
        text = f"{text} and term {snapshot.term}, but that entry has term {term}"
        self.sim.insist(snapshot.term == term, "true-snapshot", text)
        return entries

    # ── the core ─────────────────────────────────────────────────────────────────────────────────────────────

    def _start(self, module: str, config: Config) -> Node:
        snapshot = self.snapshot
        self.log = self._whole_log()
        self.written = list(self.log)
        """This is the whole log, with the entries that the disk is still writing."""
        self.applied = self.log[: snapshot.index]
        self._newest = self._taken = snapshot.index
        self._owed = 0
        self._unwritten: deque[Ready] = deque()
        meta = SnapshotMeta(snapshot.index, snapshot.term)
        self._duties = CoreDuties(self.hard, meta, self.log, self._broken, self._is_quorum)
        self.shell = self.sim.start(self.name, SnapshotShell)
        stored = Stored(self.hard, self.disk, snapshot)
        return self.shell.boot(module, config, stored, self.sim.rng.getrandbits(32), self.now())

    def crash(self, steps: int | None = None) -> None:
        """Stops the member after `steps` parts of the write that is under way, or a random number of them."""
        if self.up and self._unwritten:
            ready = self._unwritten[0]
            steps = self.sim.rng.randrange(len(WRITE_STEPS)) if steps is None else steps
            self.hard = (ready.hard if steps >= 1 else None) or self.hard
            self._write(Ready(snapshot=ready.snapshot if steps >= 2 else None, discard=ready.discard * (steps >= 3)))
        super().crash()

    def receive(self, message: Message) -> None:
        if self.up and type(message) is SnapshotReply and message.done:
            self._acks[message.term, message.src] = max(self._acks[message.term, message.src], message.index)
        super().receive(message)

    def take(self, node: Node) -> None:
        ready = node.ready or Ready()
        whole = self._with_entries(ready, ready.snapshot) if ready.snapshot else ready
        if ready.discard > self._newest:
            self._check_discard(ready.discard, ready.snapshot is not None and whole.entries != ready.entries)
        self._note_entries(whole, node)
        for message in (*ready.immediate, *ready.messages):
            if type(message) is InstallSnapshot:
                self._check_offer(message)
        if ready._writes:  # noqa: SLF001
            self._unwritten.append(ready)
        super().take(node if whole is node.ready else replace(node, ready=whole))
        if self._owed and not self._unwritten:
            self._check_size()
        if self.compact_every and len(self.applied) >= max(self._taken, self._newest) + self.compact_every:
            self._taken = len(self.applied)
            delay = self.sim.rng.choice((0, 0, 0.05))
            self.sim.later(delay, self._compact_later, self._life, self._taken)

    def _note_entries(self, ready: Ready, node: Node) -> None:
        if ready.entries:
            self.written[ready.entries[0].index - 1 :] = ready.entries

    def _with_entries(self, ready: Ready, snapshot: Snapshot) -> Ready:
        """Returns the Ready with the entries that its snapshot adds to the log and to what is applied."""
        covered = self._entries_in(snapshot, "stores")
        text = f"{self.name} replaces its snapshot at entry {self._newest} by one at entry {snapshot.index}"
        self.sim.insist(snapshot.index >= self._newest, "never-back", text, unsafe=True)
        self._newest = snapshot.index
        self._owed = max(self._owed, snapshot.index)
        end = ready.entries[0].index - 1 if ready.entries else snapshot.index
        lacking = [entry for entry in covered[:end] if self.written[entry.index - 1 : entry.index] != [entry]]
        skipped = covered[len(self.applied) :]
        entries = covered[lacking[0].index - 1 : end] if lacking else []
        return replace(ready, entries=entries + ready.entries, committed=skipped + ready.committed)

    def _check_offer(self, message: InstallSnapshot) -> None:
        self._entries_in(Snapshot(message.index, message.snap_term, message.data, message.configuration), "sends")
        fields, whole = (message.offset, message.size, message.done), (0, len(message.data), True)
        text = f"{self.name} sent a snapshot with the (offset, size, done) {fields}, and not whole with {whole}"
        self.sim.require(fields == whole, "true-snapshot", text)
        has = self._acks[message.term, message.dst]
        text = f"{self.name} sent the snapshot at entry {message.index} to {message.dst}, which had acknowledged {has}"
        self.sim.require(has < message.index, "snapshot-only-if-needed", text)

    def _check_and_send(self, message: Message) -> None:
        if type(message) is SnapshotReply and message.done:
            own = self.log[: message.index]
            holds = any(index == message.index and own == entries for (index, _), entries in self._sources.items())
            text = f"{self.name} acknowledged a snapshot at entry {message.index}, which its disk does not have"
            self.sim.require(holds, "snapshot-durable", text)
        self._transmit(message)

    # ── the disk ─────────────────────────────────────────────────────────────────────────────────────────────

    def _write(self, ready: Ready) -> None:
        self.snapshot = ready.snapshot or self.snapshot
        if ready.discard or ready.entries:
            end = ready.entries[0].index if ready.entries else float("inf")
            self.disk = [entry for entry in self.disk if ready.discard < entry.index < end] + ready.entries

    def _rival(self) -> Entry | None:
        """Returns the stored entry that has the snapshot's index and another term."""
        snapshot = self.snapshot
        return next((e for e in self.disk if e.index == snapshot.index and e.term != snapshot.term), None)

    def _whole_log(self) -> list[Entry]:
        """Returns the log that a restart would find."""
        index = self.snapshot.index
        later = [] if self._rival() else [entry for entry in self.disk if entry.index > index]
        return self._sources.get((index, self.snapshot.data), []) + later

    def _check_discard(self, discard: int, replaced: bool) -> None:
        # A crash may come right after the removal, so entries that the same Ready stores again do not make up for it.
        lost = [] if replaced else self.written[self._newest : discard]
        if lost:
            text = f"{self.name} discards its entry {lost[-1].index}, but its snapshot ends at entry {self._newest}"
            self.sim.insist(False, "entries-kept", f"{text} and does not contradict it", unsafe=True)

    def _store(self, ready: Ready) -> None:
        super()._store(ready)
        self._write(self._unwritten.popleft())
        found, index = self._whole_log(), self.snapshot.index
        if not index:
            return
        text = ""
        if found != self.log and (rival := self._rival()):
            text = f"stores entries after its entry {index} of term {rival.term}, which its snapshot contradicts"
        elif len(found) > len(self.log):
            text = f"keeps entry {len(found)} on its disk, though its snapshot contradicts the log of that entry"
        self.sim.insist(not text, "no-stale-entries", f"{self.name} {text}")
        text = f"{self.name} has stored entries up to {len(self.log)}, but not all of them are on its disk"
        self.sim.insist(found == self.log, "entries-kept", text, unsafe=True)

    def _check_size(self) -> None:
        owed, self._owed = self._owed, 0
        text = f"{self.name} has stored no snapshot after compact({owed})"
        if self.sim.require(self.snapshot.index >= owed, "small-disk", text):
            kept = sum(entry.index <= self.snapshot.index for entry in self.disk)
            text = f"{self.name} keeps {kept} entries on its disk that its snapshot at entry {owed} covers"
            self.sim.require(kept <= KEPT_ENTRIES, "small-disk", text)
