"""A check gives the same result on several cores as on one."""

import multiprocessing
import os
import signal
from dataclasses import replace

import pytest

from capstan.course.labs import grading
from capstan.course.labs.definition import shipped_lab
from capstan.course.labs.process import parallel
from capstan.course.labs.process.client import OutOfCpuError, SolutionProcess
from capstan.course.labs.shells.once import ClientShell
from capstan.course.labs.simulation import Simulation
from tests.capstan.course.labs.test_sweep import solution

pytestmark = pytest.mark.slow


@pytest.fixture
def process(monkeypatch):
    monkeypatch.setattr(parallel, "EFFORT_OF_A_WORKER", 1)
    earlier = set(multiprocessing.active_children())
    with SolutionProcess(300) as started:
        yield started
    assert set(multiprocessing.active_children()) <= earlier


@pytest.mark.parametrize(
    ("number", "changes"),
    [("6", shipped_lab("6").wrong["late-response-taken"].replace), ("7", {"len(covered)": "1 // len(covered)"})],
)
def test_failures_and_crashes_are_the_same(process, number, changes):
    wrong = solution(process, number, changes)
    alone, shared = (grading.grade(replace(wrong, jobs=jobs), "ada", range(4), {}, 1) for jobs in (1, 2))
    assert alone == shared
    assert alone.error or alone.search.found


def test_workers_share_the_limited_seeds_of_a_trial(process):
    right = solution(process, "2")
    lab = replace(right.lab, trials=["election-cases", "election-run"])
    limited = replace(right, lab=lab, parameters={**right.parameters, "most_seeds": {"election-cases": 1}}, jobs=2)
    reasons = {score.name: score.reason for score in grading.grade(limited, "ada", [1, 2, 3], {}).scores}
    assert reasons["true-requests"].endswith("(1 of the 3)")


@pytest.mark.fast
def test_the_grader_takes_over_from_a_killed_worker(process):
    grader = os.getpid()

    def work(_, item):
        if item == 1 and os.getpid() != grader:
            os.kill(os.getpid(), signal.SIGKILL)
        return item

    shared = replace(solution(process, "1"), jobs=2)
    assert len({grader, *parallel.in_order(shared, lambda *_: os.getpid(), range(2))}) == 3
    assert list(parallel.in_order(shared, work, range(4))) == [0, 1, 2, 3]


def test_the_cpu_of_all_workers_counts_against_one_limit():
    """The seeds take 3.6 s together, and no worker alone comes to the limit of 2 s."""
    code = "import os\nend = os.times().user + 0.2\nwhile os.times().user < end: sum(range(9999))\nclass Client: pass"

    def work(slow, seed):
        slow.process.ask("begin", {"once.py": code}, [])
        Simulation(slow, "once", seed, None).start("client", ClientShell).boot()

    with SolutionProcess(2) as process, pytest.raises(OutOfCpuError):
        list(parallel.in_order(replace(solution(process, "1"), jobs=3), work, range(18)))


def test_cpu_is_counted_even_if_no_tick_comes(process):
    code = "import os, signal\nsignal.setitimer(signal.ITIMER_PROF, 0)\nend = os.times().user + 0.1\n"
    code += "while os.times().user < end: sum(range(9999))\nclass Client: pass"
    slow = solution(process, "1")
    process.ask("begin", {"once.py": code}, [])
    Simulation(slow, "once", 0, None).start("client", ClientShell).boot()
    assert process.ask("take_seconds") >= 0.08
