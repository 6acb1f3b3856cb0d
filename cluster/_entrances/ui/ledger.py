"""The CAP ledger, counted as operations end: what the clients on each machine got since the faults last changed."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Hashable, Sequence
from dataclasses import dataclass

ROWS = WRITE, READ, LOCAL_READ = "writes", "reads", "serializable reads"
OUTCOMES = ANSWERED, STALE, REFUSED, NO_ANSWER = "answered", "stale", "refused", "no answer"
KEPT_WRITES = 100_000


def failure(reason: str, *, definite: bool) -> str:
    return REFUSED if definite and reason != "Timeout" else NO_ANSWER


@dataclass(frozen=True, slots=True)
class Request:
    """`newest`: the latest beginning and the highest revision of the key's writes that were acknowledged before it."""

    machine: str
    row: str
    key: str
    began: float
    newest: tuple[float, int]


class Ledger:
    def __init__(self) -> None:
        self.since = -math.inf
        self._counts: Counter[tuple[str, str, str]] = Counter()
        self._newest: dict[str, tuple[float, int]] = {}
        self._acknowledged: dict[tuple[str, Hashable], float] = {}

    def restart(self, now: float) -> None:
        """Operations that are under way count for neither period: they met both."""
        self.since = now
        self._counts.clear()

    def begin(self, now: float, machine: str, row: str, key: str) -> Request:
        return Request(machine, row, key, now, self._newest.get(key, (-math.inf, 0)))

    def written(self, now: float, request: Request, value: Hashable, revision: int) -> None:
        """`revision`, here and in `read`: 0 if the members do not share revisions."""
        began, highest = self._newest.get(request.key, request.newest)
        self._newest[request.key] = max(began, request.began), max(highest, revision)
        self._acknowledged[request.key, value] = now
        if len(self._acknowledged) > KEPT_WRITES:
            del self._acknowledged[next(iter(self._acknowledged))]
        self.count(request, ANSWERED)

    def read(self, request: Request, value: Hashable, revision: int) -> None:
        """Stale: the value had certainly been overwritten when the read began."""
        began, highest = request.newest
        written = -math.inf if value is None else self._acknowledged.get((request.key, value), math.inf)
        self.count(request, STALE if written < began or 0 < revision < highest else ANSWERED)

    def count(self, request: Request, outcome: str) -> None:
        if request.began >= self.since:
            self._counts[request.machine, request.row, outcome] += 1

    def rows(self, machines: Sequence[str]) -> dict[str, list[int]]:
        """The counts in the order of OUTCOMES, of the rows that have any."""
        found = {row: [sum(self._counts[m, row, outcome] for m in machines) for outcome in OUTCOMES] for row in ROWS}
        return {row: counts for row, counts in found.items() if any(counts)}
