"""Recognises Moodle's grading worksheet in any language, and finds its columns.

Moodle translates every title, but keeps the order of the columns. Those in brackets depend on the assignment:

    identifier, [name, address], status, [group], [marker], grade, maximum, [workflow], can be changed, times

A title that we know goes before that order, since a teacher may have moved or deleted columns.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass

IDENTIFIER = re.compile(r"(?P<word>\D{2,})(?P<number>\d+)")
"""Moodle writes "Participant 12" or "Partecipante12" for the 12 in the names of its export."""
_PARTICIPANT = re.compile(r"part[ie]cipant|teilnehmer|deelnemer", re.IGNORECASE)
_NAME_TITLE = re.compile(r"nom(e|bre)? complet[eo]?|volledige naam")
_GRADE_TITLE = re.compile(r"grade|bewertung|note|calificación|valutazione|cijfer|nota")
_MAXIMUM_TITLE = re.compile(r"(maxim|best(wertung|e)|höchst|note max).*|.* (máxima|massima)|scale")
_NUMBER = re.compile(r"\d[\d.,]*")
_MARK = re.compile(r"[\d.,]*|-")
_WORDS = re.compile(r"[^\W\d]\D*")
_TIME = re.compile(r"-|(?=.*\d{4}).*\d[:.]\d\d.*")
_ADDRESS = re.compile(r"\S+@\S+")
_FEWEST_COLUMNS = 6
"""A worksheet has so many columns if its assignment has none of the optional ones."""

Cells = Sequence[str]


@dataclass(frozen=True, slots=True)
class Worksheet:
    """The places of a worksheet's columns. A list is empty if no column fits, and longer than one if several may."""

    identifier: int
    name: list[int]
    addresses: list[int]
    team: list[int]
    grade: list[int]
    maximum: list[int]
    changeable: list[int]


def recognise(titles: Sequence[str], columns: Sequence[Cells]) -> Worksheet | None:
    """Returns the layout of a table, or None if it is no worksheet. `columns` has the cells below each title."""
    identifier = next((at for at in range(len(titles)) if _is_identifier(at, titles, columns)), None)
    if identifier is None:
        return None
    maximum = _titled(titles, _MAXIMUM_TITLE) or _maximum_by_order(columns)
    grade = _grade_columns(titles, columns, maximum)
    addresses = [at for at, cells in enumerate(columns) if _all_fit(list(filter(None, cells)), _ADDRESS)]
    before_grade = range(identifier + 1, min(grade, default=len(titles)))
    name = _titled(titles, _NAME_TITLE) or _name_by_order(before_grade, columns, addresses)
    team = [at for at in before_grade[-2:] if at not in (*name, *addresses)]
    changeable = [at for at, title in enumerate(titles) if title == "grade can be changed"]
    if maximum and not changeable:
        changeable = [maximum[0] + 1, maximum[0] + 2]
    return Worksheet(identifier, name, addresses, team, grade, maximum, changeable)


def _grade_columns(titles: Sequence[str], columns: Sequence[Cells], maximum: Sequence[int]) -> list[int]:
    by_order = [at - 1 for at in maximum if at and _all_fit(columns[at - 1], _MARK)]
    by_title = _titled(titles, _GRADE_TITLE)
    # "Note" is the grade in French, and a teacher's own column in English.
    return [at for at in by_title if at in by_order] or by_title or by_order


def _is_identifier(place: int, titles: Sequence[str], columns: Sequence[Cells]) -> bool:
    cells = list(filter(None, columns[place]))
    if not _all_fit(cells, IDENTIFIER):
        return False
    words = {cell.rstrip("0123456789").casefold() for cell in cells}
    if len(words) > 1:
        return False
    word, has_title = words.pop(), titles[place] in ("id", "identifier")
    if _PARTICIPANT.match(word):
        return len(titles) > 3 or bool(_titled(titles, _GRADE_TITLE))
    if has_title and re.search("[ /]", word):
        return len(titles) > 3
    # A university's own numbers, such as "stud12", have this form too, so the rest has to look like a worksheet.
    if place or len(titles) < _FEWEST_COLUMNS:
        return False
    times = sum(_all_fit(column, _TIME) for column in columns)
    return times >= (1 if _maximum_by_order(columns) else 2)


def _maximum_by_order(columns: Sequence[Cells]) -> list[int]:
    """Returns the columns that have one number for all students, and stand between marks and words."""
    found = []
    for at in range(3, len(columns) - 1):
        before, cells, after = columns[at - 1 : at + 2]
        is_constant = len(set(cells)) == 1 and _all_fit(cells, _NUMBER)
        if is_constant and _all_fit(before, _MARK) and _all_fit(after, _WORDS):
            found.append(at)
    return found


def _name_by_order(before_grade: range, columns: Sequence[Cells], addresses: Sequence[int]) -> list[int]:
    """Returns the column of names. Under anonymous marking there is none, and the status has its place."""
    if len(before_grade) < 2:
        return []
    cells = columns[before_grade[0]]
    is_varied = 4 * len(set(cells)) > 3 * len(cells)
    return [before_grade[0]] if addresses or is_varied else []


def _titled(titles: Sequence[str], pattern: re.Pattern[str]) -> list[int]:
    return [at for at, title in enumerate(titles) if pattern.fullmatch(title)]


def _all_fit(cells: Cells, pattern: re.Pattern[str]) -> bool:
    return bool(cells) and all(map(pattern.fullmatch, cells))
