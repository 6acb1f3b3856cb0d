"""Reads the list of a class from a table, such as Canvas's gradebook or Moodle's grading worksheet."""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Literal, NamedTuple

from cluster._base.errors import UsageError

_NAME = re.compile(r"student|(?!.*(first|last|user|login|group|sortable))(.* )?name")
_FIRST, _LAST = re.compile(r"(first|given) ?name"), re.compile(r"(last|family) ?name|surname")
_ID = re.compile(r"id|identifier")
_LOGIN = re.compile(r".*(login|mail|user ?name|user id|id number).*")
_NO_TITLE = re.compile(r"@|\(\d+\)$")
"""Matches an address, which may contain "mail", and the title of an assignment in Canvas."""
_PARTICIPANT = re.compile(r"\D{3,}[ /]\D*(\d+)")
"""Moodle writes "Participant 12" or "Teilnehmer/in12" for the 12 in the names of its export.

A university's own number, such as "stud12", does not match."""
POINTS_POSSIBLE = "points possible"
_NO_STUDENTS = (POINTS_POSSIBLE, "student, test", "test student")
"""Canvas adds these rows to its gradebook."""
_MOST_TITLE_ROWS = 10

Platform = Literal["Canvas", "Moodle", ""]


@dataclass(frozen=True, slots=True, eq=False)
class Student:
    """A row of a roster. `id` is the number that an export has for the student, and `logins` are the other names.

    `row` is its place among the rows below the header. Without `is_named`, its `name` is only a login."""

    name: str
    id: str
    logins: tuple[str, ...]
    row: int = 0
    is_named: bool = True

    @property
    def login(self) -> str:
        return (*self.logins, self.name)[0]


class Columns(NamedTuple):
    """The places of the columns that identify a student."""

    name: list[int]
    first: list[int]
    last: list[int]
    id: list[int]
    logins: list[int]


class Table(NamedTuple):
    """The cells of a file as they stand there, from its header on and without empty rows."""

    header: list[str]
    rows: list[list[str]]

    @property
    def titles(self) -> list[str]:
        return [" ".join(title.casefold().replace("_", " ").split()) for title in self.header]

    @property
    def columns(self) -> Columns:
        titles = {at: title for at, title in enumerate(self.titles) if not _NO_TITLE.search(title)}
        patterns = (_NAME, _FIRST, _LAST, _ID, _LOGIN)
        found = Columns(*([at for at, title in titles.items() if each.fullmatch(title)] for each in patterns))
        # Of Canvas's columns, "SIS Login ID" is the one that students know.
        found.logins.sort(key=lambda at: titles[at].endswith(("user id", "number")))
        return found

    @property
    def platform(self) -> Platform:
        titles = self.titles
        has_names = titles[:2] == ["student", "id"] or titles[:3] == ["lastname", "firstname", "id"]
        if has_names and "section" in titles:
            return "Canvas"
        numbers = [number for row in self.rows for number in _cells(row, self.columns.id[:1])]
        is_worded = all(map(_PARTICIPANT.fullmatch, numbers))
        return "Moodle" if numbers and is_worded and len(titles) > 3 else ""


def _key(name: str) -> str:
    """Returns the letters and digits of a name, which is all that an export keeps of it."""
    return "".join(c for c in unicodedata.normalize("NFKD", name.casefold()) if c.isalnum())


def _spellings(student: Student) -> Iterator[str]:
    """Yields the name with each of its words in front, since it is not known where the last name begins."""
    words = student.name.replace(",", " ").split()
    yield from (" ".join([*words[at:], *words[:at]]) for at in range(len(words)))
    yield from student.logins
    yield from (login.partition("@")[0] for login in student.logins)


class Roster:
    """The students of a class, found by their number in an export or by any of their names."""

    def __init__(self, students: Sequence[Student], table: Table) -> None:
        self.students, self.table, self.platform = students, table, table.platform
        self._by_id: dict[str, list[Student]] = defaultdict(list)
        self._by_name: dict[str, list[Student]] = defaultdict(list)
        for student in students:
            self._by_id[student.id].append(student)
            for key in set(map(_key, _spellings(student))):
                self._by_name[key].append(student)

    def all_with_id(self, number: str) -> list[Student]:
        return self._by_id.get(number, []) if number else []

    def all_named(self, name: str) -> list[Student]:
        return self._by_name.get(_key(name), []) if _key(name) else []

    def label_of(self, student: Student) -> str:
        """Returns the student's name, with the login or number if another has that name too."""
        if len(self.all_named(student.name)) < 2:
            return student.name
        return f"{student.name} ({(*student.logins, student.id)[0]})"

    def named(self, name: str) -> Student | None:
        """Returns the student of this name, unless several have it."""
        found = self.all_named(name)
        return found[0] if len(found) == 1 else None


def parse_roster(text: str, place: str) -> Roster:
    """Reads a table whose header may stand below a title. Raises UsageError if it names no students."""
    try:
        table = _table_in(re.sub(r"\Asep=.\r?\n", "", text))
    except csv.Error as error:
        raise UsageError(f"is no table: {error}", place=place, remedy="save it as CSV") from None
    columns, students = table.columns, []
    for at, row in enumerate(table.rows):
        name, first, last, number, logins = (_cells(row, places) for places in columns)
        own = name[0] if name else " ".join(first[:1] + last[:1])
        full = own or "".join(logins[:1])
        if full and not {full.casefold(), row[0].strip().casefold()} & set(_NO_STUDENTS):
            students.append(Student(full, _plain_number("".join(number[:1])), tuple(logins), at, bool(own)))
    if not students:
        remedy = "give a CSV file whose header has a column `name`, `student`, `login` or `email`"
        raise UsageError("names no students", place=place, remedy=remedy)
    return Roster(students, table)


def _cells(row: Sequence[str], places: Sequence[int]) -> list[str]:
    cells = (row[at].strip() for at in places if at < len(row))
    return list(filter(None, cells))


def _plain_number(text: str) -> str:
    """A spreadsheet may write 12.0 for 12."""
    found = _PARTICIPANT.fullmatch(text)
    return found[1] if found else text.removesuffix(".0")


def _table_in(text: str) -> Table:
    """Returns the table below the row that looks most like a header, under the delimiter that makes it do so."""
    candidates = []
    for delimiter in ",;\t":
        for at, row in enumerate(islice(_rows(text, delimiter), _MOST_TITLE_ROWS + 1)):
            known, filled = sum(map(len, Table(row, []).columns)), sum(bool(cell.strip()) for cell in row)
            candidates.append((known, filled, -at, delimiter))
    if not candidates:
        return Table([], [])
    _, _, before, delimiter = max(candidates, key=lambda each: each[:3])
    header, *rows = islice(_rows(text, delimiter), -before, None)
    return Table(header, rows)


def _rows(text: str, delimiter: str) -> Iterator[list[str]]:
    rows = csv.reader(io.StringIO(text, newline=""), delimiter=delimiter)
    return (row for row in rows if any(cell.strip() for cell in row))
