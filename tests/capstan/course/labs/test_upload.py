"""Marks reach the right students, in files that Canvas and Moodle import."""

import csv
import io
import re
import tarfile
import zipfile
from pathlib import Path

import pytest

from capstan.course.labs.definition import shipped_lab
from capstan.course.labs.handins.exports import HandIn
from capstan.course.labs.handins.gradebook import column_for
from capstan.course.labs.handins.matching import match
from capstan.course.labs.handins.roster import parse_roster
from cluster.base.errors import UsageError
from tests.capstan.course.labs.folders import change, drop_search, write, zipped
from tests.capstan.course.labs.test_hand_ins import solution, tar

OWN = "id,name,login\n1,Student A,sa\n2,Student B,sb\n3,Wei Li,wl\n4,Wei Li,lw\n"
NAMELESS = "id,email\n1,sa@example.org\n2,sb@example.org\n"
LETTERED = "id,name,email,group\nstud1,Student A,sa@example.org,x\nstud2,Student B,sb@example.org,x\n"
OF_CANVAS = 'Student,ID,SIS Login ID,Section\n"A, Student",1,sa,x\n"B, Student",2,sb,x\n'


@pytest.mark.parametrize(
    ("roster", "name", "number", "login", "row"),
    [
        (OWN, "Student A", "1", "sa", "1"),
        (OWN, "astudent", "77", "", "1"),
        (OWN, "Wei Li", "4", "", "4"),
        (OWN, "Wei Li", "", "lw", "4"),
        (OWN, "Married Name", "2", "sb", "2"),
        (OWN, "lab-06", "", "sb", "2"),
        (OWN, "Stranger", "77", "", None),
        (OWN, "Student A", "2", "sa", "doubt"),
        (OWN, "Stranger", "2", "", "doubt"),
        (OWN, "Wei Li", "", "", "doubt"),
        (OWN, "Wei Li", "3", "lw", "doubt"),
        (OWN, "Student A", "1", "sb", "other"),
        (NAMELESS, "Student A", "2", "laptop", "doubt"),
        (NAMELESS, "Student A", "2", "sa", "doubt"),
        (NAMELESS, "Student A", "1", "sa", "1"),
        (NAMELESS, "Student A", "77", "sa@example.org", "1"),
        (OWN, "Stranger", "77", "sa", None),
        (LETTERED, "Married Name", "2", "laptop", None),
        (LETTERED, "Student A", "2", "laptop", "stud1"),
        (OF_CANVAS, "marriedname", "2", "", "2"),
        (OF_CANVAS, "astudent", "77", "sa", "doubt"),
        (OF_CANVAS, "astudent", "2", "sb", "doubt"),
    ],
)
def test_a_row_is_matched_only_if_name_number_and_login_agree(roster, name, number, login, row):
    found = match(HandIn("", name, number), login, parse_roster(roster, ""))
    outcome = "doubt" if found.doubt else "other" if found.other else found.student and found.student.id
    assert outcome == row


@pytest.fixture
def grade(lab):
    lab("new short --template 6")
    drop_search("short")
    change("short/lab.yaml", "hours: 4", "hidden: 1")
    return lambda line, status: lab(f"grade in.zip --roster class.csv --lab short --key key {line}", status)


def test_a_contradiction_stops_the_grading_and_shows_the_rows(grade):
    write({"in.zip": zipped(solution("sa", "Student A_2_assignsubmission_file/")), "class.csv": OWN})
    text = grade("--csv all.csv", 2)
    assert "its number 2 fits the row (2, Student B, sb); its name Student A fits the row (1, Student A, sa)" in text
    write({"in.zip": zipped(solution("sb", "Student A_1_assignsubmission_file/"))})
    assert "was started for the row (2, Student B, sb)" in grade("--upload out", 2)
    assert not Path("all.csv").exists()
    assert not Path("out").exists()
    grade("--upload out --trust-export", 2)
    header, first, second, *_ = marks()
    assert (header[-1], first[-1].isdigit(), second[-1]) == ("lab short", True, "")


def marks():
    return list(csv.reader(io.StringIO(Path("out/gradebook.csv").read_bytes().decode())))


def feedback():
    with zipfile.ZipFile("out/feedback.zip") as archive:
        return {name: archive.read(name) for name in archive.namelist()}


GRADEBOOK = """\
Distributed systems, spring;;;;;;
;;;;;;
Student;ID;SIS Login ID;Section;Lab 1 (41);Lab short (42);Current Score
    Points Possible;;;;1.000,00;20,00;(read only)
Lovelace, Ada;11;ada;A;7,5;;7,5
=Müller, Bo;12;bo;A;-1;3;
Tar, Cy;13;cy;A;;;
Absent, Di;14;di;A;;5;
Ill, Ed;15;ed;A;;EX;
"""


@pytest.mark.slow
def test_canvas_gets_its_gradebook_back_and_feedback_in_the_place_of_an_upload(grade):
    uploads = {
        "lovelaceada_11_501_student.yaml": solution("ada")["student.yaml"],
        "lovelaceada_11_502_cache-1.py": solution("ada")["cache.py"],
        "müllerbo_LATE_12_503_lab.zip": zipped({**solution("bo"), "cache.py": "1 +"}),
        "tarcy_13_504_lab.tar.gz": tar(solution("cy", "lab/")),
        "illed_15_505_lab.zip": zipped({"student.yaml": "student: ed"}),
    }
    write({"in.zip": zipped(uploads), "class.csv": GRADEBOOK.encode("utf-8-sig")})
    text = grade("--upload out", 2)
    assert marks() == [
        ["Student", "ID", "SIS Login ID", "Section", "Lab 1 (41)", "Lab short (42)", "Current Score"],
        ["    Points Possible", "", "", "", "1.000,00", "20,00", "(read only)"],
        ["Lovelace, Ada", "11", "ada", "A", "7,5", "18,8", "7,5"],
        ["'=Müller, Bo", "12", "bo", "A", "-1", "0", ""],
        ["Tar, Cy", "13", "cy", "A", "", "18,8", ""],
        ["Absent, Di", "14", "di", "A", "", "5", ""],
        ["Ill, Ed", "15", "ed", "A", "", "EX", ""],
    ]
    assert "no mark, since nothing was handed in: Absent, Di" in text
    files = feedback()
    assert files.keys() <= uploads.keys()
    ada, bo, cy, ed = files.values()
    assert b"there is no cache.py" in zipfile.ZipFile(io.BytesIO(ed)).read("feedback.txt")
    assert b"does not import" in zipfile.ZipFile(io.BytesIO(bo)).read("feedback.txt")
    assert b"cy: 94 of 100" in tarfile.open(fileobj=io.BytesIO(cy)).extractfile("feedback.txt").read()
    assert (b"ada: 94 of 100" in ada, b"equals" in ada, "equals the reference" in text) == (True, False, True)
    assert "exists already" in grade("--upload out", 2)


WORKSHEET = """\
Identifier,"Full name","Email address",Status,Grade,"Maximum Grade","Last modified (grade)","Feedback comments"
"Participant 7","Ada de_la Cruz",ada@example.org,Submitted,,50.00,-,"- fine
so far"
"""


def test_moodle_gets_its_worksheet_back_and_feedback_in_the_folder_of_a_participant(grade):
    write({"in.zip": zipped(solution("ada", "Ada de_la Cruz_7_assignsubmission_file/")), "class.csv": WORKSHEET})
    grade("--upload out", 1)
    assert marks()[1][3:] == ["Submitted", "47", "50.00", "-", "- fine\nso far"]
    [name] = feedback()
    assert name.split("_", 4)[1:] == ["7", "assignsubmission", "file", "/feedback.txt"]


@pytest.mark.parametrize(
    ("titles", "wanted", "found"),
    [
        ("Lab 1 (5),Lab 13 (6),LAB03: the log (7)", "", "LAB03: the log (7)"),
        ("Lab 3 (5),Lab 3 again (6)", "lab 3", "Lab 3 (5)"),
        ("Lab 3 (5),Lab 3 again (6)", "", "several columns fit"),
        ("Essay (5),Lab 3 Current Score", "", "no column fits lab 03-log; name one with --column; it has 'Essay (5)'"),
        ("Pre-Lab 3 Quiz (5),Log (6)", "", "name one with --column; it has 'Pre-Lab 3 Quiz (5)', 'Log (6)'"),
        ("Week 5 Lab 3: Raft (5)", "", "Week 5 Lab 3: Raft (5)"),
        ("Lab 3: Quiz (5)", "", "may not be that of lab 03-log"),
        ("Lab 3: Quiz (5)", "Lab 3: Quiz", "Lab 3: Quiz (5)"),
        ("Lab 3 - Replicate one log (20 pts) (5)", "", "Lab 3 - Replicate one log (20 pts) (5)"),
        ("Essay (5)", "Esay", "no column fits Esay"),
    ],
)
def test_the_column_of_a_gradebook_is_never_guessed(titles, wanted, found):
    roster = parse_roster(f"Student,ID,Section,{titles}\nAda,1,A", "")
    if found.endswith(")"):
        assert column_for(shipped_lab("3"), roster, wanted).title == found
        return
    with pytest.raises(UsageError, match=re.escape(found)):
        column_for(shipped_lab("3"), roster, wanted)


@pytest.mark.slow
def test_a_hand_in_without_one_solution_keeps_its_cell_and_a_replaced_mark_is_named(grade):
    twice = {f"lovelaceada_11_50{n}_lab{n}.zip": zipped(solution("ada")) for n in (1, 2)}
    both = {"müllerbo_12_503_cache.py": "", "müllerbo_12_504_final.zip": zipped(solution("bo"))}
    write({"in.zip": zipped(twice | both), "class.csv": GRADEBOOK})
    text = grade("--upload out", 2)
    assert [row[5] for row in marks()[2:4]] == ["", "18,8"]
    assert "does not have exactly one readable solution: Lovelace, Ada" in text
    assert "the mark replaces an earlier one: =Müller, Bo" in text
    assert "the command reads this file" in grade("--csv class.csv", 2)
    assert Path("class.csv").read_text() == GRADEBOOK
    assert "the command reads this file" in grade("--junit key", 2)


def test_a_workbook_and_a_scale_are_refused_with_a_remedy(grade):
    write({"in.zip": zipped(solution("ada")), "class.csv": zipped({"xl/workbook.xml": ""})})
    assert "save it as CSV" in grade("", 2)
    write({"class.csv": WORKSHEET.replace("Maximum Grade", "Scale").replace("50.00", "Fail")})
    assert "give the assignment a number of points" in grade("--upload out", 2)


def test_an_excused_student_need_not_hand_in(grade):
    write({"in.zip": zipped({"lovelaceada_11_501_student.yaml": solution("ada")["student.yaml"]})})
    write({"class.csv": GRADEBOOK})
    text = grade("--upload out", 2)
    assert ("ed: excused from lab" in text, "ed: 0 of" in text) == (True, False)
    assert "no mark, since the gradebook excuses the student: Ill, Ed" in text
