"""Reads the list of a class from a table, such as Canvas's gradebook or Moodle's grading worksheet."""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from cluster._base.errors import UsageError

_NAME = re.compile(r"student|(?!.*(first|last|user|login|group|sortable))(.* )?name")
_FIRST, _LAST = re.compile(r"(first|given) ?name"), re.compile(r"(last|family) ?name|surname")
_ID = re.compile(r"id|identifier")
_LOGIN = re.compile(r".*(login|mail|user ?name|user id|id number).*")
_NO_STUDENTS = ("points possible", "student, test", "test student")
"""Canvas adds these rows to its gradebook."""


@dataclass(frozen=True, slots=True, eq=False)
class Student:
    """A row of a roster. `id` is the number that an export has for the student, and `logins` are the other names."""

    name: str
    id: str
    logins: tuple[str, ...]

    @property
    def login(self) -> str:
        return (*self.logins, self.name)[0]


def _key(name: str) -> str:
    """Returns the letters and digits of a name, which is all that an export keeps of it."""
    return "".join(c for c in unicodedata.normalize("NFKD", name.casefold()) if c.isalnum())


class Roster:
    """The students of a class, found by their number in an export or by any of their names."""

    def __init__(self, students: Sequence[Student]) -> None:
        self.students = students
        self._by_id = {student.id: student for student in students if student.id}
        self._by_name: dict[str, set[Student]] = defaultdict(set)
        for student in students:
            last, _, first = student.name.partition(",")
            mailboxes = [login.partition("@")[0] for login in student.logins]
            for name in (student.name, first + last, *student.logins, *mailboxes):
                self._by_name[_key(name)].add(student)

    def with_id(self, number: str) -> Student | None:
        return self._by_id.get(number)

    def named(self, name: str) -> Student | None:
        """Returns the student of this name, unless several have it."""
        found = self._by_name.get(_key(name), set()) if _key(name) else set()
        return next(iter(found)) if len(found) == 1 else None


def parse_roster(text: str, place: str) -> Roster:
    """Reads a table whose first row names its columns. Raises UsageError if it names no students."""
    text = re.sub(r"\Asep=.\n", "", text)
    delimiter = max(",;\t", key=text.lstrip().partition("\n")[0].count)
    try:
        rows = [[cell.strip() for cell in row] for row in csv.reader(io.StringIO(text), delimiter=delimiter)]
    except csv.Error as error:
        raise UsageError(f"is no table: {error}", place=place, remedy="save it as CSV") from None
    header, *rows = [row for row in rows if any(row)] or [[]]
    titles = [" ".join(title.casefold().replace("_", " ").split()) for title in header]
    columns = {p: [n for n, t in enumerate(titles) if p.fullmatch(t)] for p in (_NAME, _FIRST, _LAST, _ID, _LOGIN)}
    # Of Canvas's columns, "SIS Login ID" is the one that students know.
    columns[_LOGIN].sort(key=lambda n: titles[n].endswith(("user id", "number")))
    students = []
    for row in rows:
        name, first, last, number, logins = ([row[n] for n in at if row[n : n + 1] > [""]] for at in columns.values())
        full = name[0] if name else " ".join(first[:1] + last[:1]) or "".join(logins[:1])
        if full and full.casefold() not in _NO_STUDENTS:
            # Moodle writes "Participant 12" for the 12 in the names of its export, and a spreadsheet may write 12.0.
            students.append(Student(full, re.sub(r"^\D+(?=\d+$)|\.0$", "", "".join(number[:1])), tuple(logins)))
    if not students:
        remedy = "give a CSV file whose first row has a column `name`, `student`, `login` or `email`"
        raise UsageError("names no students", place=place, remedy=remedy)
    return Roster(students)
