"""These tests plant every kind of skip in a small suite, which runs under the project's own conftest.py."""

import os
import subprocess  # noqa: TID251  # for pytest
import sys
from xml.etree import ElementTree

import pytest

from tests import skips
from tests.lanes import ROOT

pytestmark = pytest.mark.proc

CONFTEST = """
from tests.conftest import *
from tests import skips

skips.ALLOWED.update({"test_planted.py::test_listed": "a known reason", "test_planted.py::test_other_reason": "known"})
"""
PLANTED = """
import unittest
import pytest

@pytest.fixture(scope="module")
def program(): pytest.skip("no program")

def test_passes(): pass
def test_listed(): pytest.skip("a known reason")
@pytest.mark.xfail(strict=True)
def test_fails_as_expected(): assert False

def test_other_reason(): pytest.skip("a new reason")
def test_body(): pytest.skip("a known reason")
def test_fixture(program): pass
def test_fixture_again(program): pass
@pytest.mark.skipif(True, reason="marked")
def test_marked(): pass
@pytest.mark.parametrize("row", [])
def test_no_rows(row): pass
def test_unittest(): raise unittest.SkipTest("unittest's")
def test_gives_up(): pytest.xfail("gave up")
@pytest.mark.xfail(run=False)
def test_never_begins(): pass
"""
TOLERATED = {"test_listed", "test_fails_as_expected"}
REFUSED = {
    "test_other_reason", "test_body", "test_fixture", "test_fixture_again", "test_marked", "test_no_rows",
    "test_unittest", "test_gives_up", "test_never_begins", "test_import",
}  # fmt: skip


def run_planted(folder, refusing, *options):
    """Returns pytest's exit status, the names of the skipped tests, and the text of each failure by its test's name."""
    (folder / "conftest.py").write_text(CONFTEST)
    (folder / "test_planted.py").write_text(PLANTED)
    (folder / "test_import.py").write_text("import pytest\npytest.importorskip('no_such_library')\n")
    command = [sys.executable, "-m", "pytest", "--continue-on-collection-errors", "--junitxml", "out.xml", *options]
    environment = os.environ | {"PYTHONPATH": str(ROOT), skips.VARIABLE: refusing}
    status = subprocess.run(command, cwd=folder, env=environment).returncode
    skipped, failed = set(), {}
    for case in ElementTree.parse(folder / "out.xml").iter("testcase"):
        name = case.get("name").partition("[")[0]
        for outcome in case:
            if outcome.tag == "skipped":
                skipped.add(name)
            else:
                failed[name] = outcome.text
    return status, skipped, failed


@pytest.mark.parametrize("workers", ["0", "1"])
def test_every_skip_fails_unless_the_list_names_it_with_its_reason(tmp_path, workers):
    status, skipped, failed = run_planted(tmp_path, "1", "-n", workers)
    assert (status, skipped, set(failed)) == (1, TOLERATED, REFUSED)
    assert "Skipped: no program" in failed["test_fixture"]
    assert all("tests/skips.py" in text for text in failed.values())


def test_outside_ci_a_skip_stays_a_skip(tmp_path):
    assert run_planted(tmp_path, "") == (0, TOLERATED | REFUSED, {})


@pytest.mark.parametrize(("test", "reason"), skips.ALLOWED.items())
def test_the_list_names_only_skips_that_exist(test, reason):
    file, name = test.split("::")
    text = (ROOT / file).read_text()
    assert f"def {name}(" in text
    assert reason in text


def test_ci_refuses_skips():
    refusing = (ROOT / ".ci/run").read_text().partition(f"\nexport {skips.VARIABLE}=1\n")[2]
    assert ("\nmake test " in refusing, " make test-rest " in refusing) == (True, True)
