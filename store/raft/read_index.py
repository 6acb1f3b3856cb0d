"""ReadIndex (6.4): linearizable reads without a log entry; all that wait share one round of heartbeats.

A read is safe at the commit index that the leader had when the read's round was opened, once a majority has answered
that round or a later one. The lease (6.4.1) is counted from the opening of the newest round that a majority has
answered.
"""

from collections import deque
from math import inf

type ReadState = tuple[int, int | None]
"""(context, index to have applied), or (context, None): refused."""

FIRST = 1
"""The first round: an Append of round 0 belongs to none and gets no reply."""


class ReadIndexQueue:
    """Rounds count up within one term, and every message has its term."""

    def __init__(self) -> None:
        self.round = FIRST
        self.needed = FIRST
        """The newest round that reads wait for: it must be sent even if there is nothing else to send."""
        self.opened_at = -inf
        """When the newest round was opened: no message of it was sent before."""
        self.confirmed_at = -inf
        """When the newest round that a majority has answered was opened."""
        self.waiting: list[int] = []
        """Reads that are in no round yet."""
        self._open: deque[tuple[int, float, int, list[int]]] = deque()
        """(round, opened at, commit index, reads) of each round that no majority has answered yet."""

    @property
    def unconfirmed(self) -> bool:
        """Is a round still open?"""
        return bool(self._open)

    def add(self, context: int) -> None:
        self.waiting.append(context)

    def open_empty_round(self, now: float) -> None:
        """A round without reads, which goes out with the next message."""
        self.round += 1
        self.opened_at = now
        self._open.append((self.round, now, 0, []))

    def open_round(self, commit: int, now: float) -> None:
        """One round for all reads that wait, at this commit index. It must be sent."""
        self.round += 1
        self.needed = self.round
        self.opened_at = now
        self._open.append((self.round, now, commit, self.waiting))
        self.waiting = []

    def confirm(self, round: int) -> list[ReadState]:
        """A majority has answered `round`, and so every earlier one."""
        answers: list[ReadState] = []
        while self._open and self._open[0][0] <= round:
            _, self.confirmed_at, index, contexts = self._open.popleft()
            answers.extend((context, index) for context in contexts)
        return answers

    def forget_lease(self) -> None:
        """The voters have changed: those that have answered so far may not be a majority of them."""
        self.confirmed_at = -inf

    def reject_all(self) -> list[ReadState]:
        """Leadership is lost."""
        contexts = [context for *_, group in self._open for context in group] + self.waiting
        self._open.clear()
        self.waiting = []
        self.round = self.needed = FIRST
        self.opened_at = self.confirmed_at = -inf
        return [(context, None) for context in contexts]
