"""Finds out whether the user's code has changed between a timeline and its repetition.

A host reads its file at each boot. A repetition from the seed therefore runs today's file in the past, while one from
a checkpoint goes on with the code that the hosts had then. Either can surprise the user, so both are reported.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from cluster.base.user_sources import version_of


class Loaded(NamedTuple):
    """After `position` inputs, a host has run another version of the file than the one before."""

    position: int
    file: str
    version: str


class Changes(NamedTuple):
    """The repetition has run other code of the files that are `rerun`. Those that are `stale` have changed since."""

    rerun: list[str]
    stale: list[str]


def changes(original: Sequence[Loaded], repeated: Sequence[Loaded], position: int) -> Changes:
    """Compares a repetition of so many inputs with its original, and with the files as they are."""
    found = Changes([], [])
    for file in dict.fromkeys(each.file for each in (*original, *repeated)):
        first = [each for each in original if each.file == file]
        second = [each for each in repeated if each.file == file]
        # After its last input, the original has gone on for longer, so it may have loaded more.
        has_missed_one = any(each.position < position for each in first[len(second) :])
        if has_missed_one or first[: len(second)] != second:
            found.rerun.append(file)
        elif second and second[-1].version != _present_version(file):
            found.stale.append(file)
    return found


def _present_version(file: str) -> str:
    try:
        return version_of(Path(file).read_bytes())
    except OSError:
        return ""
