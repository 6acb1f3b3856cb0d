"""Stories on real processes: many faults on a whole cluster, and runs that are ended in the middle, by whatever."""

import signal
from pathlib import Path

import pytest

from capstan.execution.recording import run_directory
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import call_blocking
from cluster.supervisor.os_process import is_alive
from tests.proc.harness import Command, Shell, running, until

pytestmark = pytest.mark.proc


MANY = """
capstan: 1
name: many
title: Many faults on real processes
cluster: {profile: fast, masters: 3, workers: 2, objects: [deployment-nginx.yaml]}
workload:
- {type: register, rate: 10}
- {type: objects, name: things, rate: 10}
steadyState: [all nodes are Ready, store has a leader]
timeline:
- partition: {shape: minority-with-leader}
  when: store has a leader
  for: 1s
- loss: {probability: 20%, kinds: ["raft.*"]}
  for: 1s
- delay: {by: 5ms, jitter: 2ms, distribution: normal, correlation: 30%}
  for: 1s
- wait: 1500ms
- await: store has a leader
  within: 2m
- disk: {targets: [leader:store], way: slow, by: 5ms}
  name: slow
- await: store is writable
  within: 2m
- pause: leader:store
  when: store has a leader
  for: 500ms
- kill: kubelet-1
  name: dead
- await: kubelet-1 is down
- heal: dead
# Only the holder renews, but the pause may give the lease to another scheduler at any moment.
- killAfter: {targets: kind:scheduler, kinds: [lease.renew], n: 2, restart: 0}
- await: lease kube-scheduler changed hands
  within: 2m
- heal: slow
- api: {way: error, probability: 20%}
  name: errors
- await: operations of things failing >= 1
  within: 2m
- clockJump: {targets: [master-0], by: 3s}
  for: 1s
- clockDrift: {targets: [master-1], rate: 1.2}
  for: 1s
- await: store has a leader
  within: 2m
- moveLeader: {}
- grow: 1
  blocking: true
- heal: errors
- restart: {targets: [store-2], disk: wipe}
- wait: 500ms
# The others refuse a member that has lost its disk, so the run would wait 20 s for equal replicas.
- await: store is writable
  within: 2m
- replaceMember: store-2
  blocking: true
settle: 500ms
checks:
- linearizable: {keys: [register-0, register-1]}
- one-leader-per-term
"""

LONG = """
capstan: 1
name: long
title: One that is interrupted
cluster: {profile: fast, only: store, masters: 3}
workload: [{type: register}]
steadyState: [store has a leader]
timeline:
- pause: store-0
- kill: store-1
- loss: 30%
- clockJump: {targets: [master-2], by: -4s}
- say: now
- wait: 10m
checks: [one-leader-per-term]
"""


SHORT = """
capstan: 1
name: short
title: One that ends
cluster: {profile: fast, masters: 3, workers: 1}
workload: [{type: register}, {type: objects, name: things, rate: 20}]
steadyState: [store has a leader]
timeline:
- kill: leader:store
  when: store has a leader
  for: 1s
- wait: 2s
settle: 500ms
checks: [linearizable, one-leader-per-term]
"""


CRASHES = """
capstan: 1
cluster:
  profile: fast
  objects:
  - apiVersion: v1
    kind: Pod
    metadata: {name: broken, labels: {app: broken}}
    spec: {containers: [{name: c, image: busybox, command: [sh, -c, "printf 'no \\\\033[31mluck'; exit 3"]}]}
standIns: [busybox]
timeline:
- await: pods app=broken restarts >= 1
- {await: pods app=broken = 2, within: 100ms}
duration: 100ms
settle: 100ms
checks: [bound-once]
"""


def start_long(shell: Shell, *words: str) -> Command:
    """A run of long.yaml that has come to its long wait."""
    command = shell.start("run", "long.yaml", "--out", "out", *words)
    assert any(line.rstrip().endswith("now") for line in command.stdout), command.wait()
    return command


def alive_in(directory: Path) -> list[int]:
    """Processes whose tree is in that folder."""
    control = Layout.of(directory).control
    if not control.exists():
        return []
    status = call_blocking(control, "status")
    return [int(status["pid"]), *(int(h["pid"]) for h in status["hosts"].values() if h["pid"])]


@pytest.mark.soak
def test_many_faults_take_effect_and_are_healed(tmp_path: Path) -> None:
    (tmp_path / "many.yaml").write_text(MANY)
    text = Shell(tmp_path).run("run", "many.yaml", "--world", "proc", "--out", "out")
    run, verdict = run_directory.load(tmp_path / "out")
    assert verdict is not None
    assert verdict.outcome == "holds"
    assert run.meta.complete
    assert {s.name: s.error for s in run.strikes if s.error} == {}
    assert {s.name: s.proof for s in run.strikes if s.proof != "confirmed"} == {}
    assert all(m.outcome == "ok" for m in run.moments if m.outcome), text
    assert [r for r in run.records if r[4] == "write" and r[5]["message"][0].startswith("things")]
    assert [r for r in run.records if r[4] == "log"]
    assert {e.kind for e in run.events} >= {"Node", "Pod", "Lease", "ConfigMap"}
    assert (tmp_path / "out" / run_directory.REPORT).exists()
    assert (tmp_path / "out" / "log" / "store-0.log").exists()
    assert not (tmp_path / "out" / "cluster").exists()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_run_that_is_interrupted_is_healed_and_ends_its_cluster(tmp_path: Path, number: signal.Signals) -> None:
    (tmp_path / "long.yaml").write_text(LONG)
    started = start_long(Shell(tmp_path), "--world", "proc")
    pids = alive_in(tmp_path / "out" / "cluster")
    assert len(pids) == 3  # the supervisor, and the two members that live
    started.send_signal(number)
    text = started.end(130)
    assert "it was interrupted" in text
    run, verdict = run_directory.load(tmp_path / "out")
    assert not run.meta.complete
    assert verdict is not None
    assert verdict.outcome == "unknown"
    assert all(s.until is not None for s in run.strikes)
    assert [r for r in run.records if r[4] == "resume" and r[2] == "store-0"]
    until(lambda: not any(map(is_alive, pids)), "processes of the cluster are left")
    assert not (tmp_path / "out" / "cluster").exists()


def test_when_the_runner_itself_is_killed_its_cluster_ends_too(tmp_path: Path) -> None:
    (tmp_path / "long.yaml").write_text(LONG)
    started = start_long(Shell(tmp_path), "--world", "proc")
    pids = alive_in(tmp_path / "out" / "cluster")
    started.close()
    until(lambda: not any(map(is_alive, pids)), "processes of the cluster are left")
    run, verdict = run_directory.load(tmp_path / "out")
    assert verdict is None
    assert not run.meta.complete


@pytest.mark.soak
def test_on_a_cluster_that_is_up_it_heals_even_when_it_is_killed(tmp_path: Path) -> None:
    (tmp_path / "long.yaml").write_text(LONG.replace("only: store, ", "workers: 1, "))
    with running(tmp_path, "--masters", "3", name="mine") as shell:
        started = start_long(Shell(tmp_path), "--cluster", "mine")
        assert shell.control("hosts")["store-1"]["state"] == "dead"
        started.close()

        def healed() -> bool:
            status = shell.control("status")
            clocks = all(skew[:2] == [0.0, 1.0] for skew in status["skews"].values())
            alive = all(host["state"] == "running" for host in status["hosts"].values())
            return alive and clocks and not status["rules"]

        until(healed, "it is not healed")
        (tmp_path / "short.yaml").write_text(SHORT)
        for out in ("first", "second"):  # nothing of the first is met by the second
            Shell(tmp_path).run("run", "short.yaml", "--cluster", "mine", "--out", out)
        shell.run("pause", "scheduler-2")
        said = Shell(tmp_path).run("run", "short.yaml", "--cluster", "mine", "--no-report")
        assert "scheduler-2 was paused before the run" in said
        shell.run("heal", "--all")
        left = Shell(tmp_path).run("get", "configmaps", "--cluster", "mine", "-l", "experiments=objects")
        assert "things" not in left
        (tmp_path / "crashes.yaml").write_text(CRASHES)
        said = Shell(tmp_path).run(
            "run", "crashes.yaml", "--cluster", "mine", "--out", "crashes", "--no-report", status=1
        )
        assert "container c exited with status 3" in said
        assert r"    | no \x1b[31mluck" in said
        assert any("mluck" in log.read_text() for log in tmp_path.glob("crashes/log/pods/default/broken/c*.log"))
        (tmp_path / "grow.yaml").write_text(LONG.replace("- pause: store-0", "- grow: 1"))
        refused = Shell(tmp_path).run("run", "grow.yaml", "--cluster", "mine", "--out", "other", status=2)
        assert "run it in a new cluster" in refused


def test_errors_of_run_name_the_place_and_the_remedy(tmp_path: Path) -> None:
    (tmp_path / "http.yaml").write_text(LONG.replace("only: store", "pack: 2").replace("type: register", "type: http"))
    error = Shell(tmp_path).attempt("run", "http.yaml", "--out", "out").error
    assert "http.yaml:6" in error
    assert "`pack: 0`" in error
    (tmp_path / "long.yaml").write_text(LONG)
    Shell(tmp_path).run("run", "long.yaml", "--world", "moon", status=2)
    Shell(tmp_path).run("run", "nowhere.yaml", status=2)
    Shell(tmp_path).run("replay", "nowhere", status=2)
