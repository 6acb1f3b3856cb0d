"""A hand-in's processes reach no file of the teacher, no other hand-in and no network, under each mechanism."""

import json
import os
import shlex
import shutil
import socket
import sys
from pathlib import Path

import pytest

from capstan.course.labs import isolation
from capstan.course.labs.definition import shipped_lab
from capstan.course.labs.isolation import Isolation
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.submission import Submission, grade_submission
from capstan.course.maelstrom import grading
from cluster.base.errors import UsageError
from cluster.proc.sandbox import refused_calls
from cluster.proc.sandbox.jail import Jail, Mechanism
from cluster.proc.scratch import scratch_folder
from tests.proc.maelstrom.test_challenges import hand_in, shorten
from tests.proc.maelstrom.test_lab_run import STARTERS, here  # noqa: F401

pytestmark = pytest.mark.proc
PRYING = Path(__file__).with_name("prying.py")
LAB = shipped_lab("6")
ITS_OWN = ["write its own file", "use its own child"]


@pytest.fixture(params=Mechanism, ids=lambda mechanism: mechanism.value)
def mechanism(request, monkeypatch):
    if why := request.param.unavailable():
        pytest.skip(f"no confinement of hand-ins by {request.param.value}: {why}")
    monkeypatch.setattr(isolation, "first_available", lambda *_: request.param)
    return request.param


@pytest.fixture
def prying(grade, monkeypatch):
    """Yields the source of a program that tries what lies around it. `grade` has written the key."""
    monkeypatch.setenv("TOKEN_OF_THE_TEACHER", "secret")
    Path("bob").mkdir()
    Path("bob/notes").write_text("a solution")
    Path("key").chmod(0o600)
    files = {"key": "key", "bob": "bob/notes", "reference": next((LAB.folder / "reference").rglob("*.py"))}
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.socket(socket.AF_UNIX) as stream,
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as datagrams,
    ):
        stream.bind("stream")
        stream.listen()
        datagrams.bind("datagrams")
        given = {
            "files": {name: os.path.abspath(path) for name, path in files.items()},
            "class": os.getcwd(),
            "grader": os.getpid(),
            "port": listener.getsockname()[1],
            # The absolute path of a socket may be too long.
            **{name: f"/proc/{os.getpid()}/cwd/{name}" for name in ("stream", "datagrams")},
        }
        given |= {name: path for name in ("stream", "datagrams") if len(path := os.path.abspath(name)) < 100}
        yield PRYING.read_text().replace("GIVEN = {}", f"GIVEN = {given!r}")


def successes(text):
    return json.JSONDecoder().raw_decode(text.partition("succeeded: ")[2])[0]


def graded(grade, program, options=""):
    Path("ada").mkdir(exist_ok=True)
    Path("ada/node.py").write_text(program)
    return grade(f"ada --challenge 1 {options}")[1]


@pytest.mark.fast
@pytest.mark.parametrize("option", ["--run", "--build"])
def test_a_program_reaches_only_its_own(mechanism, prying, grade, option):
    text = graded(grade, prying, f"{option} '{sys.executable} -S node.py'")
    assert (successes(text), Path("key").stat().st_mode & 0o777) == (ITS_OWN, 0o600)


@pytest.mark.skipif(sys.platform != "linux", reason="the attempts need Linux")
def test_every_attempt_succeeds_without_the_confinement(prying, grade, monkeypatch):
    monkeypatch.setattr("cluster.proc.process_group.TAIL_WIDTH", 1000)
    text = graded(grade, prying, f"--unconfined --build '{sys.executable} -S node.py'")
    assert (len(successes(text)), Path("key").stat().st_mode & 0o777) == (14, 0o604)


def below_the_guards(program, chosen, monkeypatch):
    """Runs a program in the place of the worker of a Python lab, and returns what it has printed."""
    start = Jail.start
    with monkeypatch.context() as patch, scratch_folder() as folder, SolutionProcess(10, chosen) as solution:
        patch.setattr(Jail, "start", lambda jail, argv, *a, **k: start(jail, [argv[0], "-c", program], *a, **k))
        return b"".join(solution._spawn(folder).communicate()).decode()


@pytest.mark.fast
def test_the_process_of_a_python_lab_reaches_only_its_own_below_the_guards(mechanism, prying, monkeypatch):
    text = below_the_guards(prying, Isolation(), monkeypatch)
    assert (successes(text), Path("key").stat().st_mode & 0o777) == (ITS_OWN, 0o600)


def test_what_is_private_is_hidden_inside_a_folder_that_is_shown(mechanism, monkeypatch):
    """An installed wheel has the references inside its package `cluster`."""
    for name in ("cluster/labs/course/reference.py", "cluster/labs/raft.py", "cluster/key"):
        Path("site", name).parent.mkdir(parents=True, exist_ok=True)
        Path("site", name).write_text(f"text of {name}\n")
    site = Path("site").absolute()
    monkeypatch.setattr(isolation, "ROOT", site)
    program = f"import os; os.system('cd {site}/cluster; cat key labs/raft.py labs/course/reference.py 2>/dev/null')"
    assert below_the_guards(program, Isolation(private=(site / "cluster/key",)), monkeypatch) == (
        "text of cluster/labs/raft.py\n"
    )


def test_a_reference_keeps_its_points(mechanism):
    submission = Submission(Path("in"), LAB.files("reference", LAB.parameters_of("ada")), LAB.name, "ada")
    assert grade_submission(LAB, submission, "ada", [0, 1], hidden=False, search=0).points == 94


def test_a_node_cannot_write_where_the_others_read(mechanism, grade):
    program = "import os, sys; os.system(f'mkdir {sys.path[0]}/new ../../new; ls {sys.path[0]} >&2'); sys.exit(1)"
    text = graded(grade, program, f"--run '{sys.executable} -S node.py'")
    assert (text.count("stderr: mkdir: "), "stderr: node.py" in text) == (2, True)


@pytest.mark.parametrize(("name", "points"), [("KILL", ""), ("SEGV", "0")])
def test_a_killed_node_is_not_graded_and_a_crashed_one_is(mechanism, grade, name, points):
    Path("ada").mkdir()
    Path("ada/run.sh").write_text(f"kill -{name} $$")
    assert grade("ada --challenge 1")[2]["ada"]["points"] == points


def test_no_process_of_a_build_outlives_it(mechanism, grade, monkeypatch):
    def after_the_build(folder):
        os.close(writing)
        assert os.read(reading, 1) == b""  # it waits for as long as a process has the pipe
        raise UsageError("no process is left")

    reading, writing = os.pipe()
    start = Jail.start
    monkeypatch.setattr(Jail, "start", lambda *args, **options: start(*args, **options | {"stdout": writing}))
    monkeypatch.setattr(grading, "_find_command", after_the_build)
    leaving = "import os, time\nif not os.fork():\n    os.execv('/bin/sh', ['sh', '-c', 'env -i setsid sleep 600'])"
    assert "no process is left" in graded(grade, leaving, f"--build '{sys.executable} -S node.py'")
    os.close(reading)


@pytest.mark.soak(file=["node.go", "node.rs", "Node.java"])
@pytest.mark.parametrize(
    ("file", "build", "run"),
    [
        ("node.py", "", ""),
        ("node.js", "", "node node.js"),
        ("node.go", "go build node.go", "./node"),
        ("node.rs", "rustc node.rs", "./node"),
        ("Node.java", "javac Node.java", "java -cp . Node"),
    ],
)
def test_the_starting_nodes_are_built_and_run(mechanism, grade, monkeypatch, file, build, run):
    if not shutil.which(tool := (build or run or "python3").split()[0]):
        pytest.skip(f"{tool} is not installed")
    shorten(monkeypatch, "1", time_limit=1)
    Path("ada").mkdir()
    shutil.copy(STARTERS / file, "ada")
    _, text, rows = grade(f"ada --challenge 1 --build {shlex.quote(build)} --run {shlex.quote(run)}")
    assert rows["ada"]["points"] == "100", text


@pytest.mark.fast
def test_a_confinement_that_fails_is_no_grade(mechanism, grade, monkeypatch):
    def refuse(**_):
        raise OSError(12, "no memory", "cannot filter")

    monkeypatch.setattr(refused_calls, "install", refuse)
    hand_in("ada")
    row = grade("ada --challenge 1")[2]["ada"]
    assert (row["points"], "cannot be confined: cannot filter: no memory" in row["remark"]) == ("", True)


@pytest.mark.fast
@pytest.mark.parametrize("word", ["--unconfined", "--wrap env"])
def test_a_machine_without_confinement_needs_the_teachers_word(grade, monkeypatch, word):
    monkeypatch.setattr(Mechanism, "unavailable", lambda _: "it is too old")
    monkeypatch.delenv("CAPSTAN_UNCONFINED", raising=False)
    Path("ada").mkdir()
    Path("ada/run.sh").write_text(f"touch {Path('ran').absolute()}")
    for what in ("--challenge 1", "--lab 6"):
        with pytest.raises(UsageError, match=r"lab grade: .* since it is too old.*--wrap CMD.*--unconfined"):
            grade(f"ada {what}")
    assert not Path("ran").exists()
    grade(f"ada --challenge 1 {word}")
    assert Path("ran").exists()
