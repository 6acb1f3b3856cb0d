"""Finds the `await`s that look like a reaction to a fault, although their condition was never false."""

from __future__ import annotations

from collections.abc import Iterator

from cluster._experiments.checkers.gaps import Gap, gap
from cluster._experiments.history.run import Run


def without_reaction(run: Run) -> Iterator[Gap]:
    for event in run.moments:
        if event.never_false and event.condition is not None:
            yield gap("await-never-false", condition=event.condition.text)
