"""A counter: in the end every node has the sum of all acknowledged deltas, and of some whose outcome is unknown."""

from __future__ import annotations

from collections.abc import Sequence

from cluster._experiments.checkers.checker import Finding, summarize_located
from cluster._experiments.checkers.datatypes.final_reads import final_reads, unless_unread
from cluster._experiments.history.record import Operation


def check_counter(history: Sequence[Operation]) -> Finding:
    done = [o.value for o in history if o.kind == "add" and o.outcome == "ok"]
    doubtful = [o.value for o in history if o.kind == "add" and o.outcome == "unknown"]
    least = sum(done) + sum(delta for delta in doubtful if delta < 0)
    possible = 1  # bit n: least + n is a sum
    for delta in doubtful:
        possible |= possible << abs(delta)
    doubt = f", and no choice of the {len(doubtful)} unanswered ones makes up the difference" if doubtful else ""
    wrong = [
        (
            f"{o.site} has {o.result} in the end, but the {len(done)} acknowledged adds sum to {sum(done)}{doubt}",
            [o.site],
        )
        for o in final_reads(history)
        if o.result < least or not possible >> (o.result - least) & 1
    ]
    return unless_unread(summarize_located("counter", wrong, len(done), "adds"), history)
