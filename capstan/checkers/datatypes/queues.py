"""A queue: every acknowledged element comes out, and nothing comes out that did not go in. The order is not judged."""

from collections.abc import Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Any

from capstan.checkers.datatypes.final_reads import is_foreign, last_final_reads
from capstan.checkers.datatypes.tally import Tally, by_key
from capstan.history.record import Operation

_GOT = "{0.client} dequeued {element!r:.200} at {0.end}"
_UNEXPECTED = _GOT + ", which had not been enqueued"
_REFUSED = _GOT + ", whose enqueue failed at {1.end} ({1.error})"
_AGAIN = _GOT + ", which {1.client} had already dequeued at {1.end}"
_LOST = "{element!r:.200} never came out: {0.server} acknowledged it at {0.end}, and the queue was empty at {1.end}"
_LOST_AT_LEAST = _LOST + " ({missing} are missing, and unanswered dequeues can have taken only {doubtful})"
_MISSING = "{missing} of the acknowledged elements never came out, the first from {0.end}, but "
_IN_DOUBT = _MISSING + "dequeues of unknown outcome may have taken them, such as that by {1.client} at {1.start}"
_UNDRAINED = _MISSING + "not every client has dequeued until the queue was empty"


@dataclass(slots=True)
class _Element:
    """How often one value went in and came out. `enqueue` is the first that may have taken effect, if any may."""

    enqueue: Operation
    possible: int = 0
    acknowledged: int = 0
    taken: int = 0
    last_acknowledged: Operation | None = None
    first_taken: Operation | None = None


def judge_queues(history: Sequence[Operation], *, duplicates: bool = True) -> Tally:
    """Judges each key. With `duplicates`, an element may be delivered again."""
    tally, foreign = Tally("elements", frozenset(["duplicated"] * duplicates)), is_foreign(history)
    tally.start_counts("attempted", "acknowledged", "ok", "lost", "recovered", "unexpected", "duplicated", "in-doubt")
    readers = len(last_final_reads(history))
    for operations in by_key(history):
        elements, takes = _enqueued(operations, tally), [o for o in operations if o.kind != "enqueue"]
        for o in sorted((o for o in takes if o.result is not None and o.outcome != "fail"), key=attrgetter("end")):
            for value in o.result if o.kind == "drain" else (o.result,):
                _take(o, value, elements.get(value), tally)
        missing = []
        for each in elements.values():
            tally.judged += max(each.acknowledged, each.taken)
            if each.last_acknowledged and each.taken < each.acknowledged:
                missing += [each.last_acknowledged] * (each.acknowledged - each.taken)
        tally.left_out["dequeues that failed or got no answer"] += sum(o.outcome != "ok" for o in takes)
        _judge_missing(missing, takes, _found_empty(takes, foreign, readers), tally)
    return tally


def _enqueued(operations: Sequence[Operation], tally: Tally) -> dict[Any, _Element]:
    elements: dict[Any, _Element] = {}
    for o in operations:
        if o.kind == "enqueue":
            each = elements.get(o.value)
            if each is None or not each.possible:
                each = elements[o.value] = _Element(o)
            each.possible += o.outcome != "fail"
            tally.counts["attempted"] += 1
            if o.outcome == "ok":
                each.acknowledged += 1
                each.last_acknowledged = o
                tally.counts["acknowledged"] += 1
    return elements


def _take(o: Operation, value: Any, element: _Element | None, tally: Tally) -> None:
    if element is None or element.enqueue.start > o.end:
        tally.found("unexpected", _UNEXPECTED, o, element=value)
    elif not element.possible:
        tally.found("unexpected", _REFUSED, o, element.enqueue, element=value)
    elif element.first_taken and element.taken == element.possible:
        tally.found("duplicated", _AGAIN, o, element.first_taken, element=value)
    else:
        element.taken += 1
        element.first_taken = element.first_taken or o
        tally.counts["ok"] += 1
        tally.counts["recovered"] += element.taken > element.acknowledged


def _found_empty(takes: Sequence[Operation], foreign: bool, readers: int) -> Operation | None:
    """Returns the answer that shows the queue to be empty in the end. One node's is not enough if others were asked."""
    if foreign:
        answered = [o for o in takes if o.outcome == "ok"]
        last = ([o for o in answered if o.kind == "drain"] or answered)[-1:]
    else:
        last = last_final_reads(takes)
    if len(last) >= readers and all(o.outcome == "ok" and (o.kind == "drain" or o.result is None) for o in last):
        return max(last, key=attrgetter("start"), default=None)
    return None


def _judge_missing(
    missing: Sequence[Operation], takes: Sequence[Operation], empty: Operation | None, tally: Tally
) -> None:
    if queued := [o for o in missing if empty is None or o.end >= empty.start]:
        tally.counts["in-doubt"] += len(queued)
        tally.gap(_UNDRAINED, queued[0], missing=len(queued))
    if empty is None:
        return
    gone = [o for o in missing if o.end < empty.start]
    unknown = [o for o in takes if o.outcome == "unknown"]
    doubtful = len(gone) if any(o.kind == "drain" for o in unknown) else min(len(gone), len(unknown))
    if doubtful:
        tally.counts["in-doubt"] += doubtful
        tally.gap(_IN_DOUBT, gone[0], unknown[0], missing=doubtful)
    for o in gone[doubtful:]:
        template = _LOST_AT_LEAST if doubtful else _LOST
        tally.found("lost", template, o, empty, element=o.value, missing=len(gone), doubtful=doubtful)
