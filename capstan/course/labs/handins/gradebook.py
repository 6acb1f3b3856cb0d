"""Writes a roster back with the marks of one lab, in the form that Canvas and Moodle import.

Both want the header in the first row. Moodle reads only UTF-8 with commas, and Canvas reads that too.
"""

import csv
import io
import re
from collections.abc import Mapping
from typing import NamedTuple

from capstan.course.labs.definition import Lab
from capstan.course.labs.grading import Grade
from capstan.course.labs.handins.roster import ASSIGNMENT, Roster, Student, Table, cell_at, normal_title
from capstan.course.labs.process.client import one_line
from cluster.base.errors import UsageError
from cluster.base.files.spreadsheet import cell

_NO = re.compile(r"no|non|não|nein?|nee?|nej|nem|nie|nu|ei|ez|hay.r|không|tidak|нет?|ні|όχι|否|いいえ|아니오")
"""Matches a worksheet's answer to whether a grade can be changed."""
_EXCUSED = "ex"
_FRACTION = re.compile(r"-?\d+([.,'\s]\d{3})*(?P<mark>[.,])\d\d?")
_OTHER_WORK = re.compile(
    r"\b(pre|post|prep\w*|quiz\w*|exam|report|write-?up|essay|survey|review|reflection|bonus|extra)\b"
)
"""Matches the words of a title that mean work beside the lab."""


class Column(NamedTuple):
    """The column that gets the marks. `most` is the mark for full points, if the roster or the teacher says it."""

    place: int
    title: str
    most: float | None = None


def column_for(lab: Lab, roster: Roster, wanted: str, out_of: float | None = None) -> Column:
    """Returns the column with the title `wanted`, or for "" the one that is plainly this lab's. Raises UsageError.

    `out_of` takes the place of the roster's highest mark."""
    table = roster.table
    choices = _choices(roster)
    if wanted:
        title = normal_title(wanted)
        found = [at for at in choices if title in (table.titles[at], _without_number(table.titles[at]))]
    elif table.worksheet:
        found = table.worksheet.grade
    else:
        found = [at for at in choices if _mention_of(lab).search(_without_number(table.titles[at]))]
        if len(found) == 1 and _may_be_other_work(_without_number(table.titles[found[0]]), lab):
            problem = f"the column {one_line(table.header[found[0]], 60)!r} may not be that of lab {lab.name}"
            raise _column_needed(problem, table, choices)
    if len(found) == 1:
        return Column(found[0], table.header[found[0]].strip(), out_of or _most(roster, found[0]))
    if found or roster.platform:
        problem = f"{'several columns fit' if found else 'no column fits'} {wanted or f'lab {lab.name}'}"
        raise _column_needed(problem, table, found or choices)
    return Column(max(map(len, [table.header, *table.rows])), wanted or f"lab {lab.name}", out_of)


def _column_needed(problem: str, table: Table, choices: list[int]) -> UsageError:
    titles = ", ".join(repr(one_line(table.header[at], 60)) for at in choices) or "none"
    return UsageError(problem, place="--roster", remedy=f"name one with --column; it has {titles}")


def _choices(roster: Roster) -> list[int]:
    table = roster.table
    if roster.platform == "Canvas":
        return [at for at, title in enumerate(table.titles) if ASSIGNMENT.fullmatch(title)]
    identifying = {at for places in table.columns for at in places}
    return [at for at, title in enumerate(table.titles) if title and at not in identifying]


def _without_number(title: str) -> str:
    found = ASSIGNMENT.fullmatch(title)
    return found["title"] if found else title


def _mention_of(lab: Lab) -> re.Pattern[str]:
    number = lab.name.partition("-")[0]
    numbered = rf"|lab ?0*{int(number)}" if number.isdecimal() else ""
    name = re.escape(lab.name.casefold().replace("_", " "))
    return re.compile(rf"\b({name}{numbered})(?!\w|\.\d)")


def _may_be_other_work(title: str, lab: Lab) -> bool:
    """Returns True for a title such as "Pre-Lab 1 Quiz". A teacher's own subtitle, as in "Lab 1: RPC", is the lab."""
    own = normal_title(f"{lab.name} {lab.title}")
    return not set(_OTHER_WORK.findall(title)) <= set(_OTHER_WORK.findall(own))


def _stated_maxima(roster: Roster, place: int) -> list[str]:
    """Returns the different texts that the roster has for the highest mark of a column."""
    table = roster.table
    cells = [cell_at(row, place) for row in table.points_rows]
    for at in table.worksheet.maximum if table.worksheet else ():
        cells += [cell_at(table.rows[student.row], at) for student in roster.students]
    return list(dict.fromkeys(filter(None, cells)))


def _points(text: str, roster: Roster) -> float | None:
    """Returns the number of points in a cell, or None if it has none, or one that can be read in two ways."""
    # "1,000" may be one or a thousand, except in Moodle, which never groups digits.
    if re.fullmatch(r"[1-9]\d{0,2}[.,]\d{3}", text) and roster.platform != "Moodle":
        return None
    # The last separator is the decimal one, whichever language the platform has.
    number = re.sub(r"[.,' ](?=\d{3}[.,])", "", text).replace(",", ".")
    return float(number) if re.fullmatch(r"\d{1,9}(\.\d{1,9})?", number) else None


def _most(roster: Roster, place: int) -> float | None:
    """Returns the highest mark of a column, if the roster has it. Raises UsageError if it is not one number."""
    if not (stated := _stated_maxima(roster, place)):
        return None
    numbers = {_points(text, roster) for text in stated}
    if len(numbers) == 1 and all(numbers):
        return numbers.pop()
    shown = " or ".join(repr(one_line(text, 60)) for text in stated[:3])
    problem = f"the highest mark of {one_line(roster.table.header[place], 60)!r} is {shown}"
    remedy = "give the assignment a number of points and export it again, or state them with --out-of"
    raise UsageError(problem, place="--roster", remedy=remedy)


def doubts(roster: Roster, column: Column) -> list[str]:
    """Returns a sentence for each reason why the column or its scale may be wrong."""
    table, found = roster.table, []
    if column.place >= len(table.header):
        found.append("The roster was not recognised as Canvas's or Moodle's, so the marks are in a new column.")
    if table.worksheet and table.worksheet.grade and column.place not in table.worksheet.grade:
        found.append(f"Moodle reads marks only from the column {one_line(table.header[table.worksheet.grade[0]])!r}.")
    if column.most is None:
        found.append("The roster states no highest mark, so the marks are not scaled. --out-of POINTS scales them.")
    others = [text for text in _stated_maxima(roster, column.place) if _points(text, roster) != column.most]
    if others:
        found.append(f"The roster's highest mark is {one_line(others[0], 60)!r}, and --out-of has taken its place.")
    return found


def present_mark(table: Table, column: Column, student: Student) -> str:
    return cell_at(table.rows[student.row], column.place)


def is_excused(table: Table, column: Column, student: Student) -> bool:
    return present_mark(table, column, student).casefold() == _EXCUSED


def why_closed(table: Table, student: Student) -> str:
    """Returns why a worksheet takes no mark for a student, or ""."""
    locks = table.worksheet.changeable if table.worksheet else []
    is_locked = any(_NO.fullmatch(cell_at(table.rows[student.row], at).casefold()) for at in locks)
    return "the worksheet says that the grade cannot be changed" if is_locked else ""


def _decimal_mark(table: Table) -> str:
    """Returns the decimal mark that most numbers in the table have. Canvas imports either one."""
    if table.platform == "Moodle":
        return "."  # it reads a comma only if the teacher's language has one
    cells = [text.strip() for row in table.rows for text in row]
    marks = [found["mark"] for found in map(_FRACTION.fullmatch, cells) if found]
    return "," if marks.count(",") > marks.count(".") else "."


def filled(table: Table, column: Column, grades: Mapping[Student, Grade]) -> str:
    """Returns the table with these students' marks. All other cells keep their values."""
    width = max(column.place + 1, *map(len, [table.header, *table.rows]))
    header, *rows = ([*row, *[""] * (width - len(row))] for row in (table.header, *table.rows))
    header[column.place] = header[column.place] or cell(column.title)
    decimal_mark = _decimal_mark(table)
    for student, grade in grades.items():
        mark = grade.points * (column.most or grade.most) / grade.most
        rows[student.row][column.place] = f"{mark:.2f}".rstrip("0").removesuffix(".").replace(".", decimal_mark)
    # Students write these cells, and no platform imports them.
    name, first, last, _, logins = table.columns
    typed = [*name, *first, *last, *logins, *(at for at, title in enumerate(table.titles) if title == "online text")]
    for row in rows:
        for at in typed:
            row[at] = cell(row[at])
    text = io.StringIO()
    csv.writer(text).writerows([header, *rows])
    return text.getvalue()
