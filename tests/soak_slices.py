"""Runs the tests that tests/soak.py lists: all of them to record what they cost, or the slice that a commit chooses.

Each test has a pytest of its own. So its record includes its imports and fixtures, it cannot depend on the tests that
share its slice, and one command repeats it.
"""

import argparse
import contextlib
import io
import math
import os
import re
import shlex
import subprocess  # noqa: TID251  # for git and pytest
import sys
import time  # noqa: TID251  # it measures and chooses tests, and decides none
import zlib
from concurrent.futures import FIRST_COMPLETED, ProcessPoolExecutor, wait
from typing import NamedTuple

import pytest

from cluster._base import compiled
from tests import lanes, record_durations, skips, soak

CPU_SECONDS, WALL_SECONDS = 25, 200
"""What a slice takes on average. It runs beside `make test`, so its CPU is scarce and its waiting is not."""
MOST_CPU_SECONDS, MOST_WALL_SECONDS = 60, 450
"""A longer test would take CI beyond its time limit even as a slice of its own, so it is in none."""
FAILURES = lanes.ROOT / "build/soak"


class Outcome(NamedTuple):
    cost: soak.Cost
    has_passed: bool
    output: str


def fits(cost):
    return cost.cpu <= MOST_CPU_SECONDS and cost.wall <= MOST_WALL_SECONDS


def share(cost):
    """Returns how much of an average slice a test takes."""
    return max(cost.cpu / CPU_SECONDS, cost.wall / WALL_SECONDS)


def slices(costs):
    """Deals the tests that fit out to as many slices as the average allows, each test to the emptiest one.

    A test above the average gets a slice of its own, and the other slices are smaller for it, or empty."""
    tests = sorted(filter(fits, costs), key=lambda cost: (-share(cost), cost.test))
    dealt = [[] for _ in range(max(1, math.ceil(sum(map(share, tests)))))]
    loads = [0.0] * len(dealt)
    for cost in tests:
        emptiest = loads.index(min(loads))
        dealt[emptiest].append(cost)
        loads[emptiest] += share(cost)
    return dealt


def slice_of(commit, costs):
    dealt = slices(costs)
    return dealt[int(commit, 16) % len(dealt)]


def variables_of(lane):
    """Returns what the lane's recipe in the Makefile sets."""
    return {compiled.VARIABLE: compiled.COMPILED} if lane == "pure" and not compiled.obstacle() else {}


def command_of(test):
    return [sys.executable, "-m", "pytest", "-q", test]


def run(lane, test, *, refuses_skips):
    """Runs one test. Nothing else may run below this process meanwhile, since its CPU would be counted too."""
    inherited = {name: value for name, value in os.environ.items() if name != compiled.VARIABLE}
    environment = inherited | variables_of(lane) | {skips.VARIABLE: str(int(refuses_skips))}
    cpu, wall = record_durations.cpu_seconds(), time.monotonic()
    done = subprocess.run(
        command_of(test), cwd=lanes.ROOT, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True
    )
    cost = soak.Cost(record_durations.cpu_seconds() - cpu, time.monotonic() - wall, lane, test)
    return Outcome(cost, done.returncode == 0, done.stdout + done.stderr)


def repetition(cost):
    variables = [f"{name}={value}" for name, value in variables_of(cost.lane).items()]
    return " ".join([*variables, shlex.join(command_of(cost.test))])


def run_slice(revision):
    """Runs the slice of a commit, and returns the exit status."""
    asked = subprocess.run(
        ["git", "rev-parse", "--verify", f"{revision}^{{commit}}"], cwd=lanes.ROOT, capture_output=True, text=True
    )
    if asked.returncode:
        sys.exit(f"{revision} is no commit of {lanes.ROOT}; name one, as in `make slice COMMIT=HEAD`.")
    commit, costs, failed = asked.stdout.strip(), soak.recorded().values(), []
    chosen = slice_of(commit, costs)
    print(f"The slice of {commit} has {len(chosen)} of the {len(costs)} tests in {soak.RECORD.name}.", flush=True)
    for cost in chosen:
        # Some of these tests need servers that CI does not install. The output names each skip with its reason.
        outcome = run(cost.lane, cost.test, refuses_skips=False)
        print(f"{cost.test}: {outcome.cost.cpu:.0f} s of CPU\n{outcome.output}", flush=True)
        if not outcome.has_passed:
            failed.append(cost)
    for cost in failed:
        print(f"FAILED, and this repeats it: {repetition(cost)}")
    if failed:
        print(f"This repeats the whole slice: make slice COMMIT={commit}")
    return 1 if failed else 0


class _Collector:
    def __init__(self):
        self.lane_of = {}

    def pytest_collection_finish(self, session):
        for item in session.items:
            if soak.is_long(item.nodeid):
                markers = {marker.name for marker in item.iter_markers()}
                # A test of the cores is in `plain` and in `pure`, and is cheaper in the latter.
                self.lane_of[item.nodeid] = max(lanes.lanes_of_test(lanes.file_of(item), markers))


def collect():
    """Returns the lane of each listed test. Call it in a process of its own, since it imports their files."""
    os.chdir(lanes.ROOT)
    collector, files = _Collector(), dict.fromkeys(f"tests/{row[0]}" for row in soak.ROWS)
    with contextlib.redirect_stdout(io.StringIO()) as output:
        status = pytest.main(["--collect-only", "-qq", "--assert=plain", *files], [collector])
    if status != pytest.ExitCode.OK:
        sys.exit(output.getvalue())
    return collector.lane_of


def log_of(test):
    """Returns the file that has a test's output for as long as its last run has failed."""
    name = re.sub(r"[^\w.]+", "-", test.removeprefix("tests/"))[:150]
    return FAILURES / f"{name}-{zlib.crc32(test.encode()):08x}.log"


def note(outcome):
    """Records a test that has passed, and takes one that has failed out of the record."""
    cost, costs = outcome.cost, soak.recorded()
    log, took = log_of(cost.test), f"{cost.cpu:.0f} s of CPU in {cost.wall:.0f} s"
    if outcome.has_passed:
        costs[cost.test] = cost
        log.unlink(missing_ok=True)
        print(f"passed {cost.test}: {took}", flush=True)
    else:
        costs.pop(cost.test, None)
        FAILURES.mkdir(parents=True, exist_ok=True)
        log.write_text(f"{outcome.output}\nThis repeats it: {repetition(cost)}\n")
        print(f"FAILED {cost.test}: {took}; see {log}", flush=True)
    soak.write(costs.values())


def due(tests, options):
    """Returns the tests that the options ask for."""
    named = [test for test in tests if not options.words or any(word in test for word in options.words)]
    if options.anew:
        return named
    costs = soak.recorded()
    return [test for test in named if test not in costs and log_of(test).exists() == options.failed]


def record(options):
    """Runs the tests that are due, and returns 1 if one of them has failed."""
    deadline, outcomes = time.monotonic() + 60 * options.minutes, []
    with ProcessPoolExecutor(1) as pool:
        lane_of = pool.submit(collect).result()
    soak.write(cost for cost in soak.recorded().values() if lane_of.get(cost.test) == cost.lane)
    waiting, running = due(lane_of, options), set()
    with ProcessPoolExecutor(options.jobs) as pool:
        while True:
            while waiting and len(running) < options.jobs and time.monotonic() < deadline:
                test = waiting.pop(0)
                running.add(pool.submit(run, lane_of[test], test, refuses_skips=True))
            if not running:
                break
            ended, running = wait(running, return_when=FIRST_COMPLETED)
            for future in ended:
                outcomes.append(future.result())
                note(outcomes[-1])
    print_state(lane_of)
    return 0 if all(outcome.has_passed for outcome in outcomes) else 1


def print_state(tests):
    costs = soak.recorded()
    failed = [test for test in tests if test not in costs and log_of(test).exists()]
    for test in failed:
        print(f"failed or skipped: {test}")
    for cost in costs.values():
        if not fits(cost):
            print(f"too long for a slice: {cost.test}")
    for row in soak.ROWS:
        if not any(soak.matches(row, test) for test in tests):
            print(f"no test has this row without --seeds: {' '.join(row)}")
    untried = len(tests) - len(costs) - len(failed)
    print(f"Of {len(tests)} tests, {len(costs)} are recorded, {len(failed)} have failed and {untried} have not run.")
    print(f"The number of slices is {len(slices(costs.values()))}.")


def parse(words):
    parser = argparse.ArgumentParser(prog="python -m tests.soak_slices", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("slice", help="run the slice of a commit").add_argument("commit")
    recording = commands.add_parser("record", help="run the tests that have not run yet, and record those that pass")
    recording.add_argument("words", nargs="*", help="only the tests whose names have one of these")
    recording.add_argument("--minutes", type=float, default=math.inf, help="begin no test after so many")
    recording.add_argument("--jobs", type=int, default=1, help="run so many tests at a time")
    which = recording.add_mutually_exclusive_group()
    which.add_argument("--failed", action="store_true", help="run those that have failed instead")
    which.add_argument("--anew", action="store_true", help="run those that have run before too")
    return parser.parse_args(words)


def main():
    options = parse(sys.argv[1:])
    return run_slice(options.commit) if options.command == "slice" else record(options)


if __name__ == "__main__":
    sys.exit(main())
