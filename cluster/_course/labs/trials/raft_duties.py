"""The duties of a student's Raft, which may apply its entries later than it commits them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from store.duties import Duties, Work
from store.raft.messages import AppendReply, Entry, HardState, Message, SnapshotMeta


class CoreDuties(Duties):
    """Duties that let a leader apply the entries of earlier terms first, once a quorum has an entry of its own term.

    A leader that applies only what its own disk has does that while it is still writing its first entry.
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
        """The members that have acknowledged the leader's first entry, and the leader."""

    def received(self, message: Message) -> None:
        super().received(message)
        first, term = self._terms[-1]
        if type(message) is AppendReply and not message.rejected and message.term == term and message.index >= first:
            self._holders |= {message.src, message.dst}

    def ready(self, number: int, work: Work, leads: int) -> None:
        first, term = self._terms[-1]
        if not leads:
            self._holders = frozenset()
        elif work.committed and term == leads and self._is_quorum(self._holders):
            self._announced = max(self._announced, first - 1)
        super().ready(number, work, leads)
