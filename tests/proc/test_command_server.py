"""A command that the command server carries out behaves as one that runs by itself."""

import ctypes
import json
import os
import pty
import resource
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from capstan.cli.command_server import client
from capstan.cli.command_server.client import OFF, VARIABLE, delegate
from cluster.proc.process_table import name_of
from cluster.supervisor.os_process import children, is_alive
from tests.proc.harness import LAUNCH, PATIENCE, running, until
from tests.subnets import free_subnet

pytestmark = pytest.mark.proc

MAP = "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: {k: ä}}"


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    with running(tmp_path_factory.mktemp("served"), "--runtime", "simulated") as shell:
        yield shell


def start(shell, *words, served=True, launch=LAUNCH, **options):
    options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **options}
    env = {**os.environ, VARIABLE: "" if served else OFF}
    return subprocess.Popen([sys.executable, launch, *words], env=env, **{"cwd": shell.folder, **options})


def call(shell, *words, stdin="", **options):
    with start(shell, *words, **options) as process:
        out, error = process.communicate(stdin.encode(), PATIENCE)
    return process.returncode, out and out.decode(), error.decode()


def servers(shell):
    """Returns the pids of the cluster's command servers, and of the commands that they run."""
    found = []
    for pid in (int(name) for name in os.listdir("/proc") if name.isdecimal()):
        if name_of(pid) == "command-server" and is_alive(pid):
            try:
                found += [pid] * (os.fsencode(shell.home) in Path(f"/proc/{pid}/cmdline").read_bytes())
            except OSError:
                continue
    return found


def only_server(shell):
    return until(lambda: len(found := servers(shell)) == 1 and found)[0]


def test_a_command_in_a_subfolder_is_served_and_reads_its_own_files(shell, monkeypatch):
    monkeypatch.setenv("CAPSTAN_SEARCH_ROOT", str(shell.folder))
    (below := shell.folder / "docs").mkdir()
    (below / "map.yaml").write_text(MAP % "below")
    before = servers(shell)
    assert call(shell, "apply", "-f", "map.yaml", cwd=below) == (0, "configmap/below created\n", "")
    # The variable gives this command a server of its own, which the other tests must not count.
    (own,) = until(lambda: len(new := set(servers(shell)) - set(before)) == 1 and new)
    os.kill(own, signal.SIGTERM)
    until(lambda: not is_alive(own))


@pytest.mark.parametrize(
    ("words", "status"), [("get namespaces -o name", 0), ("get pod absent", 1), ("isolate", 2), ("status --help", 0)]
)
def test_output_and_status_are_the_same(shell, words, status):
    served = call(shell, *words.split())
    assert served == call(shell, *words.split(), served=False)
    assert served[0] == status
    assert only_server(shell)


def test_a_command_has_its_callers_input_folder_and_other_descriptors(shell):
    assert call(shell, "apply", "-f", "-", stdin=MAP % "piped") == (0, "configmap/piped created\n", "")
    server = only_server(shell)
    (shell.folder / "below").mkdir()
    shell.file("map.yaml", MAP % "filed")
    assert call(shell, "-C", "..", "apply", "-f", "map.yaml", cwd=shell.folder / "below")[0] == 0
    with open(shell.folder / shell.file("map.yaml", MAP % "substituted")) as file:
        assert call(shell, "apply", "-f", f"/dev/fd/{file.fileno()}", pass_fds=[file.fileno()])[0] == 0
    listed = json.loads(call(shell, "get", "configmap", "piped", "filed", "substituted", "-o", "json")[1])
    assert [each["data"] for each in listed["items"]] == [{"k": "ä"}] * 3
    assert only_server(shell) == server


@pytest.mark.parametrize("words", [("get", "nodes", "-o", "yaml"), ("describe", "nodes")])
def test_a_reader_that_has_left_is_no_error_to_report(shell, words):
    read, write = os.pipe()
    os.close(read)
    with open(write, "w") as pipe:
        served, alone = (call(shell, *words, stdout=pipe, served=served) for served in (True, False))
    assert served == alone
    assert served[2] == ""


def test_an_argument_that_is_no_text_and_closed_input_are_named(shell):
    status, _, error = call(shell, "get", "configmap", b"\xff")
    assert (status, error) == (2, "error: the argument b'\\xff' is not UTF-8; write it in that encoding\n")
    for words in (("apply", "-f", "-"), ("image", "load", "-")):
        status, _, error = call(shell, *words, preexec_fn=lambda: os.close(0))
        assert (status, "standard input is closed" in error) == (2, True), error


def test_output_that_cannot_be_written_is_a_failure(shell):
    with open("/dev/full", "w") as full:
        status, _, error = call(shell, "get", "nodes", stdout=full)
    assert status != 0
    assert "No space left" in error or "full" in error


@pytest.mark.parametrize(("number", "status"), [(signal.SIGINT, 130), (signal.SIGTERM, 130), (signal.SIGKILL, -9)])
def test_a_watch_on_a_terminal_ends_with_its_caller(shell, number, status):
    ours, theirs = pty.openpty()
    streams = {"stdin": theirs, "stdout": theirs}
    with open(ours, "rb", 0) as terminal, open(theirs), start(shell, "get", "nodes", "-w", **streams) as process:
        assert terminal.readline().startswith(b"NAME")
        (command,) = [child for pid in servers(shell) for child in children(pid)]
        assert os.readlink(f"/proc/{command}/fd/0") == os.devnull
        until(lambda: int(Path(f"/proc/{process.pid}/status").read_text().split("SigCgt:")[1].split()[0], 16) >> 14 & 1)
        process.send_signal(number)
        assert process.wait(PATIENCE) == status
        until(lambda: not is_alive(command))


def test_a_watch_ends_when_its_cluster_stops(tmp_path):
    with (
        free_subnet() as subnet,
        running(tmp_path, "--masters", "1", "--runtime", "simulated", "--subnet", subnet) as shell,
        start(shell, "get", "nodes", "-w") as process,
    ):
        try:
            assert process.stdout.readline().startswith(b"NAME")
            shell.run("down")
            error = process.communicate(timeout=PATIENCE)[1].decode()
        finally:
            process.kill()
    assert (process.returncode, "the cluster has stopped; start it with" in error) == (1, True), error


def test_no_server_is_started_in_the_folder_of_another_account(tmp_path, monkeypatch):
    (run := tmp_path / ".capstan/dev/run").mkdir(parents=True)
    (run / "rules.page").touch()
    monkeypatch.setenv(VARIABLE, "")
    monkeypatch.setattr(os, "geteuid", lambda: run.stat().st_uid + 1)
    assert delegate(["-C", str(tmp_path), "get", "pods"]) is None
    assert os.listdir(run) == ["rules.page"]


@pytest.mark.parametrize(
    ("value", "is_tried"), [("", True), (OFF, False), ("0", False), ("False", False), ("NO", False)]
)
def test_the_usual_words_for_no_turn_the_server_off(value, is_tried, monkeypatch):
    tried = []

    def connect(server, home):
        tried.append(home)
        raise ConnectionRefusedError

    monkeypatch.setattr("capstan.cli.command_server.client._connect", connect)
    monkeypatch.setenv(VARIABLE, value)
    assert (delegate(["get", "pods"]), bool(tried)) == (None, is_tried)


def server_after(change, words=("get", "pods")):
    """Returns what names the server of a process that has made this change, or "none" if it would not be served."""
    read, write = os.pipe()
    if not (pid := os.fork()):
        try:
            os.environ[VARIABLE] = ""
            change()
            os.write(write, b"%d" % client._circumstances() if client._may_be_served(words) else b"none")
        finally:
            os._exit(0)
    os.close(write)
    with open(read) as answer:
        os.waitpid(pid, 0)
        return answer.read()


def prctl(option, value):
    assert ctypes.CDLL(None).prctl(option, *map(ctypes.c_ulong, (value, 0, 0, 0))) == 0


CHANGES = {
    "ulimit": lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1024, 1024)),
    "nice": lambda: os.nice(1),
    "chrt": lambda: os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0)),
    "taskset": lambda: os.sched_setaffinity(0, [min(os.sched_getaffinity(0))]),
    "choom": lambda: Path("/proc/self/oom_score_adj").write_text("987"),
    "timer slack": lambda: prctl(29, 123_456),
    "preload": lambda: os.environ.update(LD_PRELOAD="libfaketime.so"),
}


@pytest.mark.parametrize("name", CHANGES)
def test_a_shell_with_other_limits_has_a_server_of_its_own(name):
    if (name == "taskset" and len(os.sched_getaffinity(0)) == 1) or (name == "nice" and os.nice(0) == 19):
        pytest.skip("this process is at that limit already")
    usual, again, changed = (int(server_after(change)) for change in (os.getpid, os.getpid, CHANGES[name]))
    assert usual == again != changed


def test_a_command_in_a_sandbox_runs_by_itself():
    assert server_after(lambda: prctl(38, 1)) == "none"  # PR_SET_NO_NEW_PRIVS


@pytest.mark.parametrize("file", ["-f -", "-f-", "--filename=-", "-f /dev/stdin", "-f /dev/pts/0", "-f map.yaml"])
def test_a_command_that_reads_a_terminal_runs_by_itself(file):
    server = server_after(lambda: os.dup2(pty.openpty()[1], 0), ["apply", *file.split()])
    assert server.isdecimal() if file == "-f map.yaml" else server == "none"


def test_a_command_does_not_get_the_limits_of_the_shell_that_came_first(shell):
    def restrict():
        CHANGES["ulimit"]()
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])

    for pid in servers(shell):
        os.kill(pid, signal.SIGTERM)
    until(lambda: not servers(shell))
    assert call(shell, "get", "nodes", preexec_fn=restrict)[0] == 0
    restricted = only_server(shell)
    with open(shell.folder / "roles.yaml", "w") as file:
        assert call(shell, "get", "clusterroles", "-o", "yaml", stdout=file) == (0, None, "")
    assert (shell.folder / "roles.yaml").stat().st_size > 1024
    os.kill(restricted, signal.SIGTERM)
    until(lambda: not is_alive(restricted))


def test_a_killed_server_is_replaced(shell):
    call(shell, "get", "nodes")
    os.kill(first := only_server(shell), signal.SIGKILL)
    until(lambda: not is_alive(first))
    assert call(shell, "get", "nodes", "-o", "name") == (0, "node/worker-0\n", "")
    assert only_server(shell) != first


def test_an_edit_of_the_source_counts_at_once_and_the_server_ends_with_its_cluster(tmp_path):
    copy, work = tmp_path / "copy", tmp_path / "work"
    for package in ("capstan", "cluster", "nodes", "store"):
        shutil.copytree(Path(LAUNCH).with_name(package), copy / package, ignore=shutil.ignore_patterns("lib"))
    launch, source = shutil.copy(LAUNCH, copy), copy / "capstan/lifecycle/options/option_names.py"
    work.mkdir()
    with free_subnet() as subnet, running(work, "--runtime", "simulated", "--subnet", subnet) as shell:
        assert "Name of the cluster" in call(shell, "status", "--help", launch=launch)[1]
        first = only_server(shell)
        source.write_text(source.read_text().replace("Name of the cluster", "Edited"))
        assert ["Edited" in call(shell, "status", "--help", launch=launch)[1] for _ in range(2)] == [True, True]
        assert only_server(shell) != first
        shell.run("down")
        until(lambda: not servers(shell))
        assert not [path for path in shell.home.rglob("*") if path.is_socket()]
        assert "no cluster is up here" in call(shell, "get", "pods")[2]
        assert not servers(shell)
