"""Each commit runs a slice of the soak, which is drawn only from the tests that have passed."""

import hashlib
import re
import subprocess  # noqa: TID251  # for git
from statistics import fmean

import pytest

from tests import lanes, soak, soak_slices
from tests.test_lanes import project as project
from tests.test_lanes import python

COMMITS = [hashlib.sha1(b"%d" % number).hexdigest() for number in range(400)]


def costs_of(*seconds):
    return [soak.Cost(cpu, wall, "pure", f"test_{number}") for number, (cpu, wall) in enumerate(seconds)]


def test_every_test_comes_up_and_the_slices_keep_their_average():
    costs = costs_of(*((1 + number % 9, 10) for number in range(100)), (55, 150), (3, 400))
    drawn = [soak_slices.slice_of(commit, costs) for commit in COMMITS]
    assert {cost for each in drawn for cost in each} == set(costs)
    assert soak_slices.slice_of(COMMITS[0], reversed(costs)) == drawn[0]
    dealt = soak_slices.slices(costs)
    assert sorted(cost for each in dealt for cost in each) == sorted(costs)
    assert 20 < fmean(sum(cost.cpu for cost in each) for each in dealt) <= soak_slices.CPU_SECONDS
    above = [each for each in dealt if sum(map(soak_slices.share, each)) > 1.2]
    assert above == [[costs[-2]], [costs[-1]]]


def test_a_long_test_is_paid_for_by_empty_slices_and_one_that_is_too_long_is_in_none():
    costs = costs_of((60, 100), (61, 130), (5, 451))
    assert soak_slices.slices(costs) == [[costs[0]], [], []]
    assert soak_slices.slice_of(COMMITS[0], []) == []


def test_ci_runs_the_slice_and_waits_for_it():
    assert re.search(r"\nbegin slice\n.*make test\nfinish ", (lanes.ROOT / ".ci/run").read_text(), re.DOTALL)


LISTED = """
import os, pytest
def test_long_one():
    assert not os.path.exists("broken")
def test_long_skipped():
    pytest.skip("needs a server")
def test_usual():
    assert False
"""


def test_only_a_test_that_has_passed_is_drawn_and_its_failure_says_how_to_repeat_it(project):
    listing = (project / "tests/soak.py").read_text()
    (project / "tests/soak.py").write_text(listing.replace(soak.LONG, "test_it.py long"))
    (project / "tests/test_it.py").write_text(LISTED)
    status, text = python(project, "tests.soak_slices", "record")
    assert (status, "Of 2 tests, 1 are recorded, 1 have failed and 0 have not run." in text) == (1, True), text
    [log] = (project / "build/soak").iterdir()
    assert "needs a server" in log.read_text()

    line = "git init -q; git -c user.name=a -c user.email=a@example.test commit -qm a --allow-empty; git rev-parse HEAD"
    commit = subprocess.check_output(["sh", "-ec", line], cwd=project, text=True).strip()
    (project / "broken").touch()
    status, text = python(project, "tests.soak_slices", "slice", "HEAD")
    assert (status, "has 1 of the 1 tests" in text) == (1, True), text
    assert re.search(r"this repeats it: .* -m pytest -q tests/test_it.py::test_long_one\n", text)
    assert text.endswith(f"make slice COMMIT={commit}\n")


def test_recording_goes_on_where_it_stopped_and_forgets_a_test_that_fails(tmp_path, monkeypatch):
    monkeypatch.setattr(soak, "RECORD", tmp_path / "record.txt")
    monkeypatch.setattr(soak_slices, "FAILURES", tmp_path / "failures")
    soak.write([])
    passed, failed, _ = costs = costs_of((1, 2), (3, 4), (5, 6))
    for cost, has_passed in ((passed, False), (passed, True), (failed, True), (failed, False)):
        soak_slices.note(soak_slices.Outcome(cost, has_passed, "its output"))
    assert soak.recorded() == {passed.test: passed}

    def due(*words):
        return soak_slices.due([cost.test for cost in costs], soak_slices.parse(["record", *words]))

    assert [due(), due("--failed"), due("--anew", "_0")] == [["test_2"], ["test_1"], ["test_0"]]


def test_a_record_of_a_test_that_is_gone_stops_its_lane(project):
    (project / "tests/test_it.py").write_text(LISTED)
    (project / "tests" / soak.RECORD.name).write_text("1.0 1.0 pure tests/test_it.py::test_gone[a b]\n")
    status, text = python(project, "pytest", "--lane", "pure")
    assert status == pytest.ExitCode.USAGE_ERROR
    assert "test_gone[a b] is no longer a test of the soak" in text
