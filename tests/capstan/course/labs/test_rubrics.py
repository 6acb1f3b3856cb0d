"""Under the rubric `safety`, a solution that gives wrong answers cannot pass."""

import csv
import json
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
    lab("start 6 mine --student ada --rubric safety")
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
    grade = grade_submission(lab, Submission(Path(), files, lab.name, "ada"), "ada", [0], hidden=True, rubric="safety")
    assert (grade.search.found.rule, grade.unsafe, grade.points) == ("answers-resume", ["one-order"], 30)
    assert re.findall(r"broken: (\S+):", grade_text(grade, None)) == ["answers-resume", "one-order"]


@pytest.mark.usefixtures("short")
def test_a_folder_keeps_its_rubric_unless_the_teacher_names_one(lab):
    lab("start short old --student ada")
    change("short/lab.yaml", "hidden: 5", "hidden: 3\nrubric: safety")
    lab("start short new --student bo")
    for folder, student in (("old", "ada"), ("new", "bo")):
        solve(folder, "6", student, WRONG["never-back-in-time"])
    assert "different rubrics" in lab("grade old new --lab short --key key --csv all.csv", 1)
    old, new = csv.DictReader(Path("all.csv").read_text().splitlines())
    assert int(old["points"]) > int(new["points"]) == 30
    lab("grade old --lab short --key key --rubric safety --gradescope results.json", 1)
    results = json.loads(Path("results.json").read_text())
    assert results["score"] == 30
    assert "started under the rubric points, and graded under safety" in results["output"]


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
    grade = grade_submission(lab, submission, "ada", range(1, 5), hidden=True, search=0, rubric="safety")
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
