"""`bench survive` runs through with one fault, on the shop of the tutorial. Nothing says how fast."""

import json
import sys

import pytest

import bench.survive
from bench._harness import checkouts, differing_services, process_tree, survive_cpu
from bench._harness.table import PARTS
from bench._harness.tutorial import MANIFESTS
from bench.rows import bars
from capstan.cli.main import main
from capstan.survival.application.model import Application
from capstan.survival.sources.reading import Sources
from cluster.proc.sandbox import support
from tests.capstan.survival.applications import application


def measured(monkeypatch, capsys, only):
    monkeypatch.setattr(bench.survive, "FAULTS", ("kill",))
    monkeypatch.setattr(bench.survive, "COPIES", 2)
    assert main(["bench", "survive", "--only", only, "-o", "json"]) in (0, 1)
    said = capsys.readouterr()
    assert said.out, said.err
    return json.loads(said.out)


@pytest.mark.soak
@pytest.mark.proc
def test_the_shop_and_its_copies_in_the_simulator(monkeypatch, capsys):
    first, one, copies, ratio, again = measured(monkeypatch, capsys, "sim,copies")
    assert (one["detail"][:12], copies["detail"][:12], one["bar"]) == ("Services: 3,", "Services: 6,", "<= 20")
    assert ratio["value"] == pytest.approx(copies["value"] / one["value"])
    assert ratio["what"].replace("2", "10") in bars()["survive"]
    assert (first["bar"], again["bar"]) == ("<= 1", "<= 0.2")


def test_the_shipped_shop_is_an_application_and_each_bar_is_in_the_table(tmp_path):
    copies = bench.survive._write_copies(MANIFESTS, tmp_path)
    services = Application(Sources([str(copies)]).read()).services.values()
    assert [len(each.workloads) for each in services] == [1] * 30
    assert {figure.row for name in ("survive", "survive-cpu") for figure in PARTS[name].figures} == set(
        bars()["survive"]
    )


@pytest.mark.soak
@pytest.mark.proc
def test_the_shop_on_real_containers(monkeypatch, capsys):
    if why := support.unavailable():
        pytest.skip(why)
    whole, first = measured(monkeypatch, capsys, "containers")
    assert 0 < first["value"] < whole["value"]
    assert (whole["bar"], first["bar"]) == ("<= 150", "<= 30")


def test_the_drawn_services_are_valid_and_differ():
    objects = differing_services.application(30)
    assert differing_services.application(100)[: len(objects)] == objects != differing_services.application(30, seed=1)
    drawn = application(*objects)
    assert [len(each.workloads) for each in drawn.services.values()] == [1] * 30
    assert len({each.grace_period() for each in drawn.workloads.values()}) == 30


DAEMON = """
import os, time
if not os.fork():
    os.setsid()
    while time.process_time() < 0.3:
        pass
"""


@pytest.mark.proc
def test_the_cpu_of_a_daemon_counts_although_it_outlives_its_command(tmp_path):
    assert process_tree.measure([sys.executable, "-c", DAEMON], tmp_path, {}).cpu_seconds >= 0.3


def test_a_cell_that_differs_is_counted_and_an_unknown_one_voids_the_figure():
    ours = survive_cpu._Sample(1.0, 0.0, 2, {"kill/a": "down", "kill/b": "degraded"})
    theirs = survive_cpu._Sample(4.0, 0.0, 5, {"kill/a": "down", "kill/b": "unknown", "hang/a": "down"})
    row = survive_cpu._row("CPU, 10 differing Services", [ours], [theirs])
    assert (row.ratio, row.holds) == (0.25, False)
    assert "classes: 1 of 3" in row.detail
    assert survive_cpu._row("CPU", [theirs]).data()["value"] is None


@pytest.mark.soak
@pytest.mark.proc
def test_a_checkout_agrees_with_itself_as_its_peer(monkeypatch, capsys):
    monkeypatch.setenv(checkouts.PEER, str(bench.survive.LAUNCH.parent))
    [row] = measured(monkeypatch, capsys, "cpu-3")
    assert row["ratio"] == pytest.approx(row["value"] / row["peer"])
    assert row["detail"].endswith("classes: 3 of 3")
