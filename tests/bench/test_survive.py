"""`bench survive` runs through with one fault, on the shop of the tutorial. Nothing says how fast."""

import json

import pytest

import bench.survive
from bench._harness.table import PARTS
from bench._harness.tutorial import MANIFESTS
from bench.rows import bars
from cluster._entrances.cli.main import main
from cluster._survive.application.model import Application
from cluster._survive.sources.reading import Sources
from cluster._world.proc.sandbox import support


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
    assert {figure.row for figure in PARTS["survive"].figures} == set(bars()["survive"])


@pytest.mark.soak
@pytest.mark.proc
def test_the_shop_on_real_containers(monkeypatch, capsys):
    if why := support.unavailable():
        pytest.skip(why)
    whole, first = measured(monkeypatch, capsys, "containers")
    assert 0 < first["value"] < whole["value"]
    assert (whole["bar"], first["bar"]) == ("<= 150", "<= 30")
