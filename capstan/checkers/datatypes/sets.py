"""A set that only grows: what was acknowledged or read is everywhere in the end, and nothing else is ever read."""

from collections.abc import Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Any

from capstan.checkers.checker import Finding
from capstan.checkers.datatypes.final_reads import (
    MAY_BE_STALE,
    UNANSWERED,
    answered_final_reads,
    is_foreign,
)
from capstan.checkers.datatypes.tally import Tally, by_key, course_finding
from capstan.history.record import Operation
from cluster.base.quantiles import quantile

_READ = "{0.server} answered a read at {0.end} with {element!r:.200}"
_UNEXPECTED = _READ + ", which had not been added"
_REFUSED = _UNEXPECTED + ": its add failed at {1.end} ({1.error})"
_TWICE = _READ + " twice"
_LOST = "{element!r:.200} is lost: {0.server} {how} it at {0.end}, and "
_LOST_ON_SOME = _LOST + "it is not on {others} in the end"
_LOST_ON_ALL = _LOST + "no final read has it (from {1.start} on)"
_STALE = "the read by {1.client} at {1.start} lacks {element!r:.200}, but {0.server} {how} it at {0.end}"
_HOW = {"add": "acknowledged", "read": "showed"}


def check_set(history: Sequence[Operation], name: str = "g-set", *, repeats: bool = False) -> Finding:
    """Returns the course's finding. With `repeats`, a read may list an element twice."""
    tally = judge_sets(history, duplicates=repeats, settled=True)
    finding = course_finding(name, tally)
    if finding.outcome != "ok":
        return finding
    median, most = tally.measures["stable-median"], tally.measures["stable-max"]
    summary = f"{finding.summary}; in every read after {median * 1000:.0f} ms (median), {most * 1000:.0f} ms at most"
    return replace(finding, summary=summary, figures=tally.measures)


def judge_sets(
    history: Sequence[Operation], *, duplicates: bool = False, linearizable: bool = False, settled: bool = False
) -> Tally:
    """Judges each key. With `settled`, final reads are required, and no add may take effect between two of them."""
    tally = Tally("elements", frozenset(["duplicated"] * duplicates + ["stale"] * (not linearizable)))
    tally.start_counts("attempted", "acknowledged", "ok", "lost", "recovered", "unexpected", "duplicated", "stale")
    foreign, delays = not settled and is_foreign(history), []
    for operations in by_key(history):
        one = _Set(operations, tally)
        if one.attempts:
            finals = _last_read(operations, tally) if foreign and one.reads else answered_final_reads(operations, tally)
            delays += one.judge_delays(one.judge_end(finals, settled))
    if delays:
        delays.sort()
        tally.measures.update({"stable-median": quantile(delays, 0.5), "stable-max": delays[-1]})
    return tally


def _last_read(operations: Sequence[Operation], tally: Tally) -> list[Operation]:
    """Returns the last answered read. It is a gap if only an unanswered one came after an acknowledged add."""
    reads = sorted((o for o in operations if o.kind == "read"), key=attrgetter("start"))
    last = next(o for o in reversed(reads) if o.outcome == "ok")
    if any(o.kind == "add" and o.outcome == "ok" and last.start <= o.end < reads[-1].start for o in operations):
        tally.gap(UNANSWERED, reads[-1])
    return [last]


class _Set:
    """The elements of one key. Making it judges what each read has too much."""

    def __init__(self, operations: Sequence[Operation], tally: Tally) -> None:
        self._tally = tally
        self.attempts: dict[Any, Operation] = {}
        """Each element's first add that may have taken effect, or else one that failed."""
        self._acknowledged: dict[Any, Operation] = {}
        for o in operations:
            if o.kind == "add":
                if self.attempts.setdefault(o.value, o).outcome == "fail":
                    self.attempts[o.value] = o
                if o.outcome == "ok":
                    self._acknowledged.setdefault(o.value, o)
        tally.counts.update(attempted=len(self.attempts), acknowledged=len(self._acknowledged))
        self._known = dict(self._acknowledged)
        """The first answer that showed each element to be in the set."""
        self.reads = sorted(tally.answered(operations, "read"), key=attrgetter("start"))
        self._judge_reads()

    def _judge_reads(self) -> None:
        last_in: dict[Any, Operation] = {}  # one table for all reads, since a large one for each costs fresh memory
        twice = set[Any]()
        for read in sorted(self.reads, key=attrgetter("end")):
            for element in read.result or ():
                before, last_in[element] = last_in.get(element), read
                if before is None:
                    self._first_seen(element, read)
                elif before is read and element not in twice:
                    twice.add(element)
                    self._tally.found("duplicated", _TWICE, read, element=element)

    def _first_seen(self, element: Any, read: Operation) -> None:
        add = self.attempts.get(element)
        if add is None or add.start > read.end:
            self._tally.found("unexpected", _UNEXPECTED, read, element=element)
        elif add.outcome == "fail":
            self._tally.found("unexpected", _REFUSED, read, add, element=element)
        elif read.end <= self._known.get(element, read).end:
            self._known[element] = read

    def judge_end(self, finals: Sequence[Operation], settled: bool) -> list[Any]:
        """Counts the elements that are lost, and returns those that are kept."""
        tally, kept = self._tally, []
        lacking: dict[Any, list[Operation]] = {}
        for read in finals:
            for element in self._known.keys() - (read.result or ()):
                lacking.setdefault(element, []).append(read)
        for element, known in self._known.items():
            if finals and element not in lacking:
                kept.append(element)
            elif later := [read for read in lacking.get(element, ()) if settled or known.end < read.start]:
                ack = self._acknowledged.get(element, known)
                proof = ack if ack.end < later[0].start else known
                template = _LOST_ON_ALL if len(later) == len(finals) else _LOST_ON_SOME
                tally.found("lost", template, proof, *later, element=element, how=_HOW[proof.kind])
                tally.judged += 1
            else:
                tally.left_out["elements that no final read came after"] += 1
        tally.judged += len(kept)
        tally.counts.update(ok=len(kept), recovered=sum(element not in self._acknowledged for element in kept))
        return kept

    def judge_delays(self, kept: Sequence[Any]) -> list[float]:
        """Counts the stale elements. Returns each one's time from its acknowledgement to the last read without it."""
        last = binding = _last_without(kept, self.reads)
        if "stale" not in self._tally.allowed:
            fresh = [read for read in self.reads if read.mode not in MAY_BE_STALE]
            self._tally.left_out["the age of serializable reads"] += sum(o.mode == "serializable" for o in self.reads)
            binding = _last_without(kept, fresh)
        delays = []
        for element in kept:
            known, read = self._known[element], binding.get(element)
            if read and known.end < read.start:
                self._tally.found("stale", _STALE, known, read, element=element, how=_HOW[known.kind])
            read = last.get(element)
            delays.append(max(0.0, read.start - self._acknowledged.get(element, known).end) if read else 0.0)
        return delays


def _last_without(elements: Sequence[Any], reads: Sequence[Operation]) -> dict[Any, Operation]:
    """Returns the last read that lacks each element. What is left is never more than the read before has listed."""
    left, last = set(elements), dict[Any, Operation]()
    for read in reversed(reads):
        present = left.intersection(read.result or ())
        last.update(dict.fromkeys(left - present, read))
        left = present
    return last
