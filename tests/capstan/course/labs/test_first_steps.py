"""The first commands of students and teachers give advice that works, and read the class as it is meant."""

import shlex
from pathlib import Path

import pytest

from capstan.course.labs.handins.roster import parse_roster


def contents(folder):
    return {file.name: file.read_text() for file in Path(folder).iterdir()}


@pytest.mark.parametrize("command", ["grade .", "gradescope 1"])
def test_a_missing_key_is_explained(lab, command):
    assert "openssl rand -hex 16 > course.key" in lab(command, 2)


@pytest.mark.parametrize("number", ["3", "5", "12"])
def test_the_advice_of_start_works_and_keeps_the_work(lab, number):
    advice = lab(f"start {number} late --student ada --rubric safety").partition(" lab start ")[2].splitlines()[0]
    name, folder, *options = shlex.split(advice)
    Path("late/answers.yaml").write_text("# mine")
    for option in options:
        text = lab(shlex.join(["start", name, folder, option]))
    assert "It needs" not in text
    lab(f"start {number} early --student ada --rubric safety {shlex.join(options)}")
    assert contents("late") == contents("early") | {"answers.yaml": "# mine"}


@pytest.mark.parametrize("line", ["3 mine --ours raft.py", "4 mine --ours raft.py", "3 mine"])
def test_start_replaces_no_changed_file(lab, line):
    lab("start 3 mine --student ada")
    Path("mine/raft.py").write_text("# mine")
    before = contents("mine")
    assert "exists already" in lab(f"start {line}", 2)
    assert contents("mine") == before


@pytest.mark.parametrize("row", ["Total,,,30", "Class average:,11,,=AVERAGE(D2)", ",Summe,,3", "{header}"])
@pytest.mark.parametrize(
    ("header", "student"),
    [
        ("name,id,login,Lab 1", "Sum,7,ksum,"),
        ("Student,ID,Section,Lab 1 (5)", "Ada Total,7,x,"),
        ("Identificativo,Nome,Stato,Valutazione", "Partecipante7,Ada,x,"),
    ],
)
def test_a_row_that_sums_up_is_no_student(header, student, row):
    roster = parse_roster("\n".join([header, student, row.format(header=header)]), "")
    assert [found.id for found in roster.students] == ["7"]
