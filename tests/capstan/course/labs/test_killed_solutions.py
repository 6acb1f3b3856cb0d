"""A solution that is killed from outside loses no points, and one that kills itself has none."""

import os
import select
import signal
from pathlib import Path

import pytest

from capstan.course.labs.definition import shipped_lab
from capstan.course.labs.isolation import Isolation
from capstan.course.labs.process import client
from capstan.course.labs.process.client import SolutionError, SolutionProcess
from capstan.course.labs.submission import Submission, grade_submission
from capstan.course.maelstrom.challenges import CHALLENGES
from capstan.course.maelstrom.grading import grade_challenge
from cluster.proc.sandbox.jail import Mechanism
from tests.capstan.course.labs.folders import write

pytestmark = pytest.mark.slow

LAB = shipped_lab("6")
FILES = LAB.files("reference", LAB.parameters_of("ada"))
SHELL = ["sh", "-c", '"$@"; exit $?', "sh"]


def grade(files, wrap=()):
    submission = Submission(Path("in"), files, LAB.name, "ada")
    return grade_submission(LAB, submission, "ada", [0, 1], hidden=False, isolation=Isolation(tuple(wrap)), search=0)


@pytest.fixture
def kill(monkeypatch):
    def before(verb, signals):
        ask = SolutionProcess.ask

        def killing(process, *request):
            if request[0] == verb and signals and process._process:
                os.kill(process._process.pid, signals.pop())
            return ask(process, *request)

        monkeypatch.setattr(SolutionProcess, "ask", killing)

    return before


@pytest.mark.fast(verb="begin")
@pytest.mark.parametrize(("verb", "name"), [("call", "SIGKILL"), ("call", "SIGINT"), ("begin", "SIGTERM")])
def test_a_killed_solution_is_graded_again(kill, verb, name):
    signals = [signal.Signals[name]]
    kill(verb, signals)
    assert (grade(FILES).points, signals) == (94, [])


def test_a_stopped_solution_is_graded_again(kill, monkeypatch):
    monkeypatch.setattr(client, "SILENT_SECONDS", 1)
    kill("call", [signal.SIGSTOP])
    assert grade(FILES).points == 94


@pytest.mark.fast
def test_an_answer_that_comes_just_after_the_wait_for_it_is_no_silence(monkeypatch):
    def state_after_the_answer(pid):
        os.kill(pid, signal.SIGCONT)
        select.select([process._out], [], [])
        return "sleeping"

    with SolutionProcess(10) as process:
        answer = process.ask("begin", {}, [])
        monkeypatch.setattr(client, "SILENT_SECONDS", 0)
        monkeypatch.setattr(client, "state_of", state_after_the_answer)
        os.kill(process._process.pid, signal.SIGSTOP)
        assert process.ask("begin", {}, []) == answer


@pytest.mark.fast
def test_a_solution_that_is_always_killed_gets_no_mark(kill, lab):
    kill("begin", [signal.SIGKILL] * 3)
    write({"ada/cache.py": FILES["cache.py"], "ada/student.yaml": "student: ada", "class.csv": "login\nada"})
    assert "has to run again: ada" in lab("grade ada --lab 6 --key key --roster class.csv --upload out", 2)
    assert Path("out/gradebook.csv").read_text().splitlines()[1] == "ada,"


@pytest.mark.parametrize(
    "line",
    [
        "os.kill(os.getpid(), 9)",
        "signal.raise_signal(9)",
        "signal.pthread_kill(threading.get_ident(), 9)",
        "resource.setrlimit(resource.RLIMIT_CPU, (0, 0))",
        "os._exit(status=137)",
        "os.abort()",
        "os.closerange(3, 9)",
    ],
)
def test_a_solution_that_ends_its_own_process_has_no_points(line):
    result = grade({"cache.py": f"import os, resource, signal, threading; {line}\n"}, SHELL)
    assert (result.points, result.postponed) == (0, False)


def test_the_kill_at_the_limit_of_cpu_is_not_from_outside(monkeypatch):
    # On a busy machine, `getrusage` can show much less than the kernel has charged.
    monkeypatch.setattr("capstan.course.labs.process.client._cpu_of_children", lambda: 0.0)
    code = "import signal\nsignal.signal(signal.SIGXCPU, signal.SIG_IGN)\nsum(range(10**12))"
    # In namespaces a shell stands between, and then `getrusage` is all that there is.
    with SolutionProcess(1, Isolation(unconfined=bool(Mechanism.LANDLOCK.unavailable()))) as process:
        process.ask("begin", {"once.py": code}, [])
        with pytest.raises(SolutionError, match="too slow"):
            process.ask("call", 1, "capstan.course.labs.shells.once:ClientShell", "boot", [])


@pytest.mark.parametrize("build", [(), ("sh", "run.sh")])
@pytest.mark.parametrize(("line", "postponed"), [("kill -KILL $$", True), ("kill -SEGV $$", False)])
def test_a_killed_program_is_not_graded_and_a_crashed_one_is(tmp_path, build, line, postponed):
    write({tmp_path / "run.sh": line})
    result = grade_challenge(CHALLENGES["1"], tmp_path, "ada", b"key", build=build)
    assert (result.points, result.postponed) == (0, postponed)
