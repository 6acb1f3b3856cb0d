"""Nothing that a student can edit in a hand-in, apart from the solution, raises its mark."""

import csv
import json
import os
import shlex
import shutil
import sys
import zipfile
from pathlib import Path

import pytest
import yaml

from capstan.course.labs import handout
from capstan.course.labs.definition import shipped_lab
from capstan.course.labs.grading import hidden_seeds
from capstan.course.labs.results import CLASSROOM_VARIABLES
from tests.capstan.course.labs import scenario_lab
from tests.capstan.course.labs.folders import change, solve, write

pytestmark = pytest.mark.slow

LAB = shipped_lab("6")
UNSAFE = next(name for name, wrong in LAB.wrong.items() if wrong.check == "never-back-in-time" and not wrong.search)
ADA = "ada@example.org"


def with_other_parameters(names):
    return next(name for name in names if LAB.parameters_of(name) != LAB.parameters_of(ADA))


FRIEND = with_other_parameters(f"{letter}@example.org" for letter in "bcdefgh")
LOOKALIKE = with_other_parameters(f"a{'.' * dots}da@example.org" for dots in range(1, 9))
"""A roster matches this name to Ada, since an export keeps only letters and digits."""
DELETED = object()
OTHER_VALUES = {
    "format": [2],
    "lab": ["01-once", "../easy"],
    "student": [FRIEND, LOOKALIKE, "laptop"],
    "lab_version": [1, 99],
    "rubric": ["points"],
    "rubric_version": [1],
    "ours": [["cache.py"]],
}
EDITS = [(field, value) for field, values in OTHER_VALUES.items() for value in (DELETED, *values)]


@pytest.mark.fast
def test_every_field_of_student_yaml_is_edited(tmp_path):
    handout.start(shipped_lab("3"), "ada", tmp_path / "mine", ours=["raft.py"])
    assert yaml.safe_load((tmp_path / "mine/student.yaml").read_text()).keys() == OTHER_VALUES.keys()


def edit(folder, field, value):
    file = Path(folder, "student.yaml")
    identity = yaml.safe_load(file.read_text()) | {field: value}
    file.write_text(yaml.safe_dump({name: each for name, each in identity.items() if each is not DELETED}))


def marks(table):
    return [int(row["points"]) for row in csv.DictReader(Path(table).read_text().splitlines())]


def by_roster(lab):
    write({"class.csv": f"name,email\nAda,{ADA}\n"})
    lab("grade Ada --lab short --key key --roster class.csv --csv all.csv", None)
    return marks("all.csv")[0]


def by_option(lab):
    lab(f"grade Ada --lab short --key key --student {ADA} --csv all.csv", None)
    return marks("all.csv")[0]


def by_classroom(lab):
    lab("check Ada --lab short --seeds 2 --jobs 1 --classroom50 result.json", None)
    return json.loads(Path("result.json").read_text())["score"]


@pytest.fixture
def started(lab, short, monkeypatch):
    change("short/lab.yaml", "hidden: 5", "hidden: 2")
    shutil.copytree("short", "easy")
    change("easy/lab.yaml", "hidden: 2", "hidden: 2\nrubric: points")
    lab(f"start short Ada --student {ADA}")
    for name in CLASSROOM_VARIABLES.values():
        monkeypatch.setenv(name, ADA)


@pytest.mark.usefixtures("started")
@pytest.mark.parametrize("mark_of", [by_roster, by_option, by_classroom])
def test_no_field_raises_the_mark_of_an_unsafe_solution(lab, mark_of):
    solve("Ada", "6", ADA, UNSAFE)
    honest = Path("Ada/student.yaml").read_text()
    assert mark_of(lab) == 30
    for field, value in EDITS:
        write({"Ada/student.yaml": honest})
        edit("Ada", field, value)
        assert mark_of(lab) == (0 if (field, value) == ("format", 2) else 30), (field, value)


@pytest.mark.usefixtures("started")
@pytest.mark.parametrize("mark_of", [by_roster, by_option, by_classroom])
def test_no_name_makes_a_solution_for_other_parameters_fit(lab, mark_of):
    solve("Ada", "6", FRIEND)
    honest = mark_of(lab)
    assert honest < 94
    for name in (FRIEND, DELETED):
        edit("Ada", "student", name)
        assert mark_of(lab) == honest, name
    Path("Ada/student.yaml").unlink()
    assert mark_of(lab) == honest
    solve("Ada", "6", LOOKALIKE)
    write({"Ada/student.yaml": f"student: {LOOKALIKE}"})
    assert mark_of(lab) == honest


@pytest.mark.usefixtures("started")
def test_the_hidden_seeds_are_those_of_the_login_however_a_folder_spells_it(lab, monkeypatch):
    drawn_for = []

    def seeds(definition, key, student):
        drawn_for.append(student)
        return hidden_seeds(definition, key, student)

    monkeypatch.setattr("capstan.cli.course.lab_judges.hidden_seeds", seeds)
    for name in ("ada", "Ada@Example.org"):
        edit("Ada", "student", name)
        solve("Ada", "6", name)
        assert by_roster(lab) == 94
    assert drawn_for == [ADA, ADA]


@pytest.mark.usefixtures("started")
def test_grade_warns_of_a_folder_under_another_name_and_can_trust_the_name(lab):
    laptop = with_other_parameters(f"laptop{number}" for number in range(9))
    edit("Ada", "student", laptop)
    solve("Ada", "6", laptop)
    write({"class.csv": f"name,email\nAda,{ADA}\n"})
    text = lab("grade Ada --lab short --key key --roster class.csv", 1)
    assert "have to fit its parameters: Ada. With --trust-names" in text
    assert f"{laptop}: 94 of 100" in lab("grade Ada --lab short --key key --roster class.csv --trust-names", 1)


def test_no_other_file_of_the_folder_raises_the_mark(lab):
    scenario_lab.write_lab()
    change("mine/lab.yaml", "  search: 20\n", "")
    scenario_lab.hand_in(lab, "ada", scenario_lab.FORGETS)
    given = [path for path in Path("ada").iterdir() if path.name not in ("server.py", "disk.py")]
    assert {"calm.yaml", "crashes.yaml", "checks.py", "student.yaml", "README.md"} <= {path.name for path in given}
    for path in given:
        path.write_text(Path("ada/calm.yaml").read_text() if path.name == "crashes.yaml" else "")
    write(
        {"ada/lab.yaml": scenario_lab.DEFINITION + "rubric: points\n", "ada/zebra.yaml": "", "ada/zebra_check.py": ""}
    )
    assert "ada: 30 of 100 points" in lab("grade ada --lab mine --key key --student ada", 1)


@pytest.mark.usefixtures("started")
def test_a_hand_in_does_not_bring_or_choose_the_lab_for_a_platform(lab, monkeypatch):
    edit("Ada", "lab", "01-once")
    assert "give --lab" in lab("check Ada --classroom50 result.json", 2)
    assert "give --lab" in lab("grade Ada --key key --gradescope results.json", 2)
    write({"class.csv": f"name,email\nAda,{ADA}\n"})
    assert "give --lab" in lab("grade Ada --key key --roster class.csv --upload out", 2)
    shutil.copytree("easy", "Ada/6")
    monkeypatch.chdir("Ada")
    for line in ("check --lab 6 --classroom50 result.json", "grade . --lab 6 --key ../key"):
        assert "is part of the hand-in" in lab(line, 2)


@pytest.mark.usefixtures("started")
def test_gradescope_grades_a_team_under_the_teachers_terms_and_hides_no_test(lab):
    advice = lab("gradescope short --key key")
    assert "at least 1 CPU, 3 GB and a timeout of 10 minutes" in advice
    with zipfile.ZipFile("autograder.zip") as archive:
        archive.extractall("source")
    write({"results/.keep": ""})

    def result_for(*emails):
        write({"submission_metadata.json": json.dumps({"users": [{"email": email} for email in emails]})})
        assert os.system(f"AUTOGRADER=. PYTHON={shlex.quote(sys.executable)} WRAP= bash source/run_autograder") == 0
        return json.loads(Path("results/results.json").read_text())

    lab(f"start short submission --student {FRIEND}")
    solve("submission", "6", FRIEND)
    result = result_for(ADA, FRIEND.title())
    assert result["score"] == 94
    assert {test["visibility"] for test in result["tests"]} == {"visible"}
    assert "equals the reference" in result["extra_data"]["remarks"][0]
    assert "equals the reference" not in json.dumps([result["output"], result["tests"]])
    assert result_for(ADA)["score"] <= 30
    solve("submission", "6", FRIEND, UNSAFE)
    edit("submission", "rubric", "points")
    assert result_for(FRIEND)["score"] == 30
