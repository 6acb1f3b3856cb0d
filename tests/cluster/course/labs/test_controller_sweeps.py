"""The search of labs 6 to 10. `test_course.py` has it find the mistakes of the labs' own lists."""

import pytest

from cluster._course.labs import grading
from cluster._course.labs.definition import edited, shipped_lab
from cluster._course.labs.process.client import SolutionProcess
from cluster._course.labs.search import explore
from cluster._course.labs.simulation import Solution
from tests.cluster.course.labs.test_other_solutions import VARIANTS
from tests.cluster.course.labs.test_other_solutions import solution as other_solution


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


def solution(process, number, changes=None):
    lab = shipped_lab(number)
    parameters = lab.parameters_of("ada")
    return Solution(lab, edited(lab.files("reference", parameters), changes or {}, "test"), parameters, process)


def broken(solution, order):
    sim, _ = explore.replay(solution, order)
    assert sim.error == ""
    return list(sim.failures)


@pytest.mark.parametrize(
    ("number", "wrong", "order"),
    [
        ("6", "late-response-taken", "news.0.3"),
        ("7", "daemon-names-random", "delete.0.2"),
        ("8", "old-event-ends-assumption", "bound.1.2"),
        ("8", "pod-first-seen-ending-weighs-nothing", "bound.0.5"),
        ("8", "assumes-nothing", "assumed.0.1"),
        ("8", "change-of-allocatable-alone-skipped", "fields.0.1"),
        ("8", "no-room-remembered-until-an-event", "queue.7.1"),
        ("9", "woken-not-fenced", "lease.11.3"),
        ("10", "endpoints-never-leave", "events.0.1"),
    ],
)
def test_a_case_tells_a_mistake_from_the_reference(process, number, wrong, order):
    mistake = shipped_lab(number).wrong[wrong]
    assert broken(solution(process, number, mistake.replace), order) == [mistake.check]
    assert broken(solution(process, number), order) == []


def test_a_controller_that_makes_one_write_at_each_look_passes_among_many_nodes(process):
    slow = other_solution(process, "07-daemonset", VARIANTS["07-daemonset"]["one-write-at-each-look"])
    assert broken(slow, "nodes.0.2") == []


def test_a_uid_of_none_costs_one_check(process):
    runs = list(grading.play(solution(process, "7", {'pod["metadata"]["uid"])': "None)"}), 0))
    assert [sim.error for sim in runs] == ["", ""]
    assert {rule for sim in runs for rule in sim.failures} == {"deletes-what-it-saw"}


@pytest.mark.parametrize(
    ("faults", "says"),
    [
        (
            ["{at: 1, do: kill, target: all, seconds: 1}"] * 11,
            "11 faults are too many to run; the lab asks for at most three",
        ),
        (["{at: 19, do: kill, target: all, seconds: 1.5}"], "fault 1 lasts from 19 to 20.5 s"),
    ],
)
def test_the_error_of_an_experiment_names_the_limit(process, faults, says):
    lab = shipped_lab("11")
    files = {"experiment.yaml": f"rule:\nchecks: [availability]\nwithin: 8\nfaults: [{', '.join(faults)}]"}
    (sim,) = grading.play(Solution(lab, files, lab.parameters_of("ada"), process), 0)
    assert says in sim.error
