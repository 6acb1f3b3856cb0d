"""`launch.py cap` on stores of its own: what it prints, what it writes, and what it refuses."""

import json
import re
import sys
from pathlib import Path

import pytest

from capstan.cli.main import main
from capstan.history.record import from_text

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_with_no_cluster_and_no_option_the_engines_are_compared(here: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["cap", "--seconds", "4"]) == 0
    said = capsys.readouterr().out
    assert "raft     eventual    raftos" in said
    assert "raft chose consistency" in said
    assert "eventual chose availability" in said
    assert re.search(r"^linearizable in this run +yes +no +yes$", said, re.MULTILINE)
    assert re.search(r"^raftos chose neither: .* is linearizable, but choosing consistency takes", said, re.MULTILINE)
    assert said.count("is linearizable, but") == 1
    assert "FAILED" not in said
    folder = here / ".capstan" / "cap"
    assert sorted(p.name for p in folder.iterdir()) == [
        "cap.html",
        "cap.json",
        "history-eventual.jsonl",
        "history-raft.jsonl",
        "history-raftos.jsonl",
    ]
    assert from_text((folder / "history-raft.jsonl").read_text())


def test_the_data_are_the_same_for_the_same_seed(capsys: pytest.CaptureFixture[str]) -> None:
    told = []
    for seed in ("4", "4", "5"):
        assert main(["cap", "--engines", "raft", "--seconds", "2", "--seed", seed, "--out", "x", "-o", "json"]) == 0
        data = json.loads(capsys.readouterr().out)
        assert data["engines"][0]["problems"] == []
        assert {row["what"] for row in data["engines"][0]["latency"]} >= {"write", "lease read"}
        told.append(data["engines"])
    assert told[0] == told[1]
    assert told[0] != told[2]


@pytest.mark.fast(lost=20)
@pytest.mark.parametrize(("options", "seconds", "lost"), [("", 1, 5), ("", 4, 20), ("--pause 0.05", 4, 40)])
def test_the_pace_of_the_clients_does_not_follow_the_length_of_the_cut(
    options: str, seconds: int, lost: int, here: Path
) -> None:
    assert main(f"cap --engines eventual --seconds {seconds} --out x {options}".split()) == 0
    (report,) = json.loads((here / "x/cap.json").read_text())
    assert (report["cut_seconds"], len(report["lost"])) == (seconds, lost)
    assert report["pause_seconds"] == seconds / lost / 2


@pytest.mark.fast
def test_several_lengths_give_the_tables_and_the_plot_of_a_sweep(
    here: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main("cap --engines raft,eventual --seconds 1,2s --out x -o json".split()) == 0
    runs = json.loads(capsys.readouterr().out)["runs"]
    found = [(run["seconds"], run["engine"], run["minority.answered"], run["lost"]) for run in runs]
    assert found == [(1, "raft", 0, 0), (1, "eventual", 1, 5), (2, "raft", 0, 0), (2, "eventual", 1, 10)]
    assert runs[2]["staleness"] - runs[0]["staleness"] == pytest.approx(1, abs=0.1)
    assert "minority.stale" in (here / "x/plot.svg").read_text()


@pytest.mark.fast
@pytest.mark.parametrize(
    ("words", "told"),
    [
        (["--engines", "raft", "--seconds", "1,90"], "--seconds: a partition of 90 s is not possible"),
        (["--engines", "raft", "--seconds", "1,1s"], "--seconds: a length stands twice"),
        (["--engines", "raft", "--seconds", "1,x"], "--seconds: '1,x' are no seconds"),
        (["--engines", "raft", "--seconds", "1,2", "--seeds", "500000"], "make 1,000,000 runs"),
        (["--seconds", "1,2", "--distance", "5"], "--distance: is for the latencies"),
        (["--cluster", "x", "--pause", "0"], "--pause: a pause of 0 s is not possible"),
        (["--engines", "raft,paxos"], "--engines: engine 'paxos' is unknown"),
        (["--engines", "etcd"], "--engines: engine 'etcd' cannot be started for a comparison"),
        (["--engines", "raft,raft"], "--engines: name at least one engine, and each once"),
        (["--engines", " , "], "--engines: name at least one engine, and each once"),
        (["--engines", "raft", "--seconds", "0"], "--seconds: a partition of 0 s is not possible"),
        (["--engines", "raft", "--distance", "-1"], "--distance: -1 ms between the sides are not possible"),
        (["--cluster", "x", "--engines", "raft"], "--engines and --cluster exclude each other"),
        (["--cluster", "x", "--out", "y"], "--out and --cluster exclude each other"),
        (["--world", "moon"], "'moon' is not one of"),
        (["-o", "yaml"], "unknown output format 'yaml'"),
    ],
)
def test_what_cannot_be_meant_is_refused_in_one_line(
    words: list[str], told: str, here: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["cap", *words]) == 2
    said = capsys.readouterr().err
    assert told in said
    assert said.count("\n") == 1
    assert list(here.iterdir()) == []


@pytest.mark.fast
def test_a_cluster_that_is_named_must_be_there(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["cap", "--cluster", "nowhere"]) == 2
    assert "there is no cluster 'nowhere' here" in capsys.readouterr().err


@pytest.mark.fast
def test_without_the_package_raftos_the_others_are_compared(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setitem(sys.modules, "raftos", None)
    assert main(["cap", "--seconds", "2", "-o", "json"]) == 0
    said = capsys.readouterr()
    assert [engine["engine"] for engine in json.loads(said.out)["engines"]] == ["raft", "eventual"]
    assert said.err.startswith("without raftos: it is a package that pip cannot install together with Capstan.")
    assert " install raftos`" in said.err
    for words in (["cap", "--engines", "raft,raftos"], ["up", "--store", "raftos"], ["run", "raftos-under-loss"]):
        assert main(words) != 0
        assert " install raftos`" in capsys.readouterr().err
