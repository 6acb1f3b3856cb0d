"""`make soak` runs every long test once. It can be stopped at any time, and goes on with what has not passed.

A round may span commits, so that a failure can be mended without beginning again. Once a round is complete, another
commit begins a new one. Each file of tests has a pytest of its own, whose output stays in build/soak.
"""

import argparse
import json
import os
import signal
import subprocess  # noqa: TID251  # for git and pytest
import sys
from collections import Counter, defaultdict
from contextlib import suppress
from typing import NamedTuple

from cluster.base import compiled
from tests import lanes
from tests.soak_batch import FAILED, PASSED, SKIPPED, STOP

NOT_RUN = "not run"
NICE_TIMEOUT = 3600


class Case(NamedTuple):
    lane: str
    test: str


class Batch(NamedTuple):
    lane: str
    file: str


class Round:
    """The tests of a soak, and what is on record of them."""

    def __init__(self, seeds):
        self.folder = lanes.ROOT / "build" / (f"soak-{seeds}-seeds" if seeds else "soak")
        self.record = self.folder / "results.jsonl"
        selection = f"--seeds={seeds}" if seeds else "--tier=soak"
        self.pytest = [sys.executable, "-m", "pytest", "-q", "-p", "tests.soak_batch", selection]
        head = subprocess.run(["git", "describe", "--always", "--dirty"], cwd=lanes.ROOT, capture_output=True)
        self.commit = head.stdout.decode().strip() or "no commit"
        self.folder.mkdir(parents=True, exist_ok=True)
        self.cases = self._collect()

    def _collect(self):
        listing = self.folder / "tests.json"
        command = [*self.pytest, "--collect-only", "-q", f"--list-into={listing}"]
        done = subprocess.run(command, cwd=lanes.ROOT, capture_output=True, text=True)
        if done.returncode:
            sys.exit(done.stdout + done.stderr)
        return [Case(lane, test) for test, its in json.loads(listing.read_text()).items() for lane in its]

    def results(self):
        """Returns the last result of each case that has one."""
        results = {}
        for line in self.record.read_text().splitlines() if self.record.exists() else ():
            with suppress(ValueError):  # the machine lost power within a line, so that test runs again
                result = json.loads(line)
                results[Case(result["lane"], result["test"])] = result
        return results

    def outcomes(self):
        results = self.results()
        return {case: results[case]["outcome"] if case in results else NOT_RUN for case in self.cases}

    def is_complete(self):
        return set(self.outcomes().values()) <= {PASSED, SKIPPED}

    def begin_anew_if(self, is_asked):
        """Forgets the results if that is asked for, or if they were completed on another commit."""
        ending = self.folder / "completed"
        if is_asked or (ending.exists() and ending.read_text() != self.commit):
            self.record.unlink(missing_ok=True)
            ending.unlink(missing_ok=True)

    def note_completion(self):
        (self.folder / "completed").write_text(self.commit)

    def log_of(self, batch):
        name = batch.file.removeprefix("tests/").removesuffix(".py").replace("/", "-")
        return self.folder / f"{name}-{batch.lane}.log"


def batch_of(case):
    return Batch(case.lane, case.test.partition("::")[0])


def due_batches(soak, words):
    """Returns the tests that have not passed, by batch. Large batches come first, so that all jobs end together."""
    batches = defaultdict(list)
    for case, outcome in soak.outcomes().items():
        is_named = not words or any(word in case.test for word in words)
        if is_named and outcome != PASSED:
            batches[batch_of(case)].append(case.test)
    return sorted(batches.items(), key=lambda entry: -len(entry[1]))


def start(soak, batch, tests):
    order = soak.log_of(batch).with_suffix(".json")
    order.write_text(
        json.dumps({"tests": tests, "record": str(soak.record), "lane": batch.lane, "commit": soak.commit})
    )
    environment = {name: value for name, value in os.environ.items() if name != compiled.VARIABLE}
    if batch.lane == "pure" and not compiled.obstacle():
        environment[compiled.VARIABLE] = compiled.COMPILED
    # Real clusters have deadlines, so simulations give way to them.
    priority = [] if batch.lane == "proc" else ["nice"]
    # Giving way can make a test ten times as long, which must not count as a hang.
    patience = [f"--timeout={NICE_TIMEOUT}"] if priority else []
    with soak.log_of(batch).open("w") as log:
        return subprocess.Popen(
            [*priority, *soak.pytest, *patience, f"--batch={order}", batch.file],
            cwd=lanes.ROOT,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            process_group=0,  # Ctrl-C reaches it through `run`, after STOP
        )


def run(soak, waiting, jobs):
    """Runs the batches, and returns whether each pytest has ended well."""
    running, is_well = {}, True
    try:
        while waiting or running:
            while waiting and len(running) < jobs:
                batch, tests = waiting.pop(0)
                running[batch] = start(soak, batch, tests)
            os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT)
            for batch in [batch for batch, process in running.items() if process.poll() is not None]:
                status = running.pop(batch).returncode
                is_well &= status == 0
                ending = f"FAILED; see {soak.log_of(batch)}" if status else "has ended"
                print(f"{batch.file} {ending}. {counts(soak)}", flush=True)
    finally:
        for process in running.values():
            process.send_signal(STOP)
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGINT)  # the commands that a test has started clean up too
        for process in running.values():
            process.wait()
    return is_well


def counts(soak):
    count = Counter(soak.outcomes().values())
    parts = ", ".join(f"{count[outcome]} {outcome}" for outcome in (PASSED, FAILED, SKIPPED, NOT_RUN))
    return f"Of {len(soak.cases)} tests: {parts}."


def print_state(soak):
    left = Counter((outcome, batch_of(case)) for case, outcome in soak.outcomes().items() if outcome != PASSED)
    for (outcome, batch), number in sorted(left.items()):
        log = "" if outcome == NOT_RUN else f"; see {soak.log_of(batch)}"
        print(f"{outcome}: {number} in {batch.file}{log}")
    print(counts(soak))
    if commits := dict.fromkeys(result["commit"] for result in soak.results().values()):
        print(f"These results are from {', '.join(commits)}.")
    if left:
        print("`make soak` goes on with the tests that have not passed.")


def parse(words):
    parser = argparse.ArgumentParser(prog="python -m tests.soak", description=__doc__)
    parser.add_argument("words", nargs="*", help="run only the tests whose names have one of these")
    parser.add_argument("--jobs", type=int, default=1, help="run so many files at a time")
    parser.add_argument("--seeds", type=int, help="run the tests of all tiers, under so many seeds")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--anew", action="store_true", help="forget what has passed")
    which.add_argument("--left", action="store_true", help="say what is left, and run nothing")
    options = parser.parse_args(words)
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    return options


def interrupt_once(number, frame):
    """A second signal, as `timeout` sends one, would end the soak before it has stopped all of its batches."""
    for each in (signal.SIGINT, signal.SIGTERM):
        signal.signal(each, signal.SIG_IGN)
    raise KeyboardInterrupt


def main():
    options = parse(sys.argv[1:])
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, interrupt_once)
    soak = Round(options.seeds)
    for word in options.words:
        if not any(word in case.test for case in soak.cases):
            sys.exit(f"No test of the soak has {word!r} in its name; {soak.folder / 'tests.json'} lists them.")
    if options.left:
        print_state(soak)
        return 0
    soak.begin_anew_if(options.anew)
    print(f"{counts(soak)} Ctrl-C stops the soak, and keeps its results.", flush=True)
    try:
        is_well = run(soak, due_batches(soak, options.words), options.jobs)
    finally:
        print_state(soak)
    if soak.is_complete():
        soak.note_completion()
    elif not options.words:
        return 1
    return 0 if is_well else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
