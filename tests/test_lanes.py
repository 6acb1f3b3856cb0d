"""`make test-all` runs every lane, and the lanes together run every test."""

import itertools
import os
import re
import shutil
import subprocess  # noqa: TID251  # for make and pytest
import sys

import pytest

from tests import lanes, record_durations, skips

pytestmark = pytest.mark.slow

PASSES, FAILS = "def test_it():\n    assert 1 + 1 == 2\n", "def test_it():\n    assert 1 + 1 == 3\n"
# The names of markers are put together here, so that this file is not taken for one that has them.
MARKED = "import pytest\n@pytest.mark.{}\ndef test_marked():\n    pass\n".format


@pytest.fixture
def project(tmp_path):
    """A project with our lanes and tests of its own, whose durations are not recorded."""
    (tmp_path / "tests/store").mkdir(parents=True)
    for path in (lanes.ROOT / "tests").glob("*.py"):
        if not path.match("test_*.py"):
            shutil.copy(path, tmp_path / "tests")
    (tmp_path / "tests/mac").mkdir()
    for name in ("mac/__init__.py", "mac/skips.py"):
        shutil.copy(lanes.ROOT / "tests" / name, tmp_path / "tests" / name)
    for name in ("store/__init__.py", "durations.txt"):
        (tmp_path / "tests" / name).touch()
    shutil.copy(lanes.ROOT / "pyproject.toml", tmp_path)
    return tmp_path


def python(project, *words):
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", skips.VARIABLE))
    }
    environment |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": "xdist.plugin,pytest_timeout"}
    done = subprocess.run([sys.executable, "-m", *words], cwd=project, env=environment, capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def recipes_of(target):
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "SEEDS", "TIERS", "VENV"))
    }
    return subprocess.check_output(["make", "--dry-run", target], cwd=lanes.ROOT, env=environment, text=True)


def runs_of(target):
    return sorted(re.findall(r"--tier (\w+) +--lane (\w+)", recipes_of(target)))


def test_make_test_runs_ruff_and_the_fast_tier_without_a_compiler():
    assert runs_of("test") == sorted(("fast", lane) for lane in lanes.LANES)
    assert re.findall(r"ruff \w+|mypy|compiled\.build|install dev", recipes_of("test")) == ["ruff check", "ruff format"]


def test_make_test_all_runs_every_lane_of_two_tiers_once_and_some_lane_imports_each_file():
    assert runs_of("test-all") == sorted((tier, lane) for tier in ("fast", "slow") for lane in lanes.LANES)
    assert re.search(r"(?s)/mypy\n.*--cov-fail-under 100|--cov-fail-under 100.*/mypy\n", recipes_of("test-rest"))
    files = lanes.all_files()
    assert len(files) > 400
    assert [file for file in files if not lanes.lanes_of_file(file) & set(lanes.LANES)] == []


@pytest.mark.parametrize("is_compiled", [True, False])
def test_the_lanes_together_run_every_test(is_compiled, project):
    with (project / "tests/conftest.py").open("a") as conftest:
        conftest.write(f"compiled.in_use = lambda: {is_compiled}\n")
    repeated = [("core", "it[0]")] if is_compiled else []
    (project / "tests/test_mixed.py").write_text(MARKED("proc") + PASSES)
    (project / "tests/test_patching.py").write_text(MARKED("plain"))
    (project / "tests/store/test_core.py").write_text("def test_it(seed):\n    pass\n")
    found = {lane: python(project, "pytest", "-q", "--co", "--seeds=2", "--lane", lane)[1] for lane in lanes.LANES}
    assert {lane: sorted(re.findall(r"test_(\w+)\.py::test_(\S+)", text)) for lane, text in found.items()} == {
        "plain": [("core", "it[0]"), ("patching", "marked")],
        "pure": [*repeated, ("core", "it[1]"), ("mixed", "it")],
        "proc": [("mixed", "marked")],
    }


def test_a_test_that_its_lane_would_miss_stops_the_run(project):
    (project / "tests/marks.py").write_text("import pytest\nreal = pytest.mark.{}\n".format("proc"))
    (project / "tests/test_hidden.py").write_text(f"from tests.marks import real\n@real\n{PASSES}")
    status, text = python(project, "pytest", "--lane", "pure")
    assert status == pytest.ExitCode.USAGE_ERROR
    assert "tests/test_hidden.py::test_it belongs to the lane proc" in text


DAEMON = """
import os, time
def test_daemon():
    ended, held = os.pipe()
    if not (child := os.fork()):
        if not os.fork():
            while time.process_time() < 0.5:
                pass
        os._exit(0)
    os.waitpid(child, 0)
    os.close(held)
    os.read(ended, 1)
@pytest.fixture(scope="module", autouse=True)
def ordinary_account():
    user = os.geteuid()
    os.seteuid(user or 60_001)
    yield
    os.seteuid(user)
def test_another():
    pass
"""


def test_the_durations_of_every_lane_are_recorded_with_the_cpu_of_daemons(project, monkeypatch):
    (project / "tests/test_plain.py").write_text(MARKED("plain"))
    (project / "tests/test_pure.py").write_text(MARKED("slow") + PASSES)
    (project / "tests/test_real.py").write_text("import pytest\npytestmark = pytest.mark.{}\n".format("proc") + DAEMON)
    monkeypatch.setattr(record_durations, "RECORDS", project / "build/durations")
    for tier, lane in itertools.product(("fast", "slow"), lanes.LANES):
        with pytest.raises(SystemExit, match=f"{tier}-{lane}.txt is missing; run `make test-all` first"):
            record_durations.main()
        options = ("-n", "1" if lane == "proc" else "0", "--tier", tier, "--lane", lane)
        status, text = python(project, "pytest", "-p", "tests.record_durations", *options)
        is_empty = (tier, lane) in (("fast", "proc"), ("slow", "plain"))
        assert status == (pytest.ExitCode.NO_TESTS_COLLECTED if is_empty else 0), text
    status, text = python(project, "tests.record_durations")
    rows = [line.split() for line in (project / "tests/durations.txt").read_text().splitlines()[1:]]
    assert [row[2:] for row in rows] == [
        ["plain", "tests/test_plain.py"],
        ["pure", "tests/test_pure.py"],
        ["proc", "tests/test_real.py"],
    ]
    if record_durations.task_clock() is None:
        assert "The CPU of clusters is left out" in text
    else:
        assert float(rows[-1][0]) >= 0.4


SWALLOWS = """
import time, pytest, tests.watchdog
tests.watchdog.SLACK = 0.05
def test_before():
    pass
@pytest.mark.timeout(0.05)
def test_that_hangs():
    while True:
        try:
            time.sleep(1)
        except BaseException:
            pass
"""


def test_a_test_that_swallows_its_timeout_is_ended(project):
    (project / "tests/test_hanging.py").write_text(SWALLOWS)
    status, text = python(project, "pytest")
    assert (status, "Timeout (0:00:00.15" in text, "in test_that_hangs" in text) == (1, True, True), text


def test_hypothesis_takes_its_seed_on_a_build_server_too(project, monkeypatch):
    drawing = "from hypothesis import given, strategies\n@given(strategies.integers())\ndef test_it(n):\n    print(n)\n"
    (project / "tests/test_drawing.py").write_text(drawing)
    monkeypatch.setenv("CI", "true")

    def drawn(seed):
        status, text = python(project, "pytest", "-qs", "-p", "_hypothesis_pytestplugin", "--hypothesis-seed", seed)
        assert status == 0, text
        return re.findall(r"(?m)^-?\d+$", text)

    assert drawn("1") != drawn("2")
