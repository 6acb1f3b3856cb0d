"""Sweeps on the pools of processes: the manual's example, real processes, a nemesis, and Ctrl-C."""

import csv
import json
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

import capstan
from capstan.cli.main import main
from capstan.sweeps.rows import NOT_RUN
from capstan.sweeps.runner import SweepDriver
from tests.lanes import ROOT

pytestmark = pytest.mark.proc

MANUAL = (Path(__file__).parents[2] / "docs/reference/sweeps.md").read_text()
TABLES = (Path(__file__).parents[2] / "docs/reference/data.md").read_text()
COUNT = """
def clients(run):
    return {"verdict": "ok", "reason": "counted", "measures": {"clients": len({o["client"] for o in run["history"]})}}
"""
SMALL = """
capstan: 1
cluster: {only: store, masters: 1, profile: kubernetes}
workload: register
duration: 1s
settle: 0s
checks: [{own: {name: seen, run: "count.py:clients"}}]
"""


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("partition.yaml").write_text(re.search(r"`partition\.yaml`.*?```yaml\n(.*?)```", MANUAL, re.DOTALL)[1])


def small(folder):
    (folder / "mine").mkdir()
    (folder / "mine/count.py").write_text(COUNT)
    (folder / "mine/small.yaml").write_text(SMALL)
    return folder / "mine/small.yaml"


def count_clients(folder, **options):
    sweep = capstan.sweep(small(folder), {"workload.clients": [1, 2]}, **options)
    return [(row["workload.clients"], row["outcome"], row["seen.clients"]) for row in sweep.rows("runs")]


def test_the_command_of_the_manual_shows_what_a_longer_partition_costs(capsys):
    command, _, shown = re.search(r"```console\n\$ capstan (.*?)```", MANUAL, re.DOTALL)[1].partition("\n")
    assert main(shlex.split(command)) == 0

    def without_figures(text):
        return re.sub(r"\d+\.\d+", "N", text).split()

    assert without_figures(capsys.readouterr().out) == without_figures(shown)
    rows = list(csv.DictReader(Path("cut/summary.csv").read_text().splitlines()))
    answered, oldest = ([float(row["median"]) for row in part] for part in (rows[:3], rows[3:]))
    assert answered[0] > answered[1] > answered[2]
    assert oldest == pytest.approx([1, 4, 8], abs=1.5)
    assert main(["run", "cut/variant-3.yaml", "--seed", "1", "--out", "one", "--no-report"]) == 0
    last = list(csv.DictReader(Path("cut/runs.csv").read_text().splitlines()))[-1]
    assert capstan.load("one").checks[1].finding.figures["oldest"] == float(last["staleness.oldest"])


def test_the_plots_of_the_manual(capsys):
    _, figure, crossed, two_measures = re.findall(r"```yaml\n(.*?)```", MANUAL, re.DOTALL)
    Path("figure.yaml").write_text(figure)
    for command in re.findall(r"(?m)^\$ capstan (.*)", MANUAL)[1:]:
        assert main(shlex.split(command)) == 0
    assert "Age of the oldest read (ms)" in Path("one/cdf.svg").read_text()
    assert sorted(file.name for file in Path("figure").glob("*.pdf")) == ["answers.pdf", "staleness.pdf"]
    assert re.search(r"staleness +long cut +3 +median \(ms\) +3,500 +\d", capsys.readouterr().out)
    capstan.sweep("figure.yaml", plots=[yaml.safe_load(two_measures)], out="figure")
    assert "availability.answered (%)" in Path("figure/mean.svg").read_text()
    Path("crossed.yaml").write_text(f"sweep: 1\nscenario: partition.yaml\n{crossed}")
    assert len(capstan.sweep("crossed.yaml").rows("runs")) == 4


@pytest.mark.soak
@pytest.mark.parametrize(
    "example", re.findall(r"```python\n(.*?)```", MANUAL + TABLES, re.DOTALL), ids=["sweep", "rows"]
)
def test_the_python_of_the_manual(example):
    exec(example, {})


def test_an_own_check_measures_on_real_processes(tmp_path):
    assert count_clients(tmp_path, world="proc", jobs=1) == [(1, "holds", 1), (2, "holds", 2)]


def test_a_sweep_on_real_processes_goes_on(tmp_path):
    file = small(tmp_path)
    capstan.sweep(file, world="proc", out="x")
    first = Path("x/rows.jsonl").read_text()
    assert [row["outcome"] for row in capstan.sweep(file, world="proc", seeds=2, out="x").rows("runs")] == ["holds"] * 2
    assert Path("x/rows.jsonl").read_text().splitlines()[:-1] == first.splitlines()


KILLED = """
import os, signal, sys
import capstan
from capstan.sweeps.runner import SweepDriver

add = SweepDriver._add

def add_and_die(driver, index, result):
    add(driver, index, result)
    if driver.ended == 3:
        os.kill(os.getpid(), signal.SIGKILL)

SweepDriver._add = add_and_die
capstan.sweep(sys.argv[1], {"workload.clients": [1, 2]}, seeds=3, out="x")
"""


def test_a_killed_sweep_goes_on_to_the_same_tables(tmp_path, capsys):
    file = str(small(tmp_path))
    killed = subprocess.run(
        [sys.executable, "-c", KILLED.replace("sys\n", f"sys; sys.path.append({str(ROOT)!r})\n", 1), file], check=False
    )
    assert killed.returncode == -9
    for folder in ("x", "whole"):
        assert main(["run", file, "--vary", "workload.clients=1,2", "--seeds", "3", "--out", folder]) == 0
    assert "x has 3 of the 6 runs already" in capsys.readouterr().err
    assert len(Path("x/rows.jsonl").read_text().splitlines()) == 6
    for name in ("runs.csv", "summary.csv", "plot.svg"):
        assert Path("x", name).read_bytes() == Path("whole", name).read_bytes()


def test_a_nemesis_draws_its_faults_in_each_variant(capsys):
    nemesis = "capstan: 1\ncluster: {profile: fast, only: store}\nnemesis: all\nworkload: register\n"
    Path("drawn.yaml").write_text(nemesis + "checks: [{availability: {atLeast: 0%}}]")
    assert main("run drawn.yaml --vary nemesis.for=1s,2s --seed 1 --jobs 1 --out x -o json".split()) == 0
    runs = json.loads(capsys.readouterr().out)["runs"]
    assert [(run["nemesis.for"], run["seed"], run["availability.answered"] > 0) for run in runs] == [
        (1, 1, True),
        (2, 1, True),
    ]


def test_ctrl_c_keeps_the_runs_that_have_ended(tmp_path, monkeypatch):
    add = SweepDriver._add

    def interrupt(driver, index, result):
        add(driver, index, result)
        raise KeyboardInterrupt

    monkeypatch.setattr(SweepDriver, "_add", interrupt)
    assert main(["run", str(small(tmp_path)), "--vary", "workload.clients=1,2", "--jobs", "1", "--out", "x"]) == 130
    rows = list(csv.DictReader(Path("x/runs.csv").read_text().splitlines()))
    assert [(row["outcome"], row["seen.clients"]) for row in rows] == [("holds", "1.0"), ("unknown", "")]
    assert rows[1]["reason"] == NOT_RUN
