"""A host that blocks its thread is ended, and its line is named, wherever the host runs."""

import asyncio
import gc
import os
import re
import signal
import subprocess  # noqa: TID251  (signals and dying commands need processes)
import sys
import threading  # noqa: TID251
import time  # noqa: TID251
import weakref
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psutil
import pytest

import capstan
from cluster.own_hosts import watchdog
from cluster.own_hosts.guard import Guard
from cluster.own_hosts.stalls import Limits, Sample, Stall, Stalls
from cluster.sim import loop
from cluster.supervisor import os_process
from tests.cluster.own_hosts.programs import decided, run, scenario, write

WAITS, COMPUTES, SPINS = "this call blocks", "this code computes for too long", "this loop never lets time pass"
HELPERS = """
import os, queue, re, select, socket, subprocess, threading, itertools, stubborn
def swallow(call):
    while True:
        try: call()
        except BaseException: pass
"""
BLOCKING = {
    "queue.Queue().get()": WAITS,
    "lock = threading.Lock(); lock.acquire(); lock.acquire()": WAITS,
    "with socket.create_server(('127.0.0.1', 0)) as server: server.accept()": WAITS,
    "select.select([], [], [])": WAITS,
    "while not threading.Event().wait(0.05): pass": WAITS,
    "swallow(lambda: queue.Queue().get())": WAITS,
    "stubborn.retry(queue.Queue().get)": WAITS,
    "asyncio.get_running_loop().call_soon(lambda: queue.Queue().get())": WAITS,
    "while True: sorted(range(20_000))": COMPUTES,
    "any(False for _ in iter(int, 1))": COMPUTES,
    "swallow(lambda: any(False for _ in iter(int, 1)))": COMPUTES,
    "re.fullmatch('(a+)+', 'a' * 80 + 'b')": COMPUTES,
}
"""Each is line 10 of its file."""


@pytest.fixture(autouse=True)
def short_limit(monkeypatch, tmp_path):
    monkeypatch.setenv(watchdog.VARIABLE, "0.1")
    monkeypatch.setattr(watchdog, "_PAUSE", 0.02)
    library = tmp_path / "library"
    library.mkdir()
    retry = "def retry(call):\n    while True:\n        try: return call()\n        except Exception: pass\n"
    (library / "stubborn.py").write_text(retry)
    monkeypatch.syspath_prepend(library)
    monkeypatch.setenv("PYTHONPATH", str(library), prepend=os.pathsep)
    for module in ("stubborn", "queue", "select", "socket"):
        __import__(module)  # a first import may take longer than the short limit
    yield
    sys.modules.pop("stubborn")


def program(line, when="host.name == 'node-1' and host.boot == 1"):
    return f"{HELPERS}async def run(host):\n    if {when}:\n        {line}\n"


def command(folder, *words):
    return [Path(sys.executable).with_name("capstan"), "-C", folder, *words]


def eventually(condition):
    end = time.monotonic() + 60
    while not (found := condition()):
        assert time.monotonic() < end
        threading.Event().wait(0.02)
    return found


# ── the measure ──────────────────────────────────────────────────────────────────────────────────────────────


def stall_after(samples):
    stalls = Stalls()
    return [stalls.add(sample) for sample in samples][-1]


@pytest.mark.parametrize(("share", "queued"), [(1 / 512, 511 / 512), (1 / 16, None)])
def test_a_host_that_gets_little_of_a_busy_machine_is_charged_only_its_cpu_time(share, queued):
    stall = stall_after([Sample("a", 1.0, share, queued)] * 513)
    assert (stall.waited, stall.computed) == (0.0, 512 * share)


@pytest.mark.parametrize("queued", [0.0, None])
def test_a_host_that_wakes_to_poll_is_waiting(queued):
    assert stall_after([Sample("a", 1.0, 0.01, queued)] * 11).waited > 5


def test_a_host_is_not_charged_for_the_time_of_another():
    assert stall_after([Sample(host, 0.25, 0.25, 0.0) for host in "abab"]) == Stall()


def test_only_the_site_that_has_blocked_gets_a_shorter_limit():
    limits, stall = Limits(), Stall(paused=1.0)
    limits.add_offence("here")
    assert [limits.is_exceeded(stall, site, 5.0) for site in ("here", "there")] == [True, False]


def test_a_wrong_limit_is_refused(tmp_path, monkeypatch):
    monkeypatch.setenv(watchdog.VARIABLE, "soon")
    with pytest.raises(capstan.UsageError, match="CAPSTAN_BLOCKED_AFTER: 'soon' is no number"):
        run(tmp_path, program("pass"))


# ── the simulator ────────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.slow
@pytest.mark.parametrize("line", BLOCKING)
def test_a_host_that_blocks_is_ended_at_its_line(tmp_path, line):
    result = run(tmp_path, program(line))
    assert result.outcome == "violated"
    assert result.reason.startswith(f"node-1 ended by itself: node.py:10: {BLOCKING[line]}"), result.reason


@pytest.mark.slow
@pytest.mark.parametrize("line", ["queue.Queue().get()", "while True: sorted(range(20_000))"])
def test_it_needs_neither_a_clock_for_threads_nor_the_statistics_of_linux(tmp_path, monkeypatch, line):
    monkeypatch.delattr(time, "pthread_getcpuclockid", raising=False)
    monkeypatch.setattr(os_process, "core_times", lambda pid: None)
    assert f"node.py:10: {BLOCKING[line]}" in run(tmp_path, program(line)).reason


def test_the_others_go_on_and_a_seed_repeats_the_run(tmp_path):
    code = program("queue.Queue().get()") + "    await asyncio.sleep(1)\n    host.decide('alive')\n"
    first, again = run(tmp_path, code), run(tmp_path, code)
    assert first.reason.startswith("node-1 ended by itself: node.py:10: ")
    assert {each.host for each in decided(first, "alive")} >= {"node-0", "node-2"}
    assert first.run.meta.digest == again.run.meta.digest
    eventually(lambda: all(thread.name != "capstan-watchdog" for thread in threading.enumerate()))


@pytest.mark.slow
def test_a_run_in_a_notebook_gets_the_verdict_and_leaves_nothing_in_memory(tmp_path):
    async def cell():
        return run(tmp_path, program("queue.Queue().get()")).reason

    def guards():
        return [weakref.ref(each) for each in gc.get_objects() if type(each) is Guard]

    before = guards()
    assert asyncio.run(cell()).startswith(f"node-1 ended by itself: node.py:10: {WAITS}")
    blocked = [guard for guard in guards() if guard not in before]
    run(tmp_path, program("pass"))  # `sys.modules` has the latest boot
    gc.collect()
    assert blocked
    assert not any(guard() for guard in blocked)


@pytest.mark.parametrize(
    "line",
    [
        "while True: await asyncio.sleep(0)",
        "again = lambda: asyncio.get_running_loop().call_soon(again); again()",
        "asyncio.create_task(run(host))",
    ],
)
def test_hosts_that_keep_time_from_passing_together_are_ended(tmp_path, monkeypatch, line):
    monkeypatch.setenv(watchdog.VARIABLE, "60")
    monkeypatch.setattr(loop, "LIVELOCK", 5000)
    result = run(tmp_path, program(line, "True"))
    assert re.match(rf"node-\d ended by itself: node.py:10: {SPINS}", result.reason), result.reason


@pytest.mark.slow
def test_an_endless_iterator_in_a_builtin_is_ended(tmp_path, monkeypatch):
    monkeypatch.setenv(watchdog.VARIABLE, "60")
    assert f"node.py:10: {SPINS}" in run(tmp_path, program("sum(itertools.count())")).reason


@pytest.mark.slow
@pytest.mark.parametrize("on_main_thread", [True, False])
@pytest.mark.parametrize("line", ["queue.Queue().get()", "swallow(lambda: any(False for _ in iter(int, 1)))"])
def test_a_file_that_blocks_while_it_is_loaded_is_refused(tmp_path, line, on_main_thread):
    def start():
        return run(tmp_path, f"{HELPERS}{line}\nasync def run(host): ...\n")

    with pytest.raises(capstan.UsageError, match=f"^node.py:8: {BLOCKING[line]}"), ThreadPoolExecutor(1) as thread:
        start() if on_main_thread else thread.submit(start).result()


@pytest.mark.slow
def test_a_run_outside_the_main_thread_names_the_line(tmp_path):
    with ThreadPoolExecutor(1) as thread:
        result = thread.submit(run, tmp_path, program("swallow(lambda: any(False for _ in iter(int, 1)))")).result()
        assert result.reason.startswith(f"node-1 ended by itself: node.py:10: {COMPUTES}")
        with pytest.raises(capstan.UsageError, match=r"^node.py:10: this call blocks the host node-1"):
            thread.submit(run, tmp_path, program("queue.Queue().get()")).result()
    eventually(lambda: all(thread.name != "capstan-watchdog" for thread in threading.enumerate()))


@pytest.mark.slow
def test_a_script_with_a_simulated_cluster_gets_the_line_can_be_profiled_and_can_end(tmp_path):
    write(tmp_path, program("await asyncio.sleep(5); queue.Queue().get()"))
    script = """if True:
    import capstan, cProfile, gc
    with capstan.Cluster.simulated(only="hosts", add={"node": {"run": "node.py:run", "count": 2}}) as cluster:
        for call in (lambda: cluster.sleep(10), lambda: cluster.sleep(1)):
            try:
                call()
            except capstan.UsageError as error:
                print(error.place, error.args[0], gc.isenabled())
    cProfile.Profile().runcall(lambda: None)
    """
    done = subprocess.run([sys.executable, "-c", script], cwd=tmp_path, capture_output=True, text=True, timeout=120)
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout == "node.py:10 this call blocks the host node-1 True\n" * 2


@pytest.mark.slow
def test_a_host_that_is_stopped_in_the_debugger_is_not_blocked(tmp_path):
    code = """
    import bdb, sys, threading

    class Pensive(bdb.Bdb):
        def user_line(self, frame):
            threading.Event().wait(1.5)
            self.set_continue()

    async def run(host):
        Pensive().set_trace()
        host.decide("went-on")
    """
    tracer = sys.gettrace()
    result = run(tmp_path, code, add={"node": "node.py"})
    sys.settrace(tracer)
    assert result, result.reason
    assert decided(result, "went-on")


# ── commands ─────────────────────────────────────────────────────────────────────────────────────────────────

ANNOUNCED = "open(f'pid-{os.getpid()}', 'w').close(); queue.Queue().get()"


def started(tmp_path, *options):
    """Returns a command whose host blocks, and the pid of the process in which it does."""
    write(tmp_path, program(ANNOUNCED))
    words = command(tmp_path, "run", scenario(tmp_path), "--world", "sim", *options)
    process = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return process, int(eventually(lambda: next(tmp_path.glob("pid-*"), None)).name.removeprefix("pid-"))


@pytest.mark.proc
def test_ctrl_c_names_the_line(tmp_path, monkeypatch):
    monkeypatch.setenv(watchdog.VARIABLE, "600")
    process, _ = started(tmp_path)
    process.send_signal(signal.SIGINT)
    assert "it was interrupted while node-1 was running node.py:10" in process.communicate(timeout=60)[0]
    assert process.returncode == 130


@pytest.mark.soak
@pytest.mark.proc
def test_a_process_that_was_stopped_for_longer_than_the_limit_goes_on(tmp_path, monkeypatch):
    monkeypatch.setenv(watchdog.VARIABLE, "1.5")
    wait = "threading.Event().wait(0.5)"
    write(tmp_path, program(f"{wait}; os.kill(os.getpid(), {signal.SIGSTOP.value}); {wait}; host.decide('woke')"))
    with subprocess.Popen(command(tmp_path, "run", scenario(tmp_path), "--world", "sim")) as process:
        eventually(lambda: psutil.Process(process.pid).status() == psutil.STATUS_STOPPED)
        threading.Event().wait(2)
        process.send_signal(signal.SIGCONT)
    assert process.returncode == 0


@pytest.mark.proc
def test_no_worker_outlives_a_command_that_is_killed(tmp_path, monkeypatch):
    monkeypatch.setenv(watchdog.VARIABLE, "600")
    process, pid = started(tmp_path, "--seeds", "2", "--jobs", "2")
    workers = psutil.Process(process.pid).children(recursive=True)
    assert pid in [worker.pid for worker in workers]
    process.kill()
    process.communicate()

    def has_ended(worker):
        try:
            return worker.status() == psutil.STATUS_ZOMBIE
        except psutil.NoSuchProcess:
            return True

    eventually(lambda: all(map(has_ended, workers)))


@pytest.mark.proc
@pytest.mark.parametrize(
    "line", ["queue.Queue().get()", pytest.param("while True: sorted(range(20_000))", marks=pytest.mark.soak)]
)
def test_a_run_on_real_processes_waits_for_the_verdict_on_a_host_that_blocks(tmp_path, monkeypatch, line):
    monkeypatch.setenv(watchdog.VARIABLE, "2.5" if BLOCKING[line] == WAITS else "0.25")
    code = program(line, "host.boot == 1")
    result = run(tmp_path, code, world="proc", add={"node": "node.py"}, duration="0.1s", out=tmp_path / "out")
    assert result.reason.startswith(f"node-0 ended by itself: node.py:10: {BLOCKING[line]}"), result.reason


@pytest.mark.proc
def test_a_simulated_cluster_goes_on_answering_also_after_it_has_forked(tmp_path):
    def ask(*words):
        done = subprocess.run(command(tmp_path, *words), capture_output=True, text=True, timeout=120)
        return done.stdout + done.stderr

    write(tmp_path, program("await asyncio.sleep(200); queue.Queue().get()"))
    try:
        ask("up", "--world", "sim", "--only", "hosts", "--add", "node=node.py:run,count=2")
        assert f"node.py:10: {WAITS}" in ask("time", "step", "210s")
        # The time has run since `up`, so this goes back far enough for a busy machine. A checkpoint goes on from here.
        ask("time", "back", "140s")
        assert f"node.py:10: {WAITS}" in ask("time", "step", "140s")
        assert f"node.py:10: {WAITS}" in ask("status")
    finally:
        ask("down")
