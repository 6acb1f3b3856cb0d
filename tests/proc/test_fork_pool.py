"""The pool that forks: each beginning is made once, and no process is left, however a task or the pool ends."""

import os
import signal
import subprocess
import sys
import time
from contextlib import closing
from pathlib import Path

import pytest

from capstan.campaign.fork_pool import ForkPool
from capstan.campaign.job import Task
from capstan.campaign.worker_process import ROOT

pytestmark = pytest.mark.proc
JOB = "tests.capstan.campaign.forked_job:stages"


@pytest.fixture
def pool():
    with closing(ForkPool(JOB, 2)) as opened:
        yield opened


def task(path, folder=""):
    *checkpoints, name = path.split("/")
    return Task(0, variant={"checkpoints": checkpoints, "name": name, "folder": str(folder)})


def until(holds, step=lambda: time.sleep(0.02)):
    end = time.monotonic() + 120
    while not holds():
        assert time.monotonic() < end
        step()


def ends(pool, *paths, more=0):
    events = []
    pool.put(map(task, paths))
    until(lambda: len(events) == len(paths) + more, lambda: events.extend(pool.take(0.05)))
    return {event.task.variant["name"]: event for event in events}


def hanging(folder, *step):
    """Returns the pids from the root to the process that hangs."""
    until(lambda: os.listdir(folder), *step)
    return list(map(int, os.listdir(folder)[0].split("-")))


def runs(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def test_each_beginning_is_made_once_and_kept_until_another_is_needed(pool):
    found = ends(pool, "a/1", "a/b/2", "a/b/3", "a/c/4") | ends(pool, "a/5")
    made = {name: event.result.states for name, event in found.items()}
    assert all(event.result.reason == name for name, event in found.items())
    assert len({each[:2] for each in made.values()}) == 1
    assert made["2"][2] == made["3"][2] != made["4"][2]
    other = ends(pool, "z/6")["6"].result.states
    assert {pid for each in (other, *made.values()) for pid in each if runs(pid)} == set(other[:2])
    pool.close()
    assert not any(map(runs, other))


def test_a_process_that_dies_loses_only_the_tasks_that_depend_on_it(pool):
    found = ends(pool, "a/die", "a/die/1", "a/die/2", "a/refuse", "a/3")
    assert {found[name].why for name in ("die", "1", "2")} == {"was ended by signal 9"}
    assert (found["refuse"].result.reason, found["3"].result.outcome) == ("it is refused", "holds")


@pytest.mark.parametrize("killed", [0, 1], ids=["the root", "a checkpoint"])
def test_a_killed_checkpoint_takes_its_children_along_and_is_made_anew(pool, tmp_path, killed):
    pool.put([task("a/hang", tmp_path)])
    pids = hanging(tmp_path, lambda: pool.take(0.05))
    os.kill(pids[killed], signal.SIGKILL)
    assert "from which it was forked" in ends(pool, more=1)["hang"].why
    until(lambda: not any(map(runs, pids[killed:])))
    assert ends(pool, "a/1")["1"].result.outcome == "holds"


def test_a_task_that_hangs_is_ended(pool, tmp_path, monkeypatch):
    pool.put([task("a/hang", tmp_path)])
    pids = hanging(tmp_path, lambda: pool.take(0.05))
    monkeypatch.setattr(pool, "_timeout", 0)
    assert "was at it for more than" in ends(pool, more=1)["hang"].why
    assert list(map(runs, pids)) == [True, True, False]


OWNER = f"""
import contextlib, signal, sys
from capstan.campaign.fork_pool import ForkPool, Task
signal.signal(signal.SIGINT, signal.default_int_handler)
with contextlib.closing(ForkPool({JOB!r}, 1)) as pool:
    pool.put([Task(0, variant=dict(checkpoints=["a"], name="hang", folder=sys.argv[1]))])
    while True:
        pool.take(0.05)
"""


@pytest.mark.parametrize("end", [signal.SIGINT, signal.SIGKILL])
def test_nothing_outlives_the_program_that_has_the_pool(tmp_path, end):
    with subprocess.Popen([sys.executable, "-c", OWNER, tmp_path], cwd=ROOT, stderr=subprocess.DEVNULL) as owner:
        try:
            pids = hanging(tmp_path)
        finally:
            owner.send_signal(end)
    until(lambda: not any(map(runs, pids)))
