"""The Gossip Glomers under `lab run` and `lab grade`, and runs that do not keep real time. No test has to keep it."""

import itertools
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
import zipfile
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from capstan.cli.course.lab import gradescope_command
from capstan.course.maelstrom import grading, node, process, world
from capstan.course.maelstrom.challenges import CHALLENGES
from capstan.course.maelstrom.workloads import Workload
from cluster.base.errors import UsageError
from cluster.proc.sandbox import jail
from tests.proc.maelstrom.test_lab_run import expect, here, invoke, misbehave, solve  # noqa: F401

pytestmark = pytest.mark.proc
GLOMERS = Path(__file__).with_name("glomers.py")
SHORT = "--time-limit 3 --rate 40"
"""The published runs have up to 30,000 requests."""


def play(challenge, ways="", options=SHORT):
    usual = f"--challenge {challenge} --node-timeout 120 --once --seed 1 {options} --bin {sys.executable}"
    return invoke([*shlex.split(usual), "--", "-SI", str(GLOMERS), *ways.split()])


WRONG = {
    "1": ("mute", "answered ''"),
    "2": ("same-ids", "the id 1 was given by"),
    "3a": ("forgets", "0 is lost"),
    "3b": ("alone", "0 is lost"),
    "3c": ("once", "was cut off from"),
    "3d": ("slow", "VIOLATED  median-latency"),
    "3e": ("chatty", "VIOLATED  msgs-per-op"),
    "4": ("once", "acknowledged adds sum to"),
    "5a": ("forgets", "lists no offset in the end"),
    "5b": ("own-commits", "VIOLATED  arrival"),
    "5c": ("forgets", "VIOLATED  arrival"),
    "6a": ("forgets", "reads null in the end"),
    "6b": ("alone", "VIOLATED  arrival"),
    "6c": ("once", "VIOLATED  arrival"),
}
OPTIONS = {
    "3d": "--time-limit 2 --nodes 4",
    "3e": "--time-limit 2 --nodes 4 --rate 10",
    "5b": "--time-limit 1 --rate 300 --max-writes-per-key 6",
    "6c": "--time-limit 2 --rate 200",
}


@pytest.mark.soak(challenge=["3c", "3d", "3e", "5b", "6b"])
@pytest.mark.fast(challenge="6a")
@pytest.mark.parametrize("challenge", CHALLENGES)
def test_a_right_node_passes_a_challenge_and_a_wrong_one_does_not(challenge):
    options, (way, words) = OPTIONS.get(challenge, SHORT), WRONG[challenge]
    expect(play(challenge, "", options), 0, "with other options than the published ones")
    expect(play(challenge, way, options), 1, words)


@pytest.mark.parametrize(("challenge", "way"), [("5b", "per-client"), ("5c", "seq-kv"), ("6c", "diverges")])
def test_final_reads_allow_what_the_challenges_allow(challenge, way):
    expect(play(challenge, way), 0, "ok        arrival")


@pytest.mark.parametrize(("way", "status", "words"), [("new-write", 0, "holds for"), ("same-swap", 1, "in the end")])
def test_only_a_change_makes_a_read_of_seq_kv_fresh(way, status, words):
    options = f"--challenge 4 --time-limit 2 --node-timeout 120 --once --seed 1 --bin {sys.executable}"
    expect(invoke([*shlex.split(options), "--", "-SI", str(GLOMERS.with_name("counter.py")), way]), status, words)


@pytest.mark.fast
def test_without_arrival_a_node_may_store_nothing():
    expect(play("6a", "forgets", f"{SHORT} --no-arrival"), 0)


def test_the_printed_command_repeats_the_part_that_failed():
    status, text = play("3d", "once", OPTIONS["3d"])
    expect((status, text), 1, "part 1 of 2")
    again = invoke(shlex.split(text.rpartition(" lab run ")[2]))[1]
    assert again.partition("logs and")[0] == text[text.index("challenge 3d, part 2") :].partition("logs and")[0]


def test_each_run_draws_its_seed():
    words = ["--challenge", "1", "--once", "--node-timeout", "120", "-o", "json", "--bin", sys.executable, str(GLOMERS)]
    seeds = {json.loads(invoke(words)[1])["run"]["seed"] for _ in range(3)}
    assert len(seeds) > 1


def test_bars_on_requests_and_a_missed_rate():
    options = "--latency 100 --max-median-latency 1000 --max-latency 300 --time-limit 5"
    status, text = solve("g-counter", "lin-kv", options)
    expect((status, text), 1, "VIOLATED  max-latency")
    assert "ok        median-latency" in text
    assert "of the 100 requests that --rate asks for" in text
    assert "rate was missed" not in solve("echo", "lin-kv")[1]


@pytest.mark.fast
def test_options_of_maelstrom():
    expect(solve("lin-kv", "lin-kv", "--rate 0 --node-count 1 --no-ssh"), 0, "1 node answered init")
    expect(solve("lin-kv", "lin-kv", "--nodes alpha -n Beta.2 --time-limit 1"), 0)
    expect(solve("txn-list-append", "lin-kv", "--consistency-models read-atomic --time-limit 1"), 0, "implies read-at")


@pytest.mark.fast
def test_a_client_ignores_what_it_does_not_wait_for():
    code = "send('c1', type='echo_ok'); reply(message, type='echo_ok', echo=body['echo']); reply(message, type='ack')"
    expect(misbehave(code, "--time-limit 1"), 0)


COPIES = """\
import json, sys
for message in map(json.loads, sys.stdin):
    body = message["body"]
    if body["type"] in sys.argv:
        body = {**body, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
        body.update({"wake": 1} if "wake" in sys.argv else {})
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"""


@pytest.mark.fast(more="turn wake")
@pytest.mark.parametrize(
    ("more", "probe", "clock"), [("", 0.1, "real"), ("turn", 120, "real"), ("turn wake", 120, "virt")]
)
def test_a_copy_of_the_offer_is_no_acceptance_of_turns(more, probe, clock, monkeypatch):
    monkeypatch.setattr(Workload, "timeout", 120)
    monkeypatch.setattr(node, "_PROBE_SECONDS", probe)
    Path("copies.py").write_text(COPIES)
    options = f"--challenge 1 --time-limit 0.3 --rate 20 --node-timeout 120 --once --seed 1 --bin {sys.executable}"
    expect(invoke([*shlex.split(options), "--", "-S", "copies.py", "init", "echo", *more.split()]), 0, f"s of {clock}")


@pytest.fixture
def stalls(monkeypatch):
    """Makes the machine's clock jump by 15 s when the first request of a client reaches a node."""
    jumped, write = [0], process.NodeProcess.write

    def written(self, line):
        if re.search('"src":"c[1-9]', line) and not vars(self).get("has_stalled"):
            self.has_stalled, jumped[0] = True, jumped[0] + 15
        write(self, line)

    monkeypatch.setattr(process.NodeProcess, "write", written)
    monkeypatch.setattr(world, "time", SimpleNamespace(monotonic=lambda: time.monotonic() + jumped[0]))
    monkeypatch.setattr(Workload, "timeout", 120)


REAL = "--no-turns --time-limit 0.3 --rate 50 --concurrency 8 --recovery 0"
"""The first request of each client is sent however slow the machine is, and these are enough for the checks."""


@pytest.mark.fast
@pytest.mark.usefixtures("stalls")
def test_a_late_run_says_so_and_withholds_its_figures():
    status, text = play("3e", "", f"{REAL} --nodes 1 --availability total -o json")
    result = json.loads(text)
    said = {check["check"]: check["said"] for check in result["checks"]}
    timed = dict.fromkeys(("availability", "msgs-per-op", "median-latency", "max-latency"), "unknown")
    assert (status, said) == (2, {"broadcast": "ok", "answers": "ok", **timed})
    assert result["run"]["behind"] > 14
    assert "behind real time" in result["caveats"][0]
    assert not any(check["figures"] or " ms" in check["summary"] for check in result["checks"])


@pytest.mark.usefixtures("stalls")
def test_a_late_run_blames_a_node_only_for_what_is_wrong_at_any_speed():
    expect(play("3a", "forgets", REAL), 2, "broadcast: it is not judged")
    expect(play("1", "mute", REAL), 1, "late      the machine fell")
    expect(misbehave("print('hello', flush=True)", REAL), 2, "n0 printed in line 2")
    status, text = misbehave("sys.exit(3)", f"{REAL} --time-limit 200")
    expect((status, text), 2, "the run ended early")
    assert "n0 " not in text


@pytest.mark.fast
def test_a_stop_of_the_harness_does_not_use_up_the_time_of_a_node(monkeypatch):
    readings, silent = itertools.count(step=1000), SimpleNamespace(lines=[])
    exchanges = iter([None, None, silent])
    monkeypatch.setattr(process, "time", SimpleNamespace(monotonic=lambda: next(readings)))
    monkeypatch.setattr(process, "wait_for_line", lambda processes, deadline: next(exchanges))
    assert process.Patience(10).wait_for_line([silent]) is silent


def shorten(monkeypatch, name, **options):
    parts = tuple({**part, **options} for part in CHALLENGES[name].parts)
    monkeypatch.setitem(CHALLENGES, name, replace(CHALLENGES[name], parts=parts))


def hand_in(student, way=""):
    Path(student).mkdir()
    Path(student, "node.py").write_text(GLOMERS.read_text().replace("set(sys.argv[1:])", repr({way})))


def test_a_class_is_graded_with_points_for_bars_and_a_remark_for_each_loss(grade, monkeypatch):
    shorten(monkeypatch, "3d", nodes="3", time_limit=2, rate=30)
    for student, way in (("ada", ""), ("bob", "slow"), ("cyd", "once")):
        hand_in(student, way)
    with zipfile.ZipFile("dan.zip", "w") as archive:
        archive.writestr("glomers/node.py", "import missing")
    Path("eve").mkdir()
    status, _, rows = grade("ada bob cyd dan.zip eve --challenge 3d --junit all.xml")
    assert (status, {name: row["points"] for name, row in rows.items()}) == (
        2,
        {"ada": "100", "bob": "60", "cyd": "80", "dan": "0", "eve": "0"},
    )
    remarks = {"bob": "not below 400 ms", "cyd": "is lost", "dan": "ended with status 1", "eve": "there is no program"}
    assert [name for name, words in remarks.items() if words not in rows[name]["remark"]] == []
    assert 'File "./node.py"' in Path("all.xml").read_text()


def test_the_line_again_works_in_the_folder_of_the_student(grade, monkeypatch):
    shorten(monkeypatch, "3c", nodes="2", time_limit=4)
    hand_in("ada", "once")
    how = f"--build 'cp node.py built.py' --run '{sys.executable} -S built.py' --wrap env"
    assert grade(f"ada --challenge 3c {how} --gradescope results.json")[0] == 1
    reason, *_, again = json.loads(Path("results.json").read_text())["tests"][0]["output"].splitlines()
    build, _, words = again.removeprefix("again:  ").partition(" && capstan lab run ")
    assert (build, Path("ada/built.py").exists()) == ("cp node.py built.py", False)
    monkeypatch.chdir("ada")
    shutil.copy("node.py", "built.py")
    expect(invoke(["--once", "--node-timeout", "120", *shlex.split(words)]), 1, reason.partition(": ")[2])


def test_a_failed_build_costs_all_points_and_a_missing_tool_costs_none(grade):
    hand_in("ada")
    status, text, rows = grade("ada --challenge 1 --build 'cp absent.go node'")
    assert (status, rows["ada"]["points"], "absent.go" in text.partition("again:")[0]) == (1, "0", True)
    status, text, rows = grade("ada --challenge 1 --run 'no-such-interpreter node.py' --again grades.csv")
    assert (status, rows["ada"]["points"], "changed from" in text) == (2, "", False)
    row = grade("ada --challenge 1 --wrap false")[2]["ada"]
    assert (row["points"], "--wrap ended with status 1" in row["remark"]) == ("", True)
    with pytest.raises(UsageError, match="go with --challenge"):
        grade("ada --lab 1 --run ./node")


@pytest.mark.soak
def test_the_zip_for_gradescope_builds_and_grades_a_submission():
    Path("key").write_text("0123456789abcdef")
    how = ["--build", "cp node.py 'my $HOME.py'", "--run", shlex.join([sys.executable, "-S", "my $HOME.py"])]
    invoke(["echo.zip", "--challenge", "1", "--key", "key", "--install", "g++", *how], gradescope_command)
    with zipfile.ZipFile("echo.zip") as archive:
        archive.extractall("source")
    assert (Path("source/packages.txt").read_text(), list(Path("source").rglob("reference"))) == ("g++\n", [])
    hand_in("submission")
    Path("submission_metadata.json").write_text('{"users": [{"email": "ada@example.org"}]}')
    Path("results").mkdir()
    env = {**os.environ, "AUTOGRADER": ".", "PYTHON": sys.executable}
    if jail.unavailable():
        env["WRAP"] = "env"  # in the place of the account that the setup makes
    subprocess.run(["bash", "source/run_autograder"], env=env, check=True)
    assert json.loads(Path("results/results.json").read_text())["score"] == 100


@pytest.mark.fast
def test_the_account_of_a_wrapper_may_write_to_the_folders_of_its_node(grade):
    Path("ada").mkdir()
    Path("ada/run.sh").write_text('echo modes $(stat -c %a . "$TMPDIR") >&2; exit 1')
    before = os.umask(0o027)
    try:
        assert "modes 777 777" in grade("ada --challenge 1 --wrap env")[1]
    finally:
        assert os.umask(before) == 0o027


@pytest.mark.parametrize(
    ("file", "first", "mode", "end"),
    [("run", "#!{} -S", 0o644, "\n"), ("run", "#!{}", 0o755, "\r\n"), ("node.py", "", 0o644, "\n")],
)
def test_run_and_grade_start_the_same_scripts(file, first, mode, end, grade, monkeypatch):
    shorten(monkeypatch, "1", time_limit=1)
    Path("ada").mkdir()
    Path("ada", file).write_text(f"{first.format(sys.executable)}\n{GLOMERS.read_text()}", newline=end)
    Path("ada", file).chmod(mode)
    expect(invoke(shlex.split(f"--challenge 1 --once --node-timeout 120 --bin ada/{file}")), 0)
    assert grade(f"ada --challenge 1 --run ./{file}")[0] == 0
    assert Path("ada", file).stat().st_mode & 0o777 == mode


@pytest.mark.fast
@pytest.mark.usefixtures("stalls")
def test_a_machine_that_falls_behind_gives_no_grade(grade, monkeypatch):
    monkeypatch.setattr(grading, "ATTEMPTS", 2)
    shorten(monkeypatch, "3e", nodes="1", time_limit=0.3, recovery=0, turns=False)
    hand_in("ada")
    status, _, rows = grade("ada --challenge 3e --gradescope results.json")
    assert (status, rows["ada"]["points"], Path("results.json").exists()) == (2, "", False)
    assert rows["ada"]["remark"].startswith("not graded: the machine fell behind real time in 2 runs")


def test_a_run_that_takes_too_long_gives_no_grade(grade, monkeypatch):
    monkeypatch.setattr(grading, "RUN_SECONDS", 0)
    Path("ada").mkdir()
    Path("ada/run.sh").write_text("exec sleep 300")
    assert "not graded: the run was given up" in grade("ada --challenge 1")[2]["ada"]["remark"]


@pytest.mark.fast
def test_a_program_that_another_account_has_built_is_run_as_it_is(tmp_path, monkeypatch):
    def refuse(*args):
        raise PermissionError

    Path("node").touch(0o755)
    monkeypatch.setattr(Path, "chmod", refuse)
    assert grading._resolve(["./node"], tmp_path, "--run") == [str(tmp_path / "node")]
