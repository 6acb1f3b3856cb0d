"""Checks of single answers: an echo repeats its request, and no id is given twice."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from cluster._experiments.checkers.checker import Finding, summarize_located
from cluster._experiments.history.record import Operation


def check_echo(history: Sequence[Operation]) -> Finding:
    answered = [o for o in history if o.outcome == "ok"]
    wrong = [
        (f"{o.client} sent {o.value!r} at {o.start:.3f} s, and {o.site} answered {o.result!r:.200}", [o.site])
        for o in answered
        if o.result != o.value
    ]
    return summarize_located("echo", wrong, len(answered), "echoes")


def check_unique_ids(history: Sequence[Operation]) -> Finding:
    answered = [o for o in history if o.outcome == "ok"]
    given: dict[Any, Operation] = {}
    wrong = [
        (
            f"the id {o.result!s:.200} was given by {first.site} at {first.end:.3f} s and by {o.site} at {o.end:.3f} s",
            [first.site, o.site],
        )
        for o in answered
        if (first := given.setdefault(o.result, o)) is not o
    ]
    return summarize_located("unique-ids", wrong, len(answered), "ids")
