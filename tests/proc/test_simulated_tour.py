"""The tour also runs in the simulator, and its expectations can fail there too."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from capstan.cli import tour
from capstan.cli.main import main
from capstan.cli.tour_parts import shop, steps
from capstan.python.handle import AsyncCluster
from tests.mac import imitating

pytestmark = pytest.mark.proc

ROOT = Path(__file__).resolve().parents[2]


def test_the_simulated_tour_works_on_macos_and_names_a_next_step_that_exists(tmp_path):
    command = [sys.executable, str(ROOT / "launch.py"), "tour", "--world", "sim"]
    done = subprocess.run(command, env=imitating(), cwd=tmp_path, capture_output=True, text=True)
    assert done.stderr == ""
    assert done.returncode == 0, done.stdout
    assert "17 of 17 expectations held" in done.stdout
    assert "   When a pod of db hangs, web stays down* (web -> api -> db). " in done.stdout
    assert list(tmp_path.iterdir()) == []
    ending = done.stdout.partition("── Next ──")[2]
    assert "scenarios/shop/k8s" in ending
    assert list((ROOT / "scenarios/shop/k8s").glob("*.yaml"))
    assert "--ui" not in ending


@pytest.mark.soak
def test_a_machine_that_keeps_its_power_fails_the_simulated_tour(monkeypatch, capsys):
    async def nothing(*_):
        pass

    async def harmless(cluster, machine):
        return await cluster.delay("1ms")

    monkeypatch.setattr(steps, "_cap", nothing)
    monkeypatch.setattr(steps, "_daemonset", nothing)
    monkeypatch.setattr(shop, "try_shop", lambda report: None)
    monkeypatch.setattr(AsyncCluster, "poweroff", harmless)
    assert main(["tour", "--world", "sim", "-o", "json"]) == 1
    data = json.loads(capsys.readouterr().out)
    assert (data["world"], data["failed"]) == ("sim", ["every step of the failover was seen"])
    assert all(data["deployment"]["answers"].values())


@pytest.mark.fast
def test_a_simulated_cluster_cannot_be_kept(capsys):
    assert main(["tour", "--world", "sim", "--keep"]) == 2
    assert "leave out --keep or --world sim" in capsys.readouterr().err


@pytest.mark.fast
def test_the_next_step_begins_with_the_environment_if_capstan_is_not_on_the_path(tmp_path, monkeypatch):
    (tmp_path / ".venv/bin").mkdir(parents=True)
    (tmp_path / ".venv/bin/activate").touch()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "prefix", str(tmp_path / ".venv"))
    monkeypatch.setattr(tour, "program", lambda: str(tmp_path / ".venv/bin/capstan"))
    assert tour._next_steps().index(". .venv/bin/activate\n") < tour._next_steps().index(" capstan survive ")
    monkeypatch.setattr(tour, "program", lambda: "capstan")
    assert "activate" not in tour._next_steps()
