"""Raft's hard state and entries as records of the write-ahead log, and the state that a run of them adds up to.

The log has checked its records before they are decoded here, so what does not decode is a bug or a foreign file.
"""

from collections.abc import Sequence
from dataclasses import replace

from cluster.bus.wire import WireError, pack, unpack
from store.raft.messages import Configuration, Entry, HardState, SnapshotMeta
from store.wal.format import MARK, Record, WalError

MALFORMED = (WireError, TypeError, ValueError, IndexError)
"""What decoding a foreign payload may raise."""


def encode_batch(hard: HardState, entries: Sequence[Entry]) -> bytes:
    """The hard state and the entries of one `Ready`, all or nothing. The hard state is always there, since the segment
    that had it before may be gone."""
    first = entries[0].index if entries else 0
    rows = [(entry.term, entry.kind, entry.data) for entry in entries]
    return pack(((hard.term, hard.vote, hard.commit, hard.id), first, rows))


def decode_batch(payload: bytes) -> tuple[HardState, list[Entry]]:
    state, first, rows = unpack(payload)
    return HardState(*state), [Entry(term, index, data, kind) for index, (term, kind, data) in enumerate(rows, first)]


def encode_mark(hard: HardState, meta: SnapshotMeta) -> bytes:
    """A snapshot from the leader replaced the whole log."""
    return pack(((hard.term, hard.vote, hard.commit, hard.id), meta.index, meta.term))


def decode_mark(payload: bytes) -> tuple[HardState, int, int]:
    """(hard state, index, term)."""
    state, index, term = unpack(payload)
    return HardState(*state), index, term


class Replay:
    """Reads the records in the order in which they were written: `add` each, then `finish`."""

    def __init__(self, snapshot_index: int) -> None:
        self.needs_mark = False
        """After `finish`: the log does not contain the snapshot, because a crash came before the mark, or before the
        entries that overwrite these were synced. The mark must be written then, or the next entries would seem to
        follow those that are in the log now."""
        self._snapshot_index = snapshot_index
        self._hard = HardState()
        self._entries: list[Entry] = []
        self._name = "wal"

    def add(self, name: str, record: Record) -> int:
        """The highest index of an entry in the record, 0 if it has none. `name`: of the segment's file."""
        self._name = name
        try:
            if record.type == MARK:
                self._hard = decode_mark(record.payload)[0]
                self._entries = []
                return 0
            self._hard, entries = decode_batch(record.payload)
        except MALFORMED as error:
            raise WalError(name, record.offset, f"a record that makes no sense ({error})") from error
        if not entries:
            return 0
        self._truncate(name, record.offset, entries[0].index)
        log = self._entries
        log.extend(entries)
        # A segment may begin long before the snapshot. `finish` needs only the last entry that the snapshot covers.
        covered = min(self._snapshot_index, log[-1].index) - log[0].index
        if covered > 0:
            del log[:covered]
        return entries[-1].index

    def _truncate(self, name: str, offset: int, first: int) -> None:
        """Entries from index `first` on follow, and replace those that are there."""
        log = self._entries
        expected = log[-1].index + 1 if log else self._snapshot_index + 1
        if first > expected and first > self._snapshot_index + 1:
            raise WalError(name, offset, f"entries {expected} to {first - 1} are missing")
        if log and log[0].index < first <= log[-1].index + 1:
            del log[first - log[0].index :]
        else:
            log.clear()

    def finish(self, snapshot: SnapshotMeta | None) -> tuple[HardState, list[Entry]]:
        """The hard state, and the entries above the snapshot."""
        hard, log = self._hard, self._entries
        meta = snapshot or SnapshotMeta(0, 0, Configuration(()))
        if log and log[0].index > meta.index + 1:
            raise WalError(self._name, 0, f"entries {meta.index + 1} to {log[0].index - 1} are in no snapshot")
        if log and log[0].index <= meta.index:
            at = meta.index - log[0].index
            self.needs_mark = at >= len(log) or log[at].term != meta.term
            log = [] if self.needs_mark else log[at + 1 :]
        if hard.term < meta.term:
            hard = replace(hard, term=meta.term, vote="")
        last = log[-1].index if log else meta.index
        return replace(hard, commit=min(max(hard.commit, meta.index), last)), log
