"""A counter: a read has the sum of the deltas that were acknowledged before it, and of some that were still open."""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Sequence
from itertools import accumulate
from operator import attrgetter

from capstan.checkers.checker import Finding
from capstan.checkers.datatypes.final_reads import MAY_BE_STALE, answered_final_reads, is_foreign
from capstan.checkers.datatypes.tally import Tally, by_key, course_finding
from capstan.history.record import NEVER, Operation

MAX_BITS = 1 << 28
"""The work that may go into the exact sums of unanswered adds. Beyond it, final reads are held to the bounds only."""
_READ = (
    "the read by {0.client} at {0.start} returned {value}, but the adds that were acknowledged by then sum to {done}"
)
_OUTSIDE = _READ + ", and with those still open the counter was between {least} and {most}"
_END = "{0.server} has {value} in the end, at {0.end}, but the {adds} acknowledged adds sum to {done}"
_END_IN_DOUBT = _END + ", and no choice of the {doubtful} unanswered ones makes up the difference"


def check_counter(history: Sequence[Operation]) -> Finding:
    """Returns the course's finding, which is about the final reads only."""
    tally = judge_counters(history, linearizable=False, settled=True)
    tally.unit, tally.judged = "adds", tally.counts["acknowledged"]
    return course_finding("counter", tally)


def judge_counters(history: Sequence[Operation], *, linearizable: bool = True, settled: bool = False) -> Tally:
    """Judges each key's final reads, and with `linearizable` its others too. `settled` requires final reads."""
    tally, foreign = Tally("reads"), not settled and is_foreign(history)
    tally.start_counts("attempted", "acknowledged", "too-low", "too-high", "impossible")
    for operations in by_key(history):
        adds, reads = [o for o in operations if o.kind == "add"], tally.answered(operations, "read")
        counter = _Counter(adds, tally)
        if reads and (foreign or not (adds or settled)):
            finals = [o for o in reads[-1:] if not (linearizable and o.mode in MAY_BE_STALE)]
        else:
            finals = answered_final_reads(operations, tally)
        last = set(map(id, finals))
        others = [o for o in reads if o.mode not in MAY_BE_STALE and id(o) not in last] if linearizable else []
        for read in finals:
            counter.judge_final(read)
        for read in others:
            counter.judge_read(read)
        tally.judged += len(finals) + len(others)
        tally.left_out["reads that may be stale"] += len(reads) - len(finals) - len(others)
    return tally


class _Sums:
    """The running sums of the positive and of the negative deltas, in the order of the adds' starts or ends."""

    def __init__(self, adds: Sequence[Operation], time: str) -> None:
        ordered = sorted(adds, key=attrgetter(time))
        self.times: list[float] = list(map(attrgetter(time), ordered))
        self.up = [0, *accumulate(max(o.value, 0) for o in ordered)]
        self.down = [0, *accumulate(min(o.value, 0) for o in ordered)]


class _Counter:
    def __init__(self, adds: Sequence[Operation], tally: Tally) -> None:
        self._tally = tally
        self._begun = _Sums([o for o in adds if o.outcome != "fail"], "start")
        self._done = _Sums([o for o in adds if o.outcome == "ok"], "end")
        self._doubtful = [o.value for o in adds if o.outcome == "unknown"]
        self._possible = _possible_sums(self._doubtful)
        self._quiet_from = max([-NEVER, *self._begun.times[-1:], *self._done.times[-1:]])
        tally.counts.update(attempted=len(adds), acknowledged=len(self._done.times))

    def _bounds(self, done: int, begun: int) -> tuple[int, int, int]:
        """Returns the least value, the acknowledged sum and the greatest value when so many adds are done and begun."""
        up, down = self._done.up[done], self._done.down[done]
        return up + self._begun.down[begun], up + down, down + self._begun.up[begun]

    def judge_read(self, read: Operation) -> None:
        value, before = read.result or 0, bisect_left(self._done.times, read.start)
        least, done, most = self._bounds(before, bisect_right(self._begun.times, read.end))
        if not least <= value <= most:
            kind, template = "too-low" if value < least else "too-high", _READ if least == most else _OUTSIDE
            self._tally.found(kind, template, read, value=value, done=done, least=least, most=most)

    def judge_final(self, read: Operation) -> None:
        if read.start <= self._quiet_from:
            self.judge_read(read)
            return
        value, (least, done, most) = read.result or 0, self._bounds(-1, -1)
        kind = "too-low" if value < least else "too-high" if value > most else "impossible"
        if kind == "impossible" and self._possible is None:
            self._tally.left_out["the exact sums of final reads, which are within their bounds"] += 1
        elif kind != "impossible" or not (self._possible or 0) >> (value - least) & 1:
            template, adds = _END_IN_DOUBT if self._doubtful else _END, len(self._done.times)
            self._tally.found(kind, template, read, value=value, done=done, adds=adds, doubtful=len(self._doubtful))


def _possible_sums(deltas: Sequence[int]) -> int | None:
    """Returns a number whose bit n is set if some of the deltas sum to n more than the least sum. None is too many."""
    shifts = []
    for size, count in Counter(map(abs, deltas)).items():
        # Bundles of 1, 2, 4, ... equal deltas and the rest make up every number of them.
        bundles = [1 << power for power in range(count.bit_length() - 1)]
        shifts += [size * bundle for bundle in (*bundles, count - sum(bundles))]
    if len(shifts) * sum(shifts) > MAX_BITS:
        return None
    possible = 1
    for shift in shifts:
        possible |= possible << shift
    return possible
