"""The log in memory: the entries above the last compaction, and up to where they are durable, committed and applied.

    first - 1 <= applied <= applying <= commit <= last;  first - 1 <= stable <= writing <= last

The shell is writing the entries up to `writing`, and they are durable up to `stable`; it is applying those up to
`applying`, and has applied those up to `applied`. A committed entry need not be stable here: a majority has it.
"""

from bisect import bisect_right
from collections import deque
from collections.abc import Sequence
from operator import attrgetter

from cluster.base.errors import InvariantViolation
from store.raft.messages import Entry, SnapshotMeta

_TERM = attrgetter("term")


class Log:
    """`snapshot` is the newest one; some entries below it are kept for followers that lag."""

    def __init__(self, snapshot: SnapshotMeta, entries: Sequence[Entry], commit: int) -> None:
        """`entries` as stored: those up to the snapshot are skipped, the rest must follow it without a gap."""
        self.snapshot = snapshot
        self.first = snapshot.index + 1
        self.base_term = snapshot.term
        self.entries = [entry for entry in entries if entry.index > snapshot.index]
        for expected, entry in enumerate(self.entries, self.first):
            if entry.index != expected:
                raise InvariantViolation(f"stored log: entry {entry.index} where {expected} is due")
        self.last = self.first + len(self.entries) - 1
        """Index of the last entry, or of the compaction when there is none."""
        self.stable = self.writing = self.last
        self._writes: deque[list[int]] = deque()
        """[number, last]: when write `number` is durable, so are the entries up to `last`."""
        if commit > self.last:
            raise InvariantViolation(f"stored log ends at {self.last}, but {commit} was committed and durable here")
        self.commit = max(snapshot.index, commit)
        self.applied = self.applying = snapshot.index
        self.is_commit_final = True
        """False only where an unsafe rule commits (`Config.commit_own_term`)."""

    @property
    def last_term(self) -> int:
        return self.entries[-1].term if self.entries else self.base_term

    def term(self, index: int) -> int | None:
        """None if the entry is compacted away or not here yet. At index 0, before the first entry, the term is 0."""
        place = index - self.first
        if place >= 0:
            return self.entries[place].term if index <= self.last else None
        return self.base_term if place == -1 else None

    def up_to_date(self, last_index: int, last_term: int) -> bool:
        """Is a log that ends so at least as up-to-date as this one (3.6.1)?"""
        return (last_term, last_index) >= (self.last_term, self.last)

    def conflict(self, index: int, term: int) -> tuple[int, int]:
        """The last entry up to `index` whose term is not above `term`, as (index, term): there two logs may agree, with
        whole terms skipped (3.5). At worst it is the place just below the log."""
        end = min(index, self.last) - self.first + 1
        if end <= 0:
            return min(index, self.first - 1), self.base_term if index >= self.first - 1 else 0
        place = bisect_right(self.entries, term, 0, end, key=_TERM)
        return self.first + place - 1, self.entries[place - 1].term if place else self.base_term

    def append(self, entries: Sequence[Entry]) -> None:
        """New entries of a leader, at the end."""
        if entries and entries[0].index != self.last + 1:
            raise InvariantViolation(f"appending entry {entries[0].index} after {self.last}")
        self.entries.extend(entries)
        self.last += len(entries)

    def match_term(self, prev_index: int, prev_term: int) -> bool:
        """The consistency check of AppendEntries (3.5)."""
        return self.term(prev_index) == prev_term

    def maybe_append(self, prev_index: int, prev_term: int, entries: Sequence[Entry]) -> Sequence[Entry] | None:
        """Entries from a leader: None if the entry before them does not match; else those that are new here. An entry
        that conflicts with one of ours truncates the log there; one that is here already is never cut off (3.5)."""
        if not self.match_term(prev_index, prev_term):
            return None
        if entries and (entries[0].index != prev_index + 1 or entries[-1].index != prev_index + len(entries)):
            raise InvariantViolation(f"entries {entries[0].index}..{entries[-1].index} sent to follow {prev_index}")
        new = entries[self._matching(entries) :] if prev_index < self.last else entries
        if new:
            if new[0].index <= self.last:
                self._cut(new[0].index)
            self.entries.extend(new)
            self.last += len(new)
        return new

    def _matching(self, entries: Sequence[Entry]) -> int:
        """How many of `entries` are in the log already."""
        here = min(len(entries), self.last - entries[0].index + 1) if entries else 0
        # Log Matching: if the last of them is here, so are all before it.
        if here and self.term(entries[here - 1].index) == entries[here - 1].term:
            return here
        for place in range(here):
            if self.term(entries[place].index) != entries[place].term:
                return place
        return here

    def _cut(self, index: int) -> None:
        if index <= self.commit:
            if self.is_commit_final:
                raise InvariantViolation(f"cutting the log at {index}, but {self.commit} is committed")
            self.commit = index - 1
            self.applying = min(self.applying, self.commit)
            self.applied = min(self.applied, self.commit)
        del self.entries[index - self.first :]
        self.last = index - 1
        self.stable = min(self.stable, index - 1)
        self.writing = min(self.writing, index - 1)
        self._discard_unstable(index)

    def _discard_unstable(self, index: int) -> None:
        """Writes under way include entries that were cut off: when they are done, these must not count as durable, even
        if the same entries come back meanwhile (a later write may have cut them off on disk)."""
        for write in self._writes:
            write[1] = min(write[1], index - 1)

    def batch(self, low: int, most_bytes: int) -> tuple[tuple[Entry, ...], int]:
        """Entries from `low` on, of at most so many bytes of data but at least one entry; and their bytes."""
        entries, start = self.entries, low - self.first
        size, end = len(entries[start].data), start + 1
        while end < len(entries):
            more = size + len(entries[end].data)
            if more > most_bytes:
                break
            size, end = more, end + 1
        return tuple(entries[start:end]), size

    def commit_to(self, index: int) -> None:
        """The commit index never goes back."""
        if index > self.last:
            raise InvariantViolation(f"committing {index}, but the log ends at {self.last}")
        self.commit = max(self.commit, index)

    def next_unstable_entries(self, number: int) -> list[Entry]:
        """Entries that are in no write yet. The shell writes them with write `number`; numbers count up."""
        new = self.entries[self.writing + 1 - self.first :]
        self.writing = self.last
        self._writes.append([number, self.last])
        return new

    def stable_to(self, number: int) -> None:
        """Write `number` and those before it are durable."""
        writes = self._writes
        while writes and writes[0][0] <= number:
            self.stable = max(self.stable, writes.popleft()[1])

    def next_committed_entries(self) -> list[Entry]:
        """Committed entries that the shell has not got yet, to apply."""
        before, self.applying = self.applying, self.commit
        return self.entries[before + 1 - self.first : self.commit + 1 - self.first]

    def compact(self, snapshot: SnapshotMeta, keep_from: int) -> None:
        """A durable snapshot exists: drop the entries below `keep_from` (at most snapshot.index + 1)."""
        if snapshot.index > self.applied or self.term(snapshot.index) != snapshot.term:
            raise InvariantViolation(
                f"snapshot at {snapshot.index} of term {snapshot.term}, but applied is {self.applied} "
                f"and the term there {self.term(snapshot.index)}"
            )
        self.snapshot = snapshot
        self.stable = max(self.stable, snapshot.index)
        base = min(keep_from, snapshot.index + 1) - 1
        term = self.term(base)
        if term is not None and base >= self.first:
            del self.entries[: base - self.first + 1]
            self.first, self.base_term = base + 1, term

    def tail(self, index: int, most: int, most_bytes: int) -> int:
        """The first of the last entries up to `index`, of which there are at most `most`, with at most so many
        bytes."""
        start = index + 1
        lowest = max(self.first, index + 1 - most)
        while start > lowest:
            most_bytes -= len(self.entries[start - 1 - self.first].data)
            if most_bytes < 0:
                break
            start -= 1
        return start

    def restore(self, snapshot: SnapshotMeta) -> None:
        """A received snapshot replaces everything."""
        if snapshot.index <= self.commit:
            raise InvariantViolation(f"restoring a snapshot at {snapshot.index}, but {self.commit} is committed")
        self.snapshot = snapshot
        self.entries = []
        self.first, self.base_term = snapshot.index + 1, snapshot.term
        self.last = self.stable = self.writing = self.commit = self.applying = self.applied = snapshot.index
        self._writes.clear()
