"""Finds the row of a roster that a hand-in belongs to, or the rows between which it cannot decide."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from cluster._course.labs.handins.exports import HandIn
from cluster._course.labs.handins.roster import Roster, Student
from cluster._course.labs.process.client import one_line

_MOST_NAMED = 3


class Match(NamedTuple):
    """The `student` of a hand-in, if the roster has one. A `doubt` says why its name and number lead to none.

    `other` says that its student.yaml has the login of another row. A student writes that file, and a platform does not
    check it."""

    student: Student | None = None
    doubt: str = ""
    other: str = ""


def match(hand_in: HandIn, login: str, roster: Roster) -> Match:
    """Returns the hand-in's row. `login` is the name in its student.yaml, or ""."""
    numbered, named = roster.all_with_id(hand_in.id), roster.all_named(hand_in.name)
    started = roster.all_named(login)
    rows = _by_export(hand_in, roster, numbered, named, started)
    narrowed = [each for each in rows or () if each in started] or rows
    if narrowed is not None and len(narrowed) <= 1:
        student = next(iter(narrowed), None)
        if student is None or student in started or not started:
            return Match(student)
        return Match(student, other=f"it is from {_shown([student])}, and was started for {_shown(started)}")
    clues = [("number", hand_in.id, numbered), ("name", hand_in.name, named), ("login", login, started)]
    return Match(doubt="; ".join(f"its {what} {one_line(text)} fits {_shown(of)}" for what, text, of in clues if text))


def _by_export(
    hand_in: HandIn, roster: Roster, numbered: list[Student], named: list[Student], started: list[Student]
) -> list[Student] | None:
    """Returns the rows that fit the hand-in's name and number, or None if these contradict each other.

    Only the numbers in a platform's gradebook are certain to be those of its export. Others may be equal by chance."""
    if not hand_in.id:
        return named or started
    if numbered and named:
        both = [each for each in numbered if each in named]
        is_namesakes = any(each in named for each in started) and not any(each in both for each in started)
        return None if is_namesakes and not roster.platform else both or None
    if named:
        return None if roster.platform and hand_in.id.isdigit() else named
    return numbered if roster.platform else _by_login(numbered, started)


def _by_login(numbered: list[Student], started: list[Student]) -> list[Student] | None:
    """Returns the rows of a teacher's own roster for a hand-in whose name has none, or None if that is doubtful."""
    if not numbered:
        # A row that has a name would have been found by it.
        return [each for each in started if not each.is_named]
    return numbered if all(each in started for each in numbered) else None


def _shown(students: Sequence[Student]) -> str:
    rows = [", ".join(filter(None, (each.id, each.name, *each.logins[:1]))) for each in students[:_MOST_NAMED]]
    return " and ".join(f"the row ({one_line(row, 120)})" for row in rows) or "no row"
