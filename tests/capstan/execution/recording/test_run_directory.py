"""A run's folder is loaded as it was written, also if the run is incomplete; errors name the damaged file."""

import json
import os
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.execution.recording import run_directory
from capstan.history.run import ContainerLog, Meta, Run
from cluster.base.errors import UsageError
from tests.capstan.execution.scenarios import make_scenario, simulated, step

CHECKS = (ManualCheckRequest("linearizable"), ManualCheckRequest("one-leader-per-term"))


SCENARIO = make_scenario(
    step("kill", {"targets": "leader:store"}, lasting=1.0),
    step("partition", {"shape": "halves"}, lasting=1.0),
    workload="watch",
    seconds=3.0,
    text="capstan: 1\n",
)


@pytest.fixture(scope="module")
def run() -> Run:
    return simulated(SCENARIO)


def test_a_run_is_loaded_as_it_was_written(run: Run, tmp_path: Path) -> None:
    verdict = evaluate(run, CHECKS)
    run_directory.write(run, verdict, tmp_path)
    again, its = run_directory.load(tmp_path)
    assert again == run
    assert its is not None
    assert (its.outcome, its.reason) == (verdict.outcome, verdict.reason)
    assert [j.finding.outcome for j in its.results] == [j.finding.outcome for j in verdict.results]


def test_a_run_that_has_just_begun_loads_as_incomplete(tmp_path: Path) -> None:
    meta = Meta("s", "S", "proc", 4, "raft", 0.0, "2026-01-01T00:00:00+00:00", "launch.py run s", problem="it goes on")
    run_directory.create(tmp_path / "run", meta, "capstan: 1\n", "/there/s.yaml")
    run, verdict = run_directory.load(tmp_path / "run")
    assert verdict is None
    assert not run.meta.complete
    assert run.meta.seed == 4
    assert run_directory.scenario_path(tmp_path / "run") == "/there/s.yaml"
    with pytest.raises(UsageError, match="there is a run in this folder already"):
        run_directory.create(tmp_path / "run", meta, "", "")


def test_an_incomplete_last_record_is_ignored(run: Run, tmp_path: Path) -> None:
    run_directory.write(run, None, tmp_path)
    path = tmp_path / run_directory.JOURNAL
    path.write_bytes(path.read_bytes()[:-3])
    again, _ = run_directory.load(tmp_path)
    assert again.records == run.records[:-1]


def test_an_interrupted_write_leaves_an_incomplete_run(
    run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def broken(path: Path, rows: object, mode: int) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(run_directory, "_write_rows", broken)
    with pytest.raises(KeyboardInterrupt):
        run_directory.write(run, None, tmp_path)
    again, _ = run_directory.load(tmp_path)
    assert not again.meta.complete


def test_every_file_of_a_run_is_synced_before_the_run_counts_as_complete(run: Run, tmp_path: Path, monkeypatch) -> None:
    synced = []
    monkeypatch.setattr(os, "fsync", lambda fd: synced.append(Path(os.readlink(f"/proc/self/fd/{fd}"))))
    logs = (ContainerLog("default/web", "app", False, ((0.5, "hello"),)),)
    run_directory.write(replace(run, logs=logs), evaluate(run, CHECKS), tmp_path)
    assert synced[-2:] == [tmp_path / "run.json.aside", tmp_path]
    before = {str(path).removesuffix(".aside") for path in synced[:-2]}
    assert {str(path) for path in tmp_path.rglob("*")} <= before


def test_the_verdict_of_an_incomplete_run_is_unknown(run: Run, tmp_path: Path) -> None:
    run_directory.write(replace(run, meta=replace(run.meta, complete=False)), None, tmp_path)
    again, _ = run_directory.load(tmp_path)
    assert evaluate(again, CHECKS).outcome == "unknown"


@pytest.mark.parametrize(
    ("file", "text", "said"),
    [
        (run_directory.SUMMARY, None, "there is no run here"),
        (run_directory.SUMMARY, "{", "cannot be read"),
        (run_directory.SUMMARY, "[]", "not a JSON object"),
        (run_directory.SUMMARY, '{"format": 9}', "this run has format 9, and this version reads format 1; it is left"),
        (run_directory.SUMMARY, '{"format": 1, "meta": {}}', "a field is missing or wrong"),
        (run_directory.VERDICT, '{"format": 1, "outcome": "holds"}', "the checks do not"),
    ],
)
def test_errors_name_the_file(run: Run, tmp_path: Path, file: str, text: str | None, said: str) -> None:
    run_directory.write(run, None, tmp_path)
    if text is None:
        (tmp_path / file).unlink()
    else:
        (tmp_path / file).write_text(text)
    with pytest.raises(UsageError, match=said) as caught:
        run_directory.load(tmp_path)
    assert file in str(caught.value)


def test_reports_are_written(run: Run, tmp_path: Path) -> None:
    verdict = evaluate(run, CHECKS)
    run_directory.write(run, verdict, tmp_path)
    run_directory.write_reports(run, verdict, tmp_path)
    assert json.loads((tmp_path / run_directory.TOOLKIT).read_text())["status"] == "completed"
    assert "<testsuite" in (tmp_path / run_directory.JUNIT).read_text()
    assert (tmp_path / run_directory.REPORT).read_text().lstrip().lower().startswith("<!doctype html")
    assert json.loads((tmp_path / run_directory.SUMMARY).read_text())["counts"]["operations"] == len(run.operations)
