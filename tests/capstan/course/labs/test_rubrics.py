"""Under the rubric `safety`, a solution that gives wrong answers cannot pass."""

import csv
import re
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.course.labs.definition import edited, shipped_lab
from capstan.course.labs.explain import grade_text
from capstan.course.labs.rubrics import SAFETY_RULES, UNSAFE_WAYS
from capstan.course.labs.submission import Submission, grade_submission
from capstan.course.labs.trials.registry import RULES
from tests.capstan.course.labs.folders import change, solve

pytestmark = pytest.mark.slow

WRONG = {each.check: name for name, each in shipped_lab("6").wrong.items()}


@pytest.mark.fast
def test_every_rule_of_safety_exists():
    assert SAFETY_RULES <= RULES.keys()
    assert UNSAFE_WAYS.keys() <= RULES.keys() - SAFETY_RULES


@pytest.mark.fast(check="never-back-in-time")
@pytest.mark.parametrize(("check", "is_limited"), [("never-back-in-time", True), ("resumes-in-place", False)])
def test_only_a_broken_rule_of_safety_limits_the_points(lab, check, is_limited):
    lab("start 6 mine --student ada")
    assert "at most 30 points if it breaks one of these: never-back-in-time." in Path("mine/README.md").read_text()
    solve("mine", "6", "ada", WRONG[check])
    text = lab("check mine --seeds 3", 1)
    assert f"FAIL {check}" in text
    assert ("ada: 30 of 100" in text, "the rubric safety (minus" in text) == (is_limited, is_limited)


def test_a_harmless_mistake_does_not_hide_a_stale_read_from_the_search():
    lab = shipped_lab("12")
    parameters = lab.parameters_of("ada")
    files = lab.files("reference", parameters)
    for name in ("get-waits-for-an-earlier-command", "pause-grows-slowly"):
        files = edited(files, lab.wrong[name].replace, name)
    grade = grade_submission(lab, Submission(Path(), files, lab.name, "ada"), "ada", [0], hidden=True)
    assert (grade.search.found.rule, grade.unsafe, grade.points) == ("answers-resume", ["one-order"], 30)
    assert re.findall(r"broken: (\S+):", grade_text(grade, None)) == ["answers-resume", "one-order"]


@pytest.mark.usefixtures("short")
def test_the_teacher_names_the_rubric_of_a_whole_class(lab):
    lab("start short old --student ada")
    change("old/student.yaml", "rubric: safety\nrubric_version: 2\n", "")
    lab("start short new --student bo")
    for folder, student in (("old", "ada"), ("new", "bo")):
        solve(folder, "6", student, WRONG["never-back-in-time"])

    def marks(options):
        text = lab(f"grade old new --lab short --key key --csv all.csv {options}", 1)
        rows = csv.DictReader(Path("all.csv").read_text().splitlines())
        return [row["points"] for row in rows], re.findall(r"started under the rubric (\w+)", text)

    assert marks("") == (["30", "30"], ["points"])
    assert marks("--rubric points") == (["68", "68"], ["safety"])
    change("short/lab.yaml", "hidden: 5", "hidden: 5\nrubric: points")
    assert marks("") == (["68", "68"], ["safety"])


@pytest.mark.parametrize(
    ("number", "trial", "rule", "old", "new", "is_unsafe"),
    [
        ("3", "log-cases", "commit-what-matches", "commit, matched)", "commit, len(self.log))", True),
        ("3", "log-cases", "commit-what-matches", "commit, matched)", "commit - 1, matched)", False),
        ("9", "lost-nodes", "evicted-by-the-rules", ">= tolerates(pod)", ">= 0", True),
        ("9", "lost-nodes", "evicted-by-the-rules", ">= tolerates(pod)", ">= tolerates(pod) + 20", False),
        # This one is late for one pod before it is early for another.
        ("9", "lost-nodes-varied", "evicted-by-the-rules", ">= tolerates(pod)", ">= 20", True),
    ],
)
def test_too_early_is_unsafe_and_too_late_is_not(number, trial, rule, old, new, is_unsafe):
    lab = replace(shipped_lab(number), trials=[trial])
    files = edited(lab.files("reference", lab.parameters_of("ada")), {old: new}, "test")
    submission = Submission(Path(), files, lab.name, "ada")
    grade = grade_submission(lab, submission, "ada", range(1, 5), hidden=True, search=0)
    (failure,) = (score.failure for score in grade.scores if score.name == rule)
    assert (failure.unsafe, rule in grade.unsafe, bool(grade.unsafe)) == (is_unsafe,) * 3


def test_a_folder_is_limited_only_by_what_its_handout_names(lab):
    lab("start 9 mine --student ada --rubric safety")
    assert "- It evicts a pod too early (evicted-by-the-rules)." in Path("mine/README.md").read_text()
    solve("mine", "9", "ada")
    change("mine/lifecycle.py", ">= tolerates(pod)", ">= 0")
    assert "ada: 30 of 100" in lab("check mine --seeds 1 --search 0", 1)
    change("mine/student.yaml", "rubric_version: 2", "")
    assert "ada: 74 of 100" in lab("check mine --seeds 1 --search 0", 1)
    lab("new short --template 9")
    change("short/lab.yaml", "hidden: 100", "hidden: 1")
    text = lab("grade mine --lab short --key key", 1)
    assert "ada: 30 of 100" in text
    assert "the folder's handout names fewer unsafe mistakes" in text
    assert "ada: 74 of 100" in lab("grade mine --lab short --key key --rubric-version 1", 1)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("line", "text"),
    [
        ("grade . --lab 6 --key key --lab-version 99", "lab 06-cache has version"),
        ("gradescope 6 --key key --rubric points --rubric-version 1", "only the rubric safety has versions"),
        ("gradescope --challenge 1 --key key --lab-version 1", "go with a lab"),
        ("grade . --challenge 1 --key key --rubric-version 1", "are for labs"),
        ("grade . --lab 6 --key key --trust-names", "goes with --roster"),
        ("check --seed 1 --rubric points", "one run has no mark"),
    ],
)
def test_terms_that_cannot_apply_are_refused(lab, line, text):
    assert text in lab(line, 2)


@pytest.mark.fast
@pytest.mark.parametrize("lines", ["", "rubric: safety\n", "rubric: points\n"])
def test_a_folder_of_an_earlier_release_takes_our_file_and_keeps_its_terms(lab, lines):
    lab("start 3 mine --student ada")
    change("mine/student.yaml", "rubric: safety\nrubric_version: 2\n", lines)
    before = Path("mine/student.yaml").read_text()
    lab("start 3 mine --ours raft.py")
    assert Path("mine/student.yaml").read_text() == f'{before}ours: ["raft.py"]\n'
