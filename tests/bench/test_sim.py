"""The benchmark of the sim runs through, small, and what it prints makes sense. Says nothing about speed."""

import subprocess  # noqa: TID251  # a fresh interpreter shows what a run imports
import sys

import pytest

import bench.sim
import bench.sim_memory
from bench._harness import checkouts, default_cluster
from bench.rows import Options

pytestmark = pytest.mark.slow


def test_what_happens_in_a_run_of_the_store() -> None:
    size = bench.sim.store_run(3)
    assert size.problems == 0
    assert size.acknowledged > 50
    assert size.messages > 500
    assert size.cpu > 0


def test_the_whole_cluster_is_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bench.sim, "VIRTUAL", 5.0)
    real, cpu, messages = bench.sim.whole_cluster(1)
    assert min(real, cpu) > 0
    assert messages > 10


@pytest.mark.proc
def test_the_default_cluster_comes_first_and_is_judged_beside_a_peer(monkeypatch):
    monkeypatch.setattr(default_cluster, "IDLE_SECONDS", 1.0)
    monkeypatch.setattr(default_cluster, "FAULT_SECONDS", 1.0)
    monkeypatch.setenv(checkouts.PEER, str(checkouts.LAUNCH.parent))
    monkeypatch.setattr(bench.sim, "VIRTUAL", 1.0)
    speed, cpu, start, *_ = bench.sim.run(Options(rounds=1, only=("cluster", "default")))
    assert speed.value == pytest.approx(3 / cpu.value)
    assert (cpu.bar, start.bar) == ("<= 0.333 x peer", "<= 0.5 x peer")
    assert min(cpu.peer, start.peer) > 0


@pytest.mark.soak
@pytest.mark.proc
def test_a_run_of_a_hunt_is_measured(monkeypatch):
    monkeypatch.setattr(default_cluster, "HUNT_RUNS", 1)
    (row,) = bench.sim.run(Options(rounds=1, only=("hunt",)))
    assert row.value > 0
    assert row.bar == "<= 0.4 x peer, not judged"


@pytest.mark.soak
@pytest.mark.proc
def test_failing_seeds_repeat_and_rows_say_so(monkeypatch: pytest.MonkeyPatch) -> None:
    assert bench.sim.replays(3, 4, 2) == (3, 3)
    monkeypatch.setattr(bench.sim, "RUNS", 2)
    monkeypatch.setattr(bench.sim, "FAILING", 1)
    monkeypatch.setattr(bench.sim, "REPLAYS", 2)
    rows = {row.what: row for row in bench.sim.run(Options(rounds=1, only=("runs", "replays")))}
    assert rows["store runs, per core"].bar == ">= 60"
    assert rows["problems found in them"].value == 0
    assert rows["failing seeds of 1 whose 2 replays have one digest"].value == 1


@pytest.mark.soak
@pytest.mark.proc
def test_the_memory_of_a_whole_command_is_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bench.sim, "LONG", 10)
    monkeypatch.setattr(bench.sim_memory, "ROUND", 10)
    (row,) = bench.sim.run(Options(rounds=1, only=("memory",)))
    assert row.what == "memory of a simulated run of 10 s"
    assert 30 < row.value < 150


@pytest.mark.proc
def test_a_simulated_run_does_not_load_the_libraries_of_https(tmp_path):
    code = """
import sys
from capstan.cli.main import main
assert main(["run", "short.yaml", "--world", "sim"]) == 0
assert not {"aiohttp", "cryptography", "h2", "jwt"} & set(sys.modules)
"""
    cluster = "{profile: fast, masters: 1, objects: [deployment-nginx.yaml]}"
    (tmp_path / "short.yaml").write_text(f"{{capstan: 1, cluster: {cluster}, duration: 1s, checks: [bound-once]}}")
    subprocess.run([sys.executable, "-c", code], cwd=tmp_path, check=True)
