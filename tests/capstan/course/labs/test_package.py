"""The package for students has no readable solution, and a student can still go on with ours."""

import os
import shutil
import subprocess  # noqa: TID251  # it installs the package and runs it
import sys
import zipfile
from pathlib import Path

import pytest

from capstan.course.labs.definition import read_files, shipped_folders, shipped_lab
from capstan.course.labs.ours import first_text, with_ours
from capstan.course.labs.package import _course
from tests.capstan.course.labs.folders import change, solve, write

ON_OURS = Path(__file__).with_name("log_on_ours.py").read_text()


def test_no_file_of_the_course_has_a_long_line_of_a_solution():
    labs = [shipped_lab(folder.name) for folder in shipped_folders()]
    packed = b"\n".join(_course(labs, "").values())
    given = "\n".join(text for lab in labs for text in lab.files("skeleton", {}).values())
    for lab in labs:
        lines = [line.strip() for text in read_files(lab.folder / "reference").values() for line in text.splitlines()]
        assert [line for line in lines if len(line) > 50 and line not in given and line.encode() in packed] == []


@pytest.mark.slow
def test_a_file_that_imports_ours_goes_on_in_its_lab_and_solves_no_earlier_one(lab, monkeypatch):
    with monkeypatch.context() as package:
        package.setattr("capstan.course.labs.definition.Lab.has_reference", False)
        first = first_text(shipped_lab("3"), "raft.py", {})
    assert ("def restart_timer(self, now)" in first, "self.rng.uniform" in first) == (True, False)
    lab("start 3 three --student ada")
    write({"three/raft.py": first + ON_OURS})
    text = lab("check three --seeds 1", 1)
    assert ("started with our raft.py" in text, "ada: 94 of 100" in text) == (True, True)
    # The student's subclass keeps its base when the file is carried over to a lab that builds on a later solution.
    lab("start 4 four --carry-over three")
    shutil.copy(shipped_lab("4").folder / "reference/wal.py", "four")
    assert "ok   one-vote-per-term" in lab("check four --seeds 1", 1)
    lab("start 2 two --student ada")
    write({"two/raft.py": first})
    assert "ours_02_raft is not available" in lab("check two --seeds 1", 2)


def test_our_module_without_a_number_is_that_of_the_lab_before():
    files = with_ours(shipped_lab("4"), {"raft.py": "import ours_raft, ours_02_raft, ours_03_raft, ours_04_raft"}, {})
    assert files.keys() == {"raft.py", "ours_raft.py", "ours_02_raft.py", "ours_03_raft.py"}
    assert files["ours_raft.py"] == files["ours_03_raft.py"] != files["ours_02_raft.py"]


@pytest.mark.soak
def test_students_install_the_package_and_take_its_labs(lab):
    lab("new mine --template 6")
    change("mine/lab.yaml", "title:", "# the trick is secret\ntitle:")
    lab("pack 3 11 12 mine --rubric safety")
    [wheel] = Path().glob("*.whl")
    with zipfile.ZipFile(wheel) as archive:
        course = [name for name in archive.namelist() if name.startswith("cluster/labs/course/")]
        assert [name for name in course if "reference/" in name or name.endswith(("wrong.yaml", "harmless.yaml"))] == []
        assert b"secret" not in archive.read("cluster/labs/course/mine/lab.yaml")
    install = [sys.executable, "-m", "pip", "install", "-q", "--no-deps", "--no-index", "--no-compile"]
    subprocess.run([*install, "--target", "site", wheel], check=True)

    def student(line, status):
        environment = {**os.environ, "PYTHONPATH": os.path.abspath("site"), "CAPSTAN_CORES": "plain"}
        command = [sys.executable, "site/bin/capstan", "lab", *line.split()]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr

    assert [row.split()[0] for row in student("list", 0).splitlines()[1:]] == ["3", "11", "12", "mine"]
    assert "no lab '2'" in student("start 2", 2)
    assert "teachers need the whole Capstan" in student("verify 3", 2)
    student("start 11 eleven --student ada", 0)
    solve("eleven", "11", "ada")
    assert "ok   finds-the-bug" in student("check eleven --seeds 3", 1)
    student("start 12 twelve --student ada --ours raft.py", 0)
    assert "rubric: safety" in Path("twelve/student.yaml").read_text()
    shutil.copy("twelve/raft.py", "first.py")
    solve("twelve", "12", "ada")
    shutil.copy("first.py", "twelve/raft.py")
    assert "from ours_04_raft import *" in Path("first.py").read_text()
    assert "ada: 94 of 100" in student("check twelve --seeds 1", 1)
    assert "ada: 94 of 100" in lab("check twelve --seeds 1", 1)
