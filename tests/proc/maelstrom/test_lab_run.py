"""`lab run` with real nodes: every workload passed and failed, faults, turns, starting nodes, nodes that misbehave."""

import json
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest
from click.testing import CliRunner

from capstan.cli.course.lab_run import run_command
from capstan.cli.experiments.check import check_command
from capstan.cli.experiments.report import report_command
from capstan.course.maelstrom import node, post, process
from capstan.course.maelstrom.nemesis import NEMESES
from capstan.course.maelstrom.workloads import WORKLOADS, Workload
from cluster.base.errors import UsageError
from cluster.proc import process_group
from cluster.supervisor.os_process import is_alive

pytestmark = pytest.mark.proc
SOLVER = str(Path(__file__).with_name("solver.py"))
STARTERS = Path(__file__).resolve().parents[3] / "labs" / "nodes"


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def invoke(words, command=run_command):
    done = CliRunner().invoke(command, words, standalone_mode=False, catch_exceptions=False)
    return done.return_value, done.stdout


def run(options, program, *args):
    usual = "--nodes 2 --rate 20 --time-limit 3 --node-timeout 120 --once --seed 0"
    return invoke([*shlex.split(f"{usual} {options}"), "--bin", str(program), "--", *args])


def solve(workload, way, options=""):
    return run(f"-w {workload} {options}", sys.executable, "-S", SOLVER, workload, way)


def expect(done, status, words=""):
    assert (done[0], words in done[1]) == (status, True), done[1]


WITHOUT_REPLICATION = {
    "echo": "answered 'what?'",
    "unique-ids": f"the id {(1 << 70) + 1} was given by",
    "broadcast": "0 is lost",
    "g-set": "is lost",
    "g-counter": "acknowledged adds sum to",
    "pn-counter": "acknowledged adds sum to",
    "lin-kv": "VIOLATED  linearizable",
    "txn-list-append": "incompatible-order",
    "txn-rw-register": "a contradiction!",
    "kafka": "inconsistent offsets",
}


@pytest.mark.parametrize("workload", WORKLOADS)
def test_a_right_node_holds_and_a_wrong_one_is_explained(workload):
    expect(solve(workload, "lin-kv", "--latency 5 --concurrency 2n --availability total"), 0, "virtual time")
    expect(solve(workload, "memory"), 1, WITHOUT_REPLICATION[workload])


@pytest.mark.parametrize("service", ["seq-kv", "lww-kv"])
def test_the_weaker_services_are_not_linearizable(service):
    expect(solve("lin-kv", service, "--time-limit 8"), 1, "linearizable")


def test_a_request_may_be_passed_on_in_the_name_of_its_client_but_not_through_a_partition():
    expect(solve("lin-kv", "leader", "--availability total"), 0)
    expect(solve("lin-kv", "leader", "--availability total --fault 'isolate: n1, for: 1s'"), 1, "VIOLATED: avail")


def test_a_partition_loses_what_is_sent_once_and_the_printed_command_does_it_again():
    expect(solve("broadcast", "once", "--latency 50 --latency-dist exponential"), 0)
    status, text = solve("broadcast", "once", "--nemesis partition --seed 4 --test-count 3")
    expect((status, text), 1, "was cut off from")
    again = invoke(shlex.split(text.rpartition(" lab run ")[2]))[1]
    assert again.partition("logs and")[0] == text.partition("logs and")[0]


def test_gossip_outlasts_all_faults_that_keep_memory_and_its_seed_repeats():
    names = ",".join(name for name in NEMESES if name not in ("kill", "wipe"))
    options = f"--nodes 3 --rate 3 --time-limit 30 --nemesis {names} --twice"
    expect(solve("broadcast", "gossip", options), 0, "sent the same messages")
    strikes = json.loads(Path(".capstan/runs/broadcast-seed0/run.json").read_text())["strikes"]
    assert {s["action"] for s in strikes if s["proof"] == "confirmed"} >= {"partition", "pause", "loss", "delay"}


@pytest.mark.fast(fault="--fault 'loss: 50%'")
@pytest.mark.parametrize(
    ("way", "fault", "status"),
    [
        ("disk", "--nemesis kill --twice", 0),
        ("disk", "--fault 'killAfter: n0, kinds: add_ok, n: 3'", 0),
        ("disk", "--nemesis wipe", 1),
        ("tmp", "--fault 'kill: n0, at: 1s'", 1),
        ("disk", "--fault 'loss: 50%'", 2),
        ("disk", "--nemesis loss", 0),
        ("disk", "--fault 'pause: n0, at: 1s, for: 6s' --time-limit 9 --availability total", 1),
    ],
)
def test_what_survives_a_fault(way, fault, status):
    expect(solve("g-counter", way, f"--nodes 1 {fault}"), status)


def test_in_real_time_with_a_kill_and_a_pause(monkeypatch):
    monkeypatch.setattr(Workload, "timeout", 120)
    faults = "--fault 'restart: n1' --fault 'pause: n0, at: 100ms, for: 200ms'"
    expect(solve("unique-ids", "lin-kv", f"--no-turns --time-limit 1 {faults}"), 0, "real time")


@pytest.mark.fast
def test_a_run_has_a_page():
    solve("kafka", "memory", "--nemesis pause")
    folder = ".capstan/runs/kafka-seed0"
    expect(invoke([folder], report_command), 0)
    assert "inconsistent offsets" in Path(folder, "report.html").read_text()
    expect(invoke([folder, "--to-format", "edn", "--out", "out.edn"], check_command), 0)
    expect(invoke(["out.edn", "--model", "kafka"], check_command), 1)


@pytest.mark.parametrize(
    ("file", "build", "start"),
    [
        ("node.py", (), (sys.executable, "node.py")),
        ("node.js", (), ("node", "node.js")),
        ("node.go", ("go", "build"), ("./node",)),
        ("node.rs", ("rustc",), ("./node",)),
        ("Node.java", ("javac", "-J-XX:TieredStopAtLevel=1"), ("java", "-Xlog:disable", "-cp", ".", "Node")),
    ],
)
def test_a_starting_node(file, build, start):
    tool = (build or start)[0]
    version = [tool, "version" if tool == "go" else "--version"]
    if not shutil.which(tool) or subprocess.run(version, capture_output=True).returncode:
        pytest.skip(f"no {tool}")
    shutil.copy(STARTERS / file, ".")
    if build:
        subprocess.run([*build, file], check=True)
    expect(run("-w echo --nodes 1 --rate 3", *start), 0, "virtual time")
    expect(run("-w unique-ids --nodes 1 --rate 1", *start), 2, 'the first, at n0: error 10 "not supported"')


def misbehave(code, options="", on="echo"):
    """The starting node, which runs `code` first when it gets a message of that type."""
    hook = f'    if body["type"] == "{on}":\n        exec({code!r})\n    if body["type"] == "init":'
    source = (STARTERS / "node.py").read_text().replace('    if body["type"] == "init":', hook)
    Path("mine.py").write_text(f"import os, sys, time\n{source}")
    return run(f"-w echo --nodes 1 {options}", sys.executable, "-S", "mine.py")


@pytest.mark.parametrize(
    ("code", "words"),
    [
        ("print('hello')", "n0 printed in line 3 'hello': it is not JSON"),
        ("print('[' * 100000)", "it is not JSON"),
        ("print('[1]')", "it is not a message"),
        ("me = 'n7'", 'its src must be "n0"'),
        ("send('n9')", "no such dest"),
        ("message['body']['msg_id'] = 99999", "answers no request of c1"),
        ("reply(message, type='echo')", 'has the type "echo_ok"'),
        ("reply(message, type='echo_ok')", 'echo_ok needs "echo"'),
        ("reply(message, type='echo_ok', echo=1 << 80)", "64 bits"),
        ("reply(message, type='error')", "no echo succeeded; the first, at n0: error null"),
        ("raise ImportError('missing')", "stderr    ImportError: missing\nunknown: n0 ended with status 1"),
        ("while True: print('x' * 65536, end='')", "a line of over 8 MB"),
        ("while True: send(me)", "over 500 lines"),
        ("while True: os.write(2, b'x' * 65536)", "2 MB to stderr"),
        # Its complaints about the full file would race with the folder for the first limit.
        ("while True: sys.unraisablehook = id; open('big', 'ab').write(b'x' * 65536)", "has filled its folder"),
    ],
)
def test_a_node_that_misbehaves_is_named(code, words, monkeypatch):
    monkeypatch.setattr(node, "MAX_LINES", 500)
    for module in (process, process_group):
        monkeypatch.setattr(module, "MAX_FILE_BYTES", 2 << 20)
    expect(misbehave(code), 2, words)


@pytest.mark.parametrize(("limit", "words"), [("MAX_MESSAGES", "takes 20 messages"), ("MAX_ANSWERS", "of answers")])
def test_a_run_is_bounded(limit, words, monkeypatch):
    monkeypatch.setattr(post, limit, 20)
    expect(misbehave("pass"), 2, words)


def test_memory_is_bounded(monkeypatch):
    monkeypatch.setattr(process, "MAX_MEMORY", 1 << 20)
    expect(misbehave("time.sleep(300)"), 2, "more than 1 MB of memory")


@pytest.mark.fast
def test_a_transaction_of_another_shape_is_refused():
    expect(misbehave("reply(message, type='txn_ok', txn=[])", "-w txn-list-append", "txn"), 2, "same micro-operations")


def test_a_silent_node_is_not_waited_for():
    expect(misbehave("time.sleep(600)", "--node-timeout 0.1", "init"), 2, "n0 did not answer init within 0.1 s")


@pytest.mark.fast
def test_a_node_that_refuses_unknown_fields_gets_none(monkeypatch):
    monkeypatch.setattr(Workload, "timeout", 120)
    expect(misbehave("assert len(body) == 4", "--time-limit 0.2", "init"), 0, "real time")


@pytest.mark.fast
def test_chance_from_elsewhere_is_shown_by_its_first_line():
    code = "reply(message, type='echo_ok', echo=body['echo'], pid=os.getpid())"
    expect(misbehave(code, "--twice"), 2, "two runs of the seed differ in line 2")


@pytest.mark.fast
def test_a_node_that_forks_is_ended_with_all_its_processes(tmp_path, monkeypatch):
    monkeypatch.setattr(process, "MAX_PROCESSES", 3)
    code = f"""
for own_session in (True, False, False):
    if not (pid := os.fork()):
        own_session and os.setsid()
        break
    print(pid, file=open({str(tmp_path / "pids")!r}, "a"), flush=True)
time.sleep(300)
os._exit(0)"""
    expect(misbehave(code), 2, "n0 has started more than 3 processes")
    end = time.monotonic() + 60
    while any(is_alive(int(pid)) for pid in Path("pids").read_text().split()):
        assert time.monotonic() < end
        time.sleep(0.05)


@pytest.mark.fast(
    options=[
        "--fault 'kill: n5'",
        "--fault 'kil: n0'",
        "--challenge 3c --part 2",
        "--nemesis fire",
        "--concurrency n",
        "--rate nan",
        "--part 2",
        "--rate 100000",
        "--fault 'kill: n0, at: 9s'",
    ]
)
@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("--nodes 0", "--nodes"),
        ("--nodes n1,../x", "--nodes"),
        ("--nodes n1,c1", "are the clients"),
        ("--part 2", "give --challenge"),
        ("--challenge 3c --part 2", "challenge 3c has 1 part"),
        ("--rate nan", "--rate"),
        ("--rate 100000", "200,000 requests"),
        ("--concurrency n", "such as 10 or 2n"),
        ("--nemesis fire", "some of partition"),
        ("--wrap no-such-program", "--wrap: there is no program"),
        ("--fault 'kill: n5'", "no node 'n5'"),
        ("--fault 'kil: n0'", "kill"),
        ("--fault 'kill: n0, at: 9s'", "after the end"),
        ("--fault 'disk: n0, way: full'", "disk does not reach a node"),
        ("--nemesis clock --no-turns", "need nodes that take turns"),
    ],
)
def test_wrong_options_leave_nothing(options, words):
    with pytest.raises(UsageError, match=words):
        solve("echo", "lin-kv", options)
    assert not list(Path().glob(".capstan/runs/*"))


@pytest.mark.fast
def test_a_file_that_is_no_program():
    Path("plain").write_text("print()")
    with pytest.raises(UsageError, match="chmod"):
        run("", "plain")
