"""Requests that wait in a member: writes until their log entry is applied, reads until it is certain that this member
leads."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from cluster.base.errors import StatusError

Operation = list[Any]
"""[code, source, serial, *arguments]: store/server/commands.py."""


class Responder(Protocol):
    """`place`: of the request in its message."""

    def ok(self, place: int, body: Any) -> None: ...

    def error(self, place: int, error: StatusError) -> None: ...


class Proposal:
    """Operations of one message on their way into the log, and the place of each in the message. `answers`: None for
    the member's own proposals. `deadline`: on the loop's clock, 0 for none. `term`: in which the leader accepted
    them."""

    __slots__ = ("answers", "deadline", "operations", "places", "term")

    def __init__(
        self, operations: list[Operation], places: list[int], answers: Responder | None, deadline: float = 0.0
    ) -> None:
        self.operations = operations
        self.places = places
        self.answers = answers
        self.deadline = deadline
        self.term = 0

    def refuse(self, error: StatusError) -> None:
        if self.answers is not None:
            for place in self.places:
                self.answers.error(place, error)

    def resolve(self, results: list[Any]) -> None:
        """`results`: for each operation the body of its answer, or a StatusError."""
        answers = self.answers
        if answers is None:
            return
        for place, result in zip(self.places, results, strict=True):
            if isinstance(result, StatusError):
                answers.error(place, result)
            else:
                answers.ok(place, result)


@dataclass(slots=True)
class PendingRead:
    """Linearizable reads of one message. `serve` answers them from the state when that is new enough."""

    serve: Callable[[], None]
    refuse: Callable[[StatusError], None]
    deadline: float


class PendingEntry:
    """The operations of one log entry, and the proposals that they came from."""

    __slots__ = ("operations", "owners", "term")

    def __init__(self, operations: list[Operation], owner: Proposal) -> None:
        self.operations = operations
        self.owners = [owner]
        self.term = 0

    def add(self, proposal: Proposal) -> None:
        self.operations = self.operations + proposal.operations
        self.owners.append(proposal)

    def refuse(self, error: StatusError) -> None:
        for proposal in self.owners:
            proposal.refuse(error)

    def resolve(self, results: list[Any]) -> None:
        start = 0
        for proposal in self.owners:
            end = start + len(proposal.operations)
            proposal.resolve(results if end - start == len(results) else results[start:end])
            start = end


class PendingRequests:
    """Writes by the index of their entry, and reads by their round. `pending`: how many operations are under way, in
    the log or not yet."""

    def __init__(self, name: str) -> None:
        self.pending = 0
        self._name = name
        self._batches: dict[int, PendingEntry] = {}
        self._unconfirmed: dict[int, list[PendingRead]] = {}
        self._confirmed: list[tuple[int, list[PendingRead]]] = []

    def make_entries(self, proposals: Sequence[Proposal], most: int, now: float) -> list[PendingEntry]:
        """One entry for all proposals of a turn, or more with at most `most` operations each. A proposal whose deadline
        is over is dropped."""
        batches: list[PendingEntry] = []
        for proposal in proposals:
            count = len(proposal.operations)
            if 0 < proposal.deadline <= now:
                self.pending -= count
            elif batches and len(batches[-1].operations) + count <= most:
                batches[-1].add(proposal)
            else:
                batches.append(PendingEntry(proposal.operations, proposal))
        return batches

    def reject(self, proposals: Sequence[Proposal], error: StatusError) -> None:
        """They did not get into the log."""
        for proposal in proposals:
            self.pending -= len(proposal.operations)
            proposal.refuse(error)

    def track(self, first: int, term: int, batches: Sequence[PendingEntry]) -> None:
        """They are in the log, from index `first` on."""
        for index, batch in enumerate(batches, first):
            batch.term = term
            if index in self._batches:
                self._drop(index, "the leader has changed; it may still be committed")
            self._batches[index] = batch

    def pop(self, index: int) -> PendingEntry | None:
        """Of an entry that is committed now: resolve it; or refuse it if the entry is of another term, for then this
        one will certainly never be committed."""
        batch = self._batches.pop(index, None) if self._batches else None
        if batch is not None:
            self.pending -= len(batch.operations)
        return batch

    def drop_up_to(self, index: int) -> None:
        """A snapshot took the place of the entries up to there."""
        for waiting in [waiting for waiting in self._batches if waiting <= index]:
            self._drop(waiting, "a snapshot has replaced the log; it may or may not have happened")

    def _drop(self, index: int, why: str) -> None:
        batch = self._batches.pop(index)
        self.pending -= len(batch.operations)
        batch.refuse(StatusError("Dropped", why))

    # ── reads ────────────────────────────────────────────────────────────────────────────────────────────────

    def add_reads(self, context: int, reads: list[PendingRead]) -> None:
        self._unconfirmed[context] = reads

    def confirm_reads(self, context: int, index: int | None) -> None:
        """The round is over: serve the reads when `index` is applied; None: leadership is lost."""
        reads = self._unconfirmed.pop(context, [])
        if index is not None:
            self._confirmed.append((index, reads))
            return
        error = StatusError("NoQuorum", f"{self._name} no longer leads; the read was refused")
        for read in reads:
            read.refuse(error)

    def serve(self, applied: int, now: float) -> None:
        """Answer the confirmed reads for which the applied state is new enough."""
        if not self._confirmed:
            return
        later = []
        for index, reads in self._confirmed:
            if index > applied:
                later.append((index, reads))
                continue
            for read in reads:
                if not 0 < read.deadline <= now:
                    read.serve()
        self._confirmed = later
