"""The pytest plugin that collects each test's marks in an instrumented clone, and writes them beside the probes' table.

A test also gets the marks from the import of its file, and from the set-up of the fixtures that it shares with others.
"""

import marshal
import os
import time  # noqa: TID251  # it measures tests and decides none
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest
import usage_probe

from tests import lanes
from tests.record_durations import cpu_seconds

_WORKERS_OF_A_LANE = (usage_probe.WORKERS - 1) // len(lanes.LANES)
_ENDED = (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED, pytest.ExitCode.NO_TESTS_COLLECTED)
_BROKEN_FILES: list[str] = []


@dataclass
class Span:
    """What was used, and what it cost, between two moments."""

    marks: int = 0
    cpu: float = 0.0
    wall: float = 0.0


class Recorder:
    def __init__(self, lane: str, worker: int) -> None:
        number = 1 + lanes.LANES.index(lane) * _WORKERS_OF_A_LANE + worker
        usage_probe.become_worker(number)
        self._lane = lane
        self._line = usage_probe.line_at(number)
        # It is opened only once, because some files of tests run under an account that could not open it.
        log = Path(usage_probe.__file__).with_name(f"tests-{number}")
        self._log = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        self._spans: list[Span] = []
        self._imports: dict[str, Span] = {}
        self._fixtures: dict[object, Span] = {}
        self._has_failed = False

    def _take_marks(self) -> None:
        marks = int.from_bytes(self._line, "little")
        self._line[:] = bytes(len(self._line))
        for span in self._spans:
            span.marks |= marks

    @contextmanager
    def _span(self) -> Iterator[Span]:
        """The costs of an inner span are not those of the outer one, but its marks are."""
        self._take_marks()
        span = Span(cpu=-cpu_seconds(), wall=-time.monotonic())
        self._spans.append(span)
        try:
            yield span
        finally:
            self._take_marks()
            self._spans.pop()
            span.cpu += cpu_seconds()
            span.wall += time.monotonic()
            for outer in self._spans:
                outer.cpu -= span.cpu
                outer.wall -= span.wall

    @pytest.hookimpl(wrapper=True)
    def pytest_make_collect_report(self, collector):
        if not isinstance(collector, pytest.Module):
            return (yield)
        with self._span() as self._imports[collector.nodeid]:
            return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef):
        if fixturedef.scope == "function":
            return (yield)
        with self._span() as span:
            self._fixtures[fixturedef] = span
            return (yield)

    def pytest_runtest_logreport(self, report):
        is_skipped = report.skipped and not hasattr(report, "wasxfail")
        self._has_failed |= report.failed or is_skipped

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self, item):
        self._has_failed = False
        request = item._request  # pytest drops it after the test, and only it knows the fixtures that were asked for
        with self._span() as own:
            outcome = yield
        shared = [self._fixtures[each] for each in request._fixture_defs.values() if each in self._fixtures]
        marks = own.marks | self._imports[lanes.file_of(item)].marks
        for span in shared:
            marks |= span.marks
        costs = (own.cpu, own.wall, sum(span.cpu for span in shared), sum(span.wall for span in shared))
        packed = zlib.compress(marks.to_bytes(len(self._line), "little"), 1)
        os.write(self._log, marshal.dumps((item.nodeid, self._lane, self._has_failed, costs, packed)))
        return outcome


def pytest_sessionfinish(session, exitstatus):
    """A lane that was cut short has not recorded all its tests. That happens if a worker crashes or an import fails."""
    has_crashed = getattr(session.config.pluginmanager.get_plugin("dsession"), "_failed_nodes_count", 0)
    is_whole = exitstatus in _ENDED and not has_crashed and not _BROKEN_FILES
    if is_whole and not hasattr(session.config, "workerinput"):
        Path(usage_probe.__file__).with_name(f"ended-{session.config.getoption('--lane')}").touch()
        if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:  # a few files need not have tests in each lane
            session.exitstatus = pytest.ExitCode.OK


def pytest_collectreport(report):
    if report.failed:
        _BROKEN_FILES.append(report.nodeid)


def pytest_configure(config):
    is_worker = hasattr(config, "workerinput")
    if is_worker or not config.getoption("numprocesses", None):
        worker = int(config.workerinput["workerid"].removeprefix("gw")) if is_worker else 0
        config.pluginmanager.register(Recorder(config.getoption("--lane"), worker))
