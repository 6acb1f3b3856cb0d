"""The pytest plugin of `make quick`. It runs the rows of one job, and reports each as it ends."""

import json
import os
from collections import Counter
from pathlib import Path

import pytest

from tests import lanes
from tests.usage.record import OTHERS, function_of

# pytest loads these two plugins after this one, and refuses to if they were imported behind its back.
pytest.register_assert_rewrite("tests.skips", "tests.tiers")

from tests import skips, tiers  # noqa: E402

BEGAN, PASSED, FAILED, SKIPPED, SOAK, ROW_ENDED = "began", "passed", "failed", "skipped", "soak", "row ended"


class Job:
    def __init__(self, file: Path) -> None:
        job = json.loads(file.read_text())
        self._places = {(file, name): place for place, (file, name) in enumerate(job["rows"])}
        self._names = job["names"]
        self._changed_tests = set(job["changed_tests"])
        self._runs_soak = job["runs_soak"]
        # It is opened only once, because some files of tests run under an account that could not open it.
        self._events = os.open(job["events"], os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        self._place_of: dict[str, int] = {}
        self._left: Counter[int] = Counter()

    def _report(self, kind: str, place: int | None, test: str = "", reason: str = "") -> None:
        os.write(self._events, json.dumps([kind, place, test, reason]).encode() + b"\n")

    def _place(self, item: pytest.Item) -> int | None:
        """Returns the place of the test's row in this job, or None if that row is not in it."""
        file, _, case = item.nodeid.partition("::")
        name = next((each for each in (case, function_of(case)) if each in self._names[file]), OTHERS)
        return self._places.get((file, name))

    def _is_wanted(self, item: pytest.Item, place: int) -> bool:
        """The record has no tests of the soak, so such a test counts only if it has changed itself."""
        if tiers.tier_of(item) != tiers.SOAK:
            return True
        has_changed = f"{lanes.file_of(item)}::{function_of(item.nodeid.partition('::')[2])}" in self._changed_tests
        if has_changed and not self._runs_soak:
            self._report(SOAK, place, item.nodeid)
        return has_changed and self._runs_soak

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items):
        for item in items:
            if (place := self._place(item)) is not None and self._is_wanted(item, place):
                self._place_of[item.nodeid] = place
        # The tests of a file keep their order, as in CI, because one may leave a shared cluster unfit for earlier ones.
        items[:] = [item for item in items if item.nodeid in self._place_of]
        self._left = Counter(self._place_of.values())

    def pytest_collectreport(self, report):
        if report.skipped:
            for (file, _), place in self._places.items():
                if file == report.nodeid:
                    self._report(SKIPPED, place, file, skips.reason_of(report))

    def pytest_runtestloop(self, session):
        if not session.testsfailed:
            for place in set(self._places.values()) - set(self._left):
                self._report(ROW_ENDED, place)

    def pytest_runtest_logstart(self, nodeid):
        self._report(BEGAN, self._place_of[nodeid], nodeid)

    def pytest_runtest_logreport(self, report):
        place = self._place_of[report.nodeid]
        if report.failed:
            self._report(FAILED, place, report.nodeid, report.longreprtext)
        elif report.skipped and not hasattr(report, "wasxfail"):
            if skips.ALLOWED.get(report.nodeid) != skips.reason_of(report):
                self._report(SKIPPED, place, report.nodeid, skips.reason_of(report))
        elif report.when == "call":
            self._report(PASSED, place, report.nodeid)

    def pytest_runtest_logfinish(self, nodeid):
        place = self._place_of[nodeid]
        self._left[place] -= 1
        if not self._left[place]:
            self._report(ROW_ENDED, place)


def pytest_addoption(parser):
    parser.addoption("--job", type=Path, help="the file in which `make quick` lists the rows to run")


def pytest_configure(config):
    config.pluginmanager.register(Job(config.getoption("--job")))
