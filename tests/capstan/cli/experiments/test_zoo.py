"""The command `zoo`: output, exit status, errors, and what it does in an installation without the tests."""

import importlib.util
import json
from typing import Any

import pytest

from capstan.cli.main import main
from cluster.base.program import program
from tests.zoo import search

pytestmark = pytest.mark.slow


def run_zoo(capsys: pytest.CaptureFixture[str], *words: str) -> tuple[int, str, str]:
    status = main(["zoo", *words])
    streams = capsys.readouterr()
    return status, streams.out, streams.err


def test_a_bug_is_found_and_explained_with_a_command_to_replay_it(capsys: pytest.CaptureFixture[str]) -> None:
    status, text, _ = run_zoo(capsys, "bound-again", "--seeds", "0:3")
    assert status == 0
    assert "bound-again: bound-once: pod default/tugged-" in text
    assert f"{program()} zoo bound-again --seeds 0:1" in text
    assert text.endswith("1 of 1 bugs found\n1 of the same runs without a bug: clean\n")


def test_json_output(capsys: pytest.CaptureFixture[str]) -> None:
    status, text, _ = run_zoo(capsys, "create-overwrites", "--seeds", "1", "-o", "json")
    data = json.loads(text)
    assert status == 0
    assert data["healthy"] == {"told": 1, "violations": []}
    (row,) = data["bugs"]
    assert row["found"]
    assert (row["component"], row["story"], row["check"]) == ("apiserver", "names", "created-once")
    assert row["because"]


@pytest.mark.fast
def test_exit_status_when_a_bug_is_not_found(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    missed = search.NotFound("bound-again", 7, 1, ("created-once: another check's sentence",))
    monkeypatch.setattr(search, "find", lambda bug, seeds: missed)
    status, text, _ = run_zoo(capsys, "bound-again", "--seeds", "7")
    assert status == 1
    assert "bound-again: NOT FOUND by bound-once in 7 seeds (but: created-once: another check's sentence)" in text
    assert "0 of 1 bugs found" in text


def test_a_scenario_without_a_bug(capsys: pytest.CaptureFixture[str]) -> None:
    status, text, _ = run_zoo(capsys, "--scenario", "names", "--seeds", "2")
    assert (status, text) == (0, "2 runs without a bug, 0 with a violation\n")


@pytest.mark.fast
def test_list_by_component(capsys: pytest.CaptureFixture[str]) -> None:
    status, text, _ = run_zoo(capsys, "--list", "--component", "proxy", "--component", "scheduler")
    assert status == 0
    assert "endpoints-never-leave" in text
    assert "ports-ignored" in text
    assert "lost-update" not in text


@pytest.mark.fast
@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        (["bound-agian"], "no planted bug 'bound-agian'; did you mean 'bound-again'?"),
        (["--scenario", "nmaes"], "no scenario 'nmaes'; did you mean 'names'?"),
        (["--seeds", "9:3"], "--seeds: seeds '9:3' are none; 1000, or 500:1500"),
        (["--seeds", "many"], "--seeds: seeds 'many' are not a number; 1000, or 500:1500"),
        (["-o", "yaml"], "-o: unknown output format 'yaml'; json"),
        (["bound-again", "--component", "proxy"], "--component: no bug of proxy among these"),
    ],
)
def test_errors_name_the_argument_and_the_remedy(
    capsys: pytest.CaptureFixture[str], words: list[str], sentence: str
) -> None:
    status, text, error = run_zoo(capsys, *words)
    assert (status, text) == (2, "")
    assert sentence in error


def test_without_the_sources_the_error_says_where_to_run_it(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    right = importlib.util.find_spec

    def find(name: str, package: str | None = None) -> Any:
        return None if name.startswith("tests") else right(name, package)

    monkeypatch.setattr(importlib.util, "find_spec", find)
    status, text, error = run_zoo(capsys, "--list")
    assert (status, text) == (2, "")
    assert "not installed with the program" in error
    assert "in a checkout of the sources" in error
