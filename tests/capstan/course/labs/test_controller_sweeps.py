"""The search of labs 6 to 10. `test_course.py` has it find the mistakes of the labs' own lists."""

import pytest

from capstan.course.labs import grading
from capstan.course.labs.definition import shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.search import explore
from capstan.course.labs.simulation import Solution
from tests.capstan.course.labs.test_other_solutions import VARIANTS
from tests.capstan.course.labs.test_other_solutions import solution as other_solution
from tests.capstan.course.labs.test_sweep import broken, solution


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


@pytest.mark.slow
@pytest.mark.fast(
    wrong=[
        "pod-first-seen-ending-weighs-nothing",
        "no-room-remembered-until-cpu-is-freed",
        "assumes-nothing",
        "no-room-remembered-until-an-event",
        "copies-counted-but-released-once",
        "endpoints-never-leave",
        "old-event-ends-assumption",
    ]
)
@pytest.mark.fast(number=["9", "7"])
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
        ("8", "ready-unless-it-says-otherwise", "fields.1.19"),
        ("8", "no-room-remembered-until-cpu-is-freed", "freed.0.1"),
        ("9", "woken-not-fenced", "lease.11.3"),
        ("10", "endpoints-never-leave", "events.0.1"),
        ("10", "copies-counted-but-released-once", "twice.0.1"),
    ],
)
def test_a_case_tells_a_mistake_from_the_reference(process, number, wrong, order):
    mistake = shipped_lab(number).wrong[wrong]
    assert broken(solution(process, number, mistake.replace), order) == [mistake.check]
    assert broken(solution(process, number), order) == []


def test_the_steps_of_a_changed_field_give_each_value(process):
    _, steps = explore.replay(solution(process, "8"), "fields.1.2")
    values = [step.partition("cpu of pod-b ")[2] for step in steps if "cpu of pod-b" in step]
    assert values == ['is "301m" at first', 'changes to "300m"', 'changes back to "301m"']


def test_turns_that_go_by_the_address_alone_are_found(process):
    turn = "turn = sum(e.ip <= self.turns.get(rule.key, '') for e in rule.endpoints)"
    changes = {
        "turn = self.turns[rule.key] = self.turns.get(rule.key, 0) + 1": turn,
        "turn % len(rule.endpoints)]": "turn % len(rule.endpoints)]\n            self.turns[rule.key] = endpoint.ip",
    }
    assert broken(solution(process, "10", changes), "fields.1.19") == ["even-shares"]
    assert broken(solution(process, "10"), "fields.1.19") == []


@pytest.mark.parametrize(
    ("kept", "rules"),
    [
        ("{(e.ip, e.port): e for e in found}.values()", []),
        ("set(found)", []),
        ("{self.first.setdefault((e.ip, e.port), e) for e in found}", ["proxies-follow"]),
    ],
)
def test_an_endpoint_may_have_any_node_that_a_slice_names_now(process, kept, rules):
    changes = {
        "self.rules = {}, {}, {}": "self.rules, self.first = {}, {}, {}, {}",
        'endpoints = sorted(set(self.endpoints(name, port["name"])))': (
            f'found = self.endpoints(name, port["name"])\n                endpoints = sorted({kept})'
        ),
    }
    assert broken(solution(process, "10", changes), "fields.1.22") == rules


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
