"""What a raft core owes its shell, checked on what passes between the two: messages in, a `Ready` out.

A mistake is named when it is made, long before it loses a write. Every store member is watched, and so is a student's
core in the labs.
"""

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import Protocol

from store.raft.messages import (
    Append,
    AppendReply,
    Entry,
    HardState,
    InstallSnapshot,
    Message,
    SnapshotMeta,
    Vote,
    VoteReply,
)

DUTIES: Mapping[str, tuple[str, str]] = {
    "term-never-back": ("A member's term never goes back, not even over a restart", "3.3"),
    "older-term-refused": ("A request of an earlier term is refused", "3.3"),
    "one-vote-per-term": ("A member votes for at most one candidate in a term", "3.4"),
    "vote-for-current-log": ("A candidate whose log is behind the voter's gets no vote", "3.6.1"),
    "vote-durable": ("Term and vote are on the disk before another member learns of the vote", "3.8"),
    "log-matching": ("Entries are appended only where the entry before them matches the leader's", "3.5"),
    "cut-only-conflicts": ("A log is cut only at an entry that conflicts, and never at a committed one", "3.5"),
    "ack-durable": ("Entries are on the disk before they are acknowledged", "3.8"),
    "commit-own-term": ("Only a leader commits by counting, and only an entry of its own term", "3.6.2"),
    "apply-in-order": ("Committed entries are applied in the order of the log, each once", "3.5"),
}
"""By name: the duty, and its section in Ongaro's thesis."""


class Work(Protocol):
    """The part of a `Ready` that the duties are about."""

    @property
    def hard(self) -> HardState | None: ...
    @property
    def entries(self) -> Sequence[Entry]: ...
    @property
    def immediate(self) -> Sequence[Message]: ...
    @property
    def messages(self) -> Sequence[Message]: ...
    @property
    def committed(self) -> Sequence[Entry]: ...


class Duties:
    """For one boot of one member, from what its disk had. `report(duty, sentence)`: the member is the subject that the
    sentence lacks."""

    def __init__(
        self, hard: HardState, snapshot: SnapshotMeta, entries: Sequence[Entry], report: Callable[[str, str], None]
    ) -> None:
        self._report = report
        self._written = self._durable = hard
        self._syncing: deque[tuple[int, HardState, int]] = deque()
        """Writes under way: number of the Ready, hard state, last index."""
        self._vote = (hard.term, hard.vote)
        self._requests: dict[str, Vote] = {}
        self._appends: list[Append] = []
        """With entries, since the last Ready."""
        self._announced = hard.commit
        """The highest commit index that the member has not found out by itself."""
        self._led = 0
        self.installed(snapshot)
        self._extend([entry for entry in entries if entry.index > snapshot.index])
        self._stable: int = self._last

    def installed(self, snapshot: SnapshotMeta) -> None:
        """A durable snapshot has replaced the log."""
        self._terms = [(snapshot.index, snapshot.term)]
        """The first index of each term in the log."""
        self._last: int = snapshot.index
        self._stable = snapshot.index
        self._applied = snapshot.index
        self._syncing = deque([(number, hard, snapshot.index) for number, hard, _ in self._syncing])

    def saved(self, snapshot: SnapshotMeta) -> None:
        """The member's own snapshot is durable. It may have entries that a slow log has not synced yet."""
        self._stable = max(self._stable, snapshot.index)

    def received(self, message: Message) -> None:
        if type(message) is Append:
            if message.commit > self._announced:
                self._announced = message.commit
            if message.entries:
                self._appends.append(message)
        elif type(message) is Vote:
            self._requests[message.src] = message
        elif type(message) is InstallSnapshot:
            self._announced = max(self._announced, message.index)

    def ready(self, number: int, work: Work, leads: int) -> None:
        """`leads`: the term in which the member leads now, or 0."""
        hard, entries = work.hard, work.entries
        if entries:
            self._check_entries(entries)
            self._extend(entries)
        if self._appends:
            self._appends = []
        before = self._written
        if hard is not None:
            self._written = hard
        if entries or hard is not None:
            self._syncing.append((number, self._written, self._last))
        for message in work.immediate:
            if type(message) is not Append:
                self._check_promise(message, self._durable, self._stable, bool(entries))
        for message in work.messages:
            self._check_promise(message, self._written, self._last, bool(entries))
        if hard is not None:
            if hard.term < before.term:
                self._report("term-never-back", f"went back from term {before.term} to term {hard.term}")
            elif hard.term == before.term and before.vote and hard.vote != before.vote:
                self._report("one-vote-per-term", f"took back its vote for {before.vote} in term {hard.term}")
        if work.committed:
            self._check_commit(work.committed, leads)
        if leads:
            self._led = leads

    def durable(self, number: int) -> None:
        """All that was written up to this Ready is on the disk."""
        syncing = self._syncing
        while syncing and syncing[0][0] <= number:
            _, self._durable, last = syncing.popleft()
            if last > self._stable:
                self._stable = last

    def _term_at(self, index: int) -> int | None:
        """0 beyond the log's end; None before its beginning."""
        if index > self._last:
            return 0
        for first, term in reversed(self._terms):
            if first <= index:
                return term
        return None

    def _extend(self, entries: Sequence[Entry]) -> None:
        terms = self._terms
        if entries and entries[0].index <= self._last:
            kept = next((e.index - 1 for e in entries if self._term_at(e.index) != e.term), entries[-1].index)
            self._stable = min(self._stable, kept)
            self._syncing = deque([(number, hard, min(last, kept)) for number, hard, last in self._syncing])
            while len(terms) > 1 and terms[-1][0] >= entries[0].index:
                terms.pop()
        for entry in entries:
            if entry.term != terms[-1][1]:
                terms.append((entry.index, entry.term))
            self._last = entry.index

    def _check_entries(self, entries: Sequence[Entry]) -> None:
        first, last = entries[0].index, entries[-1].index
        if first > self._last + 1:
            self._report("log-matching", f"wrote entry {first} to a log that ends at {self._last}")
        # Of several Appends in one turn, each may have changed what the next one met.
        alone = len(self._appends) == 1
        if first <= self._last:
            conflict = next((e.index for e in entries if self._term_at(e.index) != e.term), None)
            if conflict is not None and conflict <= self._applied:
                self._report("cut-only-conflicts", f"replaced entry {conflict}, which was committed")
            elif conflict is None and last < self._last and alone:
                self._report("cut-only-conflicts", f"cut its log from {self._last} to {last} without a conflict")
        if alone and (append := self._appends[0]).entries[-1].term == entries[-1].term != self._led:
            if append.term < self._written.term and append.entries[-1].index == last:
                text = f"took entries from {append.src} of term {append.term} in term {self._written.term}"
                self._report("older-term-refused", text)
            elif (own := self._term_at(append.prev_index)) not in (None, append.prev_term):
                text = f"appended after its entry {append.prev_index} of term {own}"
                self._report("log-matching", f"{text}, where {append.src} has term {append.prev_term}")

    def _check_promise(self, message: Message, disk: HardState, last: int, log_changed: bool) -> None:
        """`disk`, `last`: what is durable when the message leaves."""
        if type(message) is AppendReply:
            if message.index > last and not message.rejected and message.term >= self._written.term:
                self._report("ack-durable", f"acknowledged entry {message.index}, but its disk has {last}")
        elif type(message) is Vote:
            self._check_vote(message.term, message.src, disk)
        elif type(message) is VoteReply and message.granted:
            request = self._requests.get(message.dst)
            if request and request.term == message.term and self._vote != (message.term, message.dst):
                theirs, own = (request.last_term, request.last_index), (self._terms[-1][1], self._last)
                if theirs < own and not log_changed:
                    text = f"voted for {message.dst}, whose log ends at (term, index) {theirs}, behind its own {own}"
                    self._report("vote-for-current-log", text)
            self._check_vote(message.term, message.dst, disk)

    def _check_vote(self, term: int, candidate: str, disk: HardState) -> None:
        if term == self._vote[0] and self._vote[1] not in ("", candidate):
            self._report("one-vote-per-term", f"voted for {self._vote[1]} and for {candidate} in term {term}")
        elif disk.term <= term and (disk.term, disk.vote) != (term, candidate):
            text = f"sent its vote for {candidate} in term {term}"
            self._report("vote-durable", f"{text}, but its disk has term {disk.term} and vote {disk.vote!r}")
        if term >= self._vote[0]:
            self._vote = (term, candidate)

    def _check_commit(self, committed: Sequence[Entry], leads: int) -> None:
        for entry in committed:
            if entry.index != self._applied + 1:
                self._report("apply-in-order", f"applied entry {entry.index} after entry {self._applied}")
            self._applied = entry.index
        if entry.index > self._announced and entry.term != leads and entry.term != self._led:
            how = f"by counting, as leader of term {leads}" if leads else "though no leader had committed it"
            self._report("commit-own-term", f"committed entry {entry.index} of term {entry.term} {how}")
