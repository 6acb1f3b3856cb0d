"""The log, the term and the vote in memory, with the methods that raftos calls on its own files.

They know what has changed since it was last taken, and the member appends just that to its write-ahead log.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, TypedDict

from store.raft.messages import Entry, HardState, SnapshotMeta


class LogEntry(TypedDict):
    term: int
    command: bytes


class Ballot:
    """Takes the place of `FileStorage`. `voted_in` is the term in which the vote was given, or -1 without one."""

    def __init__(self, hard: HardState) -> None:
        self.term = hard.term
        self.voted_for = hard.vote or None
        self.voted_in = hard.term if hard.vote else -1

    def exists(self, name: str) -> bool:
        return True

    def update(self, fields: Mapping[str, Any]) -> None:
        self.term = fields.get("term", self.term)
        if "voted_for" in fields:
            self.voted_for = fields["voted_for"]
            self.voted_in = self.term if self.voted_for else -1


class Log:
    """Takes the place of `Log`. Of the entry `base` only the term is left, and a snapshot has all before it."""

    def __init__(self, snapshot: SnapshotMeta, entries: Sequence[Entry], commit: int) -> None:
        self.base: int
        self.commit_index: int
        self.last_applied: int
        self.last_log_index: int
        self.restart_at(snapshot)
        self._entries += [LogEntry(term=entry.term, command=entry.data) for entry in entries]
        self.last_log_index += len(entries)
        self._saved: int = self.last_log_index
        self.commit_index = max(commit, snapshot.index)
        self.next_index: dict[str, int] = {}
        self.match_index: dict[str, int] = {}
        self.is_migrated = False
        """Says whether the entries were written by the published package."""

    def restart_at(self, snapshot: SnapshotMeta) -> None:
        """Replaces the whole log by a snapshot that has been applied."""
        self._entries = [LogEntry(term=snapshot.term, command=b"")]
        self.base = self.last_log_index = self._saved = snapshot.index
        self.commit_index = self.last_applied = snapshot.index

    # ── what raftos calls ────────────────────────────────────────────────────────────────────────────────────

    def __getitem__(self, index: int) -> LogEntry:
        if not self.base <= index <= self.last_log_index:
            raise IndexError(f"entry {index} is not among {self.base} to {self.last_log_index}")
        return self._entries[index - self.base]

    def __bool__(self) -> bool:
        return self.last_log_index > 0

    @property
    def last_log_term(self) -> int:
        return self[self.last_log_index]["term"]

    def write(self, term: int, command: bytes) -> LogEntry:
        self._entries.append(LogEntry(term=term, command=command))
        self.last_log_index += 1
        return self._entries[-1]

    def erase_from(self, index: int) -> None:
        del self._entries[index - self.base :]
        self.last_log_index = index - 1
        self._saved = min(self._saved, index - 1)

    # ── what the repairs and the member call ─────────────────────────────────────────────────────────────────

    def term_at(self, index: int) -> int:
        """Returns the term of an entry, or 0 if it is not here."""
        return self[index]["term"] if self.base <= index <= self.last_log_index else 0

    def has(self, index: int, term: int) -> bool:
        return self.base <= index <= self.last_log_index and self[index]["term"] == term

    def entries_from(self, first: int, most_bytes: int) -> list[LogEntry]:
        """Returns at least one entry, and further ones until they have about so many bytes."""
        found = []
        for index in range(first, self.last_log_index + 1):
            found.append(self[index])
            most_bytes -= len(found[-1]["command"]) + 32
            if most_bytes <= 0:
                break
        return found

    @contextmanager
    def ending_at(self, index: int) -> Iterator[None]:
        """Hides the entries after `index` meanwhile. Nothing may be written while any are hidden."""
        hidden = self.last_log_index - index
        self.last_log_index = index
        try:
            yield
        finally:
            self.last_log_index += hidden

    def take_unsaved(self) -> list[Entry]:
        """Returns the entries that are new since the last call. On the disk they replace those from their index on."""
        indexes = range(self._saved + 1, self.last_log_index + 1)
        self._saved = self.last_log_index
        return [Entry(self[index]["term"], index, self[index]["command"]) for index in indexes]

    def drop_before(self, index: int, most_entries: int, most_bytes: int) -> None:
        """Drops what a snapshot at `index` has, but keeps its last entries for followers that lag a little."""
        base = min(index, self._saved) - 1  # one entry stays, so that a leader always has one to send
        while base > max(self.base, index - most_entries) and most_bytes > 0:
            most_bytes -= len(self[base]["command"])
            base -= 1
        if base > self.base:
            del self._entries[: base - self.base]
            self.base = base
