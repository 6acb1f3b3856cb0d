"""Runs rows in processes of pytest, until one fails or the time is over.

pytest imports all its files before it runs a test, which takes half a minute for a wide change. So each process gets a
*job* of the next few rows. The first jobs are short, and later ones are longer, so that fewer starts are paid for.
"""

import json
import math
import os
import signal
import subprocess  # noqa: TID251  # for pytest
import sys
import time  # noqa: TID251  # the limit chooses tests and decides none
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import psutil
import pytest

from cluster._base import compiled
from tests.quick import plugin
from tests.quick.choice import Choice
from tests.usage.record import Row

_SECONDS_OF_A_JOB = (3.0, 40.0)
"""The recorded time of the rows in the first jobs, and in the longest ones."""
SECONDS_OF_A_FILE = 0.2
_SECONDS_TO_START = 2.0
_SECONDS_TO_END = 20.0
"""An interrupted job has so long to end its clusters."""
_PAUSE = 0.1
_JOB_VARIABLE = "QUICK_JOB"
"""All processes that descend from a job inherit its folder in this variable, also the daemons of a cluster."""


@dataclass
class Outcome:
    passed: int = 0
    ended: set[Row] = field(default_factory=set)
    """The rows whose tests have all passed."""
    failures: list[str] = field(default_factory=list)
    first_failure_after: float | None = None
    skipped: dict[str, str] = field(default_factory=dict)
    soak: list[str] = field(default_factory=list)
    """The changed tests of the soak, which have not run."""
    interrupted: list[str] = field(default_factory=list)


def seconds_of(rows: list[Row], costs=lambda row: (row.wall, row.shared_wall)) -> float:
    """Returns the recorded time of rows that run in one process, where those of a file share their fixtures."""
    shared: dict[str, float] = {}
    for row in rows:
        shared[row.file] = max(shared.get(row.file, 0.0), costs(row)[1])
    return sum(costs(row)[0] for row in rows) + sum(shared.values()) + SECONDS_OF_A_FILE * len(shared)


def cpu_of(rows: list[Row]) -> float:
    return seconds_of(rows, lambda row: (row.cpu, row.shared_cpu))


def next_job(waiting: list[Row], wanted: float, left: float) -> list[Row]:
    """Returns the next rows that run on the same cores and take about the wanted time, file by file.

    A later row of the same file comes along if it costs less than the fixtures that it would have to set up again."""
    taken: list[Row] = []
    is_full = False
    for row in waiting:
        if taken and row.is_compiled != taken[0].is_compiled:
            continue
        saves_fixtures = row.wall < row.shared_wall and any(row.file == each.file for each in taken)
        if is_full and not saves_fixtures:
            continue
        if seconds_of([*taken, row]) <= (left if saves_fixtures or not taken else wanted):
            taken.append(row)
        elif taken:
            is_full = True
    files = list(dict.fromkeys(row.file for row in taken))
    return sorted(taken, key=lambda row: files.index(row.file))


@dataclass
class _Job:
    rows: list[Row]
    process: subprocess.Popen
    folder: Path
    read: int = 0
    running: str = ""
    has_failed: bool = False
    spoilt: set[int] = field(default_factory=set)
    """The places of the rows of which a test has failed or has not run."""

    @property
    def load(self) -> float:
        """The share of a core that it needs. Tests on real processes often wait."""
        return min(1.0, cpu_of(self.rows) / seconds_of(self.rows))


@dataclass
class Runner:
    root: Path
    folder: Path
    choice: Choice
    cores: int
    began: float
    limit: float = math.inf
    keeps_going: bool = False
    outcome: Outcome = field(default_factory=Outcome)
    _jobs: list[_Job] = field(default_factory=list)
    _started: int = 0

    def run(self, rows: list[Row]) -> Outcome:
        waiting = list(rows)
        try:
            while not self._is_over():
                while self._has_room() and (taken := self._take(waiting)):
                    self._start(taken)
                if not self._jobs:
                    break
                with suppress(subprocess.TimeoutExpired):
                    self._jobs[0].process.wait(_PAUSE)
                for job in list(self._jobs):
                    self._watch(job)
        finally:
            self._interrupt()
        return self.outcome

    def _elapsed(self) -> float:
        return time.monotonic() - self.began

    def _is_over(self) -> bool:
        return self._elapsed() > self.limit or (bool(self.outcome.failures) and not self.keeps_going)

    def _has_room(self) -> bool:
        return len(self._jobs) <= self.cores and sum(job.load for job in self._jobs) < self.cores - 0.4

    def _take(self, waiting: list[Row]) -> list[Row]:
        left = self.limit - self._elapsed() - _SECONDS_TO_START
        shortest, longest = _SECONDS_OF_A_JOB
        taken = next_job(waiting, wanted=min(left, max(shortest, min(longest, self._elapsed() / 2))), left=left)
        for row in taken:
            waiting.remove(row)
        return taken

    def _start(self, rows: list[Row]) -> None:
        self._started += 1
        folder = self.folder / str(self._started)
        folder.mkdir()
        (folder / "events").touch()
        files = list(dict.fromkeys(row.file for row in rows))
        job = {
            "rows": [(row.file, row.name) for row in rows],
            "names": {file: self.choice.suite.names_in(file) for file in files},
            "changed_tests": sorted(self.choice.impact.changed_tests),
            "runs_soak": self.limit == math.inf,
            "events": str(folder / "events"),
        }
        (folder / "job").write_text(json.dumps(job))
        options = ["-q", "--tb=short", "-p", "no:cacheprovider", "-p", plugin.__name__, f"--job={folder / 'job'}"]
        options.append("--hypothesis-seed=0")  # as in `make test`
        cores = {compiled.VARIABLE: compiled.COMPILED} if rows[0].is_compiled and not compiled.obstacle() else {}
        with (folder / "output").open("wb") as output:
            process = subprocess.Popen(
                [sys.executable, "-m", "pytest", *options, *files],
                cwd=self.root,
                env=os.environ | cores | {_JOB_VARIABLE: str(folder)},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
            )
        self._jobs.append(_Job(rows, process, folder))

    def _watch(self, job: _Job) -> None:
        status = job.process.poll()
        self._read_events(job)
        if status is None:
            return
        self._jobs.remove(job)
        has_ended_well = status in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED) and not job.running
        if not has_ended_well and not job.has_failed:
            output = (job.folder / "output").read_text(errors="replace")
            self._fail(job.running or ", ".join(dict.fromkeys(row.file for row in job.rows)), output)
        elif not job.has_failed:
            print(f"{self._elapsed():4.0f} s  {self.outcome.passed} tests have passed", flush=True)

    def _read_events(self, job: _Job) -> None:
        with (job.folder / "events").open("rb") as events:
            events.seek(job.read)
            whole_lines = events.read().rpartition(b"\n")
        job.read += len(whole_lines[0]) + len(whole_lines[1])
        for kind, place, test, reason in map(json.loads, whole_lines[0].splitlines()):
            job.running = test if kind == plugin.BEGAN else ""
            if kind in (plugin.FAILED, plugin.SKIPPED, plugin.SOAK):
                job.spoilt.add(place)
            match kind:
                case plugin.PASSED:
                    self.outcome.passed += 1
                case plugin.FAILED:
                    job.has_failed = True
                    self._fail(test, reason)
                case plugin.SKIPPED:
                    self.outcome.skipped[test] = reason
                case plugin.SOAK:
                    self.outcome.soak.append(test)
                case plugin.ROW_ENDED if place not in job.spoilt:
                    self.outcome.ended.add(job.rows[place])

    def _fail(self, test: str, text: str) -> None:
        if not self.outcome.failures:
            self.outcome.first_failure_after = self._elapsed()
        self.outcome.failures.append(test)
        print(f"\n{text.rstrip()}\n\n{self._elapsed():4.0f} s  FAILED {test}", flush=True)

    def _interrupt(self) -> None:
        """Ctrl-C lets a test end its cluster. What fails because of it says nothing about the change."""
        for job in self._jobs:
            self._read_events(job)
            if job.running and not self.outcome.failures:
                self.outcome.interrupted.append(job.running)
            job.process.send_signal(signal.SIGINT)
        end = time.monotonic() + _SECONDS_TO_END
        for job in self._jobs:
            with suppress(subprocess.TimeoutExpired):
                job.process.wait(max(0.0, end - time.monotonic()))
            job.process.kill()
            job.process.wait()
        _kill_leftovers(self._jobs)


def _kill_leftovers(jobs: list[_Job]) -> None:
    """A test that is interrupted while it cleans up, or is killed, leaves its cluster running."""
    folders = {str(job.folder) for job in jobs}
    for process in psutil.process_iter(["environ"]) if folders else ():
        if (process.info["environ"] or {}).get(_JOB_VARIABLE) in folders:
            with suppress(psutil.Error):
                process.kill()
