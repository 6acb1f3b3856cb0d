"""Finds the stale reads among a user's requests, and the writes that they have missed."""

from collections.abc import Mapping, Sequence
from math import inf
from typing import Any

from capstan.nemesis.chosen_requests import FAIL, OK
from cluster.world import choices
from cluster.world.choices import Choice

Row = Mapping[str, Any]
"""A request as the question `choices` gives it."""


def _key_and_value(row: Row) -> tuple[str, str | None]:
    choice = Choice.from_row(row["choice"])
    key, _, value = choice.request.partition("=")
    if choice.action == choices.WRITE:
        return key, value
    return key, None if row["value"] is None else str(row["value"])


def is_write(row: Row) -> bool:
    return Choice.from_row(row["choice"]).action == choices.WRITE


def stale_reads(requests: Sequence[Row]) -> set[int]:
    """Returns the numbers of the reads whose value had certainly been overwritten when they began."""
    answered = [row for row in requests if row["outcome"] == OK]
    writes = list(filter(is_write, answered))
    reads = (row for row in answered if not is_write(row) and not _may_be_written_again(row, requests))
    return {read["number"] for read in reads if _was_overwritten(read, writes)}


def _was_overwritten(read: Row, writes: Sequence[Row]) -> bool:
    """Returns whether a write began after the read's value was acknowledged, and was acknowledged before the read."""
    key, value = _key_and_value(read)
    sources = [row["ended"] for row in writes if _key_and_value(row) == (key, value)]
    written = -inf if value is None else max(sources, default=inf)
    return any(
        _key_and_value(row)[0] == key and written < row["began"] and row["ended"] < read["began"] for row in writes
    )


def missed_writes(requests: Sequence[Row]) -> set[int]:
    """Returns the numbers of the acknowledged writes that a later read has missed, though it allowed no stale answer.

    Such a write need not be lost, since the read may be what is wrong."""
    stale, missed = stale_reads(requests), set[int]()
    writes = list(filter(is_write, requests))
    for read in (row for row in requests if row["number"] in stale):
        if Choice.from_row(read["choice"]).may_be_stale:
            continue
        sources = [row for row in writes if _key_and_value(row) == _key_and_value(read)]
        others = (row for row in writes if row not in sources)
        missed.update(row["number"] for row in others if stale_reads([*sources, row, read]))
    return missed


def _may_be_written_again(read: Row, requests: Sequence[Row]) -> bool:
    """A user may write one value twice, and a write takes effect before its answer or without one."""
    same = (row for row in requests if is_write(row) and _key_and_value(row) == _key_and_value(read))
    possible = (row for row in same if row["outcome"] != FAIL and row["began"] <= read["ended"])
    return any(row["outcome"] != OK or row["ended"] >= read["ended"] for row in possible)
