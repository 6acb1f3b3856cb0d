"""A user's function gets a process of its own for each question, although one interpreter is kept for all."""

import json
import os
import signal
import subprocess  # noqa: TID251  (a run that is killed needs a process)
import sys
from contextlib import closing

import pytest

from capstan.execution.user_programs.user_program import ProgramError, UserProgram

pytestmark = pytest.mark.slow

MINE = """\
import json, os, sys, time
log = open("log", "a")
def count(given):
    json.asked = getattr(json, "asked", 0) + 1
    log.write("x")
    return {"asked": json.asked, "mine": os.environ.get("MINE")}
def shadowed(given):
    import statistics
    return {"mine": statistics.MINE}
def exits(given):
    os._exit(3)
def kills_its_group(given):
    os.killpg(0, 9)
def hangs(given):
    with open("alive", "w"):
        time.sleep(100000)
"""


@pytest.fixture
def ask(tmp_path):
    (tmp_path / "mine.py").write_text(MINE)

    def ask(function, within=60):
        with closing(UserProgram(f"mine.py:{function}", str(tmp_path), {"seed": 1})) as program:
            return json.loads(program.all_lines(within, 1)[0])

    return ask


def test_each_question_begins_afresh_with_the_present_file_and_environment(ask, tmp_path, monkeypatch):
    assert [ask("count") for _ in range(3)] == [{"asked": 1, "mine": None}] * 3
    assert (tmp_path / "log").read_text() == "xxx"
    monkeypatch.setenv("MINE", "set")
    (tmp_path / "mine.py").write_text(MINE.replace("+ 1", "+ 2"))
    assert ask("count") == {"asked": 2, "mine": "set"}


def test_a_module_of_the_user_wins_over_one_that_the_server_has_imported(ask, tmp_path):
    (tmp_path / "statistics.py").write_text("MINE = 7")
    assert [ask("shadowed") for _ in range(3)] == [{"mine": 7}] * 3


@pytest.mark.parametrize(("function", "said"), [("exits", "status 3"), ("kills_its_group", "status -9")])
def test_a_crash_harms_no_later_question(function, said, ask):
    with pytest.raises(ProgramError, match=said):
        ask(function)
    assert ask("count")["asked"] == 1


def test_a_function_that_hangs_is_killed(ask, tmp_path):
    os.mkfifo(tmp_path / "alive")
    with closing(UserProgram("mine.py:hangs", str(tmp_path), {"seed": 1})) as program:
        with open(tmp_path / "alive") as alive:
            with pytest.raises(ProgramError, match="did not end within"):
                program.all_lines(0.01, 1)
            program.close()
            assert alive.read() == ""


def test_a_function_ends_when_the_run_is_killed(ask, tmp_path):
    os.mkfifo(tmp_path / "alive")
    code = "from capstan.execution.user_programs.user_program import UserProgram as P; "
    code += f"P('mine.py:hangs', {str(tmp_path)!r}, {{'seed': 1}}).line(100000)"
    with subprocess.Popen([sys.executable, "-c", code]) as run, open(tmp_path / "alive") as alive:
        run.send_signal(signal.SIGKILL)
        assert alive.read() == ""
