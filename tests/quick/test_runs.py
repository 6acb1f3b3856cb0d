"""`make quick` fails with a test, and has a status of its own for a run that has left something out."""

import json
import os
import select
import sys
from pathlib import Path

import pytest

from tests.lanes import ROOT
from tests.quick import impact
from tests.quick.__main__ import FAILED, INCOMPLETE, INTERRUPTED, MISUSED, PASSED
from tests.usage import instrument, record

pytestmark = pytest.mark.slow

PRICES = "shop/prices.py"
TEST = "import pytest\n\n\n@pytest.mark.{}\ndef test_new():\n    {}\n".format
LEAVES_A_DAEMON = """
import os
import signal
import subprocess


def test_new():
    with open("../pipe", "wb") as pipe:
        daemon = subprocess.Popen(["sleep", "120"], stdout=pipe, start_new_session=True)
    os.kill(os.getppid(), signal.SIGINT)
    daemon.wait()
"""


def quick(project, *options):
    done = project.run(sys.executable, "-m", "tests.quick", "--jobs=1", *options)
    assert done.stderr == ""
    return done.returncode, json.loads((project.root / "build/quick.json").read_text())


def test_a_test_on_real_processes_is_taken_if_it_runs_the_change(project):
    project.replace(PRICES, "return 1\n", "return 0\n")
    status, facts = quick(project)
    assert (status, facts["failures"]) == (FAILED, ["tests/test_child.py::test_it"])


def test_a_finding_of_the_linter_fails_the_run_after_the_tests_have_run(project):
    project.replace(PRICES, "return 3", "return  1 + 2")
    status, facts = quick(project)
    assert (status, facts["failures"], facts["left_rows"]) == (FAILED, [], [])
    assert facts["passed"] >= 2


def test_a_module_that_cannot_be_imported_fails(project):
    project.replace(PRICES, "def unused():", "def unused(number=limits.NONE):")
    status, facts = quick(project)
    assert (status, len(facts["failures"])) == (FAILED, 1)


def test_the_printed_command_runs_what_was_left_out_and_nothing_twice(project):
    project.replace("shop/rates.txt", "19", "19\n")
    done = project.run(sys.executable, "-m", "tests.quick", "--limit=0")
    assert (done.returncode, 'make quick ARGS="--rest"' in done.stdout) == (INCOMPLETE, True)
    runs = [quick(project, "--rest") for _ in range(2)]
    assert [(status, facts["passed"]) for status, facts in runs] == [(PASSED, 2), (PASSED, 0)]
    project.replace("shop/rates.txt", "19", "7")
    assert quick(project, "--rest")[0] == FAILED


def test_a_function_that_no_test_runs_does_not_pass(project):
    project.replace(PRICES, "return 4", "return 5")
    status, facts = quick(project)
    assert (status, facts["unused"]) == (INCOMPLETE, [f"{PRICES}::unused"])


def test_a_skipped_test_does_not_pass(project):
    project.write("tests/test_new.py", TEST("slow", 'pytest.skip("no server")'))
    status, facts = quick(project)
    assert (status, facts["skipped"]) == (INCOMPLETE, {"tests/test_new.py::test_new": "no server"})


def test_a_changed_test_of_the_soak_is_left_to_the_rest(project):
    project.write("tests/test_new.py", TEST("soak", "assert 1 + 1 == 3"))
    status, facts = quick(project)
    assert (status, facts["soak"]) == (INCOMPLETE, ["tests/test_new.py::test_new"])
    assert quick(project, "--rest")[1]["failures"] == ["tests/test_new.py::test_new"]


def test_a_test_that_ends_its_process_fails(project):
    project.write("tests/test_new.py", TEST("slow", '__import__("os")._exit(0)'))
    status, facts = quick(project)
    assert (status, facts["failures"]) == (FAILED, ["tests/test_new.py::test_new"])


def test_an_interrupted_test_leaves_no_daemon(project):
    os.mkfifo(pipe := project.root.parent / "pipe")
    project.write("tests/test_new.py", LEAVES_A_DAEMON)
    with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as daemons_output:
        assert quick(project)[0] == INTERRUPTED
        assert select.select([daemons_output], [], [], 60)[0], "the daemon still holds the pipe open"


def test_the_tests_of_a_file_keep_their_order(project):
    tests = (
        f"def test_{name}():\n    SEEN.append({place})\n    assert len(SEEN) == {place}\n"
        for place, name in enumerate("zya", 1)
    )
    project.write("tests/test_new.py", "SEEN = []\n\n\n" + "\n\n".join(tests))
    status, facts = quick(project)
    assert (status, facts["passed"]) == (PASSED, 3)


def test_an_unknown_commit_is_refused(project):
    assert project.run(sys.executable, "-m", "tests.quick", "--since=nowhere").returncode == MISUSED


def test_make_tells_an_incomplete_run_from_a_failed_one(project):
    def make(arguments):
        bin = Path(sys.executable).parent
        return project.run("make", "quick", "MAKE=true", f"BIN={bin}", "JOBS=1", f"ARGS={arguments}").returncode

    if " 3." in project.run("make", "--version").stdout.partition("\n")[0]:
        pytest.skip("GNU make 3 exits with 2 whatever has failed")
    project.replace("shop/rates.txt", "19", "7")
    assert [make("--list"), make("--limit=0"), make("")] == [0, 1, 2]


def test_the_record_is_under_a_megabyte():
    assert (ROOT / record.PATH).stat().st_size < 1_000_000


def test_the_tables_of_special_tests_name_files_that_exist():
    tied = [test for tests in impact.OUT_OF_SIGHT.values() for test in tests]
    paths = [*impact.EVERYTHING, *impact.INSPECTING, *impact.OUT_OF_SIGHT, *tied, *instrument.DIGESTING]
    assert [path for path in paths if not (ROOT / path).exists()] == []
