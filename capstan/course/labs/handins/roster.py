"""Reads the list of a class from a table, such as Canvas's gradebook or Moodle's grading worksheet."""

import csv
import io
import re
import unicodedata
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import islice
from typing import Literal, NamedTuple

from capstan.course.labs.handins.worksheet import IDENTIFIER, Worksheet, recognise
from cluster.base.documents.encoding import wrapping
from cluster.base.errors import UsageError

_NAME = re.compile(r"student|(?!.*(first|last|user|login|group|team|sortable))(.* )?name")
_FIRST, _LAST = re.compile(r"(first|given) ?name"), re.compile(r"(last|family) ?name|surname")
_ID = re.compile(r"id|identifier")
_LOGIN = re.compile(r".*(login|mail|user ?name|user id|id number).*")
_TEAM = re.compile(r"(team|group)( name)?|groupe|gruppe|grupp?o|groep")
_NO_TITLE = re.compile(r"@|\(\d+\)$")
"""Matches an address, which may contain "mail", and the title of an assignment in Canvas."""
_PARTICIPANT = re.compile(r"\D{3,}[ /]\D*(\d+)")
"""Matches an identifier that was copied from Moodle into another table, and no university's own, such as "stud12"."""
ASSIGNMENT = re.compile(r"(?P<title>.*?) *\(\d+\)", re.DOTALL)
"""Canvas ends the title of an assignment with its number."""
_POINTS_LABEL = re.compile(r"(points possible|possible points|max(imum|\.)? points|out of):?")
_TEST_STUDENT = ("student, test", "test student")
"""Canvas adds this row to its gradebook."""
_SUMMARY = re.compile(
    r"((grand|class|sub) ?)?(total[es]?|totaal|sum|summe|gesamt|average|avg|mean|median|count|minimum|maximum"
    r"|durchschnitt|mittelwert|moyenne|promedio)( students| points)?[\W\d]*"
)
"""Matches the label of a row in which a spreadsheet sums up the class."""
_MOST_TITLE_ROWS = 10

Platform = Literal["Canvas", "Moodle", ""]


@dataclass(frozen=True, slots=True, eq=False)
class Student:
    """A row of a roster. `id` is the number that an export has for the student, and `logins` are the other names.

    `row` is its place among the rows below the header. Without `is_named`, its `name` is only a login or an identifier.
    `teams` has its cells that may name a team."""

    name: str
    id: str
    logins: tuple[str, ...]
    row: int = 0
    is_named: bool = True
    teams: tuple[str, ...] = ()

    @property
    def login(self) -> str:
        return (*self.logins, self.name)[0]

    def spellings(self) -> Iterator[str]:
        """Yields the logins, and the name with each of its words in front, since any of them may be the last name."""
        words = self.name.replace(",", " ").split()
        yield from (" ".join([*words[at:], *words[:at]]) for at in range(len(words)))
        yield self.name
        yield from self.logins
        yield from (login.partition("@")[0] for login in self.logins)


class Columns(NamedTuple):
    """The places of the columns that identify a student."""

    name: list[int]
    first: list[int]
    last: list[int]
    id: list[int]
    logins: list[int]


@dataclass(frozen=True)
class Table:
    """The cells of a file as they stand there, from its header on and without empty rows."""

    header: list[str]
    rows: list[list[str]]

    @cached_property
    def titles(self) -> list[str]:
        return list(map(normal_title, self.header))

    def is_summary(self, row: Sequence[str]) -> bool:
        """Returns whether a row repeats the header, or has nothing but figures and a label such as "Total"."""
        cells = list(map(normal_title, row))
        worded = _worded(cells)
        is_labelled = bool(worded) and all(map(_SUMMARY.fullmatch, worded))
        return is_labelled or cells == self.titles

    @cached_property
    def worksheet(self) -> Worksheet | None:
        # A student has an identifier and a name or status. Other rows are notes or sums that a teacher has added.
        rows = [row for row in self.rows if len(_worded(row)) > 1]
        rows = [row for row in rows if not self.is_summary(row)]
        return recognise(self.titles, [_column(rows, at) for at in range(len(self.header))])

    @cached_property
    def team_columns(self) -> list[int]:
        titled = [at for at, title in enumerate(self.titles) if _TEAM.fullmatch(title)]
        return titled or (self.worksheet.team if self.worksheet else [])

    @cached_property
    def columns(self) -> Columns:
        titles = {at: title for at, title in enumerate(self.titles) if not _NO_TITLE.search(title)}
        patterns = (_NAME, _FIRST, _LAST, _ID, _LOGIN)
        found = Columns(*([at for at, title in titles.items() if each.fullmatch(title)] for each in patterns))
        # Of Canvas's columns, "SIS Login ID" is the one that students know.
        found.logins.sort(key=lambda at: titles[at].endswith(("user id", "number")))
        if not (sheet := self.worksheet):
            return found
        name = found.name if found.name or found.last else sheet.name
        logins = list(dict.fromkeys([*found.logins, *sheet.addresses]))
        return Columns(name, found.first, found.last, [sheet.identifier], logins)

    @cached_property
    def points_rows(self) -> list[list[str]]:
        """The rows that have each column's highest mark in the place of a student's marks."""
        labelled = [row for row in self.rows if any(map(_POINTS_LABEL.fullmatch, map(normal_title, row)))]
        return labelled or self._points_rows_by_place()

    def _points_rows_by_place(self) -> list[list[str]]:
        """Finds Canvas's row in any language. It stands above the students, and has figures but no student's number."""
        if "id" not in self.titles:
            return []
        assignments = [at for at, title in enumerate(self.titles) if ASSIGNMENT.fullmatch(title)]
        has_canvas_titles = not {"section", "sis login id", "sis user id"}.isdisjoint(self.titles)
        found = []
        for row in self.rows:
            if _cells(row, [*self.columns.id, *self.columns.logins]):
                break
            # Canvas indents the label. In a teacher's own table, the row may be a student without a number.
            is_of_canvas = has_canvas_titles or row[0][:2].isspace()
            has_figures = any(text[0].isdecimal() for text in _cells(row, assignments))
            if is_of_canvas and has_figures and not self.is_summary(row):
                found.append(row)
        return found

    @cached_property
    def platform(self) -> Platform:
        titles = self.titles
        has_names = titles[:2] == ["student", "id"] or titles[:3] == ["lastname", "firstname", "id"]
        if has_names and "section" in titles:
            return "Canvas"
        # A teacher may have moved or deleted columns.
        has_traces = "sis login id" in titles or "sis user id" in titles or bool(self.points_rows)
        if has_traces and "id" in titles and any(map(ASSIGNMENT.fullmatch, titles)):
            return "Canvas"
        return "Moodle" if self.worksheet else ""


def normal_title(title: str) -> str:
    """Returns a title in lower case and with plain spaces, as titles are compared."""
    return " ".join(unicodedata.normalize("NFKC", title).casefold().replace("_", " ").split())


def cell_at(row: Sequence[str], place: int) -> str:
    """Returns the text of a cell with plain spaces, or "" if the row ends before it."""
    return " ".join(row[place].split()) if place < len(row) else ""


def _worded(row: Sequence[str]) -> list[str]:
    """Returns the cells that have letters, without a spreadsheet's formulas and errors."""
    return [cell for cell in row if any(map(str.isalpha, cell)) and not cell.startswith(("=", "#"))]


def _column(rows: Sequence[Sequence[str]], place: int) -> list[str]:
    return [cell_at(row, place) for row in rows]


def _team_key(name: str) -> str:
    """Returns what a file's name keeps of a team's name. Other signs count, since "1.1" and "11" are two teams."""
    return re.sub(r"""amp;|[\s&<>"`|':\\/]""", "", normal_title(name))


def name_key(name: str) -> str:
    """Returns the letters and digits of a name, which is all that an export keeps of it."""
    return "".join(c for c in unicodedata.normalize("NFKD", name.casefold()) if c.isalnum())


class Roster:
    """The students of a class, found by their number in an export or by any of their names."""

    def __init__(self, students: Sequence[Student], table: Table) -> None:
        self.students, self.table, self.platform = students, table, table.platform
        self._by_id: dict[str, list[Student]] = defaultdict(list)
        self._by_name: dict[str, list[Student]] = defaultdict(list)
        self._teams: dict[str, dict[str, list[Student]]] = defaultdict(dict)
        for student in students:
            for team in set(student.teams):
                self._teams[_team_key(team)].setdefault(normal_title(team), []).append(student)
            self._by_id[student.id].append(student)
            for key in set(map(name_key, student.spellings())):
                self._by_name[key].append(student)

    def all_with_id(self, number: str) -> list[Student]:
        return self._by_id.get(number, []) if number else []

    def all_named(self, name: str) -> list[Student]:
        return self._by_name.get(name_key(name), []) if name_key(name) else []

    def teams_named(self, name: str) -> list[list[Student]]:
        """Returns the members of each team that an export would give this name."""
        return list(self._teams.get(_team_key(name), {}).values())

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
    if text.lstrip().startswith("```"):
        raise UsageError("is no table", place=place, remedy=wrapping(text))
    try:
        table = _table_in(re.sub(r"\Asep=.\r?\n", "", text))
    except csv.Error as error:
        raise UsageError(f"is no table: {error}", place=place, remedy="save it as CSV") from None
    students = [student for at in range(len(table.rows)) if (student := _student_in(table, at))]
    if not students:
        remedy = "give a CSV file whose header has a column `name`, `student`, `login` or `email`"
        raise UsageError("names no students", place=place, remedy=remedy)
    return Roster(students, table)


def _student_in(table: Table, place: int) -> Student | None:
    """Returns the student in a row, or None if the row is about something else."""
    row = table.rows[place]
    name, first, last, numbers, logins = (_cells(row, places) for places in table.columns)
    own = name[0] if name else " ".join(first[:1] + last[:1])
    full, number = own or "".join(logins[:1]), "".join(numbers[:1])
    if table.worksheet:
        if not (identifier := IDENTIFIER.fullmatch(number)):
            return None
        full, number = full or number, identifier["number"]
    if not full or full.casefold() in _TEST_STUDENT or row in table.points_rows:
        return None
    # Canvas gives every student a number, so this holds for a label in any language.
    is_added = table.platform == "Canvas" and not (number or logins)
    if is_added or table.is_summary(row):
        return None
    teams = tuple(_cells(row, table.team_columns))
    return Student(full, _plain_number(number), tuple(logins), place, bool(own), teams)


def _cells(row: Sequence[str], places: Sequence[int]) -> list[str]:
    return list(filter(None, (cell_at(row, at) for at in places)))


def _plain_number(text: str) -> str:
    """A spreadsheet may write 12.0 for 12."""
    found = _PARTICIPANT.fullmatch(text)
    return found[1] if found else text.removesuffix(".0")


def _table_in(text: str) -> Table:
    """Returns the table below the row that looks most like a header, under the delimiter that makes it do so."""
    candidates = []
    for delimiter in ",;\t":
        top = list(islice(_rows(text, delimiter), _MOST_TITLE_ROWS + 2))
        for at, row in enumerate(top[: _MOST_TITLE_ROWS + 1]):
            known, filled = sum(map(len, Table(row, []).columns)), sum(bool(cell.strip()) for cell in row)
            candidates.append((_begins_worksheet(top[at:]), known, filled, -at, delimiter))
    if not candidates:
        return Table([], [])
    _, _, _, before, delimiter = max(candidates, key=lambda candidate: candidate[:4])
    header, *rows = islice(_rows(text, delimiter), -before, None)
    return Table(header, rows)


def _begins_worksheet(rows: list[list[str]]) -> bool:
    """Returns whether the first row is the header of a worksheet, of whose titles we may know none."""
    header = rows[0]
    if not (sheet := Table(header, rows[1:3]).worksheet):
        return False
    has_titles = len(_worded(header)) > 2
    return has_titles and not IDENTIFIER.fullmatch(cell_at(header, sheet.identifier))


def _rows(text: str, delimiter: str) -> Iterator[list[str]]:
    rows = csv.reader(io.StringIO(text, newline=""), delimiter=delimiter)
    return (row for row in rows if any(cell.strip() for cell in row))
