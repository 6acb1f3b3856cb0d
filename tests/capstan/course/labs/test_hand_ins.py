"""Hand-ins are graded in the shapes in which they come: nested, zipped, exported, and in any encoding."""

import csv
import io
import os
import shlex
import tarfile
import zipfile
from pathlib import Path

import pytest

from capstan.course.labs.archives import tarred
from capstan.course.labs.definition import shipped_lab
from capstan.course.labs.handins import tree
from capstan.course.labs.handins.exports import hand_ins, one_hand_in
from capstan.course.labs.handins.roster import parse_roster
from capstan.course.labs.submission import read_submission, submission_of
from capstan.course.labs.trials.registry import TRIALS
from tests.capstan.course.labs.folders import change, drop_search, solve, write, zipped

pytestmark = pytest.mark.slow

LAB = shipped_lab("6")


def solution(student, folder=""):
    files = LAB.files("reference", LAB.parameters_of(student)) | {"student.yaml": f"lab: short\nstudent: {student}"}
    return {folder + name: text for name, text in files.items()}


@pytest.fixture
def grade(lab):
    lab("new short --template 6")
    drop_search("short")
    change("short/lab.yaml", "hours: 4", "hidden: 2")

    def rows(line, status):
        lab(f"grade {line} --lab short --key key --csv all.csv", status)
        return list(csv.DictReader(io.StringIO(Path("all.csv").read_text())))

    return rows


@pytest.fixture
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


CACHE = {"cache.py": "# mine", "student.yaml": "lab: 06-cache\nstudent: ada"}


def tar(files, compressed=True):
    return tarred(
        {name: text if isinstance(text, bytes) else text.encode() for name, text in files.items()},
        is_compressed=compressed,
    )


def inside(folder, files=CACHE):
    return {f"{folder}{name}": text for name, text in files.items()}


@pytest.mark.fast
@pytest.mark.usefixtures("here")
@pytest.mark.parametrize(
    "files",
    [
        inside("in/"),
        inside("in/Ada/lab-06-cache/"),
        {"in/work.zip": zipped(CACHE)},
        {"in/work.tar.gz": tar({**inside("./lab/"), **inside("./lab/._")})},
        {"in/work.tar (1).gz": tar({"a.zip": zipped(CACHE)})},
        {"in/a.zip": zipped({"b.TGZ": tar(CACHE, compressed=False)})},
        {"in/work.ZIP": zipped({**inside("Übung/"), **inside("__MACOSX/Übung/._")})},
        {"in/a.zip": zipped({"b.zip": zipped(inside("lab\\"))})},
        {**inside("in/lab/"), "in/lab/old/cache.py": "", "in/lab/data.zip": b"damaged"},
        {**inside("in/6/"), "in/2/raft.py": "", "in/2/student.yaml": "lab: 02-election"},
        {**inside("in/lab/"), **inside("in/env/"), "in/env/pyvenv.cfg": "", **inside("in/.git/")},
        {**inside("in/"), "in/raft_2026_12_01.py": "", "in/notes.yaml": b"a: \xe9"},
    ],
)
def test_the_solution_is_found(files):
    write(files)
    (hand_in,) = hand_ins([Path("in")])
    found = submission_of(hand_in, LAB)
    assert (found.error, found.student, found.files["cache.py"]) == ("", "ada", "# mine")


@pytest.mark.fast
@pytest.mark.usefixtures("here")
@pytest.mark.parametrize(
    ("data", "text"),
    [
        ("# coding: cp1252\nx = 'é€'\n".encode("cp1252"), "'é€'"),
        ("#!/bin/python\n# -*- coding: shift_jis -*-\r\nx = '表'\r\n".encode("shift_jis"), "'表'\n"),
        ("x = 'é'\r\n".encode("utf-8-sig"), "x = 'é'\n"),
    ],
)
def test_a_file_is_decoded_as_python_would(data, text):
    write({"in/cache.py": data})
    assert text in read_submission(Path("in")).files["cache.py"]


@pytest.mark.fast
@pytest.mark.usefixtures("here")
@pytest.mark.parametrize(
    "data",
    [
        b"x = '\xe9'",
        b"# coding: zlib\n'\xff'",
        b"# coding: nonsense\n'\xff'",
        "x = 'é'".encode("utf-16"),
        "x = 1\n\n\n# größer\n".encode("latin-1"),
    ],
)
def test_a_file_that_python_refuses_is_named(data):
    write({"in/cache.py": data})
    assert "save it as UTF-8" in read_submission(Path("in")).unreadable["cache.py"]


def damaged():
    data = bytearray(zipped(CACHE, zipfile.ZIP_STORED))
    data[data.index(b"# mine")] = 0
    return bytes(data)


def with_offset_past_64_bits():
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, content in CACHE.items():
            archive.writestr(name, content)
        archive.getinfo("cache.py").header_offset = (1 << 64) - 1
    return data.getvalue()


@pytest.mark.fast
@pytest.mark.usefixtures("here")
@pytest.mark.parametrize(
    ("data", "error"),
    [
        (zipped({**CACHE, "../out.py": ""}), "work.zip has the path '../out.py', which leads outside"),
        (zipped({**CACHE, "a\\..\\..\\out.py": ""}), "leads outside"),
        (zipped({**CACHE, "/absent/out.py": ""}), "leads outside"),
        (zipped({**CACHE, "C:/out.py": ""}), "leads outside"),
        (zipped({**CACHE, "big": bytes(2 << 20)}), "work.zip: unpacks to more than 1 MiB"),
        (zipped({f"{n}.zip": zipped({"big": bytes(400_000)}) for n in range(3)}), "unpacks to more than 1 MiB"),
        (zipped({"a.zip": zipped({"b.zip": zipped({"c.zip": zipped(CACHE)})})}), "zips inside each other"),
        (zipped(CACHE, zipfile.ZIP_BZIP2), "pack it as an ordinary zip"),
        (b"PK", "work.zip: is no zip that can be read"),
        (damaged(), "work.zip: is damaged"),
        (with_offset_past_64_bits(), "work.zip: is damaged"),
        (zipped({**inside("a/"), **inside("b/")}), "several solutions: work.zip/a, work.zip/b"),
        (zipped({"work.rar": ""}), "work.rar: is not unpacked"),
    ],
    ids=range(13),
)
def test_a_bad_zip_is_refused_by_name(data, error, monkeypatch):
    monkeypatch.setattr(tree, "MAX_BYTES", 1 << 20)
    write({"in/work.zip": data})
    found = submission_of(one_hand_in(Path("in")), LAB)
    assert error in (found.error or found.unreadable["cache.py"])
    assert [str(path) for path in Path().rglob("*")] == ["in", "in/work.zip"]


def tar_with_link():
    data, link = io.BytesIO(), tarfile.TarInfo("cache.py")
    link.type, link.linkname = tarfile.SYMTYPE, "../cache.py"
    with tarfile.open(fileobj=data, mode="w:gz") as archive:
        archive.addfile(link)
    return data.getvalue()


@pytest.mark.fast
@pytest.mark.usefixtures("here")
@pytest.mark.parametrize(
    ("data", "error"),
    [
        (tar({**CACHE, "../out.py": ""}), "leads outside"),
        (tar({**CACHE, "big": bytes(2 << 20)}), "unpacks to more than 1 MiB"),
        (tar({f"{n}.tgz": tar({"big": bytes(400_000)}) for n in range(3)}), "unpacks to more than 1 MiB"),
        (tar(CACHE)[:-30], "work.tar.gz: is no tar that can be read"),
        (tar_with_link(), "there is no cache.py"),
    ],
    ids=range(5),
)
def test_a_bad_tar_is_refused_by_name(data, error, monkeypatch):
    monkeypatch.setattr(tree, "MAX_BYTES", 1 << 20)
    write({"in/work.tar.gz": data, "cache.py": "# another's"})
    assert error in submission_of(one_hand_in(Path("in")), LAB).problem(LAB, LAB.parameters_of(""))


CANVAS = {
    "lovelaceada_11_501_cache.py": "# first upload",
    "lovelaceada_11_777_cache-1.py": solution("ada")["cache.py"],
    "lovelaceada_11_502_student.yaml": solution("ada")["student.yaml"],
    "müllerbo_LATE_12_503_lab-06.zip": zipped(solution("bo@example.org", "lab/")),
    "copycy_13_504_work.zip": zipped({"../../cache.py": "", **solution("cy")}),
    "onlyed_15_505_cache.py": solution("someone else")["cache.py"],
    "strangerfay_99_text.html": "<p>sorry</p>",
}
GRADEBOOK = """\
Student,ID,SIS User ID,SIS Login ID,Section,Lab 6 (42)
    Points Possible,,,,,100.00
"Lovelace, Ada",11,s11,ada,A,
"Müller, Bo",12,s12,bo@example.org,A,
"Copy, Cy",13,s13,cy,A,
"=Absent, Di",14,s14,di,A,
"Only, Ed",15.0,s15,ed,A,
"Student, Test",16,,0a1b,A,
"""


def test_an_export_of_canvas_is_graded_with_its_gradebook(grade):
    write({"submissions.zip": zipped(CANVAS), "class.csv": GRADEBOOK.encode("utf-8-sig")})
    rows = grade("submissions.zip --roster class.csv --trust-names", 2)
    assert [(row["roster_name"], row["roster_id"], row["student"], row["points"]) for row in rows] == [
        ("Lovelace, Ada", "11", "ada", "94"),
        ("Müller, Bo", "12", "bo@example.org", "94"),
        ("Copy, Cy", "13", "cy", "0"),
        ("Only, Ed", "15", "ed", "94"),
        ("", "", "strangerfay", "0"),
        ("'=Absent, Di", "14", "di", "0"),
    ]
    remarks = ["no prediction", "handed in late", "leads outside", "no student.yaml", "no such student", "nothing"]
    assert [text for text, row in zip(remarks, rows, strict=True) if text not in row["remark"]] == []


MOODLE = {
    **solution("ada", "Ada Lovelace_7_assignsubmission_file/lab-06-cache/"),
    "Ada Lovelace_7_assignsubmission_onlinetext/onlinetext.html": "",
    "Bo Müller_8_assignsubmission_file_work.zip": zipped(solution("ada")),
    **solution("laptop", "Cy Copy_9_assignsubmission_file_/"),
}
WORKSHEET = "Identifier;Full name;Email address;Grade\n" + "".join(
    f"Participant {number};{name};{name.split()[0].lower()}@example.org;\n"
    for number, name in ((7, "Ada Lovelace"), (8, "Bo Müller"), (9, "Cy Copy"))
)


def test_an_export_of_moodle_is_graded_with_its_worksheet(grade):
    write({"course.zip": zipped({**MOODLE, "../../out.py": ""}), "class.csv": WORKSHEET})
    ada, bo, cy, outside = grade("course.zip --roster class.csv --trust-names", 2)
    assert [(row["student"], row["points"]) for row in (ada, cy)] == [("ada", "94"), ("laptop", "94")]
    assert "started for ada, but has to fit the parameters of bo@example.org" in bo["remark"]
    assert "started for laptop, a name that the roster does not have" in cy["remark"]
    assert "'../../out.py', which leads outside" in outside["remark"]


@pytest.mark.usefixtures("here")
@pytest.mark.parametrize(("export", "ids"), [(CANVAS, ["11", "12", "13", "15", "99"]), (MOODLE, ["7", "8", "9"])])
def test_an_export_may_be_unpacked_or_packed_again(export, ids):
    write({**inside("in/", export), "again.zip": zipped(inside("in/", export))})
    for paths in ([Path("in")], sorted(Path("in").iterdir()), [Path("again.zip")]):
        found = sorted(hand_ins(paths), key=lambda hand_in: int(hand_in.id))
        assert [hand_in.id for hand_in in found] == ids
        assert submission_of(found[0], LAB).files == solution("ada")


@pytest.mark.fast
@pytest.mark.parametrize(
    "text",
    [
        "name,email\nAda Lovelace,ada@example.org",
        "sep=;\nFirst name;Last name;Username\nAda;Lovelace;ada\n;;\n",
        "ID\tVollständiger Name\tE-Mail-Adresse\nTeilnehmer/in7\tAda Lovelace\tada@example.org",
        "Course name;;\r\n;;\r\nSpring, room 3, 4, 5;;\r\nName;Login;\r\nAda Lovelace;ada;ada@gmail.example\r\n",
        "LastName,FirstName,ID,SIS Login ID,Section,Mail merge (7)\nPoints Possible,,,,,9\nLovelace,Ada,1,ada,A,bo",
        '\nStudent, Login\n"Lovelace, Ada", ADA\nshort',
    ],
)
def test_a_roster_knows_a_student_by_each_name(text):
    roster = parse_roster(text, "class.csv")
    assert {roster.named(name) for name in ("ada", "Ada Lovelace", "ada_lovelace")} == {roster.students[0]}
    assert roster.named("bo") is None


@pytest.mark.usefixtures("short")
@pytest.mark.parametrize("code", ["utf-8", "utf-8-sig", "utf-16"])
def test_the_names_of_a_roster_reach_the_results(lab, code):
    write({"Zoë Šimek/notes.txt": ""})
    Path("class.csv").write_bytes("name;id\r\nZoë Šimek;7\r\n".encode(code))
    lab("grade 'Zoë Šimek' --lab short --key key --roster class.csv --csv all.csv", 2)
    assert Path("all.csv").read_text().endswith(",Zoë Šimek,7\n")
    Path("class.csv").write_bytes(b"name\n\x81\n")
    assert "save it as UTF-8" in lab("grade 'Zoë Šimek' --lab short --key key --roster class.csv", 2)


def test_without_student_yaml_the_parameters_are_those_of_the_file(lab):
    students = {str(LAB.parameters_of(name)): name for name in ("in", *"abcdefgh")}
    other = next(name for drawn, name in students.items() if drawn != str(LAB.parameters_of("in")))
    write({"in/cache.py": solution(other)["cache.py"]})
    text = lab("check in --lab 6 --seeds 2", 1)
    assert "no student.yaml names the student, so it was graded as in, with" in text
    assert "in: 94 of 100" in text
    os.rename("in", "copied")
    assert "in: 94 of 100" not in lab("check copied --lab 6 --seeds 2 --student in", 1)


def test_every_lost_point_has_a_remark_and_the_failure_repeats_at_home(lab, grade, monkeypatch):
    lab("start short home --student ada")
    solve("home", "6", "ada", "relist-not-reported")
    write({"ada.zip": zipped({f"lab/{path.name}": path.read_text() for path in Path("home").iterdir()})})
    (row,) = grade("ada.zip", 1)
    lost = [int(part.partition(")")[0]) for part in row["remark"].split("(minus ")[1:]]
    assert (len(lost) > 1, sum(lost)) == (True, 100 - int(row["points"]))
    five = lab("grade ada.zip --lab short --key key", 1).split("\n\n")[1]
    again = shlex.split(five.partition("again:")[2])
    assert again[:4] == ["capstan", "lab", "check", "."]
    os.rename("short", "moved")
    change("home/student.yaml", "../short", "../moved")
    monkeypatch.chdir("home")
    assert five.partition("again:")[0] in lab(shlex.join(again[2:-1]), 1)


def test_a_failure_of_the_grader_leaves_one_row_empty(grade, monkeypatch):
    def trial(sim, play=TRIALS["cache"]):
        assert "odd.py" not in sim.solution.files
        play(sim)

    monkeypatch.setitem(TRIALS, "cache", trial)
    write({**solution("ada", "a/"), "a/odd.py": "", **solution("bo", "b/")})
    ada, bo = grade("a b", 2)
    assert (ada["folder"], ada["points"], bo["points"]) == ("a", "", "94")
    assert ada["remark"].startswith("not graded: the grader has failed with AssertionError")


def test_a_replay_names_a_file_that_cannot_be_read(lab):
    write({**inside("in/"), "in/cache.py": b"x = '\xe9'"})
    assert "save it as UTF-8" in lab("check in --seed 1", 2)


def test_a_hidden_check_gets_no_command_that_would_not_show_it(lab, grade):
    change("short/lab.yaml", "changes-reported: 22", "changes-reported: {points: 22, hidden: true}")
    lab("start short home --student ada")
    solve("home", "6", "ada", "relist-not-reported")
    text = lab("grade home --lab short --key key --gradescope results.json", 1)
    for shown in (text, Path("results.json").read_text()):
        assert "again:  this check is hidden" in shown
        assert "--rule changes-reported" not in shown


def test_without_constants_the_parameters_are_those_that_fit_and_the_failure_repeats(lab, monkeypatch):
    eight = shipped_lab("8")
    home = next(name for name in "abcdefgh" if eight.parameters_of(name) != eight.parameters_of("in"))
    code = eight.files("reference", eight.parameters_of(home))["scheduler.py"].replace("RESERVED_MILLICORES", "SPARE")
    write({"in/Scheduler (1).py": code})
    text = lab("check in --lab 8 --seeds 2", 1)
    assert "Scheduler (1).py was taken for scheduler.py" in text
    assert f"fit the solution best (reserved_millicores {eight.parameters_of(home)['reserved_millicores']})" in text
    assert "in: 94 of 100" in text
    five = lab("check in --lab 8 --seeds 20 --parameter reserved_millicores=" + other_than(eight, home), 1)
    again = shlex.split(five.split("\n\n")[1].partition(" lab check ")[2])
    lab(f"start 8 home --student {home}")
    write({"home/scheduler.py": code})
    monkeypatch.chdir("home")
    assert "broken: " in lab(f"check . {shlex.join(again[1:-1])}", 1)
    assert "one of reserved_millicores=100" in lab("check . --parameter reserved_millicores=7", 2)


def other_than(lab, student):
    return "400" if lab.parameters_of(student)["reserved_millicores"] < 300 else "100"


def test_a_folder_of_students_is_a_class_and_a_regrade_finds_them_under_another_path(lab, grade):
    write({**solution("ada", "first/Ada/"), "first/bo.zip": zipped(solution("bo")), "first/Cy/report.pdf": ""})
    ada, cy, bo = grade("first", 2)
    assert [(row["student"], row["points"]) for row in (ada, bo, cy)] == [("ada", "94"), ("bo", "94"), ("Cy", "0")]
    assert cy["remark"] == "there is no cache.py; the files are report.pdf"
    write({"second.zip": zipped({**solution("ada", "x/Ada/"), "x/Ada/cache.py": "", **solution("di", "x/Di/")})})
    ada, di = lab("grade second.zip --lab short --key key --again all.csv", 2).splitlines()[:2]
    assert ada.endswith("changed from 94 to 0 points")
    assert di.endswith("not in the earlier table")


def test_a_slip_in_answers_yaml_costs_no_other_answer(lab):
    lab("start 6 mine --student ada")
    solve("mine", "6", "ada")
    write({"mine/answers.yaml": "old-news: 9998\nsilent-deletions:9999\nmost-behind:\n"})
    text = lab("check mine --seeds 1", 1)
    assert [text.count(part) for part in ("you said 9998,", "you said 9999,", "no prediction")] == [1, 1, 1]
