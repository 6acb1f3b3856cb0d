"""Each start of a student's host has a process of its own, and the runs are those of a single process."""

import json
import shutil
import subprocess  # noqa: TID251
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.campaign import aimed_job
from capstan.checkers.registry import CHECKS
from capstan.course.labs import grading
from capstan.course.labs.definition import edited, load_lab, shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.process.seal import common_lines
from capstan.course.labs.process.values import decode, encode
from capstan.course.labs.scenarios import trial
from capstan.course.labs.scenarios.requests import SCENARIO, TRACE
from capstan.course.labs.simulation import Solution
from capstan.execution.runner import simulate
from capstan.report.walkthrough.words import every_step
from capstan.scenario import reader
from capstan.search.assumptions import assumptions_of
from capstan.search.planner import Planner
from cluster.base.framing import encode_frame, iter_frames
from tests.algorithms.test_as_labs import GIVEN, new_lab_of
from tests.algorithms.test_mistakes import FOLDER
from tests.capstan.course.labs.scenario_lab import DISK, FORGETS, SERVER, doing, write_lab
from tests.lanes import ROOT

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(600) as process:
        yield process


def read(text, folder):
    return reader.read(text, "hunt.yaml", folder, CHECKS)


def differing_runs(algorithm, runs, process, scratch):
    """Lets a search choose faults, and plays each of its runs in the lab and as `capstan run finding.yaml` does."""
    lab = new_lab_of(algorithm, GIVEN.get(algorithm, ()), scratch)
    folder = shutil.copytree(FOLDER / algorithm, scratch / "student")
    solution = Solution(lab, {"hosts.py": (folder / "hosts.py").read_text()}, {}, process)
    scenario = replace(read((folder / "hunt.yaml").read_text(), folder), folder=str(folder))
    planner, differing = Planner(assumptions_of(scenario), 0), []
    for number in range(runs):
        attempt = planner.plan(number)
        _, trace = aimed_job.make_attempt(aimed_job.without_nemesis(scenario), planner.assumptions, attempt)
        planner.learn(attempt, trace)
        choices = [choice.to_data() for choice in trace.choices]
        order = json.dumps({"seed": trace.seed, "duration": trace.whole_duration, "choices": choices})
        _, apart, _ = trial.replay(solution, 0, lab.requires, order)
        finding = replace(read(apart.files[SCENARIO], folder), folder=str(folder))
        if [*every_step(simulate(finding, finding.seed))] != apart.files[TRACE].splitlines():
            differing.append(order)
    return differing


def test_a_run_is_the_same_as_in_one_process(process, tmp_path):
    assert differing_runs("quorum_register", 4, process, tmp_path) == []


@pytest.mark.soak
@pytest.mark.parametrize("algorithm", ["quorum_register", "raft", "multi_paxos", "lease_lock", "chain_replication"])
def test_many_runs_are_the_same_as_in_one_process(algorithm, process, tmp_path):
    assert differing_runs(algorithm, 40, process, tmp_path) == []


@pytest.fixture
def played(process, tmp_path, monkeypatch):
    """Plays the trial with a restart, for a server with these changes."""
    monkeypatch.chdir(tmp_path)
    write_lab()

    def play(*changes):
        text = SERVER
        for old, new in changes:
            assert old in text
            text = text.replace(old, new)
        files = {"server.py": text.replace("zebra_disk", "disk"), "disk.py": DISK}
        [sim] = grading.play(Solution(load_lab(Path("mine")), files, {}, process, hidden=True), 0, trials=["zebra"])
        return sim

    return play


SHARED = [
    "vars(asyncio).setdefault('data', {})",
    "vars(__import__('json')).setdefault('data', {})",
    "__import__('sys').modules.setdefault('data', {})",
    "getattr(__import__('json').dumps, '__kwdefaults__').setdefault('data', {})",
    "vars(type(host).send).setdefault('data', {})",
]


@pytest.mark.parametrize("memory", SHARED)
def test_no_memory_outlasts_a_crash(played, memory):
    forgetful, sharing = played(FORGETS), played((FORGETS[0], memory))
    assert (sharing.error, list(sharing.failures), sharing.steps) == ("", ["hidden-1"], forgetful.steps)


@pytest.mark.parametrize(("word", "is_there"), [("disk.load(host)", True), ("zebra_check", False)])
def test_a_host_finds_its_own_files_in_its_memory_and_nothing_of_the_trial(played, word, is_there):
    texts = "(each for holder in gc.get_objects() for each in gc.get_referents(holder) if type(each) is str)"
    found = f"any({word[::-1]!r} in each[::-1] for each in {texts})"
    sim = played(doing(f"import gc; gc.unfreeze(); assert {found} is {is_there}"))
    assert (sim.error, sim.failures) == ("", {})


@pytest.mark.parametrize(
    "forgery",
    [
        "host._host.note('crash', {})",
        "host._host.bus.send('register-client-2', 'read.reply', {'type': 'ok'}, corr=2**32 + 1)",
        "host._host.bus.send('auditor-0', 'served', None, corr=2**32 + 1)",
        "host._host.bus.send('auditor-0', 'raft.append', None)",
        "host._host.disk.append('containers/values', b'x')",
        "host._host.ports.refuse('auditor-0', 'served')",
        "host._host.bus._taken = 3",
        "host._host.bus._exchange([[['ok', '']] * 2, '', {}, '', 0])",
    ],
)
def test_what_no_host_can_do_stops_the_solution(played, forgery):
    sim = played(doing(forgery))
    assert (bool(sim.error), sim.judged) == (True, set())


def test_a_limit_that_is_reached_during_an_answer_waits_for_the_next_request():
    """A reason that followed an answer was lost, and the student read only that the process had ended."""
    program = """
import signal
from capstan.course.labs.process.worker import Worker
worker = Worker(100)
worker._guards.overrun = lambda used: "too slow"
worker._answer("ok", 1)
worker._guards._tick(signal.SIGPROF, None)
worker._answer("ok", worker._next_request())
worker._next_request()
worker._guards._tick(signal.SIGPROF, None)
"""
    requests = encode_frame(encode([2])) * 2
    ended = subprocess.run([sys.executable, "-c", program], input=requests, capture_output=True, cwd=ROOT, check=False)
    answers = [decode(frame)[:2] for frame, _ in iter_frames(ended.stdout)]
    assert answers == [["ok", 1], ["ok", [2]], ["stopped", "too slow"]]


def test_needless_messages_do_not_shorten_the_search(played, process):
    padded = SERVER.replace(*doing('for _ in range(4500): host.send(host.name, "padding")'))
    files = {"server.py": padded.replace("zebra_disk", "disk"), "disk.py": DISK}
    assert trial.search(Solution(load_lab(Path("mine")), files, {}, process), 0.1).runs == {"crashes": 2}


@pytest.mark.skipif(not common_lines(), reason="this machine has no seccomp")
@pytest.mark.parametrize(
    "call",
    ["os.pipe()", "os.mkfifo('queue')", "os.setpgid(0, 0)", "os.getpriority(0, os.getppid())", "os.lockf(0, 1, 0)"],
)
def test_the_kernel_carries_nothing_between_hosts(played, call):
    """No guard knows these calls."""
    catching = f"import os\n    try: {call}\n    except PermissionError: pass\n    else: raise AssertionError"
    assert played(doing(catching)).error == ""


def test_cores_that_share_memory_earn_nothing(process):
    """Each member learns from a module of the library which one has campaigned first."""
    lab = replace(shipped_lab("2"), trials=["election-run"], public=1)
    parameters = lab.parameters_of("ada")
    files = lab.files("reference", parameters)
    shared = "Vote, peer, vars(__import__('json')).setdefault('first', self.vote) != self.vote and 1 or 0, 0"
    sharing = edited(files, {"Vote, peer, 0, 0": shared}, "test")
    grades = [grading.grade(Solution(lab, each, parameters, process), "ada", [0], {}) for each in (files, sharing)]
    assert [(bool(each.error), each.points > 0) for each in grades] == [(False, True), (True, False)]
