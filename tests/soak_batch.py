"""The pytest plugin through which `make soak` lists tests, runs some of them, and learns each outcome at once."""

import json
import os
import signal
from pathlib import Path

import pytest

from tests import lanes

PASSED, FAILED, SKIPPED = "passed", "failed", "skipped"
STOP = signal.SIGUSR1
"""This signal precedes Ctrl-C. A command that a test calls takes Ctrl-C for itself, and the test would merely fail."""


def pytest_addoption(parser):
    parser.addoption("--list-into", type=Path, help="write the lanes of each collected test into this file")
    parser.addoption("--batch", type=Path, help="run the tests that this file names, and record their outcomes")


def pytest_configure(config):
    if file := config.getoption("--batch"):
        config.pluginmanager.register(Batch(**json.loads(file.read_text())))


def pytest_collection_finish(session):
    if file := session.config.getoption("--list-into"):
        file.write_text(json.dumps({item.nodeid: _lanes_of(item) for item in session.items}))


def _lanes_of(item):
    return sorted(lanes.lanes_of_test({marker.name for marker in item.iter_markers()}))


class Batch:
    def __init__(self, tests, record, lane, commit):
        self._tests = set(tests)
        self._common = {"lane": lane, "commit": commit}
        # It is opened now, because some files of tests run under an account that could not open it.
        self._record = os.open(record, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o666)
        self._reports = []
        self._is_stopped = False
        signal.signal(STOP, self._stop)

    def _stop(self, number, frame):
        self._is_stopped = True

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items):
        items[:] = [item for item in items if item.nodeid in self._tests]

    def pytest_runtest_logreport(self, report):
        self._reports.append(report)
        if report.failed:  # pytest would say why only when the file has ended, which can take an hour
            print(f"\n{report.nodeid} has failed:\n{report.longreprtext}", flush=True)

    def pytest_runtest_logfinish(self, nodeid):
        """Records a test after its teardown, which can fail too. An interrupted test has no outcome."""
        if self._is_stopped:
            raise KeyboardInterrupt
        reports, self._reports = self._reports, []
        seconds = round(sum(report.duration for report in reports), 1)
        result = self._common | {"test": nodeid, "outcome": _outcome(reports), "seconds": seconds}
        os.write(self._record, f"{json.dumps(result)}\n".encode())


def _outcome(reports):
    if any(report.failed for report in reports):
        return FAILED
    if any(report.skipped and not hasattr(report, "wasxfail") for report in reports):
        return SKIPPED
    return PASSED
