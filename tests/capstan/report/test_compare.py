"""The comparison of two runs shows all differences and nothing else."""

from dataclasses import replace

import pytest

from capstan.checkers.checker import CheckResult, Finding, Verdict
from capstan.history.run import Run
from capstan.report.compare import _side, compare, differences
from tests.capstan.report.runs import cluster_run, store_run, verdict
from tests.capstan.report.test_page import read

OK = Finding("linearizable", "ok", "they fit", 10, figures={"steps": 100.0})
WRONG = Finding("linearizable", "violated", "one does not fit", 10, figures={"steps": 150.0})


def compared(run1: Run, verdict1: Verdict, run2: Run, verdict2: Verdict) -> dict[str, tuple[str, str, float | None]]:
    sides = (_side("first", run1, verdict1, 1.0), _side("second", run2, verdict2, 1.0))
    return {d.what: (d.first, d.second, d.change) for d in differences(*sides)}


def test_a_run_does_not_differ_from_itself() -> None:
    run = store_run()
    assert compared(run, verdict(OK), run, verdict(OK)) == {}
    assert (
        "None: the verdicts and checks have the same outcomes" in read(compare(run, verdict(OK), run, verdict(OK))).text
    )


def test_verdicts_and_checks_that_differ_come_first() -> None:
    run = store_run()
    found = compared(run, verdict(OK), run, verdict(WRONG, outcome="violated", reason="no"))
    assert list(found)[:2] == ["Verdict", "Check linearizable"]
    assert found["Verdict"] == ("holds", "violated", None)
    assert found["Check linearizable"] == ("ok", "violated", None)
    assert found["linearizable: steps"] == ("100", "150", 0.5)


def test_a_check_that_only_one_run_has_is_a_difference() -> None:
    run = store_run()
    found = compared(run, verdict(OK), run, verdict(OK, CheckResult(Finding("converged", "ok", "equal", 3))))
    assert found["Check converged"] == ("none", "ok", None)
    assert "not checked" in read(compare(run, verdict(OK), run, verdict(OK, Finding("converged", "ok", "x", 3)))).text


def test_small_changes_of_numbers_are_left_out() -> None:
    run = store_run()
    near = replace(OK, figures={"steps": 104.0})
    assert compared(run, verdict(OK), run, verdict(near)) == {}


def test_runs_with_other_seeds_differ_in_seed_and_numbers() -> None:
    found = compared(store_run(0), verdict(OK), store_run(3), verdict(OK))
    assert found["Seed"] == ("0", "3", None)
    assert any(change is not None for _, _, change in found.values())


@pytest.mark.slow
def test_runs_of_different_scenarios_can_be_compared() -> None:
    text = compare(store_run(), verdict(OK), cluster_run(), verdict(OK))
    words = read(text).text
    assert "Comparison of two runs" in words
    assert "endpoint removed" in words
    assert "partition 1, minority: write" in words


def test_an_unfinished_run_never_holds() -> None:
    run = store_run()
    half = replace(run, meta=replace(run.meta, complete=False, problem="no leader"))
    text = compare(run, verdict(OK), half, verdict(OK))
    assert text.count('class="verdict holds"') == 1
    assert text.count('class="verdict unknown"') == 1
    assert "This run did not finish: no leader" in read(text).text
