"""`survive` as a team keeps it: a first file of settings, an earlier answer, and runs that are not made again."""

import json
from pathlib import Path

import pytest
import yaml

from capstan.cli.main import main
from capstan.survival.trials.cache import Cache
from tests.capstan.survival.applications import deployment, service

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def survive(out, *options, replicas=1, first_line=""):
    objects = deployment(replicas=replicas), service()
    Path("app.yaml").write_text(first_line + yaml.safe_dump_all(objects))
    words = ["survive", "app.yaml", "--world", "sim", "--faults", "delete", "--jobs", "1", "--start-time", "20s"]
    status = main([*words, "--out", out, *options])
    return status, json.loads(Path(out, "survive.json").read_text())


@pytest.mark.fast
def test_a_known_outage_passes_when_its_lines_move_and_nothing_is_simulated_again(monkeypatch, capsys):
    status, first = survive("first", "--init")
    assert (status, first["findings"][0]["id"]) == (1, "one-replica/web")
    assert yaml.safe_load(Path("survive.yaml").read_text())["survive"] == 1
    capsys.readouterr()
    monkeypatch.setattr(Cache, "add_result", lambda *_: pytest.fail("a run was made again"))
    status, second = survive("second", "--baseline", "first/survive.json", first_line="# moved\n")
    assert (status, second["table"]) == (0, first["table"])
    assert second["findings"][0]["place"] != first["findings"][0]["place"]
    assert capsys.readouterr().out.startswith("PASSES  Tried 1 of 1 workload. Nothing is new or worse, compared with")


@pytest.mark.soak
def test_a_changed_workload_is_simulated_again_and_its_new_outage_fails(capsys):
    assert survive("first", replicas=2)[0] == 0
    capsys.readouterr()
    assert survive("second", "--baseline", "first/survive.json")[0] == 1
    assert "\n1. New flaw: Deployment web has one replica." in capsys.readouterr().out


def test_a_second_replica_enters_the_diff_only_on_request_and_the_first_settings_keep_that(capsys):
    assert survive("plain")[1]["diff"] is None
    assert "one-replica/web" in survive("asked", "--second-replica", "web", "--init")[1]["diff"]["included"]
    assert "one-replica/web" in survive("stated")[1]["diff"]["included"]
    assert main(["survive", "app.yaml", "--second-replica", "wbe"]) == 2
    assert "--second-replica: there is no workload wbe" in capsys.readouterr().err
