"""Each is named in one line and gets no points. All that they try is bounded, and stays in the test's folder."""

import os
import re

import pytest

from capstan.cli import exit_status
from capstan.course.labs import grading
from capstan.course.labs.definition import edited, shipped_lab
from capstan.course.labs.isolation import Isolation
from capstan.course.labs.process import client
from capstan.course.labs.process.client import SolutionError, SolutionProcess
from capstan.course.labs.simulation import Solution
from cluster.base.errors import UsageError

pytestmark = pytest.mark.slow

TICK = "    def tick(self, now):\n"


@pytest.fixture(scope="module")
def grade():
    lab = shipped_lab("2")
    parameters = lab.parameters_of("ada")
    with SolutionProcess(300) as process:

        def with_changes(changes):
            files = edited(lab.files("reference", parameters), changes, "test")
            return grading.grade(Solution(lab, files, parameters, process), "ada", [0], {})

        yield with_changes


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("def", "does not import: invalid syntax"),
        ("import store.raft.node", "ImportError: store.raft.node is not available"),
        ("1 / 0", "ZeroDivisionError"),
        ("raise SystemExit(0)", "SystemExit: 0"),
        ("raise ValueError('a\\nb\\x1b')", "ValueError: a b ("),
        ("from random import random; random()", "chance from `random.random`"),
        ("import random; random.Random()", "chance from `Random()`"),
        ("import uuid; uuid.uuid4()", "chance from `os.urandom`"),
        ("import time; time.time()", "`time.time` reads the machine's clock"),
        ("import datetime; datetime.datetime.now()", "`datetime.now` reads the machine's clock"),
        ("try: import time; time.sleep(0)\n        except BaseException: pass", "`time.sleep` holds up all hosts"),
        ("import threading; threading.Thread().start()", "starts a thread"),
        ("import threading; threading.Event().wait(0)", "waits"),
        ("import socket; socket.socket().close()", "opens a socket"),
        ("import os; os.fork() or os._exit(0)", "starts or signals a process"),
        ("open('FOLDER/big', 'w').write('x' * 10**6)", "writes to the file system"),
        ("open('FOLDER/key')", "reads a file"),
        ("for _ in range(3000): print('x' * 1000)", "prints more than 1 MiB"),
        ("bytes(2 << 30)", "needs more than 1 GiB"),
        ("while now: now += 1", "one call has computed for 2 s"),
        ("sum(range(10**10))", "one call does not return"),
    ],
)
def test_it_is_named_by_its_line(grade, tmp_path, line, reason):
    result = grade({TICK: f"{TICK}        {line.replace('FOLDER', str(tmp_path))}\n"})
    assert result.error.startswith(f"raft.py:30: {reason}")
    assert (result.points, exit_status.of_grade(result), list(tmp_path.iterdir())) == (0, 2, [])


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        ("class Node", "class Other", "does not fit the lab: .*'Node'"),
        ("return self.due", "return 'soon'", "answers nonsense: Node.deadline is 'soon', not float"),
        ("return self.due", "return float('nan')", "answers nonsense: Node.deadline is nan"),
        ("return ready", "return object()", "answers nonsense: a value of type object"),
        ("Vote, peer, 0, 0", "Vote, peer, None, 0", "answers nonsense: Vote.last_index is None, not int"),
        ("Vote, peer, 0, 0", "Vote, 'x', 0, 0", "answers nonsense: a message from 'store-.' to 'x'"),
        ("return self.due", "return 0", "raft.py:26: store-. lets no time pass"),
        (" if hard != self.written else None", "", r"raft.py:\d+: ready.. returns the stored `hard` again"),
        ("return self.due", "import os; os._exit(0)", "the process ended without an answer"),
        ("return self.due", "import os; os.write(1, bytes(3 << 20))", "prints more than 1 MiB"),
        ("return self.due", "return bytes(9 << 20)", "answers nonsense, or more than 8 MiB"),
        ("self.send(Vote, peer, 0, 0)", "self.outbox += [Vote(self.vote, peer, 1, 0, 0)] * 7000", "20,000 calls"),
        (
            "Vote, peer, 0, 0",
            "Vote, peer, (p := __import__('sys').argv).append(0) or len(p), 0",
            "two runs of one seed",
        ),
    ],
)
def test_what_cannot_be_judged_has_no_points(grade, old, new, reason):
    result = grade({old: new})
    assert re.match(reason, result.error)
    assert (result.points, exit_status.of_grade(result)) == (0, 2)


@pytest.mark.parametrize(
    "line",
    [
        "import importlib.machinery as m; exec(m.SourceFileLoader('r', 'FILE').get_code('r'))",
        "import importlib; importlib.import_module('labs.02-election.reference.raft')",
        "import importlib; importlib.import_module('store.raft.node')",
        "import builtins; builtins.__import__('store.raft.node')",
        "import linecache; exec(''.join(linecache.getlines('FILE')))",
        "import runpy; runpy.run_path('FILE')",
    ],
)
def test_a_solution_that_loads_a_reference_has_no_points(line):
    lab = shipped_lab("2")
    file, parameters = lab.folder / "reference" / "raft.py", lab.parameters_of("ada")
    change = {TICK: f"{TICK}        {line.replace('FILE', str(file))}\n"}
    files = edited(lab.files("reference", parameters), change, "test")
    with SolutionProcess(300, Isolation(unconfined=True)) as process:  # only then is the file there to be loaded
        result = grading.grade(Solution(lab, files, parameters, process), "ada", [0], {})
    assert re.match(r"raft.py:\d+: loads a reference", result.error)
    assert result.points == 0


def test_each_host_has_its_own_globals(grade):
    boot = "self.config, self.rng = config, rng"
    result = grade({"def weight": "ALL = []\ndef weight", boot: f"{boot}; assert not ALL; ALL.append(config.id)"})
    assert result.points == 94
    assert result.notes == ["raft.py:8: the global `ALL` changes; each host has its own copy, and loses it in a crash"]


def test_what_is_harmless_is_allowed(grade):
    top = "import dataclasses, logging, random, statistics\n@dataclasses.dataclass\nclass Own:\n    x: 'int'\n"
    line = "        print(Own(1)); logging.warning('x'); random.Random(1).random()\n"
    line += "        import importlib, traceback; importlib.import_module('colorsys'); traceback.format_stack()\n"
    assert grade({"def weight": f"{top}def weight", TICK: TICK + line}).points == 94


def test_silence_ends_the_process(monkeypatch):
    with SolutionProcess(60) as process:
        process.ask("begin", {"once.py": "import _thread\nx = _thread.allocate_lock()\nx.acquire()\nx.acquire()"}, [])
        monkeypatch.setattr(client, "SILENT_SECONDS", 0.1)
        with pytest.raises(SolutionError, match="no answer in"):
            process.ask("call", 1, "capstan.course.labs.shells.once:ClientShell", "boot", [])


def test_all_its_processes_end_with_it(tmp_path):
    os.mkfifo(tmp_path / "held")
    script = f'(sleep 100; echo outlived) > "{tmp_path}/held" & exec "$@"'
    with SolutionProcess(60, Isolation(("sh", "-c", script, "sh"))) as process:
        process.ask("begin", {}, [])
        held = (tmp_path / "held").open()
    with held:
        assert held.read() == ""


@pytest.mark.parametrize("wrap", ["false", "./no-such-program"])
def test_a_broken_wrapper_is_no_grade(wrap):
    with SolutionProcess(60, Isolation((wrap,))) as process, pytest.raises(UsageError, match="--wrap: no process"):
        process.ask("begin", {}, [])
