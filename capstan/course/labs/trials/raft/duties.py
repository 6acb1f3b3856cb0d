"""A student's Raft has the store's duties, but may apply, write and answer at different times."""

from collections.abc import Callable, Iterable, Sequence

from store.duties import Duties, Work
from store.raft.messages import Append, AppendReply, Entry, HardState, InstallSnapshot, Message, SnapshotMeta, Vote


class CoreDuties(Duties):
    """A leader may apply the entries of earlier terms first, once a quorum has an entry of its own term.

    A leader that applies only what its own disk has does that while it is still writing its first entry. A core
    may also keep entries and answers back while its disk is busy, so that the written log lags behind its own.
    """

    def __init__(
        self,
        hard: HardState,
        snapshot: SnapshotMeta,
        entries: Sequence[Entry],
        report: Callable[[str, str], None],
        is_quorum: Callable[[Iterable[str]], bool],
    ) -> None:
        super().__init__(hard, snapshot, entries, report)
        self._is_quorum = is_quorum
        self._holders: frozenset[str] = frozenset()
        """These are the leader and the members that have acknowledged its first entry."""
        self._reign = 0
        """This is the latest term in which the member has led, or has had a message from a leader."""
        self._unwritten: list[tuple[int, Entry]] = []
        """No write has caught up with these applied entries. Each comes with the `_reign` in which it was applied."""
        self._eligible: dict[tuple[str, int], None] = {}
        """These candidates were not behind when they asked in that term. The log may grow before a vote leaves."""

    def received(self, message: Message) -> None:
        super().received(message)
        first, term = self._terms[-1]
        if type(message) is Append or type(message) is InstallSnapshot:
            self._reign = max(self._reign, message.term)
        if type(message) is Vote and (message.last_term, message.last_index) >= (term, self._last):
            self._eligible[message.src, message.term] = None
        if type(message) is Vote and (message.src, message.term) in self._eligible:
            del self._requests[message.src]
        if type(message) is AppendReply and not message.rejected and message.term == term and message.index >= first:
            self._holders |= {message.src, message.dst}

    def ready(self, number: int, work: Work, leads: int) -> None:
        first, term = self._terms[-1]
        if not leads:
            self._holders = frozenset()
        elif work.committed and term == leads and self._is_quorum(self._holders):
            self._announced = max(self._announced, first - 1)
        super().ready(number, work, leads)
        self._reign = max(self._reign, leads)
        self._unwritten += [(self._reign, entry) for entry in work.committed]
        self._unwritten = [(reign, entry) for reign, entry in self._unwritten if not self._is_written(reign, entry)]

    def _is_written(self, reign: int, entry: Entry) -> bool:
        # Until the term is written, a batch of an earlier term may still come and replace the entry for a while.
        return reign <= self._written.term and self._term_at(entry.index) in (None, entry.term)

    def _check_entries(self, entries: Sequence[Entry]) -> None:
        """Judges a write against the applied entries that earlier writes have had, and not against the later ones."""
        if len(self._appends) == 1:
            before = self._appends[0].prev_index, self._appends[0].prev_term
            if any((entry.index, entry.term) == before for entry in entries):
                self._appends = []  # The write also has the entries of earlier Appends.
        applied = self._applied
        if self._unwritten:
            self._applied = self._unwritten[0][1].index - 1
        super()._check_entries(entries)
        self._applied = applied
