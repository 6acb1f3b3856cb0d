"""In a lab of scenarios, the type of a check says whether it is one of safety, unless lab.yaml does."""

from pathlib import Path

import pytest
import yaml

from capstan.checkers.registry import CHECKS
from capstan.course.labs.definition import load_lab
from capstan.course.labs.package import _without_solution
from capstan.course.labs.scenarios.safety import SAFETY_CHECKS, has_hidden_safety, public_safety_rules
from tests.capstan.course.labs.folders import change, write
from tests.capstan.course.labs.scenario_lab import FORGETS, doing, hand_in, write_lab

pytestmark = pytest.mark.slow

UNMARKED = (", safety: true", "")
DERIVED = ["calm/linearizable", "calm/few_keys", "crashes/linearizable"]


@pytest.mark.fast
def test_every_check_of_operations_is_one_of_safety_or_known_to_be_none():
    of_operations = {name for name, check in CHECKS.items() if "operations" in check.looks_at}
    assert SAFETY_CHECKS <= CHECKS.keys()
    assert of_operations - SAFETY_CHECKS == {"availability", "latency", "own"}


@pytest.mark.fast
@pytest.mark.usefixtures("lab")
@pytest.mark.parametrize(
    ("changes", "public", "hidden"),
    [
        ([], ["crashes/linearizable"], False),
        ([UNMARKED], DERIVED, True),
        ([("safety: true", "safety: false")], DERIVED[:2], True),
        ([UNMARKED, ("zebra: 10", "zebra: {points: 10, safety: true}")], [], True),
    ],
)
def test_the_teacher_and_the_students_package_have_the_same_list(changes, public, hidden):
    write_lab()
    for old, new in changes:
        change("mine/lab.yaml", old, new)
    write(_without_solution(load_lab(Path("mine")), "packed", ""))
    assert len(yaml.safe_load(Path("packed/lab.yaml").read_text())["trials"]) == 2
    for each in map(load_lab, (Path("mine"), Path("packed"))):
        assert (public_safety_rules(each), has_hidden_safety(each)) == (public, hidden)


def test_a_lost_write_is_costly_in_a_lab_that_marks_nothing(lab):
    write_lab()
    change("mine/lab.yaml", *UNMARKED)
    change("mine/lab.yaml", "  search: 20\n", "")
    hand_in(lab, "ada", FORGETS)
    assert f"at most 30 points if it breaks one of these: {', '.join(DERIVED)}" in Path("ada/README.md").read_text()
    assert "ada: 30 of 100 points" in lab("grade ada --lab mine --key key", 1)
    assert "ada: 50 of 100 points" in lab("grade ada --lab mine --key key --rubric points", 1)


def test_an_await_that_fails_costs_its_trial_and_is_no_lost_write(lab):
    write_lab()
    change("mine/lab.yaml", *UNMARKED)
    change("mine/lab.yaml", "  search: 20\n", "")
    waiting = "{await: decisions served >= 3, within: 0.5s}, {at: 1s, restart"
    change("mine/reference/zebra.yaml", "{at: 1s, restart", waiting)
    hand_in(lab, "ada", doing("await asyncio.sleep(0.6 if host.boot == 1 else 0)"))
    assert "ada: 80 of 100 points" in lab("grade ada --lab mine --key key", 1)


def test_grade_warns_if_no_check_is_one_of_safety(lab):
    write_lab()
    change("mine/lab.yaml", "safety: true", "safety: false")
    for name in ("linearizable", "few_keys"):
        change("mine/lab.yaml", f"{name}: 10", f"{name}: {{points: 10, safety: false}}")
    write({"ada/notes.txt": ""})
    assert "No check of lab mine is one of safety, so the points add up." in lab("grade ada --lab mine --key key", 2)
