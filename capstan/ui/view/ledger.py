"""The CAP ledger, counted as operations end: what the clients on each machine got since the faults last changed."""

import math
from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass

from capstan.ui.view.cut_writes import CutWrites, Machines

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


@dataclass(frozen=True, slots=True)
class Answer:
    """How a request has ended. `value` is what it has read or was to write, and None if there is none."""

    began: float
    outcome: str
    value: Hashable


class Ledger:
    """Counts the requests for all keys, and follows the values of one: the first that is asked for in a cut.

    `on_change` is called whenever a request has ended."""

    def __init__(self, on_change: Callable[[], None] = lambda: None) -> None:
        self.key: str | None = None
        self.cut: CutWrites | None = None
        """The present cut, or the last one until the next fault."""
        self._on_change = on_change
        self._answers: dict[tuple[str, str], Answer] = {}
        self.since = -math.inf
        self._counts: Counter[tuple[str, str, str]] = Counter()
        self._newest: dict[str, tuple[float, int]] = {}
        self._acknowledged: dict[tuple[str, Hashable], float] = {}

    def restart(self, now: float) -> None:
        """Operations that are under way count for neither period: they met both."""
        self.since = now
        self._counts.clear()
        self._answers.clear()

    def divide(self, sides: Sequence[Machines]) -> None:
        """Says which sides there have been since the last `restart`."""
        present = None if self.cut is None or self.cut.is_healed else self.cut
        if len(sides) <= 1:
            if present is not None:
                self.cut = present.healed(self.since)
        elif present is None:
            self.cut, self.key = CutWrites(sides, self.since), None
        elif present.sides != tuple(sides):
            self.cut = CutWrites(sides, self.since, present)

    def forget_healed_cut(self) -> None:
        if self.cut is not None and self.cut.is_healed:
            self.cut = None

    def _cut_of(self, key: str) -> CutWrites | None:
        return self.cut if key == self.key else None

    def begin(self, now: float, machine: str, row: str, key: str) -> Request:
        if self.key is None:
            self.key = key
        if row == WRITE and (cut := self._cut_of(key)):
            cut.begin_write()
        return Request(machine, row, key, now, self._newest.get(key, (-math.inf, 0)))

    def written(self, now: float, request: Request, value: Hashable, revision: int) -> None:
        """`revision`, here and in `read`: 0 if the members do not share revisions."""
        began, highest = self._newest.get(request.key, request.newest)
        self._newest[request.key] = max(began, request.began), max(highest, revision)
        self._acknowledged[request.key, value] = now
        if len(self._acknowledged) > KEPT_WRITES:
            del self._acknowledged[next(iter(self._acknowledged))]
        if cut := self._cut_of(request.key):
            cut.written(request.machine, value, request.began, now)
        self.count(request, ANSWERED, value)

    def is_stale(self, request: Request, value: Hashable, revision: int) -> bool:
        """Returns whether the value had certainly been overwritten when the read began."""
        began, highest = request.newest
        written = -math.inf if value is None else self._acknowledged.get((request.key, value), math.inf)
        return written < began or 0 < revision < highest

    def read(self, request: Request, value: Hashable, revision: int) -> None:
        is_stale = self.is_stale(request, value, revision)
        if cut := self._cut_of(request.key):
            cut.read(request.machine, value, request.began, is_local=request.row == LOCAL_READ, is_stale=is_stale)
        self.count(request, STALE if is_stale else ANSWERED, value)

    def count(self, request: Request, outcome: str, value: Hashable = None) -> None:
        self._on_change()
        if request.row == WRITE and outcome != ANSWERED and (cut := self._cut_of(request.key)):
            cut.not_written(request.machine, outcome, request.began)
        if request.began < self.since:
            return
        self._counts[request.machine, request.row, outcome] += 1
        if request.key != self.key:
            return
        if request.row == WRITE and outcome == ANSWERED and value is None:
            return  # a compare-and-set that has written nothing
        before = self._answers.get((request.machine, request.row))
        if before is None or before.began <= request.began:
            self._answers[request.machine, request.row] = Answer(request.began, outcome, value)

    def answers(self, machines: Sequence[str]) -> dict[str, Answer]:
        """Returns the answer to the latest request of each row that has ended on these machines."""
        found = {}
        for row in ROWS:
            if own := [self._answers[m, row] for m in machines if (m, row) in self._answers]:
                found[row] = max(own, key=lambda answer: (answer.began, answer.outcome == STALE))
        return found

    def rows(self, machines: Sequence[str]) -> dict[str, list[int]]:
        """The counts in the order of OUTCOMES, of the rows that have any."""
        found = {row: [sum(self._counts[m, row, outcome] for m in machines) for outcome in OUTCOMES] for row in ROWS}
        return {row: counts for row, counts in found.items() if any(counts)}
