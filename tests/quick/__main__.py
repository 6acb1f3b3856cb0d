"""Runs the tests that a change can break, those first that are cheap and likely to fail.

It exits with 0 if they have all passed, and with 1 if one of them or the linter has failed. It exits with 3 if nothing
has failed, but chosen tests have not run, or no test uses a changed function or file.
"""

import argparse
import hashlib
import json
import math
import os
import signal
import subprocess  # noqa: TID251  # for ruff
import sys
import time  # noqa: TID251  # the limit chooses tests and decides none
from collections import Counter
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.lanes import ROOT
from tests.quick.change import base_of
from tests.quick.choice import Choice, Chooser
from tests.quick.jobs import Outcome, Runner, cpu_of, seconds_of
from tests.usage import checkout, record
from tests.usage.record import Record, Row

PASSED, FAILED, MISUSED, INCOMPLETE, INTERRUPTED = 0, 1, 2, 3, 130
LIMIT_SECONDS = 170
LAST_RUN = ROOT / "build/quick.json"
_SHOWN = 20


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.quick", description=__doc__)
    parser.add_argument("--since", metavar="COMMIT", help="take all that differs from this commit as the change")
    parser.add_argument("--rest", action="store_true", help="run what has not passed on these files, without a limit")
    parser.add_argument("--limit", type=float, metavar="SECONDS", help=f"end after this time, not {LIMIT_SECONDS} s")
    parser.add_argument("--keep-going", action="store_true", help="do not stop at the first failure")
    parser.add_argument("--list", action="store_true", help="only print the chosen tests, in their order")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="use so many cores")
    options = parser.parse_args()
    if options.jobs < 1:
        parser.error("--jobs needs 1 or more")
    if not checkout.git(ROOT, "rev-parse", "--verify", "--quiet", f"{options.since or 'HEAD'}^{{commit}}"):
        parser.error(f"git knows no commit {options.since or 'HEAD'} here; use a clone, or run `make test`")
    if not (ROOT / record.PATH).exists():
        parser.error(f"{record.PATH} is missing; restore it with git, or run `make usage`")
    return options


def main() -> int:
    began = time.monotonic()
    # A shell has what it starts in the background ignore Ctrl-C, and the jobs would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    options = parse()
    chooser = Chooser(ROOT, Record.read(ROOT / record.PATH))
    choice = chooser.since(options.since or base_of(ROOT))
    announce(choice)
    rows = choice.rows + choice.stale_rows
    if options.list:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # for `| head`
        print(*(f"{row.wall + row.shared_wall:6.1f} s  {row}" for row in rows), sep="\n")
        return PASSED
    is_clean = lint()
    state = hashlib.sha1(json.dumps(sorted(chooser.versions.items())).encode()).hexdigest()
    passed = passed_before(state) if options.rest else set()
    with TemporaryDirectory() as folder:
        limit = limit_of(options, choice)
        runner = Runner(ROOT, Path(folder), choice, options.jobs, began, limit, options.keep_going)
        try:
            outcome = runner.run([row for row in rows if str(row) not in passed])
        finally:
            passed |= set(map(str, runner.outcome.ended))
            left = [row for row in rows if str(row) not in passed]
            remember(state, passed, left, runner.outcome, choice)
    return conclude(outcome, left, choice, is_clean, options)


def limit_of(options: argparse.Namespace, choice: Choice) -> float:
    if options.limit is not None:
        return options.limit
    if options.rest:
        return math.inf
    return usual_limit(choice)


def usual_limit(choice: Choice) -> float:
    return max([LIMIT_SECONDS, *(2 * seconds_of([row]) for row in choice.essential)])


def lint() -> bool:
    ruff = [sys.executable, "-m", "ruff"]
    commands = ([*ruff, "check", "--quiet", "."], [*ruff, "format", "--check", "--quiet", "."])
    statuses = [subprocess.run(command, cwd=ROOT).returncode for command in commands]
    return not any(statuses)


def passed_before(state: str) -> set[str]:
    last = json.loads(LAST_RUN.read_text()) if LAST_RUN.exists() else {}
    return set(last["passed_rows"]) if last.get("state") == state else set()


def remember(state: str, passed: set[str], left: list[Row], outcome: Outcome, choice: Choice) -> None:
    facts = {name: value for name, value in asdict(outcome).items() if name != "ended"}
    facts |= {
        "state": state,
        "passed_rows": sorted(passed),
        "left_rows": list(map(str, left)),
        "unused": choice.impact.unused,
    }
    LAST_RUN.parent.mkdir(exist_ok=True)
    LAST_RUN.with_suffix(".new").write_text(json.dumps(facts, indent=1))
    LAST_RUN.with_suffix(".new").replace(LAST_RUN)


# ── what it prints ───────────────────────────────────────────────────────────────────────────────────────────


def amount(rows: list[Row]) -> str:
    return f"tests in {counted(len({row.file for row in rows}), 'file')}, with {cpu_of(rows):.0f} s of CPU"


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


def announce(choice: Choice) -> None:
    known = choice.suite.record
    behind = checkout.git(ROOT, "rev-list", "--count", f"{known.commit}..HEAD")
    age = f"{counted(int(behind), 'commit')} ago" if behind else "which this clone lacks"
    print(f"The record of usage is from {known.date}, commit {known.commit[:8]}, {age}.")
    reach = amount(choice.rows) if choice.rows else "no test"
    print(f"The change has {counted(len(choice.change.files), 'file')}, and reaches {reach}.")
    if choice.stale_rows:
        since = f"Since the record, {counted(len(choice.stale_files), 'other file')} changed"
        print(f"{since}, which adds {amount(choice.stale_rows)}. `make usage` renews the record.")
    if choice.impact.unused:
        print("No recorded test uses these parts of the change:", *choice.impact.unused, sep="\n    ")
    sys.stdout.flush()


def conclude(outcome: Outcome, left: list[Row], choice: Choice, is_clean: bool, options: argparse.Namespace) -> int:
    print()
    for test in outcome.interrupted:
        print(f"The time limit has interrupted {test}")
    for reason, count in Counter(outcome.skipped.values()).most_common(_SHOWN):
        print(f"{counted(count, 'test')} skipped: {reason}")
    for test in outcome.soak[:_SHOWN]:
        print(f"This changed test of the soak has not run: {test}")
    if left:
        own = set(choice.rows)
        whose = "" if own.intersection(left) else " They were chosen only because the record is old."
        since = f" --since {options.since}" if options.since else ""
        print(f"Not passed yet are {amount(left)}.{whose} This runs them:")
        print(f'    make quick ARGS="--rest{since}"')
    if outcome.failures or not is_clean:
        print("FAILED:", *outcome.failures, *([] if is_clean else ["ruff, whose findings are above"]), sep="\n    ")
        return FAILED
    if left or choice.impact.unused:
        unused = ", and no recorded test uses the parts that are named above" if choice.impact.unused else ""
        print(f"INCOMPLETE: {counted(outcome.passed, 'test')} passed{', others have not run' if left else ''}{unused}.")
        return INCOMPLETE
    print(f"PASSED: {counted(outcome.passed, 'test')}.")
    return PASSED


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)
