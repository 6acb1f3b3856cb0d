"""Checks of single answers: an echo repeats its request, and no id is given twice."""

from collections.abc import Sequence
from typing import Any

from capstan.checkers.checker import Finding, summarize_located
from capstan.checkers.datatypes.final_reads import answered_final_reads, last_final_reads
from capstan.checkers.datatypes.tally import Tally, by_key, course_finding
from capstan.history.record import Operation

_TWICE = "the id {id!s:.200} was given by {0.server} at {0.end} and by {1.server} at {1.end}"


def check_echo(history: Sequence[Operation]) -> Finding:
    answered = [o for o in history if o.outcome == "ok"]
    wrong = [
        (f"{o.client} sent {o.value!r} at {o.start:.3f} s, and {o.site} answered {o.result!r:.200}", [o.site])
        for o in answered
        if o.result != o.value
    ]
    return summarize_located("echo", wrong, len(answered), "echoes")


def check_unique_ids(history: Sequence[Operation]) -> Finding:
    """Returns the course's finding."""
    return course_finding("unique-ids", judge_ids(history))


def judge_ids(history: Sequence[Operation]) -> Tally:
    """Judges each key. An id counts as one duplicate, however often it was given."""
    tally = Tally("ids")
    answered = tally.answered(history, "generate")
    tally.judged = len(answered)
    tally.counts.update(attempted=len(history), acknowledged=len(answered), duplicated=0)
    if last_final_reads(history):  # a generator that has forgotten its state shows that only after the faults
        answered_final_reads(history, tally)
    for operations in by_key(answered):
        given: dict[Any, Operation | None] = {}
        for o in operations:
            if (first := given.setdefault(o.result, o)) is not o and first:
                tally.found("duplicated", _TWICE, first, o, id=o.result)
                given[o.result] = None
    return tally
