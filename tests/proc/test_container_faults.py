"""Faults on real containers, as their programs feel them."""

import json
import os
import signal
import socket
import time
from contextlib import suppress
from pathlib import Path

import pytest
import yaml

import capstan
from capstan.checkers.validity.grounds import Grounds
from cluster.api.service_account import SERVICE_ACCOUNT
from cluster.base.errors import StatusError
from cluster.proc.network.ports import local_port
from tests.nodes.container_model import applications as table
from tests.proc.harness import PATIENCE, running, until

pytestmark = pytest.mark.proc
needs_tracing = pytest.mark.skipif(os.uname().machine != "x86_64", reason="system calls are followed on x86_64 only")

LOOP = """
while sleep 0.05; do
  if said=$( (echo x > data/f) 2>&1 && /bin/echo x 2>&1 > data/f && echo x > other/f); then said=written; fi
  echo "$(date +%s) $said"
done
"""
THREADS = """
import ctypes, struct, threading, time
libc, semaphore = ctypes.CDLL(None), ctypes.create_string_buffer(64)
libc.sem_init(semaphore, 0, 0)
def tick():
    while True:
        libc.sem_timedwait(semaphore, struct.pack("qq", *divmod(time.time_ns() + 50_000_000, 10**9)))
        print(int(time.time()), "ticked", flush=True)
threading.Thread(target=tick).start()
"""
SYNCS = """
import ctypes, mmap, os, time
file = os.open("data/f", os.O_RDWR | os.O_CREAT | os.O_DSYNC)
os.ftruncate(file, 4096)
mapped, plain = mmap.mmap(file, 4096), os.open("data/f", os.O_RDWR)
def outcome(call):
    try:
        call()
    except OSError:
        return "failed"
    return "worked"
while not time.sleep(0.05):
    print(*map(outcome, (lambda: os.write(plain, b"x"), lambda: os.write(file, b"x"), mapped.flush)), flush=True)
    if os.path.exists("data/aio"):
        ctypes.CDLL(None).syscall(209, 0, 0, 0)  # io_submit
"""
DAY = 86400


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    with running(tmp_path_factory.mktemp("faults")) as shell:
        yield shell


@pytest.fixture(scope="module")
def cluster(shell):
    with capstan.Cluster.connect(directory=shell.folder) as cluster:
        yield cluster


class App:
    """A pod whose container `app` prints the time and a word, twenty times a second."""

    def __init__(self, shell, cluster, name, command=("sh", "-c", LOOP), **more):
        self.shell, self.cluster, self.name, self.target = shell, cluster, name, f"pod:{name}"
        mounts = [{"name": volume, "mountPath": f"/{volume}"} for volume in ("data", "other")]
        app = {"name": "app", "image": "busybox", "command": list(command), "volumeMounts": mounts, **more}
        spec = {
            "containers": [app, {"name": "side", "image": "busybox", "command": ["sleep", "3600"]}],
            "volumes": [{"name": mount["name"], "emptyDir": {}} for mount in mounts],
            "terminationGracePeriodSeconds": 0,
        }
        cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})
        cluster.wait(f"pod {name} is Ready", PATIENCE)
        until(self.lines)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.cluster.delete("pod", self.name)

    def lines(self):
        return self.shell.attempt("logs", self.name, "-c", "app").out.splitlines()

    def says(self, text):
        until(lambda: text in "".join(self.lines()[-1:]), lambda: self.lines()[-3:])

    def is_ahead_by(self, days):
        def ahead():
            return [round((int(line.split()[0]) - time.time()) / DAY) for line in self.lines()[-3:]]

        until(lambda: ahead() == [days] * 3, ahead)

    def status(self, container="app"):
        statuses = self.cluster.get("pod", self.name)["status"]["containerStatuses"]
        return next(status for status in statuses if status["name"] == container)


def in_force(shell):
    return shell.control("status")["rules"]


def test_a_pause_stops_the_program_and_its_children(shell, cluster):
    with App(shell, cluster, "paused", ("sh", "-c", f"sh -c '{LOOP}' & wait")) as app:
        assert "container app of default/paused paused" in shell.run("pause", app.target, "-c", "app")
        time.sleep(0.1)
        before = app.lines()
        time.sleep(0.3)
        assert app.lines() == before
        assert "paused container" in shell.attempt("exec", app.name, "-c", "app", "--", "true").text
        shell.run("resume", app.target)
        until(lambda: len(app.lines()) > len(before))
        assert "was not paused" in shell.run("resume", app.target, status=1)


def test_a_killed_container_stays_down_until_heal(shell, cluster):
    with App(shell, cluster, "killed") as app:
        shell.run("kill", app.target, "-c", "app")
        until(lambda: app.status()["state"].get("waiting", {}).get("reason") == "KeptDown", app.status)
        assert app.status()["lastState"]["terminated"]["exitCode"] == 137
        assert "running" in app.status("side")["state"]
        assert " kill default/killed app until healed 1 container " in " ".join(shell.run("faults").split())
        shell.run("heal")
        assert in_force(shell) == []


@needs_tracing
def test_the_clock_is_wrong_for_new_programs_and_after_a_restart(shell, cluster):
    with App(shell, cluster, "clock") as app:
        with cluster.fault("clockJump", app.target, by="-48h") as fault:
            app.is_ahead_by(-2)
            assert fault.hits >= 3
            assert (
                round((int(shell.run("exec", app.name, "-c", "side", "--", "date", "+%s")) - time.time()) / DAY) == -2
            )
            cluster.strike({"restart": app.target})
            until(lambda: app.status()["restartCount"] and app.status()["ready"])
            app.is_ahead_by(-2)
            assert app.status()["restartCount"] == 1
        app.is_ahead_by(0)


@needs_tracing
def test_a_thread_that_waits_for_a_wrong_time_wakes_when_it_should(shell, cluster):
    with (
        App(shell, cluster, "threads", ("python3", "-c", THREADS)) as app,
        cluster.fault("clockJump", app.target, by="24h"),
    ):
        app.is_ahead_by(1)
        with cluster.pause(app.target):
            pass
        count = len(app.lines())
        until(lambda: len(app.lines()) > count + 3)


@needs_tracing
def test_a_traced_program_can_change_its_user(shell, cluster):
    script = "setpriv --reuid 7 --regid 7 --clear-groups sh -c 'while sleep 0.05; do echo $(date +%s) $(id -u); done'"
    command = ("sh", "-c", f"while [ ! -e data/go ]; do echo 0 waits; sleep 0.05; done; {script}")
    with App(shell, cluster, "user", command) as app, cluster.fault("clockJump", app.target, by="24h"):
        if cluster.spec.runtime != "container":
            pytest.skip("only the runtime container has users")
        shell.run("exec", app.name, "-c", "app", "--", "touch", "data/go")
        app.says(" 7")
        app.is_ahead_by(1)


@needs_tracing
def test_a_volume_fails_and_is_slow(shell, cluster):
    with App(shell, cluster, "disk") as app:
        with cluster.fault("disk", app.target, way="full", volume="/data"):
            app.says("error")
        app.says("written")
        with cluster.fault("disk", app.target, way="error", calls="open", errno=13, files="/data/f"):
            app.says("Permission denied")
        with shell.start("strike", f"{{disk: '{app.target}', way: error, for: 1h}}") as strike:
            app.says("Input/output error")
            shell.run("exec", app.name, "-c", "app", "--", "cat", f"{SERVICE_ACCOUNT}/namespace")
            shell.shows("disk error: EIO on all calls in all volumes", "faults")
            shell.run("heal")
            assert "s before its end" in strike.wait().text
        refused = shell.attempt("strike", f"{{disk: '{app.target}', way: full, volume: /none, for: 1s}}")
        assert refused.text.count("there is no volume") == 1
        with cluster.fault("disk", app.target, way="slow", by="1h", volume="/other") as fault:
            until(lambda: fault.hits)
            before = app.lines()
            time.sleep(0.2)
            assert app.lines() == before
        until(lambda: len(app.lines()) > len(before))
        with cluster.fault("disk", app.target, way="permissions", mode="0421", volume="data") as fault:
            modes = shell.run("exec", app.name, "-c", "app", "--", "stat", "-c", "%a %F", "data", "other").splitlines()
            assert [mode == "421 directory" for mode in modes] == [True, False]
            assert fault.hits
        [fault] = cluster.strike({"disk": app.target, "way": "sync-error"}, "200ms")
        assert fault.proof == "nothing to hit"


@needs_tracing
def test_a_sync_error_meets_o_dsync_and_msync_and_admits_aio(shell, cluster):
    with (
        App(shell, cluster, "syncs", ("python3", "-c", SYNCS)) as app,
        cluster.fault("disk", app.target, way="sync-error"),
    ):
        app.says("worked failed failed")
        shell.run("exec", app.name, "-c", "app", "--", "touch", "data/aio")
        assert "Linux AIO" in shell.shows("out of reach", "faults")


@needs_tracing
def test_the_end_of_the_runner_or_of_the_tracer_leaves_no_fault(shell, cluster):
    selector = {"mode": "all", "selector": {"pods": {"default": ["mesh"]}}, "containerNames": ["app"]}
    spec = {**selector, "timeOffset": "24h", "duration": "1h"}
    chaos = {"apiVersion": "chaos-mesh.org/v1alpha1", "kind": "TimeChaos", "spec": spec}
    shell.run(
        "scenario",
        "convert",
        shell.file("time.json", json.dumps(chaos)),
        "--to-format",
        "capstan",
        "--out",
        "time.yaml",
    )
    converted = yaml.safe_load((shell.folder / "time.yaml").read_text())
    converted["cluster"] |= {"masters": 1, "workers": 1}
    text = yaml.safe_dump(converted)
    with App(shell, cluster, "mesh") as app:
        with shell.start("run", shell.file("time.yaml", text), "--cluster", "dev", "--no-report") as runner:
            until(lambda: in_force(shell) or (runner.poll() is not None and pytest.fail(runner.wait().text)))
            app.is_ahead_by(1)
        app.is_ahead_by(0)
        with cluster.fault("clockJump", app.target, by="24h", containers="app"):
            app.is_ahead_by(1)
            server = shell.control("ping")["fork_server"]
            children = Path(f"/proc/{server}/task/{server}/children").read_text().split()
            [tracer] = [pid for pid in children if Path(f"/proc/{pid}/comm").read_text() == "tracer\n"]
            os.kill(int(tracer), signal.SIGKILL)
            assert "its tracer has ended" in shell.shows("out of reach", "faults")
        app.is_ahead_by(0)


def test_stress_above_the_limit_gets_the_container_oomkilled(shell, cluster):
    with App(shell, cluster, "limited", resources={"limits": {"memory": "64Mi"}}) as app:
        with cluster.fault("stress", app.target, memory="256Mi") as fault:
            ended = until(lambda: app.status()["lastState"].get("terminated"))
            assert (ended["reason"], ended["exitCode"]) == ("OOMKilled", 137)
            assert fault.hits
        assert app.status("side")["restartCount"] == 0


def test_stress_does_not_get_the_allowance_of_a_built_in_server(cluster):
    server = {"name": "web", "image": "nginx", "resources": {"limits": {"memory": "16Mi"}}}
    spec = {"containers": [server], "terminationGracePeriodSeconds": 0}
    cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "small"}, "spec": spec})
    cluster.wait("pod small is Ready", PATIENCE)
    with cluster.fault("stress", "pod:small", memory="32Mi"):
        ended = until(lambda: cluster.get("pod", "small")["status"]["containerStatuses"][0]["lastState"])
    cluster.delete("pod", "small")
    assert ended["terminated"]["reason"] == "OOMKilled"


def test_stress_counts_as_the_containers_usage(shell, cluster):
    def mebibytes():
        rows = [row.split() for row in shell.attempt("top", "pods").out.splitlines() if row.startswith("stressed")]
        return int(rows[0][2].removesuffix("Mi")) if rows else 0

    with App(shell, cluster, "stressed") as app:
        with cluster.fault("stress", app.target, cpu=0.1, memory="100Mi") as fault:
            until(lambda: fault.hits == 2 and mebibytes() >= 100)
        until(lambda: 0 < mebibytes() < 100)


def test_small_applications_have_the_verdicts_that_the_simulator_is_held_to(shell, cluster, monkeypatch):
    """tests/nodes/container_model/test_applications.py demands these verdicts of the simulator, or unknown."""
    monkeypatch.chdir(shell.folder)  # a scenario looks for images there, and the checkout's `.capstan` may be root's
    real, absent = table.FOLLOWED | table.GUESSED, table.PLACEHOLDER
    try:
        result = cluster.run(table.scenario(real, PATIENCE))
        assert table.answers(Grounds(result.run).run, real) == table.right_answers(real)
        result = cluster.run(table.scenario(absent, PATIENCE))
        assert result.outcome == "unknown"
        assert "a placeholder ran for the absent image example.test/shop:1.4" in result.reason
    finally:
        for name, application in (real | absent).items():
            with suppress(StatusError):
                cluster.delete(table.manifest(name, application)["kind"], name)


def test_an_idle_container_is_ready_and_runs_no_server(shell, cluster):
    spec = {"containers": [{"name": "web", "image": "nginx"}]}
    cluster.apply(
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "hollow", "labels": {"a": "h"}}, "spec": spec}
    )
    cluster.wait("pod hollow is Ready", PATIENCE)

    def serves():
        with socket.socket() as sock:
            return sock.connect_ex((cluster.get("pod", "hollow")["status"]["podIP"], local_port(80))) == 0

    until(serves)
    with cluster.fault("idle", "pod:hollow") as fault:
        cluster.wait("pods a=h restarts = 1", PATIENCE)
        cluster.wait("pod hollow is Ready", PATIENCE)
        assert not serves()
        assert "idle" in shell.run("faults")
        assert fault.hits == 1
    cluster.wait("pods a=h restarts = 2", PATIENCE)
    until(serves)
    last = cluster.get("pod", "hollow")["status"]["containerStatuses"][0]["lastState"]
    assert last["terminated"]["exitCode"] == 0, "the idle program has to end on SIGTERM"
    cluster.delete("pod", "hollow")


def test_a_brief_stress_hits(shell, cluster):
    with App(shell, cluster, "brief") as app:
        assert "under memory pressure" in shell.run(
            "strike", f"{{stress: '{app.target}', memory: 4Gi}}", "--for", "400ms"
        )
        with cluster.fault("stress", app.target, cpu=0.1) as fault:
            assert until(lambda: fault.hits) == 1
